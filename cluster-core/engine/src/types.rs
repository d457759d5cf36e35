//! Arguments and results of the engine's methods.

use rhapsody_api::core::{ConfigVersion, Event};
use std::collections::BTreeMap;
use std::sync::Arc;

/// A CIB, and the key under which results derived from it may be cached.
#[derive(Debug, Clone)]
pub struct Snapshot {
    pub cib: Arc<str>,
    /// `None`: the engine cannot tell cheaply whether it has changed.
    pub key: Option<VersionKey>,
}

/// (admin_epoch, epoch, num_updates), and a number that moves with changes which these do not count.
pub type VersionKey = (u64, u64, u64, u64);

/// A change to the configuration, made from `base`.
#[derive(Debug, Clone)]
pub struct Change {
    /// Patchset, format 2. An empty one only checks that `base` is current.
    pub patch: String,
    pub base: ConfigVersion,
    /// Also without quorum.
    pub force: bool,
    pub user: String,
    /// For ACLs that name them.
    pub groups: Vec<String>,
}

/// Ends when the engine stops or the reader falls behind; subscribe again from the last number then.
pub type Subscription = tokio::sync::mpsc::Receiver<Event>;

/// What a cleanup or refresh applies to; `None` means all.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub resource: Option<String>,
    pub node: Option<String>,
    /// Not also the group or clone that contains the resource.
    pub strict: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttributeUpdate {
    /// `None`: this node.
    pub node: Option<String>,
    pub name: String,
    /// `None` deletes it.
    pub value: Option<String>,
    /// [`rhapsody_api::core::PRIVATE`] keeps it out of the CIB.
    pub dampen_ms: Option<u64>,
}

/// Attributes of a ticket; `None` deletes one.
pub type TicketValues = BTreeMap<String, Option<String>>;

/// This node's cluster traffic since the engine started.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LinkStatistics {
    pub links: Vec<LinkState>,
    pub sent_packets: u64,
    pub received_packets: u64,
    pub send_errors: u64,
}

/// One link to one other node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinkState {
    pub node: String,
    /// Its number in corosync.conf.
    pub link: u8,
    pub up: bool,
}

impl LinkState {
    pub(crate) fn all(members: &crate::Members) -> Vec<LinkState> {
        let peers = members.members.iter().filter(|member| member.name != members.local);
        peers
            .flat_map(|peer| {
                let links = peer.link_numbers.iter().zip(&peer.links);
                links.map(|(link, up)| LinkState { node: peer.name.clone(), link: *link, up: *up })
            })
            .collect()
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leftovers {
    None,
    /// It stopped in order, and did not touch unmanaged resources.
    Unmanaged,
    /// It ended before it had stopped its resources.
    Interrupted,
}
