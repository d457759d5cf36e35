//! Which links carry a datagram: `link_mode` and `knet_link_priority` of corosync.conf.

use super::LINKS_MAX;
use std::cmp::Reverse;

/// The bit set of all links.
const ALL_LINKS: u8 = u8::MAX;

/// The `link_mode` of corosync.conf.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum LinkMode {
    /// The working link with the highest priority.
    #[default]
    Passive,
    /// All working links at once.
    Active,
    /// The working links in turn.
    RoundRobin,
}

/// The settings by which the links for a datagram are chosen.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Routing {
    mode: LinkMode,
    priorities: [u8; LINKS_MAX],
}

impl Routing {
    /// `priority` returns the `knet_link_priority` for the number of a link.
    pub fn new(mode: LinkMode, priority: impl Fn(usize) -> u8) -> Routing {
        Routing { mode, priorities: std::array::from_fn(priority) }
    }

    /// Whether each datagram goes out on all links, so that a lossy one costs nothing.
    pub(super) fn is_redundant(&self) -> bool {
        self.mode == LinkMode::Active
    }

    /// The links to use, as a bit set. `working` has the links that are known to reach the peer; if it is empty, all
    /// are tried. `count` is the number of datagrams sent to this peer so far.
    pub fn choose(&self, working: u8, count: usize) -> u8 {
        if working == 0 {
            return ALL_LINKS;
        }
        let mut links = (0..LINKS_MAX).filter(|link| working & (1 << link) != 0);
        let link = match self.mode {
            LinkMode::Active => return working,
            LinkMode::Passive => links.min_by_key(|link| Reverse(self.priorities[*link])),
            LinkMode::RoundRobin => links.nth(count % working.count_ones() as usize),
        };
        link.map_or(ALL_LINKS, |link| 1 << link)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Link 1 has a higher priority than the others.
    fn routing(mode: LinkMode) -> Routing {
        Routing::new(mode, |link| if link == 1 { 200 } else { 0 })
    }

    #[test]
    fn passive_mode_takes_the_highest_priority_then_the_lowest_number() {
        let passive = routing(LinkMode::Passive);
        assert_eq!([0b111, 0b101, 0b100].map(|working| passive.choose(working, 0)), [0b010, 0b001, 0b100]);
    }

    #[test]
    fn the_other_modes_use_every_working_link() {
        assert_eq!(routing(LinkMode::Active).choose(0b101, 0), 0b101);
        let round_robin = routing(LinkMode::RoundRobin);
        assert_eq!([0, 1, 2].map(|count| round_robin.choose(0b101, count)), [0b001, 0b100, 0b001]);
    }

    #[test]
    fn all_links_are_tried_if_none_is_known_to_work() {
        for mode in [LinkMode::Passive, LinkMode::Active, LinkMode::RoundRobin] {
            assert_eq!(routing(mode).choose(0, 0), 0b1111_1111);
        }
    }
}
