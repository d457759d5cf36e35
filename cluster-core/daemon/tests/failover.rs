//! Tests resources on real cores: where they run, how often they start, and that a crash of a daemon does not move
//! them.
//!
//! The agent `ocf:test:record` writes a line for each start and stop, with the node and the time of
//! the monotonic clock.

use crate::support::{Cluster, LOSS_TOKEN_MS, TOKEN_MS, send, until};
use rhapsody_client::frame;
use rhapsody_protocol::{Request, Response, ResponseFrame};
use rustix::process::Signal;
use serde_json::{Value, json};
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

const AGENT: &str = r#"#!/bin/sh
# One state file for each node, one log for all.
state="$HA_RSCTMP/record-$OCF_RESOURCE_INSTANCE"
now() { cut -d' ' -f1 /proc/uptime; }
case "$1" in
start)
    echo "starting $OCF_RESKEY_CRM_meta_on_node $(now)" >> "$OCF_RESKEY_log"
    [ -z "$OCF_RESKEY_delay" ] || sleep "$OCF_RESKEY_delay"
    touch "$state"
    echo "started $OCF_RESKEY_CRM_meta_on_node $(now)" >> "$OCF_RESKEY_log" ;;
stop)
    while [ -e "$OCF_RESKEY_log.hold" ]; do touch "$OCF_RESKEY_log.held"; sleep 0.05; done
    [ ! -e "$state" ] || echo "stopped $OCF_RESKEY_CRM_meta_on_node $(now)" >> "$OCF_RESKEY_log"
    rm -f "$state" ;;
monitor)
    [ -e "$state" ] || exit 7 ;;
meta-data)
    echo '<resource-agent name="record"><actions><action name="start"/></actions></resource-agent>' ;;
*) exit 3 ;;
esac
exit 0
"#;

fn install(cluster: &Cluster, nodes: usize) -> PathBuf {
    for node in 1..=nodes {
        let directory = cluster.root(node).join("usr/lib/ocf/resource.d/test");
        std::fs::create_dir_all(&directory).unwrap();
        let agent = directory.join("record");
        std::fs::write(&agent, AGENT).unwrap();
        std::fs::set_permissions(&agent, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    }
    cluster.root(1).with_file_name("log")
}

/// The agent's log: the action, the node and the uptime of each line.
fn lines(log: &Path) -> Vec<(String, String, f64)> {
    let text = std::fs::read_to_string(log).unwrap_or_default();
    let line = |line: &str| {
        let mut words = line.split(' ').map(str::to_owned);
        Some((words.next()?, words.next()?, words.next()?.parse().ok()?))
    };
    text.lines().filter_map(line).collect()
}

/// The node of the log's last line, if that line is a completed start.
fn started_on(log: &Path) -> Option<usize> {
    let lines = lines(log);
    let (action, node, _) = lines.last()?;
    (action == "started").then(|| node[1..].parse().unwrap())
}

fn create(cluster: &Cluster, log: &Path, delay: &str, interval: &str) {
    let edit = |cib: &mut rhapsody_cib::Cib| {
        let section = cib.crm_config_mut();
        let set = cib.child(section, "cluster_property_set").unwrap();
        let pair = cib.append(set, "nvpair");
        for (name, value) in [("id", "stonith"), ("name", "stonith-enabled"), ("value", "false")] {
            cib.set_attr(pair, name, value);
        }
        let resources = cib.resources_mut();
        let primitive = cib.append(resources, "primitive");
        for (name, value) in [("id", "r"), ("class", "ocf"), ("provider", "test"), ("type", "record")] {
            cib.set_attr(primitive, name, value);
        }
        let attributes = cib.append(primitive, "instance_attributes");
        cib.set_attr(attributes, "id", "r-a");
        let log = log.display().to_string();
        for (name, value) in [("log", log.as_str()), ("delay", delay)] {
            let pair = cib.append(attributes, "nvpair");
            for (attribute, value) in [("id", format!("r-{name}").as_str()), ("name", name), ("value", value)]
            {
                cib.set_attr(pair, attribute, value);
            }
        }
        let operations = cib.append(primitive, "operations");
        let monitor = cib.append(operations, "op");
        for (name, value) in [("id", "r-m"), ("name", "monitor"), ("interval", interval)] {
            cib.set_attr(monitor, name, value);
        }
    };
    until(|| cluster.cib(1).property("cluster-name").map(|_| ()));
    until(|| cluster.change(1, edit).ok());
}

fn online(cluster: &Cluster, node: usize) -> usize {
    match cluster.try_request(node, Request::Members) {
        Ok(Response::Members { members, .. }) => members.iter().filter(|member| member.online).count(),
        _ => 0,
    }
}

fn start_all(cluster: &mut Cluster, nodes: usize) {
    for node in 1..=nodes {
        cluster.start(node);
    }
    for node in 1..=nodes {
        until(|| (online(cluster, node) == nodes).then_some(()));
    }
}

fn dc(cluster: &Cluster, node: usize) -> Option<usize> {
    match cluster.try_request(node, Request::Members) {
        Ok(Response::Members { dc, .. }) => dc?[1..].parse().ok(),
        _ => None,
    }
}

fn uptime() -> f64 {
    let text = std::fs::read_to_string("/proc/uptime").unwrap();
    text.split(' ').next().unwrap().parse().unwrap()
}

#[test]
fn a_service_survives_the_death_of_its_node() {
    crash_the_active_node_twice(11);
}

#[test]
fn only_a_request_for_a_brief_cib_gets_one() {
    let mut cluster = Cluster::new(47, 2, TOKEN_MS);
    let log = install(&cluster, 2);
    start_all(&mut cluster, 2);
    create(&cluster, &log, "", "1h");
    until(|| started_on(&log));
    until(|| (cluster.cib(1).to_xml().matches("<lrm_resource ").count() == 2).then_some(()));

    let mut socket = UnixStream::connect(cluster.root(1).join("run/rhapsody/core.sock")).unwrap();
    let hello: Value = frame::read(&mut socket).unwrap();
    frame::write(&mut socket, &hello).unwrap();
    // The requests meet both in the queue and in the cache.
    for _ in 0..2 {
        for id in 0..4 {
            frame::write(
                &mut socket,
                &json!({"id": id, "request": {"do": "snapshot"}, "brief": id % 2 == 0}),
            )
            .unwrap();
        }
        for _ in 0..4 {
            let ResponseFrame { id, response } = frame::read(&mut socket).unwrap();
            let Response::Snapshot { cib } = response else { panic!("{response:?}") };
            assert_eq!(cib.matches("<lrm_resource ").count() as u64, 1 + id % 2, "{id}: {cib}");
        }
    }
}

/// These measure time, and run alone.
mod long {
    #[test]
    #[ignore = "needs an idle machine: make test-long"]
    fn a_service_is_back_soon_after_the_token_timeout() {
        let outages = super::crash_the_active_node_twice(91);
        assert!(outages.iter().all(|seconds| *seconds < 3.0), "{outages:?}");
    }
}

/// Returns the outages in seconds.
fn crash_the_active_node_twice(number: u8) -> Vec<f64> {
    let mut cluster = Cluster::new(number, 3, LOSS_TOKEN_MS);
    let log = install(&cluster, 3);
    start_all(&mut cluster, 3);
    create(&cluster, &log, "", "10s");
    until(|| started_on(&log));
    let mut outages = Vec::new();
    for round in 0..2 {
        let node = until(|| started_on(&log));
        let before = uptime();
        cluster.crash(node);
        let next = until(|| started_on(&log).filter(|next| *next != node));
        let outage = lines(&log).last().unwrap().2 - before;
        println!("round {round}: n{node} died, n{next} took over after {:.0} ms", outage * 1000.0);
        outages.push(outage);
        cluster.start(node);
        until(|| (online(&cluster, next) == 3).then_some(()));
    }
    // The nodes that have returned must not start the resource again.
    std::thread::sleep(Duration::from_millis(500));
    assert_eq!(lines(&log).iter().filter(|line| line.0 == "started").count(), 3, "{:?}", lines(&log));
    outages
}

/// Node processes and executors are killed during a start of three seconds, on the DC and on other nodes. The
/// resource is started once and never stopped.
#[test]
fn killed_daemons_disturb_no_start_in_flight() {
    kill_daemons_during_a_start(12);
}

#[test]
fn a_restarted_core_waits_for_a_running_agent_without_pidfd_open() {
    rhapsody_test_support::old_kernel::run(&[libc::SYS_pidfd_open], || kill_daemons_during_a_start(90));
}

fn kill_daemons_during_a_start(number: u8) {
    let mut cluster = Cluster::new(number, 3, TOKEN_MS);
    let log = install(&cluster, 3);
    start_all(&mut cluster, 3);
    create(&cluster, &log, "3", "1s");
    until(|| lines(&log).first().map(|_| ()));
    let node: usize = lines(&log)[0].1[1..].parse().unwrap();
    let dc = until(|| dc(&cluster, node));
    let other = (1..=3).find(|n| *n != node && *n != dc).unwrap();
    for (victim, pid_file) in
        [(node, "node.pid"), (node, "core.pid"), (dc, "core.pid"), (dc, "node.pid"), (other, "node.pid")]
    {
        let pid = until(|| cluster.process(victim, pid_file));
        crate::support::kill_hard(Some(pid));
        until(|| cluster.process(victim, pid_file).filter(|new| *new != pid));
        until(|| (online(&cluster, victim) == 3).then_some(()));
    }
    until(|| started_on(&log));
    // Several monitors later, it has still been started only once.
    std::thread::sleep(Duration::from_secs(3));
    let actions: Vec<_> = lines(&log).into_iter().map(|line| line.0).collect();
    assert_eq!(actions, ["starting", "started"], "{:?}", lines(&log));
    for node in 1..=3 {
        let cib = cluster.cib(node).to_xml();
        assert!(cib.contains("r_start_0") && cib.contains("r_monitor_1000"), "n{node}: {cib}");
        assert!(!cib.contains("r_stop_0"), "n{node}: {cib}");
    }
}

#[test]
fn detached_resources_go_on_and_are_adopted() {
    let mut cluster = Cluster::new(13, 1, TOKEN_MS);
    let log = install(&cluster, 1);
    start_all(&mut cluster, 1);
    create(&cluster, &log, "", "1s");
    until(|| started_on(&log));
    cluster.request_ok(1, Request::Wait { timeout_ms: 10_000 });
    cluster.request_ok(1, Request::Detach);
    until(|| {
        (cluster.process(1, "core.pid").is_none() && cluster.process(1, "node.pid").is_none()).then_some(())
    });
    cluster.start(1);
    until(|| (online(&cluster, 1) == 1).then_some(()));
    until(|| cluster.try_request(1, Request::Wait { timeout_ms: 10_000 }).ok());
    let actions: Vec<_> = lines(&log).into_iter().map(|line| line.0).collect();
    assert_eq!(actions, ["starting", "started"]);
    // A clean shutdown stops the resource.
    cluster.request_ok(1, Request::Stop);
    until(|| cluster.process(1, "core.pid").is_none().then_some(()));
    assert_eq!(lines(&log).last().unwrap().0, "stopped");
}

/// Starts one node whose resource does not finish its stop. Returns the log, and the file that holds the stop.
fn node_with_a_held_stop(number: u8) -> (Cluster, PathBuf, PathBuf) {
    let mut cluster = Cluster::new(number, 1, TOKEN_MS);
    let log = install(&cluster, 1);
    start_all(&mut cluster, 1);
    create(&cluster, &log, "", "1s");
    until(|| started_on(&log));
    let hold = PathBuf::from(format!("{}.hold", log.display()));
    std::fs::write(&hold, "").unwrap();
    (cluster, log, hold)
}

fn await_end_of_core(cluster: &Cluster, log: &Path) {
    let has_left = || {
        let text = std::fs::read_to_string(cluster.root(1).join("var/log/rhapsody/core.log")).unwrap();
        text.contains("left the cluster")
            && ["core.pid", "node.pid"].iter().all(|it| cluster.process(1, it).is_none())
    };
    until(|| has_left().then_some(()));
    assert_eq!(Vec::from_iter(lines(log).into_iter().map(|line| line.0)), ["starting", "started", "stopped"]);
}

#[test]
fn a_node_that_crashes_during_its_stop_returns_and_finishes_it() {
    for (number, is_by_signal) in [(71, true), (72, false)] {
        let (cluster, log, hold) = node_with_a_held_stop(number);
        let mut client = cluster.client(1);
        if is_by_signal {
            send(Signal::TERM, cluster.process(1, "core.pid").unwrap());
        } else {
            std::thread::spawn(move || client.request(Request::Stop).is_ok());
        }
        until(|| hold.with_extension("held").exists().then_some(()));
        send(Signal::KILL, cluster.process(1, "node.pid").unwrap());
        std::fs::remove_file(hold).unwrap();
        await_end_of_core(&cluster, &log);
    }
}

#[test]
fn a_node_that_has_left_is_not_restarted_by_a_successor_of_its_executor() {
    let (cluster, log, hold) = node_with_a_held_stop(73);
    let (executor, node) = (cluster.process(1, "core.pid").unwrap(), cluster.process(1, "node.pid").unwrap());
    std::fs::remove_file(hold).unwrap();
    cluster
        .change(1, |cib| {
            let resource = cib.by_id("r").unwrap();
            cib.remove(resource);
        })
        .unwrap();
    until(|| (lines(&log).len() == 3).then_some(()));
    cluster.request_ok(1, Request::Wait { timeout_ms: 10_000 });
    // This executor never reads that the node has left.
    send(Signal::STOP, executor);
    let mut client = cluster.client(1);
    std::thread::spawn(move || client.request(Request::Stop).is_ok());
    until(|| (!cluster.root(1).join("run/rhapsody/corosync.conf").exists()).then_some(()));
    send(Signal::KILL, executor);
    await_end_of_core(&cluster, &log);
    let last = std::fs::read_to_string(cluster.root(1).join("run/rhapsody/node.pid")).unwrap();
    assert!(last.starts_with(&format!("{node} ")), "another node process was started");
}

#[test]
fn a_node_that_shuts_down_moves_its_resources_first() {
    let mut cluster = Cluster::new(14, 3, TOKEN_MS);
    let log = install(&cluster, 3);
    start_all(&mut cluster, 3);
    create(&cluster, &log, "", "10s");
    let node = until(|| started_on(&log));
    let pid = cluster.process(node, "core.pid").unwrap();
    // Sends SIGTERM, as systemd would.
    send(Signal::TERM, pid);
    let next = until(|| started_on(&log).filter(|next| *next != node));
    until(|| cluster.process(node, "node.pid").is_none().then_some(()));
    let actions: Vec<_> = lines(&log).into_iter().map(|line| line.0).collect();
    assert_eq!(actions, ["starting", "started", "stopped", "starting", "started"]);
    let gap = lines(&log)[4].2 - lines(&log)[2].2;
    println!("n{node} left, n{next} took over after {:.0} ms", gap * 1000.0);
    until(|| (online(&cluster, next) == 2).then_some(()));
}

#[test]
fn a_resource_starts_on_the_oldest_kernel_and_in_a_container() {
    let also =
        [libc::SYS_pidfd_open, libc::SYS_mlockall, libc::SYS_sched_setscheduler, libc::SYS_setpriority];
    rhapsody_test_support::old_kernel::run(&also, || {
        let mut cluster = Cluster::new(40, 1, TOKEN_MS);
        let log = install(&cluster, 1);
        start_all(&mut cluster, 1);
        create(&cluster, &log, "0", "10s");
        assert_eq!(until(|| started_on(&log)), 1);
    });
}
