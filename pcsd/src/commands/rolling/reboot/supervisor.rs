//! Every pcsd supervises a rolling reboot, and stops it if the current node is lost or overdue.

use super::edit_if_unchanged;
use crate::commands::rolling::view::View;
use crate::commands::rolling::{now, records, timeout};
use crate::commands::{Ctx, Done};
use rhapsody_rest::rolling::{RebootStep, RollingReboot};

/// The other nodes wait this much longer, so that the node itself can report its timeout with a better reason.
const MARGIN_S: i64 = 30;

/// Remembers the epoch and the rolling reboot that this pcsd saw last, to recognize a restored configuration.
#[derive(Default)]
pub struct Supervisor {
    seen_epoch: u64,
    seen_run: Option<RollingReboot>,
}

impl Supervisor {
    /// A supervisor that has seen no rolling reboot in the configuration of this epoch.
    pub fn without_reboot(epoch: u64) -> Supervisor {
        Supervisor { seen_epoch: epoch, seen_run: None }
    }

    /// Stops the rolling reboot if its current node has failed. Returns the rolling reboot if it continues.
    pub async fn supervise(&mut self, ctx: &Ctx, view: &View, here: &str) -> Done<Option<RollingReboot>> {
        let stored = records::reboot(&view.cib);
        let active = stored.clone().filter(|run| run.node().is_some() && run.stopped.is_none());
        if let Some(run) = &active
            && let Some(reason) = self.reason_to_stop(run, view, here, now())
        {
            edit_if_unchanged(ctx, run, |run, _| run.stopped = Some(reason.clone())).await?;
            return Ok(None);
        }
        *self = Supervisor { seen_epoch: view.cib.version().epoch, seen_run: stored };
        Ok(active)
    }

    /// Returns the reason, if the rolling reboot must be stopped.
    pub fn reason_to_stop(&self, run: &RollingReboot, view: &View, here: &str, now: i64) -> Option<String> {
        let node = run.node()?;
        // Each write of the state stores the new epoch in it, so a state that was written since the last check has a
        // higher epoch than `seen_epoch`. One that has changed without that comes from a restored backup or checkpoint,
        // and must not reboot nodes.
        if run.epoch <= self.seen_epoch && self.seen_run.as_ref() != Some(run) {
            return Some("its state comes from a restored configuration".to_owned());
        }
        let limit_s = timeout(run.timeout_s).as_secs() as i64;
        let is_late = now.saturating_sub(run.step_since) > limit_s + MARGIN_S;
        match run.step {
            // The user's command has no time limit.
            RebootStep::Command => None,
            RebootStep::Drain | RebootStep::Return if node != here && !view.is_online(node) => {
                Some(format!("{node} has left the cluster"))
            }
            RebootStep::Reboot if is_late => Some(format!("{node} was not back within {limit_s} s")),
            _ => is_late.then(|| format!("{node} did not finish its step within {limit_s} s")),
        }
    }
}
