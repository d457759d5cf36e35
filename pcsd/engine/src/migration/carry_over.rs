//! The state that a switch hands to the new engine: the configuration, transient attributes, tickets and systemd
//! units. The "saved CIB" is the copy, with its status, that pcsd stores at the start of the switch.

use super::set_maintenance;
use crate::{AttributeUpdate, TicketValues, node_state, resources};
use rhapsody_cib::{Cib, Element, Version, nvpair};
use std::collections::BTreeSet;

/// Attributes that begin with `#` are private to an engine. These are carried over nevertheless, because unfencing
/// would otherwise restart every resource.
const UNFENCING_ATTRIBUTES: [&str; 3] = ["#node-unfenced", "#digests-all", "#digests-secure"];
/// These attributes describe a node's state under the old engine only.
const LIFECYCLE_ATTRIBUTES: [&str; 3] = [node_state::SHUTDOWN, "terminate", "probe_complete"];
/// The prefixes of the attributes that the new engine may write while it probes the resources.
const PROBE_ATTRIBUTE_PREFIXES: [&str; 3] = ["master-", "fail-count-", "#"];
/// A resource's `type` that has none of these suffixes names a systemd service.
const UNIT_SUFFIXES: [&str; 6] = [".service", ".socket", ".mount", ".timer", ".path", ".target"];

/// The CIB from which the new engine starts: without the status, the DC, the quorum and the count of status updates.
pub fn without_status(mut cib: Cib) -> Cib {
    let (root, status) = (cib.root(), cib.status_mut());
    cib.clear(status);
    cib.remove_attr(root, "dc-uuid");
    cib.remove_attr(root, "have-quorum");
    cib.set_version(Version { num_updates: 0, ..cib.version() });
    cib
}

/// Replaces the configuration of a saved CIB with that of `stored`, a CIB from a node's disk, if the latter is newer.
/// The result then keeps the saved status, and is in maintenance mode.
pub fn adopt_if_newer(saved: &mut Cib, mut stored: Cib) {
    if stored.version().base() <= saved.version().base() {
        return;
    }
    let (root, stored_status) = (stored.root(), stored.status_mut());
    if let Some(saved_status) = saved.status() {
        stored.remove(stored_status);
        stored.copy_from(root, usize::MAX, saved, saved_status);
    }
    set_maintenance(&mut stored, Some("true"));
    *saved = stored;
}

/// Whether a transient attribute is carried over to the new engine.
pub(super) fn is_carried_over(name: &str) -> bool {
    UNFENCING_ATTRIBUTES.contains(&name) || !(name.starts_with('#') || LIFECYCLE_ATTRIBUTES.contains(&name))
}

/// The online nodes' transient attributes that are carried over, including fail counts and promotion scores.
pub fn attributes(cib: &Cib) -> Vec<AttributeUpdate> {
    let mut updates = Vec::new();
    for (node, state) in node_state::all(cib).filter(|(_, state)| node_state::is_online(cib, *state)) {
        for (name, value) in node_state::attributes(cib, state).filter(|(name, _)| is_carried_over(name)) {
            updates.push(AttributeUpdate {
                node: Some(node.to_owned()),
                name: name.to_owned(),
                value: Some(value.to_owned()),
                dampen_ms: None,
            });
        }
    }
    updates
}

/// The saved transient attributes that must be set again under the new engine, whose CIB is `current`.
///
/// An attribute that `current` has already is left out, because it was set after the save. The exceptions are promotion
/// scores, fail counts and private attributes. The new engine's first probes may have written those, so their saved
/// values are restored in any case.
pub fn attributes_to_restore(saved: &Cib, current: &Cib) -> Vec<AttributeUpdate> {
    let set_since: BTreeSet<_> = attributes(current)
        .into_iter()
        .filter(|update| !PROBE_ATTRIBUTE_PREFIXES.iter().any(|prefix| update.name.starts_with(prefix)))
        .map(|update| (update.node, update.name))
        .collect();
    let mut updates = attributes(saved);
    updates.retain(|update| !set_since.contains(&(update.node.clone(), update.name.clone())));
    updates
}

/// Sets a transient attribute in a saved CIB. Does nothing if the CIB has no `node_state` for the node.
pub fn set_attribute(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let Some(state) = cib.node_state(node) else { return };
    let transient = nvpair::block_mut(cib, state, "transient_attributes");
    let set = nvpair::block_mut(cib, transient, "instance_attributes");
    nvpair::set(cib, set, name, value);
}

/// Removes a node's transient attributes and the tickets from a saved CIB.
pub fn forget_status(cib: &mut Cib, node: &str) {
    let attributes = cib.node_state(node).and_then(|state| cib.child(state, "transient_attributes"));
    for section in [attributes, tickets_section(cib)].into_iter().flatten() {
        cib.remove(section);
    }
}

/// The id and attributes of each ticket in the status section.
pub fn tickets(cib: &Cib) -> Vec<(String, TicketValues)> {
    let Some(section) = tickets_section(cib) else { return Vec::new() };
    cib.children(section)
        .filter_map(|state| Some((cib.attr(state, "id")?.to_owned(), ticket_values(cib, state))))
        .collect()
}

/// Updates the tickets of a saved CIB with the states that the nodes saw later. If the nodes disagree, a revocation
/// wins, because another site may hold the ticket by now.
pub fn update_tickets(cib: &mut Cib, mut seen: Vec<(String, TicketValues)>) {
    // Revocations are sorted last, so they overwrite grants.
    seen.sort_by_key(|(_, values)| !is_granted(values));
    let status = cib.status_mut();
    for (id, values) in seen {
        let state = ticket_state_mut(cib, status, &id);
        for (name, value) in &values {
            if let Some(value) = value {
                cib.set_attr(state, name, value);
            }
        }
    }
}

fn tickets_section(cib: &Cib) -> Option<Element> {
    cib.child(cib.status()?, "tickets")
}

fn ticket_values(cib: &Cib, state: Element) -> TicketValues {
    cib.attrs(state)
        .filter(|(name, _)| *name != "id")
        .map(|(name, value)| (name.to_owned(), Some(value.to_owned())))
        .collect()
}

fn is_granted(values: &TicketValues) -> bool {
    values.get("granted").is_some_and(|value| value.as_deref() == Some("true"))
}

/// The `ticket_state` element of a ticket, which is created if it is missing.
fn ticket_state_mut(cib: &mut Cib, status: Element, id: &str) -> Element {
    let section = cib.child(status, "tickets").unwrap_or_else(|| cib.append(status, "tickets"));
    let existing = cib.children(section).find(|state| cib.attr(*state, "id") == Some(id));
    let state = existing.unwrap_or_else(|| cib.append(section, "ticket_state"));
    cib.set_attr(state, "id", id);
    state
}

/// The full names of the systemd units that resources may stand for.
pub fn units(cib: &Cib) -> Vec<String> {
    resources::elements(cib)
        .filter(|element| matches!(cib.attr(*element, "class"), Some("systemd" | "service")))
        .filter_map(|resource| cib.attr(resource, "type"))
        // A path is not the name of a unit.
        .filter(|name| !name.contains('/'))
        .map(full_unit_name)
        .collect()
}

fn full_unit_name(name: &str) -> String {
    let has_suffix = UNIT_SUFFIXES.iter().any(|suffix| name.ends_with(suffix));
    if has_suffix { name.to_owned() } else { format!("{name}.service") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::test_cib;

    #[test]
    fn an_engines_private_attributes_are_not_carried_over() {
        let pairs = ["fail-count-a#start_0", "shutdown", "#feature-set", "#node-unfenced"]
            .map(|name| format!("<nvpair name='{name}' value='1'/>"))
            .concat();
        let state = format!(
            "<node_state uname='n1' in_ccm='true' crmd='online'>
               <transient_attributes>{pairs}</transient_attributes>
             </node_state>"
        );
        let names: Vec<String> =
            attributes(&test_cib("", &state)).into_iter().map(|update| update.name).collect();
        assert_eq!(names, ["fail-count-a#start_0", "#node-unfenced"]);
    }

    #[test]
    fn a_ticket_that_was_revoked_later_stays_revoked() {
        let granted = test_cib("", "<tickets><ticket_state id='t' granted='true'/></tickets>");
        let revoked = test_cib("", "<tickets><ticket_state id='t' granted='false'/></tickets>");
        let mut saved = granted.clone();
        update_tickets(&mut saved, [tickets(&revoked), tickets(&granted)].concat());
        assert_eq!(tickets(&saved), tickets(&revoked));
    }
}
