//! Words the reasons in the transition summary: the text that follows "due to", as `crm_simulate` prints it.

use super::Summarizer;
use crate::export;
use crate::precedence::{Cause, Fact};
use crate::steps::{Need, Obstacle, StepIdx, Task};

/// The reason for a resource that has no node.
const NO_NODE: &str = "node availability";

impl Summarizer<'_> {
    /// The reason to show for a step. The first of these that applies is used:
    /// - a lack of quorum;
    /// - changed parameters, unless the primitive has failed or needs neither quorum nor fencing;
    /// - a colocation that blocks the step and prevails over other causes;
    /// - the step that makes this one required;
    /// - whatever blocks the step.
    pub(super) fn reason(self, step: StepIdx) -> Option<String> {
        let Summarizer { ctx, plan, primitive } = self;
        match plan.steps[step].obstacle {
            Some(Obstacle::NoQuorum) => return Some("no quorum".to_owned()),
            Some(Obstacle::QuorumFreeze) => return Some("quorum freeze".to_owned()),
            _ => {}
        }
        if plan.steps[step].need == Need::Redefined
            && !ctx.starts_unconditionally(primitive)
            && !ctx.observed[primitive].failed
        {
            return Some("resource definition change".to_owned());
        }
        match (plan.resolution.cause(Fact::Required(step)), plan.resolution.cause(Fact::Blocked(step))) {
            (_, Some(blocker @ Cause::Colocation { prevails: true, .. })) | (None, Some(blocker)) => {
                Some(self.describe("unrunnable", blocker))
            }
            (Some(trigger), _) => Some(self.describe("required", trigger)),
            (None, None) => None,
        }
    }

    /// Why a primitive whose start is blocked is stopped.
    pub(super) fn reason_to_stop(self, stop: StepIdx, start: StepIdx) -> Option<String> {
        if self.plan.steps[start].node.is_none() {
            return Some(NO_NODE.to_owned());
        }
        if self.lacks_partner(start) {
            return None;
        }
        if self.reports_stop_of_previous_member(start) {
            return self.reason(stop);
        }
        if self.is_blocked(stop) {
            return self.reason(stop).or_else(|| self.reason(start));
        }
        self.reason_not_to_migrate().or_else(|| self.reason(start)).or_else(|| self.reason(stop))
    }

    /// Why a primitive that could have migrated is stopped instead.
    pub(super) fn reason_not_to_migrate(self) -> Option<String> {
        let arrival = self.plan.steps.find(self.primitive, Task::MigrateFrom)?;
        Some(self.describe("unmigrateable", self.plan.resolution.cause(Fact::Blocked(arrival))?))
    }

    /// Whether a group member is reported as stopping because of the stop of the member before it.
    ///
    /// Such a member has two valid reasons: the previous member stops, and the previous member cannot start.
    /// `crm_simulate` alternates between them along the group (conformance case `cloned-group-stop`). To match that,
    /// the first reason is used if the chain of steps that make this start required has an even length.
    fn reports_stop_of_previous_member(self, start: StepIdx) -> bool {
        let (steps, config) = (&self.plan.steps, self.ctx.config);
        let parent = |step: StepIdx| steps[step].resource.and_then(|rsc| config[rsc].parent);
        let Some(group) = parent(start).filter(|&group| config[group].as_group().is_some()) else {
            return false;
        };
        let trigger = |step| match self.plan.resolution.cause(Fact::Required(step)) {
            Some(Cause::Step(trigger)) => Some(trigger),
            _ => None,
        };
        // Follows the causes back until they leave the group. `take` ends the chain if they form a cycle.
        let chain = std::iter::successors(trigger(start), |&step| {
            trigger(step).filter(|_| parent(step) == Some(group))
        });
        let length = chain.take(config[group].children.len()).count();
        length > 0 && length % 2 == 0
    }

    /// Whether this is an interleaved instance that has no partner on its node, or whose partner has none.
    pub(super) fn lacks_partner(self, start: StepIdx) -> bool {
        let (steps, config) = (&self.plan.steps, self.ctx.config);
        let blocker = |step| self.plan.resolution.cause(Fact::Blocked(step));
        let is_instance =
            |step: StepIdx| steps[step].resource.is_some_and(|rsc| config[rsc].instance.is_some());
        // Follows the causes back from instance to instance. `take` ends the chain if they form a cycle.
        let chain = std::iter::successors(Some(start), |&step| match blocker(step) {
            Some(Cause::Step(before)) if is_instance(step) && is_instance(before) => Some(before),
            _ => None,
        });
        chain.take(config.resources.len()).any(|step| blocker(step) == Some(Cause::NoPartner))
    }

    /// Words a cause. If it is a step, the adjective comes before its name, as in `required db start`.
    fn describe(self, adjective: &str, cause: Cause) -> String {
        let config = self.ctx.config;
        match cause {
            Cause::Colocation { with, .. } => format!("colocation with {}", config[with].id),
            Cause::NoPartner => NO_NODE.to_owned(),
            Cause::Step(step) => {
                let step = &self.plan.steps[step];
                let task = export::task_name(self.ctx, &self.plan.steps, step);
                match step.resource {
                    Some(rsc) => format!("{adjective} {} {task}", config[rsc].id),
                    None => format!("{adjective} {task}"),
                }
            }
        }
    }
}
