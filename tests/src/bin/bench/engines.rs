//! Compares our commands with pcs, on one live Pacemaker cluster.

use crate::table::Table;
use rhapsody_tests::{Cluster, has};

/// `$RANDOM` gives each new resource its own name.
const COMMANDS: [(&str, &str); 3] = [
    ("status", "status"),
    ("config", "config"),
    ("resource create", "resource create new$RANDOM$RANDOM ocf:pacemaker:Dummy --disabled"),
];

pub fn measure(table: &mut Table, runs: usize) {
    if !has("pacemakerd") || !has("pcs") {
        return;
    }
    // One node, because Pacemaker takes minutes to probe a thousand resources on each.
    let lab = Cluster::boot_with("bench-engines", 1, &["--systemd"]);
    lab.authenticate();
    lab.set_up("bench", &["--engine pacemaker --start --wait=180"]);
    lab.ok("n1", "rhapsody property set stonith-enabled=false load-threshold=10000% node-action-limit=8");
    lab.ok("n1", "rhapsody resource op defaults update record-pending=false timeout=300s");
    for (first, count, target) in [(0, 30, "0.1"), (30, 1000, "0.25")] {
        let primitive = |n| {
            format!(
                "<primitive id='r{n}' class='ocf' provider='pacemaker' type='Dummy'><operations><op id='r{n}-m' name='monitor' interval='1h'/></operations></primitive>"
            )
        };
        lab.write(
            "n1",
            "/tmp/resources",
            format!("<resources>{}</resources>", (first..count).map(primitive).collect::<String>()),
        );
        lab.ok("n1", "/usr/sbin/cibadmin --modify --scope resources --xml-file /tmp/resources");
        let peer = COMMANDS.map(|(_, words)| time(&lab, &format!("/usr/sbin/pcs {words}"), runs));
        for (verb, mode) in [("stop", "without pcsd"), ("start", "with pcsd")] {
            lab.ok("n1", &format!("systemctl {verb} rhapsody-pcsd"));
            for ((name, words), peer) in COMMANDS.iter().zip(&peer) {
                let ours = time(&lab, &format!("rhapsody {words}"), runs);
                table.add(
                    &format!("{name} on Pacemaker, {count} resources, {mode}"),
                    "ms",
                    target,
                    ours,
                    peer.clone(),
                );
            }
        }
        let peak = lab.ok(
            "n1",
            "awk '/^VmHWM/ { print $2 / 1024 }' /proc/$(systemctl show -P MainPID rhapsody-pcsd)/status",
        );
        let target = if count == 30 { "30 MiB" } else { "-" };
        table.add(
            &format!("peak memory of pcsd on Pacemaker, {count} resources"),
            "MiB",
            target,
            peak.trim().parse().into_iter().collect(),
            Vec::new(),
        );
    }
}

/// Wall time in ms, taken inside the node, each time on an idle cluster.
fn time(lab: &Cluster, command: &str, runs: usize) -> Vec<f64> {
    let script = format!(
        "rhapsody tools crm_resource --wait --timeout 3600s && PATH=/usr/sbin:/usr/bin \
         bash -c 'TIMEFORMAT=%3R; time {command} > /dev/null 2>&1' 2>&1"
    );
    let seconds = |_| lab.ok("n1", &script).trim().parse::<f64>().expect("bash prints the time");
    (0..runs).map(seconds).map(|seconds| seconds * 1000.0).collect()
}
