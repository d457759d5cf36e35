//! What well-known resource agents create on a node, for the resources that start after them.

use rhapsody_cib::known_agents::Fact;
use rhapsody_cib::{Values, mounts};
use rhapsody_scheduler::config::Agent;

/// Whether a resource of this agent may have a process. Only a real run proves such a resource on a node.
pub fn has_process(agent: &Agent) -> bool {
    agent.class != "ocf" || !Fact::HasNoProcess.holds_for(&agent.name)
}

/// Whether the agent creates an IP address.
pub fn is_address(agent: &Agent) -> bool {
    Fact::IsAddress.holds_for(&agent.name)
}

/// Whether the agent, or the systemd unit, mounts a file system.
pub(crate) fn is_mount(agent: &Agent) -> bool {
    agent.name == "Filesystem" || agent.name.ends_with(".mount")
}

/// The mount point or symbolic link that a resource creates.
pub fn moving_path(agent: &Agent, parameters: &Values) -> Option<String> {
    let parameter = |name: &str| parameters.get(name).map(|value| value.to_string());
    match agent.name.as_str() {
        "Filesystem" => parameter("directory"),
        "symlink" => parameter("link"),
        unit => mounts::point_of_unit(unit),
    }
}

/// Whether later resources may depend on files, devices or interfaces that this agent creates.
pub(crate) fn may_provide_files(agent: &Agent) -> bool {
    !Fact::ProvidesNothing.holds_for(&agent.name)
}
