//! Compares `property set` with pcs, and `simulate -R` with crm_simulate, on large clusters whose resources have been
//! probed on every node. The programs take turns, so that a change of the machine's speed affects both alike.
//!
//! `CIB=FILE` in the environment replaces the generated clusters.

use crate::clusters::{self, History, Size};
use crate::options::wants_peer;
use crate::process::{PCS, processor_ms, wall_ms};
use crate::table::Table;
use crate::{FILE_RUNS_FACTOR, temp};
use rhapsody_tests::bin_dir;
use std::path::Path;
use std::process::Command;

pub fn measure(table: &mut Table, runs: usize) {
    let file = temp::xml_path("bench-probed");
    let path: &str = &file.to_string_lossy();
    let rhapsody = bin_dir().join("rhapsody");

    let (name, cib) = input(Size { nodes: 8, primitives: 300 });
    let set_property = |program: &Path| {
        temp::write(&file, &cib);
        wall_ms(Command::new(program).args(["-f", path, "property", "set", "maintenance-mode=true"]))
    };
    let (ours, peer) = alternate(runs, || set_property(&rhapsody), || set_property(Path::new(PCS)));
    table.add(&format!("-f FILE property set, {name}"), "ms", "0.01", ours, peer);

    let (name, cib) = input(Size { nodes: 16, primitives: 1000 });
    temp::write(&file, &cib);
    let (ours, peer) = alternate(
        runs,
        || processor_ms(&rhapsody, &["simulate", "-R", "-x", path]),
        || processor_ms(Path::new("crm_simulate"), &["-R", "-x", path]),
    );
    table.add(&format!("simulate -R, {name}, processor time"), "ms", "0.02", ours, peer);
    let _ = std::fs::remove_file(&file);
}

/// Returns the name and the text of a CIB.
fn input(size: Size) -> (String, String) {
    match std::env::var("CIB") {
        Ok(path) if !path.is_empty() => {
            let text = std::fs::read_to_string(&path).expect("CIB names a readable file");
            (path, text)
        }
        _ => (format!("probed {}x{}", size.nodes, size.primitives), clusters::cib(size, History::Probed)),
    }
}

/// Returns our samples and the peer's.
fn alternate(
    runs: usize,
    ours: impl Fn() -> Option<f64>,
    peer: impl Fn() -> Option<f64>,
) -> (Vec<f64>, Vec<f64>) {
    let (mut our_ms, mut peer_ms) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        our_ms.extend((0..FILE_RUNS_FACTOR).filter_map(|_| ours()));
        if wants_peer() {
            peer_ms.extend(peer());
        }
    }
    (our_ms, peer_ms)
}
