//! The order that groups, clones and bundles have in common: that of their milestones.

use super::Fact::Required;
use super::{Kind, Precedences};
use crate::config::ResourceIdx;
use crate::plan::PlanContext;
use crate::steps::{Mark, Need, Obstacle, StepIdx, Steps, Task, Verb, When};

/// The milestones that begin and end one kind of change of a collection.
pub(super) fn begin_and_end(
    steps: &Steps,
    collection: ResourceIdx,
    verb: Verb,
) -> Option<(StepIdx, StepIdx)> {
    steps.milestone(collection, verb, Mark::Begin).zip(steps.milestone(collection, verb, Mark::End))
}

/// Orders the changes of a group's members, or of a clone's instances, between the collection's begin and end
/// milestones. The milestones are required if the change of any member is.
pub(super) fn enclose_members(
    ctx: PlanContext,
    steps: &Steps,
    collection: ResourceIdx,
    out: &mut Precedences,
) {
    let members = ctx.config[collection].children.as_slice();
    for verb in Verb::ALL {
        let Some((begin, end)) = begin_and_end(steps, collection, verb) else { continue };
        for &member in members {
            out.link_all([begin], Kind::Sequence, steps.begin(member, verb));
            out.link_all(steps.end(member, verb), Kind::Sequence, [end]);
            if verb == Verb::Stop && ctx.config[member].is_primitive() {
                out.wait_for_probes(member, [end]);
            }
        }
        let can_happen = |step: StepIdx| match steps[step].obstacle {
            Some(Obstacle::Unwanted) => false,
            // A start or promote that has an obstacle, such as a lack of quorum, requires the milestones only if the
            // collection is active already.
            Some(_) if verb.raises() => ctx.is_active(collection),
            _ => true,
        };
        let counts = |&step: &StepIdx| steps[step].need != Need::Never && can_happen(step);
        // A live migration counts as both a stop and a start.
        let migratable: &[ResourceIdx] = if matches!(verb, Verb::Start | Verb::Stop) { members } else { &[] };
        let migrations = migratable.iter().filter_map(|&member| steps.find(member, Task::MigrateFrom));
        let begins = members.iter().flat_map(|&member| steps.begin(member, verb)).filter(counts);
        let ends = members.iter().flat_map(|&member| steps.end(member, verb)).filter(counts);
        out.imply_any(begins.chain(migrations.clone()).map(Required), Required(begin));
        out.imply_any(ends.chain(migrations).map(Required), Required(end));
    }
}

/// Each change of a collection is over, with its notifications, before a later one in [`Verb::ALL`] begins.
pub(super) fn order_phases(steps: &Steps, collection: ResourceIdx, out: &mut Precedences) {
    let milestone = |verb, mark| steps.milestone(collection, verb, mark);
    for (position, earlier) in Verb::ALL.into_iter().enumerate() {
        for &later in &Verb::ALL[position + 1..] {
            out.link_all(milestone(earlier, Mark::End), Kind::Sequence, milestone(later, Mark::Begin));
            let notified = milestone(earlier, Mark::Notified(When::Post));
            out.link_all(notified, Kind::Sequence, milestone(later, Mark::Notify(When::Pre)));
        }
    }
}
