//! Files and output that other programs own: a corosync.conf from a template, and the text of `pcs status`.

use rhapsody_tests::{Cluster, can_run_live};

const CONF: &str = "/etc/corosync/corosync.conf";

/// Writes a file without `config_version` to the first `nodes` nodes, and returns it.
fn deploy(c: &Cluster, nodes: usize, token: u32, quorum: &str) -> String {
    let names: Vec<String> = (1..=nodes).map(|id| format!("n{id}")).collect();
    let entry = |(id, name): (usize, &String)| {
        format!("node {{\nring0_addr: {}\nname: {name}\nnodeid: {id}\n}}\n", c.address(name))
    };
    let text = format!(
        "totem {{\nversion: 2\ncluster_name: web\ntransport: udpu\ntoken: {token}\n}}\n\
         quorum {{\nprovider: corosync_votequorum\n{quorum}\n}}\nnodelist {{\n{}}}\n",
        (1..).zip(&names).map(entry).collect::<String>()
    );
    for name in &names {
        c.ok(name, "mkdir -p /etc/corosync");
        c.write(name, CONF, text.clone());
    }
    text
}

fn start_all(c: &Cluster) {
    c.on_each(|node| drop(c.ok(node, "rhapsody cluster start")));
    c.see("n1", "all nodes are online", 60, |view| view.all_online(3) && view.quorate);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
}

fn restart(c: &Cluster, node: &str, online: usize) {
    c.ok(node, "rhapsody cluster stop --force && rhapsody cluster start");
    c.see(node, "the node is back", 60, |view| view.online.len() == online && view.quorate);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_template_applies_after_a_reload_and_after_restarts_in_turn() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("template", 3);
    deploy(&c, 3, 5000, "");
    start_all(&c);
    let is_in_force = |nodes: &[&str], text: &str, setting: &str| {
        for node in nodes {
            c.shows(node, "cat /run/rhapsody/corosync.conf", &[setting]);
            assert_eq!(c.ok(node, &format!("cat {CONF}")), text, "{node}");
        }
        c.shows("n1", "rhapsody status | grep -c differs", &["0"]);
    };

    let text = deploy(&c, 3, 6000, "");
    c.ok("n1", "corosync-cfgtool -R");
    is_in_force(&["n1", "n2", "n3"], &text, "token: 6000");

    // The running nodes count votes by the old file, so a restarted node has to use that at first.
    let text = deploy(&c, 3, 7000, "wait_for_all: 1");
    restart(&c, "n1", 3);
    restart(&c, "n2", 3);
    c.shows("n3", "rhapsody status", &["corosync.conf on n1, n2 differs"]);
    restart(&c, "n3", 3);
    is_in_force(&["n1", "n2", "n3"], &text, "wait_for_all: 1");

    c.ok("n3", "rhapsody cluster stop");
    let text = deploy(&c, 2, 7000, "two_node: 1");
    restart(&c, "n1", 2);
    restart(&c, "n2", 2);
    is_in_force(&["n1", "n2"], &text, "two_node: 1");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_command_follows_reloads_and_reaches_a_node_that_was_away() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("template-away", 3);
    c.authenticate();
    deploy(&c, 3, 5000, "");
    start_all(&c);
    for token in [6000, 7000] {
        deploy(&c, 3, token, "");
        c.ok("n2", "corosync-cfgtool -R");
    }
    c.shows("n3", "cat /var/lib/rhapsody/corosync.version", &["config_version 2"]);
    restart(&c, "n3", 3);
    c.ok("n3", "rhapsody cluster stop");
    c.must(&["crash", "n3"]);
    c.ok("n1", "rhapsody cluster config update totem token=8000 --skip-offline --request-timeout=2");
    c.must(&["boot", "n3"]);
    c.shows("n3", "rhapsody cluster start && echo started", &["started"]);
    c.shows("n3", &format!("cat {CONF}"), &["token: 8000", "config_version: 3"]);
    c.shows("n3", &format!("cat {CONF}.[0-9]*"), &["token: 7000"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_status_of_pcs_names_a_resource_only_on_its_own_line() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("template-grep", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create virtual_ip ocf:heartbeat:Dummy --wait=30");
    c.ok("n1", "rhapsody cluster stop --force");
    c.shows("n2", "rhapsody status", &["WARNINGS:", "virtual_ip", "virtual_ip", "Started n2"]);
    for options in ["", "--full"] {
        let text = c.ok("n2", &format!("bash -c 'exec -a pcs rhapsody status {options}'"));
        assert_eq!(text.matches("virtual_ip").count(), 1, "{text}");
    }
}
