//! Compares commands on a file with 300 resources with pcs. Each time covers the whole process, from exec to exit.

use crate::options::wants_peer;
use crate::process::{PCS, wall_ms};
use crate::table::Table;
use crate::temp;
use rhapsody_tests::bin_dir;
use std::path::Path;
use std::process::{Command, Stdio};

const RESOURCES: usize = 300;
const BLOCK_SIZE: usize = 10;
const BLOCKS: usize = RESOURCES / BLOCK_SIZE;

/// The commands to measure. The installed pcs may not support all of them.
pub const COMMANDS: &[&str] = &[
    "resource create new ocf:heartbeat:Dummy op monitor interval=10s",
    "resource update r150 fake=2",
    "resource meta r150 priority=5",
    "resource group add g0 r299",
    "resource clone r298",
    "resource delete r297",
    "resource disable r150",
    "resource config",
    "resource config r150",
    "resource config --output-format=json",
    "constraint location r170 prefers n1=50",
    "constraint order r170 then r180",
    "constraint colocation add r170 with r180",
    "constraint",
    "property set maintenance-mode=true",
    "tag create t r1 r2 r3",
    "resource defaults update resource-stickiness=10",
    "node attribute n1 rack=a",
    "stonith level add 1 n1 fence",
    "status query resource r10 exists",
];

pub fn measure(table: &mut Table, runs: usize) {
    if !Path::new("/usr/lib/ocf/resource.d/heartbeat/Dummy").exists() {
        println!("resource-agents is not installed: commands on a large file are not measured");
        return;
    }
    let file = temp::xml_path("bench-300");
    let (rhapsody, pcs) = (bin_dir().join("rhapsody"), Path::new(PCS));
    let cib = cib();
    // pcs is much slower, so it gets fewer runs.
    let peer_runs = (runs / 20).max(1);
    for line in COMMANDS {
        // The first run fills caches and is not counted. Those of pcs are filled by the commands on the empty file.
        times_ms(&rhapsody, &file, &cib, line, 1);
        let ours = times_ms(&rhapsody, &file, &cib, line, runs);
        assert!(!ours.is_empty(), "{line}");
        let peer = if wants_peer() && pcs.exists() {
            times_ms(pcs, &file, &cib, line, peer_runs)
        } else {
            Vec::new()
        };
        table.add(&format!("-f FILE {line}, {RESOURCES} resources"), "ms", "10 ms, 0.025", ours, peer);
    }
    let _ = std::fs::remove_file(file);
}

/// Returns the time of each run on a fresh copy of `cib`, or an empty list if the command fails.
fn times_ms(program: &Path, file: &Path, cib: &str, line: &str, runs: usize) -> Vec<f64> {
    let mut command = Command::new(program);
    command.arg("-f").arg(file).args(line.split(' ')).stdin(Stdio::null());
    let mut times = Vec::new();
    for _ in 0..runs {
        temp::write(file, cib);
        let Some(ms) = wall_ms(&mut command) else {
            return Vec::new();
        };
        times.push(ms);
    }
    times
}

/// Generates three nodes, a fence device, and the primitives `r0` to `r299` in blocks of ten.
pub fn cib() -> String {
    let resources: String = (0..BLOCKS).map(block_resources).collect();
    let constraints: String = (0..BLOCKS).map(block_constraints).collect();
    format!(
        "<cib crm_feature_set=\"3.16.1\" validate-with=\"pacemaker-3.9\" epoch=\"1\" num_updates=\"0\" \
         admin_epoch=\"0\"><configuration><crm_config/><nodes><node id=\"1\" uname=\"n1\"/>\
         <node id=\"2\" uname=\"n2\"/><node id=\"3\" uname=\"n3\"/></nodes>\
         <resources><primitive id=\"fence\" class=\"stonith\" type=\"fence_ipmilan\"/>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status/></cib>"
    )
}

/// The first half of the blocks are groups. In every fifth block, the group or else each primitive is cloned.
fn block_resources(block: usize) -> String {
    let (is_grouped, is_cloned) = (block < BLOCKS / 2, block % 5 == 1);
    let first = block * BLOCK_SIZE;
    let mut resources: Vec<String> = (first..first + BLOCK_SIZE).map(primitive).collect();
    if is_grouped {
        resources = vec![format!("<group id=\"g{block}\">{}</group>", resources.concat())];
    }
    if is_cloned {
        for (index, resource) in resources.iter_mut().enumerate() {
            let name = if index == 0 { format!("g{block}") } else { format!("r{}", first + index) };
            *resource = format!("<clone id=\"{name}-clone\">{resource}</clone>");
        }
    }
    resources.concat()
}

fn primitive(number: usize) -> String {
    let (id, value) = (format!("r{number}"), number % BLOCK_SIZE);
    format!(
        "<primitive id=\"{id}\" class=\"ocf\" provider=\"heartbeat\" type=\"Dummy\">\
         <instance_attributes id=\"{id}-ia\"><nvpair id=\"{id}-ia-fake\" name=\"fake\" value=\"{value}\"/>\
         </instance_attributes><operations>\
         <op id=\"{id}-monitor-interval-10s\" name=\"monitor\" interval=\"10s\" timeout=\"20s\"/>\
         <op id=\"{id}-start-interval-0s\" name=\"start\" interval=\"0s\" timeout=\"20s\"/>\
         <op id=\"{id}-stop-interval-0s\" name=\"stop\" interval=\"0s\" timeout=\"20s\"/>\
         </operations></primitive>"
    )
}

/// A block's first primitive prefers a node, and starts before the second primitive of the next block.
fn block_constraints(block: usize) -> String {
    let first = block * BLOCK_SIZE;
    let (node, then) = (1 + block % 3, (first + BLOCK_SIZE + 1) % RESOURCES);
    format!(
        "<rsc_location id=\"l{block}\" rsc=\"r{first}\" node=\"n{node}\" score=\"100\"/>\
         <rsc_order id=\"o{block}\" first=\"r{first}\" then=\"r{then}\"/>"
    )
}
