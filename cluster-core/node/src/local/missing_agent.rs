//! Handles a probe whose agent is not installed. That means "stopped", unless the resource was last seen running here.

use super::{Context, Job, LocalOperations, Purpose};
use crate::ocf::OcfCode;
use crate::{Executed, OpStatus};

/// The delay before the probe is repeated.
const RETRY_MS: u64 = 1000;

impl LocalOperations {
    /// Queues the probe of a running resource again, because the agent's package may be in the middle of an upgrade.
    /// Returns true if it did. After the probe's timeout, `executed` is changed to an ordinary failure instead, so that
    /// the resource starts elsewhere only after a stop or fencing.
    pub(super) fn retry_if_agent_is_missing(
        &mut self,
        cx: &mut Context,
        job: &Job,
        executed: &mut Executed,
    ) -> bool {
        let was_running = self.started.get(&job.intent.resource.id).is_some_and(|started| started.was_seen);
        let is_missing =
            executed.status == OpStatus::NotInstalled || executed.code() == Some(OcfCode::NotInstalled);
        if !is_missing || !job.is_probe() || !was_running {
            return false;
        }
        let retry_at = cx.now.mono_ms + RETRY_MS;
        if retry_at >= job.queued_at.saturating_add(job.intent.timeout_ms) {
            executed.status = OpStatus::Done;
            executed.rc = OcfCode::Error.into();
            executed.exit_reason =
                format!("not installed, but it may still be running. {}", executed.exit_reason);
            return false;
        }
        let retry = self.new_job(cx, job.intent.clone(), Purpose::Ordered, job.before.clone());
        self.enqueue_first(cx, Job { queued_at: job.queued_at, retry_at: Some(retry_at), ..retry });
        true
    }
}

#[cfg(test)]
mod tests {
    use crate::OpStatus;
    use crate::ocf::OcfCode;
    use crate::testing::{SingleNode, action};

    /// The code that is recorded for a probe whose agent is missing for this long. It follows a start that has ended with
    /// `start_rc`, and a crash of the node process.
    fn probe_result(start_rc: OcfCode, missing_s: u32) -> OcfCode {
        let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
        single.run_transition(vec![action(1, "start", "a", "")]);
        single.finish_last(start_rc.into());
        let mut single = single.crash(&[]);
        single.run_transition(vec![action(1, "monitor", "a", "")]);
        for second in 0..30 {
            if let Some(probe) = single.executing.pop() {
                let status = if second < missing_s { OpStatus::NotInstalled } else { OpStatus::Done };
                single.finish(probe.id, status, 0);
            }
            single.advance(1000);
        }
        single.history("a_last_0").unwrap()["rc-code"].parse::<i32>().unwrap().into()
    }

    #[test]
    fn the_probe_is_repeated_until_the_agent_is_back() {
        assert_eq!(probe_result(OcfCode::Success, 3), OcfCode::Success);
    }

    #[test]
    fn a_running_resource_does_not_count_as_stopped() {
        assert_eq!(probe_result(OcfCode::Success, 30), OcfCode::Error);
    }

    #[test]
    fn a_resource_that_never_ran_is_reported_as_not_installed() {
        assert_eq!(probe_result(OcfCode::NotInstalled, 30), OcfCode::NotInstalled);
    }
}
