//! Every pcsd supervises a rolling reboot, and stops it if the current node is lost or overdue.

use super::{continuity, edit_if_unchanged};
use crate::view::View;
use crate::{Ctx, Done};
use crate::{gate, records, timeout};
use rhapsody_requests::rolling::{RebootStep, RollingReboot};
use std::time::Duration;
use std::time::Instant;

/// The other nodes wait this much longer, so that the node itself can report its timeout with a better reason.
const MARGIN: Duration = Duration::from_secs(30);

/// Times each step itself, because the time in the state is by another node's clock.
#[derive(Default)]
pub struct Supervisor {
    /// The state of the rolling reboot, and when this pcsd first saw it.
    seen: Option<(RollingReboot, Instant)>,
}

impl Supervisor {
    /// Stops the rolling reboot if its current node has failed. Returns the rolling reboot if it continues.
    pub async fn supervise(&mut self, ctx: &Ctx, view: &View, here: &str) -> Done<Option<RollingReboot>> {
        let Some(run) = records::unfinished_reboot(&view.cib).filter(|run| run.stopped.is_none()) else {
            return Ok(None);
        };
        self.seen.take_if(|(seen, _)| *seen != run);
        let (_, since) = self.seen.get_or_insert_with(|| (run.clone(), ctx.instant()));
        let Some(reason) = reason_to_stop(&run, view, here, ctx.since(*since)) else { return Ok(Some(run)) };
        edit_if_unchanged(ctx, &run, |run, _| run.stopped = Some(reason.clone())).await?;
        Ok(None)
    }
}

/// Returns the reason, if a rolling reboot whose step has lasted this long must be stopped.
pub fn reason_to_stop(run: &RollingReboot, view: &View, here: &str, elapsed: Duration) -> Option<String> {
    let node = run.node()?;
    if let Some(reason) = continuity::interruption(run, view) {
        return Some(reason);
    }
    let limit = timeout(run.timeout_s);
    let limit_s = limit.as_secs();
    match run.step {
        // The user's command has no time limit.
        RebootStep::Command => None,
        RebootStep::Drain | RebootStep::Return if node != here && !view.is_online(node) => {
            Some(format!("{node} has left the cluster"))
        }
        RebootStep::Reboot if run.boot.is_some() => {
            (elapsed > limit + MARGIN).then(|| format!("{node} was not back within {limit_s} s"))
        }
        _ => (elapsed > limit + time_at_gate(run, view) + MARGIN)
            .then(|| format!("{node} did not finish its step within {limit_s} s")),
    }
}

/// The time that a step may spend at the gate, which does not count against its limit. A step may watch twice.
fn time_at_gate(run: &RollingReboot, view: &View) -> Duration {
    let services = view.services().map(|primitive| view.cluster.config[primitive].name.to_string()).collect();
    4 * (gate::Watch::new(view, services, None, run.watch_s).time() + gate::patience(view))
}
