//! Leaving without stopping anything, for an upgrade: what runs here runs on, and the others wait for
//! this node. It lets go only when each of them has agreed to that; otherwise the first thing they
//! would do is to start its resources once more.

use crate::membership::view::ViewId;
use crate::replica::entry::Entry;
use crate::replica::status::Part;
use crate::wire::Message;
use crate::{Bug, Exit, KEPT, Node, NodeId, Output, kept, quorum};
use rhapsody_protocol::{CoreError, Response};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// So long the others may take to agree, and what is being done here to end.
const PATIENCE_MS: u64 = 8_000;
/// Whoever left like that is back by then; later it is a lost node like any other, where fencing can
/// make sure of it.
const ABSENCE_MS: u64 = 10 * 60_000;

pub(crate) struct Detaching {
    requests: Vec<u64>,
    deadline: u64,
    /// The view in which the others were asked.
    asked_in: Option<ViewId>,
    agreed: BTreeSet<NodeId>,
}

/// What is known of a node that is away is kept for the next process here, the one after an orderly stop
/// too: if all others end at a time, nobody else knows that it is awaited, and what it runs.
const AWAY: &str = "away/";

#[derive(Serialize, Deserialize)]
struct Awaited {
    /// By the clock of this boot: then it is lost.
    until: u64,
    part: Part,
}

impl Node {
    /// A view begins.
    pub(crate) fn keep_the_away(&mut self) {
        let until = self.now.mono_ms + ABSENCE_MS;
        let parts = self.replica.status.parts.iter();
        let away: BTreeMap<NodeId, Vec<u8>> = parts
            .filter(|(_, part)| part.away && !part.member)
            .map(|(id, part)| (*id, kept::write(&Awaited { until, part: part.clone() })))
            .collect();
        let back: Vec<NodeId> = self.kept_away.iter().copied().filter(|id| !away.contains_key(id)).collect();
        self.kept_away = away.keys().copied().collect();
        let kept = away.into_iter().map(|(id, part)| (id, Some(part)));
        for (id, value) in kept.chain(back.into_iter().map(|id| (id, None))) {
            self.put(Output::Remember { key: format!("{KEPT}{AWAY}{id}"), value });
        }
    }

    pub(crate) fn restore_the_away(&mut self, remembered: &BTreeMap<String, Vec<u8>>) {
        for (key, value) in remembered {
            let id = key.strip_prefix(KEPT).and_then(|key| key.strip_prefix(AWAY)?.parse().ok());
            let Some((id, awaited)) = id.zip(kept::read::<Awaited>(value)) else { continue };
            self.kept_away.insert(id);
            if self.now.mono_ms < awaited.until && !self.has_bug(Bug::ForgetsWhoIsAway) {
                self.replica.status.parts.insert(id, awaited.part);
            }
        }
    }

    pub(crate) fn begin_detaching(&mut self, request: u64) {
        if let Some(detaching) = &mut self.detaching {
            detaching.requests.push(request);
            return;
        }
        let others = self.view().map(|view| view.ids()).unwrap_or_default();
        let parts = &self.replica.status.parts;
        let leaves = |id: &NodeId| parts.get(id).is_some_and(|part| part.attributes.contains_key("shutdown"));
        let others: BTreeSet<NodeId> =
            others.into_iter().filter(|id| *id != self.me() && !leaves(id)).collect();
        let is_needed = self.quorate()
            && !others.is_empty()
            && !quorum::judge(&self.config, &self.quorum, &others).quorate;
        let refusal = match self.rival().map(|id| self.name(id)) {
            Some(name) => Some(format!(
                "{name} is lost and not fenced, and would not wait for this node; try again when it is fenced or back"
            )),
            None if is_needed => Some(
                "without this node the others have no quorum and would stop what they run; bring more nodes up first".to_owned(),
            ),
            None => None,
        };
        if let Some(text) = refusal {
            self.put(Output::Reply { id: request, response: Response::Error(CoreError::Refused { text }) });
            return;
        }
        let deadline = self.now.mono_ms + PATIENCE_MS;
        self.detaching =
            Some(Detaching { requests: vec![request], deadline, asked_in: None, agreed: BTreeSet::new() });
    }

    pub(crate) fn tick_detaching(&mut self) {
        let Some(detaching) = &self.detaching else { return };
        let over = self.now.mono_ms >= detaching.deadline;
        let (asked_in, agreed) = (detaching.asked_in, detaching.agreed.clone());
        let (node, incarnation) = (self.me(), self.config.incarnation);
        let Some((view, members)) = self.view().map(|view| (view.id, view.ids())) else {
            // Nobody counts on a node without a view, and nobody can be asked.
            if over {
                self.let_go();
            }
            return;
        };
        if over {
            self.submit(Entry::Away { node, incarnation, away: false });
            let text = "not all members agreed in time to wait for this node, or it still starts or stops \
                        something; nothing was changed"
                .to_owned();
            self.answer_detaching(&Response::Error(CoreError::Refused { text }));
        } else if asked_in != Some(view) {
            // Also after each change of members: the order may have been lost with the view.
            if let Some(detaching) = &mut self.detaching {
                detaching.asked_in = Some(view);
                detaching.agreed.clear();
            }
            self.submit(Entry::Away { node, incarnation, away: true });
            self.tick_dc();
        } else if members.iter().all(|id| *id == node || agreed.contains(id)) && !self.works() {
            self.let_go();
        }
    }

    /// Something is being started, stopped or otherwise changed here.
    fn works(&self) -> bool {
        let jobs = self.local.running.values().chain(self.local.queues.values().flatten());
        jobs.into_iter().any(|job| job.intent.interval_ms == 0)
    }

    fn let_go(&mut self) {
        // The partner goes on, and fences nobody who is away: before it is seen again nothing here is up to date.
        if (self.is_whole_pair() || self.rival().is_some()) && !self.has_bug(Bug::ReturnsWithItsQuorum) {
            self.quorum.waited = false;
            self.remember_boot();
        }
        self.event(
            "detached",
            "this node leaves its resources running",
            json!({"node": self.name(self.me())}),
        );
        // Who has not agreed would take this for the word of a node that has stopped everything.
        let (me, members) = (self.me(), self.view().map(|view| view.ids()).unwrap_or_default());
        for peer in members.into_iter().filter(|id| *id != me) {
            self.send(peer, &Message::Leave);
        }
        self.answer_detaching(&Response::Done);
        self.exit(Exit::Detached);
    }

    fn answer_detaching(&mut self, response: &Response) {
        for id in self.detaching.take().map(|detaching| detaching.requests).unwrap_or_default() {
            self.put(Output::Reply { id, response: response.clone() });
        }
    }

    /// An order of the view: this life of a node goes away, or stays after all.
    pub(crate) fn apply_away(&mut self, node: NodeId, incarnation: u64, away: bool, touched: (ViewId, u64)) {
        let part = self.replica.status.parts.entry(node).or_default();
        if part.incarnation != incarnation {
            return;
        }
        part.away = away;
        part.touched = touched;
        if away && node != self.me() {
            self.send(node, &Message::WillWait { view: touched.0, incarnation });
        }
    }

    pub(crate) fn take_will_wait(&mut self, from: NodeId, view: ViewId, incarnation: u64) {
        if let Some(detaching) = &mut self.detaching
            && detaching.asked_in == Some(view)
            && incarnation == self.config.incarnation
        {
            detaching.agreed.insert(from);
        }
    }

    /// The coordinator's: nobody is awaited for ever, as long as his power can be cut.
    pub(crate) fn tick_away(&mut self) {
        let now = self.now.mono_ms;
        let can_fence = self.options().fencing_enabled();
        let absent: BTreeMap<NodeId, u64> = self
            .replica
            .status
            .parts
            .iter()
            .filter(|(_, part)| can_fence && part.away && !part.member)
            .map(|(id, part)| (*id, part.incarnation))
            .collect();
        let Some(dc) = &mut self.dc else { return };
        dc.absent.retain(|id, _| absent.contains_key(id));
        for id in absent.keys() {
            dc.absent.entry(*id).or_insert(now + ABSENCE_MS);
        }
        let late: Vec<NodeId> =
            dc.absent.iter().filter(|(_, until)| now >= **until).map(|(id, _)| *id).collect();
        for node in late {
            let text = format!("{} detached and did not come back", self.name(node));
            self.event("lost", text, json!({"node": self.name(node)}));
            self.order(Entry::Away { node, incarnation: absent[&node], away: false });
        }
    }

    pub(crate) fn detach_deadline(&self) -> Option<u64> {
        let absent = self.dc.iter().filter(|_| self.is_dc()).flat_map(|dc| dc.absent.values().copied());
        absent.chain(self.detaching.as_ref().map(|detaching| detaching.deadline)).min()
    }
}
