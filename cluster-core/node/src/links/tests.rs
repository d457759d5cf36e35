//! Tests the choice between two links that lose packets.

use super::*;

const BOTH: u8 = 0b11;
const FIRST: u8 = 0b01;
const SECOND: u8 = 0b10;

/// The nodes 1 and 2. Only packets from 1 to 2 are lost.
struct TwoNodes {
    nodes: [PeerLinks; 2],
    now: u64,
    random: u32,
}

impl TwoNodes {
    fn new(seed: u32) -> TwoNodes {
        let node = |id| {
            let mut config = Config { id, ..crate::fixture::config(2) };
            config.corosync.token_ms = 3000;
            PeerLinks::new(&config, 0)
        };
        let mut nodes = TwoNodes { nodes: [node(1), node(2)], now: 0, random: seed };
        nodes.run(15, [0, 0]);
        nodes
    }

    /// Runs with this loss in percent on each link. Returns the links on which node 1 then sends.
    fn run(&mut self, seconds: u64, loss: [u32; 2]) -> u8 {
        for _ in 0..seconds * 10 {
            self.now += 100;
            self.send(0, loss);
            self.send(1, [0, 0]);
        }
        self.nodes[0].working(self.now, 2)
    }

    fn send(&mut self, from: usize, loss: [u32; 2]) {
        let [sender, receiver] = self.nodes.get_disjoint_mut([from, 1 - from]).unwrap();
        let (now, id) = (self.now, from as NodeId + 1);
        let (heartbeat, pings) = (sender.next_heartbeat(now).unwrap(), sender.next_pings(now * 1000));
        for (link, percent) in loss.into_iter().enumerate() {
            self.random = self.random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            if (self.random >> 16) % 100 < percent {
                continue;
            }
            receiver.on_heartbeat(now, (id, link), sender.heard_on(now, 3 - id), Some(&heartbeat));
            for (_, ping) in pings.iter().copied().filter(|((_, number), _)| *number == link) {
                receiver.on_echo(now * 1000, (id, link), ping);
            }
        }
    }

    /// The first link, as node 1 shows it.
    fn shown(&self) -> LinkLoss {
        self.nodes[0].losses(self.now).next().unwrap().1
    }
}

#[test]
fn a_lossy_link_is_left_until_it_has_been_sound_for_a_while() {
    for seed in 0..10 {
        let mut nodes = TwoNodes::new(seed);
        assert_eq!(nodes.run(8, [50, 0]), SECOND);
        assert!((0..20).all(|_| nodes.run(1, [30, 0]) == SECOND));
        assert!(nodes.shown().is_avoided && (15..45).contains(&nodes.shown().percent));
        assert_eq!(nodes.nodes[0].up(nodes.now, 2), BOTH);
        assert_eq!(nodes.nodes[1].working(nodes.now, 1), BOTH, "the other direction is sound");
        assert_eq!(nodes.run(20, [0, 0]), SECOND);
        assert_eq!(nodes.run(10, [0, 0]), BOTH);
        assert_eq!(nodes.shown(), LinkLoss::default());
    }
}

#[test]
fn the_last_link_is_used_and_so_is_the_better_of_two_lossy_ones() {
    for (seconds, second_loss) in [(2, 100), (13, 75)] {
        let mut nodes = TwoNodes::new(1);
        assert_eq!(nodes.run(15, [20, 0]), SECOND);
        assert_eq!(nodes.run(seconds, [20, second_loss]), FIRST);
        assert!(!nodes.shown().is_avoided);
    }
}

#[test]
fn equal_loss_and_single_outages_leave_both_links_in_use() {
    let mut nodes = TwoNodes::new(1);
    for outage in [[100, 0], [100, 100]] {
        nodes.run(4, outage);
        assert!((0..15).all(|_| nodes.run(1, [0, 0]) == BOTH));
    }
    assert!((0..120).all(|_| nodes.run(1, [10, 10]) == BOTH));
}

#[test]
fn active_mode_keeps_a_lossy_link() {
    let mut nodes = TwoNodes::new(1);
    nodes.nodes.iter_mut().for_each(|node| node.set_routing(Routing::new(LinkMode::Active, |_| 0)));
    assert_eq!(nodes.run(15, [30, 0]), BOTH);
    assert!(nodes.shown().percent > 15);
}
