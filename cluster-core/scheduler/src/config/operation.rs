//! Operations of a resource (Pacemaker Explained, "Resource Operations").

use super::Role;
use rhapsody_xml::Element;
use smol_str::SmolStr;

/// What an agent is asked to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Task {
    Start,
    Stop,
    Monitor,
    Promote,
    Demote,
    MigrateTo,
    MigrateFrom,
    Reload,
    Notify,
    /// One that the scheduler gives no meaning; the element has its name.
    Other,
}

impl Task {
    pub fn parse(name: &str) -> Task {
        match name {
            "start" => Task::Start,
            "stop" => Task::Stop,
            "monitor" => Task::Monitor,
            "promote" => Task::Promote,
            "demote" => Task::Demote,
            "migrate_to" => Task::MigrateTo,
            "migrate_from" => Task::MigrateFrom,
            "reload" | "reload-agent" => Task::Reload,
            "notify" => Task::Notify,
            _ => Task::Other,
        }
    }
}

/// One `<op>`.
#[derive(Debug, Clone)]
pub struct Operation {
    /// `None` for one of an implicit resource.
    pub element: Option<Element>,
    pub name: SmolStr,
    pub interval_ms: u64,
    pub role: Option<Role>,
    pub enabled: bool,
    /// Of an implicit resource only. Ask [`super::Config::operation_meta`] instead.
    pub implicit_timeout_ms: Option<u64>,
}

/// The response to a failure, from the mildest to the most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum OnFail {
    Ignore,
    Demote,
    Restart,
    /// Recover the container that the resource is in.
    RestartContainer,
    /// Of a remote connection: fence its node if that can be done, and connect anew.
    Reconnect,
    /// Recover it on another node.
    Ban,
    Block,
    Stop,
    Standby,
    Fence,
}
