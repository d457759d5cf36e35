//! Compares the API with the original pcsd. wrk loads n1 of a three-node cluster from the lab's client, over TLS.

use crate::table::Table;
use rhapsody_tests::{Cluster, has, tree};
use std::path::Path;
use std::process::Command;

const URL: &str = "https://10.77.0.11:2224";
/// The number of event streams that are open while pcsd's memory is measured.
const LISTENERS: usize = 1000;
/// One curl makes at most 300 transfers at once.
const LISTENERS_PER_CURL: usize = 250;
/// The number of requests after which pcsd's memory is measured.
const REQUESTS: f64 = 100_000.0;

/// The summary of one run of wrk.
struct Load {
    requests: f64,
    rate: f64,
    p99_ms: f64,
}

struct Server {
    lab: Cluster,
    /// The header that authenticates.
    header: String,
}

impl Server {
    fn ours() -> Server {
        let lab = Cluster::start("api-bench", 3, &["totem", "token=10000"]);
        add_resources(&lab);
        let header = format!("Authorization: Bearer {}", lab.ok("n1", "rhapsody token create bench").trim());
        Server { lab, header }
    }

    fn peer() -> Server {
        let lab = Cluster::boot_with("api-bench-peer", 3, &["--systemd", "--bare"]);
        for node in lab.nodes() {
            lab.ok(node, "rm -f /etc/corosync/corosync.conf && echo hacluster:rhapsody | chpasswd && systemctl start pcsd");
            lab.shows(node, "curl -sk https://localhost:2224/remote/check_auth", &["notauthorized"]);
        }
        lab.ok("n1", &format!("pcs host auth {} -u hacluster -p rhapsody", lab.hosts()));
        lab.ok(
            "n1",
            &format!("pcs cluster setup bench {} totem token=10000 --force --start --wait=300", lab.hosts()),
        );
        add_resources(&lab);
        let token =
            lab.ok("n1", &format!("curl -sk {URL}/remote/auth -d username=hacluster -d password=rhapsody"));
        Server { lab, header: format!("Cookie: token={token}") }
    }

    fn load(&self, path: &str, connections: usize, seconds: u32) -> Load {
        let wrk = format!(
            "wrk -t1 -c{connections} -d{seconds} --timeout 60 --latency -H '{}' '{URL}{path}'",
            self.header
        );
        let out = self.lab.ok("client", &wrk);
        assert!(!out.contains("Non-2xx"), "{out}");
        let word = |marker: &str, at: usize| {
            let line = out.lines().rfind(|line| line.contains(marker));
            line.and_then(|line| line.split_whitespace().nth(at)).expect("wrk prints its summary")
        };
        let number = |text: &str| text.parse::<f64>().expect("wrk prints numbers");
        let units = [("us", 0.001), ("ms", 1.0), ("s", 1000.0)];
        let p99_ms =
            units.iter().find_map(|(unit, ms)| Some(number(word(" 99%", 1).strip_suffix(unit)?) * ms));
        Load {
            requests: number(word("requests in", 0)),
            rate: number(word("Requests/sec", 1)),
            p99_ms: p99_ms.unwrap_or(f64::NAN),
        }
    }

    fn rates(&self, path: &str, connections: usize, seconds: u32, runs: usize) -> Vec<f64> {
        (0..runs).map(|_| self.load(path, connections, seconds).rate).collect()
    }

    /// pcsd's resident memory in MiB, with listeners that have received events.
    fn memory(&self) -> f64 {
        let (lab, curl) = (&self.lab, format!("curl -skN -H '{}'", self.header));
        let expect_listeners = |count: usize| {
            lab.shows("n1", &format!("{curl} {URL}/metrics"), &[&format!("event_listeners {count}")])
        };
        let urls = format!(" {URL}/v1/events").repeat(LISTENERS_PER_CURL);
        for started in 1..=LISTENERS / LISTENERS_PER_CURL {
            // pcsd limits concurrent handshakes from one address, hence the retries. The curl processes end with the
            // lab.
            let parallel =
                "-Z --parallel-immediate --parallel-max 300 --retry 9 --retry-delay 1 --retry-all-errors";
            lab.ok("client", &format!("setsid -f {curl} {parallel}{urls} >/dev/null 2>&1"));
            expect_listeners(started * LISTENERS_PER_CURL);
        }
        lab.ok("n1", "rhapsody resource restart r1");
        let mut requests = 0.0;
        let reached = (0..100).any(|_| {
            requests += self.load("/v1/cluster", 64, 3).requests;
            requests >= REQUESTS
        });
        assert!(reached, "only {requests} requests were answered");
        expect_listeners(LISTENERS);
        lab.ok("n1", "ps -o rss= -C rhapsody-pcsd").trim().parse::<f64>().expect("one pcsd runs") / 1024.0
    }
}

fn add_resources(lab: &Cluster) {
    lab.ok("n1", "pcs property set stonith-enabled=false");
    lab.ok("n1", "for n in 1 2 3; do pcs resource create r$n ocf:heartbeat:Dummy --wait=120 || exit; done");
}

pub fn measure(table: &mut Table, runs: usize) {
    let _ = Command::new(tree().join("tests/setup/packages")).args(["--only", "wrk", "curl", "pcs"]).status();
    if !has("wrk") {
        return;
    }
    let peer = Path::new("/usr/sbin/pcsd").exists().then(Server::peer);
    // The peer's status is slow. Few connections and a long run keep unfinished requests from lowering its rate.
    let (reads, status) = peer
        .map(|peer| {
            (
                peer.rates("/remote/check_auth", 8, 3, runs),
                peer.rates("/remote/status?version=2", 2, 15, runs),
            )
        })
        .unwrap_or_default();
    let ours = Server::ours();
    for (what, path, target, peer) in [
        ("API: /remote/check_auth", "/remote/check_auth", ">= 15", reads.clone()),
        ("API: one resource (pcsd: check_auth)", "/v1/resources/r1", ">= 15", reads),
        ("API: cluster status (pcsd: /remote/status)", "/v1/cluster", ">= 500", status),
    ] {
        table.add(what, "/s", target, ours.rates(path, 8, 3, runs), peer);
    }
    // The first requests wait while the other connections are set up, which decides the p99 of a short run.
    for (seconds, target) in [(30, "< 10 ms"), (3, "")] {
        let p99 = (0..runs).map(|_| ours.load("/v1/cluster", 64, seconds).p99_ms).collect();
        let what = format!("API: p99 of cluster status at 64 connections, over {seconds} s");
        table.add(&what, "ms", target, p99, Vec::new());
    }
    table.add(
        "API: pcsd after 100,000 requests with 1000 listeners",
        "MiB",
        "< 40 MiB",
        vec![ours.memory()],
        Vec::new(),
    );
}
