//! The events that a simulation reports. Implementations of [`Output`] format them.

use crate::Cluster;
use crate::place::ScoreLine;
use crate::summary::Change;
use rhapsody_xml::Document;

/// Distinguishes the status before the transition from the one after it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum When {
    Before,
    After,
}

/// Formats a simulation, as text or in another form.
pub trait Output {
    /// A remark about the effective time.
    fn remark(&mut self, text: &str);
    fn status(&mut self, when: When, doc: &Document, cluster: &Cluster);
    fn modifications(&mut self, modifications: &[Modification]);
    fn scores(&mut self, lines: &[ScoreLine]);
    fn summary(&mut self, changes: &[Change]);
    fn steps(&mut self, steps: &[Step]);
}

/// Discards the output, for callers that need only the returned result.
impl Output for () {
    fn remark(&mut self, _: &str) {}
    fn status(&mut self, _: When, _: &Document, _: &Cluster) {}
    fn modifications(&mut self, _: &[Modification]) {}
    fn scores(&mut self, _: &[ScoreLine]) {}
    fn summary(&mut self, _: &[Change]) {}
    fn steps(&mut self, _: &[Step]) {}
}

/// A change that was injected before scheduling.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Modification {
    Quorum(String),
    Watchdog(String),
    NodeUp(String),
    NodeDown(String),
    NodeFail(String),
    /// A ticket was granted. The next three variants name a ticket too.
    Grant(String),
    Revoke(String),
    Standby(String),
    Activate(String),
    /// A result was injected; this is the text of its [`OpSpec`](super::OpSpec).
    Operation(String),
    Attribute(InjectedAttribute),
}

/// A fail count or failure time that the simulation has set on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InjectedAttribute {
    pub name: String,
    pub value: String,
    pub node_id: String,
}

/// An event during the simulated transition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Pseudo {
        task: String,
        node: Option<String>,
    },
    Fencing {
        target: String,
        action: String,
    },
    Cluster {
        task: String,
        resource: Option<String>,
        node: String,
    },
    Resource {
        resource: String,
        task: String,
        interval_ms: u64,
        node: String,
    },
    /// The action with this id was made to fail with the exit code `rc`.
    Failed {
        action: u32,
        rc: i32,
    },
    Attribute(InjectedAttribute),
    /// Some action could never fire.
    Incomplete,
}
