//! What the language acts on; the program that links it says how.

use rhapsody_agents_catalog::Agents;
use rhapsody_cib::Cib;
use std::path::{Path, PathBuf};

/// What a transition was made from, as the node keeps it that was the coordinator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    pub node: String,
    /// `pe-input-1.bz2`
    pub name: String,
    /// Since 1970.
    pub at_ms: u64,
}

/// A node as corosync.conf has it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    /// One of each link.
    pub addresses: Vec<String>,
    /// This machine.
    pub is_here: bool,
}

/// sbd as the nodes have it configured.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sbd {
    /// Node and device, where one is named.
    pub watchdogs: Vec<(String, String)>,
    pub disks: Vec<String>,
    /// Those of the first readable disk, by their names in `stonith sbd device setup`.
    pub timeouts: Vec<(String, u32)>,
    /// Some node runs it, or may.
    pub in_use: bool,
}

pub trait Host {
    fn sbd(&mut self) -> Result<Sbd, String> {
        Err("sbd needs a live cluster".to_owned())
    }
    /// Why this change would harm the cluster, beyond what its configuration shows.
    fn objections(&self, _before: &Cib, _after: &Cib) -> Vec<String> {
        Vec::new()
    }
    /// The configuration and status as they are now.
    fn read(&mut self) -> Result<Cib, String>;
    /// Makes of the configuration what `change` makes of it; that is asked again when somebody else is faster.
    fn write(&mut self, change: &dyn Fn(&Cib) -> Result<Cib, String>) -> Result<(), String>;
    /// Has the cluster stop resources that are about to leave the configuration, and keeps them stopped for a
    /// few seconds.
    fn stop(&mut self, resources: &[&str]) -> Result<(), String>;
    /// The inputs of transitions that the nodes of the cluster keep.
    fn inputs(&mut self) -> Result<Vec<Input>, String>;
    /// The CIB of one of them.
    fn input(&mut self, input: &Input) -> Result<String, String>;
    /// The text of a file that may be compressed.
    fn unpack(&self, file: &Path) -> Result<String, String>;
    /// The nodes of the cluster that this machine is in, whether it runs or not.
    fn nodes(&mut self) -> Result<Vec<Node>, String>;
    /// The name of this machine, whether it is in a cluster or not.
    fn machine(&self) -> String;
    /// Lets the host `at`, or this one, act on this machine.
    fn introduce(&mut self, name: &str, addresses: &[String], at: Option<&str>) -> Result<(), String>;
    /// corosync.conf as a node has it.
    fn corosync_conf(&mut self, node: &str) -> Result<String, String>;
    fn agents(&self) -> &dyn Agents;
    /// Runs a command of the program itself, which speaks for itself; its exit code.
    fn command(&mut self, words: &[&str]) -> u8;
    /// The same for a low-level tool such as `crm_mon`.
    fn tool(&mut self, name: &str, words: &[&str]) -> u8;
    /// The same, without what it says when all is well.
    fn quietly(&mut self, name: &str, words: &[&str]) -> u8;
    /// The file that stands for the cluster, if one does.
    fn file(&self) -> Option<PathBuf>;
    /// From now on all commands act on this file, or on the cluster again.
    fn act_on(&mut self, file: Option<&Path>);
    /// The name of this machine in the cluster.
    fn local_node(&mut self) -> Result<String, String>;
}
