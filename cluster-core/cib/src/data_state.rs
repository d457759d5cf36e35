//! What the configuration says about the services' data: DRBD's bars, and the records of agents.
//!
//! Both name the copy that has the newest data. A restore or a push does not change the data, so it must not change them.

use crate::constraints::{self, Location};
use crate::{Cib, Element, ids};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// The number of bars and records that a sentence names.
const NAMED_MAX: usize = 10;
/// pcsd's records of planned work. They follow the standby and the maintenance that they explain.
const PLANNED_WORK: [&str; 5] = ["drain", "reboot", "rehearsal", "standby", "maintenance"];

/// Whether the id is that of a constraint with which DRBD's fence handler bars a stale copy from promotion.
pub fn is_drbd_constraint(id: &str) -> bool {
    id.starts_with("drbd-fence-by-handler-")
}

/// Whether the id is that of a property set in which agents record their state, such as `redis_replication`.
pub fn is_agents_property_set(id: &str) -> bool {
    id.ends_with("_replication") || id == "SAPHanaSR"
}

/// Matches promotion scores, the replication state of the PostgreSQL, SAP HANA and Db2 agents, and pcsd's own attributes.
pub fn is_agents_node_attribute(name: &str) -> bool {
    ["master-", "hana_", "lpa_", "rhapsody-"].iter().any(|prefix| name.starts_with(prefix))
        || name.ends_with("-data-status")
        || (name.starts_with("db2hadr-") && name.ends_with("_reint"))
}

/// Whether an agent writes the property `name` of the set with this id.
pub(crate) fn is_agents_property(set_id: &str, name: &str) -> bool {
    is_agents_property_set(set_id) || name.ends_with("_REPL_INFO")
}

/// How a configuration is replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Replacement {
    /// By a copy of any age.
    Copy,
    /// By a difference. One that writes a single bar and nothing else is what DRBD's handlers send, and is applied.
    /// Configuration management sends the deletion of each constraint that it does not know, so that is not applied.
    Patch,
    /// In an editor, whose user may also delete a single bar.
    Edit,
}

/// The bars and records in which a replacement differed from the present configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Kept {
    /// Those that the replacement would have deleted or changed.
    pub kept: Vec<String>,
    /// Those that only the replacement had.
    pub left_out: Vec<String>,
}

impl fmt::Display for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (verb, names) in [("Kept as the cluster has it", &self.kept), ("Left out", &self.left_out)] {
            if !names.is_empty() {
                write!(f, "{verb}: {}. ", listed(names))?;
            }
        }
        f.write_str(
            "DRBD's bars and the agents' records say which node has the newest data, so a restore or a push does \
             not change them. If you have restored the data too, use --data-restored with 'rhapsody cluster \
             cib-push' or the restore. To delete a bar, run 'rhapsody constraint delete'",
        )
    }
}

/// The first names, and the number of the others.
pub fn listed(names: &[String]) -> String {
    match names.split_at_checked(NAMED_MAX) {
        Some((first, rest)) if !rest.is_empty() => format!("{}, and {} more", first.join(", "), rest.len()),
        _ => names.join(", "),
    }
}

/// Gives `new` the bars and records of `present`, and no others. Returns `None` if that changes nothing.
///
/// A cluster without resources knows nothing about any data, so there `new` keeps its own.
pub fn keep(present: &Cib, new: &mut Cib, replacement: Replacement) -> Option<Kept> {
    if !has_resources(present) {
        return None;
    }
    let is_meant = match replacement {
        Replacement::Copy => false,
        Replacement::Patch => only_changed_bar(present, new).is_some_and(|id| bars(new).contains_key(&*id)),
        Replacement::Edit => only_changed_bar(present, new).is_some(),
    };
    if is_meant {
        return None;
    }
    let mut kept = Kept::default();
    keep_bars(present, new, &mut kept);
    keep_records(present, new, &mut kept);
    (kept != Kept::default()).then_some(kept)
}

pub fn has_resources(cib: &Cib) -> bool {
    cib.resources().is_some_and(|all| cib.children(all).next().is_some())
}

/// Removes the records by which agents choose a primary, and returns their names.
pub fn take_agents_records(cib: &mut Cib) -> Vec<String> {
    let mut found = records(cib, &|id| ids::find(cib, id).is_some());
    found.retain(|key, _| !key.name.starts_with("rhapsody-"));
    found.values().flatten().for_each(|pair| cib.remove(*pair));
    found.keys().map(Key::to_string).collect()
}

/// The id of the bar that `new` adds, changes or deletes, if the two configurations differ in nothing else.
fn only_changed_bar(old: &Cib, new: &Cib) -> Option<String> {
    let (before, after) = (bars(old), bars(new));
    let differs = |id: &&str| {
        before.get(id).map(|bar| meaning(old, *bar)) != after.get(id).map(|bar| meaning(new, *bar))
    };
    let changed: BTreeSet<&str> = before.keys().chain(after.keys()).copied().filter(differs).collect();
    let id = changed.first().filter(|_| changed.len() == 1)?;
    let rest = |cib: &Cib, bar: Option<&Location>| {
        let mut cib = cib.clone();
        bar.into_iter().for_each(|bar| cib.remove(bar.element()));
        cib.configuration().map(|configuration| cib.compact(configuration))
    };
    (rest(old, before.get(id)) == rest(new, after.get(id))).then(|| (*id).to_owned())
}

/// DRBD's bars, by their ids.
pub fn bars(cib: &Cib) -> BTreeMap<&str, Location<'_>> {
    constraints::locations(cib).map(|bar| (bar.id(), bar)).filter(|(id, _)| is_drbd_constraint(id)).collect()
}

/// Whom a bar keeps from where. It leaves out the ids and the spelling of the role, which an editor or an upgrade of the
/// schema may change.
pub fn meaning<'a>(cib: &'a Cib, bar: Location<'a>) -> Vec<[Option<&'a str>; 5]> {
    let attributes =
        |part| ["node", "score", "attribute", "operation", "value"].map(|name| cib.attr(part, name));
    cib.descendants(bar.element()).map(attributes).collect()
}

fn keep_bars(present: &Cib, new: &mut Cib, kept: &mut Kept) {
    let present_bars = bars(present);
    let mut unchanged = BTreeSet::new();
    let mut places = BTreeMap::new();
    for (id, bar) in bars(new) {
        match present_bars.get(id) {
            None => kept.left_out.push(format!("the constraint {id}")),
            Some(was) if was.resource() == bar.resource() && meaning(present, *was) == meaning(new, bar) => {
                unchanged.insert(id.to_owned());
            }
            Some(_) => {}
        }
        places.insert(id.to_owned(), bar.element());
    }
    // In the order of the document, so that each bar gets its old position.
    for bar in constraints::locations(present).filter(|bar| is_drbd_constraint(bar.id())) {
        let (id, barred) = (bar.id(), bar.resource().unwrap_or_default());
        let resource = if barred.is_empty() { Some(String::new()) } else { successor(present, barred, new) };
        let Some(resource) = resource else { continue };
        let position = places.get(id).map_or_else(|| present.position(bar.element()), |it| new.position(*it));
        let section = new.constraints_mut();
        let copy = new.copy_from(section, position, present, bar.element());
        if resource != barred {
            new.set_attr(copy, "rsc", &resource);
            kept.kept.push(format!(
                "the constraint {id} (now on {resource}, so delete it yourself after the resync)"
            ));
        } else if !unchanged.contains(id) {
            kept.kept.push(format!("the constraint {id}"));
        }
    }
    places.into_values().for_each(|bar| new.remove(bar));
}

/// The id that the barred resource has in `new`. The mirror may be in a clone of another name there, or in none.
fn successor(present: &Cib, barred: &str, new: &Cib) -> Option<String> {
    let resources = new.resources()?;
    let find = |id: &str| {
        ids::find(new, id)
            .filter(|it| ["primitive", "group", "clone", "master", "bundle"].contains(&new.name(*it)))
    };
    if find(barred).is_some() {
        return Some(barred.to_owned());
    }
    let parts = present.descendants(ids::find(present, barred)?);
    let mirror =
        parts.filter(|it| present.name(*it) == "primitive").find_map(|it| find(present.attr(it, "id")?))?;
    let top = new.children(resources).find(|top| new.is_within(mirror, *top))?;
    new.attr(top, "id").map(str::to_owned)
}

/// Identifies a record in any version of the configuration.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Key {
    /// `None` for a property.
    node: Option<String>,
    /// The set of a property. Agents name none for a node's attribute.
    set_id: String,
    name: String,
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.node {
            Some(node) => write!(f, "the attribute {} of {node}", self.name),
            None => write!(f, "the property {}", self.name),
        }
    }
}

/// The pairs that are records. `master-NAME` is one only if `is_resource` accepts that name.
fn records(cib: &Cib, is_resource: &impl Fn(&str) -> bool) -> BTreeMap<Key, Vec<Element>> {
    let is_node_record = |name: &str| match (name.strip_prefix("master-"), name.strip_prefix("rhapsody-")) {
        (Some(instance), _) => instance.split(':').next().is_some_and(is_resource),
        (_, Some(kind)) => !PLANNED_WORK.contains(&kind),
        _ => is_agents_node_attribute(name),
    };
    let nodes = cib.nodes().into_iter().flat_map(|section| cib.children(section));
    let mut found: BTreeMap<Key, Vec<Element>> = BTreeMap::new();
    for owner in cib.crm_config().into_iter().chain(nodes) {
        let node = cib.attr(owner, "uname");
        for set in cib.children(owner).filter(|set| cib.name(*set) != "utilization") {
            let set_id = cib.attr(set, "id").filter(|_| node.is_none()).unwrap_or_default();
            for pair in cib.children_named(set, "nvpair") {
                let name = cib.attr(pair, "name").unwrap_or_default();
                if node.map_or_else(|| is_agents_property(set_id, name), |_| is_node_record(name)) {
                    let key = Key { node: node.map(str::to_owned), set_id: set_id.into(), name: name.into() };
                    found.entry(key).or_default().push(pair);
                }
            }
        }
    }
    found
}

fn keep_records(present: &Cib, new: &mut Cib, kept: &mut Kept) {
    let (wanted, mut pushed) = {
        let is_resource = |id: &str| ids::find(present, id).or_else(|| ids::find(new, id)).is_some();
        (records(present, &is_resource), records(new, &is_resource))
    };
    let mut missing = Vec::new();
    for (key, pairs) in &wanted {
        let others = pushed.remove(key).unwrap_or_default();
        let values = others.iter().map(|pair| new.attr(*pair, "value"));
        if values.ne(pairs.iter().map(|pair| present.attr(*pair, "value"))) {
            others.into_iter().for_each(|pair| new.remove(pair));
            missing.extend(pairs.iter().map(|pair| (key, *pair)));
        }
    }
    for (key, pairs) in pushed {
        kept.left_out.push(key.to_string());
        pairs.into_iter().for_each(|pair| remove_record(present, new, pair));
    }
    missing.sort_by_cached_key(|(_, pair)| present.position(*pair));
    for (key, pair) in missing {
        if copy_record(present, new, key, pair).is_some() {
            kept.kept.push(key.to_string());
        }
    }
}

/// Removes the pair, and its set if only the pair has brought that along.
fn remove_record(present: &Cib, new: &mut Cib, pair: Element) {
    let set = new.parent(pair);
    new.remove(pair);
    if let Some(set) = set
        && new.children(set).next().is_none()
        && new.attr(set, "id").and_then(|id| ids::find(present, id)).is_none()
    {
        new.remove(set);
    }
}

/// Copies a pair of `present` to its place in `new`. Returns `None` if its node has been replaced by another.
fn copy_record(present: &Cib, new: &mut Cib, key: &Key, pair: Element) -> Option<()> {
    let set = present.parent(pair)?;
    let owner = match key.node {
        None => new.crm_config_mut(),
        Some(_) => node_in(present, present.parent(set)?, new)?,
    };
    let same_set = new.children(owner).find(|it| new.attr(*it, "id") == present.attr(set, "id"));
    let new_set = same_set.unwrap_or_else(|| copy_alone(present, set, new, owner));
    copy_alone(present, pair, new, new_set);
    Some(())
}

/// Finds the node in `new`, or adds it. A member that a copy lacks would join again, and then without its records.
fn node_in(present: &Cib, node: Element, new: &mut Cib) -> Option<Element> {
    let section = new.nodes_mut();
    let with_same = |name| new.children(section).find(|it| new.attr(*it, name) == present.attr(node, name));
    match (with_same("uname"), with_same("id")) {
        (Some(found), _) => Some(found),
        (None, Some(_)) => None,
        (None, None) => Some(copy_alone(present, node, new, section)),
    }
}

/// Copies an element without its children to the position that it has in `present`.
fn copy_alone(present: &Cib, element: Element, new: &mut Cib, parent: Element) -> Element {
    let name = present.name(element);
    // The id of a node is that of corosync.conf, and need not be unique in the document.
    let id = present.attr(element, "id").filter(|_| name != "node").map(|id| ids::free(new, id));
    let copy = new.insert(parent, present.position(element), name);
    present.attrs(element).for_each(|(name, value)| new.set_attr(copy, name, value));
    id.into_iter().for_each(|id| new.set_attr(copy, "id", &id));
    copy
}

#[cfg(test)]
mod tests;
