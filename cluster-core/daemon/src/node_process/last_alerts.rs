//! Delivers the remaining alerts at a shutdown, such as those about the stops of this node's resources.

use super::Shell;
use crate::executor::protocol::ToNode;
use crate::{clock, log};
use std::time::{Duration, Instant};

/// The wait delays only this machine. The other nodes have already moved on.
const TIMEOUT: Duration = Duration::from_secs(5);

impl Shell {
    /// Runs the queued alerts in place of the loop, until none is left or [`TIMEOUT`] has passed.
    pub(super) fn deliver_last_alerts(&mut self) {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            if let count @ 1.. = self.alerts.abandon_retries() {
                log::warning(format!("{count} alerts are not tried again: this node is shutting down"));
            }
            if self.alerts.pending() == 0 {
                return;
            }
            if Instant::now() >= deadline {
                return log::warning(format!(
                    "{} alerts are not delivered: this node is shutting down",
                    self.alerts.pending()
                ));
            }
            for run in self.alerts.next(clock::mono_ms()) {
                self.executor.run(run);
            }
            // The executor keeps other results for the next node process.
            if let Some(ToNode::Finished { id, result }) = self.next_executor_message(deadline)
                && self.alerts.finished(id, &result.finished, clock::mono_ms())
            {
                self.executor.acknowledge(id);
            }
        }
    }
}
