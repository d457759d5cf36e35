//! Translates orders between resources into waits and implications between their steps.

use super::Fact::{Blocked, Required};
use super::constraint::{Barrier, Change, Order, Orders, Strength};
use super::{Cause, Kind, Precedence, Precedences, RestartDependency};
use crate::config::{NoQuorum, NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Mark, Need, StepIdx, Steps, Task, Verb};

pub(super) fn lower(ctx: PlanContext, steps: &Steps, orders: &Orders, out: &mut Precedences) {
    for order in &orders.pairs {
        let from = out.waits.len();
        if order.interleaved {
            interleave(ctx, steps, order, out);
        } else {
            order_pair(ctx, steps, order.first, order.strength, order.then, out);
        }
        if order.strength == Strength::Mandatory && order.first.verb == Verb::Start {
            propagate_final_stop(steps, order.first.resource, out);
        }
        out.sources.push((order.source, from..out.waits.len()));
    }
    for (number, barrier) in orders.barriers.iter().enumerate() {
        lower_barrier(ctx, steps, barrier, steps.barrier(number), out);
    }
}

/// A primitive that stops and is not placed counts as needing a start that is blocked, which stops its dependents.
pub(super) fn propagate_final_stop(steps: &Steps, primitive: ResourceIdx, out: &mut Precedences) {
    if let Some(start) = steps.start(primitive).filter(|&start| steps[start].node.is_none()) {
        out.imply_any(steps.stops(primitive).map(Required), Required(start));
    }
}

/// Applies one order between two whole resources.
pub(super) fn order_pair(
    ctx: PlanContext,
    steps: &Steps,
    first: Change,
    strength: Strength,
    then: Change,
    out: &mut Precedences,
) {
    let (ends, begins) = (steps.end(first.resource, first.verb), steps.begin(then.resource, then.verb));
    let clone_of = |change: Change| ctx.config.clone_of(change.resource).map(|(clone, _)| clone);
    let are_partners = clone_of(first).is_some() && clone_of(first) != clone_of(then);
    let migrates = steps.find(first.resource, Task::MigrateFrom).is_some();
    for before in ends.clone() {
        // The stop that ends a migration takes nothing down. A stop inside a guest that is fenced follows from the
        // stop of its container, and cannot come before that.
        let is_weak = (migrates && (strength, first.verb) == (Strength::Optional, Verb::Stop))
            || (steps[before].implied
                && steps[before].node.is_some_and(|node| ctx.config[node].container.is_some()));
        let waits = if is_weak { &mut out.weak_waits } else { &mut out.waits };
        waits.extend(begins.clone().map(|after| Precedence { before, after }));
    }
    if first.verb == Verb::Stop && ctx.config[first.resource].is_primitive() && !are_partners {
        out.after_probes_of(first.resource, begins);
    }
    around_migrations(steps, first, strength, then, out);
    if ctx.input.live {
        await_pending_starts(ctx, steps, first, then, out);
    }
    if strength != Strength::Optional && !first.verb.raises() {
        let frozen =
            ctx.config.primitives_of(first.resource).filter(|&primitive| ctx.observed[primitive].blocked);
        for stop in frozen.flat_map(|primitive| steps.end(primitive, first.verb)) {
            begins_within(ctx, steps, then).for_each(|step| out.imply_by_kind(stop, Kind::Enables, step));
        }
        // A stop on a lost node blocks nothing: a partition without quorum must stop its resources, unless it
        // freezes.
        let is_frozen = !ctx.observed.quorate && ctx.config.settings.no_quorum == NoQuorum::Freeze;
        let is_possible =
            |&end: &StepIdx| (steps[end].obstacle.is_none() || is_frozen) && steps[end].need != Need::Never;
        // These milestones are passed although some of the primitives stay as they are.
        let hides_primitives = has_instances(ctx, first.resource)
            || (first.verb == Verb::Demote && !ctx.config[first.resource].is_primitive());
        let primitives = ctx.config.primitives_of(first.resource).filter(|_| hides_primitives);
        for end in ends
            .clone()
            .chain(primitives.flat_map(|primitive| steps.end(primitive, first.verb)))
            .filter(is_possible)
        {
            for step in begins_within(ctx, steps, then) {
                out.imply_with_cause(Cause::Step(end), [Required(end), Blocked(end)], Blocked(step));
            }
        }
    }
    match strength {
        Strength::Optional => {}
        Strength::Inverse => require_dependent_down(ctx, steps, first, then, out),
        Strength::Mandatory | Strength::OneWay => {
            if first.verb.raises() && ends.clone().next().is_none() {
                // A resource without that role never reaches it, so `then` is blocked.
                begins_within(ctx, steps, then).for_each(|step| out.imply([], Blocked(step)));
            }
            for end in ends {
                if first.verb.raises() || strength == Strength::OneWay {
                    block_if_blocked(ctx, steps, end, strength, then, out);
                }
                if strength == Strength::Mandatory {
                    require_if_required(ctx, steps, first, end, then, out);
                }
            }
        }
    }
}

/// The steps with which a change begins in a resource and in everything inside of it.
fn begins_within(ctx: PlanContext, steps: &Steps, change: Change) -> impl Iterator<Item = StepIdx> {
    ctx.config.subtree(change.resource).flat_map(move |rsc| steps.begin(rsc, change.verb))
}

/// Like [`begins_within`], but without group members that follow an active member. They restart with that member
/// anyway, and report it as their reason.
fn leading_begins(ctx: PlanContext, steps: &Steps, change: Change) -> impl Iterator<Item = StepIdx> {
    let config = ctx.config;
    let follows = move |rsc: ResourceIdx| {
        let group = config[rsc].parent.map(|parent| &config[parent]);
        let ordered = group.filter(|group| group.as_group().is_some_and(|group| group.ordered));
        // The members of a group are numbered in a row.
        ordered.is_some_and(|group| group.children[0] != rsc && ctx.is_active(ResourceIdx(rsc.0 - 1)))
    };
    let is_leading =
        move |&rsc: &ResourceIdx| rsc == change.resource || change.verb != Verb::Start || !follows(rsc);
    config.subtree(change.resource).filter(is_leading).flat_map(move |rsc| steps.begin(rsc, change.verb))
}

/// Blocks all of `then` if `end` is blocked.
fn block_if_blocked(
    ctx: PlanContext,
    steps: &Steps,
    end: StepIdx,
    strength: Strength,
    then: Change,
    out: &mut Precedences,
) {
    if strength != Strength::OneWay {
        return leading_begins(ctx, steps, then).for_each(|step| out.imply_by_kind(end, Kind::Enables, step));
    }
    for step in begins_within(ctx, steps, then) {
        let is_due = (steps[step].need != Need::Seamless).then_some(Required(step));
        out.imply_with_cause(Cause::Step(end), [Blocked(end)].into_iter().chain(is_due), Blocked(step));
    }
}

/// If `first` happens, `then` happens again.
fn require_if_required(
    ctx: PlanContext,
    steps: &Steps,
    first: Change,
    end: StepIdx,
    then: Change,
    out: &mut Precedences,
) {
    let config = ctx.config;
    if (first.verb, then.verb) == (Verb::Start, Verb::Start) {
        let (cause, effect) = (first.resource, then.resource);
        let is_next_member = config[effect].parent.is_some() && config[effect].parent == config[cause].parent;
        let is_interleaved = config[effect].as_clone().is_some_and(|clone| clone.interleave);
        let reaches_members = is_next_member || (ctx.target(effect).is_some() && !is_interleaved);
        out.restart_dependencies.push(RestartDependency { cause, effect, reaches_members });
    }
    // A single resource depends only on the instance beside it (ordering/instance-elsewhere-stops).
    let node = ctx.target(then.resource).filter(|_| !has_instances(ctx, then.resource));
    let premises: Vec<_> = match node.filter(|_| has_instances(ctx, first.resource)) {
        None => vec![Required(end)],
        Some(node) => {
            let local =
                instances(ctx, first).filter(|&instance| host(ctx, instance, first.verb) == Some(node));
            local.flat_map(|instance| steps.end(instance, first.verb)).map(Required).collect()
        }
    };
    for step in leading_begins(ctx, steps, then) {
        out.add(premises.iter().copied(), Some(1), Required(step), Some(Cause::Step(end)));
    }
}

/// The dependent (`first`) goes down before what it depends on (`then`) does.
fn require_dependent_down(
    ctx: PlanContext,
    steps: &Steps,
    first: Change,
    then: Change,
    out: &mut Precedences,
) {
    if first.verb.raises() || !ctx.is_active(first.resource) {
        return;
    }
    // Stopping one instance of a clone demands nothing, because the other instances remain.
    if !has_instances(ctx, then.resource) && !has_instances(ctx, first.resource) {
        for begin in steps.begin(then.resource, then.verb) {
            begins_within(ctx, steps, first).for_each(|step| out.imply_by_kind(step, Kind::Demands, begin));
        }
    }
}

/// A live migration is a start and a stop at once (Pacemaker Explained, "Migrating Resources").
pub(super) fn around_migrations(
    steps: &Steps,
    first: Change,
    strength: Strength,
    then: Change,
    out: &mut Precedences,
) {
    let arrival = |change: Change| steps.find(change.resource, Task::MigrateFrom);
    let departure = steps.find(then.resource, Task::MigrateTo);
    match (first.verb, then.verb) {
        (Verb::Start | Verb::Promote, Verb::Start) => {
            let arrives = arrival(first).filter(|_| first.verb == Verb::Start);
            out.link_all(arrives, Kind::Sequence, departure);
            if arrives.is_none() {
                out.link_all(steps.end(first.resource, first.verb), Kind::Sequence, departure);
            } else if let Some((before, after)) = steps.start(first.resource).zip(departure) {
                out.weak_waits.push(Precedence { before, after });
            }
            // The resource that it depends on is down for a while, so it cannot keep running and migrate.
            if let Some(dependent_arrival) = arrival(then).filter(|_| strength == Strength::Mandatory) {
                let is_back = steps.begin(first.resource, first.verb).next().map(Required);
                for down in steps.begin(first.resource, first.verb.inverse()) {
                    let premises = [Required(down)].into_iter().chain(is_back).chain(arrives.map(Blocked));
                    out.imply_with_cause(Cause::Step(down), premises, Blocked(dependent_arrival));
                }
            }
        }
        (Verb::Stop, Verb::Stop) => {
            let Some(departure) = departure else { return };
            if steps.start(first.resource).is_some() {
                out.after_probes_of(first.resource, [departure]);
            }
            let ends = steps.end(first.resource, Verb::Stop);
            if arrival(first).is_some() {
                out.weak_waits.extend(ends.map(|before| Precedence { before, after: departure }));
            } else {
                out.link_all(ends, Kind::Sequence, [departure]);
            }
        }
        (Verb::Demote, Verb::Stop) => {
            out.link_all(steps.end(first.resource, Verb::Demote), Kind::Sequence, departure);
        }
        _ => {}
    }
}

/// A pending start of an earlier transition belongs to no milestone, so dependent steps wait for it directly.
fn await_pending_starts(ctx: PlanContext, steps: &Steps, first: Change, then: Change, out: &mut Precedences) {
    let starting =
        ctx.config.primitives_of(first.resource).filter(|&primitive| ctx.observed[primitive].is_starting());
    for start in starting.filter(|_| first.verb == Verb::Start).filter_map(|primitive| steps.start(primitive))
    {
        begins_within(ctx, steps, then).for_each(|step| out.link(start, Kind::Sequence, step));
    }
}

fn has_instances(ctx: PlanContext, rsc: ResourceIdx) -> bool {
    ctx.config[rsc].as_clone().is_some() || ctx.config[rsc].as_bundle().is_some()
}

/// The instances of a clone. For a bundle, the containers, or the inner instances for a promote or demote.
fn instances(ctx: PlanContext, change: Change) -> impl Iterator<Item = ResourceIdx> {
    let resource = &ctx.config[change.resource];
    let replicas = resource.as_bundle().into_iter().flat_map(|bundle| &bundle.replicas);
    let replica_resources = replicas.filter_map(move |replica| match change.verb {
        Verb::Start | Verb::Stop => Some(replica.container),
        Verb::Promote | Verb::Demote => replica.instance,
    });
    resource.children.iter().copied().filter(|_| resource.as_clone().is_some()).chain(replica_resources)
}

/// The node on which an instance makes a change; for the inside of a bundle, that of its container.
pub(super) fn host(ctx: PlanContext, instance: ResourceIdx, verb: Verb) -> Option<NodeIdx> {
    let locate = |rsc| if verb.raises() { ctx.target(rsc) } else { ctx.current(rsc) };
    let node = locate(instance)?;
    match ctx.config[node].container {
        Some(container) if ctx.config[node].reserved_for.is_some() => locate(container),
        _ => Some(node),
    }
}

/// Each instance depends on the other clone's instance on its own node, and on no other.
fn interleave(ctx: PlanContext, steps: &Steps, order: &Order, out: &mut Precedences) {
    let Order { first, then, strength, .. } = *order;
    let is_forward = matches!(strength, Strength::Mandatory | Strength::OneWay) && first.verb.raises();
    let kind = match strength {
        Strength::Mandatory if is_forward => Kind::Mandatory,
        _ => Kind::Sequence,
    };
    out.link_all(steps.end(first.resource, first.verb), kind, steps.begin(then.resource, then.verb));
    if kind == Kind::Mandatory {
        out.restart_dependencies.push(RestartDependency {
            cause: first.resource,
            effect: then.resource,
            reaches_members: false,
        });
    }
    let mut partners = vec![None; ctx.config.nodes.len()];
    for instance in instances(ctx, first) {
        if let Some(node) = host(ctx, instance, then.verb) {
            partners[node.index()].get_or_insert(instance);
        }
    }
    for instance in instances(ctx, then) {
        let Some(node) = host(ctx, instance, then.verb) else { continue };
        let then = Change { resource: instance, ..then };
        match partners[node.index()] {
            Some(resource) => {
                let first = Change { resource, ..first };
                order_pair(ctx, steps, first, strength, then, out);
                // An unmanaged instance does not go down, so the one below it has to stay.
                let unmanaged_step =
                    begins_within(ctx, steps, first).find(|&step| steps[step].need == Need::Never);
                if let Some(unmanaged_step) =
                    unmanaged_step.filter(|_| strength == Strength::Inverse && first.verb == Verb::Stop)
                {
                    for step in begins_within(ctx, steps, then) {
                        out.imply_with_cause(Cause::Step(unmanaged_step), [Required(step)], Blocked(step));
                    }
                }
            }
            None if is_forward && then.verb.raises() => {
                for step in
                    ctx.config.primitives_of(instance).flat_map(|primitive| steps.begin(primitive, then.verb))
                {
                    let is_due = (strength == Strength::OneWay).then_some(Required(step));
                    out.imply_with_cause(Cause::NoPartner, is_due, Blocked(step));
                }
            }
            None => {}
        }
    }
}

/// Makes the dependents of a barrier wait until enough of its alternatives have happened.
fn lower_barrier(ctx: PlanContext, steps: &Steps, barrier: &Barrier, step: StepIdx, out: &mut Precedences) {
    // For a clone, a set waits only for the beginning of its change (case `hybrid/one-of-clones`).
    let ends = || {
        barrier.alternatives.iter().flat_map(|&Change { resource, verb }| {
            let begin = steps.milestone(resource, verb, Mark::Begin).filter(|_| has_instances(ctx, resource));
            begin.into_iter().chain(steps.end(resource, verb).filter(move |_| begin.is_none()))
        })
    };
    out.link_all(ends(), Kind::Sequence, [step]);
    out.imply_any(ends().map(Required), Required(step));
    let too_many = (ends().count() as u32 + 1).saturating_sub(barrier.needed);
    out.add(ends().map(Blocked), Some(too_many), Blocked(step), None);
    for &then in &barrier.then {
        out.link_all([step], Kind::Sequence, steps.begin(then.resource, then.verb));
        if barrier.strength != Strength::Optional {
            block_if_blocked(ctx, steps, step, barrier.strength, then, out);
        }
        for &first in barrier.alternatives.iter().filter(|_| ctx.input.live) {
            await_pending_starts(ctx, steps, first, then, out);
        }
    }
    // If the barrier counts instances, the clone passes its start milestone whenever one of them stops.
    for change in
        barrier.alternatives.iter().filter(|change| barrier.counts_instances && change.verb == Verb::Start)
    {
        let clone = ctx.config[change.resource].parent;
        if let Some(begin) = clone.and_then(|clone| steps.milestone(clone, Verb::Start, Mark::Begin)) {
            out.imply_any(steps.stops(change.resource).map(Required), Required(begin));
        }
    }
}
