//! Runs Rhapsody, with its embedded engine, in a lab without systemd.

use super::{NODES, Stack, VIP};
use rhapsody_tests::Cluster;

pub struct Ours {
    lab: Cluster,
}

impl Ours {
    /// Boots the nodes and sets up a cluster, without starting it.
    pub fn set_up() -> Ours {
        let lab = Cluster::boot_with("bench", NODES, &[]);
        lab.authenticate();
        lab.ok("n1", &format!("rhapsody cluster setup bench {}", lab.hosts()));
        Ours { lab }
    }
}

impl Stack for Ours {
    fn lab(&self) -> &Cluster {
        &self.lab
    }

    fn start(&self) {
        self.lab.ok("n1", "rhapsody cluster start --all --wait=60");
    }

    fn stop(&self) {
        self.lab.ok("n1", "rhapsody cluster stop --all");
    }

    fn settle(&self) {
        self.lab.see("n1", "all three", 60, |view| view.all_online(NODES));
        self.lab.ok("n1", "rhapsody status wait 60");
    }

    fn create_address(&self) {
        self.lab.ok("n1", "rhapsody property set stonith-enabled=false");
        let options = format!("ip={VIP} cidr_netmask=24 op monitor interval=30s");
        self.lab.ok("n1", &format!("rhapsody resource create vip ocf:heartbeat:IPaddr2 {options}"));
    }

    fn holder(&self) -> String {
        let reachable = self.lab.nodes().iter().find(|node| self.lab.view(node).is_ok());
        self.lab.started_elsewhere(reachable.map_or("n1", String::as_str), "vip", "")
    }

    fn standby(&self, node: &str) {
        self.lab.ok("n1", &format!("rhapsody node standby {node}"));
    }

    fn unstandby(&self, node: &str) {
        self.lab.ok("n1", &format!("rhapsody node unstandby {node}"));
    }

    fn status_command(&self) -> &'static str {
        "rhapsody status"
    }

    fn daemons(&self) -> &'static [&'static str] {
        &["rhapsody-core", "rhapsody-pcsd"]
    }
}
