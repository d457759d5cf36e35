//! The resource list: one line for each primitive, with members nested below their group, clone or bundle.

use super::brief::{self, Totals};
use super::primitive::{self, in_parentheses, management_flag};
use super::{Line, REPLICA_HEADING_PREFIX, count};
use crate::show::Show;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Replica, Resource, Told};
use rhapsody_scheduler::config::natural_cmp;
use std::collections::BTreeMap;

pub fn list(entries: &[Entry], show: &Show) -> Vec<Line> {
    let mut lines = if show.brief { primitive_counts(entries, show) } else { Vec::new() };
    lines.extend(entries.iter().filter_map(|entry| entry_line(entry, show)));
    lines
}

/// In brief mode, these counts replace the lines of the top-level primitives.
fn primitive_counts(entries: &[Entry], show: &Show) -> Vec<Line> {
    let primitives = entries.iter().filter_map(|entry| match entry {
        Entry::Resource(rsc) => Some(&**rsc),
        _ => None,
    });
    // Guest connections are normally hidden, but they are included in the totals.
    let counted =
        primitives.filter(|rsc| is_listed(rsc, show) || (rsc.is_guest_connection() && show.inactive));
    brief::list(counted, if show.inactive { Totals::Shown } else { Totals::Hidden })
}

/// Returns `None` if the entry is hidden.
fn entry_line(entry: &Entry, show: &Show) -> Option<Line> {
    match entry {
        Entry::Resource(rsc) if !show.brief && is_listed(rsc, show) => Some(primitive::line(rsc, show)),
        Entry::Group(group) if show.inactive || group.any_active => Some(group_line(group, show)),
        Entry::Clone(clone) if show.inactive || clone.any_active => Some(clone_line(clone, show)),
        Entry::Bundle(bundle) if show.inactive || bundle.any_active => Some(bundle_line(bundle, show)),
        _ => None,
    }
}

fn is_listed(rsc: &Resource, show: &Show) -> bool {
    // A guest node's connection is shown only with -R; otherwise its container represents it. A removed resource is
    // shown only while it is active.
    let is_hidden = rsc.is_guest_connection() && !show.detail;
    !is_hidden && (rsc.active || (show.inactive && !rsc.orphaned))
}

/// The description in parentheses, if there is one and it is to be shown.
fn description_suffix(description: Option<&str>, show: &Show) -> String {
    let shown = description.filter(|_| show.shows_descriptions());
    shown.map(|text| format!(" ({text})")).unwrap_or_default()
}

fn group_line(group: &Group, show: &Show) -> Line {
    let mut flags = Vec::new();
    if group.inactive > 0 && !show.inactive && !show.brief {
        flags.push(format!("{} inactive", count(group.inactive, "member")));
    }
    if group.disabled {
        flags.push("disabled".to_owned());
    }
    flags.extend(management_flag(group.maintenance, group.managed));
    let members = if show.brief {
        brief::list(group.members.iter(), Totals::Shown)
    } else {
        let listed = group.members.iter().filter(|member| show.inactive || member.active);
        listed.map(|member| primitive::line(member, show)).collect()
    };
    let description = description_suffix(group.description.as_deref(), show);
    Line::heading(format!("Resource Group: {}{}{description}", group.id, in_parentheses(&flags)), members)
}

/// With `-R` every instance has its own line. Otherwise most are folded into lists of nodes.
fn clone_line(clone: &Clone_, show: &Show) -> Line {
    let unfolded = clone.instances.iter().filter(|instance| show.detail || *instance.told() == Told::InFull);
    let mut lines: Vec<Line> = unfolded.filter_map(|instance| instance_line(instance, show)).collect();
    if !show.detail {
        lines.extend(node_lists(clone, show));
    }
    let flags = in_parentheses(&clone_flags(clone));
    let description = description_suffix(clone.description.as_deref(), show);
    Line::heading(format!("Clone Set: {} [{}]{flags}{description}", clone.id, clone.child), lines)
}

fn clone_flags(clone: &Clone_) -> Vec<String> {
    let mut flags = Vec::new();
    for (is_set, word) in
        [(clone.promotable, "promotable"), (clone.unique, "unique"), (clone.disabled, "disabled")]
    {
        if is_set {
            flags.push(word.to_owned());
        }
    }
    flags.extend(management_flag(clone.maintenance, clone.managed));
    flags
}

/// Returns `None` for an inactive group, unless inactive resources are listed or counted.
fn instance_line(instance: &Instance, show: &Show) -> Option<Line> {
    match instance {
        Instance::Resource(rsc) => Some(primitive::line(rsc, show)),
        Instance::Group(group) => {
            (group.any_active || show.inactive || show.brief).then(|| group_line(group, show))
        }
    }
}

/// The nodes of the folded instances by role, followed by the nodes without an instance.
fn node_lists(clone: &Clone_, show: &Show) -> Vec<Line> {
    let (mut promoted, mut started) = (Vec::new(), Vec::new());
    for instance in &clone.instances {
        match instance.told() {
            Told::On { node, promoted: true } => promoted.push(node.as_str()),
            Told::On { node, promoted: false } => started.push(node.as_str()),
            Told::InFull | Told::Not => {}
        }
    }
    let is_below_max = ((promoted.len() + started.len()) as i32) < clone.max;
    let started_label = match (clone.promotable, clone.is_capped()) {
        (true, true) => "Unpromoted (target-role)",
        (true, false) => "Unpromoted",
        (false, _) => "Started",
    };
    let mut lines = Vec::from_iter(node_list_line("Promoted", promoted));
    lines.extend(node_list_line(started_label, started));
    if show.inactive && !clone.unique && is_below_max {
        lines.extend(stopped_lines(clone));
    }
    lines
}

/// The nodes on which an instance may run but none does, grouped by reason.
fn stopped_lines(clone: &Clone_) -> Vec<Line> {
    let mut nodes_by_label: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (node, reason) in &clone.stopped_on {
        let label = reason.as_ref().map_or("Stopped".to_owned(), |reason| format!("Stopped ({reason})"));
        nodes_by_label.entry(label).or_default().push(node);
    }
    nodes_by_label.into_iter().filter_map(|(label, nodes)| node_list_line(&label, nodes)).collect()
}

/// A line such as `Started: [ n1 n2 ]`; `None` without nodes.
fn node_list_line(label: &str, mut nodes: Vec<&str>) -> Option<Line> {
    nodes.sort_by(|a, b| natural_cmp(a, b));
    (!nodes.is_empty()).then(|| Line::new(format!("{label}: [ {} ]", nodes.join(" "))))
}

fn bundle_line(bundle: &Bundle, show: &Show) -> Line {
    let lines = if show.detail || bundle.is_part {
        bundle.replicas.iter().map(|replica| replica_with_parts(bundle, replica, show)).collect()
    } else {
        bundle.replicas.iter().map(|replica| primitive::replica_line(replica, show)).collect()
    };
    let kind = if bundle.count > 1 { "Container bundle set" } else { "Container bundle" };
    // Unlike a clone's flags, these are in separate parentheses.
    let unique = if bundle.unique { " (unique)" } else { "" };
    let management = in_parentheses(management_flag(bundle.maintenance, bundle.managed).as_slice());
    let description = description_suffix(bundle.description.as_deref(), show);
    Line::heading(format!("{kind}: {} [{}]{unique}{description}{management}", bundle.id, bundle.image), lines)
}

/// The lines of a replica's primitives. The heading is empty if the bundle has no other replica.
fn replica_with_parts(bundle: &Bundle, replica: &Replica, show: &Show) -> Line {
    let heading =
        if bundle.count > 1 { format!("{REPLICA_HEADING_PREFIX}{}]", replica.number) } else { String::new() };
    Line::heading(heading, replica.parts().map(|rsc| primitive::line(rsc, show)).collect())
}
