//! The meaning of one node's keepalived.conf, as far as a cluster can express it.

use std::collections::BTreeMap;
use std::net::IpAddr;

/// The weight of a check whose failure bans the addresses from the node, instead of changing the node's priority.
pub const BAN_WEIGHT: i64 = 0;

/// The prefix lengths of a network that consists of a single address.
pub const IPV4_HOST_PREFIX: u8 = 32;
pub const IPV6_HOST_PREFIX: u8 = 128;

/// The parameters of a resource agent.
pub type Parameters = BTreeMap<&'static str, String>;

pub struct Node {
    pub name: String,
    pub groups: Vec<Group>,
}

/// A sync group, or an instance that is in none.
#[derive(Default)]
pub struct Group {
    pub name: String,
    /// `FILE:LINE` of the section, for messages.
    pub location: String,
    pub priority: i64,
    /// Whether the node takes the addresses over from a node with a lower priority.
    pub preempts: bool,
    pub addresses: Vec<Address>,
    pub tracked: Vec<Tracked>,
    /// The parameters of each `ocf:rhapsody:Hook`, in the order in which the hooks start.
    pub hooks: Vec<Parameters>,
    /// Likewise for the hooks that run when a node starts as a backup.
    pub backup_hooks: Vec<Parameters>,
}

pub struct Address {
    pub ip: IpAddr,
    pub prefix: u8,
    pub interface: Option<String>,
    /// The part of the address's label after the colon.
    pub label: Option<String>,
}

/// A check with its effect on a group.
#[derive(Clone)]
pub struct Tracked {
    pub check: Check,
    /// A positive weight is added to the priority while the check passes, and a negative one while it fails. See also
    /// [`BAN_WEIGHT`].
    pub weight: i64,
}

/// A tracked script or interface.
#[derive(Clone, PartialEq)]
pub struct Check {
    pub name: String,
    pub interval: String,
    /// The parameters of `ocf:rhapsody:NodeCheck`.
    pub parameters: Parameters,
}
