//! Failures that no operation has found: a daemon or an administrator reports them with `crm_resource --fail`.

use super::{Context, LocalOperations, Reads};
use crate::ocf::{OcfCode, Task};
use crate::replica::entry::Outcome;
use crate::replica::status::OpRecord;
use rhapsody_protocol::REPORT_FAILURE;

/// The transition key of a reported failure. It belongs to no transition, and expects exit code 0.
const TRANSITION_KEY: &str = "0:-1:0:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

impl LocalOperations {
    /// Handles the attribute that asks this node to record a failure of `resource`.
    pub(super) fn record_reported_failure(&mut self, cx: &mut Context, resource: &str) {
        if let Some(outcome) = self.failure_outcome(cx, resource) {
            self.publish_outcome(cx, outcome);
        }
        let name = format!("{REPORT_FAILURE}{resource}");
        // The request is cleared at once, so that the next view does not restore it.
        self.publish_attribute(cx, &name, None);
    }

    /// The outcome that records the failure; `None` if the resource has no history on this node.
    fn failure_outcome(&self, cx: &Reads, name: &str) -> Option<Outcome> {
        let histories = &self.state.resources;
        // The history of an anonymous clone has no instance number.
        let (id, history) =
            histories.get_key_value(name).or_else(|| histories.get_key_value(name.rsplit_once(':')?.0))?;
        let last = history.last_op()?;
        let record = OpRecord {
            key: format!("{id}_{}_0", Task::ReportedFailure),
            task: Task::ReportedFailure,
            transition_key: TRANSITION_KEY.to_owned(),
            rc: OcfCode::Error,
            last_rc_change: cx.wall_s(),
            // With other digests the failure would count as one of earlier parameters, and be cleared.
            digest: last.digest.clone(),
            restart: last.restart.clone(),
            secure: last.secure.clone(),
            exit_reason: "reported by crm_resource --fail".to_owned(),
            ..OpRecord::default()
        };
        let resource = history.resource(id);
        let (node, incarnation) = (cx.me(), cx.config.incarnation);
        Some(Outcome { node, incarnation, resource, record, failed: true, recorded: true, answers: false })
    }
}

#[cfg(test)]
mod tests {
    use super::REPORT_FAILURE;
    use crate::Input;
    use crate::testing::{SingleNode, action};
    use rhapsody_protocol::Request;

    #[test]
    fn each_reported_failure_is_recorded_and_counted() {
        let mut single = SingleNode::new(
            "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></resources>",
        );
        single.run_transition(vec![action(1, "start", "a", "")]);
        single.finish_last(0);
        for id in [1, 2] {
            let (name, value) = (format!("{REPORT_FAILURE}a"), Some("1".to_owned()));
            let request = Request::SetAttribute { node: None, name, value, dampen_ms: None };
            single.handle(Input::Request { id, request });
        }
        let failure = single.history("a_last_failure_0").unwrap();
        assert_eq!((failure["operation"].as_str(), failure["rc-code"].as_str()), ("asyncmon", "1"));
        assert_eq!(single.history("a_last_0").unwrap()["operation"], "start");
        let attributes = single.local(|local, _| local.state.attributes.clone());
        assert_eq!(attributes["fail-count-a#asyncmon_0"], "2");
        assert!(!attributes.keys().any(|name| name.starts_with(REPORT_FAILURE)));
    }
}
