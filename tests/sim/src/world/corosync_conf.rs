//! The steps with which an administrator changes corosync.conf.

use super::{UNTRACKED_REQUEST, World};
use rhapsody_node::config::CorosyncConf;
use rhapsody_node::{Input, NodeId};

impl World {
    /// The file with the highest version on any machine.
    pub(crate) fn newest_corosync_conf(&self) -> &CorosyncConf {
        let files = self.machines.iter().map(|machine| &machine.corosync);
        files.max_by_key(|corosync| corosync.version).expect("a world has machines")
    }

    /// Asks the node on machine `m` to put this file in force.
    pub(crate) fn reload(&mut self, m: usize, corosync: CorosyncConf) {
        self.drive(m, Input::Reload { id: UNTRACKED_REQUEST, corosync: Box::new(corosync) });
    }
}

/// Gives a file the next version. The text of a simulated file only names its version.
pub(crate) fn raise_version(corosync: &mut CorosyncConf) {
    corosync.version += 1;
    corosync.text = format!("corosync.conf {}", corosync.version);
}

/// Whether the file's `nodelist` has this node.
pub(crate) fn lists(corosync: &CorosyncConf, id: NodeId) -> bool {
    corosync.nodes.iter().any(|peer| peer.id == id)
}
