//! A health check never makes an outage worse. The same application runs twice, as `checked` and as `plain`.

use super::{cluster, holder};
use rhapsody_tests::{Cluster, until};
use std::thread::sleep;
use std::time::{Duration, Instant};

/// It listens after the seconds in /srv/delay. The file /srv/database stands for its backend, and it hangs on a node
/// that has /srv/bad.
const APPLICATION: &str = r#"
import http.server, os, sys, time
with open("/srv/starts-" + sys.argv[1], "a") as starts:
    starts.write("start\n")
time.sleep(float(open("/srv/delay").read()))
class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep(600 if os.path.exists("/srv/bad") else 0)
        self.send_response(200 if os.path.exists("/srv/database") else 503)
        self.end_headers()
    def log_message(self, *_):
        pass
http.server.ThreadingHTTPServer(("", int(sys.argv[2])), Handler).serve_forever()
"#;
/// With /srv/migrates, a start needs the database.
const MIGRATION: &str = "/bin/sh -c 'test ! -e /srv/migrates || test -e /srv/database'";
/// Prints the times of the first and the last failed request, once the URL has answered for 12 s after the fault's
/// duration. That is longer than a check's interval.
const CLIENT: &str = r#"
import sys, time, urllib.request
began, failed = time.monotonic(), []
now = lambda: time.monotonic() - began
while now() < max([float(sys.argv[2])] + failed) + 12 and now() < float(sys.argv[2]) + 90:
    sent = now()
    try:
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(sys.argv[1], timeout=1)
    except OSError:
        failed += [sent, now()]
    time.sleep(0.2)
print(min(failed, default=0), max(failed, default=0))
"#;
const SERVICES: [(&str, &str, u16); 2] = [("plain", "10.77.0.101", 8081), ("checked", "10.77.0.102", 8082)];
const CHECK: &str = "url=http://127.0.0.1:8082/";
const START_S: f64 = 3.0;
/// The shortest pause before a failed start is tried again, and the time to notice that it is over. A fault can end just
/// after a start has failed, so an outage can be longer by this much.
const RETRY_PAUSE_S: f64 = 12.0;

fn site(name: &str, engine: &str, check_options: &str) -> Option<Cluster> {
    let c = cluster(name, engine)?;
    for node in c.nodes() {
        c.write(node, "/srv/application.py", APPLICATION);
        for (id, _, port) in SERVICES {
            let start = format!("/usr/bin/python3 /srv/application.py {id} {port}");
            let unit = format!("[Service]\nExecStartPre={MIGRATION}\nExecStart={start}\n");
            c.write(node, &format!("/etc/systemd/system/{id}.service"), unit);
        }
    }
    everywhere(&c, &format!("echo {START_S} > /srv/delay; touch /srv/database; systemctl daemon-reload"));
    for (id, address, _) in SERVICES {
        let check = if id == "checked" { format!("{CHECK} {check_options}") } else { String::new() };
        rhapsody(
            &c,
            &format!("resource create-service {id} unit={id} address={address}/24 {check} --wait=120"),
        );
    }
    Some(c)
}

pub fn rhapsody(c: &Cluster, words: &str) -> String {
    c.ok("n1", &format!("rhapsody {words} 2>&1"))
}

pub fn everywhere(c: &Cluster, command: &str) {
    c.on_each(|node| drop(c.ok(node, command)));
}

/// The starts of a unit on all nodes, since the last call.
pub fn take_starts_of(c: &Cluster, unit: &str) -> usize {
    let take = format!("cd /srv; touch starts-{unit}; cat starts-{unit}; rm starts-{unit}");
    c.nodes().iter().map(|node| c.ok(node, &take).lines().count()).sum()
}

fn take_starts(c: &Cluster) -> usize {
    take_starts_of(c, "checked")
}

/// What a client has seen, in seconds from the beginning of a fault.
struct Outage {
    length_s: f64,
    end_s: f64,
}

/// Returns the outages without and with the check, for a fault that lasts `fault_s`.
fn observe(c: &Cluster, fault_s: f64, fault: impl FnOnce()) -> [Outage; 2] {
    std::thread::scope(|scope| {
        let clients = SERVICES.map(|(_, address, port)| {
            let command = format!("/usr/bin/python3 -c '{CLIENT}' http://{address}:{port}/ {fault_s}");
            scope.spawn(move || c.ok("client", &command))
        });
        fault();
        clients.map(|client| {
            let times: Vec<f64> =
                client.join().unwrap().split_whitespace().map(|s| s.parse().unwrap()).collect();
            Outage { length_s: times[1] - times[0], end_s: times[1] }
        })
    })
}

fn a_check_makes_no_outage_worse(engine: &str) {
    let Some(c) = site("outages", engine, "") else { return };
    let pause = |seconds| sleep(Duration::from_secs(seconds));
    let [_, restart] = observe(&c, START_S, || drop(rhapsody(&c, "resource restart checked")));
    // `longer_s` is how much longer than that restart the one in this row takes.
    let row = |name: &str, fault_s: f64, longer_s: f64, starts_max: usize, fault: &dyn Fn()| {
        take_starts(&c);
        let [plain, checked] = observe(&c, fault_s, fault);
        let (restart_s, starts) = (restart.length_s + longer_s, take_starts(&c));
        let seen = format!(
            "{engine}: {name}: {:.1} s without the check, {:.1} s and {starts} starts with it; a restart is {restart_s:.1} s",
            plain.length_s, checked.length_s
        );
        println!("{seen}");
        assert!(plain.length_s > 30.0, "the fault had no effect: {seen}");
        assert!(checked.length_s <= plain.length_s + restart_s, "{seen}");
        assert!(checked.end_s <= fault_s + 60.0, "{seen}");
        assert!(starts <= starts_max, "{seen}");
        rhapsody(&c, "resource enable plain checked --wait=60");
        rhapsody(&c, "resource cleanup");
        rhapsody(&c, "status wait 120");
    };
    let database_away = |seconds| {
        everywhere(&c, "rm /srv/database");
        pause(seconds);
        everywhere(&c, "touch /srv/database");
    };
    let on_units = |action: &str| {
        let nodes = SERVICES.map(|(id, ..)| (id, holder(&c, &format!("{id}-unit"))));
        nodes.iter().for_each(|(id, node)| drop(c.ok(node, &format!("systemctl {action} {id}"))));
    };

    everywhere(&c, "touch /srv/migrates");
    row("a start needs the database", 45.0, RETRY_PAUSE_S, 1, &|| database_away(45));
    everywhere(&c, "rm /srv/migrates");
    row("the database is away", 150.0, 0.0, 2, &|| database_away(150));

    everywhere(&c, "echo 35 > /srv/delay");
    row("a slow starter crashes", 35.0, 35.0 - START_S, 1, &|| on_units("kill --signal=KILL"));
    row("systemctl restarts it", 35.0, 35.0 - START_S, 1, &|| on_units("restart"));
    everywhere(&c, "echo 55 > /srv/delay");
    row("a start takes 55 s", 55.0, 55.0 - START_S, 1, &|| {
        rhapsody(&c, "resource disable plain checked --safe --wait=60");
        rhapsody(&c, "resource enable plain checked --wait=120");
    });

    everywhere(&c, &format!("echo {START_S} > /srv/delay"));
    row("it hangs", 60.0, 0.0, 1, &|| {
        on_units("kill --signal=STOP");
        pause(60);
        assert!(
            c.on("client", "curl -fs -m 2 -w %{http_code} http://10.77.0.102:8082/").all().contains("200")
        );
        on_units("kill --signal=CONT");
    });
}

fn a_service_stays_on_its_last_node(engine: &str) {
    let Some(c) = site("last-node", engine, "interval=1s timeout=1s start_timeout=10s") else { return };
    let first = &holder(&c, "checked-unit");
    let second = &c.other_than(&[first]);
    let runs_on = |node: &str| drop(c.see("n1", node, 90, |v| v.running("checked-check") == [node]));
    let fails_on = |node: &str| {
        c.shows("n1", "rhapsody cluster check", &[&format!("Check checked-check has failed on {node}")])
    };
    let passes = || {
        c.shows("n1", "rhapsody status | grep -c 'Check checked-check'", &["0"]);
        rhapsody(&c, "resource enable checked --wait=60");
    };

    // A drain onto a node where the check does not pass is undone, although the service starts there.
    c.ok(second, "touch /srv/bad");
    c.refused("n1", &format!("rhapsody node drain {first} --watch=0"), &["checked-check fails on", "undone"]);
    runs_on(first);
    passes();
    c.ok(second, "rm /srv/bad");
    rhapsody(&c, "resource cleanup checked");

    // A bad node is left as soon as there is another, even if the threshold was reached before.
    rhapsody(&c, "resource meta checked-unit migration-threshold=1");
    rhapsody(&c, &format!("node standby {second} --wait=60"));
    take_starts(&c);
    c.ok(first, "touch /srv/bad");
    fails_on(first);
    assert_eq!(take_starts(&c), 0);
    rhapsody(&c, &format!("node unstandby {second}"));
    runs_on(second);
    passes();
    c.ok(first, "rm /srv/bad");
    rhapsody(&c, "resource meta checked-unit migration-threshold=");
    rhapsody(&c, "resource cleanup checked");
    rhapsody(&c, "status wait 60");

    // When all nodes were tried, it stays, even after the bans have expired.
    rhapsody(&c, "resource meta checked-check failure-timeout=5s");
    everywhere(&c, "rm /srv/database");
    fails_on(first);
    c.refused("n1", "rhapsody resource enable checked --wait=60", &["fails on", "HTTP status 503"]);
    take_starts(&c);
    sleep(Duration::from_secs(25));
    assert_eq!(take_starts(&c), 0);
    c.refused("n1", "rhapsody resource restart checked", &["fails on", "HTTP status 503"]);
    everywhere(&c, "touch /srv/database");
    passes();

    // The check's ban does not stand in the way of a move.
    rhapsody(&c, "resource cleanup checked");
    rhapsody(&c, "status wait 60");
    rhapsody(&c, "resource meta checked-check failure-timeout=5min");
    // The restart may have changed the node.
    let banned = holder(&c, "checked-unit");
    everywhere(&c, "rm /srv/database");
    fails_on(&c.other_than(&[&banned]));
    everywhere(&c, "touch /srv/database");
    passes();
    rhapsody(&c, &format!("resource move checked {banned}"));

    // A check that identifies a primary stops it everywhere.
    rhapsody(&c, "resource update checked fail_open=false --wait=60");
    everywhere(&c, "rm /srv/database");
    c.shows("n1", "rhapsody resource failcount show checked-check | grep -c INFINITY", &["2"]);
    sleep(Duration::from_secs(20));
    assert!(c.view("n1").unwrap().running("checked-unit").is_empty());
}

fn a_service_reaches_a_repaired_node(engine: &str) {
    let Some(c) = site("repaired", engine, "interval=1s timeout=1s start_timeout=10s") else { return };
    let first = &holder(&c, "checked-unit");
    let second = &c.other_than(&[first]);
    let fails_on = |node: &str| {
        c.shows("n1", "rhapsody cluster check", &[&format!("Check checked-check has failed on {node}")])
    };
    let answers_from = |node: &str, limit_s: u64, what: &str| {
        let began = Instant::now();
        until(what, Duration::from_secs(limit_s), || {
            let answer = c.on("client", "curl -s -m 1 -w %{http_code} http://10.77.0.102:8082/").all();
            let is_there = c.view("n1")?.running("checked-unit") == [node];
            if answer.contains("200") && is_there { Ok(()) } else { Err(answer) }
        });
        println!("{engine}: {what}: {:.1} s", began.elapsed().as_secs_f64());
        rhapsody(&c, "resource enable checked --wait=60");
    };
    let only_bad = |node: &str| {
        everywhere(&c, "rm -f /srv/bad");
        c.ok(node, "touch /srv/bad");
    };

    only_bad(first);
    answers_from(second, 60, "a hang, without a ban");
    c.refused("n1", &format!("rhapsody resource move checked {first}"), &["checked-check"]);
    answers_from(second, 10, "a move to a node that does not pass");
    // This refills the budget, and leaves the ban.
    rhapsody(&c, "resource restart checked");
    only_bad(second);
    answers_from(first, 60, "a hang, with the check's old ban");

    // The failed start on the other node is left behind, as after a retry.
    rhapsody(&c, "resource cleanup checked");
    rhapsody(&c, "status wait 60");
    c.ok(second, "rm /srv/bad /srv/database; touch /srv/migrates");
    c.refused("n1", &format!("rhapsody resource move checked {second}"), &["checked-unit"]);
    c.ok(second, "touch /srv/database; rm /srv/migrates");
    only_bad(first);
    answers_from(second, 60, "a hang, with an old failed start");

    rhapsody(&c, "resource cleanup checked");
    rhapsody(&c, "status wait 60");
    everywhere(&c, "rm -f /srv/bad /srv/database");
    fails_on(first);
    c.ok(second, "touch /srv/database");
    rhapsody(&c, "resource cleanup checked");
    answers_from(second, 60, "a cleanup after the backend has returned for the other node");

    // This leaves the check's failed monitor on the node where the service stays, so the cleanup starts the check again.
    rhapsody(&c, "resource meta checked retry-start=false");
    c.ok(first, "touch /srv/migrates");
    rhapsody(&c, "resource cleanup checked");
    c.refused("n1", &format!("rhapsody resource move checked {first}"), &["checked-unit"]);
    c.ok(first, "touch /srv/database");
    only_bad(second);
    fails_on(second);
    rhapsody(&c, "resource cleanup checked");
    // It refills the budget, so a restart may come before the move, as after a hang.
    answers_from(first, 60, "a cleanup");
}

/// A preferred node does not get the service back, and a restart of the whole cluster does not refill the budget.
fn a_spent_budget_stays_spent(engine: &str) {
    let Some(c) = site("spent", engine, "interval=1s timeout=1s start_timeout=10s") else { return };
    let has_budget =
        || c.ok("n1", "cibadmin --query --scope nodes").contains("rhapsody-budget-checked-check");
    let first = &holder(&c, "checked-unit");
    let second = &c.other_than(&[first]);
    rhapsody(&c, &format!("constraint location checked prefers {first}=5000"));
    everywhere(&c, "rm /srv/database");
    c.shows(
        "n1",
        "rhapsody cluster check --json",
        &[&format!("checked-check fails on {second}"), "resource cleanup"],
    );
    c.shows(
        "n1",
        "rhapsody cluster check",
        &[&format!("Check checked-check has failed on {second}"), "resource cleanup checked-check"],
    );
    take_starts(&c);
    sleep(Duration::from_secs(35));
    assert_eq!((take_starts(&c), holder(&c, "checked-unit")), (0, second.clone()));

    everywhere(&c, "touch /srv/database");
    rhapsody(&c, "cluster stop --all");
    rhapsody(&c, "cluster start --all --wait=180");
    c.see("n1", "the start", 120, |v| v.running("checked-check") == [first.as_str()]);
    rhapsody(&c, "resource enable checked --wait=60");
    take_starts(&c);
    everywhere(&c, "rm /srv/database");
    sleep(Duration::from_secs(25));
    assert_eq!(take_starts(&c), 0);

    rhapsody(&c, "resource cleanup checked");
    until("the restart", Duration::from_secs(40), || {
        (take_starts(&c) == 1).then_some(()).ok_or(String::new())
    });
    assert!(has_budget());
    rhapsody(&c, "resource delete checked");
    assert!(!has_budget());
}

fn steering_can_fail_open(engine: &str) {
    let Some(c) = cluster("steer-open", engine) else { return };
    let reaches = |node: &str| drop(c.see("n1", node, 60, |v| v.running("vip") == [node]));
    let stops = || rhapsody(&c, "log --all --resource vip").matches("stopped on").count();
    let both_fail = || {
        c.shows("n1", "rhapsody status | grep -c '(3 of 3'", &["2"]);
        let (before, began) = (stops(), Instant::now());
        until("two rounds of questions", Duration::from_secs(60), || {
            assert_eq!(c.view("n1").unwrap().running("vip").len(), 1);
            if began.elapsed().as_secs() < 22 { Err("too early".to_owned()) } else { Ok(()) }
        });
        assert_eq!(stops(), before);
    };
    everywhere(&c, "touch /srv/good");
    rhapsody(&c, "resource create vip ocf:heartbeat:Dummy");
    rhapsody(&c, "constraint location vip prefers n1");
    reaches("n1");
    rhapsody(&c, "resource check steer vip command='test -e /srv/good' interval=1s fail_open=true --wait=60");

    let before = stops();
    everywhere(&c, "rm /srv/good");
    both_fail();
    assert_eq!(stops(), before, "a shared cause moves nothing");
    c.ok("n2", "touch /srv/good");
    reaches("n2");
    c.ok("n2", "rm /srv/good");
    both_fail();
    reaches("n2");
    rhapsody(&c, "node standby n2");
    reaches("n1");
}

on_both_engines!(
    a_check_makes_no_outage_worse,
    a_service_stays_on_its_last_node,
    a_service_reaches_a_repaired_node,
    a_spent_budget_stays_spent,
    steering_can_fail_open
);
