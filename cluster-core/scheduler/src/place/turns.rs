//! Places a part of a configuration as if the rest were there.
//!
//! Without a placement strategy, resources that no constraint joins affect each other only through the load of the
//! nodes, which breaks ties. So the placement of the whole is recorded once, as [`Turns`]. The placement of an
//! [`Excerpt`] replays the turns of the absent resources between its own, and notes if one of their ties would now go to
//! another node.

use crate::config::{NodeIdx, ResourceIdx};
use rustc_hash::FxHashMap;
use smol_str::SmolStr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A use of the nodes' load.
#[derive(Debug)]
pub(super) enum Event {
    /// Only the load, or what ranks below it, has decided for `winner`. It wins as long as the load of each rival
    /// exceeds its own by at least the rival's margin.
    Tie { winner: NodeIdx, rivals: Vec<(NodeIdx, u32)> },
    /// A primitive has been placed on the node.
    Placed(NodeIdx),
}

/// The placement of one primitive, or of all instances of a clone.
#[derive(Debug)]
struct Turn {
    top: ResourceIdx,
    events: Vec<Event>,
}

/// The turns of one placement, in their order.
#[derive(Debug, Default)]
pub struct Turns {
    turns: Vec<Turn>,
    position_by_id: FxHashMap<SmolStr, usize>,
}

impl Turns {
    pub(super) fn push(&mut self, id: &SmolStr, top: ResourceIdx, events: Vec<Event>) {
        self.position_by_id.insert(id.clone(), self.turns.len());
        self.turns.push(Turn { top, events });
    }

    /// The top-level resources whose placement depends on the load. One can occur several times.
    pub fn tied(&self) -> impl Iterator<Item = ResourceIdx> {
        self.turns.iter().filter(|turn| turn.has_tie()).map(|turn| turn.top)
    }
}

impl Turn {
    fn has_tie(&self) -> bool {
        self.events.iter().any(|event| matches!(event, Event::Tie { .. }))
    }
}

/// The place of a part of a configuration within the whole. Its resources must be in the same order.
#[derive(Debug)]
pub struct Excerpt {
    whole: Arc<Turns>,
    /// For each turn, whether it is decided anew.
    is_own: Vec<bool>,
    /// The first turn that any placement of the excerpt has displaced; beyond the last if there is none.
    first_displaced: AtomicUsize,
}

impl Excerpt {
    /// `is_own` selects top-level resources of the whole. Any other that the part contains must stay where it is
    /// regardless of the load, because its recorded turn counts instead of its new one.
    pub fn new(whole: Arc<Turns>, is_own: impl Fn(ResourceIdx) -> bool) -> Excerpt {
        let is_own: Vec<bool> = whole.turns.iter().map(|turn| is_own(turn.top)).collect();
        Excerpt { first_displaced: AtomicUsize::new(is_own.len()), whole, is_own }
    }

    /// The first absent resource that would have got another node, and the later ones that may follow it. If there is
    /// none, each placement of the excerpt so far was that of the whole.
    pub fn displaced(&self) -> impl Iterator<Item = ResourceIdx> {
        let later = self.whole.turns.iter().zip(&self.is_own).skip(self.first_displaced());
        later.filter(|(turn, is_own)| !**is_own && turn.has_tie()).map(|(turn, _)| turn.top)
    }

    fn first_displaced(&self) -> usize {
        self.first_displaced.load(Ordering::Relaxed)
    }
}

/// The progress of one placement through the turns of the whole.
pub(super) struct Replay<'a> {
    excerpt: &'a Excerpt,
    next: usize,
}

impl<'a> Replay<'a> {
    pub fn new(excerpt: &'a Excerpt) -> Replay<'a> {
        Replay { excerpt, next: 0 }
    }

    /// Replays the turns before that of the resource. Returns false, and does nothing, if that is replayed too.
    pub fn advance_to(&mut self, id: &str, load: &mut [u32]) -> bool {
        let Some(&position) = self.excerpt.whole.position_by_id.get(id) else { return true };
        let is_own = self.excerpt.is_own[position];
        if is_own {
            self.advance(position, load);
        }
        is_own
    }

    /// Replays the remaining turns, as far as they can tell anything new.
    pub fn finish(mut self, load: &mut [u32]) {
        self.advance(self.excerpt.first_displaced(), load);
    }

    fn advance(&mut self, end: usize, load: &mut [u32]) {
        let Excerpt { whole, is_own, first_displaced } = self.excerpt;
        for position in (self.next..end).filter(|&position| !is_own[position]) {
            for event in &whole.turns[position].events {
                match event {
                    Event::Placed(node) => load[node.index()] += 1,
                    Event::Tie { .. } if position >= self.excerpt.first_displaced() => {}
                    Event::Tie { winner, rivals } => {
                        let own = load[winner.index()];
                        if rivals.iter().any(|&(rival, margin)| load[rival.index()] < own + margin) {
                            first_displaced.store(position, Ordering::Relaxed);
                        }
                    }
                }
            }
        }
        self.next = self.next.max(end);
    }
}
