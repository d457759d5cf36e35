//! A probe without its agent means "stopped", but not where the resource was last seen running.

use super::{Context, Job, LocalOperations, Purpose};
use crate::ocf::OcfCode;
use crate::{Executed, OpStatus};

const RETRY_MS: u64 = 1000;

impl LocalOperations {
    /// Returns true if the probe is repeated, because the agent's package may just be replaced. After the probe's timeout
    /// the result becomes an ordinary failure, so that the resource starts elsewhere only after a stop or fencing.
    pub(super) fn awaits_agent(&mut self, cx: &mut Context, job: &Job, executed: &mut Executed) -> bool {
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
        let again = self.new_job(cx, job.intent.clone(), Purpose::Ordered, job.before.clone());
        let again = Job { queued_at: job.queued_at, retry_at: Some(retry_at), ..again };
        self.remember_job(cx, &again);
        self.queues.entry(id.clone()).or_default().push_front(again);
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
            let mut one = SingleNode::new("<resources><primitive id='a'/></resources>");
            one.plan(vec![action(1, "start", "a", "")]);
            one.ends(start_rc);
            let mut one = one.crash(&[]);
            one.plan(vec![action(1, "monitor", "a", "")]);
            for second in 0..30 {
                if let Some(probe) = one.executes.pop() {
                    one.ended(
                        probe.id,
                        if second < missing_s { OpStatus::NotInstalled } else { OpStatus::Done },
                        0,
                    );
                }
                one.pass(1000);
            }
            assert_eq!(one.history("a_last_0").unwrap()["rc-code"], expected);
        }
    }
}
