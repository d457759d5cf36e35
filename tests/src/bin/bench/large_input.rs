//! Measures `batch`, `crm configure load` and `apply` with 300 and 3,000 resources: time, its growth, and memory.
//!
//! Each resource has a parameter, a monitor and a location, and they are grouped in threes. GNU time measures the peak
//! memory.

use crate::table::{Table, median};
use rhapsody_tests::bin_dir;
use std::fmt::Write;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Instant;

const GNU_TIME: &str = "/usr/bin/time";
const EMPTY_CIB: &str = r#"<cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/><nodes><node id="1" uname="node01"/></nodes><resources/><constraints/>
  </configuration>
  <status/>
</cib>"#;

/// Each command with its input file, which is also its standard input.
const COMMANDS: [(&str, &str); 4] = [
    ("batch", "batch.txt"),
    ("crm configure load update a.crm", "a.crm"),
    ("apply a.json", "a.json"),
    ("apply a.toml", "a.toml"),
];

/// The cost of one run of a command.
struct Sample {
    seconds: f64,
    megabytes: f64,
}

pub fn measure(table: &mut Table, runs: usize) {
    if !Path::new(GNU_TIME).exists() {
        println!("{GNU_TIME} is not installed: large inputs are not measured");
        return;
    }
    let dir = std::env::temp_dir().join(format!("rhapsody-bench-input-{}", std::process::id()));
    fs::create_dir_all(&dir).expect("the temporary directory can be written");
    let small = sample_commands(&dir, 300, runs);
    let large = sample_commands(&dir, 3000, runs);
    for (index, (line, _)) in COMMANDS.iter().enumerate() {
        add_rows(table, line, &small[index], &large[index]);
    }
    let _ = fs::remove_dir_all(dir);
}

/// Returns the samples of each of `COMMANDS`.
fn sample_commands(dir: &Path, resources: usize, runs: usize) -> [Vec<Sample>; COMMANDS.len()] {
    write_scripts(dir, resources);
    write_exports(dir);
    COMMANDS.map(|(line, input)| (0..runs).map(|_| run(dir, line, input)).collect())
}

fn add_rows(table: &mut Table, line: &str, small: &[Sample], large: &[Sample]) {
    let seconds = |samples: &[Sample]| samples.iter().map(|sample| sample.seconds).collect::<Vec<_>>();
    let megabytes = large.iter().map(|sample| sample.megabytes).collect();
    let growth = median(&seconds(large)).zip(median(&seconds(small))).map(|(large, small)| large / small);
    table.add_without_peer(&format!("{line}, 3000 resources"), "s", "< 3 s", seconds(large));
    table.add_without_peer(&format!("{line}, 3000 resources, memory"), "MB", "< 200 MB", megabytes);
    table.add_without_peer(&format!("{line}, 3000 / 300 resources"), "x", "<= 15 x", Vec::from_iter(growth));
}

/// Writes the same configuration as a batch and as a crm script.
fn write_scripts(dir: &Path, resources: usize) {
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
}

/// Writes the inputs of `apply`, by running the batch and exporting its result.
fn write_exports(dir: &Path) {
    run(dir, "batch", "batch.txt");
    for (file, argument) in [("a.json", "--output-format=json"), ("a.toml", "export")] {
        let mut export = Command::new(bin_dir().join("rhapsody"));
        let output = export.current_dir(dir).args(["-f", "cib.xml", "config", argument]).output();
        fs::write(dir.join(file), output.expect("rhapsody runs").stdout).expect("the export can be written");
    }
}

/// Runs a command on a CIB without resources, and leaves the result in `cib.xml`.
fn run(dir: &Path, line: &str, input: &str) -> Sample {
    fs::write(dir.join("cib.xml"), EMPTY_CIB).expect("the CIB can be written");
    let mut command = Command::new(GNU_TIME);
    // `%M` is the peak resident memory in kilobytes.
    command.current_dir(dir).args(["-f", "%M", "-o", "memory"]).arg(bin_dir().join("rhapsody"));
    command.args(["-f", "cib.xml"]).args(line.split(' '));
    command.stdin(fs::File::open(dir.join(input)).expect("the input was written"));
    let begin = Instant::now();
    let out = command.output().expect("rhapsody runs");
    let seconds = begin.elapsed().as_secs_f64();
    assert!(out.status.success(), "{line}: {}", String::from_utf8_lossy(&out.stderr));
    let kilobytes =
        fs::read_to_string(dir.join("memory")).ok().and_then(|text| text.trim().parse::<f64>().ok());
    Sample { seconds, megabytes: kilobytes.expect("time reports the memory") / 1024.0 }
}
