//! An address and nginx on three systemd machines, with fencing. It uses only the units and tools that both the
//! original stack and our packages provide, so that both get the same files and commands.

use crate::{Cluster, Outage, View, Visitor, until};
use std::net::Ipv4Addr;
use std::time::Duration;

const ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 100);
const TIMEOUT: Duration = Duration::from_secs(120);
/// The pause between polls, which take processor time from the cluster.
const POLL_INTERVAL: Duration = Duration::from_millis(150);
/// The client's default connect timeout, which determines how precisely the end of an outage is measured.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(5);

/// A web service on a lab of three systemd nodes, whose outages can be measured.
pub struct Site<'a> {
    lab: &'a Cluster,
}

impl<'a> Site<'a> {
    /// Configures, enables and starts the installed stack on all nodes, without waiting for them to form a cluster.
    pub fn start(lab: &'a Cluster, token_ms: u32) -> Site<'a> {
        // Corosync would add 650 ms to the token for the third node.
        Site::start_with_totem(lab, &format!("token: {token_ms}\ntoken_coefficient: 0\n"))
    }

    /// Like `start`, with these lines in the `totem` section instead of a token timeout.
    pub fn start_with_totem(lab: &'a Cluster, totem: &str) -> Site<'a> {
        let key = lab.ok("n1", "head -c 192 /dev/urandom | base64 -w0");
        lab.on_each(|node| {
            lab.ok(node, "install -D -m 400 /dev/null /etc/corosync/authkey");
            lab.write(node, "/etc/corosync/authkey", &key);
            lab.write(node, "/etc/corosync/corosync.conf", corosync_conf(lab, totem));
            lab.ok(node, "systemctl enable --now corosync pacemaker");
        });
        Site { lab }
    }

    /// Creates the resources, and waits until they run.
    pub fn configure(&self) {
        self.wait_on_all_nodes("all are online", |view| view.all_online(3));
        self.lab.ok("n1", &format!("cibadmin --replace --scope resources --xml-text '{}'", resources()));
        self.settled();
    }

    /// Waits until all nodes are online and the cluster is idle. Returns the node that runs the service.
    pub fn settled(&self) -> String {
        let view = self.wait_on_all_nodes("all are online, and nginx runs", |view| {
            view.all_online(3)
                && view.running("nginx").len() == 1
                && view.dc.as_deref().is_some_and(|dc| self.is_idle(dc))
        });
        // With our packages, where `crmadmin` is a symlink, also run `status wait`. Pacemaker's `crm_resource --wait`
        // would cost seconds.
        self.lab.ok("n1", "test ! -L /usr/sbin/crmadmin || rhapsody status wait 120");
        assert_eq!(view.failed_actions, 0, "{}", self.lab.on("n1", "crm_mon -1").all());
        view.running("nginx").remove(0)
    }

    /// Reboots a node with `systemctl`, waits until it has rejoined, and returns the outage.
    pub fn reboot(&self, node: &str) -> Outage {
        // The reboot may kill the command, so its exit code is ignored.
        self.measure_reboot(node, || drop(self.lab.on(node, "systemctl reboot")))
    }

    /// Cuts a node's power, waits until fencing has rebooted it and it has rejoined, and returns the outage.
    pub fn cut_power(&self, node: &str) -> Outage {
        let outage = self.measure_reboot(node, || drop(self.lab.must(&["crash", node])));
        assert!(self.has_fenced(), "{node} was not fenced");
        outage
    }

    /// Runs `step` on each node in turn, letting the cluster settle after each, and returns the total outage.
    /// `connect_timeout` overrides that of the client.
    pub fn in_turn(&self, connect_timeout: Option<Duration>, step: impl Fn(&str)) -> Outage {
        let visitor = self.start_visitor(connect_timeout.unwrap_or(CONNECT_TIMEOUT));
        self.step_through_nodes(step);
        visitor.finish()
    }

    /// Like `in_turn`, in maintenance mode. The outage includes entering and leaving that mode.
    pub fn in_turn_under_maintenance(&self, step: impl Fn(&str)) -> Outage {
        let set_maintenance = |is_on: bool| {
            self.lab.ok("n1", &format!("crm_attribute --name maintenance-mode --update {is_on}"));
            self.settled();
        };
        let visitor = self.start_visitor(CONNECT_TIMEOUT);
        set_maintenance(true);
        self.step_through_nodes(step);
        set_maintenance(false);
        visitor.finish()
    }

    fn step_through_nodes(&self, step: impl Fn(&str)) {
        for node in self.lab.nodes() {
            step(node);
            self.settled();
        }
    }

    /// Whether any node's history has a fencing, even a failed one.
    pub fn has_fenced(&self) -> bool {
        let history = |node| self.lab.ok(node, "crm_mon -1 --fence-history=3 --output-as=xml");
        self.lab.nodes().iter().any(|node| history(node).contains("<fence_event"))
    }

    fn is_idle(&self, dc: &str) -> bool {
        self.lab.on(dc, &format!("crmadmin --status {dc}")).all().contains("S_IDLE")
    }

    /// Measures from `take_down` until the node has booted again and the cluster is idle.
    fn measure_reboot(&self, node: &str, take_down: impl Fn()) -> Outage {
        let has_service = self.lab.on(node, "systemctl is-active nginx").code == 0;
        // A reboot empties /run, so the marker shows that the node has not rebooted yet.
        self.lab.ok(node, "touch /run/same-boot");
        let mut visitor = self.start_visitor(CONNECT_TIMEOUT);
        take_down();
        if has_service {
            visitor.await_return();
        }
        until(&format!("{node} has booted"), TIMEOUT, || {
            std::thread::sleep(POLL_INTERVAL);
            let output = self.lab.on(node, "test ! -e /run/same-boot && systemctl is-active pacemaker");
            if output.code == 0 { Ok(()) } else { Err(output.all()) }
        });
        self.settled();
        visitor.finish()
    }

    fn start_visitor(&self, connect_timeout: Duration) -> Visitor {
        Visitor::start(self.lab, (ADDRESS, 80).into(), connect_timeout)
    }

    /// Waits until `check` holds on every node, because a single node may not have noticed a peer's absence yet.
    /// Returns the view of the last node.
    fn wait_on_all_nodes(&self, what: &str, check: impl Fn(&View) -> bool) -> View {
        until(what, TIMEOUT, || {
            std::thread::sleep(POLL_INTERVAL);
            let mut last_view = View::default();
            for node in self.lab.nodes() {
                last_view = self.checked_view(node, &check)?;
            }
            Ok(last_view)
        })
    }

    /// Returns a node's view if it satisfies `check` and no node is detached, and otherwise the output of `crm_mon`.
    fn checked_view(&self, node: &str, check: &impl Fn(&View) -> bool) -> Result<View, String> {
        let output = self.lab.on(node, "timeout 10 crm_mon -1 --output-as=xml");
        // Rhapsody shows a node that is detached for an upgrade as in maintenance.
        let is_detached = |tag: &str| tag.starts_with("node ") && tag.contains(" maintenance=\"true\"");
        let is_complete = output.code == 0 && !output.stdout.split('<').any(is_detached);
        match View::read(&output.stdout) {
            Ok(view) if is_complete && check(&view) => Ok(view),
            _ => Err(output.all()),
        }
    }
}

fn corosync_conf(lab: &Cluster, totem: &str) -> String {
    let node_section = |(name, id): (&String, u32)| {
        format!("node {{\nring0_addr: {}\nname: {name}\nnodeid: {id}\n}}\n", lab.address(name))
    };
    let nodes: String = lab.nodes().iter().zip(1..).map(node_section).collect();
    format!(
        "totem {{\nversion: 2\ncluster_name: web\ntransport: knet\n\
         crypto_cipher: aes256\ncrypto_hash: sha256\n{totem}}}\n\
         nodelist {{\n{nodes}}}\n\
         quorum {{\nprovider: corosync_votequorum\n}}\nlogging {{\nto_syslog: yes\n}}\n"
    )
}

/// Builds the resources section. The group is sticky, so that a node that comes back causes no second outage.
fn resources() -> String {
    format!(
        r#"<resources>
          <group id="www">
            <meta_attributes id="www-m">
              <nvpair id="stay" name="resource-stickiness" value="100"/>
            </meta_attributes>
            <primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2">
              <instance_attributes id="vip-a">
                <nvpair id="ip" name="ip" value="{ADDRESS}"/>
                <nvpair id="mask" name="cidr_netmask" value="24"/>
              </instance_attributes>
              <operations><op id="vip-monitor" name="monitor" interval="10s"/></operations>
            </primitive>
            <primitive id="nginx" class="systemd" type="nginx">
              <operations><op id="nginx-monitor" name="monitor" interval="60s"/></operations>
            </primitive>
          </group>
          <primitive id="fence" class="stonith" type="fence_rhapsody_lab">
            <instance_attributes id="fence-a">
              <nvpair id="hosts" name="pcmk_host_list" value="n1 n2 n3"/>
            </instance_attributes>
          </primitive>
        </resources>"#
    )
}
