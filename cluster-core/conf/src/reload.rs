//! Determines which changes of corosync.conf a running cluster can reload, and which need a restart.

use crate::discovery::FOUND;
use crate::{Conf, Settings};
use std::collections::BTreeMap;

/// Lists the changes that running members cannot adopt one at a time. It is empty if the cluster can reload the file.
pub fn needs_stop(before: &Settings, after: &Settings) -> Vec<String> {
    let mut changes = Vec::new();
    if before.cluster_name != after.cluster_name {
        changes.push("the name of the cluster".to_owned());
    }
    if before.crypto.encrypts() != after.crypto.encrypts() {
        changes.push("whether links are encrypted".to_owned());
    }
    let old_names: BTreeMap<u32, &str> =
        before.nodes.iter().map(|node| (node.id, node.name.as_str())).collect();
    for node in &after.nodes {
        match old_names.get(&node.id) {
            Some(old_name) if *old_name != node.name => {
                changes.push(format!("the name of the node with the number {}", node.id));
            }
            None if old_names.values().any(|old_name| *old_name == node.name) => {
                changes.push(format!("the number of the node '{}'", node.name));
            }
            _ => {}
        }
    }
    changes
}

impl Conf {
    /// The version that orders two files. Members adopt the file with the higher one.
    pub fn config_version(&self) -> u64 {
        self.get("totem", "config_version").and_then(|version| version.parse().ok()).unwrap_or(0)
    }

    /// Makes this file the successor of one whose `config_version` is `version`. A discovered nodelist becomes an
    /// ordinary one.
    pub fn succeed(&mut self, version: u64) {
        self.remove("nodelist", FOUND);
        self.set("totem", "config_version", &(version + 1).to_string());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "\
totem {
    version: 2
    cluster_name: c
    crypto_cipher: aes256
    crypto_hash: sha256
}

nodelist {
    node {
        ring0_addr: 192.0.2.1
        name: n1
        nodeid: 1
    }

    node {
        ring0_addr: 192.0.2.2
        name: n2
        nodeid: 2
    }
}
";

    fn changes_after(edit: impl FnOnce(&mut Conf)) -> String {
        let before = Conf::parse(CONF).unwrap();
        let mut after = before.clone();
        edit(&mut after);
        needs_stop(&before.settings(), &after.settings()).join("; ")
    }

    #[test]
    fn only_some_changes_need_a_stop() {
        assert_eq!(changes_after(|conf| conf.set("totem", "token", "5000")), "");
        assert_eq!(changes_after(|conf| conf.set("totem", "crypto_cipher", "aes128")), "");
        assert_eq!(changes_after(|conf| conf.set("quorum", "wait_for_all", "1")), "");
        assert_eq!(
            changes_after(|conf| conf.set("totem", "crypto_cipher", "none")),
            "whether links are encrypted"
        );
        assert_eq!(changes_after(|conf| conf.set("totem", "cluster_name", "d")), "the name of the cluster");
    }

    #[test]
    fn a_node_may_change_its_address_but_not_its_name_or_id() {
        let set_on_n2 = |key: &str, value: &str| {
            changes_after(|conf| conf.node_entries_mut().nth(1).unwrap().set(key, value))
        };
        assert_eq!(set_on_n2("ring0_addr", "192.0.2.9"), "");
        assert_eq!(set_on_n2("name", "n9"), "the name of the node with the number 2");
        assert_eq!(set_on_n2("nodeid", "9"), "the number of the node 'n2'");
    }

    #[test]
    fn a_successor_is_newer() {
        let mut conf = Conf::parse(CONF).unwrap();
        assert_eq!(conf.config_version(), 0);
        conf.succeed(6);
        assert_eq!((conf.config_version(), conf.settings().config_version), (7, 7));
    }
}
