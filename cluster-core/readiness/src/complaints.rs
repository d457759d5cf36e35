//! Decides whether a failed validation on a spare node is caused by an address or storage that would move there with
//! the service.

use crate::relations::{is_address, is_mount, moving_path};
use rhapsody_cib::Values;
use rhapsody_scheduler::config::Agent;
use std::path::Path;

/// Agents that provide a block device.
const DEVICES: [&str; 7] = ["LVM", "LVM-activate", "drbd", "iscsi", "crypt", "Raid1", "mdraid"];
/// Shorter parameter values could match any text by chance.
const VALUE_CHARS_MIN: usize = 5;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Explains {
    No,
    /// The resource provides storage, but the complaint names no path that would confirm the connection.
    Perhaps,
    Yes,
}

/// The absolute paths in a message.
pub fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || "\"'`=,;:()[]<>".contains(c));
    // The remainder of a URL after its scheme begins with two slashes.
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
        // For an agent without a known path, such as a site's own storage agent, any parameter may be the path.
        let given = parameters.values().map(|value| value.as_str()).filter(|it| it.len() > 1);
        let places: Vec<&str> = place.as_deref().map_or_else(|| given.collect(), |it| vec![it]);
        paths_in(complaint).any(|path| places.iter().any(|place| Path::new(path).starts_with(place)))
    };
    // The data sets of a ZFS pool can be mounted anywhere.
    let is_possible = name == "ZFS"
        || ((is_mount(earlier) || DEVICES.contains(&name)) && paths_in(complaint).next().is_none());
    match (is_needed, is_possible && !is_address(own)) {
        (true, _) => Explains::Yes,
        (false, true) => Explains::Perhaps,
        (false, false) => Explains::No,
    }
}
