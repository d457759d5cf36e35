//! The guards of the ties between a mirror, its file systems and their services.
//!
//! A service that has lost its tie starts on the bare mount point, finds no data, and writes to the root disk.

use super::Change;
use crate::resource::tree;
use rhapsody_api::{Message, messages};
use rhapsody_cib::ties::{self, State, Tie, Ties};
use rhapsody_cib::{Cib, Element, mounts, nvpair};
use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::path::Path;

/// These use no files.
const WITHOUT_FILES: [&str; 6] = ["IPaddr", "IPaddr2", "IPv6addr", "IPsrcaddr", "Route", "portblock"];

/// The primitives that have lost their tie to a mount point, by that.
type Losses<'a> = BTreeMap<&'a str, BTreeSet<Element>>;

pub(super) fn lost_by_enabled(change: &Change<'_>) -> Vec<Message> {
    lost(change, true)
}

pub(super) fn lost_by_disabled(change: &Change<'_>) -> Vec<Message> {
    lost(change, false)
}

fn lost(change: &Change<'_>, are_enabled: bool) -> Vec<Message> {
    let new = change.new;
    let describe = |(directory, primitives): (&str, BTreeSet<Element>)| {
        let concerned = primitives.into_iter().filter(|it| is_enabled(new, *it) == are_enabled);
        let ids: BTreeSet<String> = concerned.map(|it| tree::id(new, tree::top(new, it))).collect();
        (!ids.is_empty())
            .then(|| messages::service_without_mount(&Vec::from_iter(ids), directory, are_enabled))
    };
    losses(change.old, new).into_iter().filter_map(describe).collect()
}

/// Compares by mount point, so that a file system may be renamed or replaced. The primitives are those of `new`.
fn losses<'a>(old: &'a Cib, new: &Cib) -> Losses<'a> {
    let directory = |cib, filesystem| mounts::parameter(cib, filesystem, "directory");
    let mounted = mounts::mirrored(old);
    let mut losses = Losses::new();
    if mounted.is_empty() {
        return losses;
    }
    let [was, is] = [old, new].map(|cib| [Tie::With, Tie::After].map(|tie| Ties::new(cib, tie)));
    let (filesystems, present) = (mounts::filesystems(new), ties::primitives(new));
    let present: BTreeMap<_, _> = present.map(|primitive| (new.attr(primitive, "id"), primitive)).collect();
    for filesystem in mounted {
        let Some(point) = directory(old, filesystem) else { continue };
        let is_there = |it: &&Element| {
            mounts::parameter(new, **it, "directory").map(Path::new) == Some(Path::new(point))
        };
        let [was_with, was_after] = tied_to(old, &was, &[filesystem]);
        let [is_with, is_after] =
            tied_to(new, &is, &Vec::from_iter(filesystems.iter().filter(is_there).copied()));
        for state @ &(primitive, is_promoted) in &was_with {
            let Some(&now) = present.get(&old.attr(primitive, "id")) else { continue };
            let is_kept = is_with.contains(&(now, is_promoted))
                && (is_after.contains(&(now, is_promoted)) || !was_after.contains(state));
            if !is_kept && may_use_files(new, now, point) {
                losses.entry(point).or_default().insert(now);
            }
        }
    }
    losses
}

/// The states that are on the node of one of the file systems, and those that come after one.
///
/// An order alone lets a service run on any node, so that service does not use the files. It does if it also follows the
/// file system's mirror, or if the file system follows it.
fn tied_to(cib: &Cib, [with, after]: &[Ties; 2], filesystems: &[Element]) -> [HashSet<State>; 2] {
    let (mut beside, mut later) = (HashSet::new(), HashSet::new());
    let of_mirrors =
        Vec::from_iter(mounts::mirrors(cib).into_iter().map(|it| with.dependents((it, true), |_| true)));
    for mounted in filesystems.iter().map(|&filesystem| (filesystem, false)) {
        let ordered = after.dependents(mounted, |_| true);
        let shares_node = |state: &&State| {
            of_mirrors.iter().any(|followers| followers.contains(state) && followers.contains(&mounted))
                || with.dependents(**state, |_| true).contains(&mounted)
        };
        let colocated = with.dependents(mounted, |_| true);
        beside.extend(ordered.difference(&colocated).filter(shares_node));
        beside.extend(colocated);
        later.extend(ordered);
    }
    [beside, later]
}

fn may_use_files(cib: &Cib, primitive: Element, mount_point: &str) -> bool {
    let is_below = |name| {
        mounts::parameter(cib, primitive, name).is_some_and(|it| Path::new(it).starts_with(mount_point))
    };
    match mounts::agent(cib, primitive) {
        "Filesystem" => is_below("device") || is_below("directory"),
        "drbd" => false,
        agent => {
            let is_check = [crate::resource::check::SERVICE_CHECK, crate::resource::check::NODE_CHECK]
                .contains(&tree::agent_of(cib, primitive).as_str());
            !(WITHOUT_FILES.contains(&agent) || is_check || tree::is_stonith(cib, primitive))
        }
    }
}

/// The innermost `target-role` counts.
fn is_enabled(cib: &Cib, primitive: Element) -> bool {
    let mut owners = ties::lineage(cib, primitive).chain(cib.rsc_defaults());
    let role = owners.find_map(|owner| nvpair::value(cib, owner, "meta_attributes", "target-role"));
    !role.is_some_and(|role| role.eq_ignore_ascii_case("Stopped"))
}

/// Warns of the file systems that stay, but no longer follow a promoted copy. Their mount then fails, which loses no
/// data. One that is being built up has never been tied, and gets no warning.
pub(super) fn loosened_filesystems(&Change { old, new, .. }: &Change<'_>) -> Vec<Message> {
    let before = mounts::tied(old);
    let after = if before.is_empty() { Vec::new() } else { mounts::tied(new) };
    let is_loosened = |id: &String| tree::find(new, id).is_some_and(|now| !after.contains(&now));
    let ids: BTreeSet<String> = before.into_iter().map(|it| tree::id(old, it)).filter(is_loosened).collect();
    ids.iter().map(|id| messages::mount_not_tied(id)).collect()
}
