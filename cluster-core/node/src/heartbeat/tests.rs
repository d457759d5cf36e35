//! Tests of failure detection in meshes with cut links, stalls and mixed versions.

use super::*;
use crate::format::Versions;
use crate::{DATAGRAM_SENT_MAX, Input, Node, Now, Output, Peer};
use std::ops::Range;

const TOKEN_MS: u64 = 1000;

fn config(id: NodeId, node_count: u32) -> Config {
    let nodes = (1..=node_count).map(|id| Peer { id, name: format!("n{id}"), votes: 1 }).collect();
    let corosync = CorosyncConf { nodes, token_ms: TOKEN_MS, ..CorosyncConf::default() };
    Config { id, corosync, ..crate::fixture::config(node_count) }
}

/// The failure detectors of the nodes 1, 2 and so on.
struct Mesh(Vec<Heartbeat>);

/// One heartbeat on its way.
struct Packet {
    from: NodeId,
    to: NodeId,
    at: u64,
}

impl Mesh {
    fn new(node_count: u32) -> Mesh {
        Mesh((1..=node_count).map(|id| Heartbeat::new(&config(id, node_count))).collect())
    }

    /// A mesh that has run without faults until this time.
    fn running_until(node_count: u32, until_ms: u64) -> Mesh {
        let mut mesh = Mesh::new(node_count);
        mesh.run(0..until_ms);
        mesh
    }

    fn node(&mut self, id: NodeId) -> &mut Heartbeat {
        &mut self.0[id as usize - 1]
    }

    /// The node's report, which must have changed.
    fn report(&mut self, id: NodeId, now_ms: u64) -> Connectivity {
        self.node(id).changed(now_ms).unwrap()
    }

    fn connection_counts(&self) -> Vec<usize> {
        self.0.iter().map(|node| node.own_row.hears.len()).collect()
    }

    fn run(&mut self, period: Range<u64>) {
        self.run_dropping(period, |_| false);
    }

    fn run_dropping(&mut self, period: Range<u64>, is_dropped: impl Fn(Packet) -> bool) {
        for at in period {
            for from in 1..=self.0.len() as NodeId {
                if at < self.node(from).deadline() {
                    continue;
                }
                for (to, bytes) in self.node(from).poll(at) {
                    if !is_dropped(Packet { from, to, at }) {
                        self.node(to).receive(at, from, &bytes);
                    }
                }
            }
        }
    }

    /// Runs one node while all others are dead.
    fn run_alone(&mut self, id: NodeId, period: Range<u64>) {
        for at in period {
            if at >= self.node(id).deadline() {
                self.node(id).poll(at);
            }
        }
    }
}

#[test]
fn nodes_connect_after_one_heartbeat() {
    let mut mesh = Mesh::running_until(3, 300);
    for (id, row) in &mesh.report(1, 300).rows {
        assert_eq!(row.hears.len(), 2, "node {id}");
    }
    assert!(mesh.node(1).changed(300).is_none());
}

#[test]
fn a_silent_peer_is_lost_shortly_before_token_ends() {
    let mut mesh = Mesh::running_until(2, 300);
    mesh.node(1).changed(300);
    mesh.run_dropping(300..1120, |packet| packet.from == 2);
    assert!(mesh.node(1).changed(1120).is_none_or(|net| net.rows[&1].hears.contains(&2)));
    mesh.run_dropping(1120..1300, |packet| packet.from == 2);
    assert!(mesh.report(1, 1300).rows[&1].hears.is_empty());
    // Node 2 still receives node 1's heartbeats, and reports that.
    assert!(mesh.report(2, 1300).rows[&2].hears.contains(&1));
}

#[test]
fn a_report_of_power_off_counts_only_while_that_incarnation_is_silent() {
    for (incarnation, is_silent, is_lost) in [(1, true, true), (1, false, false), (0, true, false)] {
        let mut mesh = Mesh::running_until(3, 300);
        let powered_off = [(3, incarnation)].into();
        mesh.node(2).advertise(Beacon { powered_off, ..Beacon::first(&config(2, 3)) });
        mesh.run_dropping(300..700, |packet| packet.from == 3 && is_silent);
        let net = mesh.report(1, 700);
        assert_eq!(net.powered_off.get(&3), is_lost.then_some(&2));
        assert_eq!(net.rows[&1].hears.contains(&3), !is_lost);
        assert_eq!(net.silent.contains_key(&3), is_silent && !is_lost);
        mesh.run(700..950);
        assert!(mesh.node(1).own_row.hears.contains(&3));
    }
}

#[test]
fn incompatible_peer_is_known_but_disconnected() {
    let mut mesh = Mesh::new(3);
    *mesh.node(3) = Heartbeat::new(&Config { speaks: Versions(90, 91), ..config(3, 3) });
    mesh.run(0..300);
    // Its data packets do not connect it either.
    mesh.node(1).heard(300, 3);
    let net = mesh.report(1, 300);
    assert_eq!(net.rows[&1].hears, BTreeSet::from([2]));
    assert_eq!(net.rows[&3].beacon.speaks, Versions(90, 91));
    assert!(mesh.report(3, 300).rows[&3].hears.is_empty());
}

#[test]
fn a_one_way_cut_is_seen_by_third_nodes() {
    let mut mesh = Mesh::running_until(3, 300);
    mesh.run_dropping(300..2000, |packet| packet.from == 1 && packet.to == 2);
    let net = mesh.report(3, 2000);
    assert!(net.rows[&1].hears.contains(&2));
    assert!(!net.rows[&2].hears.contains(&1));
}

#[test]
fn rows_travel_through_a_third_node() {
    let mut mesh = Mesh::new(3);
    mesh.run_dropping(0..3000, |packet| packet.from != 3 && packet.to != 3);
    assert_eq!(mesh.report(1, 3000).rows[&2].hears, BTreeSet::from([3]));
}

#[test]
fn a_stalled_node_does_not_suspect_its_peers() {
    let mut mesh = Mesh::running_until(2, 300);
    mesh.node(1).changed(300);
    // Node 1 is paused for five seconds; its peer's heartbeats are lost meanwhile.
    mesh.node(1).poll(5300);
    let net = mesh.report(1, 5300);
    assert!(net.rows[&1].hears.contains(&2));
    assert!(net.late_ms >= 4900, "{}", net.late_ms);
}

#[test]
fn local_stall_does_not_hide_a_lost_peer() {
    let mut mesh = Mesh::running_until(2, 300);
    // Node 2 is dead from here on; node 1 stalls for less than token.
    mesh.run_alone(1, 300..700);
    mesh.node(1).poll(1500);
    assert!(mesh.report(1, 1500).rows[&1].hears.contains(&2), "its heartbeats may be queued");
    mesh.run_alone(1, 1500..1500 + grace_ms(TOKEN_MS) + 1);
    assert!(mesh.report(1, 1900).rows[&1].hears.is_empty());
}

#[test]
fn a_lost_link_always_counts_again_after_half_a_token() {
    let mut mesh = Mesh::running_until(2, 500);
    for cut_at in (500..8500).step_by(2000) {
        mesh.run_dropping(cut_at..cut_at + 1100, |_| true);
        mesh.run(cut_at + 1100..cut_at + 1300);
        assert!(!mesh.node(1).peers[&2].is_connected, "{cut_at}");
        mesh.run(cut_at + 1300..cut_at + 2000);
        assert!(mesh.node(1).peers[&2].is_connected, "{cut_at}");
    }
}

#[test]
fn garbage_is_ignored() {
    let mut heartbeat = Heartbeat::new(&config(1, 2));
    heartbeat.receive(10, 2, b"");
    heartbeat.receive(10, 2, &[1, 255, 255, 255, 255, 255]);
    heartbeat.receive(10, 9, &[1, 0, 0]);
    assert!(heartbeat.peers[&2].last_heard.is_none());
}

#[test]
fn heartbeat_of_a_large_cluster_fits_a_datagram() {
    let mut mesh = Mesh::running_until(32, 400);
    for (_, bytes) in mesh.node(6).poll(1000) {
        assert!(bytes.len() < DATAGRAM_SENT_MAX);
    }
    assert_eq!(mesh.report(8, 1000).rows.len(), 32);
}

#[test]
fn relayed_new_incarnation_is_trusted_at_once() {
    let mut mesh = Mesh::running_until(3, 300);
    mesh.run_dropping(300..1200, |packet| packet.from == 3);
    *mesh.node(3) = Heartbeat::new(&Config { incarnation: 2, ..config(3, 3) });
    mesh.run_dropping(1200..1450, |packet| packet.from == 3 && packet.to == 1 && packet.at < 1320);
    assert!(mesh.report(1, 1450).rows[&1].hears.contains(&3));
}

#[test]
fn a_large_cluster_relays_only_rows_that_a_node_misses() {
    let mut mesh = Mesh::running_until(12, 500);
    mesh.node(2).beat_now();
    assert!(mesh.node(2).due(500).unwrap().rows.is_empty());
    mesh.run_dropping(500..3000, |packet| packet.from == 12 && packet.to == 1);
    let rows = mesh.report(1, 3000).rows;
    assert!(!rows[&1].hears.contains(&12));
    assert_eq!(rows[&12].hears.len(), 11);
}

#[test]
fn an_outdated_peer_is_incompatible_whatever_it_claims() {
    let claim = Heartbeat::new(&config(2, 3)).due(0).unwrap().write();
    let mut heartbeat = Heartbeat::new(&config(1, 3));
    heartbeat.receive_outdated(10, 2, 1, &claim);
    heartbeat.poll(10);
    let rows = heartbeat.changed(10).unwrap().rows;
    assert_eq!(rows[&2].beacon.speaks.common(crate::format::SPEAKS), None);
    assert!(rows[&1].hears.is_empty());
}

#[test]
fn no_cluster_is_formed_beside_unreadable_heartbeats() {
    let mut node = Node::new(config(1, 3));
    let mut heartbeat = Heartbeat::new(&config(1, 3));
    let mut refusals = Vec::new();
    let now = |ms| Now { mono_ms: ms, wall_ms: ms };
    node.handle(now(0), Input::Start(Box::default()));
    for step in 1..120_u8 {
        let ms = u64::from(step) * 100;
        // The old node stops after six seconds.
        if step <= 60 {
            heartbeat.receive_outdated(ms, 2, 9, &[2, 0, 1, 0, step]);
            assert!(node.view_id().is_none());
        }
        heartbeat.poll(ms);
        node.handle(now(ms), heartbeat.changed(ms).map_or(Input::Timer, Input::Connectivity));
        while let Some(output) = node.next_output() {
            match output {
                Output::Event(event) if event.code == "refused" => refusals.push(event.text),
                Output::Advertise(beacon) => heartbeat.advertise(beacon),
                Output::Persist { seq, .. } => {
                    node.handle(now(ms), Input::Persisted { seq, result: Ok(()) });
                }
                _ => {}
            }
        }
    }
    assert!(refusals.len() == 1 && refusals[0].contains("to 0.9.0 first"), "{refusals:?}");
    assert!(node.view_id().is_some());
}

#[test]
fn all_nodes_wait_for_the_shortest_consensus() {
    let isolates_node_1 = |packet: Packet| packet.at >= 500 && (packet.from == 1 || packet.to == 1);
    for (shortest_ms, timeout_ms) in [(1200, 2300), (500, 1550), (0, 950)] {
        let mut mesh = Mesh::new(3);
        for (id, consensus_ms) in [(1, 1200), (2, 1200), (3, shortest_ms)] {
            mesh.node(id).set_consensus(consensus_ms);
        }
        // The last heartbeats get through between 400 and 500 ms.
        let (too_early, late_enough) = (390 + timeout_ms, 510 + timeout_ms);
        mesh.run_dropping(0..too_early, isolates_node_1);
        assert_eq!(mesh.connection_counts(), [2, 2, 2], "{shortest_ms}");
        mesh.run_dropping(too_early..late_enough, isolates_node_1);
        assert_eq!(mesh.connection_counts(), [0, 1, 1], "{shortest_ms}");
    }
}

#[test]
fn an_absent_node_limits_the_consensus_only_in_a_two_node_cluster() {
    for (node_count, consensus_ms) in [(2, 0), (3, 1200)] {
        let mut mesh = Mesh::new(node_count);
        for id in 2..=node_count {
            mesh.node(id).set_consensus(1200);
        }
        mesh.run_dropping(0..9000, |packet| packet.from == 1 && packet.at > 500);
        assert_eq!(mesh.report(2, 9000).consensus_ms, consensus_ms);
    }
}

#[test]
fn a_peer_that_was_only_late_counts_at_once_while_another_node_has_it() {
    for (has_lost_a_heartbeat, is_heard_by_another) in [(false, true), (true, true), (false, false)] {
        let mut mesh = Mesh::running_until(3, 1000);
        // Node 2 sends no heartbeat. Its data may still reach node 1.
        for at in 1000..2000 {
            if is_heard_by_another {
                mesh.node(1).heard(at, 2);
            }
            for (from, other) in [(1, 3), (3, 1)] {
                for (_, bytes) in mesh.node(from).poll(at).into_iter().filter(|(to, _)| *to == other) {
                    mesh.node(other).receive(at, from, &bytes);
                }
            }
        }
        assert!(!mesh.node(3).own_row.hears.contains(&2));
        mesh.run_dropping(2000..2200, |packet| has_lost_a_heartbeat && packet.at == 2000);
        assert_eq!(mesh.node(3).own_row.hears.contains(&2), is_heard_by_another && !has_lost_a_heartbeat);
    }
}
