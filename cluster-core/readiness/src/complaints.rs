//! Whether a failed validation on a spare is about an address or storage that moves along with the service.

use crate::relations::{is_address, is_mount, moving_path};
use rhapsody_cib::Values;
use rhapsody_scheduler::config::Agent;
use std::path::Path;

/// Agents that bring a block device.
const DEVICES: [&str; 7] = ["LVM", "LVM-activate", "drbd", "iscsi", "crypt", "Raid1", "mdraid"];
/// Shorter values of parameters occur in any text.
const VALUE_CHARS_MIN: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Explains {
    No,
    /// It brings storage, and the complaint does not say where the agent has looked.
    Perhaps,
    Yes,
}

/// The absolute paths in a message.
pub fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || "\"'`=,;:()[]<>".contains(c));
    // What is left of a URL begins with two slashes.
    words
        .filter(|word| word.starts_with('/') && !word.starts_with("//"))
        .map(|it| it.trim_end_matches(['.', '!']))
}

/// Whether the absence of an earlier resource, with this agent and these parameters, explains the complaint of `own`.
pub fn explains(earlier: &Agent, parameters: &Values, own: &Agent, complaint: &str) -> Explains {
    let name = earlier.name.as_str();
    let place = moving_path(earlier, parameters).or(DEVICES.contains(&name).then(|| "/dev".to_owned()));
    let is_named = |value: &str| value.len() >= VALUE_CHARS_MIN && complaint.contains(value);
    let is_needed = if is_address(own) {
        name.starts_with("iface-")
    } else if is_address(earlier) {
        complaint.contains("address") || parameters.values().any(|value| is_named(value.as_str()))
    } else {
        // Agents without a known place, such as a site's own for storage, name theirs in a parameter.
        let given = parameters.values().map(|value| value.as_str()).filter(|it| it.len() > 1);
        let places: Vec<&str> = place.as_deref().map_or_else(|| given.collect(), |it| vec![it]);
        paths_in(complaint).any(|path| places.iter().any(|place| Path::new(path).starts_with(place)))
    };
    // The data sets of a ZFS pool are mounted anywhere.
    let is_open = name == "ZFS"
        || ((is_mount(earlier) || DEVICES.contains(&name)) && paths_in(complaint).next().is_none());
    match (is_needed, is_open && !is_address(own)) {
        (true, _) => Explains::Yes,
        (false, true) => Explains::Perhaps,
        (false, false) => Explains::No,
    }
}
