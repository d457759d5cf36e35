//! The whole CIB of a moment, taken on the node's loop and written elsewhere: with many nodes and
//! resources the writing takes longer than the loop may stand still.

use super::render::{self, Reader};
use super::status::Status;
use crate::{Bug, Cib, Node, NodeId};
use std::collections::BTreeMap;

/// What the whole CIB is made of: configuration, status, and the attributes of the root that tools
/// read.
#[derive(Debug, Clone)]
pub struct Picture {
    pub(crate) configuration: Cib,
    /// Of the configuration.
    pub(crate) digest: String,
    pub(crate) status: Status,
    pub(crate) names: BTreeMap<NodeId, String>,
    pub(crate) updates: u64,
    pub(crate) quorate: bool,
    pub(crate) dc: Option<NodeId>,
    pub(crate) reader: Reader,
    pub(crate) bug: Option<Bug>,
}

impl Picture {
    /// Both are made of the same: far quicker to know than whether they are written alike.
    pub fn is_like(&self, other: &Picture) -> bool {
        (&self.digest, &self.status, &self.names, self.updates, self.quorate, self.dc)
            == (&other.digest, &other.status, &other.names, other.updates, other.quorate, other.dc)
    }

    pub fn write(self) -> Cib {
        let mut cib = self.configuration;
        render::status(&mut cib, &self.status, &self.names, self.reader);
        if let Some(bug) = self.bug {
            bug.spoil_history(&mut cib);
        }
        let mut version = cib.version();
        version.num_updates = self.updates;
        cib.set_version(version);
        let root = cib.root();
        cib.set_attr(root, "have-quorum", if self.quorate { "1" } else { "0" });
        match self.dc {
            Some(dc) => cib.set_attr(root, "dc-uuid", &dc.to_string()),
            None => {
                cib.remove_attr(root, "dc-uuid");
            }
        }
        cib
    }
}

impl Node {
    /// The document as this node has it now.
    pub(crate) fn picture_for(&self, reader: Reader) -> Picture {
        Picture {
            configuration: self.replica.held.cib.clone(),
            digest: self.replica.held.stamp.digest.clone(),
            status: self.replica.status.clone(),
            names: self.names.clone(),
            updates: self.replica.updates,
            quorate: self.quorate(),
            dc: self.view().map(|view| view.dc),
            reader,
            bug: None,
        }
    }

    /// The document as tools see it.
    pub fn picture(&self) -> Picture {
        self.picture_for(Reader::Tools)
    }

    /// As long as this stays, [`Node::picture`] does: the version, and what counts the changes that
    /// no entry makes (a view, a lost quorum, a peer that leaves). The lowest bit: there is no view.
    pub fn cib_key(&self) -> (u64, u64, u64, u64) {
        let (admin_epoch, epoch) = self.replica.held.stamp.version();
        let others = self.counters.views_installed + self.counters.events;
        (admin_epoch, epoch, self.replica.updates, 2 * others + u64::from(self.view().is_none()))
    }
}
