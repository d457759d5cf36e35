//! Reads the `node_state` elements of a CIB, without the cost of a full status.

use rhapsody_cib::{Cib, Element};

/// The transient attribute with which a node announces its shutdown.
pub(crate) const SHUTDOWN: &str = "shutdown";

/// All `node_state` elements, each with its node's name.
pub fn all(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
    states.filter_map(|state| Some((cib.attr(state, "uname")?, state)))
}

/// The name of the DC, if it is online.
pub fn dc(cib: &Cib) -> Option<&str> {
    let id = cib.attr(cib.root(), "dc-uuid")?;
    all(cib)
        .find(|(_, state)| cib.attr(*state, "id") == Some(id) && is_online(cib, *state))
        .map(|(name, _)| name)
}

/// Whether the node is a cluster member (`in_ccm`) and its controller is running (`crmd`).
pub fn is_online(cib: &Cib, state: Element) -> bool {
    // Newer Pacemaker versions write a timestamp instead of a boolean.
    let is_true =
        |text: &str| matches!(text, "true" | "online") || text.parse::<u64>().is_ok_and(|time| time > 0);
    ["in_ccm", "crmd"].iter().all(|name| cib.attr(state, name).is_some_and(is_true))
}

/// The node's transient attributes, as names and values.
pub fn attributes(cib: &Cib, state: Element) -> impl Iterator<Item = (&str, &str)> {
    let pairs =
        cib.children_named(state, "transient_attributes").flat_map(|section| cib.descendants(section));
    pairs.filter_map(|pair| cib.attr(pair, "name").zip(cib.attr(pair, "value")))
}

/// Whether a transient attribute means that its node is shutting down. The value 0 withdraws the announcement.
pub(crate) fn announces_shutdown(name: &str, value: &str) -> bool {
    name == SHUTDOWN && value != "0"
}

/// Whether the partition has no quorum, and `no-quorum-policy` is not `ignore`.
pub fn lacks_quorum(cib: &Cib) -> bool {
    cib.attr(cib.root(), "have-quorum").and_then(rhapsody_cib::boolean::parse) == Some(false)
        && cib.property("no-quorum-policy") != Some("ignore")
}
