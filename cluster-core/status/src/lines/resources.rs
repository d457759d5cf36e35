//! The resource list: one line for each primitive, with members nested below their group, clone or bundle.

use super::{Line, State, brief};
use crate::show::Show;
use crate::types::{Bundle, Clone_, Entry, Group, Instance, Place, Replica, Resource, Told};

pub fn list(entries: &[Entry], show: &Show) -> Vec<Line> {
    let mut lines = Vec::new();
    if show.brief {
        let primitives = entries.iter().filter_map(|entry| match entry {
            // Guest connections are normally hidden, but they are included in the counts.
            Entry::Resource(rsc) => Some(&**rsc)
                .filter(|rsc| is_listed(rsc, show) || (rsc.is_guest_connection() && show.inactive)),
            _ => None,
        });
        lines = brief::list(primitives, show.inactive);
    }
    for entry in entries {
        match entry {
            Entry::Resource(rsc) if !show.brief && is_listed(rsc, show) => lines.push(line(rsc, show)),
            Entry::Resource(_) => {}
            Entry::Group(group) if show.inactive || group.any_active => lines.extend(group_line(group, show)),
            Entry::Clone(clone) if show.inactive || clone.any_active => lines.push(clone_line(clone, show)),
            Entry::Bundle(bundle) if show.inactive || bundle.any_active => {
                lines.push(bundle_line(bundle, show))
            }
            Entry::Group(_) | Entry::Clone(_) | Entry::Bundle(_) => {}
        }
    }
    lines
}

fn is_listed(rsc: &Resource, show: &Show) -> bool {
    // A guest node's connection is shown only with -R; otherwise its container represents it. A removed resource is
    // shown only while it is active.
    let hidden = rsc.is_guest_connection() && !show.detail;
    !hidden && (rsc.active || (show.inactive && !rsc.orphaned))
}

/// A primitive's line, in the form `ID<TAB>(agent):<TAB> STATE NODE (flags)`.
pub fn line(rsc: &Resource, show: &Show) -> Line {
    let description = rsc.description.as_deref().filter(|_| show.describes());
    Line {
        text: primitive_text(&rsc.id, rsc, rsc.place(), !show.no_places, description),
        state: state(rsc),
        below: None,
    }
}

impl Resource {
    /// The resource's line in the resource list.
    pub fn told(&self, show: &Show) -> String {
        line(self, show).text
    }
}

/// The line for a resource that is listed under its node, and so omits the node's name.
pub fn line_on_node(rsc: &Resource) -> Line {
    // This list always shows the description.
    let text = primitive_text(&rsc.id, rsc, None, false, rsc.description.as_deref());
    Line { text, state: state(rsc), below: None }
}

fn state(rsc: &Resource) -> State {
    if !rsc.managed {
        State::Unmanaged
    } else if rsc.failed || (rsc.nodes.is_empty() && rsc.expected_on.is_none()) {
        State::Failed
    } else if rsc.nodes.len() > 1 {
        State::Multiple
    } else if rsc.failure_ignored {
        State::FailureIgnored
    } else {
        State::Good
    }
}

/// The text of a primitive's line. `location` is its only node, if it has one. Without `show_nodes`, no node is named.
fn primitive_text(
    id: &str,
    rsc: &Resource,
    location: Option<&Place>,
    show_nodes: bool,
    description: Option<&str>,
) -> String {
    let mut text = format!("{id}\t({}):\t", rsc.agent);
    if rsc.orphaned {
        text += " ORPHANED";
    }
    text.push(' ');
    text += match rsc.pending {
        _ if rsc.failed && rsc.role == "Promoted" => "FAILED Promoted",
        _ if rsc.failed => "FAILED",
        Some(task) if task != "Monitoring" => task,
        _ => rsc.role,
    };
    let location = location.filter(|_| show_nodes);
    if let Some(node) = location {
        text += &format!(" {}", node.name);
    }
    if let Some(reason) = &rsc.probe_failure {
        text += &format!(" ({reason}) ");
    }
    text += &in_parentheses(&flags(rsc, location));
    if let Some(description) = description {
        text += &format!(" ({description})");
    }
    if show_nodes && rsc.nodes.len() > 1 {
        let names: Vec<&str> = rsc.nodes.iter().map(|n| n.name.as_str()).collect();
        text += &format!(" [ {} ]", names.join(" "));
    }
    text
}

fn flags(rsc: &Resource, location: Option<&Place>) -> Vec<String> {
    let mut flags = Vec::new();
    if location.is_some_and(|node| node.unclean && !node.online) {
        flags.push("UNCLEAN".to_owned());
    }
    if location.is_some_and(|node| rsc.locked_to.as_ref() == Some(&node.name)) {
        flags.push("LOCKED".to_owned());
    }
    if rsc.pending == Some("Monitoring") {
        flags.push("Monitoring".to_owned());
    }
    if rsc.disabled {
        flags.push("disabled".to_owned());
    } else if rsc.capped {
        flags.push(format!("target-role:{}", rsc.target_role.as_deref().unwrap_or("Unpromoted")));
    }
    if rsc.blocked {
        flags.push("blocked".to_owned());
    } else {
        flags.extend(management_flag(rsc.maintenance, rsc.managed));
    }
    if rsc.failure_ignored {
        flags.push("failure ignored".to_owned());
    }
    flags
}

fn management_flag(maintenance: bool, managed: bool) -> Option<String> {
    let word = if maintenance { "maintenance" } else { "unmanaged" };
    (maintenance || !managed).then(|| word.to_owned())
}

fn in_parentheses(flags: &[String]) -> String {
    if flags.is_empty() { String::new() } else { format!(" ({})", flags.join(", ")) }
}

/// The description in parentheses, if there is one and it is to be shown.
fn description_suffix(description: Option<&String>, show: &Show) -> String {
    let shown = description.filter(|_| show.describes());
    shown.map(|text| format!(" ({text})")).unwrap_or_default()
}

fn group_line(group: &Group, show: &Show) -> Option<Line> {
    if !show.inactive && !group.any_active && !show.brief {
        return None;
    }
    let mut flags = Vec::new();
    if group.inactive > 0 && !show.inactive && !show.brief {
        flags.push(format!("{} inactive", super::count(group.inactive, "member")));
    }
    if group.disabled {
        flags.push("disabled".to_owned());
    }
    flags.extend(management_flag(group.maintenance, group.managed));
    let members = group.members.iter().filter(|member| show.inactive || member.active);
    let members = if show.brief {
        brief::list(group.members.iter(), true)
    } else {
        members.map(|member| line(member, show)).collect()
    };
    let description_suffix = description_suffix(group.description.as_ref(), show);
    Some(Line::heading(
        format!("Resource Group: {}{}{description_suffix}", group.id, in_parentheses(&flags)),
        members,
    ))
}

fn clone_line(clone: &Clone_, show: &Show) -> Line {
    let mut flags = Vec::new();
    for (is_set, word) in
        [(clone.promotable, "promotable"), (clone.unique, "unique"), (clone.disabled, "disabled")]
    {
        if is_set {
            flags.push(word.to_owned());
        }
    }
    flags.extend(management_flag(clone.maintenance, clone.managed));
    let (mut promoted, mut started, mut lines) = (Vec::new(), Vec::new(), Vec::new());
    for instance in &clone.instances {
        match instance.told() {
            _ if show.detail => {}
            Told::InFull => {}
            Told::On { node, promoted: true } => {
                promoted.push(node.as_str());
                continue;
            }
            Told::On { node, promoted: false } => {
                started.push(node.as_str());
                continue;
            }
            Told::Not => continue,
        }
        match instance {
            Instance::Resource(rsc) => lines.push(line(rsc, show)),
            Instance::Group(group) => lines.extend(group_line(group, show)),
        }
    }
    if !show.detail {
        let active = promoted.len() + started.len();
        lines.extend(node_list_line("Promoted", promoted));
        let label = match (clone.promotable, clone.is_capped()) {
            (true, true) => "Unpromoted (target-role)",
            (true, false) => "Unpromoted",
            (false, _) => "Started",
        };
        lines.extend(node_list_line(label, started));
        if show.inactive && !clone.unique && clone.max > active as i32 {
            lines.extend(stopped_lines(clone));
        }
    }
    let description_suffix = description_suffix(clone.description.as_ref(), show);
    let heading =
        format!("Clone Set: {} [{}]{}{description_suffix}", clone.id, clone.child, in_parentheses(&flags));
    Line::heading(heading, lines)
}

/// The nodes on which an instance may run but none does, grouped by reason.
fn stopped_lines(clone: &Clone_) -> Vec<Line> {
    let mut by_label: Vec<(String, Vec<&str>)> = Vec::new();
    for (node, reason) in &clone.stopped_on {
        let label = reason.as_ref().map_or("Stopped".to_owned(), |reason| format!("Stopped ({reason})"));
        match by_label.iter_mut().find(|(existing, _)| *existing == label) {
            Some((_, nodes)) => nodes.push(node),
            None => by_label.push((label, vec![node])),
        }
    }
    by_label.sort_by(|a, b| a.0.cmp(&b.0));
    by_label.into_iter().filter_map(|(label, names)| node_list_line(&label, names)).collect()
}

/// A line such as `Started: [ n1 n2 ]`; `None` without nodes.
fn node_list_line(label: &str, mut nodes: Vec<&str>) -> Option<Line> {
    nodes.sort_by(|a, b| rhapsody_scheduler::config::natural_cmp(a, b));
    (!nodes.is_empty()).then(|| Line::new(format!("{label}: [ {} ]", nodes.join(" "))))
}

fn bundle_line(bundle: &Bundle, show: &Show) -> Line {
    let has_many_replicas = bundle.count > 1;
    // Unlike a clone's flags, these are in separate parentheses.
    let unique = if bundle.unique { " (unique)" } else { "" };
    let flags: Vec<String> = management_flag(bundle.maintenance, bundle.managed).into_iter().collect();
    let name = format!(
        "{} [{}]{unique}{}{}",
        bundle.id,
        bundle.image,
        description_suffix(bundle.description.as_ref(), show),
        in_parentheses(&flags)
    );
    let lines = if show.detail || bundle.is_part {
        let parts = |replica: &Replica| replica.parts().map(|part| line(part, show)).collect();
        let label = |replica: &Replica| {
            if has_many_replicas { format!("Replica[{}]", replica.number) } else { String::new() }
        };
        bundle.replicas.iter().map(|replica| Line::heading(label(replica), parts(replica))).collect()
    } else {
        bundle.replicas.iter().map(|replica| replica_line(replica, show)).collect()
    };
    Line::heading(format!("Container bundle{}: {name}", if has_many_replicas { " set" } else { "" }), lines)
}

/// A replica's line shows the resource inside the container, at the container's location.
fn replica_line(replica: &Replica, show: &Show) -> Line {
    let Some(container) = &replica.container else { return Line::default() };
    let rsc = replica.child.as_ref().unwrap_or(container);
    let mut name = replica.connection.as_ref().unwrap_or(container).id.clone();
    if let Some(address) = &replica.address {
        name += &format!(" ({address})");
    }
    let rsc = Resource { probe_failure: None, ..rsc.clone() };
    Line {
        text: primitive_text(&name, &rsc, container.nodes.first(), !show.no_places, None),
        state: state(&rsc),
        below: None,
    }
}
