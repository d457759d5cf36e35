//! Determines which steps are required and which are blocked.
//!
//! Both properties only ever turn true, and every rule has the form "if so many of these facts hold, so
//! does that one". One worklist therefore reaches the same result in any order, in linear time, and
//! also when constraints form a cycle.

use crate::adjacency::Adjacency;
use crate::precedence::{Cause, Fact, Implication, Precedences};
use crate::steps::{Need, StepIdx, Steps};
use std::collections::VecDeque;

/// A step can be required, and it can be blocked.
const FACTS_PER_STEP: usize = 2;

/// The facts that hold for each step, with the cause of each. Both tables are indexed by [`slot`].
pub struct Resolution {
    holds: Vec<bool>,
    causes: Vec<Option<Cause>>,
}

/// Derives all facts that follow from the needs and obstacles of the steps.
pub fn resolve(steps: &Steps, precedences: &Precedences) -> Resolution {
    let implications = &precedences.implications;
    let by_premise = implications_by_premise(steps, precedences);
    let mut missing_premises: Vec<u32> = implications.iter().map(|implication| implication.needed).collect();

    let mut resolver = Resolver::with_initial_facts(steps);
    for unconditional in implications.iter().filter(|implication| implication.needed == 0) {
        resolver.conclude(unconditional);
    }
    while let Some(fact) = resolver.worklist.pop_front() {
        for &position in by_premise.get(slot(fact)) {
            let missing = &mut missing_premises[position as usize];
            if *missing == 1 {
                resolver.conclude(&implications[position as usize]);
            }
            *missing = missing.saturating_sub(1);
        }
    }
    resolver.resolution
}

/// For each [`slot`], the positions of the implications that have its fact as a premise.
fn implications_by_premise(steps: &Steps, precedences: &Precedences) -> Adjacency<u32> {
    let pairs = precedences.implications.iter().enumerate().flat_map(|(position, implication)| {
        precedences.premises(implication).iter().map(move |&premise| (slot(premise), position as u32))
    });
    Adjacency::new(FACTS_PER_STEP * steps.count(), pairs)
}

/// The index of a fact in the tables.
fn slot(fact: Fact) -> usize {
    match fact {
        Fact::Required(step) => FACTS_PER_STEP * step.index(),
        Fact::Blocked(step) => FACTS_PER_STEP * step.index() + 1,
    }
}

/// A resolution in progress.
struct Resolver {
    resolution: Resolution,
    /// For each [`slot`], whether its fact holds without any implication. Such a fact gets no cause.
    is_initial: Vec<bool>,
    /// The facts whose consequences have not been drawn yet.
    worklist: VecDeque<Fact>,
}

impl Resolver {
    fn with_initial_facts(steps: &Steps) -> Resolver {
        let mut worklist = VecDeque::new();
        for (index, step) in steps.iter() {
            if step.need.is_required() {
                worklist.push_back(Fact::Required(index));
            }
            if step.obstacle.is_some() {
                worklist.push_back(Fact::Blocked(index));
            }
        }
        let mut is_initial = vec![false; FACTS_PER_STEP * steps.count()];
        for &fact in &worklist {
            is_initial[slot(fact)] = true;
        }
        let resolution = Resolution { holds: is_initial.clone(), causes: vec![None; is_initial.len()] };
        Resolver { resolution, is_initial, worklist }
    }

    /// Records the conclusion of an implication whose premises hold. The first cause of a fact stays, unless a
    /// colocation prevails over it.
    fn conclude(&mut self, implication: &Implication) {
        let Resolution { holds, causes } = &mut self.resolution;
        let index = slot(implication.conclusion);
        let prevails = matches!(implication.cause, Some(Cause::Colocation { prevails: true, .. }));
        if !self.is_initial[index] && (causes[index].is_none() || prevails) {
            causes[index] = implication.cause;
        }
        if !holds[index] {
            holds[index] = true;
            self.worklist.push_back(implication.conclusion);
        }
    }
}

impl Resolution {
    pub fn is_required(&self, step: StepIdx) -> bool {
        self.holds[slot(Fact::Required(step))]
    }

    pub fn is_blocked(&self, step: StepIdx) -> bool {
        self.holds[slot(Fact::Blocked(step))]
    }

    /// The cause to report for a fact: that of the first implication that led to it and names one, unless a
    /// colocation prevails. `None` if there is no such implication, or if the fact held from the start.
    pub fn cause(&self, fact: Fact) -> Option<Cause> {
        self.causes[slot(fact)]
    }

    /// Whether the step is part of the transition.
    pub fn runs(&self, steps: &Steps, step: StepIdx) -> bool {
        let is_due = match steps[step].need {
            Need::Never => false,
            Need::Seamless => true,
            Need::Required | Need::Redefined | Need::Optional => self.is_required(step),
        };
        is_due && !self.is_blocked(step)
    }
}
