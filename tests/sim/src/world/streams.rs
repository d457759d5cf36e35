//! The random streams of a run. With one for each link, disk and agent, a fault that is removed disturbs little else.

use super::World;
use crate::rng::Rng;
use std::collections::BTreeMap;

/// What a draw is for.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stream {
    /// From one machine to another.
    Link(usize, usize),
    Disk(usize),
    /// Of a machine, and of the resource whose id has this hash.
    Agent(usize, u64),
    Scheduler(usize),
    /// The boots and the processes of a machine.
    Machine(usize),
    Devices,
    Witness,
    /// The fault or the client of this time.
    Moment(u64),
}

impl Stream {
    pub fn agent(m: usize, resource: &str) -> Stream {
        Stream::Agent(m, crate::rng::mix_name(0, resource))
    }

    fn numbers(self) -> [u64; 3] {
        match self {
            Stream::Link(from, to) => [1, from as u64, to as u64],
            Stream::Disk(m) => [2, m as u64, 0],
            Stream::Agent(m, resource) => [3, m as u64, resource],
            Stream::Scheduler(m) => [4, m as u64, 0],
            Stream::Machine(m) => [5, m as u64, 0],
            Stream::Devices => [6, 0, 0],
            Stream::Witness => [7, 0, 0],
            Stream::Moment(at) => [8, at, 0],
        }
    }
}

/// The generators of the streams that have been used.
pub(crate) struct Streams {
    seed: u64,
    /// `None` for the plans whose seeds stand for runs with one shared generator.
    separate: Option<BTreeMap<Stream, Rng>>,
}

impl Streams {
    pub fn new(seed: u64, are_separate: bool) -> Streams {
        Streams { seed, separate: are_separate.then(BTreeMap::new) }
    }

    pub fn get<'a>(&'a mut self, stream: Stream, shared: &'a mut Rng) -> &'a mut Rng {
        let Some(separate) = &mut self.separate else { return shared };
        let mix = |seed: u64, number: u64| Rng::new(seed ^ number).roll();
        separate.entry(stream).or_insert_with(|| Rng::new(stream.numbers().into_iter().fold(self.seed, mix)))
    }
}

impl World {
    pub(crate) fn draws(&mut self, stream: Stream) -> &mut Rng {
        self.streams.get(stream, &mut self.rng)
    }

    /// The stream of the fault or the client that acts now.
    pub(crate) fn draws_now(&mut self) -> &mut Rng {
        self.draws(Stream::Moment(self.now))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_draw_shifts_other_streams_only_if_they_are_shared() {
        let disk_after = |are_separate, link_draws| {
            let (mut streams, mut shared) = (Streams::new(1, are_separate), Rng::new(1));
            (0..link_draws).for_each(|_| _ = streams.get(Stream::Link(0, 1), &mut shared).roll());
            streams.get(Stream::Disk(0), &mut shared).roll()
        };
        assert_eq!(disk_after(true, 0), disk_after(true, 3));
        assert_ne!(disk_after(false, 0), disk_after(false, 3));
    }
}
