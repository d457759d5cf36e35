//! The order among the parts of a bundle (Pacemaker Explained, "Bundles - Containerized Resources").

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
    let containers = || bundle.replicas.iter().map(|replica| replica.container);
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, rsc, verb) else { continue };
        let children = || containers().chain(bundle.inner);
        let begins = || children().flat_map(|part| steps.begin(part, verb));
        let ends = || children().flat_map(|part| steps.end(part, verb));
        let is_wanted = |&step: &StepIdx| steps[step].obstacle != Some(Obstacle::Unwanted);
        out.link_all([begin], Kind::Sequence, begins());
        out.link_all(ends(), Kind::Sequence, [end]);
        // A change of an instance that only follows from its container's does not begin the bundle's change again.
        let is_unplaced_replica = |replica: &&Replica| {
            verb == Verb::Start
                && ctx.target(replica.container).is_none()
                && replica.instance.is_some_and(|instance| ctx.is_active(instance))
        };
        let instances = bundle
            .replicas
            .iter()
            .filter(|replica| !is_unplaced_replica(replica))
            .filter_map(|replica| replica.instance);
        let required_changes = instances
            .flat_map(|instance| steps.begin(instance, verb))
            .filter(|&step| steps[step].need.is_required());
        let initiators =
            containers().flat_map(|container| steps.begin(container, verb)).chain(required_changes);
        out.imply_any(initiators.filter(is_wanted).map(Required), Required(begin));
        if verb == Verb::Promote {
            out.imply([Required(begin)], Required(end));
        } else {
            out.imply_any(ends().filter(is_wanted).map(Required), Required(end));
        }
        match verb {
            Verb::Demote => out.link(begin, Kind::Sequence, end),
            Verb::Stop => {
                let instances = bundle.replicas.iter().filter_map(|replica| replica.instance);
                out.link_all([begin], Kind::Sequence, instances.flat_map(|instance| steps.stops(instance)));
                containers().for_each(|container| out.after_probes_of(container, [end]));
            }
            Verb::Start | Verb::Promote => {}
        }
        if verb != Verb::Stop {
            out.imply(begins().map(Blocked), Blocked(begin));
            out.imply(ends().map(Blocked), Blocked(end));
        }
    }
    for replica in &bundle.replicas {
        let start = steps.start(replica.container);
        if let Some(ip) = replica.ip {
            out.link_all(steps.start(ip), Kind::Enables, start);
            out.link_all(steps.stops(replica.container), Kind::Demands, steps.stops(ip));
        }
        if let Some(connection) = replica.connection {
            let kind = if ctx.is_active(replica.container) { Kind::Sequence } else { Kind::Enables };
            out.link_all(start, kind, steps.doing(connection, Task::Probe));
        }
        let probes = steps.doing(replica.container, Task::Probe);
        out.link_all(
            probes.clone(),
            Kind::Sequence,
            bundle.inner.into_iter().flat_map(|inner| steps.begin(inner, Verb::Start)),
        );
        if bundle.replicas_per_host == 1 {
            // Another replica may be found on the node.
            let others = containers().filter(|&other| other != replica.container);
            for change in others.flat_map(|other| steps.stops(other).chain(steps.start(other))) {
                let probes_there = probes.clone().filter(|&probe| steps[probe].node == steps[change].node);
                out.link_all(probes_there, Kind::Sequence, [change]);
            }
        }
    }
}
