//! Start parameters. A resource is stopped and probed with them, whatever is configured now (invariant S9 in
//! protocol.md): an address that was removed from the configuration is still on the node.
//!
//! They are saved before the start, and deleted when the resource has stopped.

use super::{Context, Job, LocalOperations, Purpose, Reads};
use crate::bugs::planted;
use crate::ocf::{ExecStatus, OcfCode, Task};
use crate::replica::entry::{Intent, Outcome, digest_of};
use crate::resources::settings::Unmanaged;
use crate::resources::{has_instance, is_configured};
use crate::{Executed, OpStatus, Output};
use rhapsody_protocol::EventData;
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The parameters with which a resource was started. They are saved under [`KEY`] and the resource's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Started {
    pub resource: ActionResource,
    pub params: BTreeMap<String, String>,
    /// The call's [`INSTANCE`] parameters, which identify an instance of a unique clone.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    instance: BTreeMap<String, String>,
    /// How many errors the agent has returned for these parameters since it last found the resource.
    #[serde(skip)]
    errors: u8,
    /// The last operation was a successful start.
    #[serde(skip)]
    is_fresh: bool,
    /// The agent has reported it as running. A failed stop clears that, so that a cleanup can end the block.
    #[serde(default, skip_serializing_if = "crate::format::is_default")]
    pub was_seen: bool,
}

/// The result of a probe with the start parameters.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct FirstProbe {
    intent: Intent,
    rc: OcfCode,
    exit_reason: String,
}

/// The prefix of the executor's keys for start parameters. They survive a clean shutdown of the node.
pub(crate) const KEY: &str = "kept/started/";
/// A pseudo slot of the history. Erasing it releases the resource from the cluster.
pub(crate) const SLOT: &str = "started";
/// The timeout of a probe that is not part of a transition.
const PROBE_TIMEOUT_MS: u64 = 20_000;
/// After this many errors, a failed probe is repeated with the configured parameters. Otherwise parameters that the
/// agent rejects could never be corrected.
const ERRORS_MAX: u8 = 2;

const UNIQUE: &str = "CRM_meta_globally_unique";
/// Agents derive the address or the state file of a unique instance from these parameters.
const INSTANCE: [&str; 4] = [UNIQUE, "CRM_meta_clone", "CRM_meta_clone_max", "CRM_meta_clone_node_max"];

fn is_unique(intent: &Intent) -> bool {
    intent.params.get(UNIQUE).is_some_and(|unique| unique == "true")
}

/// Whether a parameter describes the call rather than the resource.
pub(super) fn is_meta(name: &str) -> bool {
    name.starts_with("CRM_meta_") || name == "crm_feature_set"
}

/// Logs the changed parameters that a probe adopts. An agent may find the service by a parameter that has not changed,
/// and its stop would then miss what the old values had set up.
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

impl Started {
    fn from_intent(intent: &Intent) -> Started {
        let params = intent.params.iter().filter(|(name, _)| !is_meta(name));
        let instance =
            intent.params.iter().filter(|(name, _)| is_unique(intent) && INSTANCE.contains(&name.as_str()));
        Started {
            resource: intent.resource.clone(),
            instance: instance.map(|(name, value)| (name.clone(), value.clone())).collect(),
            params: params.map(|(name, value)| (name.clone(), value.clone())).collect(),
            errors: 0,
            is_fresh: false,
            was_seen: false,
        }
    }

    pub fn all_params(&self) -> BTreeMap<String, String> {
        self.params.clone().into_iter().chain(self.instance.clone()).collect()
    }

    /// Replaces the job's configured parameters and agent with these.
    fn apply(&self, job: &mut Job) {
        let intent = &mut job.intent;
        intent.params.retain(|name, _| is_meta(name));
        intent.params.extend(self.params.clone());
        if !is_unique(intent) {
            intent.params.extend(self.instance.clone());
        }
        intent.resource.class.clone_from(&self.resource.class);
        intent.resource.provider.clone_from(&self.resource.provider);
        intent.resource.agent.clone_from(&self.resource.agent);
    }

    /// Like [`apply`](Self::apply), and updates the digest so that the scheduler sees any change since the start.
    fn apply_with_digest(&self, job: &mut Job) {
        self.apply(job);
        job.intent.digest = digest_of(&job.intent.params, 0);
    }

    fn is_same_agent(&self, resource: &ActionResource) -> bool {
        let agent_of = |r: &ActionResource| (r.class.clone(), r.provider.clone(), r.agent.clone());
        agent_of(&self.resource) == agent_of(resource)
    }
}

impl LocalOperations {
    /// Applies or records the start parameters, directly before an operation is executed.
    pub(super) fn apply_start_parameters(&mut self, cx: &mut Context, job: &mut Job) {
        let id = job.intent.resource.id.clone();
        let saved = self.started.get(&id);
        let has_only_meta = job.intent.params.keys().all(|name| is_meta(name));
        match job.intent.task {
            _ if job.purpose != Purpose::Ordered || job.first_probe.is_some() => {}
            // Two DCs have requested the start. With other parameters the second would create a second instance.
            Task::Start if saved.is_some_and(|started| started.is_fresh) => {
                saved.inspect(|started| started.apply_with_digest(job));
            }
            Task::MigrateFrom if saved.is_some() && self.state.arrives_from(&id).is_some() => {
                // A migrated resource keeps the parameters of its source.
                saved.inspect(|started| started.apply_with_digest(job));
            }
            Task::Start | Task::MigrateFrom => {
                self.remember_started(cx, &id, Some(Started::from_intent(&job.intent)))
            }
            Task::Reload | Task::ReloadAgent => {
                self.remember_started(cx, &id, Some(Started::from_intent(&job.intent)))
            }
            Task::Stop if !planted!(cx.config, StopsWithNewParameters) => {
                // A node without quorum and its next DC may each stop a deleted resource.
                let last_started =
                    self.stopped.get(&id).filter(|s| has_only_meta && s.is_same_agent(&job.intent.resource));
                if let Some(started) = saved.or(last_started) {
                    started.apply(job);
                }
            }
            // The agent was replaced in the configuration, and only the old one can manage the running service. A
            // result of the new one would also enter the history, and hide the change from the scheduler.
            Task::Demote | Task::Promote | Task::Notify
                if saved.is_some_and(|started| !started.is_same_agent(&job.intent.resource)) =>
            {
                saved.inspect(|started| started.apply(job));
            }
            // A deleted resource has no other parameters.
            Task::Demote if has_only_meta => {
                if let Some(started) = saved {
                    started.apply(job);
                }
            }
            Task::Monitor if job.intent.interval_ms == 0 => {
                if let Some(started) = saved {
                    let configured = job.intent.clone();
                    started.apply_with_digest(job);
                    let differs = (&configured.params, &configured.resource)
                        != (&job.intent.params, &job.intent.resource);
                    let cib = cx.cib();
                    if differs && is_configured(cib, &id) && has_instance(cib, &id) {
                        job.second_probe = Some(Box::new(configured));
                    }
                }
            }
            _ => {}
        }
    }

    /// Returns true if the probe is repeated with the configured parameters. That happens when the start parameters did
    /// not find the resource, because the service may have been changed manually.
    ///
    /// An unmanaged resource is probed again even if it was found. If the configured parameters find it too, they
    /// replace the start parameters; that is how an administrator changes one without a restart.
    pub(super) fn queue_second_probe(
        &mut self,
        cx: &mut Context,
        job: &mut Job,
        executed: &Executed,
    ) -> bool {
        let Some(intent) = job.second_probe.take() else { return false };
        let Some(started) = self.started.get(&intent.resource.id) else { return false };
        let distrusts_started = started.errors >= ERRORS_MAX || !started.is_same_agent(&intent.resource);
        let first_probe = match executed.code() {
            Some(OcfCode::NotRunning) => None,
            Some(rc) if rc.is_error() && distrusts_started => None,
            None if executed.status == OpStatus::NotInstalled && distrusts_started => None,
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

    /// The intent to record for a promote or demote. It has the start parameters, so that the scheduler still sees a
    /// change.
    pub(super) fn intent_as_started(&self, job: &Job) -> Option<Intent> {
        let changes_role = matches!(job.intent.task, Task::Promote | Task::Demote);
        let started = self.started.get(&job.intent.resource.id).filter(|_| changes_role)?;
        let mut job = job.clone();
        started.apply_with_digest(&mut job);
        Some(job.intent)
    }

    /// Records the parameters of the `migrate_to` with which another node sends the resource here.
    pub(super) fn remember_arrival(&mut self, cx: &mut Context, intent: &Intent) {
        self.remember_started(cx, &intent.resource.id, Some(Started::from_intent(intent)));
    }

    /// Probes deleted resources whose history was erased while they run. The scheduler does not, and they would run
    /// forever.
    pub fn probe_removed(&mut self, cx: &mut Context) {
        let has_jobs = |id: &str| self.queues.contains_key(id) || self.has_running_job(id);
        let orphans = self.started.iter().filter(|(id, started)| {
            let cib = cx.cib();
            let is_surplus = || !started.instance.is_empty() && !has_instance(cib, id);
            !self.state.resources.contains_key(*id)
                && !has_jobs(id)
                && (!is_configured(cib, id) || is_surplus())
        });
        let orphans: Vec<ActionResource> = orphans.map(|(_, started)| started.resource.clone()).collect();
        for resource in orphans {
            let intent = cx.unscheduled_intent(Task::Monitor, resource);
            self.begin_intent(cx, &intent);
        }
    }

    /// Updates the start parameters from a result.
    pub(super) fn update_start_parameters(&mut self, cx: &mut Context, job: &Job, outcome: &Outcome) {
        let record = &outcome.record;
        let id = &outcome.resource.id;
        let has_parameters = self.started.contains_key(id);
        let is_in_doubt = self.started.get(id).is_none_or(|started| started.errors > 0);
        if let Some(started) = self.started.get_mut(id) {
            started.is_fresh = record.task == Task::Start && record.rc == OcfCode::Success;
        }
        match (&record.task, record.rc) {
            (Task::Stop, OcfCode::Success) if has_parameters && record.status == ExecStatus::Done => {
                self.stopped.extend(self.started.remove_entry(id));
                self.remember_started(cx, id, None);
            }
            (Task::Monitor, OcfCode::NotRunning) if has_parameters && record.interval_ms == 0 => {
                self.remember_started(cx, id, None)
            }
            // The probe has found the resource running, so its parameters are the best guess at the start parameters.
            (Task::Monitor, rc) if rc.is_active() && is_in_doubt && record.interval_ms == 0 => {
                self.remember_started(cx, id, Some(Started::from_intent(&job.intent)));
            }
            (Task::Start | Task::Stop | Task::Monitor, rc)
                if rc.is_error() && record.interval_ms == 0 && record.status == ExecStatus::Done =>
            {
                self.started.entry(id.clone()).and_modify(|s| s.errors = s.errors.saturating_add(1));
            }
            _ => {}
        }
        let was_seen = match record.task {
            Task::Stop => false,
            _ if record.task.is_recorded() && record.rc.is_active() => true,
            _ => return,
        };
        if let Some(started) = self.started.get(id).filter(|started| started.was_seen != was_seen) {
            self.remember_started(cx, id, Some(Started { was_seen, ..started.clone() }));
        }
    }

    /// Drops the start parameters. The cluster may still manage the service under another name.
    pub(super) fn release(&mut self, cx: &mut Context, id: &str) {
        let Some(resource) = self.started.get(id).map(|started| started.resource.clone()) else {
            return;
        };
        self.remember_started(cx, id, None);
        let is_renamed = self.started.values().any(|other| other.is_same_agent(&resource));
        if !is_renamed && !is_configured(cx.cib(), id) {
            cx.output(Output::LeftAlone(Box::new(resource)));
        }
    }

    fn remember_started(&mut self, cx: &mut Context, resource: &str, started: Option<Started>) {
        let value = started.as_ref().map(crate::kept::write);
        cx.remember(format!("{KEY}{resource}"), value);
        match started {
            Some(started) => self.started.insert(resource.to_owned(), started),
            None => self.started.remove(resource),
        };
    }
}

impl Reads<'_> {
    /// Whether the cluster, this node or the resource is in maintenance, or the resource has `is-managed=false`.
    pub(super) fn is_unmanaged(&self, history: &str) -> bool {
        Unmanaged::of(self.cib(), self.wall_s()).has(&self.name(self.me()), history)
    }

    /// The intent of a probe or stop that is not part of a transition.
    pub(super) fn unscheduled_intent(&self, task: Task, resource: ActionResource) -> Intent {
        let expected = if task == Task::Monitor { OcfCode::NotRunning } else { OcfCode::Success };
        Intent {
            node: self.me(),
            incarnation: self.config.incarnation,
            key: format!("{}_{task}_0", resource.id),
            task,
            interval_ms: 0,
            timeout_ms: PROBE_TIMEOUT_MS,
            params: BTreeMap::new(),
            transition_key: format!("0:0:{expected}:{}", self.transition_uuid()),
            digest: String::new(),
            recorded: true,
            ordered_at: self.wall_s(),
            resource,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{SingleNode, action};

    #[test]
    fn an_unmanaged_resource_adopts_new_parameters_that_find_it() {
        for (meta, second_probe, stopped_with) in [
            ("name='maintenance' value='true'", Some(0), "new"),
            ("name='is-managed' value='false'", Some(0), "new"),
            ("name='maintenance' value='true'", Some(7), "old"),
            ("name='maintenance' value='false'", None, "old"),
        ] {
            let mut single = SingleNode::new(&format!(
                "<resources><group id='g'><meta_attributes id='m'><nvpair id='n' {meta}/></meta_attributes>\
                 <primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></group></resources>"
            ));
            single.run_transition(vec![action(1, "start", "a", "address=old")]);
            single.finish_last(0);
            single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
            assert_eq!(single.finish_last(0).params["address"], "old");
            if let Some(rc) = second_probe {
                assert_eq!(single.finish_last(rc).params["address"], "new");
            }
            assert_eq!(single.history("a_last_0").unwrap()["rc-code"], "0", "{meta}");
            single.run_transition(vec![action(1, "stop", "a", "address=newer")]);
            assert_eq!(single.finish_last(0).params["address"], stopped_with, "{meta} {second_probe:?}");
        }
    }

    #[test]
    fn a_crash_during_the_second_probe_keeps_what_the_first_found() {
        let mut single = SingleNode::new(
            "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'>\
             <nvpair id='n' name='maintenance' value='true'/></meta_attributes></primitive></resources>",
        );
        single.run_transition(vec![action(1, "start", "a", "address=old")]);
        single.finish_last(0);
        single.run_transition(vec![action(1, "monitor", "a", "address=new")]);
        single.finish_last(0);
        let mut single = single.crash(&[]);
        assert_eq!(single.finish_last(7).params["address"], "new");
        assert_eq!(single.history("a_last_0").unwrap()["rc-code"], "0");
    }
}
