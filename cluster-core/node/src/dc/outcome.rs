//! What an applied entry means for the coordinator's plans.

use super::Flight;
use super::dampening::HELD;
use super::fire::{GRACE_MS, digest_of, flight_key};
use crate::fencing::word_of;
use crate::replica::entry::{Entry, Outcome};
use crate::replica::migration::ARRIVING;
use crate::{Bug, Incarnation, Node, NodeId};
use serde_json::json;

impl Node {
    /// Called for every entry after it was applied; does nothing unless this node coordinates.
    pub(crate) fn dc_applied(&mut self, number: u64, entry: &Entry) {
        if !self.is_dc() {
            return;
        }
        let overlooks =
            self.has_bug(Bug::OverlooksRefreshes) && matches!(entry, Entry::Forget { slot: None, .. });
        if overlooks && self.dc.as_ref().is_some_and(|dc| dc.runner.is_some() && !dc.own.contains(&number)) {
            return;
        }
        if self.dc.as_mut().is_some_and(|dc| dc.own.remove(&number)) {
            self.touch_plan();
            self.look_at_what_is_free(entry);
            return;
        }
        match entry {
            Entry::Outcome(outcome) => self.operation_ended(outcome),
            Entry::Forget { node, transition_key: Some(key), .. } => self.cancel_ended(*node, key),
            Entry::Forget { resource, transition_key: None, .. } => {
                self.abort_transition(&format!("the history of {resource} was changed"));
            }
            Entry::Attribute { node, name, value } if name.starts_with(ARRIVING) => {
                self.arrival_told(*node, &name[ARRIVING.len()..], value.is_some());
            }
            Entry::Attribute { name, value, .. } if name.starts_with(HELD) => {
                value.iter().for_each(|held| self.dampen(&name[HELD.len()..], held));
            }
            Entry::Attribute { name, .. } => {
                self.abort_transition(&format!("attribute {name} was changed"));
            }
            Entry::Ticket { ticket, .. } => {
                self.abort_transition(&format!("ticket {ticket} was changed"));
            }
            Entry::Fenced { node, incarnation } => self.fencing_confirmed(*node, *incarnation),
            Entry::Left { .. } => self.abort_transition("a node left"),
            Entry::Away { .. } => self.abort_transition("a node has detached, or has not returned"),
            Entry::Commit { .. } => self.abort_transition("the configuration was changed"),
            Entry::Intent(_)
            | Entry::FenceEvent { .. }
            | Entry::FenceHistoryCleaned { .. }
            | Entry::Dismiss { .. }
            | Entry::Prepare { .. }
            | Entry::Withdraw { .. }
            | Entry::CorosyncConf(_)
            | Entry::ExpectedVotes { .. }
            | Entry::Standing { .. }
            | Entry::StopWaiting
            | Entry::Persisting { .. } => {}
        }
    }

    /// A plan that is being made does not know this, but the transition that runs caused it.
    fn touch_plan(&mut self) {
        if let Some(dc) = &mut self.dc
            && dc.requested.is_some()
        {
            dc.generation += 1;
        }
    }

    /// It is news only where the migration has been given up before the word of its target is here.
    fn arrival_told(&mut self, node: NodeId, resource: &str, arrives: bool) {
        let migrates = |flight: &Flight| flight.resource == resource && flight.task.starts_with("migrate_");
        if arrives && self.dc.as_ref().is_some_and(|dc| !dc.flights.values().any(migrates)) {
            self.abort_transition(&format!("{resource} may have arrived on {}", self.name(node)));
        }
        self.touch_plan();
    }

    /// Something is gone for good. What had to keep away from it, or had no room beside it, may run now;
    /// and what had failed may be tried again.
    fn look_at_what_is_free(&mut self, entry: &Entry) {
        let is_free = match entry {
            Entry::Forget { node, resource, slot: None, .. } => {
                let part = self.replica.status.parts.get(node);
                part.is_none_or(|part| !part.resources.contains_key(resource))
            }
            Entry::Attribute { value: None, .. } => true,
            _ => false,
        };
        if is_free {
            self.plan_again();
        }
    }

    /// When this transition has come to its end there is another plan.
    pub(super) fn plan_again(&mut self) {
        if let Some(dc) = &mut self.dc {
            dc.dirty_since.get_or_insert(self.now.mono_ms);
        }
    }

    fn operation_ended(&mut self, outcome: &Outcome) {
        let record = &outcome.record;
        let key = (outcome.node, flight_key(&record.task, &record.key));
        let Some(dc) = &mut self.dc else { return };
        let mut awaited = false;
        if outcome.answers {
            let ours = dc.flights.get(&key).is_some_and(|f| f.transition_key == record.transition_key);
            if ours {
                dc.flights.remove(&key);
                awaited = true;
            } else {
                // Told from the history, where a reload has another name.
                dc.flights.retain(|key, flight| {
                    key.0 != outcome.node || flight.transition_key != record.transition_key
                });
            }
        }
        let names = &self.names;
        let flying = dc.runner.as_ref().filter(|_| awaited).and_then(|r| {
            r.flying_action(|a| {
                a.key == record.key
                    && a.task == record.task
                    && a.router_node.as_ref().or(a.node.as_ref()) == names.get(&outcome.node)
            })
        });
        // What has arrived runs with what it was sent with: the monitor that follows would ask for something else.
        let is_other = matches!(record.task.as_str(), "start" | "migrate_from")
            && !self.config.has_bug(Bug::WatchesWithTheNew)
            && flying
                .and_then(|id| dc.runner.as_ref()?.action(id))
                .is_some_and(|action| digest_of(&action.params, 0) != record.digest);
        if let (Some(id), Some(runner)) = (flying, dc.runner.as_mut()) {
            if outcome.failed {
                runner.fail(id);
            } else {
                runner.confirm(id);
            }
        }
        if outcome.failed {
            self.count_failure(outcome);
            self.abort_transition(&format!("{} failed on {}", record.key, self.name(outcome.node)));
        } else if is_other {
            self.abort_transition(&format!("{} runs with earlier parameters", outcome.resource.id));
        } else if flying.is_none() {
            self.abort_transition(&format!("{} ended on {}", record.key, self.name(outcome.node)));
        } else {
            self.touch_plan();
            // While its target was not probed a migration has told the scheduler nothing.
            let mut nodes = self.replica.status.parts.keys();
            if record.task == "monitor"
                && record.interval_ms == 0
                && nodes.any(|node| self.is_between_halves(*node, &outcome.resource.id))
            {
                self.plan_again();
            }
            // The plan that stops the source of a migration has no reload for its target.
            if record.task == "stop" && self.has_migrated_from(outcome.node, &outcome.resource.id) {
                self.plan_again();
            }
            // The history of what was deleted goes with the next plan, if this one has not seen to it.
            if record.task == "stop"
                && !crate::cleanup::is_configured(&self.replica.held.cib, &outcome.resource.id)
            {
                self.plan_again();
            }
        }
    }

    fn cancel_ended(&mut self, node: NodeId, transition_key: &str) {
        let Some(dc) = &mut self.dc else { return };
        let flight = dc.flights.iter().find(|(k, f)| k.0 == node && f.transition_key == transition_key);
        let Some(key) = flight.map(|(k, _)| k.clone()) else { return };
        dc.flights.remove(&key);
        let names = &self.names;
        if let Some(runner) = &mut dc.runner {
            let id = runner.flying_action(|a| {
                flight_key(&a.task, &a.key) == key.1
                    && a.router_node.as_ref().or(a.node.as_ref()) == names.get(&node)
            });
            if let Some(id) = id {
                runner.confirm(id);
            }
        }
        self.touch_plan();
    }

    /// A node that does not answer for longer than the operation may take.
    pub(crate) fn overdue_flights(&mut self) {
        let now = self.now.mono_ms;
        let Some(dc) = &mut self.dc else { return };
        let overdue: Vec<_> =
            dc.flights.iter().filter(|(_, f)| now >= f.deadline).map(|(k, _)| k.clone()).collect();
        for key in overdue {
            let Some(dc) = &mut self.dc else { return };
            // A plan does not see it, and would have another instance promoted beside it.
            let part = self.replica.status.parts.get(&key.0);
            let promotes = part
                .is_some_and(|part| part.pending().any(|(_, op)| op.task == "promote" && op.key == key.1));
            if let Some(flight) = dc.flights.get_mut(&key).filter(|_| promotes) {
                flight.deadline = now + GRACE_MS;
                continue;
            }
            dc.flights.remove(&key);
            let text = format!("{} does not answer for {}", self.name(key.0), key.1);
            self.event("operation", text.clone(), json!({"node": self.name(key.0), "phase": "lost"}));
            self.abort_transition(&text);
        }
    }

    fn fencing_confirmed(&mut self, node: NodeId, incarnation: Incarnation) {
        // A late report of an earlier life says nothing about this one.
        if self.replica.status.parts.get(&node).is_some_and(|part| part.incarnation > incarnation) {
            return;
        }
        let name = self.name(node);
        let Some(dc) = &mut self.dc else { return };
        // Operations there ended with the node.
        dc.flights.retain(|key, _| key.0 != node);
        let waits = !dc.unplanned.is_empty();
        let id = dc.runner.as_ref().and_then(|r| {
            r.flying_action(|a| {
                a.task == "stonith" && a.node.as_deref() == Some(name.as_str()) && word_of(a).ends_a_life()
            })
        });
        match (id, &mut dc.runner) {
            (Some(id), Some(runner)) => {
                runner.confirm(id);
                self.touch_plan();
                // What was let alone there may be started elsewhere now: no plan had that in it.
                if !self.has_bug(Bug::RestsAfterFencing) {
                    self.plan_again();
                }
            }
            _ => self.abort_transition(&format!("{name} was fenced")),
        }
        if waits {
            self.abort_transition(&format!("{name} was fenced"));
        }
        // Of a pair this one has survived: what it was asked for counts.
        self.judge_change();
    }
}
