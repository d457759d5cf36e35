//! Repeats a probe with the configured parameters, after one with the [start parameters](super::started).
//!
//! That happens when the start parameters did not find the resource, because the service may have been changed manually.
//! An unmanaged resource is probed again even if it was found. If the configured parameters find it too, they replace
//! the start parameters; that is how an administrator changes one without a restart.

use super::started::is_meta;
use super::{Context, Job, LocalOperations, Purpose};
use crate::ocf::OcfCode;
use crate::replica::entry::Intent;
use crate::{Executed, OpStatus};
use rhapsody_protocol::EventData;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The result of a probe with the start parameters.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FirstProbe {
    intent: Intent,
    rc: OcfCode,
    exit_reason: String,
}

impl LocalOperations {
    /// Queues the second probe if the first one's result calls for it, and returns whether it did.
    pub(super) fn queue_second_probe(
        &mut self,
        cx: &mut Context,
        job: &mut Job,
        executed: &Executed,
    ) -> bool {
        let Some(intent) = job.second_probe.take() else { return false };
        let Some(started) = self.started.get(&intent.resource.id) else { return false };
        let is_distrusted = started.is_distrusted(&intent.resource);
        // The first result is kept for the case that the second probe does not find the resource. If it is not worth
        // keeping (`None`), the start parameters are dropped at once, and the second result counts whatever it is.
        let first_probe = match executed.code() {
            Some(OcfCode::NotRunning) => None,
            // The agent keeps rejecting the start parameters, or was replaced in the configuration.
            Some(rc) if rc.is_error() && is_distrusted => None,
            None if executed.status == OpStatus::NotInstalled && is_distrusted => None,
            // A managed resource that was found keeps its start parameters; the scheduler acts on the change.
            Some(rc) if rc.is_active() && !cx.is_unmanaged(&intent.resource.id) => return false,
            Some(rc) if rc.is_active() || rc.is_error() => {
                let exit_reason = executed.exit_reason.clone();
                Some(Box::new(FirstProbe { intent: job.intent.clone(), rc, exit_reason }))
            }
            _ => return false,
        };
        if first_probe.is_none() {
            self.remember_started(cx, &intent.resource.id, None);
        }
        let second = Job { first_probe, ..self.new_job(cx, *intent, Purpose::Ordered, job.before.take()) };
        self.enqueue_first(cx, second);
        true
    }

    /// Uses the second probe's result only if it has found the resource. Otherwise the first probe's result applies,
    /// because the resource may still run with its old parameters.
    pub(super) fn resolve_second_probe(&mut self, cx: &mut Context, job: &mut Job, executed: &mut Executed) {
        let Some(first_probe) = job.first_probe.take().filter(|_| executed.status != OpStatus::NotExecuted)
        else {
            return;
        };
        if executed.code().is_some_and(OcfCode::is_active) {
            log_adoption(cx, &first_probe.intent, &job.intent);
            self.remember_started(cx, &job.intent.resource.id, None);
        } else {
            (executed.status, executed.rc) = (OpStatus::Done, first_probe.rc.into());
            (job.intent, executed.exit_reason) = (first_probe.intent, first_probe.exit_reason);
        }
    }
}

/// Logs the names of the parameters in which the adopted configuration differs from the start parameters. The
/// administrator needs to know, because the agent may have found the service by an unchanged parameter. A later stop
/// with the new values would then not undo what the old ones had set up.
fn log_adoption(cx: &mut Context, started: &Intent, configured: &Intent) {
    let (old, new) = (&started.params, &configured.params);
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let changed = names.into_iter().filter(|name| !is_meta(name) && old.get(*name) != new.get(*name));
    let changed: Vec<&str> = changed.map(String::as_str).collect();
    if changed.is_empty() {
        return;
    }
    let (resource, node) = (&configured.resource.id, cx.name(cx.me()));
    let text =
        format!("the probe of {resource} on {node} adopts its changed parameters: {}", changed.join(", "));
    let fields = serde_json::json!({"node": node, "resource": resource, "parameters": changed});
    cx.event(text, EventData::Other { code: "parameters_adopted".to_owned(), fields });
}

#[cfg(test)]
mod tests {
    use crate::testing::{NOT_RUNNING, SUCCESS, SingleNode, action};

    /// Starts a resource with `address=old`, and lets the first probe for `address=new` find it. `meta` is the
    /// name and value of a meta attribute of its group.
    fn after_first_probe(meta: &str) -> SingleNode {
        let mut single = SingleNode::new(&format!(
            "<resources><group id='g'><meta_attributes id='m'><nvpair id='n' {meta}/></meta_attributes>\
             <primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></group></resources>"
        ));
        single.run_transition(vec![action(1, "start", "a", "address=old")]);
        single.finish_last(SUCCESS);
        single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
        assert_eq!(single.finish_last(SUCCESS).params["address"], "old");
        single
    }

    #[test]
    fn an_unmanaged_resource_adopts_new_parameters_that_find_it() {
        for (meta, second_probe, stopped_with) in [
            ("name='maintenance' value='true'", Some(SUCCESS), "new"),
            ("name='is-managed' value='false'", Some(SUCCESS), "new"),
            ("name='maintenance' value='true'", Some(NOT_RUNNING), "old"),
            ("name='maintenance' value='false'", None, "old"),
        ] {
            let mut single = after_first_probe(meta);
            if let Some(rc) = second_probe {
                assert_eq!(single.finish_last(rc).params["address"], "new");
            }
            assert_eq!(single.history("a_last_0").unwrap()["rc-code"], "0", "{meta}");
            single.run_transition(vec![action(1, "stop", "a", "address=newer")]);
            let stop = single.finish_last(SUCCESS);
            assert_eq!(stop.params["address"], stopped_with, "{meta} {second_probe:?}");
        }
    }

    #[test]
    fn a_crash_during_the_second_probe_keeps_what_the_first_found() {
        let mut single = after_first_probe("name='maintenance' value='true'").crash(&[]);
        assert_eq!(single.finish_last(NOT_RUNNING).params["address"], "new");
        assert_eq!(single.history("a_last_0").unwrap()["rc-code"], "0");
    }
}
