//! Each node has a management board, which switches that node whatever the target. The agent is Debian's, and a script
//! in the place of ipmitool passes its orders to the lab's switch.

use rhapsody_tests::{Cluster, bin_dir, can_run_live, has};

const IPMITOOL: &str = "/etc/board-ipmitool";

/// The board of nN has the address `board-nN`.
fn install_boards(c: &Cluster) {
    let agent = bin_dir().join("rhapsody-agent");
    let script = format!(
        r#"#!/bin/bash
[[ $* =~ board-(n[0-9]) ]] || exit 1
action=${{*: -1}}
(exec -a fence_rhapsody_lab {} -o "$action" -n "${{BASH_REMATCH[1]}}" > /dev/null)
case $action/$? in status/0) echo "Chassis Power is on" ;; status/2) echo "Chassis Power is off" ;; */0) ;; *) exit 1 ;; esac
"#,
        agent.display()
    );
    for node in c.nodes() {
        c.write(node, IPMITOOL, &script);
        c.ok(node, &format!("chmod 755 {IPMITOOL}"));
    }
}

fn create(id: &str, node: &str) -> String {
    format!("rhapsody stonith create {id} fence_ipmilan ip=board-{node} ipmitool_path={IPMITOOL}")
}

#[test]
#[ignore = "needs root with namespaces: make test-long"]
fn a_pair_with_bans_fences_the_right_node_and_needs_lists_for_a_third() {
    if !can_run_live() || !has("fence_ipmilan") {
        return;
    }
    let c = Cluster::boot_for_loss("boards", 3, &[]);
    c.authenticate();
    install_boards(&c);
    let host = |node: &str| format!("{node} addr={}", c.address(node));
    c.ok("n1", &format!("rhapsody cluster setup linuxha {} {} --start --wait=90", host("n1"), host("n2")));

    for node in ["n1", "n2"] {
        c.ok("n1", &create(&format!("fence-{node}"), node));
        c.shows("n1", "rhapsody status", &[&format!("fence-{node} switches one machine"), "fences no node"]);
        c.ok("n1", &format!("rhapsody constraint location fence-{node} avoids {node}"));
    }
    let status = c.ok("n1", "rhapsody status");
    assert!(!status.contains("fences no node"), "{status}");

    let add = format!("rhapsody cluster node add {}", host("n3"));
    c.refused("n1", &add, &["stonith update fence-n1 pcmk_host_list=n1", "--force"]);
    c.refused("n1", "rhapsody stonith update fence-n1 pcmk_host_list=n1,n2", &["wrong machine", "--force"]);

    c.ok("n1", "rhapsody resource create app ocf:rhapsody:Dummy --disabled");
    c.ok("n1", "rhapsody constraint location app prefers n2=100 && rhapsody resource enable app --wait=60");
    c.must(&["crash", "n2"]);
    c.started_elsewhere("n1", "app", "n2");
    c.shows("n1", "rhapsody stonith history", &["of n2 successful"]);

    c.lab(&["boot", "n2"]);
    c.on("n2", "rhapsody cluster start");
    c.see("n1", "n2 is back", 90, |view| view.all_online(2));
    for node in ["n1", "n2"] {
        c.ok("n1", &format!("rhapsody stonith update fence-{node} pcmk_host_list={node}"));
    }
    c.refused(
        "n1",
        &format!("{} pcmk_host_list=n2", create("copy", "n1")),
        &["fence-n1 has the same address"],
    );
    c.ok("n1", &add);
}
