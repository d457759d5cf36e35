//! A live migration is written down in two histories, and either may be lost or overwritten without the other.
//!
//! The scheduler pairs the halves by the names of the nodes and by their clocks, to the second. Left to itself it
//! pairs halves of different migrations, and restarts a healthy resource with every plan; and where the source is
//! fenced or has moved on it forgets that something has arrived at the target, which then runs twice. So the
//! target says itself that something may be there, with an attribute, before the source begins; and the scheduler
//! is shown only the halves that still tell something.

use super::entry::{Entry, Intent, Outcome};
use super::render::Reader;
use super::status::{History, OpRecord, Part, Status};
use crate::local::{Job, Purpose};
use crate::{Bug, Node, NodeId};
use std::borrow::Cow;
use std::collections::BTreeMap;

/// With the name of a resource: from the order of its `migrate_to` until an agent here has dealt with it.
/// The value is the source.
pub(crate) const ARRIVING: &str = "#arriving-";

const TO: &str = "migrate_to_0";
const FROM: &str = "migrate_from_0";
const LAST: &str = "last_0";

impl Node {
    /// Any intent that is ordered, for whatever node.
    pub(crate) fn expect_arrival(&mut self, intent: &Intent) {
        if self.has_bug(Bug::ForgetsArrivals) {
            return;
        }
        let Some((source, target)) = intent.migration().filter(|_| intent.task == "migrate_to") else {
            return;
        };
        if target == self.name(self.me()) {
            self.remember_arrival(intent);
            self.say_arriving(&intent.resource.id, Some(source));
        }
    }

    /// A `migrate_to` whose target has not said yet that it expects something. It does not begin before: an order
    /// may reach the source alone, and nobody would know of what arrives.
    pub(crate) fn awaits_target(&self, job: &Job) -> bool {
        let intent = &job.intent;
        let is_sent = intent.task == "migrate_to" && job.purpose == Purpose::Ordered;
        let target = intent.migration().filter(|_| is_sent).and_then(|(_, target)| self.id_of(&target));
        let part = target.and_then(|id| self.replica.status.parts.get(&id));
        part.is_some_and(|part| part.arrives_from(&intent.resource.id).is_none())
            && !self.has_bug(Bug::ForgetsArrivals)
            && !self.has_bug(Bug::MigratesUnexpected)
    }

    /// A view begins: the note may have gone with a boot, or with a stop out of the source's sight.
    pub(crate) fn catch_up_on_arrivals(&mut self) {
        let (me, name) = (self.me(), self.name(self.me()));
        let mut coming = Vec::new();
        let busy = |id: &NodeId| *id != me && !self.membership.at_rest.contains(id);
        for (_, part) in self.replica.status.parts.iter().filter(|(id, _)| busy(id)) {
            for (resource, to) in part.pending().filter(|(_, to)| to.task == "migrate_to") {
                let here =
                    to.migration.as_ref().filter(|(_, target)| *target == name && self.sends(part, to));
                coming.extend(here.map(|(source, _)| (resource.to_owned(), source.clone())));
            }
        }
        for (resource, source) in coming {
            self.say_arriving(&resource, Some(source));
        }
    }

    fn sends(&self, source: &Part, to: &OpRecord) -> bool {
        to.is_pending() && (source.member || (source.expected && self.options().fencing_enabled()))
    }

    /// A result of this node, before it is told.
    pub(crate) fn settle_arrival(&mut self, outcome: &Outcome) {
        let (id, record) = (&outcome.resource.id, &outcome.record);
        if self.local.part.arrives_from(id).is_none() {
            return;
        }
        let tells = match record.task.as_str() {
            // Without quorum it cannot wait until the source is fenced.
            "stop" => self.is_condemned() || !self.may_yet_arrive(&self.local.part, id),
            "start" | "migrate_from" => true,
            "monitor" => record.interval_ms == 0 && !self.may_yet_arrive(&self.local.part, id),
            _ => false,
        };
        if tells {
            self.say_arriving(id, None);
        }
    }

    /// The source is at it still, or was when it was lost and is going to be fenced: what is stopped or not found
    /// on the target now may be there a moment later.
    pub(crate) fn may_yet_arrive(&self, target: &Part, resource: &str) -> bool {
        let source = target.arrives_from(resource).and_then(|name| self.id_of(name));
        source.and_then(|id| self.replica.status.parts.get(&id)).is_some_and(|source| {
            let to = source.resources.get(resource).and_then(|history| history.ops.get(TO));
            to.is_some_and(|to| self.sends(source, to))
        })
    }

    /// A migration to this node is under way, or has left a source that `remembers`. Without a history of the target
    /// the scheduler takes the resource for one that is still at the source; the second half says what is there.
    pub(crate) fn is_migrating_to(
        &self,
        node: NodeId,
        resource: &str,
        remembers: impl Fn(NodeId) -> bool,
    ) -> bool {
        let parts = &self.replica.status.parts;
        let arrives = || parts.get(&node).is_some_and(|part| part.arrives_from(resource).is_some());
        let comes = |(id, part): (&NodeId, &Part)| {
            let to = part.resources.get(resource).and_then(|history| history.departure());
            let to =
                to.filter(|to| to.migration.as_ref().is_some_and(|(_, there)| *there == self.name(node)));
            part.member
                && to.is_some_and(|to| to.is_pending() || (!to.has_failed() && remembers(*id) && arrives()))
        };
        !self.has_bug(Bug::WatchesBothHalves) && parts.iter().any(comes)
    }

    /// It has left this node, or is on its way to it, and nothing was done with it there since.
    pub(crate) fn is_between_halves(&self, node: NodeId, resource: &str) -> bool {
        let part = self.replica.status.parts.get(&node).filter(|_| !self.has_bug(Bug::WatchesBothHalves));
        part.is_some_and(|part| {
            let to = part.resources.get(resource).and_then(|history| history.departure());
            part.arrives_from(resource).is_some() || to.is_some_and(|to| !to.has_failed())
        })
    }

    /// At any time that the history of this node knows of.
    pub(crate) fn has_migrated_from(&self, node: NodeId, resource: &str) -> bool {
        let history = self.replica.status.parts.get(&node).and_then(|part| part.resources.get(resource));
        history.is_some_and(|history| history.ops.contains_key(TO))
    }

    fn say_arriving(&mut self, resource: &str, source: Option<String>) {
        let name = format!("{ARRIVING}{resource}");
        self.set_local_attribute(&name, source.as_deref());
        self.submit(Entry::Attribute { node: self.me(), name, value: source });
    }
}

impl Part {
    /// It has left in order. What has arrived there in maintenance was not stopped.
    pub(crate) fn forget_attributes(&mut self) {
        self.attributes.retain(|name, _| name.starts_with(ARRIVING));
    }

    pub(crate) fn arrives_from(&self, resource: &str) -> Option<&str> {
        let mut own = self.attributes.iter().take_while(|(name, _)| name.as_str() < "$");
        own.find(|(name, _)| name.strip_prefix(ARRIVING) == Some(resource)).map(|(_, source)| source.as_str())
    }
}

impl History {
    /// The `migrate_to` after which nothing was done with the resource here.
    pub(crate) fn departure(&self) -> Option<&OpRecord> {
        let to = self.ops.get(TO)?;
        let is_later = |op: &OpRecord| match (op.is_pending(), &op.previous) {
            (true, previous) => previous.as_ref().is_some_and(|op| op.call_id > to.call_id),
            (false, _) => op.call_id > to.call_id,
        };
        let is_over = [LAST, FROM].iter().filter_map(|slot| self.ops.get(*slot)).any(is_later);
        (to.is_pending() || !is_over).then_some(to)
    }
}

/// The status as one who reads migrations is to see it.
#[derive(Clone, Copy)]
pub(super) struct Halves<'a> {
    pub status: &'a Status,
    pub names: &'a BTreeMap<NodeId, String>,
    pub reader: Reader,
}

impl<'a> Halves<'a> {
    fn departure(self, resource: &str, source: &str, target: &str) -> Option<&'a OpRecord> {
        let (id, _) = self.names.iter().find(|(_, name)| *name == source)?;
        let part = self.status.parts.get(id).filter(|part| part.member || part.away)?;
        let to = part.resources.get(resource)?.departure()?;
        to.migration.as_ref().is_some_and(|(_, there)| there == target).then_some(to)
    }

    /// The history of a resource on the node that has this part.
    pub fn history(self, node: &str, part: &Part, resource: &str, history: &'a History) -> Cow<'a, History> {
        let mut shown = Cow::Borrowed(history);
        if history.ops.contains_key(TO) && history.departure().is_none() {
            self.unpair(shown.to_mut(), TO);
        }
        let arrives_from = part.arrives_from(resource);
        if let Some(from) = history.ops.get(FROM).filter(|from| !from.is_pending()) {
            let is_alone = |(source, _): &(String, String)| self.departure(resource, source, node).is_none();
            if arrives_from.is_some() || (from.has_failed() && from.migration.as_ref().is_some_and(is_alone))
            {
                self.unpair(shown.to_mut(), FROM);
            }
        }
        let Some(source) = arrives_from else { return shown };
        let ops = &mut shown.to_mut().ops;
        // The scheduler looks for no half on a node that has left.
        let has_left = !(part.member || part.away || part.expected);
        if let Some(to) = self.departure(resource, source, node).filter(|_| !has_left) {
            // All that is known here is from before, whatever the two clocks say.
            ops.values_mut().for_each(|op| no_later_than(op, to.last_rc_change));
        } else {
            let left = left_behind(resource, source, history);
            ops.insert(LAST.to_owned(), left);
        }
        shown
    }

    /// It says nothing of the other node any more. A failure still counts, and people see all that has happened.
    fn unpair(self, history: &mut History, slot: &str) {
        match history.ops.get_mut(slot) {
            Some(op) if op.has_failed() || self.reader == Reader::Tools => op.migration = None,
            _ => drop(history.ops.remove(slot)),
        }
    }
}

fn no_later_than(op: &mut OpRecord, time: i64) {
    op.last_rc_change = op.last_rc_change.min(time);
    if let Some(previous) = &mut op.previous {
        no_later_than(previous, time);
    }
}

/// As after a probe that could not tell: it is stopped there before it is started anywhere.
fn left_behind(resource: &str, source: &str, history: &History) -> OpRecord {
    let known = history.ops.values().map(|op| op.previous.as_deref().unwrap_or(op));
    let last = known.max_by_key(|op| op.call_id).cloned().unwrap_or_default();
    OpRecord {
        key: format!("{resource}_monitor_0"),
        task: "monitor".to_owned(),
        transition_key: format!("0:0:7:{}", last.transition_key.rsplit(':').next().unwrap_or_default()),
        call_id: last.call_id + 1,
        rc: 1,
        last_rc_change: last.last_rc_change,
        digest: last.digest,
        exit_reason: format!("a migration from {source} was cut short"),
        ..OpRecord::default()
    }
}
