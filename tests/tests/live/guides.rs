//! Sets up first clusters as guides from 2016 to 2018 do, with the command names and spellings of that time. The Redis
//! cluster of a later guide is in `redis`, and a guide to operations is in `operating`.

use crate::yesterdays_files::{PLUGIN, TWO_NODES};
use rhapsody_tests::{Cluster, can_run_live, has};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn centos_7_a_virtual_ip_in_crms_shell() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("guide-shell", 2);
    for node in c.nodes() {
        // This configuration has no encryption and no key.
        c.write(node, "/etc/corosync/corosync.conf", TWO_NODES);
        c.ok(node, "crm cluster start");
    }
    c.shows("n1", "crm_mon -1", &["partition with quorum", "Online: [ n1 n2 ]", "No active resources"]);
    let typed = r#"configure
        primitive vip_10.77.0.203 ocf:heartbeat:IPaddr2 params ip="10.77.0.203" cidr_netmask="24" nic="eth0"
        property no-quorum-policy="ignore" stonith-enabled="false"
        node n1
        node n2
        commit
        exit"#;
    c.types("n1", "crm", typed);
    c.shows(
        "n2",
        "crm configure show",
        &["node 172818443: n1 node 172818444: n2 primitive vip_10.77.0.203 IPaddr2"],
    );
    c.shows("n2", "crm_mon -A -1", &["vip_10.77.0.203 (ocf:heartbeat:IPaddr2): Started"]);
    assert_eq!(c.ok("n1", "crm node server n2"), "10.77.0.12\n");
    let report = c.ok("n1", "crm report /run/report 2>&1");
    assert!(!report.contains("n1: this node is missing"), "{report}");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn ubuntu_14_04_apache_by_its_init_script() {
    if !can_run_live() || !has("apache2") || !has("curl") || !has("ifconfig") {
        return;
    }
    let c = Cluster::boot("guide-apache", 2);
    let key = c.ok("n1", "corosync-keygen -l >&2 && base64 /etc/corosync/authkey");
    c.types("n2", "umask 277; base64 -d > /etc/corosync/authkey", &key);
    for node in c.nodes() {
        c.write(node, "/etc/corosync/corosync.conf", PLUGIN.replace("token: 1000", "token: 3000"));
        c.ok(node, "crm cluster start");
    }
    c.shows("n1", "crm status", &["partition with quorum", "Online: [ n1 n2 ]"]);
    c.ok("n1", "crm configure property stonith-enabled=false");
    c.ok("n1", "crm configure property no-quorum-policy=ignore");
    c.shows("n1", "crm configure show", &["stonith-enabled=false", "no-quorum-policy=ignore"]);
    c.shows("n1", "crm ra classes", &["lsb ocf /", " heartbeat", "stonith"]);
    c.shows("n1", "crm ra list lsb", &["apache2"]);
    c.shows("n1", "crm ra list ocf heartbeat", &["IPaddr "]);
    c.shows("n1", "crm ra info ocf:heartbeat:IPaddr", &["ip* (string)"]);
    let typed = "primitive vip ocf:heartbeat:IPaddr params ip=10.77.0.100 nic=eth0 cidr_netmask=24 \
        op monitor interval=10s timeout=20s on-fail=restart
        primitive httpd lsb:apache2
        exit";
    c.types("n1", "crm configure", typed);
    c.ok("n1", "crm -w configure group webservice vip httpd");

    let serves = |node: &str| {
        let group = format!(
            "webservice: * vip (ocf:heartbeat:IPaddr): Started {node} * httpd (lsb:apache2): Started {node}"
        );
        c.shows(node, "crm status", &[&group]);
        c.shows("client", "curl -sI -m 2 http://10.77.0.100/", &["Server: Apache"]);
    };
    let first = c.started_elsewhere("n1", "vip", "");
    serves(&first);
    let before = c.ok("n1", "crm configure show xml");
    c.ok("n1", "crm -w resource restart httpd");
    assert_eq!(
        c.ok("n1", "crm configure show xml").matches("<meta").count(),
        before.matches("<meta").count()
    );

    // A crm_mon on that node reports that the cluster has stopped, and reconnects when it starts again.
    c.ok(&first, "setsid -f crm_mon -i 1h > /run/watched 2>&1");
    c.shows(&first, "cat /run/watched", &["Online: [ n1 n2 ]"]);
    c.ok(&first, "crm -F cluster stop");
    serves(&c.other_than(&[&first]));
    c.ok(&first, "crm cluster start");
    c.shows(&first, "cat /run/watched", &["Reconnecting...", "Online: [ n1 n2 ]"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn centos_7_three_nodes_with_pcs_0_9() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("guide-pcs", 3);
    c.types("n1", "pcs cluster auth n1 n2 n3", "hacluster\nrhapsody\n");
    c.ok("n1", "pcs cluster setup --name linuxha n1 n2 n3");
    c.ok("n1", "pcs cluster start --all");
    c.ok("n1", "pcs cluster enable --all");
    c.shows("n1", "pcs status", &["Cluster name: linuxha", "No stonith devices", "Online: [ n1 n2 n3 ]"]);
    c.ok("n1", "pcs property set stonith-enabled=false");
    c.ok(
        "n1",
        "pcs resource create vip ocf:heartbeat:IPaddr2 ip=10.77.0.24 cidr_netmask=24 op monitor interval=30s",
    );
    c.shows("n1", "pcs status", &["vip (ocf:heartbeat:IPaddr2): Started n1"]);
    c.shows("n1", "pcs resource list IPaddr", &["ocf:heartbeat:IPaddr2 - "]);
    c.shows("n1", "pcs resource describe ocf:heartbeat:IPaddr2", &["ip (required)", "Default operations:"]);
    c.ok("n1", "ip link set eth0 down");
    c.shows("n2", "pcs status", &["OFFLINE: [ n1 ]", "vip (ocf:heartbeat:IPaddr2): Started n2"]);
    c.shows("n2", "ip a", &["inet 10.77.0.24/24"]);
}
