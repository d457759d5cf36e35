//! Decides whether `validate-all` fails on a spare node only because an address or storage is missing there, which
//! would move to that node together with the service.

use crate::agents::{is_address, is_mount, moving_path};
use rhapsody_cib::Values;
use rhapsody_scheduler::config::Agent;
use std::path::Path;

/// The agents that create a device below `/dev`.
const BLOCK_DEVICE_AGENTS: [&str; 7] = ["LVM", "LVM-activate", "drbd", "iscsi", "crypt", "Raid1", "mdraid"];
/// The prefix of agents that create a network interface, such as `iface-vlan` and `iface-bridge`.
const INTERFACE_AGENT_PREFIX: &str = "iface-";
/// Shorter parameter values could match any text by chance.
const VALUE_CHARS_MIN: usize = 5;

/// Whether an inactive resource explains the validation error of another, from the least to the most certain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Explains {
    /// Nothing connects the error with the resource.
    No,
    /// The resource provides storage, but the error names no path that would confirm the connection.
    Perhaps,
    /// The error concerns an address, interface or path that the resource provides.
    Yes,
}

/// The absolute paths in a message.
pub fn paths_in(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| c.is_whitespace() || "\"'`=,;:()[]<>".contains(c));
    // The remainder of a URL after its scheme begins with two slashes.
    words
        .filter(|word| word.starts_with('/') && !word.starts_with("//"))
        .map(|path| path.trim_end_matches(['.', '!']))
}

/// Whether the absence of a resource that starts earlier, with the agent `provider` and these `parameters`, explains
/// the `error` that the validation of the agent `failed` has printed.
pub fn explains(provider: &Agent, parameters: &Values, failed: &Agent, error: &str) -> Explains {
    if is_address(failed) {
        // An IP address needs its network interface, and no storage.
        let creates_interface = provider.name.starts_with(INTERFACE_AGENT_PREFIX);
        return if creates_interface { Explains::Yes } else { Explains::No };
    }
    let is_mentioned = if is_address(provider) {
        mentions_address(error, parameters)
    } else {
        mentions_provided_path(error, provider, parameters)
    };
    if is_mentioned {
        Explains::Yes
    } else if may_concern_storage(error, provider) {
        Explains::Perhaps
    } else {
        Explains::No
    }
}

/// Whether the error speaks of an address in general, or quotes a parameter of the address resource.
fn mentions_address(error: &str, parameters: &Values) -> bool {
    let is_quoted = |value: &str| value.len() >= VALUE_CHARS_MIN && error.contains(value);
    error.contains("address") || parameters.values().any(|value| is_quoted(value.as_str()))
}

/// Whether the error names a path at or below one that `provider` creates.
fn mentions_provided_path(error: &str, provider: &Agent, parameters: &Values) -> bool {
    let device_directory = provides_block_device(provider).then(|| "/dev".to_owned());
    let known_path = moving_path(provider, parameters).or(device_directory);
    let prefixes: Vec<&str> = match known_path.as_deref() {
        Some(path) => vec![path],
        // For an unknown agent, such as a site's own storage agent, any parameter may be the path. A value of `/`
        // would match every path.
        None => parameters.values().map(|value| value.as_str()).filter(|value| value.len() > 1).collect(),
    };
    paths_in(error).any(|path| prefixes.iter().any(|prefix| Path::new(path).starts_with(prefix)))
}

/// Whether `provider` provides storage, and no path in the error rules that storage out as the cause.
fn may_concern_storage(error: &str, provider: &Agent) -> bool {
    // The data sets of a ZFS pool can be mounted anywhere.
    provider.name == "ZFS"
        || ((is_mount(provider) || provides_block_device(provider)) && paths_in(error).next().is_none())
}

fn provides_block_device(agent: &Agent) -> bool {
    BLOCK_DEVICE_AGENTS.contains(&agent.name.as_str())
}
