//! Compares commands on an empty CIB file with pcs. Each time covers the whole process, from exec to exit.

use crate::options::wants_peer;
use crate::process::{PCS, wall_ms};
use crate::table::Table;
use crate::temp;
use rhapsody_tests::bin_dir;
use std::path::Path;
use std::process::Command;

/// An empty CIB that both programs accept.
pub const EMPTY_CIB: &str = "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"1\" \
    num_updates=\"0\" admin_epoch=\"0\"><configuration><crm_config/><nodes/><resources/><constraints/>\
    </configuration><status/></cib>";

pub const COMMANDS: [&str; 2] =
    ["resource create d ocf:heartbeat:Dummy", "property set stonith-enabled=false"];

pub fn measure(table: &mut Table, runs: usize) {
    let file = std::env::temp_dir().join("rhapsody-bench-cib.xml");
    let pcs = Path::new(PCS);
    // pcs is much slower, so it gets fewer runs.
    let peer_runs = (runs / 10).max(3);
    for line in COMMANDS {
        let ours = times_ms(&bin_dir().join("rhapsody"), &file, line, runs);
        let peer =
            if wants_peer() && pcs.exists() { times_ms(pcs, &file, line, peer_runs) } else { Vec::new() };
        table.add(&format!("-f FILE {line}"), "ms", "10 ms", ours, peer);
    }
    let _ = std::fs::remove_file(file);
}

/// Returns the time of each run on a fresh file. Panics if the command fails.
fn times_ms(program: &Path, file: &Path, line: &str, runs: usize) -> Vec<f64> {
    let mut command = Command::new(program);
    command.arg("-f").arg(file).args(line.split(' '));
    let mut times = Vec::new();
    for _ in 0..runs {
        temp::write(file, EMPTY_CIB);
        times.push(wall_ms(&mut command).unwrap_or_else(|| panic!("{command:?} fails")));
    }
    times
}
