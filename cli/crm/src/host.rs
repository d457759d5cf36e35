//! The interface through which crm reaches a cluster. The program that links this crate implements it.

use rhapsody_agents_catalog::Agents;
use rhapsody_cib::Cib;
use std::path::{Path, PathBuf};

/// A scheduler input, stored by the node that was the DC for that transition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Input {
    /// The node that stores the file.
    pub node: String,
    /// The file name, such as `pe-input-1.bz2`.
    pub name: String,
    /// The time of the transition, in milliseconds since 1970.
    pub at_ms: u64,
}

/// A node in corosync.conf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// The name of the node in the cluster.
    pub name: String,
    /// One address for each link.
    pub addresses: Vec<String>,
    /// Whether the node is this machine.
    pub is_here: bool,
}

/// The sbd configuration of the cluster's nodes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sbd {
    /// Node name and watchdog device, for each node that configures one.
    pub watchdogs: Vec<(String, String)>,
    /// The paths of the shared disks. Empty if sbd uses only watchdogs.
    pub disks: Vec<String>,
    /// The timeouts on the first readable disk, named as in `stonith sbd device setup`.
    pub timeouts: Vec<(String, u32)>,
    /// Whether sbd is running, or may be running, on any node.
    pub in_use: bool,
}

/// Access to a cluster, or to a CIB file in its place. Errors are messages for the user.
pub trait Host {
    /// Reads the sbd configuration of all nodes.
    fn sbd(&mut self) -> Result<Sbd, String> {
        Err("sbd needs a live cluster".to_owned())
    }
    /// Returns the reasons to refuse a change that depend on the running cluster, and so cannot be found by checking
    /// the configuration.
    fn objections(&self, _before: &Cib, _after: &Cib) -> Vec<String> {
        Vec::new()
    }
    /// Records that the session may make changes which the guards refuse.
    fn accept_harm(&mut self);
    /// Records that the user forces the changes of this session.
    fn force(&mut self);
    /// Writes a configuration to a file that the user has named.
    fn save(&self, file: &str, text: &str) -> std::io::Result<()>;
    /// Reads the current configuration and status.
    fn read(&mut self) -> Result<Cib, String>;
    /// Replaces the configuration with the result of `change`, which is called again after a concurrent update.
    fn write(&mut self, change: &dyn Fn(&Cib) -> Result<Cib, String>) -> Result<(), String>;
    /// Stops resources that are about to be removed from the configuration, and keeps them stopped for a few seconds.
    fn stop(&mut self, resources: &[&str]) -> Result<(), String>;
    /// Lists the scheduler inputs stored on the cluster's nodes.
    fn inputs(&mut self) -> Result<Vec<Input>, String>;
    /// Fetches the CIB of a scheduler input.
    fn input(&mut self, input: &Input) -> Result<String, String>;
    /// Reads a text file that may be compressed.
    fn unpack(&self, file: &Path) -> Result<String, String>;
    /// Lists the nodes of this machine's cluster. The cluster need not be running.
    fn nodes(&mut self) -> Result<Vec<Node>, String>;
    /// Copies a local file to the same path on other nodes without ssh. Returns the nodes that this has reached.
    fn copy_file(&mut self, _path: &str, _nodes: &[String]) -> Result<Vec<String>, String> {
        Ok(Vec::new())
    }
    /// Returns the name of this machine, which need not be in a cluster.
    fn machine(&self) -> String;
    /// Authorises the host `at`, or the local host if that is `None`, to manage this machine, which it will know by
    /// `name` and `addresses`.
    fn introduce(&mut self, name: &str, addresses: &[String], at: Option<&str>) -> Result<(), String>;
    /// Fetches a node's corosync.conf.
    fn corosync_conf(&mut self, node: &str) -> Result<String, String>;
    /// Returns the catalog of the installed agents.
    fn agents(&self) -> &dyn Agents;
    /// Runs a `rhapsody` command, which prints its own output, and returns its exit code.
    fn command(&mut self, words: &[&str]) -> u8;
    /// Runs a low-level tool such as `crm_mon`, and returns its exit code.
    fn tool(&mut self, name: &str, words: &[&str]) -> u8;
    /// Runs a low-level tool like [`Host::tool`], but prints nothing on success.
    fn quietly(&mut self, name: &str, words: &[&str]) -> u8;
    /// Returns the CIB file that commands act on, or `None` for the live cluster.
    fn file(&self) -> Option<PathBuf>;
    /// Makes later commands act on this CIB file, or on the live cluster if it is `None`.
    fn act_on(&mut self, file: Option<&Path>);
    /// Returns the node name of this machine in its cluster.
    fn local_node(&mut self) -> Result<String, String>;
}
