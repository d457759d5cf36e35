//! Compares the outage of nginx in a rolling reboot of three nodes with that of two planned moves in the same cluster.

use crate::table::Table;
use rhapsody_tests::{Cluster, Visitor, has, until};
use std::time::Duration;

const ADDRESS: [u8; 4] = [10, 77, 0, 100];
const CONNECT_TIMEOUT: Duration = Duration::from_millis(5);

pub fn measure(table: &mut Table, runs: usize) {
    if !has("systemctl") || !has("nginx") {
        return;
    }
    let lab = Cluster::boot_with("bench-rolling", 3, &["--systemd"]);
    lab.authenticate();
    lab.set_up("bench", &["--start --enable --wait=180"]);
    for command in [
        "stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3'",
        "resource defaults update resource-stickiness=100",
        "resource create vip ocf:heartbeat:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group www",
        "resource create nginx systemd:nginx --group www",
        "status wait 120",
    ] {
        lab.ok("n1", &format!("rhapsody {command}"));
    }
    let outage = |work: &dyn Fn()| {
        let visitor = Visitor::start(&lab, (ADDRESS, 80).into(), CONNECT_TIMEOUT);
        work();
        visitor.finish().page.as_secs_f64() * 1000.0
    };
    let two_moves = || (0..2).for_each(|_| drop(lab.ok("n1", "rhapsody resource move www")));
    let (reboots, moves) = (0..runs).map(|_| (outage(&|| reboot(&lab)), outage(&two_moves))).unzip();
    assert!(!lab.ok("n1", "rhapsody stonith history").contains("reboot of"), "a node was fenced");
    table.add(
        "rolling reboot of three nodes: outage of nginx, beside two planned moves",
        "ms",
        "1",
        reboots,
        moves,
    );
}

fn reboot(lab: &Cluster) {
    lab.on_each(|node| drop(lab.ok(node, "touch /run/same-boot")));
    // The reboot of n1 ends the command.
    lab.on("n1", "rhapsody cluster reboot --yes");
    until("all nodes have rebooted", Duration::from_secs(600), || {
        std::thread::sleep(Duration::from_secs(1));
        let status = lab.on("n1", "test ! -e /run/same-boot && rhapsody cluster reboot status").all();
        assert!(!status.contains("stopped"), "{status}");
        if status.contains("finished") { Ok(()) } else { Err(status) }
    });
}
