//! `cluster check` beside one run of `crm_simulate`, and beside `pcs status`. Both sides read the same file.

use crate::clusters::{Size, cib};
use crate::scheduler::processor_ms;
use crate::table::Table;
use rhapsody_tests::bin_dir;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Instant;

/// Wall time, because pcs does its work in child processes.
fn wall_ms(program: &Path, words: &[&str]) -> Option<f64> {
    let began = Instant::now();
    let status =
        Command::new(program).args(words).stdout(Stdio::null()).stderr(Stdio::null()).status().ok()?;
    status.success().then(|| began.elapsed().as_secs_f64() * 1000.0)
}

fn unrelated(count: usize) -> String {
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
    let ours = bin_dir().join("rhapsody");
    let file = std::env::temp_dir().join(format!("rhapsody-bench-check-{}.xml", std::process::id()));
    let path: &str = &file.to_string_lossy();
    let start = |size| {
        std::fs::write(&file, cib(size, true)).expect("the temporary folder can be written");
        wall_ms(&ours, &["simulate", "-x", path, "--in-place"]).expect("the resources start");
    };
    let check = ["-f", path, "cluster", "check"];

    start(Size { nodes: 16, primitives: 1000 });
    let mine = (0..runs).filter_map(|_| processor_ms(&ours, &check)).collect();
    let peer = processor_ms(Path::new("crm_simulate"), &["-S", "-x", path, "--node-fail", "node01"]);
    let what = "cluster check, each of 16 nodes with 1000 resources; crm_simulate, one node";
    table.add(what, "ms", "ratio 1", mine, Vec::from_iter(peer));

    start(Size { nodes: 3, primitives: 30 });
    let mine = (0..runs).filter_map(|_| wall_ms(&ours, &check)).collect();
    // pcs refuses a CIB file without a corosync.conf.
    let conf = file.with_extension("conf");
    std::fs::write(&conf, "totem {\n  cluster_name: bench\n}\n")
        .expect("the temporary folder can be written");
    let status = ["-f", path, "--corosync_conf", &conf.to_string_lossy(), "status"];
    let peer = (0..runs).filter_map(|_| wall_ms(Path::new("/usr/sbin/pcs"), &status)).collect();
    let _ = std::fs::remove_file(&conf);
    table.add(
        "cluster check, all failures of 3 nodes with 30 resources; pcs status",
        "ms",
        "ratio 0.1",
        mine,
        peer,
    );

    let [few, many] = [30, 300].map(|count| {
        std::fs::write(&file, unrelated(count)).expect("the temporary folder can be written");
        (0..runs).filter_map(|_| processor_ms(&ours, &check)).collect()
    });
    table.add("cluster check, 300 unrelated resources on 3 nodes; 30 of them", "ms", "ratio 15", many, few);
    let _ = std::fs::remove_file(&file);
}
