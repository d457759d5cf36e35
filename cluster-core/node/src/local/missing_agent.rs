//! Handles a probe whose agent is not installed. That means "stopped", unless the resource was last seen running here.

use super::{Context, Job, LocalOperations, Purpose};
use crate::ocf::OcfCode;
use crate::{Executed, OpStatus};

/// The delay before the probe is repeated.
const RETRY_MS: u64 = 1000;

impl LocalOperations {
    /// Returns true if the probe is repeated, because the agent's package may be in the middle of an upgrade. After the
    /// probe's timeout the result becomes an ordinary failure, so that the resource starts elsewhere only after a stop
    /// or fencing.
    pub(super) fn retry_if_agent_is_missing(
        &mut self,
        cx: &mut Context,
        job: &Job,
        executed: &mut Executed,
    ) -> bool {
        let id = &job.intent.resource.id;
        let is_missing =
            executed.status == OpStatus::NotInstalled || executed.code() == Some(OcfCode::NotInstalled);
        if !is_missing || !job.is_probe() || !self.started.get(id).is_some_and(|started| started.was_seen) {
            return false;
        }
        let retry_at = cx.now.mono_ms + RETRY_MS;
        if retry_at >= job.queued_at.saturating_add(job.intent.timeout_ms) {
            (executed.status, executed.rc) = (OpStatus::Done, OcfCode::Error.into());
            executed.exit_reason =
                format!("not installed, but it may still be running. {}", executed.exit_reason);
            return false;
        }
        let retry = self.new_job(cx, job.intent.clone(), Purpose::Ordered, job.before.clone());
        let retry = Job { queued_at: job.queued_at, retry_at: Some(retry_at), ..retry };
        self.remember_job(cx, &retry);
        self.queues.entry(id.clone()).or_default().push_front(retry);
        true
    }
}

#[cfg(test)]
mod tests {
    use crate::OpStatus;
    use crate::testing::{SingleNode, action};

    #[test]
    fn a_running_resource_does_not_count_as_stopped() {
        for (start_rc, missing_s, expected) in [(0, 3, "0"), (0, 30, "1"), (5, 30, "5")] {
            let mut single = SingleNode::new("<resources><primitive id='a'/></resources>");
            single.run_transition(vec![action(1, "start", "a", "")]);
            single.finish_last(start_rc);
            let mut single = single.crash(&[]);
            single.run_transition(vec![action(1, "monitor", "a", "")]);
            for second in 0..30 {
                if let Some(probe) = single.executing.pop() {
                    single.finish(
                        probe.id,
                        if second < missing_s { OpStatus::NotInstalled } else { OpStatus::Done },
                        0,
                    );
                }
                single.advance(1000);
            }
            assert_eq!(single.history("a_last_0").unwrap()["rc-code"], expected);
        }
    }
}
