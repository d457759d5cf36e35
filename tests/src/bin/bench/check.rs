//! Compares `cluster check` with one run of `crm_simulate`, and with `pcs status`. Both sides read the same file.

use crate::clusters::{Size, cib};
use crate::scheduler::processor_ms;
use crate::table::Table;
use rhapsody_tests::{Cluster, bin_dir};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// The DC runs its first round two minutes after its pcsd starts. By this time, all nodes have finished their
/// predictions.
const FIRST_ROUND_OVER: Duration = Duration::from_secs(170);

/// Returns a command's wall time, or `None` if it fails. Processor time would miss the child processes of pcs.
fn wall_ms(program: &Path, words: &[&str]) -> Option<f64> {
    let began = Instant::now();
    let status =
        Command::new(program).args(words).stdout(Stdio::null()).stderr(Stdio::null()).status().ok()?;
    status.success().then(|| began.elapsed().as_secs_f64() * 1000.0)
}

fn cib_of_unrelated_resources(count: usize) -> String {
    let primitive = |n| {
        format!(
            "<primitive id='r{n}' class='ocf' provider='heartbeat' type='Dummy'><operations>\
             <op id='m{n}' name='monitor' interval='10s'/></operations></primitive>"
        )
    };
    let resources: String = (0..count).map(primitive).collect();
    cib(Size { nodes: 3, primitives: 0 }, true).replace("</resources>", &format!("{resources}</resources>"))
}

pub fn measure(table: &mut Table, runs: usize) {
    let program = bin_dir().join("rhapsody");
    let file = std::env::temp_dir().join(format!("rhapsody-bench-check-{}.xml", std::process::id()));
    let path: &str = &file.to_string_lossy();
    let start = |size| {
        std::fs::write(&file, cib(size, true)).expect("the temporary directory can be written");
        wall_ms(&program, &["simulate", "-x", path, "--in-place"]).expect("the resources start");
    };
    let check = ["-f", path, "cluster", "check"];

    start(Size { nodes: 16, primitives: 1000 });
    let ours = (0..runs).filter_map(|_| processor_ms(&program, &check)).collect();
    let peer = processor_ms(Path::new("crm_simulate"), &["-S", "-x", path, "--node-fail", "node01"]);
    let what = "cluster check, each of 16 nodes with 1000 resources; crm_simulate, one node";
    table.add(what, "ms", "ratio 1", ours, Vec::from_iter(peer));

    start(Size { nodes: 3, primitives: 30 });
    let ours = (0..runs).filter_map(|_| wall_ms(&program, &check)).collect();
    // pcs refuses a CIB file without a corosync.conf.
    let conf = file.with_extension("conf");
    std::fs::write(&conf, "totem {\n  cluster_name: bench\n}\n")
        .expect("the temporary directory can be written");
    let status = ["-f", path, "--corosync_conf", &conf.to_string_lossy(), "status"];
    let peer = (0..runs).filter_map(|_| wall_ms(Path::new("/usr/sbin/pcs"), &status)).collect();
    let _ = std::fs::remove_file(&conf);
    table.add(
        "cluster check, all failures of 3 nodes with 30 resources; pcs status",
        "ms",
        "ratio 0.1",
        ours,
        peer,
    );

    let [few, many] = [30, 300].map(|count| {
        std::fs::write(&file, cib_of_unrelated_resources(count))
            .expect("the temporary directory can be written");
        (0..runs).filter_map(|_| processor_ms(&program, &check)).collect()
    });
    table.add("cluster check, 300 unrelated resources on 3 nodes; 30 of them", "ms", "ratio 15", many, few);
    let _ = std::fs::remove_file(&file);
}

/// The processor time that a node's pcsd and its children have used so far: fields 14 to 17 of its `stat` file.
fn pcsd_ms(cluster: &Cluster, node: &str) -> f64 {
    let script = "awk -v hz=$(getconf CLK_TCK) '{ print ($14 + $15 + $16 + $17) * 1000 / hz }' \
                  /proc/$(pidof -s rhapsody-pcsd)/stat";
    cluster.ok(node, script).trim().parse().expect("awk prints a number")
}

/// Measures one of pcsd's background rounds of probes, comparisons and predictions. Each resource has a process.
pub fn measure_round(table: &mut Table) {
    let began = Instant::now();
    let lab = Cluster::start("round", 3, &[]);
    lab.ok("n1", "rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2 n3'");
    let primitive = |n: u32| {
        format!(
            "<primitive id='r{n}' class='ocf' provider='heartbeat' type='anything'><instance_attributes id='a{n}'>\
             <nvpair id='b{n}' name='binfile' value='/bin/sleep'/><nvpair id='c{n}' name='cmdline_options' value='9{n}999'/>\
             <nvpair id='p{n}' name='pidfile' value='/run/r{n}.pid'/>\
             </instance_attributes><operations><op id='m{n}' name='monitor' interval='60s'/></operations></primitive>"
        )
    };
    let resources: String = (0..30).map(primitive).collect();
    lab.write("n1", "/run/new.xml", format!("<resources>{resources}</resources>"));
    lab.ok("n1", "cibadmin --modify --allow-create --xml-file /run/new.xml && rhapsody status wait 90");
    let was_probed = || !lab.ok("n1", "rhapsody cluster check --no-probes").contains("were not probed");
    // The prediction after this change is not part of the round.
    std::thread::sleep(Duration::from_secs(15));
    assert!(!was_probed(), "the setup took so long that the round is over");
    let before: Vec<f64> = lab.nodes().iter().map(|node| pcsd_ms(&lab, node)).collect();
    std::thread::sleep(FIRST_ROUND_OVER.saturating_sub(began.elapsed()));
    let used = lab.nodes().iter().zip(before).map(|(node, before)| pcsd_ms(&lab, node) - before).collect();
    assert!(was_probed(), "no round has run");
    let what = "one background round of the check, 3 nodes with 30 resources, processor time on each node";
    table.add(what, "ms", "1000 ms", used, Vec::new());
}
