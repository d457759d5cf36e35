//! `batch`, `crm configure load` and `apply` with 300 and 3,000 resources: time, its growth, and memory.
//!
//! Each resource has a parameter, a monitor and a location, and they are grouped in threes. GNU time
//! measures the peak memory.

use crate::table::{Table, median};
use rhapsody_tests::bin_dir;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

const GNU_TIME: &str = "/usr/bin/time";
const EMPTY_CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration><crm_config/><nodes><node id="1" uname="node01"/></nodes><resources/><constraints/></configuration>
  <status/>
</cib>"#;
/// Each command with its input file, which is also its standard input.
const COMMANDS: [(&str, &str); 4] = [
    ("batch", "batch.txt"),
    ("crm configure load update a.crm", "a.crm"),
    ("apply a.json", "a.json"),
    ("apply a.toml", "a.toml"),
];

pub fn measure(table: &mut Table, runs: usize) {
    if !Path::new(GNU_TIME).exists() {
        println!("{GNU_TIME} is not installed: large inputs are not measured");
        return;
    }
    let dir = std::env::temp_dir().join(format!("rhapsody-bench-input-{}", std::process::id()));
    fs::create_dir_all(&dir).expect("the temporary directory can be written");
    let [small, large] = [300, 3000].map(|resources| {
        write_inputs(&dir, resources);
        COMMANDS
            .map(|(line, input)| (0..runs).map(|_| run(&dir, line, input)).unzip::<_, _, Vec<_>, Vec<_>>())
    });
    for (((line, _), (small, _)), (seconds, megabytes)) in COMMANDS.into_iter().zip(small).zip(large) {
        let growth = median(&seconds).zip(median(&small)).map(|(large, small)| large / small);
        table.add(&format!("{line}, 3000 resources"), "s", "< 3 s", seconds, Vec::new());
        table.add(&format!("{line}, 3000 resources, memory"), "MB", "< 200 MB", megabytes, Vec::new());
        table.add(
            &format!("{line}, 3000 / 300 resources"),
            "x",
            "<= 15 x",
            Vec::from_iter(growth),
            Vec::new(),
        );
    }
    let _ = fs::remove_dir_all(dir);
}

fn write_inputs(dir: &Path, resources: usize) {
    let (mut batch, mut crm) = (String::new(), String::new());
    for n in 1..=resources {
        let resource = format!("r{n} ocf:rhapsody:Dummy state=/run/r{n} op monitor interval=10s");
        let _ = writeln!(batch, "resource create {resource}\nconstraint location r{n} prefers node01=5");
        let _ = writeln!(crm, "primitive {resource}\nlocation l{n} r{n} 5: node01");
        if n % 3 == 0 {
            let group = format!("g{n} r{} r{} r{n}", n - 2, n - 1);
            let _ = writeln!(batch, "resource group add {group}");
            let _ = writeln!(crm, "group {group}");
        }
    }
    fs::write(dir.join("batch.txt"), batch).expect("the batch can be written");
    fs::write(dir.join("a.crm"), crm).expect("the script can be written");
    run(dir, "batch", "batch.txt");
    for (file, word) in [("a.json", "--output-format=json"), ("a.toml", "export")] {
        let mut export = Command::new(bin_dir().join("rhapsody"));
        let out = export.current_dir(dir).args(["-f", "cib.xml", "config", word]).output();
        fs::write(dir.join(file), out.expect("rhapsody runs").stdout).expect("the export can be written");
    }
}

/// Seconds and megabytes of one run on a CIB without resources.
fn run(dir: &Path, line: &str, input: &str) -> (f64, f64) {
    fs::write(dir.join("cib.xml"), EMPTY_CIB).expect("the CIB can be written");
    let mut command = Command::new(GNU_TIME);
    command.current_dir(dir).args(["-f", "%M", "-o", "memory"]).arg(bin_dir().join("rhapsody"));
    command.args(["-f", "cib.xml"]).args(line.split(' '));
    command.stdin(fs::File::open(dir.join(input)).expect("the input was written"));
    let begin = Instant::now();
    let out = command.output().expect("rhapsody runs");
    let seconds = begin.elapsed().as_secs_f64();
    assert!(out.status.success(), "{line}: {}", String::from_utf8_lossy(&out.stderr));
    let kilobytes =
        fs::read_to_string(dir.join("memory")).ok().and_then(|text| text.trim().parse::<f64>().ok());
    (seconds, kilobytes.expect("time reports the memory") / 1024.0)
}
