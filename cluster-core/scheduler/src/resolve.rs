//! Determines which steps are required and which are blocked.
//!
//! Both properties only ever turn true, and every rule has the form "if so many of these facts hold, so
//! does that one". One worklist therefore reaches the same result in any order, in linear time, and
//! also when constraints form a cycle.

use crate::precedence::{Cause, Fact, Precedences};
use crate::steps::{Need, StepIdx, Steps};
use std::collections::VecDeque;

/// The facts that hold for each step, with the cause of each.
pub struct Resolution {
    /// Indexed by [`slot`].
    holds: Vec<bool>,
    causes: Vec<Option<Cause>>,
}

pub fn resolve(steps: &Steps, precedences: &Precedences) -> Resolution {
    let slots = 2 * steps.count();
    let implications = &precedences.implications;
    let premises = implications.iter().enumerate().flat_map(|(number, implication)| {
        precedences.premises(implication).iter().map(move |&premise| (slot(premise), number as u32))
    });
    let watchers = Adjacency::new(slots, premises);
    let mut missing_premises: Vec<u32> = implications.iter().map(|implication| implication.needed).collect();

    let mut worklist = VecDeque::new();
    for (at, step) in steps.iter() {
        worklist.extend(step.need.is_required().then_some(Fact::Required(at)));
        worklist.extend(step.obstacle.map(|_| Fact::Blocked(at)));
    }
    let mut is_initial = vec![false; slots];
    worklist.iter().for_each(|&fact| is_initial[slot(fact)] = true);
    let (mut holds, mut causes) = (is_initial.clone(), vec![None; slots]);
    let mut triggered: Vec<usize> =
        (0..missing_premises.len()).filter(|&number| missing_premises[number] == 0).collect();
    loop {
        for implication in triggered.drain(..).map(|number| &implications[number]) {
            let at = slot(implication.conclusion);
            let is_overriding = matches!(implication.cause, Some(Cause::Colocation { prevails: true, .. }));
            if !is_initial[at] && (causes[at].is_none() || is_overriding) {
                causes[at] = implication.cause;
            }
            if !std::mem::replace(&mut holds[at], true) {
                worklist.push_back(implication.conclusion);
            }
        }
        let Some(fact) = worklist.pop_front() else { return Resolution { holds, causes } };
        for number in watchers.of(slot(fact)).iter().map(|&number| number as usize) {
            if missing_premises[number] == 1 {
                triggered.push(number);
            }
            missing_premises[number] = missing_premises[number].saturating_sub(1);
        }
    }
}

/// The index of a fact in the tables: each step has two consecutive entries.
fn slot(fact: Fact) -> usize {
    match fact {
        Fact::Required(step) => 2 * step.index(),
        Fact::Blocked(step) => 2 * step.index() + 1,
    }
}

impl Resolution {
    pub fn is_required(&self, step: StepIdx) -> bool {
        self.holds[slot(Fact::Required(step))]
    }

    pub fn is_blocked(&self, step: StepIdx) -> bool {
        self.holds[slot(Fact::Blocked(step))]
    }

    /// The first cause outside the step's own primitive from which the fact followed.
    pub fn cause(&self, fact: Fact) -> Option<Cause> {
        self.causes[slot(fact)]
    }

    /// Whether the step is part of the transition.
    pub fn runs(&self, steps: &Steps, step: StepIdx) -> bool {
        let is_due = match steps[step].need {
            Need::Never => false,
            Need::Seamless => true,
            _ => self.is_required(step),
        };
        is_due && !self.is_blocked(step)
    }
}

/// A list of values for each small integer key, stored in two allocations.
pub struct Adjacency<T> {
    starts: Vec<u32>,
    values: Vec<T>,
}

impl<T: Copy> Adjacency<T> {
    /// Each list keeps the order in which its values are given.
    pub fn new(keys: usize, pairs: impl Iterator<Item = (usize, T)> + Clone) -> Adjacency<T> {
        let mut starts = vec![0_u32; keys + 1];
        pairs.clone().for_each(|(key, _)| starts[key + 1] += 1);
        for key in 0..keys {
            starts[key + 1] += starts[key];
        }
        let mut values = pairs.clone().next().map_or(Vec::new(), |(_, any)| vec![any; starts[keys] as usize]);
        let mut next = starts.clone();
        for (key, value) in pairs {
            values[next[key] as usize] = value;
            next[key] += 1;
        }
        Adjacency { starts, values }
    }

    pub fn of(&self, key: usize) -> &[T] {
        &self.values[self.starts[key] as usize..self.starts[key + 1] as usize]
    }
}
