//! Arguments and results of the engine's methods.

use rhapsody_reports::core::{ConfigVersion, Event};
use rhapsody_reports::engine::Members;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A CIB, and the key under which results derived from it may be cached.
#[derive(Debug, Clone)]
pub struct Snapshot {
    /// The CIB as XML, including its status section.
    pub cib: Arc<str>,
    /// `None` if the engine cannot determine cheaply whether the CIB has changed.
    pub key: Option<VersionKey>,
}

/// `(admin_epoch, epoch, num_updates)`, and a counter for changes that these three do not reflect.
pub type VersionKey = (u64, u64, u64, u64);

/// A change to the configuration, made from `base`.
#[derive(Debug, Clone)]
pub struct Change {
    /// A patchset in format 2. An empty one only checks that `base` is current.
    pub patch: String,
    /// The version of the configuration from which the patch was made.
    pub base: ConfigVersion,
    /// Applies the change even without quorum.
    pub force: bool,
    /// The author of the change, whose ACLs apply.
    pub user: String,
    /// The user's groups, for ACLs that name groups.
    pub groups: Vec<String>,
}

/// A stream of events. It ends when the engine stops or the reader falls behind; the reader should then subscribe
/// again from the last event number.
pub type Subscription = tokio::sync::mpsc::Receiver<Event>;
/// The capacity of the channel behind a [`Subscription`].
pub(crate) const SUBSCRIPTION_CAPACITY: usize = 16;

/// The resource and node that a cleanup or refresh applies to; `None` means all.
#[derive(Debug, Clone, Default)]
pub struct Scope {
    pub resource: Option<String>,
    pub node: Option<String>,
    /// Excludes the rest of the group or clone that contains the resource.
    pub strict: bool,
}

/// A change of a transient node attribute.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AttributeUpdate {
    /// `None` means the local node.
    pub node: Option<String>,
    pub name: String,
    /// `None` deletes the attribute.
    pub value: Option<String>,
    /// The delay before the value is written to the CIB. [`rhapsody_reports::core::PRIVATE`] keeps it out of the CIB.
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
    /// The node at the other end.
    pub node: String,
    /// The link's number in corosync.conf.
    pub link: u8,
    pub up: bool,
}

impl LinkState {
    /// The links from the local node to all other nodes.
    pub(crate) fn to_peers(members: &Members) -> Vec<LinkState> {
        let peers = members.members.iter().filter(|member| member.name != members.local);
        peers
            .flat_map(|peer| {
                let links = peer.link_numbers.iter().zip(&peer.links);
                links.map(|(link, up)| LinkState { node: peer.name.clone(), link: *link, up: *up })
            })
            .collect()
    }
}

/// Whether a stopped engine has left resources running.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Leftovers {
    /// No resources are known to be running.
    None,
    /// The engine shut down cleanly, and left unmanaged resources running.
    Unmanaged,
    /// The engine exited before it had stopped its resources.
    Interrupted,
}
