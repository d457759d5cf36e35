//! A node that boots into a failed stop.

use super::{cluster, receive_messages};
use rhapsody_tests::{Cluster, until};
use std::time::Duration;

/// The file on disk says that the store is open, and the one in /run that it runs. With only the first, it has crashed.
const STORE: &str = r#"#!/bin/sh
case $1 in
meta-data) exec echo '<resource-agent name="store"><version>1.0</version><parameters/>
  <actions><action name="monitor" timeout="20s"/></actions></resource-agent>' ;;
validate-all) exit 0 ;;
esac
[ ! -e /srv/open ] || [ -e /run/store ] || { echo 'ocf-exit-reason:it has crashed' >&2; exit 1; }
case $1 in
start) touch /run/store /srv/open ;;
stop) rm -f /srv/open /run/store ;;
monitor) [ -e /run/store ] || exit 7 ;;
esac
"#;

/// Two nodes that start at boot, and have the agent `ocf:site:store`.
fn site(name: &str, engine: &str) -> Option<Cluster> {
    let c = cluster(name, engine)?;
    for node in c.nodes() {
        c.write(node, "/tmp/store", STORE);
        c.ok(node, "install -D /tmp/store /usr/lib/ocf/resource.d/site/store");
    }
    c.ok("n1", "rhapsody cluster enable --all");
    Some(c)
}

fn await_warning(c: &Cluster, node: &str, words: &str) {
    until(words, Duration::from_secs(300), || {
        let status = c.on(node, "rhapsody status").all();
        if status.contains(words) { Ok(()) } else { Err(status) }
    });
}

fn cycle_power_of_site(c: &Cluster) {
    for action in ["crash", "boot"] {
        // A node may be fenced meanwhile.
        c.nodes().iter().for_each(|node| drop(c.lab(&[action, node])));
    }
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_loop_is_reported_once_and_ended_by_its_advice() {
    let Some(c) = site("loop-group", "embedded") else { return };
    let messages = receive_messages(&c);
    for command in [
        "resource create first ocf:rhapsody:Dummy --group db --disabled",
        "resource create store ocf:site:store op monitor interval=10s --group db",
        "constraint location db prefers n2=50",
        "resource enable first --wait=60",
    ] {
        c.ok("n1", &format!("rhapsody {command}"));
    }
    c.shows("n2", "ls /run/store", &["/run/store"]);
    c.must(&["crash", "n2"]);
    let warning = "times in a row, because the stop of store fails there (it has crashed)";
    await_warning(&c, "n1", warning);
    c.shows(
        "n1",
        "rhapsody stonith history",
        &["reason='the stop of store has failed there (it has crashed)'"],
    );
    c.shows("client", &messages, &[warning]);
    let command = "rhapsody cluster disable n2 --wait";
    await_warning(&c, "n1", command);
    c.ok("n1", command);
    until("a boot without the cluster", Duration::from_secs(120), || {
        let out =
            c.on("n2", "systemctl is-active rhapsody-pcsd && sleep 5 && ! systemctl is-active rhapsody-core");
        if out.code == 0 { Ok(()) } else { Err(out.all()) }
    });
    c.see("n1", "the takeover", 120, |v| v.running("store") == ["n1"]);
    assert_eq!(c.ok("client", &messages).lines().filter(|line| line.contains(warning)).count(), 1);

    c.ok("n2", "rm /srv/open && rhapsody cluster start --wait=60");
    c.see("n1", "the group returns", 120, |v| v.running("store") == ["n2"]);
    c.ok("n1", "! rhapsody status | grep -E 'banned|fenced'");
    std::fs::remove_file(c.temp("messages")).unwrap();
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_fault_on_all_nodes_needs_only_its_repair() {
    let Some(c) = site("loop-site", "embedded") else { return };
    c.ok("n1", "rhapsody resource create store ocf:site:store op monitor interval=10s clone --wait=60");
    cycle_power_of_site(&c);
    // A node that has to fence itself dies before its agent can switch it on again.
    let on_each_node = |what: &str, command: &str| {
        let mut left = c.nodes().to_vec();
        until(what, Duration::from_secs(400), || {
            c.nodes().iter().for_each(|node| drop(c.lab(&["boot", node])));
            left.retain(|node| c.on(node, command).code != 0);
            std::thread::sleep(Duration::from_secs(1));
            if left.is_empty() { Ok(()) } else { Err(left.join(" ")) }
        });
    };
    // The first two starts follow the set-up and the power failure.
    on_each_node(
        "three fencings",
        r#"[ $(grep -c '"code":"started"' /var/log/rhapsody/journal.jsonl) -ge 5 ]"#,
    );
    on_each_node("the repair", "rm -f /srv/open");
    on_each_node("the start", "test -e /run/store");
    c.see("n1", "the clone runs on both nodes", 300, |v| v.running("store").len() == 2);
}

#[test]
#[ignore = "takes long: make test-long"]
fn pacemaker_gets_a_warning() {
    let Some(c) = site("loop", "pacemaker") else { return };
    c.ok("n1", "rhapsody resource create store ocf:site:store op monitor interval=10s clone --wait=60");
    c.must(&["crash", "n2"]);
    until("the warning", Duration::from_secs(300), || {
        // Pacemaker stops on a node that has booted before it hears of its own fencing.
        c.on("n2", "sleep 2; systemctl start pacemaker");
        let status = c.on("n1", "rhapsody status").all();
        let words = "times in a row, because the stop of store fails there (it has crashed)";
        if status.contains(words) { Ok(()) } else { Err(status) }
    });
    c.shows(
        "n1",
        "rhapsody stonith history",
        &["reason='the stop of store has failed there (it has crashed)'"],
    );
    c.ok("n1", "! rhapsody constraint --full | grep fencing-ban");
}
