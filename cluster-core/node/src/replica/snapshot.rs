//! A snapshot of the CIB. It is cheap to take, and is rendered off the event loop because that is slow.

use super::render::{self, Reader};
use super::status::Status;
use crate::{Cib, NodeId};
use std::collections::BTreeMap;

/// The sources of a whole CIB: the configuration, the status, and the attributes of the root that tools read.
#[derive(Debug, Clone)]
pub struct CibSnapshot {
    pub(crate) configuration: Cib,
    /// The digest of the configuration.
    pub(crate) digest: String,
    pub(crate) status: Status,
    pub(crate) names: BTreeMap<NodeId, String>,
    pub(crate) updates: u64,
    pub(crate) quorate: bool,
    pub(crate) dc: Option<NodeId>,
    pub(crate) reader: Reader,
}

/// The released name of [`CibSnapshot`].
pub type Picture = CibSnapshot;

impl CibSnapshot {
    /// Whether both have the same content. It compares the sources, which is much faster than comparing the XML.
    pub fn is_like(&self, other: &CibSnapshot) -> bool {
        (&self.digest, &self.status, &self.names, self.updates, self.quorate, self.dc)
            == (&other.digest, &other.status, &other.names, other.updates, other.quorate, other.dc)
    }

    /// Renders the whole CIB, including its status section.
    pub fn write(self) -> Cib {
        let mut cib = self.configuration;
        render::status(&mut cib, &self.status, &self.names, self.reader);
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
