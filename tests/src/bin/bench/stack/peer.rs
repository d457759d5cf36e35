//! Runs the distribution's Corosync and Pacemaker in a lab without systemd. The real daemons are started directly, as
//! their units would start them.

use super::{NODES, Stack, VIP};
use crate::process::PCS;
use rhapsody_tests::{Cluster, View, until};
use std::path::Path;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(120);

/// The directories of the stack's configuration, state and logs, which must be private to each node.
const PRIVATE_DIRECTORIES: [&str; 7] = [
    "/etc/corosync",
    "/etc/pacemaker",
    "/var/lib/corosync",
    "/var/lib/pacemaker",
    "/var/log/corosync",
    "/var/log/pacemaker",
    "/var/log/cluster",
];

const START_DAEMONS: &str = "mkdir -p /run/crm && chown hacluster:haclient /run/crm && corosync && \
    setsid -f pacemakerd </dev/null >/dev/null 2>&1";
/// Stops Corosync, and waits up to ten seconds for it to exit.
const STOP_COROSYNC: &str = "kill $(pgrep -x corosync); \
    for i in $(seq 200); do pgrep -x corosync >/dev/null || break; sleep 0.05; done";

pub struct Peer {
    lab: Cluster,
}

impl Peer {
    /// Boots and configures the nodes, without starting the cluster. Returns `None` if Corosync or Pacemaker is not
    /// installed.
    pub fn set_up() -> Option<Peer> {
        if !["/usr/sbin/corosync", "/usr/sbin/pacemakerd"].iter().all(|program| Path::new(program).exists()) {
            println!("the real stack is not installed: its column stays empty");
            return None;
        }
        let mut options = vec!["--bare"];
        for directory in PRIVATE_DIRECTORIES.into_iter().filter(|directory| Path::new(directory).exists()) {
            options.extend(["--private", directory]);
        }
        let lab = Cluster::boot_with("bench-peer", NODES, &options);
        let conf = corosync_conf(&lab);
        lab.ok("n1", "head -c 256 /dev/urandom | base64 -w0 > /tmp/bench-authkey");
        for node in lab.nodes() {
            lab.write(node, "/etc/corosync/corosync.conf", &conf);
            lab.ok(node, "cp /tmp/bench-authkey /etc/corosync/authkey && chmod 400 /etc/corosync/authkey");
        }
        lab.ok("n1", "rm -f /tmp/bench-authkey");
        Some(Peer { lab })
    }

    /// Returns the view of the first node that reports a DC.
    fn view(&self) -> Result<View, String> {
        let mut last_error = "no node answers".to_owned();
        for node in self.lab.nodes() {
            let output = self.lab.on(node, "timeout 10 crm_mon -1 --output-as=xml");
            if output.code == 0 {
                match View::read(&output.stdout) {
                    Ok(view) if view.dc.is_some() => return Ok(view),
                    Ok(_) => last_error = format!("{node} sees no DC"),
                    Err(error) => last_error = error,
                }
            }
        }
        Err(last_error)
    }

    fn wait_for(&self, what: &str, check: impl Fn(&View) -> bool) -> View {
        until(what, TIMEOUT, || {
            let view = self.view()?;
            if check(&view) { Ok(view) } else { Err(format!("{view:?}")) }
        })
    }

    fn runs_pacemaker(&self, node: &str) -> bool {
        self.lab.on(node, "pgrep -x pacemakerd").code == 0
    }
}

impl Stack for Peer {
    fn lab(&self) -> &Cluster {
        &self.lab
    }

    fn start(&self) {
        for node in self.lab.nodes() {
            self.lab.ok(node, START_DAEMONS);
        }
    }

    fn stop(&self) {
        for node in self.lab.nodes() {
            self.lab.on(node, "pid=$(pgrep -x pacemakerd); kill $pid 2>/dev/null");
        }
        until("pacemaker has stopped", TIMEOUT, || {
            let running = self.lab.nodes().iter().find(|node| self.runs_pacemaker(node));
            running.map_or(Ok(()), |node| Err(format!("still on {node}")))
        });
        for node in self.lab.nodes() {
            self.lab.on(node, STOP_COROSYNC);
        }
    }

    fn settle(&self) {
        self.wait_for("all online", |view| view.online.len() == NODES);
        self.lab.ok("n1", "crm_resource --wait --timeout=60s");
    }

    fn create_address(&self) {
        self.lab.ok("n1", "crm_attribute -n stonith-enabled -v false");
        let primitive = format!(
            "<primitive id=\"vip\" class=\"ocf\" provider=\"heartbeat\" type=\"IPaddr2\">\
             <instance_attributes id=\"vip-ia\"><nvpair id=\"vip-ip\" name=\"ip\" value=\"{VIP}\"/>\
             <nvpair id=\"vip-nm\" name=\"cidr_netmask\" value=\"24\"/></instance_attributes><operations>\
             <op id=\"vip-mon\" name=\"monitor\" interval=\"30s\" timeout=\"20s\"/></operations></primitive>"
        );
        self.lab.ok("n1", &format!("cibadmin -C -o resources -X '{primitive}'"));
    }

    fn holder(&self) -> String {
        let view = self.wait_for("the address is up", |view| {
            let holders = view.running("vip");
            holders.len() == 1 && view.online.contains(&holders[0])
        });
        view.running("vip").remove(0)
    }

    fn standby(&self, node: &str) {
        self.lab.ok("n1", &format!("crm_attribute -N {node} -n standby -v on"));
    }

    fn unstandby(&self, node: &str) {
        self.lab.ok("n1", &format!("crm_attribute -N {node} -n standby -v off"));
    }

    fn status_command(&self) -> &'static str {
        if Path::new(PCS).exists() { "pcs status" } else { "crm_mon -1" }
    }

    fn daemons(&self) -> &'static [&'static str] {
        &[
            "corosync",
            "pacemakerd",
            "pacemaker-based",
            "pacemaker-fenced",
            "pacemaker-execd",
            "pacemaker-attrd",
            "pacemaker-schedulerd",
            "pacemaker-controld",
        ]
    }
}

/// Builds corosync.conf with Corosync's default timeouts.
fn corosync_conf(lab: &Cluster) -> String {
    let node_section = |(name, id): (&String, u32)| {
        let address = lab.address(name);
        format!("  node {{\n    ring0_addr: {address}\n    name: {name}\n    nodeid: {id}\n  }}\n")
    };
    let nodes: String = lab.nodes().iter().zip(1..).map(node_section).collect();
    format!(
        "\
totem {{
  version: 2
  cluster_name: bench
  transport: knet
  crypto_cipher: aes256
  crypto_hash: sha256
}}
nodelist {{
{nodes}}}
quorum {{
  provider: corosync_votequorum
}}
logging {{
  to_syslog: no
  to_stderr: no
  to_logfile: yes
  logfile: /var/log/corosync/corosync.log
}}
"
    )
}
