//! Compares `crm` with crmsh on the same file (`CIB_file`). Each time covers the whole process, from exec to exit.

use crate::clusters::{self, Size};
use crate::table::Table;
use rhapsody_tests::bin_dir;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

/// Returns the milliseconds of each run, or an empty list if the program does not show the cluster.
fn time(mut command: Command, file: &Path, runs: usize) -> Vec<f64> {
    command.env("CIB_file", file);
    let once = |_| {
        let begin = Instant::now();
        let out = command.output().ok()?;
        let ms = begin.elapsed().as_secs_f64() * 1000.0;
        (out.status.success() && String::from_utf8_lossy(&out.stdout).contains("node01")).then_some(ms)
    };
    // The first run fills caches and is not counted.
    (0..=runs).map(once).skip(1).collect::<Option<_>>().unwrap_or_default()
}

pub fn measure(table: &mut Table, runs: usize) {
    let file = std::env::temp_dir().join(format!("rhapsody-bench-crm-{}.xml", std::process::id()));
    let crmsh = std::env::var_os("CRMSH").map_or_else(|| PathBuf::from("/usr/sbin/crm"), PathBuf::from);
    if !crmsh.exists() {
        println!("crmsh is not installed (CRMSH=PROGRAM names another one): crm is measured alone");
    }
    for primitives in [10, 300] {
        let cib = clusters::cib(Size { nodes: 3, primitives }, true);
        std::fs::write(&file, cib).expect("the temporary directory can be written");
        for line in ["status", "configure show"] {
            let (mut ours, mut theirs) = (Command::new(bin_dir().join("rhapsody")), Command::new(&crmsh));
            ours.arg("crm").args(line.split(' '));
            theirs.args(line.split(' '));
            let (ours, theirs) = (time(ours, &file, runs), time(theirs, &file, (runs / 10).max(3)));
            assert!(!ours.is_empty(), "crm {line}");
            table.add(&format!("crm {line}, {primitives} resources"), "ms", "0.025", ours, theirs);
        }
    }
    let _ = std::fs::remove_file(file);
}
