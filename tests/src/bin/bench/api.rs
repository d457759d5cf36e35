//! Compares the API with the original pcsd. wrk loads n1 of a three-node cluster from the lab's client, over TLS.

use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, bin_dir, has, tree};
use std::path::{Path, PathBuf};
use std::process::Command;

const URL: &str = "https://10.77.0.11:2224";

const NORMAL_LOAD: Load = Load { connections: 8, seconds: 3 };
const HEAVY_LOAD: Load = Load { connections: 64, seconds: 3 };
/// The peer's status is slow. Few connections and a long run keep unfinished requests from lowering its rate.
const PEER_STATUS_LOAD: Load = Load { connections: 2, seconds: 15 };

/// The number of event streams that are open while pcsd's memory is measured.
const LISTENERS: usize = 1000;
/// One curl makes at most 300 transfers at once.
const LISTENERS_PER_CURL: usize = 250;
/// The number of requests after which pcsd's memory is measured.
const REQUESTS: f64 = 100_000.0;
/// The limit on the runs of wrk that may be needed for `REQUESTS`.
const WRK_RUNS_MAX: usize = 100;

pub fn measure(table: &mut Table, runs: usize) {
    // The result of the installation is ignored: `has` reports a missing wrk, and without pcsd the rows have no peer.
    let _ = Command::new(tree().join("tests/setup/packages")).args(["--only", "wrk", "curl", "pcs"]).status();
    if !has("wrk") {
        return;
    }
    let peer = if wants_peer() && Path::new("/usr/sbin/pcsd").exists() {
        measure_peer(runs)
    } else {
        PeerRates::default()
    };
    let ours = Server::start_ours(&bin_dir().join("rhapsody"));
    add_rates(table, runs, &ours, peer);
    add_latencies(table, runs, &ours);
    let label = "API: pcsd after 100,000 requests with 1000 listeners";
    table.add_without_peer(label, "MiB", "< 40 MiB", vec![ours.memory_after_load_mib()]);
}

/// Adds a row for each route and each of the `older` programs. The builds take turns, with a new cluster for each run.
pub fn measure_beside_older(table: &mut Table, runs: usize, older: &[PathBuf]) {
    const ROUTES: [&str; 3] = ["/remote/check_auth", "/v1/resources/r1", "/v1/cluster"];
    let programs = [&[bin_dir().join("rhapsody")], older].concat();
    // The samples, by program and then by route. The first program is the current build.
    let mut rates = vec![ROUTES.map(|_| Vec::new()); programs.len()];
    for _ in 0..runs {
        for (program, rates) in programs.iter().zip(&mut rates) {
            let server = Server::start_ours(program);
            for (route, rates) in ROUTES.iter().zip(rates) {
                rates.push(server.run_wrk(route, NORMAL_LOAD).requests_per_second);
            }
        }
    }
    for (program, older_rates) in older.iter().zip(&rates[1..]) {
        for ((route, ours), older) in ROUTES.iter().zip(&rates[0]).zip(older_rates) {
            let label = format!("API: {route}, beside {}", program.display());
            table.add(&label, "/s", ">= 1", ours.clone(), older.clone());
        }
    }
}

/// The requests per second of the original pcsd.
#[derive(Default)]
struct PeerRates {
    check_auth: Vec<f64>,
    status: Vec<f64>,
}

fn measure_peer(runs: usize) -> PeerRates {
    let peer = Server::start_peer();
    PeerRates {
        check_auth: peer.rates("/remote/check_auth", NORMAL_LOAD, runs),
        status: peer.rates("/remote/status?version=2", PEER_STATUS_LOAD, runs),
    }
}

fn add_rates(table: &mut Table, runs: usize, ours: &Server, peer: PeerRates) {
    let rates = |path: &str| ours.rates(path, NORMAL_LOAD, runs);
    let label = "API: /remote/check_auth";
    table.add(label, "/s", ">= 15", rates("/remote/check_auth"), peer.check_auth.clone());
    let label = "API: one resource (pcsd: check_auth)";
    table.add(label, "/s", ">= 15", rates("/v1/resources/r1"), peer.check_auth);
    let label = "API: cluster status (pcsd: /remote/status)";
    table.add(label, "/s", ">= 500", rates("/v1/cluster"), peer.status);
}

fn add_latencies(table: &mut Table, runs: usize, ours: &Server) {
    // The first requests are slow, because they wait while the other connections are set up. In a short run they are
    // numerous enough to determine the 99th percentile, so only the long run has a target. It has so many
    // requests that it is not repeated.
    for (seconds, runs, target) in [(30, 1, "< 10 ms"), (3, runs, "")] {
        let load = Load { seconds, ..HEAVY_LOAD };
        let p99_ms = (0..runs).map(|_| ours.run_wrk("/v1/cluster", load).p99_ms).collect();
        let label =
            format!("API: p99 of cluster status at {} connections, over {seconds} s", load.connections);
        table.add_without_peer(&label, "ms", target, p99_ms);
    }
}

/// The settings of one run of wrk.
#[derive(Clone, Copy)]
struct Load {
    connections: usize,
    seconds: u32,
}

/// The summary that wrk prints after a run.
struct Summary {
    requests: f64,
    requests_per_second: f64,
    p99_ms: f64,
}

impl Summary {
    fn parse(output: &str) -> Summary {
        let field = |marker: &str, column: usize| {
            let line = output.lines().rfind(|line| line.contains(marker));
            line.and_then(|line| line.split_whitespace().nth(column)).expect("wrk prints its summary")
        };
        let number = |text: &str| text.parse::<f64>().expect("wrk prints numbers");
        let p99 = field(" 99%", 1);
        let p99_ms = [("us", 0.001), ("ms", 1.0), ("s", 1000.0)]
            .into_iter()
            .find_map(|(unit, unit_ms)| Some(number(p99.strip_suffix(unit)?) * unit_ms));
        Summary {
            requests: number(field("requests in", 0)),
            requests_per_second: number(field("Requests/sec", 1)),
            p99_ms: p99_ms.expect("wrk prints the latency in us, ms or s"),
        }
    }
}

/// A running cluster with three resources, and the credentials for its pcsd.
struct Server {
    lab: Cluster,
    auth_header: String,
}

impl Server {
    fn start_ours(program: &Path) -> Server {
        let lab = Cluster::boot_from(program, "api-bench", 3, &[]);
        lab.authenticate();
        lab.ok("n1", &format!("rhapsody cluster setup bench {}", lab.hosts()));
        lab.ok("n1", "rhapsody cluster start --all --wait=60");
        add_resources(&lab);
        let token = lab.ok("n1", "rhapsody token create bench");
        Server { lab, auth_header: format!("Authorization: Bearer {}", token.trim()) }
    }

    fn start_peer() -> Server {
        let lab = Cluster::boot_with("api-bench-peer", 3, &["--systemd", "--bare"]);
        let start_pcsd = "rm -f /etc/corosync/corosync.conf && echo hacluster:rhapsody | chpasswd && \
                          systemctl start pcsd";
        for node in lab.nodes() {
            lab.ok(node, start_pcsd);
            lab.shows(node, "curl -sk https://localhost:2224/remote/check_auth", &["notauthorized"]);
        }
        let hosts = lab.hosts();
        lab.ok("n1", &format!("pcs host auth {hosts} -u hacluster -p rhapsody"));
        lab.ok("n1", &format!("pcs cluster setup bench {hosts} --force --start --wait=300"));
        add_resources(&lab);
        let token =
            lab.ok("n1", &format!("curl -sk {URL}/remote/auth -d username=hacluster -d password=rhapsody"));
        Server { lab, auth_header: format!("Cookie: token={token}") }
    }

    fn run_wrk(&self, path: &str, Load { connections, seconds }: Load) -> Summary {
        let header = &self.auth_header;
        let wrk =
            format!("wrk -t1 -c{connections} -d{seconds} --timeout 60 --latency -H '{header}' '{URL}{path}'");
        let output = self.lab.ok("client", &wrk);
        assert!(!output.contains("Non-2xx"), "{output}");
        Summary::parse(&output)
    }

    fn rates(&self, path: &str, load: Load, runs: usize) -> Vec<f64> {
        (0..runs).map(|_| self.run_wrk(path, load).requests_per_second).collect()
    }

    /// Returns pcsd's resident memory after `REQUESTS` requests, with listeners that have received events.
    fn memory_after_load_mib(&self) -> f64 {
        self.start_listeners();
        self.lab.ok("n1", "rhapsody resource restart r1");
        let mut requests = 0.0;
        for _ in 0..WRK_RUNS_MAX {
            requests += self.run_wrk("/v1/cluster", HEAVY_LOAD).requests;
            if requests >= REQUESTS {
                break;
            }
        }
        assert!(requests >= REQUESTS, "only {requests} requests were answered");
        self.await_listeners(LISTENERS);
        let kib = self.lab.ok("n1", "ps -o rss= -C rhapsody-pcsd");
        kib.trim().parse::<f64>().expect("one pcsd runs") / 1024.0
    }

    /// Opens the event streams. The curl processes end with the lab.
    fn start_listeners(&self) {
        // pcsd limits concurrent handshakes from one address, hence the retries.
        let options =
            "-Z --parallel-immediate --parallel-max 300 --retry 9 --retry-delay 1 --retry-all-errors";
        let urls = format!(" {URL}/v1/events").repeat(LISTENERS_PER_CURL);
        for curls in 1..=LISTENERS / LISTENERS_PER_CURL {
            self.lab.ok("client", &format!("setsid -f {} {options}{urls} >/dev/null 2>&1", self.curl()));
            self.await_listeners(curls * LISTENERS_PER_CURL);
        }
    }

    fn await_listeners(&self, count: usize) {
        let read_metrics = format!("{} {URL}/metrics", self.curl());
        self.lab.shows("n1", &read_metrics, &[&format!("event_listeners {count}")]);
    }

    /// The beginning of an authenticated curl command.
    fn curl(&self) -> String {
        format!("curl -skN -H '{}'", self.auth_header)
    }
}

fn add_resources(lab: &Cluster) {
    lab.ok("n1", "pcs property set stonith-enabled=false");
    lab.ok("n1", "for n in 1 2 3; do pcs resource create r$n ocf:heartbeat:Dummy --wait=120 || exit; done");
}
