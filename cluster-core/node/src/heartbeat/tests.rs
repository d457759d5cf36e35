//! Tests of failure detection in meshes with cut links, stalls and mixed versions.

use super::*;
use crate::config::CorosyncConf;
use crate::format::Versions;
use crate::{Peer, QuorumConfig};

fn config(id: NodeId, n: u32) -> Config {
    Config {
        id,
        cluster_name: "t".into(),
        incarnation: 1,
        corosync: CorosyncConf {
            nodes: (1..=n).map(|id| Peer { id, name: format!("n{id}"), votes: 1 }).collect(),
            token_ms: 1000,
            quorum: QuorumConfig::default(),
            ..CorosyncConf::default()
        },
        version: String::new(),
        have_watchdog: false,
        speaks: crate::format::SPEAKS,
        cores: 8,
        bug: None,
    }
}

/// Runs a mesh; `cut(from, to, at)` drops a heartbeat.
fn run(mesh: &mut [Heartbeat], from_ms: u64, to_ms: u64, cut: impl Fn(NodeId, NodeId, u64) -> bool) {
    for now in from_ms..to_ms {
        for i in 0..mesh.len() {
            if now < mesh[i].deadline() {
                continue;
            }
            let id = mesh[i].id;
            for (to, bytes) in mesh[i].poll(now) {
                if !cut(id, to, now) {
                    mesh[to as usize - 1].receive(now, id, &bytes);
                }
            }
        }
    }
}

fn mesh(n: u32) -> Vec<Heartbeat> {
    (1..=n).map(|id| Heartbeat::new(&config(id, n))).collect()
}

#[test]
fn nodes_connect_after_one_heartbeat() {
    let mut m = mesh(3);
    run(&mut m, 0, 300, |_, _, _| false);
    let c = m[0].changed(300).unwrap();
    for (id, row) in &c.rows {
        assert_eq!(row.hears.len(), 2, "node {id}");
    }
    assert!(m[0].changed(300).is_none());
}

#[test]
fn a_silent_peer_is_lost_shortly_before_token_ends() {
    let mut m = mesh(2);
    run(&mut m, 0, 300, |_, _, _| false);
    m[0].changed(300);
    run(&mut m, 300, 1120, |from, _, _| from == 2);
    assert!(m[0].changed(1120).is_none_or(|c| c.rows[&1].hears.contains(&2)));
    run(&mut m, 1120, 1300, |from, _, _| from == 2);
    let c = m[0].changed(1300).unwrap();
    assert!(c.rows[&1].hears.is_empty());
    // Node 2 still receives node 1's heartbeats, and reports that.
    assert!(m[1].changed(1300).unwrap().rows[&2].hears.contains(&1));
}

#[test]
fn a_report_of_power_off_counts_only_while_that_incarnation_is_silent() {
    for (incarnation, is_silent, is_lost) in [(1, true, true), (1, false, false), (0, true, false)] {
        let mut m = mesh(3);
        run(&mut m, 0, 300, |_, _, _| false);
        m[1].advertise(Beacon { powered_off: [(3, incarnation)].into(), ..Beacon::first(&config(2, 3)) });
        run(&mut m, 300, 700, |from, _, _| from == 3 && is_silent);
        let net = m[0].changed(700).unwrap();
        assert_eq!(net.powered_off.get(&3), is_lost.then_some(&2));
        assert_eq!(net.rows[&1].hears.contains(&3), !is_lost);
        assert_eq!(net.silent.contains_key(&3), is_silent && !is_lost);
        run(&mut m, 700, 950, |_, _, _| false);
        assert!(m[0].own.hears.contains(&3));
    }
}

#[test]
fn incompatible_peer_is_known_but_disconnected() {
    let mut m = mesh(3);
    m[2] = Heartbeat::new(&Config { speaks: Versions(90, 91), ..config(3, 3) });
    run(&mut m, 0, 300, |_, _, _| false);
    // Its data packets do not connect it either.
    m[0].heard(300, 3);
    let c = m[0].changed(300).unwrap();
    assert_eq!(c.rows[&1].hears, BTreeSet::from([2]));
    assert_eq!(c.rows[&3].beacon.speaks, Versions(90, 91));
    assert!(m[2].changed(300).unwrap().rows[&3].hears.is_empty());
}

#[test]
fn a_one_way_cut_is_seen_by_third_nodes() {
    let mut m = mesh(3);
    run(&mut m, 0, 300, |_, _, _| false);
    run(&mut m, 300, 2000, |from, to, _| (from, to) == (1, 2));
    let c = m[2].changed(2000).unwrap();
    assert!(c.rows[&1].hears.contains(&2));
    assert!(!c.rows[&2].hears.contains(&1));
}

#[test]
fn rows_travel_through_a_third_node() {
    let mut m = mesh(3);
    run(&mut m, 0, 3000, |from, to, _| from + to == 3);
    let c = m[0].changed(3000).unwrap();
    assert_eq!(c.rows[&2].hears, BTreeSet::from([3]));
}

#[test]
fn a_stalled_node_does_not_suspect_its_peers() {
    let mut m = mesh(2);
    run(&mut m, 0, 300, |_, _, _| false);
    m[0].changed(300);
    // Node 1 is paused for five seconds; its peer's heartbeats are lost meanwhile.
    m[0].poll(5300);
    let c = m[0].changed(5300).unwrap();
    assert!(c.rows[&1].hears.contains(&2));
    assert!(c.late_ms >= 4900, "{}", c.late_ms);
}

#[test]
fn local_stall_does_not_hide_a_lost_peer() {
    let mut m = mesh(2);
    run(&mut m, 0, 300, |_, _, _| false);
    // Node 2 is dead from here on; node 1 stalls for less than token.
    run(&mut m[..1], 300, 700, |_, _, _| true);
    m[0].poll(1500);
    assert!(m[0].changed(1500).unwrap().rows[&1].hears.contains(&2), "its heartbeats may be queued");
    run(&mut m[..1], 1500, 1500 + grace_ms(1000) + 1, |_, _, _| true);
    assert!(m[0].changed(1900).unwrap().rows[&1].hears.is_empty());
}

#[test]
fn a_lost_link_always_counts_again_after_half_a_token() {
    let mut m = mesh(2);
    run(&mut m, 0, 500, |_, _, _| false);
    for from in (500..8500).step_by(2000) {
        run(&mut m, from, from + 1100, |_, _, _| true);
        run(&mut m, from + 1100, from + 1300, |_, _, _| false);
        assert!(!m[0].peers[&2].is_connected, "{from}");
        run(&mut m, from + 1300, from + 2000, |_, _, _| false);
        assert!(m[0].peers[&2].is_connected, "{from}");
    }
}

#[test]
fn garbage_is_ignored() {
    let mut m = mesh(2);
    m[0].receive(10, 2, b"");
    m[0].receive(10, 2, &[1, 255, 255, 255, 255, 255]);
    m[0].receive(10, 9, &[1, 0, 0]);
    assert!(m[0].peers[&2].last_heard.is_none());
}

#[test]
fn heartbeat_of_a_large_cluster_fits_a_datagram() {
    let mut m = mesh(32);
    run(&mut m, 0, 400, |_, _, _| false);
    for (_, bytes) in m[5].poll(1000) {
        assert!(bytes.len() <= crate::DATAGRAM_MAX);
    }
    assert_eq!(m[7].changed(1000).unwrap().rows.len(), 32);
}

#[test]
fn relayed_new_incarnation_is_trusted_at_once() {
    let mut m = mesh(3);
    run(&mut m, 0, 300, |_, _, _| false);
    run(&mut m, 300, 1200, |from, _, _| from == 3);
    m[2] = Heartbeat::new(&Config { incarnation: 2, ..config(3, 3) });
    run(&mut m, 1200, 1450, |from, to, at| (from, to) == (3, 1) && at < 1320);
    assert!(m[0].changed(1450).unwrap().rows[&1].hears.contains(&3));
}

#[test]
fn a_large_cluster_relays_only_rows_that_a_node_misses() {
    let mut m = mesh(12);
    run(&mut m, 0, 500, |_, _, _| false);
    m[1].beat_now();
    assert!(m[1].due(500).unwrap().rows.is_empty());
    run(&mut m, 500, 3000, |from, to, _| (from, to) == (12, 1));
    let rows = m[0].changed(3000).unwrap().rows;
    assert!(!rows[&1].hears.contains(&12) && rows[&12].hears.len() == 11);
}

#[test]
fn version_0_peer_is_identified_but_disconnected() {
    // Ids [1, 3], one row: id 0, sequence 300, incarnation 70000, view (5, 3), DC 3, quorate, hears both.
    let packet = [2, 2, 1, 3, 1, 0, 0xac, 0x02, 0xf0, 0xa2, 0x04, 5, 3, 0, 3, 1, 1, 2, 0, 1];
    for cut in 0..11 {
        assert!(Beat::read(&packet[..cut]).is_none(), "{cut}");
    }
    let mut heartbeat = Heartbeat::new(&config(1, 3));
    heartbeat.receive(10, 2, &packet);
    let rows = heartbeat.changed(10).unwrap().rows;
    assert_eq!((rows[&2].beacon.speaks, rows[&2].beacon.incarnation), (Versions(0, 0), 70_000));
    assert!(rows[&1].hears.is_empty());
}

#[test]
fn no_cluster_is_formed_beside_a_node_of_version_0() {
    let mut node = crate::Node::new(config(1, 3));
    let mut heartbeat = Heartbeat::new(&config(1, 3));
    let mut refusals = Vec::new();
    let now = |ms| crate::Now { mono_ms: ms, wall_ms: ms };
    node.handle(now(0), crate::Input::Start(Box::default()));
    for step in 1..120_u8 {
        let ms = u64::from(step) * 100;
        // The old node stops after six seconds.
        if step <= 60 {
            heartbeat.receive(ms, 2, &[2, 0, 1, 0, step, 9, 0, 0, 0, 0, 0, 1, 0]);
            assert!(node.view_id().is_none());
        }
        heartbeat.poll(ms);
        node.handle(now(ms), heartbeat.changed(ms).map_or(crate::Input::Timer, crate::Input::Connectivity));
        while let Some(output) = node.next_output() {
            match output {
                crate::Output::Event(event) if event.code == "refused" => refusals.push(event.text),
                crate::Output::Advertise(beacon) => heartbeat.advertise(beacon),
                crate::Output::Persist { seq, .. } => {
                    node.handle(now(ms), crate::Input::Persisted { seq, result: Ok(()) });
                }
                _ => {}
            }
        }
    }
    assert!(refusals.len() == 1 && refusals[0].contains("cluster stop --all"), "{refusals:?}");
    assert!(node.view_id().is_some());
}

#[test]
fn all_nodes_wait_for_the_shortest_consensus() {
    for (third, lost_after) in [(1200, 2300), (500, 1550), (0, 950)] {
        let mut m = mesh(3);
        m.iter_mut().zip([1200, 1200, third]).for_each(|(node, ms)| node.set_consensus(ms));
        let cut = |from, to, at| at >= 500 && (from == 1 || to == 1);
        run(&mut m, 0, 390 + lost_after, cut);
        assert!(m.iter().all(|node| node.own.hears.len() == 2), "{third}");
        run(&mut m, 390 + lost_after, 510 + lost_after, cut);
        assert_eq!(m.iter().map(|node| node.own.hears.len()).collect::<Vec<_>>(), [0, 1, 1], "{third}");
    }
}

#[test]
fn an_absent_node_limits_the_consensus_only_in_a_two_node_cluster() {
    for (nodes, consensus_ms) in [(2, 0), (3, 1200)] {
        let mut m = mesh(nodes);
        m[1..].iter_mut().for_each(|node| node.set_consensus(1200));
        run(&mut m, 0, 9000, |from, _, at| from == 1 && at > 500);
        assert_eq!(m[1].changed(9000).unwrap().consensus_ms, consensus_ms);
    }
}
