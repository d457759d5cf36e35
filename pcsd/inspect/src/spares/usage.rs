//! The description of a running service's needs that nodes exchange. It has names and digests, but no file contents.

use crate::network::Protocol;
use rhapsody_reports::conditions::Condition;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The things that one service uses on its active node.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Usage {
    /// The active node.
    pub node: String,
    /// A digest of the parameters. Rules can give each node different ones.
    pub parameters: String,
    /// True if it uses something that cannot be compared.
    pub is_partial: bool,
    /// The paths in use. Each comes after the file that names it.
    pub paths: Vec<PathUse>,
    /// The mount points of network or cluster file systems that the cluster does not manage.
    pub mounts: BTreeSet<String>,
    /// The accounts under which the processes run, except root.
    pub users: Vec<Account>,
    /// The ports on which the service listens.
    pub ports: Vec<Port>,
    /// The TCP ports on the loopback address to which the service is connected, with the server's name.
    pub servers: BTreeMap<u16, String>,
    /// The version of each package that the service uses.
    pub packages: BTreeMap<String, String>,
    pub has_default_route: bool,
    /// The directories that systemd creates for the unit.
    pub directories: Vec<String>,
    /// All files and accounts of the run.
    pub inputs: BTreeMap<String, Input>,
    /// The findings about the active node that leave no spare proven.
    pub doubts: Vec<Condition>,
    /// Its other findings.
    pub warnings: Vec<Condition>,
    /// Further inputs, which need not exist.
    #[serde(skip)]
    pub further_files: BTreeSet<String>,
    /// The programs that its processes run.
    #[serde(skip)]
    pub programs: BTreeSet<String>,
    /// A program or library that has been removed or replaced under the running service.
    #[serde(skip)]
    pub deleted: Option<String>,
}

/// The state of a file or an account on the active node.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Input {
    /// It is the same on a node where contents and permissions are the same.
    pub state: String,
    /// The time since its last change, which other nodes can use whatever their clocks say.
    pub age_ms: Option<i64>,
    /// The digests of the contents, unless they may differ between nodes or a [`PathUse`] has them.
    pub digests: Vec<String>,
}

/// The kind of object that a path refers to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum PathKind {
    File,
    Program,
    Library,
    Directory,
    Device,
    /// The Unix socket of a server that the cluster does not run.
    Socket,
}

/// The severity of a path that a spare lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Need {
    /// The service may create the path at its start.
    Doubt,
    /// The start may fail without the path.
    Warning,
    /// The start fails without the path.
    Loss,
}

/// A path that the service uses, as it is on the active node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct PathUse {
    pub path: String,
    pub kind: PathKind,
    pub need: Need,
    /// The file that names this path. A spare with another version of that file may use another path.
    pub named_by: Option<String>,
    pub owner: String,
    /// The permission bits.
    pub mode: u32,
    /// The size.
    pub bytes: u64,
    /// True for a directory on a file system where files can be created.
    pub is_writable: bool,
    /// See [`Masks::digests`](crate::masks::Masks::digests). Empty if the contents are not compared.
    pub digests: Vec<String>,
    /// The file names, if this is a directory with configuration files.
    pub entries: Option<Vec<String>>,
    /// The path with its links resolved.
    #[serde(default)]
    pub target: String,
    /// True if nothing names the path, and it was only seen in a process. Another release may use another one.
    #[serde(default)]
    pub is_seen: bool,
    /// The first files below it, if this is a directory whose contents the service hands out, such as a web site.
    #[serde(default)]
    pub contents: Vec<String>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Account {
    pub name: String,
    pub uid: u32,
    pub gid: u32,
    pub groups: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Port {
    /// False for UDP.
    pub is_tcp: bool,
    /// The address on which the service listens.
    pub address: IpAddr,
    pub number: u16,
    /// The addresses on which other programs use the same port on the active node. They are known not to conflict.
    pub beside: Vec<IpAddr>,
    /// True if the firewall of the active node seems to close the port too.
    pub is_closed: bool,
}

impl Port {
    pub fn protocol(&self) -> Protocol {
        if self.is_tcp { Protocol::Tcp } else { Protocol::Udp }
    }
}

impl std::fmt::Display for Port {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} port {}", if self.is_tcp { "TCP" } else { "UDP" }, self.number)
    }
}

/// The usage of each service, by its id.
pub type Usages = BTreeMap<String, Usage>;
