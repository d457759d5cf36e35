//! Lets concurrent callers share a read, without giving any of them a result from before its call.

use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::{Mutex, watch};

/// A read whose result is shared by all callers that were waiting when it began.
pub struct Coalesced<T> {
    /// The number of reads that have begun.
    begun: AtomicU64,
    /// Held by the caller that performs a read.
    reading: Mutex<()>,
    /// The number and result of the last read that ended.
    last_result: watch::Sender<Option<(u64, T)>>,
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
                .wait_for(|last| last.as_ref().is_some_and(|(number, _)| *number > begun_before_call));
            fresh.await.ok()?.clone()
        };
        // A result wakes all its callers at once; handing the lock down the queue would serialise them.
        tokio::select! {
            biased;
            Some((_, result)) = read_by_another_caller => result,
            _reading = self.reading.lock() => {
                let number = self.begun.fetch_add(1, Ordering::SeqCst) + 1;
                let result = read.await;
                self.last_result.send_replace(Some((number, result.clone())));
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
