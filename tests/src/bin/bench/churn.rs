//! Measures the daemons' memory while resources with unique names are created and deleted, and users log in.

use crate::table::Table;
use rhapsody_tests::Cluster;

/// The number of configuration changes. The environment variable `CHANGES` overrides it for a short run.
const CHANGES: usize = 50_000;
/// Resources are created and deleted in batches of this size, so that most of them start before they are deleted.
const BATCH_SIZE: usize = 10;
const CHANGES_PER_CURL: usize = 1000;
/// A resource is created, and deleted.
const CHANGES_PER_RESOURCE: usize = 2;

const LOG_IN: &str =
    "curl -fsk https://localhost:2224/remote/auth -d username=hacluster -d password=rhapsody";

/// The resident anonymous memory of the daemons on n1. The kernel drops and reloads pages of code, so counting those
/// would hide a leak.
#[derive(Clone, Copy)]
struct Memory {
    node_process_mib: f64,
    pcsd_mib: f64,
}

pub fn measure(table: &mut Table) {
    let changes = match std::env::var("CHANGES") {
        Ok(text) if !text.is_empty() => text.parse::<usize>().expect("CHANGES is a number"),
        _ => CHANGES,
    };
    let lab = start_cluster();
    let token = lab.ok("n1", "rhapsody token create bench scope=write").trim().to_owned();
    // Each daemon is compared with itself after a fifth of the changes. That figure takes the peer's column, so a
    // ratio above 1 means that the memory has grown since then.
    let mut baseline = None;
    for done in (0..changes).step_by(CHANGES_PER_CURL) {
        if baseline.is_none() && done >= changes / 5 {
            baseline = Some(idle_memory(&lab));
        }
        lab.write("n1", "/run/requests", curl_config(&token, done / CHANGES_PER_RESOURCE));
        lab.ok("n1", "curl -sS --fail-early -K /run/requests");
        lab.ok("n1", LOG_IN);
    }
    let last = idle_memory(&lab);
    let mut add_row = |name: &str, mib: fn(Memory) -> f64| {
        let label = format!("memory of the {name} after {changes} changes (peer: itself after a fifth)");
        table.add(&label, "MiB", "<= 1.1", vec![mib(last)], Vec::from_iter(baseline.map(mib)));
    };
    add_row("node process", |memory| memory.node_process_mib);
    add_row("pcsd", |memory| memory.pcsd_mib);
}

fn start_cluster() -> Cluster {
    let lab = Cluster::boot("churn", 2);
    // The disk is not being measured, and would take most of the time.
    let mount_tmpfs =
        "mkdir -p /var/lib/rhapsody/cib && mount -t tmpfs -o mode=700 cib /var/lib/rhapsody/cib";
    for node in lab.nodes() {
        lab.ok(node, mount_tmpfs);
    }
    lab.authenticate();
    lab.set_up("churn", &["totem", "token=30000"]);
    lab.ok("n1", "rhapsody cluster start --all --wait=120");
    lab.ok("n1", "rhapsody property set stonith-enabled=false");
    lab
}

/// Builds the configuration for one curl, which sends all its requests over one connection.
fn curl_config(token: &str, first_resource: usize) -> String {
    let resources = first_resource..first_resource + CHANGES_PER_CURL / CHANGES_PER_RESOURCE;
    let mut requests = Vec::new();
    for batch_start in resources.step_by(BATCH_SIZE) {
        for options in ["request = PUT\njson = {\"agent\":\"ocf:rhapsody:Dummy\"}", "request = DELETE"] {
            for number in batch_start..batch_start + BATCH_SIZE {
                requests.push(format!(
                    "url = https://localhost:2224/v1/resources/resource-{number}\n{options}\n\
                     oauth2-bearer = {token}\ninsecure\nfail\noutput = /dev/null\n"
                ));
            }
        }
    }
    requests.join("next\n")
}

/// Waits until the cluster is idle, and reads the daemons' memory.
fn idle_memory(lab: &Cluster) -> Memory {
    lab.ok("n1", "rhapsody status wait");
    let anonymous_mib = |pid: &str| {
        let kib = lab.ok("n1", &format!("awk '/^RssAnon:/ {{ print $2 }}' /proc/{pid}/status"));
        kib.trim().parse::<f64>().expect("the kernel reports a number") / 1024.0
    };
    Memory {
        node_process_mib: anonymous_mib("$(grep -o '^[0-9]*' /run/rhapsody/node.pid)"),
        pcsd_mib: anonymous_mib("$(pidof -s rhapsody-pcsd)"),
    }
}
