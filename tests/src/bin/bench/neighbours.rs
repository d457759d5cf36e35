//! Measures the failover after a power cut while the survivor is busy with unrelated services, and has slots to spare.

use crate::detection::{GRACE_PERIOD, Lab, POLL_INTERVAL, on_both_engines};
use crate::dummy_service::Failover;
use crate::table::Table;
use rhapsody_tests::NEIGHBOUR_AGENT;
use std::thread::sleep;

/// A constraint tests the attribute, so each change makes the scheduler run.
const WRITER: &str = "touch /run/writes; for i in $(seq 1000); do \
                      test -e /run/writes || break; attrd_updater -n load -U $i; sleep 0.25; done";

pub fn measure(table: &mut Table, runs: usize) {
    let ((quiet, ours), (_, peer)) = on_both_engines(|lab| {
        add_neighbours(lab);
        (lab.failovers_ms("crash", runs), (0..runs).map(|_| busy_failover_ms(lab)).collect::<Vec<f64>>())
    });
    table.add("power cut beside a slow start, a crash loop and changes", "ms", "0.1", ours.clone(), peer);
    table.add("the same, beside our quiet failover", "ms", "at most 500 ms more", ours, quiet);
}

fn add_neighbours(lab: &Lab) {
    let cluster = &lab.cluster;
    cluster.on_each(|node| {
        cluster.write(node, "/tmp/agent", NEIGHBOUR_AGENT);
        cluster.ok(node, "install -D /tmp/agent /usr/lib/ocf/resource.d/test/neighbour");
    });
    for command in [
        "resource create slow ocf:test:neighbour delay=20 --disabled",
        "resource create looping ocf:test:neighbour delay=1 crashes=yes --disabled",
        "constraint location slow avoids n1 n3",
        "constraint location looping avoids n1 n3",
        "constraint location slow rule score=1 'defined load'",
    ] {
        cluster.ok("n1", &format!("rhapsody {command}"));
    }
}

fn busy_failover_ms(lab: &Lab) -> f64 {
    let cluster = &lab.cluster;
    lab.restore();
    cluster.ok("n1", "rhapsody resource enable slow looping");
    let mut writer = cluster.spawn("n2", WRITER);
    sleep(GRACE_PERIOD);
    let failover = Failover { fault: &["crash", "n3"], victim: "n3", survivor: "n2" };
    let failover_ms = failover.measure_ms(cluster, POLL_INTERVAL);
    cluster.ok("n2", "rm /run/writes");
    writer.wait().expect("the writer ends");
    cluster.ok("n1", "rhapsody resource disable slow looping --wait=120");
    failover_ms
}
