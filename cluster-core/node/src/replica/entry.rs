//! What is ordered in a view: every member applies the same entries in the same order.

use super::config::Stamp;
use super::fencings;
use super::status::OpRecord;
use crate::config::CorosyncConf;
use crate::requests::Origin;
use crate::{Incarnation, NodeId};
use rhapsody_protocol::FenceEvent;
use rhapsody_transition::ActionResource;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Entry {
    /// The coordinator wants this done on a node: it is pending from here on, and the node begins
    /// when it gets this.
    Intent(Box<Intent>),
    /// An operation ended.
    Outcome(Box<Outcome>),
    /// Forget history: a whole resource, or one slot.
    Forget {
        node: NodeId,
        resource: String,
        slot: Option<String>,
        transition_key: Option<String>,
    },
    Attribute {
        node: NodeId,
        name: String,
        value: Option<String>,
    },
    /// Attributes of a ticket, or (without any) its end.
    Ticket {
        ticket: String,
        values: Option<BTreeMap<String, Option<String>>>,
    },
    /// Confirmed: nothing of this life is left.
    Fenced {
        node: NodeId,
        incarnation: Incarnation,
    },
    /// What has become of an act of fencing, as its owner tells it.
    FenceEvent {
        key: fencings::Key,
        event: Option<Box<FenceEvent>>,
    },
    /// Somebody has seen which nodes were fenced; without a target: of all.
    FenceHistoryCleaned {
        target: Option<String>,
    },
    /// Everything was stopped there as asked; leave now.
    Dismiss {
        node: NodeId,
    },
    /// This life of a node ends, or has ended, and its resources run on: they are waited for.
    Away {
        node: NodeId,
        incarnation: Incarnation,
        away: bool,
    },
    /// The node said good-bye: its absence is no surprise.
    Left {
        node: NodeId,
        incarnation: Incarnation,
    },
    /// A new configuration, to be put on disk and then acknowledged.
    Prepare {
        stamp: Stamp,
        change: Change,
        /// Who has asked for it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        origin: Option<Origin>,
    },
    /// It counts from here on.
    Commit {
        stamp: Stamp,
    },
    /// It never will (no quorum of disks took it).
    Withdraw {
        stamp: Stamp,
    },
    /// Another corosync.conf is in force.
    #[serde(rename = "Layout")]
    CorosyncConf(Box<CorosyncConf>),
    /// So many votes are expected from here on.
    ExpectedVotes {
        votes: u32,
    },
    /// last_man_standing: only the votes of these count from here on.
    Standing {
        nodes: BTreeSet<NodeId>,
    },
    /// Nobody waits for all nodes any longer, nor for those who may know more.
    StopWaiting,
    /// This member's disk does not take changes (or does again).
    Persisting {
        node: NodeId,
        ok: bool,
    },
}

/// One action for one node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intent {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub resource: ActionResource,
    /// `cancel` ends a recurring operation; everything else is an agent's action.
    pub task: String,
    pub key: String,
    pub interval_ms: u64,
    pub timeout_ms: u64,
    pub params: BTreeMap<String, String>,
    pub transition_key: String,
    pub digest: String,
    /// Written into the history (`notify` and `cancel` are not).
    pub recorded: bool,
    /// Seconds since 1970.
    pub ordered_at: i64,
}

impl Intent {
    /// Since when the resource is to wait for this node, where the stop is for a shutdown.
    pub fn shutdown_lock(&self) -> Option<i64> {
        self.params.get("CRM_meta_shutdown_lock").and_then(|since| since.parse().ok())
    }

    /// The exit code that is expected, from the transition key (`action:transition:rc:uuid`).
    pub fn target_rc(&self) -> i32 {
        self.transition_key.split(':').nth(2).and_then(|rc| rc.parse().ok()).unwrap_or(0)
    }

    /// `start-delay`, or what is left until the next multiple of `interval-origin`.
    pub fn delay_ms(&self) -> u64 {
        self.params.get("CRM_meta_start_delay").and_then(|ms| ms.parse().ok()).unwrap_or(0)
    }

    /// From where to where, where this is a part of a live migration.
    pub fn migration(&self) -> Option<(String, String)> {
        let of = |name: &str| self.params.get(name).cloned();
        let both = of("CRM_meta_migrate_source").zip(of("CRM_meta_migrate_target"));
        // The stop and the start of a migration are told these names, too.
        both.filter(|_| self.task.starts_with("migrate_"))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Outcome {
    pub node: NodeId,
    pub incarnation: Incarnation,
    pub resource: ActionResource,
    pub record: OpRecord,
    /// Not what was expected.
    pub failed: bool,
    pub recorded: bool,
    /// The answer to an intent (not a later result of a recurring operation).
    pub answers: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Patchset format 2, made from the version before.
    Patch(String),
    Whole(String),
}
