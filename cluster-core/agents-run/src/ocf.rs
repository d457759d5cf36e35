//! The exit codes and environment variables of the OCF resource agent API.

use crate::exec::Command;
use rhapsody_agents_catalog::AgentName;
use std::path::Path;

pub(crate) const SUCCESS: i32 = 0;
pub(crate) const ERR_GENERIC: i32 = 1;
pub(crate) const ERR_UNIMPLEMENTED: i32 = 3;
pub(crate) const ERR_PERM: i32 = 4;
pub(crate) const ERR_INSTALLED: i32 = 5;
pub(crate) const NOT_RUNNING: i32 = 7;

/// The resource id that an agent gets when it is not called for a configured resource.
pub(crate) const PLACEHOLDER_INSTANCE: &str = "validate";

/// Adds the variables that identify the API version, the agent and the resource `instance`.
pub(crate) fn with_environment(
    command: Command,
    agent: &AgentName,
    ocf_root: &Path,
    instance: &str,
) -> Command {
    command
        .env("OCF_ROOT", ocf_root.to_string_lossy())
        .env("OCF_RA_VERSION_MAJOR", "1")
        .env("OCF_RA_VERSION_MINOR", "1")
        .env("OCF_RESOURCE_TYPE", agent.kind.clone())
        .env("OCF_RESOURCE_PROVIDER", agent.provider.clone().unwrap_or_default())
        .env("OCF_RESOURCE_INSTANCE", instance)
        .env("LC_ALL", "C")
}
