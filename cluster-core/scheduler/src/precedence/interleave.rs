//! Orders two clones or bundles with `interleave=true`: each instance depends on its partner, the other clone's
//! instance on the same node, and on no other (Pacemaker Explained, "Clone Options").

use super::Fact::{Blocked, Required};
use super::change::{begins_within, host, instances};
use super::constraint::{Change, Strength};
use super::pair::Pair;
use super::{Cause, Kind, Precedences, RestartDependency};
use crate::config::ResourceIdx;
use crate::steps::{Need, Verb};

pub(super) fn lower(clones: Pair, out: &mut Precedences) {
    let Pair { ctx, first, then, strength, .. } = clones;
    order_milestones(clones, out);
    let needs_partner = matches!(strength, Strength::Mandatory | Strength::OneWay)
        && first.verb.raises()
        && then.verb.raises();
    let partners = partners_by_node(clones);
    for instance in instances(ctx, then) {
        let Some(node) = host(ctx, instance, then.verb) else { continue };
        if let Some(partner) = partners[node.index()] {
            let first = Change { resource: partner, ..first };
            let then = Change { resource: instance, ..then };
            order_partners(Pair { first, then, ..clones }, out);
        } else if needs_partner {
            block_without_partner(clones, instance, out);
        }
    }
}

/// Orders the two clones as wholes.
fn order_milestones(clones: Pair, out: &mut Precedences) {
    let Pair { steps, first, then, strength, .. } = clones;
    let is_mandatory = strength == Strength::Mandatory && first.verb.raises();
    let kind = if is_mandatory { Kind::Mandatory } else { Kind::Sequence };
    out.link_all(steps.end(first.resource, first.verb), kind, steps.begin(then.resource, then.verb));
    if is_mandatory {
        let (cause, effect) = (first.resource, then.resource);
        out.restart_dependencies.push(RestartDependency { cause, effect, reaches_members: false });
    }
}

/// For each node, the instance of `first` with the lowest number there. Instances count on the node where they are
/// placed if `then` is a start or promote, and otherwise on the node where they are active.
fn partners_by_node(clones: Pair) -> Vec<Option<ResourceIdx>> {
    let Pair { ctx, first, then, .. } = clones;
    let mut partners = vec![None; ctx.config.nodes.len()];
    for instance in instances(ctx, first) {
        if let Some(node) = host(ctx, instance, then.verb) {
            partners[node.index()].get_or_insert(instance);
        }
    }
    partners
}

fn order_partners(partners: Pair, out: &mut Precedences) {
    let Pair { ctx, steps, first, then, strength } = partners;
    partners.lower(out);
    // An unmanaged instance does not stop, so the instance that it depends on has to stay.
    if strength == Strength::Inverse
        && first.verb == Verb::Stop
        && let Some(unmanaged_stop) =
            begins_within(ctx, steps, first).find(|&step| steps[step].need == Need::Never)
    {
        for step in begins_within(ctx, steps, then) {
            out.imply_with_cause(Cause::Step(unmanaged_stop), [Required(step)], Blocked(step));
        }
    }
}

/// Blocks the start or promote of an instance of `then` that has no partner. With [`Strength::OneWay`], the step is
/// blocked only if it is required, so an instance that has the role already keeps it.
fn block_without_partner(clones: Pair, instance: ResourceIdx, out: &mut Precedences) {
    let Pair { ctx, steps, then, strength, .. } = clones;
    for primitive in ctx.config.primitives_of(instance) {
        for step in steps.begin(primitive, then.verb) {
            let is_due = (strength == Strength::OneWay).then_some(Required(step));
            out.imply_with_cause(Cause::NoPartner, is_due, Blocked(step));
        }
    }
}
