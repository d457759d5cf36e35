//! Lets concurrent callers share a read, without giving any of them a result from before its call.

use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::{Mutex, watch};

/// A read whose result is shared by all callers that were waiting when it began.
pub struct Coalesced<T> {
    /// The number of reads that have begun.
    begun: AtomicU64,
    /// Held by the caller that performs a read.
    reading: Mutex<()>,
    /// The last read that ended; `None` before the first.
    last_result: watch::Sender<Option<FinishedRead<T>>>,
}

#[derive(Clone)]
struct FinishedRead<T> {
    /// Reads are numbered from 1, in the order in which they begin.
    number: u64,
    result: T,
}

impl<T> Default for Coalesced<T> {
    fn default() -> Self {
        Coalesced { begun: AtomicU64::new(0), reading: Mutex::new(()), last_result: watch::Sender::new(None) }
    }
}

impl<T: Clone> Coalesced<T> {
    /// Returns the result of a read that began after this call. Callers that arrive during a read share the next one.
    /// If the caller that performs a read is cancelled, another caller takes over.
    pub async fn get(&self, read: impl Future<Output = T>) -> T {
        let begun_before_call = self.begun.load(Ordering::SeqCst);
        let mut last_result = self.last_result.subscribe();
        let read_by_another_caller = async {
            let fresh = last_result
                .wait_for(|last| last.as_ref().is_some_and(|read| read.number > begun_before_call));
            fresh.await.ok()?.clone()
        };
        // Wait for whichever comes first: a result that is fresh enough, or the lock, which makes this caller the one
        // that reads. Watching the result lets all waiting callers return as soon as it is there. If they only queued
        // for the lock, they would return one after another.
        tokio::select! {
            biased;
            Some(finished) = read_by_another_caller => finished.result,
            _reading = self.reading.lock() => {
                let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
                let result = read.await;
                self.last_result.send_replace(Some(FinishedRead { number, result: result.clone() }));
                result
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[tokio::test]
    async fn callers_during_a_read_share_the_next_one() {
        let (shared, reads) = (Coalesced::default(), AtomicU64::new(0));
        let get = || {
            shared.get(async {
                tokio::task::yield_now().await;
                reads.fetch_add(1, Ordering::SeqCst) + 1
            })
        };
        assert_eq!(tokio::join!(get(), get(), get(), get()), (1, 2, 2, 2));
        assert_eq!(get().await, 3);
    }

    #[tokio::test]
    async fn a_cancelled_read_does_not_block_the_others() {
        let shared = Coalesced::default();
        let cancelled = tokio::time::timeout(Duration::from_millis(1), shared.get(std::future::pending()));
        let (first, second) = tokio::join!(cancelled, shared.get(async { 7 }));
        assert_eq!((first.ok(), second), (None, 7));
    }
}
