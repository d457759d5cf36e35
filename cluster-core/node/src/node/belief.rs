//! What others may read of a node: the daemon around it, and the checkers of the simulation.

use super::Node;

/// What a node believes, for checkers outside of it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Belief {
    /// The view in force: number, proposer, members, coordinator. `None`: none is.
    pub view: Option<crate::membership::view::View>,
    pub quorate: bool,
    /// (admin_epoch, epoch) and digest of the configuration that counts.
    pub config: (u64, u64),
    pub digest: String,
    /// It coordinates and has nothing left to do.
    pub idle: bool,
    /// Version of the corosync.conf that it counts by.
    pub corosync: u64,
}

impl Node {
    pub fn belief(&self) -> Belief {
        let stamp = &self.replica.held.stamp;
        Belief {
            view: self.view().cloned(),
            quorate: self.quorate(),
            config: stamp.version(),
            digest: stamp.digest.clone(),
            idle: self.dc_is_idle(),
            corosync: self.config.corosync.version,
        }
    }

    /// The view in force, without the rest of the [`belief`](Self::belief).
    pub fn view_id(&self) -> Option<crate::membership::view::ViewId> {
        self.view().map(|v| v.id)
    }

    pub fn is_quorate(&self) -> bool {
        self.quorate()
    }

    /// The whole CIB as tools see it.
    pub fn cib(&self) -> crate::Cib {
        self.picture().write()
    }

    /// Whether the history of any node tells of this resource.
    pub fn has_history_of(&self, resource: &str) -> bool {
        self.replica.status.parts.values().any(|part| part.resources.contains_key(resource))
    }

    /// What this node knows of itself, whether others have heard of it or not.
    pub fn own_attribute(&self, name: &str) -> Option<&str> {
        self.local.part.attributes.get(name).map(String::as_str)
    }

    /// The corosync.conf that is in force here.
    pub fn corosync(&self) -> &crate::config::CorosyncConf {
        &self.config.corosync
    }

    /// The cluster properties that apply now.
    pub(crate) fn options(&self) -> rhapsody_cib::ClusterOptions<'_> {
        rhapsody_cib::ClusterOptions::at(&self.replica.held.cib, self.wall_s())
    }

    /// The configuration that counts here.
    pub fn configuration(&self) -> &crate::Cib {
        &self.replica.held.cib
    }
}
