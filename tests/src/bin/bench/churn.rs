//! Measures the daemons' memory while resources with unique names are created and deleted, and users log in.

use crate::table::Table;
use rhapsody_tests::Cluster;

/// The number of configuration changes. The environment variable `CHANGES` overrides it for a short run.
const CHANGES: usize = 50_000;
/// Resources are created and deleted in batches of this size, so that most of them start before they are deleted.
const BATCH_SIZE: usize = 10;
const CHANGES_PER_CURL: usize = 1000;
const PROCESSES: [(&str, &str); 2] =
    [("node process", "$(grep -o '^[0-9]*' /run/rhapsody/node.pid)"), ("pcsd", "$(pidof -s rhapsody-pcsd)")];

/// Builds the configuration for one curl, which sends all its requests over one connection.
fn requests(token: &str, first: usize) -> String {
    let mut requests = Vec::new();
    for batch in (first..first + CHANGES_PER_CURL / 2).step_by(BATCH_SIZE) {
        for options in ["request = PUT\njson = {\"agent\":\"ocf:rhapsody:Dummy\"}", "request = DELETE"] {
            requests.extend((batch..batch + BATCH_SIZE).map(|number| {
                format!(
                    "url = https://localhost:2224/v1/resources/resource-{number}\n{options}\n\
                     oauth2-bearer = {token}\ninsecure\nfail\noutput = /dev/null\n"
                )
            }));
        }
    }
    requests.join("next\n")
}

/// Resident anonymous memory on n1, in MiB. The kernel drops and reloads pages of code, which would hide a leak.
fn memory(lab: &Cluster) -> [f64; 2] {
    lab.ok("n1", "rhapsody status wait");
    PROCESSES.map(|(_, pid)| {
        let kib = lab.ok("n1", &format!("awk '/^RssAnon:/ {{ print $2 }}' /proc/{pid}/status"));
        kib.trim().parse::<f64>().expect("the kernel reports a number") / 1024.0
    })
}

pub fn measure(table: &mut Table) {
    let changes = std::env::var("CHANGES").ok().and_then(|text| text.parse().ok()).unwrap_or(CHANGES);
    let lab = Cluster::boot("churn", 2);
    for node in lab.nodes() {
        // Use a tmpfs: the disk is not being measured, and would take most of the time.
        lab.ok(
            node,
            "mkdir -p /var/lib/rhapsody/cib && mount -t tmpfs -o mode=700 cib /var/lib/rhapsody/cib",
        );
    }
    lab.authenticate();
    lab.set_up("churn", &["totem", "token=30000"]);
    lab.ok("n1", "rhapsody cluster start --all --wait=120");
    lab.ok("n1", "rhapsody property set stonith-enabled=false");
    let token = lab.ok("n1", "rhapsody token create bench scope=write").trim().to_owned();
    let mut earlier = None;
    for done in (0..changes).step_by(CHANGES_PER_CURL) {
        if earlier.is_none() && done >= changes / 5 {
            earlier = Some(memory(&lab));
        }
        lab.write("n1", "/run/requests", requests(&token, done / 2));
        lab.ok("n1", "curl -sS --fail-early -K /run/requests");
        lab.ok(
            "n1",
            "curl -fsk https://localhost:2224/remote/auth -d username=hacluster -d password=rhapsody",
        );
    }
    for (index, ((name, _), last)) in PROCESSES.into_iter().zip(memory(&lab)).enumerate() {
        let what = format!("memory of the {name} after {changes} changes (peer: itself after a fifth)");
        table.add(&what, "MiB", "<= 1.1", vec![last], earlier.iter().map(|figures| figures[index]).collect());
    }
}
