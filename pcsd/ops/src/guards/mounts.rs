//! The guards of the ties between file systems and their services, and of the disks below them.
//!
//! A service that has lost its tie starts on the bare mount point, finds no data, and writes to the root disk.

use super::Change;
use crate::resource::{check, tree};
use rhapsody_cib::known_agents::Fact;
use rhapsody_cib::ties::{self, Companies, State, Tie, Ties};
use rhapsody_cib::{Cib, Element, disabled, double_mounts, mounts};
use rhapsody_reports::{Message, messages};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::path::{Path, PathBuf};

/// A mount point, and a primitive of the new configuration that has lost its tie to that.
pub(super) type Loss = (PathBuf, Element);

/// The losses of one change.
#[derive(Default)]
pub(super) struct Losses {
    pub harmful: Vec<Loss>,
    /// Those of primitives that [keep their files elsewhere](Mounts::has_files_elsewhere).
    elsewhere: Vec<Loss>,
}

pub(super) fn lost_by_enabled(change: &Change<'_>) -> Vec<Message> {
    lost(change, true)
}

pub(super) fn lost_by_disabled(change: &Change<'_>) -> Vec<Message> {
    lost(change, false)
}

fn lost(change: &Change<'_>, are_enabled: bool) -> Vec<Message> {
    let losses = &change.lost_mounts.get_or_init(|| losses(change.old, change.new)).harmful;
    if losses.is_empty() {
        return Vec::new();
    }
    let disabled = disabled::primitives(change.new);
    let concerned = losses.iter().filter(|(_, it)| disabled.contains(it) != are_enabled);
    describe(change.new, concerned, |ids, point| messages::service_without_mount(ids, point, are_enabled))
}

/// A service's own configuration can name more than its parameters do.
pub(super) fn lost_by_others(change: &Change<'_>) -> Vec<Message> {
    let losses = change.lost_mounts.get_or_init(|| losses(change.old, change.new));
    describe(change.new, losses.elsewhere.iter(), messages::service_keeps_other_mounts)
}

/// One message for each mount point, with the outermost resources around its primitives.
pub(super) fn describe<'a>(
    cib: &Cib,
    losses: impl Iterator<Item = &'a Loss>,
    message: impl Fn(&[String], &str) -> Message,
) -> Vec<Message> {
    let mut by_point: BTreeMap<&Path, BTreeSet<String>> = BTreeMap::new();
    for (point, primitive) in losses {
        by_point.entry(point).or_default().insert(tree::id(cib, tree::top(cib, *primitive)));
    }
    by_point.into_iter().map(|(point, ids)| message(&Vec::from_iter(ids), &point.to_string_lossy())).collect()
}

/// Compares by mount point, so that a file system may be renamed or replaced.
pub(super) fn losses(old: &Cib, new: &Cib) -> Losses {
    let points = mount_points(old);
    if points.is_empty() || has_same_ties(old, new) {
        return Losses::default();
    }
    let (before, after, present) =
        (Mounts::with_points(old, points), Mounts::new(new), primitives_by_id(new));
    let mut losses = BTreeSet::new();
    for point in before.points.keys() {
        let (was, is) = (before.users(point), after.users(point));
        for state @ &(primitive, is_promoted) in &was.beside {
            let Some(&now) = old.attr(primitive, "id").and_then(|id| present.get(id)) else { continue };
            let is_kept = is.beside.contains(&(now, is_promoted))
                && (is.later.contains(&(now, is_promoted)) || !was.later.contains(state));
            if !is_kept && may_use_files(new, now, point) {
                losses.insert((point.clone(), now));
            }
        }
    }
    let (elsewhere, harmful) = losses.into_iter().partition(|loss| after.has_files_elsewhere(loss));
    Losses { harmful, elsewhere }
}

/// Whether the resources, constraints and tags differ at most in `target-role`. That is far cheaper than their ties.
fn has_same_ties(old: &Cib, new: &Cib) -> bool {
    fn elements(cib: &Cib) -> impl Iterator<Item = Element> {
        let is_relevant = move |&it: &Element| ["resources", "constraints", "tags"].contains(&cib.name(it));
        let sections =
            cib.configuration().into_iter().flat_map(move |all| cib.children(all)).filter(is_relevant);
        sections.flat_map(move |section| cib.descendants(section)).filter(move |&it| match cib.name(it) {
            "meta_attributes" => false,
            "nvpair" => cib.attr(it, "name") != Some("target-role"),
            _ => true,
        })
    }
    fn owner(cib: &Cib, element: Element) -> Option<&str> {
        let mut outer = std::iter::successors(cib.parent(element), |&it| cib.parent(it));
        cib.attr(outer.find(|&it| cib.name(it) != "meta_attributes")?, "id")
    }
    let mut later = elements(new);
    let is_same =
        |a, b| old.name(a) == new.name(b) && old.attrs(a).eq(new.attrs(b)) && owner(old, a) == owner(new, b);
    elements(old).all(|a| later.next().is_some_and(|b| is_same(a, b))) && later.next().is_none()
}

pub(super) fn primitives_by_id(cib: &Cib) -> HashMap<&str, Element> {
    ties::primitives(cib).filter_map(|it| Some((cib.attr(it, "id")?, it))).collect()
}

/// The file systems at each mount point.
pub(super) fn mount_points(cib: &Cib) -> BTreeMap<PathBuf, Vec<Element>> {
    let mut points: BTreeMap<PathBuf, Vec<Element>> = BTreeMap::new();
    for primitive in ties::primitives(cib) {
        if let Some(point) = mounts::point(cib, primitive) {
            points.entry(point).or_default().push(primitive);
        }
    }
    points
}

/// The mount points of a configuration, and what is tied to them.
pub(super) struct Mounts<'a> {
    cib: &'a Cib,
    points: BTreeMap<PathBuf, Vec<Element>>,
    with: Ties<'a>,
    after: Ties<'a>,
    companies: OnceCell<Companies>,
}

/// The states that are tied to a mount point.
#[derive(Default)]
struct Users {
    /// Those on the node of one of its file systems.
    beside: HashSet<State>,
    /// Those that start after one.
    later: HashSet<State>,
}

impl<'a> Mounts<'a> {
    pub(super) fn new(cib: &'a Cib) -> Mounts<'a> {
        Mounts::with_points(cib, mount_points(cib))
    }

    fn with_points(cib: &'a Cib, points: BTreeMap<PathBuf, Vec<Element>>) -> Mounts<'a> {
        let [with, after] = [Tie::With, Tie::After].map(|tie| Ties::new(cib, tie));
        Mounts { cib, points, with, after, companies: OnceCell::new() }
    }

    pub(super) fn is_repaired(&self, loss: &Loss) -> bool {
        self.is_tied(&loss.0, loss.1) || self.has_files_elsewhere(loss)
    }

    /// Whether the parameters name a path on another mount of the primitive, and none in or around the lost one.
    /// Nothing shows where a unit keeps its files.
    fn has_files_elsewhere(&self, (lost, primitive): &Loss) -> bool {
        let cib = self.cib;
        let owners = std::iter::once(*primitive).chain(cib.template_of(*primitive));
        let blocks =
            Vec::from_iter(owners.flat_map(|owner| cib.children_named(owner, "instance_attributes")));
        let parts = || blocks.iter().flat_map(|block| cib.descendants(*block));
        let values = || parts().filter_map(|pair| cib.attr(pair, "value"));
        // A path can be one of several words, or follow the name of an option.
        let words = values().flat_map(|value| value.split([' ', ',', ':', ';', '=', '"', '\'']));
        let paths = Vec::from_iter(values().chain(words).map(Path::new).filter(|path| path.is_absolute()));
        let is_on_own_mount = |path: &&Path| {
            path.ancestors().any(|it| self.points.contains_key(it) && self.is_tied(it, *primitive))
        };
        !is_unit(cib, *primitive)
            && !parts().any(|part| cib.has_attr(part, "id-ref"))
            && !paths.iter().any(|path| path.starts_with(lost) || lost.starts_with(path))
            && paths.iter().any(is_on_own_mount)
    }

    /// Whether the primitive, or at least its promoted role, runs only beside a mount there and only after it.
    fn is_tied(&self, point: &Path, primitive: Element) -> bool {
        let Users { beside, later } = self.users(point);
        beside.contains(&(primitive, true)) && later.contains(&(primitive, true))
    }

    /// An order alone lets a service run on any node, so that service does not use the files. It does if the file
    /// system is cloned, or if colocations with other resources keep the two on one node.
    fn users(&self, point: &Path) -> Users {
        let mut users = Users::default();
        for &filesystem in self.points.get(point).into_iter().flatten() {
            let mounted = (filesystem, false);
            let [colocated, ordered] =
                [&self.with, &self.after].map(|ties| ties.dependents(mounted, |_| true));
            let shares_node = |state: &&State| {
                ties::is_cloned(self.cib, filesystem)
                    || self
                        .companies
                        .get_or_init(|| Companies::new(&self.with))
                        .share_node(&[mounted, **state])
            };
            users.beside.extend(ordered.difference(&colocated).filter(shares_node));
            users.beside.extend(colocated);
            users.later.extend(ordered);
        }
        users
    }
}

fn may_use_files(cib: &Cib, primitive: Element, point: &Path) -> bool {
    let is_below =
        |name| mounts::parameter(cib, primitive, name).is_some_and(|it| Path::new(it).starts_with(point));
    match mounts::agent(cib, primitive) {
        // Another file system at the same place needs nothing of this one.
        _ if mounts::point(cib, primitive).as_deref() == Some(point) => false,
        "Filesystem" => is_below("device") || is_below("directory"),
        agent => {
            let is_check =
                [check::SERVICE_CHECK, check::NODE_CHECK].contains(&tree::agent_of(cib, primitive).as_str());
            let uses_none = Fact::UsesNoFiles.holds_for(agent) && !is_unit(cib, primitive);
            !(uses_none || is_check || tree::is_stonith(cib, primitive))
        }
    }
}

fn is_unit(cib: &Cib, primitive: Element) -> bool {
    cib.attr(cib.template_of(primitive).unwrap_or(primitive), "class").is_some_and(|class| class != "ocf")
}

/// Finds the disks that two nodes could mount at once, if one of their file systems was not at risk before.
pub(super) fn disks_in_two_mounts(change: &Change<'_>) -> Vec<Message> {
    let after = double_mounts::find(change.new);
    let before = if after.is_empty() { BTreeMap::new() } else { double_mounts::find(change.old) };
    let is_added = |(disk, ids): &(&String, &Vec<&str>)| {
        let known: HashSet<&&str> = before.get(*disk).into_iter().flatten().collect();
        ids.iter().any(|id| !known.contains(id))
    };
    after.iter().filter(is_added).map(|(disk, ids)| messages::disk_in_two_mounts(disk, ids)).collect()
}

/// Warns of the file systems that stay, but no longer follow a promoted copy. Their mount then fails, which loses no
/// data. One that is being built up has never been tied, and gets no warning.
pub(super) fn loosened_filesystems(&Change { old, new, .. }: &Change<'_>) -> Vec<Message> {
    let before = mounts::tied(old);
    let after: HashSet<Element> =
        if before.is_empty() { HashSet::new() } else { mounts::tied(new).into_iter().collect() };
    let is_loosened = |id: &String| tree::find(new, id).is_some_and(|now| !after.contains(&now));
    let ids: BTreeSet<String> = before.into_iter().map(|it| tree::id(old, it)).filter(is_loosened).collect();
    ids.iter().map(|id| messages::mount_not_tied(id)).collect()
}
