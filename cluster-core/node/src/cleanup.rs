//! `cleanup` and `refresh`: failures, or everything, are forgotten, and the state is looked at again.

use crate::dc::fire::digest_of;
use crate::local::started;
use crate::replica::entry::Entry;
use crate::replica::status::{History, OpRecord, Part};
use crate::requests::Origin;
use crate::{Bug, Cib, Node, NodeId};
use rhapsody_cib::{Element, boolean, nvpair};
use rhapsody_protocol::{CoreError, Response};
use std::collections::{BTreeMap, BTreeSet};

/// What is to be forgotten.
pub(crate) struct Cleanup {
    /// Of all without it.
    pub resource: Option<String>,
    /// Only what is named, and not the group or clone that it is a part of.
    pub strict: bool,
    pub node: Option<String>,
    /// As in the name of a fail count: `monitor_10000`.
    pub operation: Option<String>,
    /// Also what did not fail.
    pub all: bool,
}

impl Node {
    pub(crate) fn clean(&mut self, origin: Origin, wanted: Cleanup) {
        let only = match &wanted.node {
            Some(name) => match self.id_of(name) {
                Some(id) => Some(id),
                None => {
                    self.answer(origin, Response::Error(CoreError::UnknownNode { node: name.clone() }));
                    return;
                }
            },
            None => None,
        };
        // What may still run on a node that is away is known from its history alone: without it the
        // cluster would start it elsewhere, too, and fence nobody.
        let mut here: BTreeSet<NodeId> = self.view().map(|view| view.ids()).unwrap_or_default();
        // One that has been let go is a member for a moment yet.
        let stays = |part: &Part| !part.away && (part.expected || self.has_bug(Bug::RefreshesWhoLeaves));
        here.retain(|id| self.replica.status.parts.get(id).is_none_or(stays));
        // But what it has stopped as it left is refreshed to end a shutdown lock.
        let is_locked = |id: &NodeId| {
            let part = self.replica.status.parts.get(id).filter(|part| !part.expected && !part.away);
            let mut locks = part.iter().flat_map(|part| part.resources.values());
            wanted.all && wanted.resource.is_some() && locks.any(|history| history.shutdown_lock.is_some())
        };
        if let Some(id) = only.filter(|id| !here.contains(id) && !is_locked(id)) {
            let text = format!(
                "{} is not online, and what may still run there must not be forgotten; try again when it is back",
                self.name(id)
            );
            self.answer(origin, Response::Error(CoreError::Refused { text }));
            return;
        }
        let is_meant = |id: &NodeId| only.map_or_else(|| here.contains(id), |only| only == *id);
        let meant = wanted.resource.as_ref().map(|name| {
            Meant::of(&self.replica.held.cib, name, wanted.strict).unwrap_or_else(|| Meant::removed(name))
        });
        let takes = |rsc: &str| meant.as_ref().is_none_or(|meant| meant.takes(rsc));
        let parts = &self.replica.status.parts;
        if let (Some(meant), Some(name)) = (&meant, &wanted.resource)
            && !meant.configured
            && !parts.values().flat_map(|part| part.resources.keys()).any(|rsc| meant.takes(rsc))
        {
            let resource = name.clone();
            self.answer(origin, Response::Error(CoreError::UnknownResource { resource }));
            return;
        }
        // The way to give a running resource another name: who names the old one in maintenance wants it left alone.
        let cib = &self.replica.held.cib;
        let in_maintenance = self.options().maintenance_mode();
        let lets_go = wanted.all && in_maintenance && meant.as_ref().is_some_and(|meant| !meant.configured);
        let has_it =
            |part: &Part| part.resources.iter().any(|(rsc, history)| takes(rsc) && history.shows_active());
        let mut absent = parts.iter().filter(|(id, _)| only.is_none() && !here.contains(id));
        if let Some((id, _)) = absent.find(|(_, part)| lets_go && has_it(part)) {
            let text = format!(
                "it runs on {}, which is not online and would stop it; try again when that is back",
                self.name(*id)
            );
            return self.answer(origin, Response::Error(CoreError::Refused { text }));
        }
        // It stays, unless it has another name: its node would find it again, and until then it could not be named.
        let is_left = |rsc: &str, history: &History| {
            in_maintenance && meant.is_none() && history.shows_active() && !is_configured(cib, rsc)
        };
        let operation = wanted.operation.as_deref();
        let mut forget = Vec::new();
        for (id, part) in parts.iter().filter(|(id, _)| is_meant(id)) {
            for (rsc, history) in part.resources.iter().filter(|(rsc, _)| takes(rsc)) {
                let failed = history.ops.values().any(|op| {
                    let this = operation.is_none_or(|o| o == format!("{}_{}", op.task, op.interval_ms));
                    this && op.has_failed()
                }) || part.attributes.keys().any(|name| {
                    let rest = name.strip_prefix("fail-count-").and_then(|r| r.rsplit_once('#'));
                    rest.is_some_and(|(r, op)| base(r) == base(rsc) && operation.is_none_or(|o| o == op))
                });
                let is_safe = here.contains(id) || history.shutdown_lock.is_some();
                let is_left = is_left(rsc, history);
                let is_renamed = wanted.all && is_left && is_found_by_another_name(cib, part, history);
                if (failed || is_renamed || (wanted.all && !is_left))
                    && is_safe
                    && !self.is_migrating_to(*id, rsc, |source| !is_meant(&source))
                {
                    forget.push((*id, rsc.clone(), lets_go || is_renamed));
                }
            }
        }
        // Fail counts may bear the name without the number of the instance.
        let one = meant.is_some_and(|meant| !meant.instances.is_empty());
        for (node, rsc, lets_go) in forget {
            for entry in self.failures_of(node, if one { &rsc } else { base(&rsc) }, operation) {
                self.order(entry);
            }
            if lets_go {
                let (resource, slot) = (rsc.clone(), Some(started::SLOT.to_owned()));
                self.order(Entry::Forget { node, resource, slot, transition_key: None });
            }
            self.order(Entry::Forget { node, resource: rsc, slot: None, transition_key: None });
        }
        self.answer(origin, Response::Done);
    }
}

/// A probe for something that is configured has found it, by the same agent and the same parameters. Without any
/// parameters an agent has only the name to go by.
fn is_found_by_another_name(cib: &Cib, part: &Part, old: &History) -> bool {
    let Some(last) = old.ops.get("last_0").filter(|op| op.digest != digest_of(&BTreeMap::new(), 0)) else {
        return false;
    };
    part.resources.iter().any(|(id, new)| {
        let has_found =
            |op: &OpRecord| op.task == "monitor" && matches!(op.rc, 0 | 8) && op.digest == last.digest;
        (&new.class, &new.provider, &new.agent) == (&old.class, &old.provider, &old.agent)
            && new.ops.get("last_0").is_some_and(has_found)
            && is_configured(cib, id)
    })
}

/// Without the number of an instance.
pub(crate) fn base(id: &str) -> &str {
    id.split_once(':').map_or(id, |(base, _)| base)
}

/// Whether something is configured that this is the history of.
pub(crate) fn is_configured(cib: &Cib, history: &str) -> bool {
    // Most are found without a list of all.
    let mut top = cib.resources().into_iter().flat_map(|all| cib.children_named(all, "primitive"));
    top.any(|e| cib.attr(e, "id") == Some(history)) || Meant::all(cib).takes(history)
}

/// Whether a plan would look for this instance of a unique clone (`web:3`).
pub(crate) fn has_instance(cib: &Cib, history: &str) -> bool {
    let Some((id, number)) = history.split_once(':') else { return true };
    let mut clones = cib.resources().into_iter().flat_map(|all| cib.children(all));
    let clone = clones.find(|e| cib.descendants(*e).any(|inner| cib.attr(inner, "id") == Some(id)));
    let meta = |name| nvpair::value(cib, clone?, "meta_attributes", name);
    let count = |name| meta(name)?.parse::<usize>().ok();
    let is_unique =
        meta("globally-unique").and_then(boolean::parse).unwrap_or(count("clone-node-max") > Some(1));
    let most =
        count("clone-max").unwrap_or_else(|| cib.nodes().map_or(0, |nodes| cib.children(nodes).count()));
    is_unique && number.parse().is_ok_and(|number: usize| number < most)
}

/// The histories that the name of a resource stands for.
#[derive(Debug, Default)]
struct Meant {
    /// Primitives, with all their instances.
    primitives: BTreeSet<String>,
    /// Single instances.
    instances: BTreeSet<String>,
    /// Bundles, with their containers, addresses and connections.
    bundles: BTreeSet<String>,
    configured: bool,
}

impl Meant {
    /// A part of a group, and one instance of a clone or bundle, stand for the whole, unless it is
    /// `strict`ly the part. None when nothing of that name is configured.
    fn of(cib: &Cib, name: &str, strict: bool) -> Option<Meant> {
        let section = cib.resources()?;
        let is_resource =
            |e: Element| matches!(cib.name(e), "primitive" | "group" | "clone" | "master" | "bundle");
        let find =
            |id: &str| cib.descendants(section).find(|e| is_resource(*e) && cib.attr(*e, "id") == Some(id));
        let (mut top, number) = match name.split_once(':') {
            Some((id, number)) if find(name).is_none() => (find(id)?, Some(number)),
            _ => (find(name)?, None),
        };
        if !strict {
            while let Some(parent) = cib.parent(top).filter(|parent| is_resource(*parent)) {
                top = parent;
            }
        }
        let ids = |kind: &str| -> BTreeSet<String> {
            let named = cib.descendants(top).filter(|e| cib.name(*e) == kind);
            named.filter_map(|e| cib.attr(e, "id")).map(str::to_owned).collect()
        };
        let mut meant = Meant {
            primitives: ids("primitive"),
            bundles: ids("bundle"),
            configured: true,
            ..Meant::default()
        };
        if let Some(number) = number.filter(|_| strict) {
            let primitives = std::mem::take(&mut meant.primitives);
            meant.instances = primitives.into_iter().map(|id| format!("{id}:{number}")).collect();
        }
        Some(meant)
    }

    /// Everything that is configured.
    fn all(cib: &Cib) -> Meant {
        let all: Vec<Element> = cib.resources().into_iter().flat_map(|all| cib.descendants(all)).collect();
        let ids = |kind: &str| {
            let named = all.iter().filter(|e| cib.name(**e) == kind);
            named.filter_map(|e| cib.attr(*e, "id")).map(str::to_owned).collect()
        };
        Meant { primitives: ids("primitive"), bundles: ids("bundle"), ..Meant::default() }
    }

    /// What is not configured any more may still have a history.
    fn removed(name: &str) -> Meant {
        Meant {
            primitives: BTreeSet::from([name.to_owned()]),
            instances: name.contains(':').then(|| name.to_owned()).into_iter().collect(),
            ..Meant::default()
        }
    }

    fn takes(&self, history: &str) -> bool {
        self.primitives.contains(base(history))
            || self.instances.contains(history)
            || self.bundles.iter().any(|bundle| is_part(bundle, history))
    }
}

/// `web-podman-0`, `web-ip-192.0.2.9` and `web-0` are parts of the bundle `web`.
fn is_part(bundle: &str, id: &str) -> bool {
    let Some(part) = id.strip_prefix(bundle).and_then(|rest| rest.strip_prefix('-')) else { return false };
    let number = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    match part.split_once('-') {
        None => number(part),
        Some(("ip", _)) => true,
        Some(("docker" | "podman" | "rkt", rest)) => number(rest),
        Some(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESOURCES: &str = "<cib><configuration><resources><group id='g'><primitive id='a'/><primitive id='b'/></group>\
        <clone id='c-clone'><primitive id='c'/></clone><clone id='h-clone'><group id='h'><primitive id='d'/></group></clone>\
        <bundle id='web'><primitive id='inside'/></bundle><primitive id='web-side'/><primitive id='alone'/>\
        </resources></configuration></cib>";
    const HISTORIES: &[&str] = &[
        "a",
        "b",
        "c",
        "c:1",
        "c:2",
        "d:0",
        "d:1",
        "web-podman-0",
        "web-ip-192.0.2.9",
        "web-0",
        "inside:0",
        "web-side",
        "alone",
    ];

    fn check(name: &str, strict: bool, expected: &[&str]) {
        let cib = Cib::parse(RESOURCES).unwrap();
        let meant = Meant::of(&cib, name, strict).unwrap();
        let taken: Vec<&str> = HISTORIES.iter().copied().filter(|id| meant.takes(id)).collect();
        assert_eq!(taken, expected, "{name}, strict: {strict}");
    }

    #[test]
    fn a_part_stands_for_the_whole_unless_it_is_strictly_the_part() {
        check("a", false, &["a", "b"]);
        check("a", true, &["a"]);
        check("g", true, &["a", "b"]);
        check("c:1", false, &["c", "c:1", "c:2"]);
        check("c:1", true, &["c:1"]);
        check("c", true, &["c", "c:1", "c:2"]);
        check("c-clone", true, &["c", "c:1", "c:2"]);
        check("h:1", true, &["d:1"]);
        check("d", false, &["d:0", "d:1"]);
        check("inside", false, &["web-podman-0", "web-ip-192.0.2.9", "web-0", "inside:0"]);
        check("inside", true, &["inside:0"]);
        check("alone", false, &["alone"]);
    }

    #[test]
    fn what_is_removed_is_known_by_its_history_only() {
        let cib = Cib::parse(RESOURCES).unwrap();
        assert!(Meant::of(&cib, "gone", false).is_none() && Meant::of(&cib, "gone:1", true).is_none());
        assert!(Meant::removed("gone").takes("gone:2") && !Meant::removed("gone").configured);
    }
}
