//! What a resource was started with. It is stopped with the same, and looked for with the same,
//! whatever the configuration says since: an address that is configured no more is still on the node.
//!
//! The executor remembers it before the start begins, so that it outlives this process, and forgets
//! it when the resource has stopped.

use super::{Job, Purpose};
use crate::replica::entry::{Intent, Outcome};
use crate::replica::status::is_reload;
use crate::{Bug, Executed, Node, OpStatus, Output};
use rhapsody_cib::{boolean, nvpair};
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// Remembered under [`KEY`] and the resource's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Started {
    pub resource: ActionResource,
    pub params: BTreeMap<String, String>,
    /// Which instance of a unique clone it is: what the call said of [`INSTANCE`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    instance: BTreeMap<String, String>,
    /// How often the agent has answered them with an error since it last found the resource.
    #[serde(skip)]
    errors: u8,
    /// The last word of the agent was that it has started it.
    #[serde(skip)]
    is_fresh: bool,
}

/// The error, or the find, of a probe with what the resource was started with.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Refused {
    intent: Intent,
    rc: i32,
    exit_reason: String,
}

pub(crate) const KEY: &str = "kept/started/";
/// Forgotten like a slot of the history, this is given up: the resource is left to itself.
pub(crate) const SLOT: &str = "started";
/// What a monitor may take that no configuration says anything about.
const LOOK_MS: u64 = 20_000;
/// After so many errors, as of a start and the stop after it, a probe that fails too gives way to one with what is
/// configured. Otherwise no correction and no cleanup would help a resource whose parameters the agent does not take.
const ERRORS_MAX: u8 = 2;

const UNIQUE: &str = "CRM_meta_globally_unique";
/// Agents make the address or the state file of a unique instance of these.
const INSTANCE: [&str; 4] = [UNIQUE, "CRM_meta_clone", "CRM_meta_clone_max", "CRM_meta_clone_node_max"];

fn is_unique(intent: &Intent) -> bool {
    intent.params.get(UNIQUE).is_some_and(|unique| unique == "true")
}

/// What the cluster says about the call, not what the resource is configured with.
fn is_meta(name: &str) -> bool {
    name.starts_with("CRM_meta_") || name == "crm_feature_set"
}

impl Started {
    fn by(intent: &Intent) -> Started {
        let own = intent.params.iter().filter(|(name, _)| !is_meta(name));
        let instance =
            intent.params.iter().filter(|(name, _)| is_unique(intent) && INSTANCE.contains(&name.as_str()));
        Started {
            resource: intent.resource.clone(),
            instance: instance.map(|(name, value)| (name.clone(), value.clone())).collect(),
            params: own.map(|(name, value)| (name.clone(), value.clone())).collect(),
            errors: 0,
            is_fresh: false,
        }
    }

    /// Puts these parameters in the place of those that the configuration has now.
    fn give(&self, job: &mut Job) {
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

    /// The history says so, too: the scheduler sees what has changed since.
    fn give_and_tell(&self, job: &mut Job) {
        self.give(job);
        job.intent.digest = crate::dc::fire::digest_of(&job.intent.params, 0);
    }

    fn is_same_agent(&self, resource: &ActionResource) -> bool {
        let kind = |r: &ActionResource| (r.class.clone(), r.provider.clone(), r.agent.clone());
        kind(&self.resource) == kind(resource)
    }
}

impl Node {
    /// Directly before an operation is executed.
    pub(crate) fn remember_or_give_started(&mut self, job: &mut Job) {
        let id = job.intent.resource.id.clone();
        let known = self.local.started.get(&id);
        let is_bare = job.intent.params.keys().all(|name| is_meta(name));
        match job.intent.task.as_str() {
            _ if job.purpose != Purpose::Ordered || job.refused.is_some() => {}
            // Two coordinators have each ordered it. With other parameters the second would start a second one.
            "start" if known.is_some_and(|started| started.is_fresh) => {
                known.inspect(|started| started.give_and_tell(job));
            }
            "migrate_from" if known.is_some() && self.local.part.arrives_from(&id).is_some() => {
                // What arrives is what was sent.
                known.inspect(|started| started.give_and_tell(job));
            }
            "start" | "migrate_from" => self.remember_started(&id, Some(Started::by(&job.intent))),
            task if is_reload(task) => self.remember_started(&id, Some(Started::by(&job.intent))),
            "stop" if !self.has_bug(Bug::StopsWithTheNew) => {
                // A node without quorum and its next coordinator may each stop what was deleted.
                let before =
                    self.local.stopped.get(&id).filter(|s| is_bare && s.is_same_agent(&job.intent.resource));
                if let Some(started) = known.or(before) {
                    started.give(job);
                }
            }
            // Of what was deleted there is nothing else to give; an agent would not find it.
            "demote" if is_bare => {
                if let Some(started) = known {
                    started.give(job);
                }
            }
            "monitor" if job.intent.interval_ms == 0 => {
                if let Some(started) = known {
                    let configured = job.intent.clone();
                    started.give_and_tell(job);
                    let is_other = (&configured.params, &configured.resource)
                        != (&job.intent.params, &job.intent.resource);
                    let cib = &self.replica.held.cib;
                    if is_other
                        && crate::cleanup::is_configured(cib, &id)
                        && crate::cleanup::has_instance(cib, &id)
                    {
                        job.instead = Some(Box::new(configured));
                    }
                }
            }
            _ => {}
        }
    }

    /// A probe with what the resource was started with has not found it: the same order is carried out with what is
    /// configured, for hands may have changed the service to that. True then.
    ///
    /// An unmanaged resource is probed again even if it was found. If the configured parameters find it too, they
    /// count from now on: that is how an administrator changes one without a restart.
    pub(super) fn probes_instead(&mut self, job: &mut Job, executed: &Executed) -> bool {
        let Some(intent) = job.instead.take() else { return false };
        let Some(started) = self.local.started.get(&intent.resource.id) else { return false };
        let is_given_up = started.errors >= ERRORS_MAX || !started.is_same_agent(&intent.resource);
        let refused = match (executed.status, executed.rc) {
            (OpStatus::Done, 7) => None,
            (OpStatus::Done, 1..=6) | (OpStatus::NotInstalled, _) if is_given_up => None,
            (OpStatus::Done, 0 | 8) if !self.is_unmanaged(&intent.resource.id) => return false,
            (OpStatus::Done, rc @ (0..=6 | 8)) => {
                let exit_reason = executed.exit_reason.clone();
                Some(Box::new(Refused { intent: job.intent.clone(), rc, exit_reason }))
            }
            _ => return false,
        };
        if refused.is_none() {
            self.remember_started(&intent.resource.id, None);
        }
        let again = Job { refused, ..self.new_job(*intent, Purpose::Ordered, job.before.take()) };
        self.remember_job(&again);
        self.local.queues.entry(again.intent.resource.id.clone()).or_default().push_front(again);
        true
    }

    /// The second probe after an error or a find counts only if it finds the resource: the old one may run still.
    pub(super) fn settle_refusal(&mut self, job: &mut Job, executed: &mut Executed) {
        let Some(refused) = job.refused.take().filter(|_| executed.status != OpStatus::NotExecuted) else {
            return;
        };
        if executed.status == OpStatus::Done && matches!(executed.rc, 0 | 8) {
            self.remember_started(&job.intent.resource.id, None);
        } else {
            (executed.status, executed.rc) = (OpStatus::Done, refused.rc);
            (job.intent, executed.exit_reason) = (refused.intent, refused.exit_reason);
        }
    }

    /// Whether the cluster, this node or the resource is in maintenance, or the resource has `is-managed=false`.
    fn is_unmanaged(&self, history: &str) -> bool {
        let cib = &self.replica.held.cib;
        let flag = |owner, kind, name| nvpair::value(cib, owner, kind, name).and_then(boolean::parse);
        let (id, me) = (history.split(':').next(), self.name(self.me()));
        let mut nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children(nodes));
        let node = nodes.find(|node| cib.attr(*node, "uname") == Some(me.as_str()));
        let mut resources = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
        let primitive = resources.find(|e| cib.name(*e) == "primitive" && cib.attr(*e, "id") == id);
        // The innermost setting counts, then the defaults.
        let meta = |name| {
            let owners = std::iter::successors(primitive, |e| cib.parent(*e));
            owners.chain(cib.section("rsc_defaults")).find_map(|owner| flag(owner, "meta_attributes", name))
        };
        self.options().maintenance_mode()
            || node.and_then(|node| flag(node, "instance_attributes", "maintenance")) == Some(true)
            || meta("maintenance") == Some(true)
            || meta("is-managed") == Some(false)
    }

    /// For the history of a change of role. It is called with what is configured, and the resource goes on with what it
    /// was started with: the scheduler has to see whether that is the same.
    pub(super) fn as_it_runs(&self, job: &Job) -> Option<Intent> {
        let changes_role = matches!(job.intent.task.as_str(), "promote" | "demote");
        let started = self.local.started.get(&job.intent.resource.id).filter(|_| changes_role)?;
        let mut job = job.clone();
        started.give_and_tell(&mut job);
        Some(job.intent)
    }

    /// Another node sends it here with this `migrate_to`.
    pub(crate) fn remember_arrival(&mut self, intent: &Intent) {
        self.remember_started(&intent.resource.id, Some(Started::by(intent)));
    }

    /// Nobody probes for what is not configured any more. Where its history is forgotten while it runs,
    /// it would run on for ever: this node looks itself, and the scheduler has it stopped.
    pub(crate) fn look_for_removed(&mut self) {
        let busy = |local: &super::Local, id: &str| {
            local.queues.contains_key(id) || local.running.values().any(|job| job.intent.resource.id == id)
        };
        let local = &self.local;
        let unknown = local.started.iter().filter(|(id, started)| {
            let cib = &self.replica.held.cib;
            let is_surplus = || !started.instance.is_empty() && !crate::cleanup::has_instance(cib, id);
            !local.part.resources.contains_key(*id)
                && !busy(local, id)
                && (!crate::cleanup::is_configured(cib, id) || is_surplus())
        });
        let unknown: Vec<ActionResource> = unknown.map(|(_, started)| started.resource.clone()).collect();
        for resource in unknown {
            let id = &resource.id;
            let intent = Intent {
                node: self.me(),
                incarnation: self.config.incarnation,
                key: format!("{id}_monitor_0"),
                task: "monitor".to_owned(),
                interval_ms: 0,
                timeout_ms: LOOK_MS,
                params: BTreeMap::new(),
                transition_key: format!("0:0:7:{}", self.transition_uuid()),
                digest: String::new(),
                recorded: true,
                ordered_at: self.wall_s(),
                resource,
            };
            self.begin_intent(&intent);
        }
    }

    /// A result that tells whether there still is something to be stopped.
    pub(crate) fn started_after(&mut self, job: &Job, outcome: &Outcome) {
        let record = &outcome.record;
        let id = &outcome.resource.id;
        let known = self.local.started.contains_key(id);
        let is_in_doubt = self.local.started.get(id).is_none_or(|started| started.errors > 0);
        if let Some(started) = self.local.started.get_mut(id) {
            started.is_fresh = record.task == "start" && record.rc == 0;
        }
        match (record.task.as_str(), record.rc) {
            ("stop", 0) if known && record.status == 0 => {
                self.local.stopped.extend(self.local.started.remove_entry(id));
                self.remember_started(id, None);
            }
            ("monitor", 7) if known && record.interval_ms == 0 => self.remember_started(id, None),
            // Found running: there is no better knowledge of what it was started with.
            ("monitor", 0 | 8) if is_in_doubt && record.interval_ms == 0 => {
                self.remember_started(id, Some(Started::by(&job.intent)));
            }
            ("start" | "stop" | "monitor", 1..=6) if record.interval_ms == 0 && record.status == 0 => {
                self.local.started.entry(id.clone()).and_modify(|s| s.errors = s.errors.saturating_add(1));
            }
            _ => {}
        }
    }

    /// Its [`SLOT`] is forgotten. Under another name it may be the cluster's still.
    pub(crate) fn give_up_started(&mut self, id: &str) {
        let Some(resource) = self.local.started.get(id).map(|started| started.resource.clone()) else {
            return;
        };
        self.remember_started(id, None);
        let is_renamed = self.local.started.values().any(|other| other.is_same_agent(&resource));
        if !is_renamed && !crate::cleanup::is_configured(&self.replica.held.cib, id) {
            self.put(Output::LeftAlone(Box::new(resource)));
        }
    }

    pub(crate) fn remember_started(&mut self, resource: &str, started: Option<Started>) {
        let value = started.as_ref().map(crate::kept::write);
        self.put(Output::Remember { key: format!("{KEY}{resource}"), value });
        match started {
            Some(started) => self.local.started.insert(resource.to_owned(), started),
            None => self.local.started.remove(resource),
        };
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{One, action};

    #[test]
    fn an_unmanaged_resource_adopts_new_parameters_that_find_it() {
        for (meta, second_probe, stopped_with) in [
            ("name='maintenance' value='true'", Some(0), "new"),
            ("name='is-managed' value='false'", Some(0), "new"),
            ("name='maintenance' value='true'", Some(7), "old"),
            ("name='maintenance' value='false'", None, "old"),
        ] {
            let mut one = One::new(&format!(
                "<resources><group id='g'><meta_attributes id='m'><nvpair id='n' {meta}/></meta_attributes>\
                 <primitive id='a' class='ocf' provider='heartbeat' type='Dummy'/></group></resources>"
            ));
            one.plan(vec![action(1, "start", "a", "address=old")]);
            one.ends(0);
            one.plan(vec![action(1, "monitor", "a", "address=new")]);
            assert_eq!(one.ends(0).params["address"], "old");
            if let Some(rc) = second_probe {
                assert_eq!(one.ends(rc).params["address"], "new");
            }
            assert_eq!(one.history("a_last_0").unwrap()["rc-code"], "0", "{meta}");
            one.plan(vec![action(1, "stop", "a", "address=newer")]);
            assert_eq!(one.ends(0).params["address"], stopped_with, "{meta} {second_probe:?}");
        }
    }

    #[test]
    fn a_crash_during_the_second_probe_keeps_what_the_first_found() {
        let mut one = One::new(
            "<resources><primitive id='a' class='ocf' provider='heartbeat' type='Dummy'><meta_attributes id='m'>\
             <nvpair id='n' name='maintenance' value='true'/></meta_attributes></primitive></resources>",
        );
        one.plan(vec![action(1, "start", "a", "address=old")]);
        one.ends(0);
        one.plan(vec![action(1, "monitor", "a", "address=new")]);
        one.ends(0);
        let mut one = one.crash(&[]);
        assert_eq!(one.ends(7).params["address"], "new");
        assert_eq!(one.history("a_last_0").unwrap()["rc-code"], "0");
    }
}
