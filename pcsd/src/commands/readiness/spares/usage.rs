//! What a running service uses, as it travels between nodes. It has names and digests, and no contents.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    pub node: String,
    /// A digest. Rules can give each node other parameters.
    pub parameters: String,
    /// Its processes were not found, or it uses something that cannot be compared.
    pub is_partial: bool,
    /// Each comes after the file that names it.
    pub paths: Vec<PathUse>,
    /// Mount points that the cluster does not manage.
    pub mounts: BTreeSet<String>,
    pub users: Vec<Account>,
    pub ports: Vec<Port>,
    /// The TCP ports on the loopback address to which it is connected, with the server's name.
    pub servers: BTreeMap<u16, String>,
    /// With their versions.
    pub packages: BTreeMap<String, String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Kind {
    File,
    Program,
    Library,
    Directory,
    Device,
    Socket,
}

/// What it means if a spare lacks a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Need {
    /// The start may make it.
    Doubt,
    Warning,
    Loss,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct PathUse {
    pub path: String,
    pub kind: Kind,
    pub need: Need,
    /// A spare with another version of that file may use another path.
    pub named_by: Option<String>,
    pub owner: String,
    pub mode: u32,
    pub bytes: u64,
    /// A directory on a file system that takes new files.
    pub is_writable: bool,
    /// See [`Masks::digests`](super::files::Masks::digests). Empty if the contents are not compared.
    pub digests: Vec<String>,
    /// Of a directory with configuration files.
    pub entries: Option<Vec<String>>,
}

#[derive(Serialize, Deserialize)]
pub struct Account {
    pub name: String,
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<String>,
}

#[derive(PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    pub is_tcp: bool,
    pub address: IpAddr,
    pub number: u16,
    /// The addresses on which other programs have the same port on the active node, and so do no harm.
    pub beside: Vec<IpAddr>,
    /// The firewall of the active node seems to close it too.
    pub is_closed: bool,
}

impl std::fmt::Display for Port {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} port {}", if self.is_tcp { "TCP" } else { "UDP" }, self.number)
    }
}
