//! The last thing that a leaving node does is to stop its resources, and alerts are to tell of that, too.

use super::{Happened, Shell};
use crate::executor::protocol::ToNode;
use crate::{clock, log};
use std::time::{Duration, Instant};

/// The others have gone on by then: only this machine waits.
const PATIENCE: Duration = Duration::from_secs(5);

impl Shell {
    pub(super) fn deliver_last_alerts(&mut self) {
        let end = Instant::now() + PATIENCE;
        while self.alerts.open() > 0 {
            let Some(left) = end.checked_duration_since(Instant::now()) else {
                return log::warning(format!(
                    "{} alerts are not delivered: this node is shutting down",
                    self.alerts.open()
                ));
            };
            for run in self.alerts.next(clock::mono_ms()) {
                self.executor.run(run);
            }
            // The executor keeps other results for the next node process.
            if let Ok(Happened::Executor(ToNode::Finished { id, result })) = self.happened.recv_timeout(left)
                && self.alerts.finished(id, &result.finished)
            {
                self.executor.acknowledge(id);
            }
        }
    }
}
