//! Finds the disks about which pcsd has to ask the nodes.

use super::Change;
use rhapsody_cib::{Cib, double_mounts};

impl<'a> Change<'a> {
    /// The id and the device of each file system that has a new disk, which only one node may mount.
    pub fn added_disks(&self) -> Vec<(&'a str, String)> {
        self.added(|cib: &'a Cib| {
            double_mounts::exclusive_disks(cib)
                .filter_map(|(it, disk)| Some((cib.attr(it, "id")?, disk)))
                .collect()
        })
    }
}
