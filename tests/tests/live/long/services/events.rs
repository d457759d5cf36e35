//! Eight events in which a check's remedies may not help. The same application runs twice, as `checked` and as `plain`.
//! Whatever happens, the check may cost its clients one restart, and one move for the one other node.

use super::outages::{everywhere, rhapsody, take_starts_of};
use super::{cluster, holder};
use rhapsody_tests::Cluster;
use std::thread::sleep;
use std::time::Duration;

/// Only its page /health needs the backend, /srv/database. With /srv/overload, each request waits for longer than the
/// check does, but not at first: a restart empties the queue.
const APPLICATION: &str = r#"
import http.server, os, sys, time
with open("/srv/starts-" + sys.argv[1], "a") as starts:
    starts.write("start\n")
time.sleep(3)
began = time.monotonic()
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(3 if os.path.exists("/srv/overload") and time.monotonic() > began + 3 else 0)
        self.send_response(200 if self.path == "/" or os.path.exists("/srv/database") else 503)
        self.end_headers()
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(("", int(sys.argv[2])), Handler).serve_forever()
"#;
/// Prints the seconds without an answer, once its file is gone and it has an answer. It is patient, except to connect.
/// An overloaded server is not down while it works on a request, also if a stop then cuts that request off.
const CLIENT: &str = r#"
import os, socket, sys, time
end, down, answers = time.monotonic() + 600, 0, False
slowest, cut_off = 0, []
while (sent := time.monotonic()) < end and (os.path.exists(sys.argv[3]) or not answers):
    accepted = False
    try:
        with socket.create_connection((sys.argv[1], int(sys.argv[2])), timeout=1) as server:
            accepted = True
            server.settimeout(6)
            server.sendall(b"GET / HTTP/1.0\r\n\r\n")
            answers = b" 200 " in server.recv(99)
    except OSError:
        answers = False
    if answers:
        slowest = max(slowest, time.monotonic() - sent)
    elif accepted:
        cut_off.append(time.monotonic() - sent)
    time.sleep(0.2)
    down += 0 if answers else time.monotonic() - sent
print(down - sum(min(waited, slowest) for waited in cut_off))
"#;
const SERVICES: [(&str, &str, u16); 2] = [("plain", "10.77.0.101", 8081), ("checked", "10.77.0.102", 8082)];
const CHECK: &str = "url=http://127.0.0.1:8082/health interval=2s timeout=2s start_timeout=30s";
/// The port of a service's front end is this much higher.
const FRONT: u16 = 1000;
/// How long dependents wait for the check after a remedy, at least.
const HOLD_S: f64 = 10.0;
/// The number of starts is exact. A restart's time was measured once, and varies with the machine's load.
const SPREAD: f64 = 1.5;

fn site(engine: &str) -> Option<Cluster> {
    let c = cluster("events", engine)?;
    for node in c.nodes() {
        c.write(node, "/srv/application.py", APPLICATION);
        for (id, _, port) in SERVICES {
            for (unit, port) in [(id.to_owned(), port), (format!("{id}-front"), port + FRONT)] {
                let text =
                    format!("[Service]\nExecStart=/usr/bin/python3 /srv/application.py {unit} {port}\n");
                c.write(node, &format!("/etc/systemd/system/{unit}.service"), text);
            }
        }
    }
    everywhere(&c, "touch /srv/database; systemctl daemon-reload");
    for (id, address, _) in SERVICES {
        let check = if id == "checked" { CHECK } else { "" };
        rhapsody(
            &c,
            &format!("resource create-service {id} unit={id} address={address}/24 {check} --wait=120"),
        );
    }
    Some(c)
}

/// The seconds for which a client had no answer during `event`, without and with the check.
fn observe(c: &Cluster, port_offset: u16, event: &dyn Fn()) -> [f64; 2] {
    // The client shares the host's file system.
    let file = c.temp("observed");
    std::fs::write(&file, "").unwrap();
    std::thread::scope(|scope| {
        let clients = SERVICES.map(|(_, address, port)| {
            let command =
                format!("/usr/bin/python3 -c '{CLIENT}' {address} {} {}", port + port_offset, file.display());
            scope.spawn(move || c.ok("client", &command))
        });
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(event));
        std::fs::remove_file(&file).unwrap();
        outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        clients.map(|client| client.join().unwrap().trim().parse().unwrap())
    })
}

/// Brings both services to n2, with a full budget.
fn reset(c: &Cluster) {
    everywhere(c, "touch /srv/database; rm -f /srv/overload");
    c.shows("n1", "rhapsody status | grep -c 'Check checked-check'", &["0"]);
    rhapsody(c, "resource cleanup");
    rhapsody(c, "resource enable plain checked --wait=120");
    for (id, ..) in SERVICES.into_iter().filter(|(id, ..)| holder(c, &format!("{id}-unit")) != "n2") {
        rhapsody(c, &format!("resource move {id} n2"));
    }
}

fn a_check_costs_one_restart_and_one_move(engine: &str) {
    let Some(c) = site(engine) else { return };
    let pause = |seconds| sleep(Duration::from_secs(seconds));
    let backend_away = || everywhere(&c, "rm /srv/database");
    let backend_back = || everywhere(&c, "touch /srv/database");
    let has_moved = || {
        c.see("n1", "the check's move", 120, |v| v.running("checked-check") == ["n1"]);
        rhapsody(&c, "status wait 120");
    };
    reset(&c);
    // The move comes first, because a restart can change the node.
    let budget_s = ["move checked n1", "restart checked"]
        .map(|words| observe(&c, 0, &|| drop(rhapsody(&c, &format!("resource {words}"))))[1])
        .iter()
        .sum::<f64>();
    let judge = |name: &str, [plain_s, checked_s]: [f64; 2], [plain, checked]: [usize; 2], budget_s: f64| {
        let seen = format!(
            "{engine}: {name}: {plain_s:.1} s and {plain} starts without the check, {checked_s:.1} s and {checked} \
             with it; a restart and a move are {budget_s:.1} s"
        );
        println!("{seen}");
        assert!(checked <= plain + 2 && checked_s <= plain_s + budget_s * SPREAD, "{seen}");
    };
    let starts = || SERVICES.map(|(id, ..)| take_starts_of(&c, id));
    let row = |name: &str, event: &dyn Fn()| {
        reset(&c);
        starts();
        judge(name, observe(&c, 0, event), starts(), budget_s);
    };

    row("the backend is away for one node", &|| {
        c.ok("n2", "rm /srv/database");
        has_moved();
        c.ok("client", "curl -fs -m 5 http://10.77.0.102:8082/health");
    });
    row("overload", &|| {
        everywhere(&c, "touch /srv/overload");
        has_moved();
        pause(45);
    });
    row("the backend comes and goes", &|| {
        for _ in 0..4 {
            backend_away();
            pause(14);
            backend_back();
            pause(8);
        }
    });
    row("the service is enabled while its check fails", &|| {
        rhapsody(&c, "resource disable plain checked --safe --wait=60");
        backend_away();
        rhapsody(&c, "resource enable plain checked");
        pause(100);
    });
    row("the backend fails during a drain", &|| {
        // The old node loses it only once the drain has begun. A check that is down before that does not count.
        c.ok("n1", "rm /srv/database");
        std::thread::scope(|scope| {
            scope.spawn(|| c.refused("n1", "rhapsody node drain n2 --watch=0", &["checked-check fails on"]));
            c.see("n1", "the drain", 120, |v| v.running("checked-unit") == ["n1"]);
            c.ok("n2", "rm /srv/database");
        });
        pause(50);
    });
    row("a switchover of the database", &|| {
        backend_away();
        pause(25);
        backend_back();
        pause(10);
    });

    reset(&c);
    for (id, ..) in SERVICES {
        rhapsody(&c, &format!("resource create {id}-front systemd:{id}-front group {id} --wait=120"));
    }
    rhapsody(&c, "constraint order checked-check then checked-front kind=Optional symmetrical=false");
    c.shows("client", "curl -s -w %{http_code} http://10.77.0.102:9082/", &["200"]);
    starts();
    let seconds = observe(&c, FRONT, &|| {
        backend_away();
        has_moved();
        pause(45);
    });
    judge("a front end follows the service", seconds, starts(), budget_s + 2.0 * HOLD_S);

    // The service has failed open on n1. Neither its budget nor a ban may delay the failover.
    rhapsody(&c, "resource move plain n1");
    let seconds = observe(&c, 0, &|| {
        c.must(&["crash", "n1"]);
        c.see("n2", "the failover", 180, |v| v.running("plain-unit") == ["n2"]);
        pause(60);
    });
    let starts = SERVICES.map(|(id, ..)| c.ok("n2", &format!("cat /srv/starts-{id}")).lines().count());
    assert_eq!(starts, [1, 1], "the budget is still spent");
    judge("the node of a service that has failed open loses power", seconds, starts, budget_s);
}

on_both_engines!(a_check_costs_one_restart_and_one_move);
