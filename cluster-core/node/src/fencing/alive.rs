//! A node that is held for fenced, and lives: a device has lied, or a person.
//!
//! What it runs may run elsewhere by now, and that copy is the healthy one. So the node stops
//! everything by itself, and nobody learns that it ever ran: it is in no view before that is done.
//! Only then it begins a new life, with nothing.
//!
//! A new process is no new life of the machine: what was started before it runs on. So a node says
//! since when it has been without a break ([`Part::born`](crate::replica::status::Part::born)), and
//! whoever was fenced after that is held for fenced, whatever its incarnation.

use crate::local::Purpose;
use crate::local::stopping_alone::StoppingAlone;
use crate::replica::status::OpRecord;
use crate::wire::{FlushState, Message};
use crate::{Bug, Exit, Incarnation, Node, NodeId, Output};
use serde_json::json;
use std::collections::BTreeMap;

/// What could not be stopped is stopped again after so long.
const AGAIN_MS: u64 = 10_000;

/// What the executor keeps for the next node process.
const KEY: &str = "held-for-fenced";
const BORN: &str = "born";

#[derive(Default)]
pub(crate) struct Condemned {
    reason: String,
    /// When to try again what could not be stopped.
    again_at: Option<u64>,
}

impl Node {
    pub(crate) fn is_condemned(&self) -> bool {
        self.fencing.condemned.is_some()
    }

    /// The cluster holds this node for fenced.
    pub(crate) fn condemn(&mut self, reason: String) {
        if self.is_condemned() {
            return;
        }
        let text = format!("{reason}: everything here is stopped");
        self.event("fence", text, json!({"node": self.name(self.me()), "result": "alive"}));
        if self.has_bug(Bug::JoinsWithWhatItRuns) {
            self.put(Output::Remember { key: BORN.to_owned(), value: None });
            self.exit(Exit::Restart { reason });
            return;
        }
        self.put(Output::Remember { key: KEY.to_owned(), value: Some(reason.clone().into_bytes()) });
        self.stay_out();
        self.fencing.condemned = Some(Condemned { reason, again_at: None });
        self.try_stops_again();
    }

    /// What an earlier process of this boot has left: since when, and whether it was held for fenced.
    pub(crate) fn restore_life(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        let text = |key: &str| remembered.get(key).map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        if let Some(born) = text(BORN).and_then(|born| born.parse().ok()) {
            self.local.part.born = born;
        }
        let born = self.local.part.born.to_string().into_bytes();
        self.put(Output::Remember { key: BORN.to_owned(), value: Some(born) });
        if let Some(reason) = text(KEY) {
            self.condemn(reason);
        }
    }

    /// Of the nodes that would be in a view one lives on although it was fenced: it is told, and the
    /// view has to wait.
    pub(crate) fn finds_fenced(&mut self, states: &BTreeMap<NodeId, FlushState>) -> bool {
        let known = |id: &NodeId, born: Incarnation| {
            let others = states.values().filter_map(|state| state.others.parts.get(id));
            others.into_iter().any(|part| part.fenced && part.incarnation >= born)
        };
        let held: Vec<(NodeId, Incarnation)> = states
            .iter()
            .filter(|(id, state)| known(id, state.part.born) || super::shut_out::lives_shut_out(**id, states))
            .map(|(id, state)| (*id, state.part.incarnation))
            .collect();
        for (id, incarnation) in &held {
            if *id == self.me() {
                self.condemn("the other nodes have declared this node fenced".to_owned());
            } else {
                self.send(*id, &Message::YouWereFenced { incarnation: *incarnation });
                self.leave_out(*id);
            }
        }
        !held.is_empty()
    }

    pub(crate) fn tick_condemned(&mut self) {
        let now = self.now.mono_ms;
        let Some(condemned) = &self.fencing.condemned else { return };
        if let Some(at) = condemned.again_at {
            if now >= at {
                self.try_stops_again();
            }
            return;
        }
        let busy = self.local.running.values().any(|job| job.purpose != Purpose::Repeat);
        let Some(stopping_alone) = self.local.stopping_alone.as_mut().filter(|_| !busy) else { return };
        if !stopping_alone.is_over() {
            return;
        }
        let acted = stopping_alone.acted;
        let left: Vec<String> = self
            .local
            .part
            .resources
            .iter()
            .filter(|(_, history)| history.ops.get("last_0").is_some_and(could_not_stop))
            .map(|(id, _)| id.clone())
            .collect();
        let Some(condemned) = &mut self.fencing.condemned else { return };
        if left.is_empty() && acted {
            // Also what was being started when this began.
            self.local.stopping_alone = Some(StoppingAlone::of_everything());
            return;
        }
        if left.is_empty() {
            let reason = std::mem::take(&mut condemned.reason);
            self.forget_being_let_in();
            for key in [KEY, BORN] {
                self.put(Output::Remember { key: key.to_owned(), value: None });
            }
            self.exit(Exit::Restart { reason: format!("{reason}: nothing runs here any more") });
            return;
        }
        condemned.again_at = Some(now + AGAIN_MS);
        let text = format!(
            "this node was fenced but is still running, and cannot stop {}: it stays out of the cluster; switch it off",
            left.join(", ")
        );
        self.event("fence", text, json!({"node": self.name(self.me()), "resources": left}));
    }

    /// A device that cuts off storage leaves the machine running: its next life has to be let in anew. Plans do
    /// that for the sake of probes.
    fn forget_being_let_in(&mut self) {
        if self.local.part.attributes.contains_key(super::UNFENCED) && !self.has_bug(Bug::IsLetInWhenNeeded) {
            for resource in self.local.part.resources.keys().cloned().collect::<Vec<_>>() {
                self.forget_local(&resource, None);
            }
        }
        if !self.has_bug(Bug::StaysLetIn) {
            self.set_local_attribute(super::UNFENCED, None);
        }
    }

    /// For the scheduler a failed stop is the end; here it is not.
    fn try_stops_again(&mut self) {
        for history in self.local.part.resources.values_mut() {
            if let Some(last) = history.ops.get_mut("last_0").filter(|op| could_not_stop(op)) {
                last.task = "start".to_owned();
                (last.rc, last.status) = (0, 0);
                history.ops.remove("last_failure_0");
            }
        }
        if let Some(condemned) = &mut self.fencing.condemned {
            condemned.again_at = None;
        }
        self.local.stopping_alone = Some(StoppingAlone::of_everything());
    }

    pub(crate) fn condemned_deadline(&self) -> Option<u64> {
        self.fencing.condemned.as_ref()?.again_at
    }
}

fn could_not_stop(last: &OpRecord) -> bool {
    last.task == "stop" && !last.is_pending() && (last.rc != 0 || last.status != 0)
}
