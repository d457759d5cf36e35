//! The order among the resources of a bundle (Pacemaker Explained, "Bundles - Containerized Resources").

use super::Fact::{Blocked, Required};
use super::collection::{begin_and_end, order_phases};
use super::{Kind, Precedences};
use crate::config::{Bundle, Replica, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{Obstacle, StepIdx, Steps, Task, Verb};

pub(super) fn lower(
    ctx: PlanContext,
    steps: &Steps,
    rsc: ResourceIdx,
    bundle: &Bundle,
    out: &mut Precedences,
) {
    if begin_and_end(steps, rsc, Verb::Promote).is_some() {
        order_phases(steps, rsc, out);
    }
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, rsc, verb) else { continue };
        let change = BundleChange { ctx, steps, bundle, verb, begin, end };
        change.enclose_children(out);
        change.require_milestones(out);
        // The stop of a bundle is never blocked as a whole.
        if verb != Verb::Stop {
            change.block_milestones(out);
        }
    }
    for replica in &bundle.replicas {
        order_replica(ctx, steps, bundle, replica, out);
        if bundle.replicas_per_host == 1 {
            probe_before_other_replicas(steps, bundle, replica.container, out);
        }
    }
}

/// One kind of change of a bundle, with the milestones that enclose it.
struct BundleChange<'a> {
    ctx: PlanContext<'a>,
    steps: &'a Steps,
    bundle: &'a Bundle,
    verb: Verb,
    begin: StepIdx,
    end: StepIdx,
}

impl BundleChange<'_> {
    /// The changes of the containers and of the inner clone lie between the milestones.
    fn enclose_children(&self, out: &mut Precedences) {
        let BundleChange { steps, bundle, verb, begin, end, .. } = *self;
        out.link_all([begin], Kind::Sequence, child_begins(steps, bundle, verb));
        out.link_all(child_ends(steps, bundle, verb), Kind::Sequence, [end]);
        match verb {
            Verb::Demote => out.link(begin, Kind::Sequence, end),
            Verb::Stop => {
                for instance in bundle.replicas.iter().filter_map(|replica| replica.instance) {
                    out.link_all([begin], Kind::Sequence, steps.stops(instance));
                }
                for container in containers(bundle) {
                    out.wait_for_probes(container, [end]);
                }
            }
            Verb::Start | Verb::Promote => {}
        }
    }

    /// The milestones are passed if a container or an instance changes.
    fn require_milestones(&self, out: &mut Precedences) {
        let BundleChange { steps, bundle, verb, begin, end, .. } = *self;
        let is_wanted = |&step: &StepIdx| steps[step].obstacle != Some(Obstacle::Unwanted);
        let container_begins = containers(bundle).flat_map(|container| steps.begin(container, verb));
        // A change of an instance that only follows from its container's does not begin the bundle's change again.
        let instance_begins = bundle
            .replicas
            .iter()
            .filter_map(|replica| self.changing_instance(replica))
            .flat_map(|instance| steps.begin(instance, verb))
            .filter(|&step| steps[step].need.is_required());
        out.imply_any(
            container_begins.chain(instance_begins).filter(is_wanted).map(Required),
            Required(begin),
        );
        if verb == Verb::Promote {
            out.imply([Required(begin)], Required(end));
        } else {
            out.imply_any(child_ends(steps, bundle, verb).filter(is_wanted).map(Required), Required(end));
        }
    }

    /// The replica's instance, unless the change is a start and the active instance is losing its container.
    fn changing_instance(&self, replica: &Replica) -> Option<ResourceIdx> {
        let instance = replica.instance?;
        let loses_container = self.ctx.is_active(instance) && self.ctx.target(replica.container).is_none();
        if self.verb == Verb::Start && loses_container { None } else { Some(instance) }
    }

    /// A milestone is blocked only if the change is blocked for all containers and for the inner clone.
    fn block_milestones(&self, out: &mut Precedences) {
        let BundleChange { steps, bundle, verb, begin, end, .. } = *self;
        out.imply(child_begins(steps, bundle, verb).map(Blocked), Blocked(begin));
        out.imply(child_ends(steps, bundle, verb).map(Blocked), Blocked(end));
    }
}

fn containers(bundle: &Bundle) -> impl Iterator<Item = ResourceIdx> + Clone {
    bundle.replicas.iter().map(|replica| replica.container)
}

/// The steps with which the containers and the inner clone begin a change.
fn child_begins(steps: &Steps, bundle: &Bundle, verb: Verb) -> impl Iterator<Item = StepIdx> + Clone {
    containers(bundle).chain(bundle.inner).flat_map(move |child| steps.begin(child, verb))
}

/// The steps with which the containers and the inner clone end a change.
fn child_ends(steps: &Steps, bundle: &Bundle, verb: Verb) -> impl Iterator<Item = StepIdx> {
    containers(bundle).chain(bundle.inner).flat_map(move |child| steps.end(child, verb))
}

/// The address is up for as long as the container is. The connection is probed after the container has started, and
/// the inner clone starts after the container has been probed.
fn order_replica(ctx: PlanContext, steps: &Steps, bundle: &Bundle, replica: &Replica, out: &mut Precedences) {
    let container = replica.container;
    if let Some(ip) = replica.ip {
        out.link_all(steps.start(ip), Kind::Enables, steps.start(container));
        out.link_all(steps.stops(container), Kind::Demands, steps.stops(ip));
    }
    if let Some(connection) = replica.connection {
        let kind = if ctx.is_active(container) { Kind::Sequence } else { Kind::Enables };
        out.link_all(steps.start(container), kind, steps.doing(connection, Task::Probe));
    }
    if let Some(inner) = bundle.inner {
        out.link_all(steps.doing(container, Task::Probe), Kind::Sequence, steps.begin(inner, Verb::Start));
    }
}

/// A probe may find the container active on a node that has room for only one, so the other containers wait for it
/// before they start or stop there.
fn probe_before_other_replicas(
    steps: &Steps,
    bundle: &Bundle,
    container: ResourceIdx,
    out: &mut Precedences,
) {
    let probes = steps.doing(container, Task::Probe);
    for other in containers(bundle).filter(|&other| other != container) {
        for change in steps.stops(other).chain(steps.start(other)) {
            let probes_there = probes.clone().filter(|&probe| steps[probe].node == steps[change].node);
            out.link_all(probes_there, Kind::Sequence, [change]);
        }
    }
}
