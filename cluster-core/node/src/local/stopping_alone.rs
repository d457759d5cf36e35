//! S2: quorum is lost and no view says so yet. What runs here is stopped (or demoted) by this node
//! alone, in the order that the scheduler gives; nothing is started, nobody is fenced.
//!
//! Usually the next view is there within milliseconds and its coordinator does the same for the
//! whole partition; then this ends before it began.

use crate::dc::runner::Runner;
use crate::replica::entry::{Intent, Outcome};
use crate::replica::picture::Picture;
use crate::replica::render::Reader;
use crate::replica::status::Part;
use crate::{Node, Output};
use rhapsody_cib::nvpair;
use rhapsody_transition::{Action, ActionId};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct StoppingAlone {
    request: Option<u64>,
    runner: Option<Runner>,
    /// Operation keys under way.
    flying: BTreeMap<String, ActionId>,
    /// Whatever the policy says.
    everything: bool,
    /// Something was done.
    pub acted: bool,
}

impl StoppingAlone {
    pub fn of_everything() -> StoppingAlone {
        StoppingAlone { everything: true, ..StoppingAlone::default() }
    }

    /// Everything that could be done is done.
    pub fn is_over(&mut self) -> bool {
        self.flying.is_empty() && self.runner.as_mut().is_some_and(Runner::is_over)
    }

    pub fn ended(&mut self, outcome: &Outcome) {
        if let (Some(id), Some(runner)) = (self.flying.remove(&outcome.record.key), &mut self.runner) {
            // A failed stop ends what depends on it; the rest goes on.
            if outcome.failed { runner.fail(id) } else { runner.confirm(id) }
        }
    }
}

impl Node {
    pub(crate) fn quorum_was_lost(&mut self) {
        if !self.ignores_quorum() && !self.is_condemned() {
            self.local.stopping_alone = Some(StoppingAlone::default());
        }
    }

    pub(crate) fn tick_stopping_alone(&mut self) {
        let installed = self.view().is_some() && !self.membership.quorum_lost;
        let Some(stopping_alone) = &mut self.local.stopping_alone else { return };
        if installed {
            self.local.stopping_alone = None;
            return;
        }
        if stopping_alone.request.is_none() {
            self.clients.next_schedule += 1;
            let request = self.clients.next_schedule;
            stopping_alone.request = Some(request);
            let picture = Box::new(self.lonely_picture());
            self.put(Output::Schedule { request, picture, basis: self.basis(), now: self.wall_s() });
            return;
        }
        self.fire_stopping_alone();
    }

    /// The CIB as if this node were alone, by common consent, and without quorum.
    fn lonely_picture(&self) -> Picture {
        let me = self.me();
        let mut picture = self.picture_for(Reader::Scheduler);
        for part in picture.status.parts.values_mut() {
            part.member = false;
            part.expected = false;
            part.resources.clear();
        }
        let mut own = Part { member: true, expected: true, ..self.local.part.clone() };
        own.set_attribute("terminate", None);
        picture.status.parts.insert(me, own);
        if self.local.stopping_alone.as_ref().is_some_and(|stopping_alone| stopping_alone.everything) {
            let cib = &mut picture.configuration;
            let config = cib.crm_config_mut();
            let set = cib.children_named(config, "cluster_property_set").next();
            let set = set.unwrap_or_else(|| cib.append(config, "cluster_property_set"));
            nvpair::set(cib, set, "stop-all-resources", "true");
            // What this node was fenced for would leave every stop to another fencing.
            for name in ["fencing-enabled", "stonith-enabled"] {
                nvpair::set(cib, set, name, "false");
            }
        }
        Picture { quorate: false, dc: Some(me), ..picture }
    }

    /// True if the plan was for this.
    pub(crate) fn stopping_alone_plan(&mut self, request: u64, plan: &Result<Box<Runner>, String>) -> bool {
        if self.local.stopping_alone.as_ref().is_none_or(|alone| alone.request != Some(request)) {
            return false;
        }
        if let Ok(mut runner) = plan.clone() {
            self.transitions += 1;
            runner.number = self.transitions;
            if let Some(stopping_alone) = &mut self.local.stopping_alone {
                stopping_alone.runner = Some(*runner);
            }
        }
        self.fire_stopping_alone();
        true
    }

    fn fire_stopping_alone(&mut self) {
        for _ in 0..1000 {
            let me = self.name(self.me());
            let Some(stopping_alone) = &mut self.local.stopping_alone else { return };
            let Some(runner) = &mut stopping_alone.runner else { return };
            let ready = runner.ready();
            if ready.is_empty() {
                return;
            }
            for action in ready {
                let here = action.node.as_deref() == Some(me.as_str());
                let down = matches!(action.task.as_str(), "stop" | "demote" | "notify" | "cancel");
                if here && down && action.resource.is_some() {
                    self.fire_lonely(&action);
                } else if let Some(runner) =
                    self.local.stopping_alone.as_mut().and_then(|e| e.runner.as_mut())
                {
                    if matches!(action.task.as_str(), "stop" | "demote") {
                        runner.confirm(action.id);
                    } else {
                        runner.fail(action.id);
                    }
                }
            }
        }
    }

    fn fire_lonely(&mut self, action: &Action) {
        let uuid = self.transition_uuid();
        let Some(stopping_alone) = &mut self.local.stopping_alone else { return };
        let Some(runner) = &mut stopping_alone.runner else { return };
        let transition_key = format!("{}:{}:{}:{uuid}", action.id.0, runner.number, action.target_rc());
        let Some(resource) = action.resource.clone() else { return };
        if action.task == "cancel" {
            runner.confirm(action.id);
        } else {
            stopping_alone.acted = true;
            runner.flies(action.id);
            stopping_alone.flying.insert(action.key.clone(), action.id);
        }
        let intent = Intent {
            node: self.config.id,
            incarnation: self.config.incarnation,
            resource,
            task: action.task.clone(),
            key: action.key.clone(),
            interval_ms: action.interval_ms(),
            timeout_ms: action.timeout_ms().unwrap_or(20_000),
            digest: crate::dc::fire::digest_of(&action.params, action.interval_ms()),
            params: action.params.clone(),
            transition_key,
            recorded: !matches!(action.task.as_str(), "notify" | "cancel"),
            ordered_at: self.wall_s(),
        };
        self.begin_intent(&intent);
    }
}
