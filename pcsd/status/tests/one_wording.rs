//! Checks that a simulation and crm_mon print the same resource list for the same CIB.

use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use rhapsody_status::simulation::Text;
use rhapsody_status::{Show, Status};
use std::path::{Path, PathBuf};

const NOW: i64 = 1_790_000_000;

fn files(directory: &Path, found: &mut Vec<PathBuf>) {
    for path in std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            files(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "xml") {
            found.push(path);
        }
    }
}

/// The lines below the title, without the indentation that they share.
fn resources(text: &str) -> Vec<&str> {
    let title = "Full List of Resources:";
    let mut lines = text.lines().skip_while(|line| !line.trim_start_matches("  * ").starts_with(title));
    let Some(first) = lines.next() else { return Vec::new() };
    let indent = first.len() - title.len();
    let depth = if indent == 0 { 0 } else { 2 };
    lines.take_while(|line| !line.is_empty()).map(|line| &line[depth..]).collect()
}

#[test]
fn simulations_and_crm_mon_list_resources_identically() {
    let mut found = Vec::new();
    files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../../cluster-core/scheduler/testdata"), &mut found);
    assert!(found.len() > 100, "the scheduler's test cases were not found");
    let mut compared = 0;
    for path in found {
        let source = std::fs::read_to_string(&path).unwrap();
        let mut simulated = Text::default();
        let request = Request { now: NOW, ..Request::default() };
        simulate(&read_cib(source.clone()).unwrap(), &request, &mut simulated).unwrap();
        let status = Status::new(&Cib::parse(&source).unwrap(), NOW);
        let mon = status.text(&Show { inactive: true, ..Show::default() });
        let (simulated, mon) = (resources(&simulated.text), resources(&mon));
        compared += mon.len();
        assert_eq!(simulated, mon, "{}", path.display());
    }
    assert!(compared > 500, "only {compared} lines were compared");
}
