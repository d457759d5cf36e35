//! The order and the blocking that mandatory colocations imply (Pacemaker Explained, "Mandatory Placement").

use super::Fact::Blocked;
use super::change::host;
use super::limits::has_role;
use super::{AfterProbes, Cause, Kind, Needed, Precedence, Precedences};
use crate::config::{Config, NodeIdx, ResourceIdx, Role};
use crate::lower::{Affinity, Source};
use crate::plan::PlanContext;
use crate::steps::{StepIdx, Steps, Task, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    for affinity in &ctx.facts.affinities {
        // The colocations that groups and containers imply have their own order.
        if !matches!(affinity.source, Source::Colocation(_)) || !affinity.is_mandatory() {
            continue;
        }
        let colocation = Colocation { ctx, steps, affinity };
        let dependent = Side { resource: affinity.dependent, role: affinity.dependent_role };
        let primary = Side { resource: affinity.primary, role: affinity.primary_role };
        if affinity.binds() {
            colocation.block_if_primary_cannot_start(out);
            if primary.role == Some(Role::Promoted) {
                colocation.block_if_primary_cannot_be_promoted(dependent, primary, out);
            }
        } else {
            colocation.leave_before_arrival(dependent, primary, out);
            colocation.leave_before_arrival(primary, dependent, out);
            colocation.block_until_vacated(dependent, primary, out);
            colocation.block_until_vacated(primary, dependent, out);
        }
    }
}

/// One of the two resources of a colocation, with the role that the colocation names for it.
#[derive(Clone, Copy)]
struct Side {
    resource: ResourceIdx,
    role: Option<Role>,
}

/// A step of a primitive, with the [site](Affinity::site) at which it is done.
#[derive(Clone, Copy)]
struct LocatedStep {
    primitive: ResourceIdx,
    step: StepIdx,
    site: NodeIdx,
}

/// A colocation constraint with a score of plus or minus infinity.
#[derive(Clone, Copy)]
struct Colocation<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    affinity: &'a Affinity,
}

impl Colocation<'_> {
    /// Blocks the start of the dependent, or its promote if the colocation names that role, if the start of the
    /// primary is blocked. Placement cannot see this case: a primary may have a node, and still be blocked by an
    /// order or by a lack of quorum.
    fn block_if_primary_cannot_start(self, out: &mut Precedences) {
        let Colocation { ctx, steps, affinity } = self;
        let (config, primary) = (ctx.config, &ctx.config[affinity.primary]);
        // The colocation names a role, but the primary is a clone that is not promotable. Nothing is blocked then.
        if affinity.primary_role.is_some() && primary.as_clone().is_some_and(|clone| !clone.promotable) {
            return;
        }
        let primitives = located_primitives(config, affinity.primary);
        if primitives.iter().all(|&primitive| ctx.target(primitive).is_none())
            && self.placement_handles_dependent()
        {
            return;
        }
        // A primitive that a lost ticket has frozen counts as unable to start, although its start is not blocked. It
        // is therefore left out of the premises below.
        let is_frozen = |primitive: &ResourceIdx| ctx.observed[*primitive].frozen;
        // How many blocked starts of the primary block the dependent. A group needs all its members, so one is
        // enough, and with a frozen member the dependent is blocked in any case. Any other primary needs only one of
        // its primitives, so all must be blocked.
        let needed = match primary.as_group() {
            Some(_) if primitives.iter().any(is_frozen) => Needed::AtLeast(0),
            Some(_) => Needed::AtLeast(1),
            None => Needed::All,
        };
        // For a bundle, the summary names its first container.
        let with = primary.as_bundle().and(primitives.first().copied()).unwrap_or(affinity.primary);
        for rsc in config.subtree(affinity.dependent) {
            let cause = Cause::Colocation { with, prevails: self.is_preferred_reason_for(rsc) };
            for step in steps.begin(rsc, verb_into(affinity.dependent_role)) {
                let startable = primitives.iter().filter(|primitive| !is_frozen(primitive));
                let starts = startable.filter_map(|&primitive| steps.start(primitive));
                out.add_implication(starts.map(Blocked), needed, Blocked(step), Some(cause));
            }
        }
    }

    /// Given a primary without a node: whether placement has already kept the dependent from starting or from being
    /// promoted, so that no step needs to be blocked.
    ///
    /// That is not so if the dependent has got a node all the same, which happens in a cycle of colocations. It is
    /// never assumed for a dependent in a bundle.
    fn placement_handles_dependent(self) -> bool {
        let Colocation { ctx, affinity, .. } = self;
        let is_placed =
            |primitive: ResourceIdx| ctx.observed[primitive].managed && ctx.target(primitive).is_some();
        let is_placed_anyway =
            affinity.dependent_role.is_none() && ctx.config.primitives_of(affinity.dependent).any(is_placed);
        !is_placed_anyway && ctx.config.bundle_of(affinity.dependent).is_none()
    }

    /// Whether the transition summary gives this colocation as the reason why `rsc`, a part of the dependent, is
    /// blocked, even if an order blocks it too. This affects only the text of the summary.
    ///
    /// In a bundle, the colocation is preferred for all but promotable resources. Elsewhere it is preferred for all
    /// but clone instances and the members of a group after the first.
    fn is_preferred_reason_for(self, rsc: ResourceIdx) -> bool {
        let config = self.ctx.config;
        if config.bundle_of(self.affinity.dependent).is_some() {
            return !config.is_promotable(rsc);
        }
        config[rsc].instance.is_none()
            && config[rsc].parent.is_none_or(|group| config[group].children[0] == rsc)
    }

    /// For a colocation with the promoted role: blocks the dependent's start or promote at a site if the primary is
    /// to be promoted there, and all those promotes are blocked.
    fn block_if_primary_cannot_be_promoted(self, dependent: Side, primary: Side, out: &mut Precedences) {
        let promotes = self.arrivals(primary);
        let cause = Cause::Colocation { with: primary.resource, prevails: false };
        for arrival in self.arrivals(dependent) {
            let at_site = || promotes.iter().filter(|promote| promote.site == arrival.site);
            if at_site().next().is_some() {
                out.imply_with_cause(
                    cause,
                    at_site().map(|promote| Blocked(promote.step)),
                    Blocked(arrival.step),
                );
            }
        }
    }

    /// Orders one of two anti-colocated resources to leave a node, or its role, before the other arrives there.
    fn leave_before_arrival(self, leaving: Side, arriving: Side, out: &mut Precedences) {
        let steps = self.steps;
        // The unpromoted role can be left, and reached, in two ways.
        let leaving_verbs: &[Verb] = match leaving.role {
            Some(Role::Promoted) => &[Verb::Demote],
            Some(_) => &[Verb::Stop, Verb::Promote],
            None => &[Verb::Stop],
        };
        let arriving_verbs: &[Verb] = match arriving.role {
            Some(Role::Promoted) => &[Verb::Promote],
            Some(_) => &[Verb::Start, Verb::Demote],
            None => &[Verb::Start],
        };
        for arrival in arriving_verbs.iter().flat_map(|&verb| steps.begin(arriving.resource, verb)) {
            let node = steps[arrival].node;
            // A milestone has no node, and so concerns all of them.
            let may_meet =
                |&end: &StepIdx| node.is_none() || steps[end].node.is_none() || steps[end].node == node;
            let departures = leaving_verbs.iter().flat_map(|&verb| steps.end(leaving.resource, verb));
            out.link_all(departures.filter(may_meet), Kind::Sequence, [arrival]);
            if leaving_verbs.contains(&Verb::Stop) {
                out.after_probes.push(AfterProbes { primitive: leaving.resource, node, after: arrival });
            }
        }
    }

    /// Blocks the arrival of one anti-colocated resource if the other cannot leave the site or its role.
    fn block_until_vacated(self, leaving: Side, arriving: Side, out: &mut Precedences) {
        let departures = self.departures(leaving);
        for arrival in self.arrivals(arriving) {
            let migration = self.steps.find(arrival.primitive, Task::MigrateTo);
            for departure in departures.iter().filter(|departure| departure.site == arrival.site) {
                out.imply_by_kind(departure.step, Kind::Enables, arrival.step);
                // A live migration to the site waits for the departure too. The wait is weak (dropped if it closes a
                // cycle), because two resources that swap nodes cannot both wait.
                out.weak_waits.extend(migration.map(|after| Precedence { before: departure.step, after }));
            }
        }
    }

    /// The starts, or promotes, that bring the resource into its role where it does not have that role yet.
    fn arrivals(self, side: Side) -> Vec<LocatedStep> {
        let Colocation { ctx, steps, .. } = self;
        let verb = verb_into(side.role);
        let mut arrivals = self.located_steps(side.resource, verb);
        arrivals.retain(|arrival| {
            side.role.is_none_or(|role| ctx.placement[arrival.primitive].role == role)
                && !has_role(ctx, arrival.primitive, verb, steps[arrival.step].node)
        });
        arrivals
    }

    /// The steps that take the resource out of its role. The unpromoted role is left by a stop or by a promote.
    fn departures(self, side: Side) -> Vec<LocatedStep> {
        let mut departures = self.located_steps(side.resource, verb_into(side.role).inverse());
        if side.role == Some(Role::Unpromoted) {
            departures.retain(|stop| self.ctx.observed[stop.primitive].role == Role::Unpromoted);
            departures.extend(self.arrivals(Side { role: Some(Role::Promoted), ..side }));
        }
        departures
    }

    /// The steps with which the resource's primitives make a change.
    fn located_steps(self, rsc: ResourceIdx, verb: Verb) -> Vec<LocatedStep> {
        let Colocation { ctx, steps, affinity } = self;
        let config = ctx.config;
        let mut located = Vec::new();
        for primitive in config.primitives_of(rsc) {
            // The connection to a bundle's container may be anywhere.
            if config[primitive].connects.is_some() && config.bundle_of(primitive).is_some() {
                continue;
            }
            for step in steps.begin(primitive, verb) {
                let node = match steps[step].node {
                    Some(node) if config[node].reserved_for.is_some() => host(ctx, primitive, verb),
                    node => node,
                };
                located.extend(node.map(|node| LocatedStep { primitive, step, site: affinity.site(node) }));
            }
        }
        located
    }
}

/// The change by which an inactive resource finally reaches the role.
fn verb_into(role: Option<Role>) -> Verb {
    if role == Some(Role::Promoted) { Verb::Promote } else { Verb::Start }
}

/// The primitives whose nodes are the location of a resource. For a bundle, only its containers.
fn located_primitives(config: &Config, rsc: ResourceIdx) -> Vec<ResourceIdx> {
    match config[rsc].as_bundle() {
        Some(bundle) => bundle.replicas.iter().map(|replica| replica.container).collect(),
        None => config.primitives_of(rsc).collect(),
    }
}
