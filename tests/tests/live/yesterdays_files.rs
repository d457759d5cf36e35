//! Tests a corosync.conf without a nodelist, as in articles about Corosync 1 and 2. Nodes with the same file and
//! authkey discover each other.

use rhapsody_tests::{Cluster, can_run_live};

/// A configuration on one line, as if pasted from a web page.
pub const TWO_NODES: &str = "totem { version: 2 crypto_cipher: none crypto_hash: none interface { ringnumber: 0 \
    bindnetaddr: 10.77.0.0 mcastaddr: 239.255.1.1 mcastport: 5405 ttl: 1 } } logging { to_syslog: yes \
    logger_subsys { subsys: QUORUM debug: off } } quorum { provider: corosync_votequorum expected_votes: 2 \
    two_node: 1 }";

/// A configuration from the time of Corosync's plugins. It expects one vote, and has sections that start other
/// programs.
pub const PLUGIN: &str = "totem {
    version: 2
    token: 1000
    secauth: on  # with the authkey
    rrp_mode: none
    interface {
        ringnumber: 0
        bindnetaddr: 10.77.0.12  # of the machine where the file was written
        mcastaddr: 226.93.2.1
        mcastport: 5407
    }
}
amf {
    mode: disabled
}
quorum {
    provider: corosync_votequorum
    expected_votes: 1
}
service {
    ver: 1
    name: pacemaker
}
";

fn install_config(c: &Cluster, node: &str, conf: &str, key: u8) {
    c.ok(node, "mkdir -p /etc/corosync");
    c.write(node, "/etc/corosync/corosync.conf", conf);
    c.write(node, "/etc/corosync/authkey", [key; 256]);
    c.ok(node, "chmod 400 /etc/corosync/authkey");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn nodes_that_no_file_lists_find_each_other() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("yesterday", 3);
    for (node, key) in [("n1", 1), ("n2", 1), ("n3", 3)] {
        install_config(&c, node, TWO_NODES, key);
        c.refused(node, "rhapsody cluster config write", &["no nodes were found yet"]);
        c.ok(node, "rhapsody cluster start");
    }
    c.see("n1", "two nodes", 30, |view| view.online == ["n1", "n2"] && view.quorate);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create r ocf:heartbeat:Dummy --wait=30");

    // Every command that lists nodes shows the discovered ones.
    for command in [
        "rhapsody status",
        "rhapsody cluster config",
        "rhapsody quorum status",
        "crm_node -l",
        "corosync-cmapctl",
    ] {
        let text = c.ok("n2", command);
        assert!(text.contains("n1") && text.contains("n2"), "{command}: {text}");
        assert!(!text.contains("n3"), "a stranger is in {command}: {text}");
    }
    assert!(c.ok("n1", "crm_node -l").contains("172818443 n1"), "the node id is derived from the address");
    let log = c.ok("n3", "cat /var/log/rhapsody/core.log");
    assert!(log.contains("with another key"), "{log}");

    for node in ["n1", "n2"] {
        c.ok(node, "rhapsody cluster stop --force");
    }
    // After a restart, a lone node remembers its peer and waits for it.
    c.ok("n2", "rhapsody cluster start");
    c.see("n2", "n1 is missed", 30, |view| view.offline == ["n1"] && !view.quorate);
    c.ok("n1", "rhapsody cluster start");
    c.see("n1", "two nodes, and what they ran", 30, |view| {
        view.all_online(2) && view.quorate && view.running("r").len() == 1
    });

    // With the right key, n3 joins.
    c.ok("n3", "rhapsody cluster stop --force");
    install_config(&c, "n3", TWO_NODES, 1);
    c.ok("n3", "rhapsody cluster start");
    c.see("n1", "three nodes", 30, |view| view.all_online(3) && view.quorate);

    c.ok("n2", "rhapsody cluster config write");
    let written = c.ok("n2", "cat /etc/corosync/corosync.conf");
    assert!(written.contains("nodeid: 172818445") && !written.contains("bindnetaddr"), "{written}");
    rhapsody_tests::until("all nodes have the file", std::time::Duration::from_secs(10), || {
        let others = ["n1", "n3"].map(|node| c.ok(node, "cat /etc/corosync/corosync.conf"));
        if others.iter().all(|other| *other == written) { Ok(()) } else { Err(others.concat()) }
    });
    let again = c.on("n1", "rhapsody cluster config write").all();
    assert!(again.contains("lists its nodes already"), "{again}");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_node_whose_own_vote_is_enough_looks_for_others_first() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("plugin", 2);
    for node in ["n1", "n2"] {
        install_config(&c, node, PLUGIN, 7);
    }
    c.ok("n1", "rhapsody cluster start");
    c.see("n1", "n1 goes on alone", 30, |view| view.online == ["n1"] && view.quorate);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create r ocf:heartbeat:Dummy --wait=30");
    c.ok("n2", "rhapsody cluster start");
    c.see("n2", "the later one joins and changes nothing", 30, |view| {
        view.all_online(2) && view.quorate && view.running("r") == ["n1"]
    });
    let log = c.ok("n1", "cat /var/log/rhapsody/core.log");
    for line in
        ["line 5: `rrp_mode` is ignored", "line 13: the section `amf`", "line 20: the section `service`"]
    {
        assert_eq!(log.matches(line).count(), 1, "{line}:\n{log}");
    }
}
