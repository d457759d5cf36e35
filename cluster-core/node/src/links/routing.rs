//! Which links carry a datagram: `link_mode` and `knet_link_priority` of corosync.conf.

use super::LINKS_MAX;
use std::cmp::Reverse;

/// The `link_mode` of corosync.conf.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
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
    /// `priority` is given the number of each link.
    pub fn new(mode: LinkMode, priority: impl Fn(usize) -> u8) -> Routing {
        Routing { mode, priorities: std::array::from_fn(priority) }
    }

    /// The links to use, as a bit set. `working` has the links that are known to reach the peer; if it is empty, all
    /// are tried. `count` is the number of datagrams sent to this peer so far.
    pub fn choose(&self, working: u8, count: usize) -> u8 {
        let mut links = (0..LINKS_MAX).filter(|link| working & (1 << link) != 0);
        let link = match self.mode {
            _ if working == 0 => return u8::MAX,
            LinkMode::Active => return working,
            LinkMode::Passive => links.min_by_key(|link| Reverse(self.priorities[*link])),
            LinkMode::RoundRobin => links.nth(count % working.count_ones() as usize),
        };
        link.map_or(u8::MAX, |link| 1 << link)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn routing(mode: LinkMode) -> Routing {
        Routing::new(mode, |link| if link == 1 { 200 } else { 0 })
    }

    #[test]
    fn passive_mode_takes_the_highest_priority_then_the_lowest_number() {
        assert_eq!(
            [0b111, 0b101, 0b100, 0].map(|working| routing(LinkMode::Passive).choose(working, 0)),
            [2, 1, 4, 255]
        );
    }

    #[test]
    fn the_other_modes_use_every_working_link() {
        assert_eq!(routing(LinkMode::Active).choose(0b101, 0), 0b101);
        assert_eq!([0, 1, 2].map(|count| routing(LinkMode::RoundRobin).choose(0b101, count)), [1, 4, 1]);
        assert_eq!(routing(LinkMode::RoundRobin).choose(0, 0), 255);
    }
}
