//! Tests membership, clients and storage with real cores, each on its own loopback address and below its own root.

use crate::support::{Cluster, LOSS_TOKEN_MS, TOKEN_MS, until};
use rhapsody_client::ClientError;
use rhapsody_protocol::{CoreError, Request, Response};
use serde_json::Value;

fn statistics(cluster: &Cluster, node: usize) -> Value {
    match cluster.request_ok(node, Request::Statistics) {
        Response::Statistics { values } => values,
        other => panic!("{other:?}"),
    }
}

/// The names of the members that are online in this node's view.
fn online(cluster: &Cluster, node: usize) -> Vec<String> {
    let Ok(Response::Members { members, .. }) = cluster.try_request(node, Request::Members) else {
        return vec![];
    };
    members.into_iter().filter(|member| member.online).map(|member| member.name).collect()
}

/// The version of a node's CIB, once it has stopped changing.
fn settled_version(cluster: &Cluster, node: usize) -> Response {
    until(|| {
        let version = cluster.request_ok(node, Request::Version);
        let Response::Version { admin_epoch, epoch, num_updates, .. } = version else {
            panic!("{version:?}")
        };
        let cib = cluster.cib(node).version();
        let is_that_of_the_cib =
            (admin_epoch, epoch, num_updates) == (cib.admin_epoch, cib.epoch, cib.num_updates);
        (is_that_of_the_cib && cluster.request_ok(node, Request::Version) == version).then_some(version)
    })
}

#[test]
fn cores_find_each_other_and_notice_a_death() {
    let mut cluster = Cluster::new(1, 3, LOSS_TOKEN_MS);
    for node in 1..=3 {
        cluster.start(node);
    }
    for node in 1..=3 {
        until(|| (online(&cluster, node) == ["n1", "n2", "n3"]).then_some(()));
    }
    // Another thread publishes the state of the links, so it can trail the view.
    let (members, local) = until(|| match cluster.request_ok(1, Request::Members) {
        Response::Members { members, local, .. } => (members[1].links == [true]).then_some((members, local)),
        other => panic!("{other:?}"),
    });
    assert_eq!(local, "n1");
    assert_eq!(members[1].addresses, [cluster.address(2)]);

    let version = settled_version(&cluster, 2);
    let mut events = cluster.client(1).events(0).unwrap();
    cluster.crash(3);
    let view = crate::support::event(&mut events, "view_installed");
    assert!(view.text.contains("n1, n2") && !view.text.contains("n3"), "{}", view.text);
    until(|| (online(&cluster, 2) == ["n1", "n2"]).then_some(()));
    assert_ne!(settled_version(&cluster, 2), version);
    cluster.start(3);
    until(|| (online(&cluster, 1).len() == 3 && online(&cluster, 3).len() == 3).then_some(()));
}

/// The executor and the node process each restart the other when it is killed, and the node stays a member.
#[test]
fn the_executor_and_the_node_process_restart_each_other() {
    let mut cluster = Cluster::new(2, 2, TOKEN_MS);
    cluster.start(1);
    cluster.start(2);
    until(|| (online(&cluster, 1).len() == 2).then_some(()));
    for pid_file in ["core.pid", "node.pid", "core.pid", "node.pid"] {
        let before = (cluster.process(1, "core.pid"), cluster.process(1, "node.pid"));
        let killed = cluster.process(1, pid_file);
        crate::support::kill_hard(killed);
        until(|| {
            let now = (cluster.process(1, "core.pid"), cluster.process(1, "node.pid"));
            let other_stays = if pid_file == "core.pid" { now.1 == before.1 } else { now.0 == before.0 };
            let both = now.0.is_some() && now.1.is_some();
            (both && now != before && other_stays && online(&cluster, 1).len() == 2).then_some(())
        });
    }
    until(|| (online(&cluster, 2).len() == 2).then_some(()));
}

/// Garbage and packets with another authkey are counted, and have no other effect.
#[test]
fn foreign_packets_are_dropped_and_counted() {
    let mut cluster = Cluster::new(3, 2, TOKEN_MS);
    cluster.start(1);
    cluster.start(2);
    until(|| (online(&cluster, 1).len() == 2).then_some(()));
    let socket = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let target = format!("{}:{}", cluster.address(1), cluster.port());
    socket.send_to(b"hello", &target).unwrap();
    socket.send_to(b"RHAP\x01\x01", &target).unwrap();
    let dropped = |name: &str| statistics(&cluster, 1)["links"]["dropped"][name].as_u64().unwrap();
    until(|| (dropped("bad_magic") == 1 && dropped("truncated") == 1).then_some(()));
    // The second node returns with another key, so the first one rejects its packets.
    cluster.crash(2);
    until(|| (online(&cluster, 1).len() == 1).then_some(()));
    std::fs::write(cluster.root(2).join("etc/corosync/authkey"), [7; 128]).unwrap();
    cluster.start(2);
    until(|| (statistics(&cluster, 1)["links"]["dropped"]["wrong_key"].as_u64().unwrap() > 2).then_some(()));
    until(|| (online(&cluster, 2) == ["n2"]).then_some(()));
    assert_eq!(online(&cluster, 1), ["n1"]);
}

#[test]
fn events_resume_by_number() {
    let mut cluster = Cluster::new(4, 1, TOKEN_MS);
    cluster.start(1);
    until(|| (online(&cluster, 1).len() == 1).then_some(()));
    let journal = cluster.root(1).join("var/log/rhapsody/journal.jsonl");
    until(|| std::fs::read_to_string(&journal).ok()?.contains("quorum").then_some(()));
    // After a restart of the node process, the numbering continues and earlier events can still be read.
    crate::support::kill_hard(cluster.process(1, "node.pid"));
    until(|| (std::fs::read_to_string(&journal).ok()?.matches("\"started\"").count() == 2).then_some(()));
    let mut events = until(|| cluster.try_client(1)).events(1).unwrap();
    let mut numbers = Vec::new();
    while let Some(event) = events.next(std::time::Duration::from_millis(300)).unwrap() {
        numbers.push(event.number);
    }
    assert!(numbers.len() >= 3, "{numbers:?}");
    assert_eq!(numbers, (2..2 + numbers.len() as u64).collect::<Vec<_>>());
}

/// Clients that request much and then do not read, or disconnect, do not delay the loop. A process with many
/// connections leaves room for others.
#[test]
fn many_event_readers_do_not_stall_the_core_or_block_other_clients() {
    let mut cluster = Cluster::new(9, 1, TOKEN_MS);
    let log = cluster.root(1).join("var/log/rhapsody");
    std::fs::create_dir_all(&log).unwrap();
    let text = "t".repeat(500);
    let line = |number: u64| {
        format!("{{\"number\":{number},\"wall_ms\":1,\"mono_ms\":1,\"code\":\"dc\",\"text\":\"{text}\"}}\n")
    };
    std::fs::write(log.join("journal.jsonl"), (1..=20_000).map(line).collect::<String>()).unwrap();
    cluster.start(1);
    until(|| (online(&cluster, 1).len() == 1).then_some(()));
    let mut greedy: Vec<_> = (0..20).map(|_| cluster.client(1).events(1).unwrap()).collect();
    let first = greedy[0].next(std::time::Duration::from_secs(10)).unwrap().unwrap();
    assert_eq!(first.number, 2);
    // This process soon reaches its limit of connections. Another process, such as an agent's tool, can still
    // connect.
    let more: Vec<_> = (0..60).map_while(|_| cluster.try_client(1)).collect();
    assert!(more.len() < 20, "{}", more.len());
    let core = cluster.root(1).join("run/rhapsody/core.sock");
    let script = "import socket,sys; s=socket.socket(socket.AF_UNIX); s.settimeout(5); s.connect(sys.argv[1]); sys.exit(not s.recv(1))";
    let tool = std::process::Command::new("python3").args(["-c", script]).arg(&core).status().unwrap();
    assert!(tool.success());
    drop((greedy, more));
    until(|| cluster.try_client(1));
    let journal = std::fs::read_to_string(log.join("journal.jsonl")).unwrap();
    assert!(!journal.contains("\"late\""), "the loop was held up");
}

/// With ACLs enabled, the core checks a user's change, whichever client submits it.
#[test]
fn acls_are_enforced_by_the_core() {
    let mut cluster = Cluster::new(10, 1, TOKEN_MS);
    cluster.start(1);
    until(|| cluster.set_property(1, "enable-acl", "true").ok());
    let refused = cluster.set_property(1, "cluster-delay", "61s").unwrap_err();
    assert!(
        matches!(&refused, ClientError::Core(CoreError::Denied { text }) if text.contains("user 'test'")),
        "{refused}"
    );
    assert_eq!(cluster.cib(1).property("cluster-delay"), None);
}

/// An acknowledged change survives a power cut of all nodes. A damaged file is set aside, reported, and restored from
/// the peers.
#[test]
fn an_acknowledged_change_survives_a_power_cut() {
    let mut cluster = Cluster::new(5, 3, TOKEN_MS);
    let start_all = |cluster: &mut Cluster| {
        for node in 1..=3 {
            cluster.start(node);
        }
        until(|| (online(cluster, 1).len() == 3).then_some(()));
        until(|| cluster.cib(1).have_quorum().then_some(()));
    };
    start_all(&mut cluster);
    until(|| cluster.set_property(2, "no-quorum-policy", "freeze").ok());
    let Response::Applied { version } = cluster.set_property(3, "cluster-delay", "61s").unwrap() else {
        panic!()
    };
    for node in 1..=3 {
        cluster.crash(node);
    }
    // The newest file is torn on one node.
    tear_newest(&cluster, 2);
    start_all(&mut cluster);
    for node in 1..=3 {
        until(|| {
            let cib = cluster.cib(node);
            let kept = cib.property("no-quorum-policy") == Some("freeze")
                && cib.property("cluster-delay") == Some("61s");
            (kept && cib.version().epoch >= version.epoch).then_some(())
        });
    }
    let journal = std::fs::read_to_string(cluster.root(2).join("var/log/rhapsody/journal.jsonl")).unwrap();
    assert!(journal.contains("config_damaged") && journal.contains("bad-"), "{journal}");
    assert!(!cluster.cib(2).to_xml().contains("#missed-configuration"));

    // The newest file is torn on all nodes.
    cluster.set_property(3, "cluster-delay", "62s").unwrap();
    let recorded_version =
        |node| std::fs::read_to_string(cluster.root(node).join("var/lib/rhapsody/cib/newest"));
    let epoch = format!(" {}\n", cluster.cib(3).version().epoch);
    until(|| {
        (1..=3).all(|node| recorded_version(node).is_ok_and(|text| text.ends_with(&epoch))).then_some(())
    });
    (1..=3).for_each(|node| cluster.crash(node));
    (1..=3).for_each(|node| tear_newest(&cluster, node));
    start_all(&mut cluster);
    until(|| cluster.cib(1).to_xml().contains("#missed-configuration").then_some(()));
}

fn tear_newest(cluster: &Cluster, node: usize) {
    let store = cluster.root(node).join("var/lib/rhapsody/cib");
    let newest = std::fs::read_dir(&store).unwrap().flatten().map(|entry| entry.path());
    let number = |path: &std::path::PathBuf| -> u64 {
        path.file_stem().unwrap().to_str().unwrap().parse().unwrap_or(0)
    };
    let newest = newest.max_by_key(number).unwrap();
    let text = std::fs::read_to_string(&newest).unwrap();
    std::fs::write(&newest, &text[..text.len() / 2]).unwrap();
}

/// A full disk below /var/lib/rhapsody: the change is refused, membership does not notice, and the
/// old configuration is there after a restart.
#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_full_disk_refuses_a_change_and_loses_nothing() {
    if !rhapsody_test_support::has_namespaces() {
        return;
    }
    let mut cluster = Cluster::new(6, 1, TOKEN_MS);
    let disk = cluster.root(1).join("var/lib/rhapsody");
    std::fs::create_dir_all(&disk).unwrap();
    // The mount is in a private namespace, which ends with the core.
    let script = format!("mount -t tmpfs -o size=400k none '{}' && exec \"$@\"", disk.display());
    cluster.start_under(1, &["unshare", "-m", "--propagation", "private", "sh", "-c", &script, "sh"]);
    until(|| (online(&cluster, 1).len() == 1).then_some(()));
    until(|| cluster.set_property(1, "cluster-delay", "61s").ok());
    let inside = |path: &str| {
        let pid = cluster.process(1, "node.pid").unwrap();
        format!("/proc/{pid}/root{}/{path}", disk.display())
    };
    let ballast = inside("ballast");
    let _ = std::fs::write(&ballast, vec![0; 400 << 10]);
    // This needs more space than deleting old versions can free.
    let large_value = "6".repeat(100 << 10);
    let refused = cluster.set_property(1, "cluster-delay", &large_value).unwrap_err();
    assert!(
        matches!(&refused, ClientError::Core(CoreError::NotDurable { text }) if text.contains("disk")),
        "{refused}"
    );
    assert_eq!(online(&cluster, 1), ["n1"]);
    assert_eq!(cluster.cib(1).property("cluster-delay"), Some("61s"));
    crate::support::kill_hard(cluster.process(1, "node.pid"));
    until(|| (cluster.try_client(1).is_some() && online(&cluster, 1).len() == 1).then_some(()));
    assert_eq!(cluster.cib(1).property("cluster-delay"), Some("61s"));
    std::fs::remove_file(inside("ballast")).unwrap();
    until(|| cluster.set_property(1, "cluster-delay", "63s").ok());
}

/// All packets from n1 to n2 are recorded, and replayed after n2 has restarted. n2 drops them, and keeps its session
/// with n1.
#[test]
fn packets_of_an_earlier_run_change_nothing() {
    let mut cluster = Cluster::new(7, 2, TOKEN_MS);
    let detour = "127.77.7.102";
    let conf = cluster.root(1).join("etc/corosync/corosync.conf");
    let text = std::fs::read_to_string(&conf).unwrap();
    std::fs::write(&conf, text.replace(&format!("{}\n", cluster.address(2)), &format!("{detour}\n")))
        .unwrap();
    let relay = std::net::UdpSocket::bind((detour, cluster.port())).unwrap();
    let replayer = relay.try_clone().unwrap();
    let target = format!("{}:{}", cluster.address(2), cluster.port());
    let (recorded, forward) = (std::sync::Arc::new(std::sync::Mutex::new(Vec::new())), target.clone());
    let record = recorded.clone();
    std::thread::spawn(move || {
        let mut packet = [0; 2048];
        while let Ok((length, _)) = relay.recv_from(&mut packet) {
            record.lock().unwrap().push(packet[..length].to_vec());
            let _ = relay.send_to(&packet[..length], &forward);
        }
    });
    cluster.start(1);
    cluster.start(2);
    until(|| (online(&cluster, 1).len() == 2 && online(&cluster, 2).len() == 2).then_some(()));
    until(|| (recorded.lock().unwrap().len() > 20).then_some(()));
    cluster.crash(2);
    let replayed: Vec<Vec<u8>> = recorded.lock().unwrap().clone();
    cluster.start(2);
    until(|| cluster.try_client(2));
    let replay = || {
        for packet in &replayed {
            replayer.send_to(packet, &target).unwrap();
        }
    };
    // The packets are replayed around the new handshake, and again after it.
    replay();
    until(|| (online(&cluster, 1).len() == 2 && online(&cluster, 2).len() == 2).then_some(()));
    let incarnation = |node| statistics(&cluster, node)["links"]["peers"]["n1"]["incarnation"].as_u64();
    let before = incarnation(2);
    replay();
    let views = statistics(&cluster, 2)["node"]["views_installed"].clone();
    until(|| {
        let dropped = statistics(&cluster, 2)["links"]["dropped"].clone();
        let count = |name: &str| dropped[name].as_u64().unwrap();
        (count("old_view") + count("wrong_key") + count("replay") > 20).then_some(())
    });
    assert_eq!(online(&cluster, 2), ["n1", "n2"]);
    assert_eq!(incarnation(2), before);
    assert_eq!(statistics(&cluster, 2)["node"]["views_installed"], views);
}

/// The last of three links has an address that is on no interface, which does no harm. Then the first works in one
/// direction only, and the nodes continue over the second.
#[test]
fn the_cluster_works_while_some_links_are_down() {
    let mut cluster = Cluster::new(8, 2, TOKEN_MS);
    let (first, second) = (cluster.address(1), cluster.address(2));
    let rewrite = |cluster: &Cluster, node: usize, edit: &dyn Fn(String) -> String| {
        let conf = cluster.root(node).join("etc/corosync/corosync.conf");
        std::fs::write(&conf, edit(std::fs::read_to_string(&conf).unwrap())).unwrap();
    };
    for node in 1..=2 {
        rewrite(&cluster, node, &|mut text| {
            for (n, address) in [(1, &first), (2, &second)] {
                let line = format!("ring0_addr: {address}\n");
                let more =
                    format!("{line}        ring1_addr: 127.78.8.{n}\n        ring2_addr: 203.0.113.{n}\n");
                text = text.replace(&line, &more);
            }
            text
        });
        cluster.start(node);
    }
    let up = |node, peer: &str| statistics(&cluster, node)["links"]["peers"][peer]["up"].clone();
    until(|| (online(&cluster, 1).len() == 2 && online(&cluster, 2).len() == 2).then_some(()));
    until(|| (up(1, "n2") == serde_json::json!([true, true, false])).then_some(()));
    assert_eq!(statistics(&cluster, 1)["links"]["bound"], serde_json::json!([true, true, false]));
    // n2 receives from n1 over the first link, but sends to a wrong address.
    cluster.crash(2);
    rewrite(&cluster, 2, &|text| {
        text.replace(&format!("ring0_addr: {first}\n"), "ring0_addr: 127.77.8.99\n")
    });
    cluster.start(2);
    until(|| (online(&cluster, 1).len() == 2 && online(&cluster, 2).len() == 2).then_some(()));
    until(|| {
        let state = statistics(&cluster, 1)["links"]["peers"]["n2"]["up"].clone();
        (state == serde_json::json!([false, true, false])).then_some(())
    });
    assert_eq!(online(&cluster, 1).len(), 2);
}
