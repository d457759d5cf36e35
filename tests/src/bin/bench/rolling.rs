//! Compares the outage of nginx in a rolling reboot of three nodes with that of two planned moves in the same cluster.

use crate::stack::VIP;
use crate::table::Table;
use rhapsody_tests::{Cluster, Visitor, has, until};
use std::net::SocketAddr;
use std::time::Duration;

/// Determines how precisely the end of an outage is measured.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(5);

pub fn measure(table: &mut Table, runs: usize) {
    if !has("systemctl") || !has("nginx") {
        return;
    }
    let lab = start_cluster();
    let (mut reboots, mut moves) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        reboots.push(outage_ms(&lab, reboot_all_nodes));
        moves.push(outage_ms(&lab, move_twice));
    }
    assert!(!lab.ok("n1", "rhapsody stonith history").contains("reboot of"), "a node was fenced");
    let label = "rolling reboot of three nodes: outage of nginx, beside two planned moves";
    table.add(label, "ms", "1", reboots, moves);
}

fn start_cluster() -> Cluster {
    let lab = Cluster::boot_for_loss("bench-rolling", 3, &["--systemd"]);
    lab.authenticate();
    lab.set_up("bench", &["--start --enable --wait=180"]);
    for command in [
        "stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3'",
        "resource defaults update resource-stickiness=100",
        &format!("resource create vip ocf:heartbeat:IPaddr2 ip={VIP} cidr_netmask=24 --group www"),
        "resource create nginx systemd:nginx --group www",
        "status wait 120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
    lab
}

/// Returns the total time for which nginx serves no page during `scenario`.
fn outage_ms(lab: &Cluster, scenario: fn(&Cluster)) -> f64 {
    let visitor = Visitor::start(lab, SocketAddr::from((VIP, 80)), CONNECT_TIMEOUT);
    scenario(lab);
    visitor.finish().page.as_secs_f64() * 1000.0
}

fn move_twice(lab: &Cluster) {
    for _ in 0..2 {
        lab.ok("n1", "rhapsody resource move www");
    }
}

fn reboot_all_nodes(lab: &Cluster) {
    // A reboot empties /run, so the marker shows that a node has not rebooted yet.
    lab.on_each(|node| drop(lab.ok(node, "touch /run/same-boot")));
    // Older programs have no watch.
    let has_watch = lab.ok("n1", "rhapsody cluster reboot --help").contains("--watch");
    let watch = if has_watch { "--watch 5s" } else { "" };
    // The reboot of n1 kills the command, so its exit code is ignored.
    lab.on("n1", &format!("rhapsody cluster reboot --yes {watch}"));
    until("all nodes have rebooted", Duration::from_secs(600), || {
        std::thread::sleep(Duration::from_secs(1));
        let status = lab.on("n1", "test ! -e /run/same-boot && rhapsody cluster reboot status").all();
        assert!(!status.contains("stopped"), "{status}");
        if status.contains("finished") { Ok(()) } else { Err(status) }
    });
}
