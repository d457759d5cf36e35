//! The lookups of accounts, and the ways to wait for them without holding up other requests.

pub use rhapsody_host::accounts::*;

use std::time::Duration;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::{Semaphore, oneshot};

/// For the accounts of callers.
pub static CALLERS: Queue = Queue::new(8, TIMEOUT);

/// Runs work that may hang with the directory. It has threads of its own, so that the runtime keeps all of its.
pub struct Queue {
    threads: Semaphore,
    timeout: Duration,
}

impl Queue {
    pub const fn new(threads: usize, timeout: Duration) -> Queue {
        Queue { threads: Semaphore::const_new(threads), timeout }
    }

    pub async fn run<T: Send + 'static>(
        &'static self,
        subject: &str,
        work: impl FnOnce() -> Lookup<T> + Send + 'static,
    ) -> Lookup<T> {
        let running = async {
            let permit = self.threads.acquire().await;
            let (sender, receiver) = oneshot::channel();
            // The thread holds the permit, because it outlives a timeout.
            let thread = std::thread::Builder::new().spawn(move || {
                let _permit = permit;
                let _ = sender.send(work());
            });
            thread.map_err(|error| LookupError::new(subject, error))?;
            receiver.await.map_err(|_| LookupError::new(subject, "internal error"))?
        };
        tokio::time::timeout(self.timeout, running)
            .await
            .unwrap_or_else(|_| Err(LookupError::timed_out(subject)))
    }
}

/// For a rare lookup in a command. Another thread takes over the other tasks of this worker meanwhile.
pub fn in_place<T>(lookup: impl FnOnce() -> T) -> T {
    match Handle::try_current().map(|runtime| runtime.runtime_flavor()) {
        Ok(RuntimeFlavor::MultiThread) => tokio::task::block_in_place(lookup),
        _ => lookup(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn work_that_hangs_keeps_its_thread_and_blocks_no_task() {
        static QUEUE: Queue = Queue::new(1, Duration::from_millis(1));
        let mut answers = Vec::new();
        for _ in 0..3 {
            let (answer, waiting) = std::sync::mpsc::channel::<()>();
            assert_eq!(QUEUE.run("x", move || Ok(waiting.recv())).await, Err(LookupError::timed_out("x")));
            answers.push(answer);
        }
        assert_eq!(answers.iter().filter(|answer| answer.send(()).is_ok()).count(), 1);
    }
}
