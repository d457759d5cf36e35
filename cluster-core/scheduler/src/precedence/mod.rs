//! Order constraints, and all order that the kind of a resource or node implies, as facts about steps.
//!
//! A [`Precedence`] says that one step waits for another. Its [`Kind`] says what else follows from that,
//! as [`Implication`]s between the two properties of steps: *required* and *blocked*. Later stages know
//! nothing of groups, clones, bundles or sets.

mod bundle;
mod collection;
mod colocation;
mod constraint;
mod fencing;
mod limits;
mod node;
mod order;
mod remote;
mod unit;

pub use constraint::{Orders, read_orders};

use crate::config::{self, NodeIdx, ResourceIdx};
use crate::plan::Scene;
use crate::steps::{StepIdx, Steps};
use rhapsody_xml::Element;
use std::ops::Range;

/// `after` waits for `before` if both are carried out.
#[derive(Debug, Clone, Copy)]
pub struct Precedence {
    pub before: StepIdx,
    pub after: StepIdx,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Nothing but the order.
    Sequence,
    /// `after` cannot be done without `before`.
    Enables,
    /// Doing `before` makes `after` necessary.
    Triggers,
    /// Both of these.
    Mandatory,
    /// Doing `after` makes `before` necessary.
    Demands,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Fact {
    Required(StepIdx),
    Blocked(StepIdx),
}

/// The conclusion holds once `needed` of the premises do.
#[derive(Debug, Clone)]
pub struct Implication {
    premises: Range<u32>,
    pub needed: u32,
    pub conclusion: Fact,
    pub cause: Option<Cause>,
}

/// What the transition summary names as the reason for a conclusion.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Step(StepIdx),
    /// If it `prevails`, it is named even where an order leads to the same.
    Colocation {
        with: ResourceIdx,
        prevails: bool,
    },
    /// The interleaved clone has no instance on the node.
    NoPartner,
}

/// If `cause` turns out to need a start, `effect` is restarted.
#[derive(Debug, Clone, Copy)]
pub struct Ripple {
    pub cause: ResourceIdx,
    pub effect: ResourceIdx,
    /// Otherwise it only passes through: the instances of an interleaved clone have ripples of their own.
    pub reaches_members: bool,
}

/// A step waits for the stop of a unit, and so for the probes that may find it active.
#[derive(Debug, Clone, Copy)]
pub struct AfterProbes {
    pub unit: ResourceIdx,
    /// Only for the probe on this node.
    pub node: Option<NodeIdx>,
    pub after: StepIdx,
}

#[derive(Default)]
pub struct Precedences {
    pub waits: Vec<Precedence>,
    /// Waits that are given up where they would close a cycle.
    pub weak_waits: Vec<Precedence>,
    /// Waits that take the place of those by way of a milestone, if that is not passed.
    pub bypasses: Vec<(StepIdx, Precedence)>,
    pub after_probes: Vec<AfterProbes>,
    pub ripples: Vec<Ripple>,
    pub implications: Vec<Implication>,
    premises: Vec<Fact>,
    /// The constraints, each with the part of `waits` that comes from it.
    pub sources: Vec<(Element, Range<usize>)>,
}

pub fn lower(scene: Scene, steps: &Steps, orders: &Orders) -> Precedences {
    let mut out = Precedences::default();
    order::lower(scene, steps, orders, &mut out);
    for rsc in scene.config.resource_indices() {
        match &scene.config[rsc].kind {
            config::Kind::Primitive(_) => unit::lower(scene, steps, rsc, &mut out),
            config::Kind::Group(group) => collection::lower_group(scene, steps, rsc, group, &mut out),
            config::Kind::Clone(clone) => collection::lower_clone(scene, steps, rsc, clone, &mut out),
            config::Kind::Bundle(parts) => bundle::lower(scene, steps, rsc, parts, &mut out),
        }
    }
    colocation::lower(scene, steps, &mut out);
    remote::lower(scene, steps, &mut out);
    fencing::lower(scene, steps, &mut out);
    node::lower(scene, steps, &mut out);
    out
}

impl Precedences {
    pub fn premises(&self, implication: &Implication) -> &[Fact] {
        &self.premises[implication.premises.start as usize..implication.premises.end as usize]
    }

    fn link(&mut self, before: StepIdx, kind: Kind, after: StepIdx) {
        self.waits.push(Precedence { before, after });
        self.couple(before, kind, after);
    }

    fn link_all(
        &mut self,
        before: impl IntoIterator<Item = StepIdx>,
        kind: Kind,
        after: impl IntoIterator<Item = StepIdx, IntoIter: Clone>,
    ) {
        let after = after.into_iter();
        for before in before {
            after.clone().for_each(|after| self.link(before, kind, after));
        }
    }

    /// What a precedence of this kind implies, for steps that wait for each other only by way of others.
    fn couple(&mut self, before: StepIdx, kind: Kind, after: StepIdx) {
        use Fact::{Blocked, Required};
        if matches!(kind, Kind::Triggers | Kind::Mandatory) {
            self.because(Cause::Step(before), [Required(before)], Required(after));
        }
        if matches!(kind, Kind::Enables | Kind::Mandatory) {
            self.because(Cause::Step(before), [Blocked(before)], Blocked(after));
        }
        if kind == Kind::Demands {
            self.because(Cause::Step(after), [Required(after)], Required(before));
        }
    }

    /// If all premises hold.
    fn imply(&mut self, premises: impl IntoIterator<Item = Fact>, conclusion: Fact) {
        self.add(premises, None, conclusion, None);
    }

    fn because(&mut self, cause: Cause, premises: impl IntoIterator<Item = Fact>, conclusion: Fact) {
        self.add(premises, None, conclusion, Some(cause));
    }

    /// If any premise holds.
    fn imply_any(&mut self, premises: impl IntoIterator<Item = Fact>, conclusion: Fact) {
        self.add(premises, Some(1), conclusion, None);
    }

    fn add(
        &mut self,
        premises: impl IntoIterator<Item = Fact>,
        needed: Option<u32>,
        conclusion: Fact,
        cause: Option<Cause>,
    ) {
        let from = self.premises.len() as u32;
        self.premises.extend(premises);
        let premises = from..self.premises.len() as u32;
        let needed = needed.unwrap_or(premises.end - from);
        self.implications.push(Implication { premises, needed, conclusion, cause });
    }

    fn after_probes_of(&mut self, unit: ResourceIdx, after: impl IntoIterator<Item = StepIdx>) {
        self.after_probes.extend(after.into_iter().map(|after| AfterProbes { unit, node: None, after }));
    }

    fn ripple(&mut self, cause: ResourceIdx, effect: ResourceIdx) {
        self.ripples.push(Ripple { cause, effect, reaches_members: true });
    }
}
