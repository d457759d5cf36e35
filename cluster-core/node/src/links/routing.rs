//! Which links carry a datagram: `link_mode` and `knet_link_priority` of corosync.conf.

use rhapsody_conf::{Settings, defaults};
use std::cmp::Reverse;

const LINKS: usize = defaults::LINKS as usize;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Mode {
    #[default]
    Passive,
    Active,
    RoundRobin,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Routing {
    mode: Mode,
    priorities: [u8; LINKS],
}

impl Routing {
    pub fn of(settings: &Settings) -> Routing {
        let mode = match settings.link_mode.as_str() {
            "active" => Mode::Active,
            "rr" => Mode::RoundRobin,
            _ => Mode::Passive,
        };
        let priorities =
            std::array::from_fn(|link| settings.link(link as u8).map_or(0, |link| link.priority));
        Routing { mode, priorities }
    }

    /// The links to use, a bit for each. `working`: those known to reach the peer; without one, all are tried.
    /// `count`: datagrams sent to this peer so far.
    pub fn choose(&self, working: u8, count: usize) -> u8 {
        let mut links = (0..LINKS).filter(|link| working & (1 << link) != 0);
        let link = match self.mode {
            _ if working == 0 => return u8::MAX,
            Mode::Active => return working,
            Mode::Passive => links.min_by_key(|link| Reverse(self.priorities[*link])),
            Mode::RoundRobin => links.nth(count % working.count_ones() as usize),
        };
        link.map_or(u8::MAX, |link| 1 << link)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_conf::Conf;

    fn routing(mode: &str) -> Routing {
        let text = format!(
            "totem {{\nlink_mode: {mode}\ninterface {{\nlinknumber: 1\nknet_link_priority: 200\n}}\n}}\n\
             nodelist {{\nnode {{\nnodeid: 1\nring0_addr: a\nring1_addr: b\nring2_addr: c\n}}\n}}\n"
        );
        Routing::of(&Conf::parse(&text).unwrap().settings())
    }

    #[test]
    fn passive_mode_takes_the_highest_priority_then_the_lowest_number() {
        assert_eq!(
            [0b111, 0b101, 0b100, 0].map(|working| routing("passive").choose(working, 0)),
            [2, 1, 4, 255]
        );
    }

    #[test]
    fn the_other_modes_use_every_working_link() {
        assert_eq!(routing("active").choose(0b101, 0), 0b101);
        assert_eq!([0, 1, 2].map(|count| routing("rr").choose(0b101, count)), [1, 4, 1]);
        assert_eq!(routing("rr").choose(0, 0), 255);
    }
}
