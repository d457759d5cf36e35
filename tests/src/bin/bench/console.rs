//! The web console in Chromium. The large overview is rendered here from a generated CIB, not by 32 live nodes.

use crate::clusters::{self, Size};
use crate::table::Table;
use rhapsody_cib::Cib;
use rhapsody_console::{Backend, Cluster, Context, Error, Failover, Input, Mode, Outcome, Session};
use rhapsody_status::Status;
use rhapsody_tests::bin_dir;
use serde_json::{Value, from_value, json};
use std::process::{Command, Stdio};
use std::time::Instant;

const LARGE: Size = Size { nodes: 32, primitives: 1000 };

pub fn measure(table: &mut Table, runs: usize) {
    let (xml, overview) = (running_cluster(), bin_dir().join("console-large.html"));
    let (mut reading, mut rendering) = (Vec::new(), Vec::new());
    for _ in 0..runs {
        let started = Instant::now();
        let cib = Cib::parse(&xml).expect("the generated CIB is valid");
        let status = Status::new(&cib, 0);
        reading.push(started.elapsed().as_secs_f64() * 1000.0);
        let started = Instant::now();
        let html = render(&cib, &status);
        rendering.push(started.elapsed().as_secs_f64() * 1000.0);
        std::fs::write(&overview, html).expect("the directory of the programs is writable");
    }
    let mut browser = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/console/run"));
    browser.arg("bench").arg(bin_dir()).arg(runs.to_string()).arg(overview).stderr(Stdio::inherit());
    let output = browser.output().expect("tests/console/run starts");
    let figures: Value = serde_json::from_slice(&output.stdout).expect("the browser has measured");
    let figure = |name: &str| from_value::<Vec<f64>>(figures[name].clone()).expect("a list of numbers");
    let painted = rendering.iter().zip(figure("paint")).map(|(server, browser)| server + browser).collect();
    for (what, unit, target, values) in [
        ("console: first view, with all its files", "kB", "< 100 kB", figure("size")),
        ("console: from an event to the page", "ms", "< 100 ms", figure("event")),
        ("console, 32 nodes and 1000 resources: CIB to status", "ms", "", reading),
        ("console, the same: status to HTML", "ms", "", rendering),
        ("console, the same: status to painted overview", "ms", "< 200 ms", painted),
    ] {
        table.add(what, unit, target, values, Vec::new());
    }
}

/// Generates a CIB in which each primitive was probed everywhere and runs on one node, in blocks of five.
fn running_cluster() -> String {
    // The histories are ordered by node, and then by primitive.
    let start = |(index, history): (usize, &str)| {
        let (node, primitive) = (index / LARGE.primitives, index % LARGE.primitives);
        if primitive / 5 % LARGE.nodes != node {
            return history.to_owned();
        }
        // Change the probe's expected and actual result from 7 (not running) to 0 (running).
        history.replace("1:0:7:", "1:0:0:").replace("0:7;", "0:0;").replace("rc-code=\"7\"", "rc-code=\"0\"")
    };
    clusters::cib(LARGE, true).split_inclusive("</lrm_resource>").enumerate().map(start).collect()
}

struct NoHistory;

impl Backend for NoHistory {
    fn run(&self, command: &'static str, _: Value, _: Mode) -> Result<Outcome, Error> {
        // After this error the page omits the prediction, which `--only check` measures.
        assert_eq!(command, "rhapsody.cluster.check", "this benchmark would not measure that command");
        Err(Error { status: 403, reports: Vec::new() })
    }

    fn failovers(&self) -> Result<Vec<Failover>, Error> {
        Ok(Vec::new())
    }
}

fn render(cib: &Cib, status: &Status) -> String {
    let votes = LARGE.nodes;
    let quorum = json!({
        "quorate": true, "expected_votes": votes, "highest_expected": votes, "total_votes": votes,
        "quorum": votes / 2 + 1, "flags": [], "view": 1, "members": [],
    });
    let quorum = &from_value(quorum).expect("a quorum");
    let members = &from_value(json!({"view": 1, "local": "node01", "members": []})).expect("a membership");
    let cluster = Ok(Cluster { cib, status, quorum, members, version: "0.1" });
    let session = Session { user: "hacluster".to_owned(), may_write: true, ..Session::default() };
    let context = Context { backend: &NoHistory, session, node: "node01", now: 0, cluster };
    rhapsody_console::page(&context, "/", &Input::parse(b"")).html
}
