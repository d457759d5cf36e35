//! The cancellation of a task. A command that changes several nodes defers it, so that it ends only between two steps.

use std::sync::Arc;
use tokio::sync::watch;

#[derive(Default)]
struct State {
    is_requested: bool,
    is_deferred: bool,
}

/// Clones share the state.
#[derive(Clone, Default)]
pub struct Cancellation(Arc<watch::Sender<State>>);

impl Cancellation {
    pub fn request(&self) {
        self.0.send_modify(|state| state.is_requested = true);
    }

    pub fn is_requested(&self) -> bool {
        self.0.borrow().is_requested
    }

    /// Whether the work is ended at its next await.
    pub fn is_due(&self) -> bool {
        self.0.borrow().is_due()
    }

    /// While it is deferred, the command itself must look for a request. Returns the previous setting.
    pub fn defer(&self, is_deferred: bool) -> bool {
        let was_deferred = self.0.borrow().is_deferred;
        self.0.send_modify(|state| state.is_deferred = is_deferred);
        was_deferred
    }

    /// Runs the work, and returns `None` if it was ended by a cancellation.
    pub async fn run<T>(&self, work: impl Future<Output = T>) -> Option<T> {
        let mut state = self.0.subscribe();
        let is_due = async { drop(state.wait_for(State::is_due).await) };
        tokio::select! {
            biased;
            () = is_due => None,
            result = work => Some(result),
        }
    }
}

impl State {
    fn is_due(&self) -> bool {
        self.is_requested && !self.is_deferred
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_deferred_cancellation_waits_for_the_end_of_the_step() {
        let (cancellation, mut steps) = (Cancellation::default(), 0);
        let work = async {
            cancellation.defer(true);
            cancellation.request();
            tokio::task::yield_now().await;
            steps += 1;
            cancellation.defer(false);
            tokio::task::yield_now().await;
            steps += 1;
        };
        assert_eq!((cancellation.run(work).await, steps), (None, 1));
    }
}
