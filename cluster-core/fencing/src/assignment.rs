//! Decides for which node a device counts if it addresses one machine.
//!
//! Such a device reports success for any target, and switches its own machine. So it fences only the node that is named
//! for that machine. If the names disagree, no node is guessed: a fencing that waits is better than a false one.

#[cfg(test)]
mod tests;

use crate::devices::{self, Device};
use crate::machine::{self, Machine};
use crate::{nodes, topology};
use rhapsody_cib::bans::{self, node_attributes};
use rhapsody_cib::{Cib, Element, RuleContext};
use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Whose machine a device switches, as far as the configuration says.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Assignment {
    /// Its list, its map, a level, its `hostname` or its `plug` names this node.
    Named {
        node: String,
        /// An engine that ignores assignments would use it for another node too.
        is_open_to_others: bool,
    },
    /// Nothing names a node, and a constraint keeps the device off this one of two.
    ByBan {
        node: String,
    },
    Unnamed,
    /// Its list or map has no node of the cluster, as before its node is added.
    ForStranger,
    /// Several nodes are named for its machine.
    Disputed {
        nodes: Vec<String>,
        /// The other devices that address the machine.
        twins: Vec<String>,
        /// The node whose name the `hostname` or the `plug` is. That settles it.
        owner: Option<String>,
        /// There is no dispute unless a constraint is taken for a name.
        rests_on_ban: bool,
    },
}

impl Assignment {
    /// The only node that the device may fence.
    pub fn node(&self) -> Option<&str> {
        match self {
            Assignment::Named { node, .. } | Assignment::ByBan { node } => Some(node),
            Assignment::Disputed { owner, .. } => owner.as_deref(),
            Assignment::Unnamed | Assignment::ForStranger => None,
        }
    }
}

/// An enabled device that addresses one machine. It prints as what is known about that machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assigned {
    pub device: String,
    pub assignment: Assignment,
    known_since: (u32, u32),
}

impl Assigned {
    pub fn new(device: &Device, assignment: Assignment) -> Assigned {
        let known_since = Machine::of(device).map(|machine| machine.known_since).unwrap_or_default();
        Assigned { device: device.id.clone(), assignment, known_since }
    }

    /// Whether an embedded core of this version, such as `0.9.0`, goes by this assignment.
    pub fn is_applied_by(&self, version: &str) -> bool {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        numbers
            .next()
            .flatten()
            .zip(numbers.next().flatten())
            .is_some_and(|version| version >= self.known_since)
    }

    /// Whether the rule denies the device a node for which an older core would use it, and nothing shows that to be right.
    pub fn is_in_doubt(&self) -> bool {
        matches!(self.assignment, Assignment::Unnamed | Assignment::Disputed { .. })
    }

    /// Whether an engine that ignores assignments can switch the wrong machine with it.
    pub fn needs_the_rule(&self) -> bool {
        self.is_in_doubt() || matches!(self.assignment, Assignment::Named { is_open_to_others: true, .. })
    }

    /// The words that lead to the command, and the command that names the node.
    pub fn repair(&self) -> (&'static str, String) {
        let update = |settings: &str| format!("rhapsody stonith update {} {settings}", self.device);
        match &self.assignment {
            Assignment::Named { node, .. } | Assignment::ByBan { node } => {
                ("if that is its node, run", update(&format!("pcmk_host_list={node}")))
            }
            Assignment::Disputed { twins, .. } if !twins.is_empty() => {
                ("give each device the address and the plug of its own node with", update("NAME=VALUE"))
            }
            Assignment::Disputed { .. } => (
                "give each node a device or a plug of its own, and name the node of this one with",
                update("pcmk_host_list=NODE pcmk_host_map="),
            ),
            Assignment::Unnamed | Assignment::ForStranger => {
                ("name the node that it switches with", update("pcmk_host_list=NODE"))
            }
        }
    }

    /// The fact and its repair, for a place that has only text.
    pub fn with_repair(&self) -> String {
        let (words, command) = self.repair();
        format!("{self}; {words} '{command}'")
    }
}

impl fmt::Display for Assigned {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} switches one machine, and ", self.device)?;
        match &self.assignment {
            Assignment::Named { node, is_open_to_others: true } => {
                write!(out, "has no host list that limits it to {node}")
            }
            Assignment::Named { node, .. } => write!(out, "is for {node}"),
            Assignment::ByBan { node } => write!(out, "only its ban from {node} says which"),
            Assignment::Unnamed => write!(out, "nothing says which node that is"),
            Assignment::ForStranger => write!(out, "is for no node of this cluster"),
            Assignment::Disputed { nodes, twins, .. } => {
                write!(out, "{} are named for it", nodes.join(" and "))?;
                twins.first().map_or(Ok(()), |twin| write!(out, ", because {twin} has the same address"))
            }
        }
    }
}

/// The enabled devices that address one machine, in the order of the configuration.
pub fn all(cib: &Cib, now: i64) -> Vec<Assigned> {
    let enabled = devices::elements(cib).filter(|device| !devices::is_disabled(cib, *device, now));
    let candidates: Vec<Candidate> =
        enabled.filter_map(|element| Candidate::read(cib, element, now)).collect();
    if candidates.is_empty() {
        return Vec::new();
    }
    let targets = nodes::targets(cib);
    let levels = LazyCell::new(|| devices_in_levels(cib, &targets));
    let mut claims: Vec<Claim> = candidates.iter().map(|it| it.claim(&targets, || &*levels)).collect();
    add_bans(cib, &candidates, &mut claims, now);

    let mut by_machine: BTreeMap<&Machine, Vec<&Claim>> = BTreeMap::new();
    for (candidate, claim) in candidates.iter().zip(&claims) {
        by_machine.entry(&candidate.machine).or_default().push(claim);
    }
    let assign = |(candidate, claim): (&Candidate, &Claim)| Assigned {
        device: claim.device.to_owned(),
        assignment: claim.judge(&by_machine[&candidate.machine]),
        known_since: candidate.machine.known_since,
    };
    candidates.iter().zip(&claims).map(assign).collect()
}

/// Gives the devices their assignments.
pub(crate) fn attach<'a>(cib: &Cib, devices: impl IntoIterator<Item = &'a mut Device>, now: i64) {
    attach_from(|| all(cib, now), devices);
}

/// Like [`attach`], for a caller that may have the result of [`all`] already.
pub(crate) fn attach_from<'a>(
    all: impl FnOnce() -> Vec<Assigned>,
    devices: impl IntoIterator<Item = &'a mut Device>,
) {
    let assigned =
        LazyCell::new(|| BTreeMap::from_iter(all().into_iter().rev().map(|it| (it.device, it.assignment))));
    for device in devices.into_iter().filter(|device| Machine::of(device).is_some()) {
        device.assignment = assigned.get(&device.id).cloned();
    }
}

/// The devices of `old` that lose their node in `new`, because that has more cluster nodes.
pub fn lost_by_growth(old: &Cib, new: &Cib, now: i64) -> Vec<Assigned> {
    if nodes::members(new).len() <= nodes::members(old).len() {
        return Vec::new();
    }
    let unnamed: Vec<Assigned> =
        all(new, now).into_iter().filter(|it| it.assignment == Assignment::Unnamed).collect();
    let is_lost = |it: &Assigned| {
        matches!(it.assignment, Assignment::ByBan { .. }) && unnamed.iter().any(|now| now.device == it.device)
    };
    if unnamed.is_empty() { unnamed } else { all(old, now).into_iter().filter(is_lost).collect() }
}

/// For each target, the ids of the devices in its levels. They are none if it has no levels.
type Levels<'a> = Vec<(&'a str, Vec<&'a str>)>;

fn devices_in_levels<'a>(cib: &'a Cib, targets: &[&'a str]) -> Levels<'a> {
    let devices_of = |node| topology::configured_levels(cib, node).into_values().flatten().collect();
    targets.iter().map(|&node| (node, devices_of(node))).collect()
}

/// A device that addresses one machine.
struct Candidate {
    element: Element,
    machine: Machine,
    /// The device as each cluster node would run it, or once if it has no rules.
    variants: Vec<Device>,
}

impl Candidate {
    fn read(cib: &Cib, element: Element, now: i64) -> Option<Candidate> {
        let read = |node| devices::read_device(cib, element, &RuleContext { node, ..RuleContext::at(now) });
        let members = if devices::has_rules(cib, element) { nodes::members(cib) } else { Vec::new() };
        let attributes: Vec<_> = members.iter().map(|node| node_attributes(cib, node, now)).collect();
        let mut variants: Vec<Device> = attributes.iter().map(|values| read(Some(values))).collect();
        if variants.is_empty() {
            variants.push(read(None));
        }
        let machines: BTreeSet<Machine> = variants.iter().filter_map(Machine::of).collect();
        // Rules that change the address may select another machine for each node of the list.
        if machines.len() > 1 && variants.iter().all(Device::has_list_or_map) {
            return None;
        }
        Some(Candidate { element, machine: machines.into_iter().next()?, variants })
    }

    /// What the device's own settings and the levels say. A list hides it from the levels of other nodes.
    fn claim<'a, 'l>(&'a self, targets: &[&'a str], levels: impl FnOnce() -> &'l Levels<'a>) -> Claim<'a>
    where
        'a: 'l,
    {
        let first = &self.variants[0];
        let find = |name: &str| targets.iter().copied().find(|node| node.eq_ignore_ascii_case(name));
        let owner = ["hostname", "plug"].into_iter().find_map(|name| find(machine::value(first, name)?));
        let has_list = self.variants.iter().all(Device::has_list_or_map) || first.lists_its_hostname();
        let is_listed = |node: &&str| self.variants.iter().any(|device| device.names(node));
        let mut nodes: BTreeSet<&str> = targets.iter().copied().filter(is_listed).collect();
        // A list without a node hides it from its owner too.
        if !nodes.is_empty() || !first.has_list_or_map() {
            nodes.extend(owner);
        }
        let mut is_open_to_others = false;
        if !has_list {
            let levels = levels();
            nodes.extend(
                levels.iter().filter(|(_, ids)| ids.contains(&first.id.as_str())).map(|(node, _)| *node),
            );
            is_open_to_others = levels.iter().any(|(node, ids)| ids.is_empty() && !nodes.contains(node));
        }
        Claim { device: &first.id, nodes, owner, has_list, is_open_to_others, is_by_ban: false }
    }
}

/// The nodes that are named for one device.
struct Claim<'a> {
    device: &'a str,
    nodes: BTreeSet<&'a str>,
    owner: Option<&'a str>,
    has_list: bool,
    is_open_to_others: bool,
    is_by_ban: bool,
}

impl Claim<'_> {
    /// `of_machine` are the claims of all devices for the same machine, including this one.
    fn judge(&self, of_machine: &[&Claim]) -> Assignment {
        let Some(node) = self.nodes.first().map(|node| (*node).to_owned()) else {
            return if self.has_list { Assignment::ForStranger } else { Assignment::Unnamed };
        };
        let named = |with_bans: bool| -> BTreeSet<&str> {
            let claims = of_machine.iter().filter(|claim| with_bans || !claim.is_by_ban);
            claims.flat_map(|claim| claim.nodes.iter().copied()).collect()
        };
        // A constraint is the weakest sign, so it takes no node from a device that has a name.
        let nodes = named(self.is_by_ban);
        if nodes.len() == 1 && self.is_by_ban {
            return Assignment::ByBan { node };
        } else if nodes.len() == 1 {
            return Assignment::Named { node, is_open_to_others: self.is_open_to_others };
        }
        let twins = of_machine.iter().filter(|claim| claim.device != self.device && !claim.nodes.is_empty());
        let is_owner = |owner: &&str| of_machine.iter().all(|claim| claim.owner == Some(*owner));
        Assignment::Disputed {
            nodes: nodes.into_iter().map(str::to_owned).collect(),
            twins: twins.map(|claim| claim.device.to_owned()).collect(),
            owner: self.owner.filter(is_owner).map(str::to_owned),
            rests_on_ban: self.is_by_ban,
        }
    }
}

/// In a cluster of two, old guides name no node, and keep each device off the node that it switches.
fn add_bans<'a>(cib: &'a Cib, candidates: &[Candidate], claims: &mut [Claim<'a>], now: i64) {
    let is_unnamed = |claim: &Claim| claim.nodes.is_empty() && !claim.has_list;
    let members = nodes::members(cib);
    if members.len() != 2 || !claims.iter().any(is_unnamed) {
        return;
    }
    let elements: Vec<Element> = candidates.iter().map(|candidate| candidate.element).collect();
    let attributes: BTreeMap<&str, _> =
        members.iter().map(|node| (*node, node_attributes(cib, node, now))).collect();
    for (claim, mut bans) in claims.iter_mut().zip(bans::of_resources(cib, &elements)) {
        bans.retain(|ban| bans::is_lasting(cib, *ban));
        let is_banned =
            |node: &&str| bans.iter().any(|ban| bans::applies_on(cib, *ban, node, &attributes[node], now));
        let banned: BTreeSet<&str> = members.iter().copied().filter(is_banned).collect();
        if is_unnamed(claim) && banned.len() == 1 {
            (claim.nodes, claim.is_by_ban) = (banned, true);
        }
    }
}
