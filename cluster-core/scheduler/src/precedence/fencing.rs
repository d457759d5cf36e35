//! Orders the steps of primitives after the fencing of a node, as listed in [`AFTER_FENCING`].
//!
//! `docs/internals/scheduler.md` states the rules, under "After fencing".

use super::{Kind, Precedences};
use crate::config::{NodeIdx, ResourceIdx};
use crate::plan::PlanContext;
use crate::steps::{StepIdx, Steps, Task, Verb};

/// If the rule applies to a managed primitive and a fenced node, the selected steps depend on the fencing.
struct Rule {
    applies: fn(&Subject) -> bool,
    selection: Selection,
    dependency: Dependency,
}

const AFTER_FENCING: [Rule; 6] = [
    Rule {
        applies: |subject| subject.needs_fencing,
        selection: Selection::Activations,
        dependency: Dependency::Waits(Kind::Sequence),
    },
    Rule {
        applies: |subject| !subject.needs_fencing && subject.may_be_active_unnoticed(),
        selection: Selection::Start,
        dependency: Dependency::Waits(Kind::Sequence),
    },
    Rule {
        applies: |subject| subject.is_stopped_by_fencing,
        selection: Selection::CollectionStop,
        dependency: Dependency::Waits(Kind::Sequence),
    },
    // A guest is not fenced if its container cannot be stopped, and its resources then keep running.
    Rule {
        applies: |subject| subject.is_stopped_by_fencing && !subject.is_bundle_node(),
        selection: Selection::Deactivations,
        dependency: Dependency::Waits(Kind::Enables),
    },
    Rule {
        applies: |subject| subject.is_stopped_by_fencing && subject.is_bundle_node(),
        selection: Selection::Deactivations,
        dependency: Dependency::Blocks,
    },
    // A primitive that is active on several nodes stops elsewhere after the fencing (case `fencing/second-copy-waits`).
    Rule {
        applies: |subject| subject.is_stopped_by_fencing && subject.is_first_copy(),
        selection: Selection::OtherStops,
        dependency: Dependency::Waits(Kind::Sequence),
    },
];

/// A set of steps, relative to a primitive and a fenced node.
#[derive(Clone, Copy)]
enum Selection {
    /// The primitive's start, promote and `migrate_to`, on any node.
    Activations,
    Start,
    /// The milestone at which the primitive's clone, or else its group, begins to stop.
    CollectionStop,
    /// The primitive's stop and demote on the fenced node.
    Deactivations,
    /// The primitive's stops on the nodes where it is active and that are not fenced.
    OtherStops,
}

/// How the selected steps depend on the fencing.
#[derive(Clone, Copy)]
enum Dependency {
    /// The steps wait for the fencing, with the implications of this kind.
    Waits(Kind),
    /// The steps are blocked if the fencing is, but do not wait for it.
    Blocks,
}

/// A managed primitive and a node that is fenced.
struct Subject<'a> {
    ctx: PlanContext<'a>,
    primitive: ResourceIdx,
    node: NodeIdx,
    /// See Pacemaker Explained, "Resource Meta-Attributes": `requires`.
    needs_fencing: bool,
    /// The primitive needs a stop on the node, and that stop is complete only once the node is fenced.
    is_stopped_by_fencing: bool,
}

pub(super) fn lower(ctx: PlanContext, steps: &Steps, out: &mut Precedences) {
    for node in ctx.config.node_indices() {
        let Some(fence) = steps.of_node(node, Task::Fence) else { continue };
        for primitive in ctx.config.primitives().filter(|&primitive| ctx.observed[primitive].managed) {
            let subject = Subject::new(ctx, primitive, node);
            for rule in &AFTER_FENCING {
                if (rule.applies)(&subject) {
                    subject.for_each_selected(steps, rule.selection, |step| match rule.dependency {
                        Dependency::Waits(kind) => out.link(fence, kind, step),
                        Dependency::Blocks => out.imply_by_kind(fence, Kind::Enables, step),
                    });
                }
            }
        }
    }
}

impl<'a> Subject<'a> {
    fn new(ctx: PlanContext<'a>, primitive: ResourceIdx, node: NodeIdx) -> Subject<'a> {
        let state = &ctx.observed[primitive];
        let needs_fencing = ctx.config[primitive].needs_fencing();
        let needs_stop = state.active.contains(&node) || state.dangling.contains(&node);
        let is_stopped_by_fencing = needs_stop && (needs_fencing || ctx.config[node].container.is_some());
        Subject { ctx, primitive, node, needs_fencing, is_stopped_by_fencing }
    }

    /// Whether the primitive needs quorum, has a score for the node, and was never probed there.
    fn may_be_active_unnoticed(&self) -> bool {
        let Subject { ctx, primitive, node, .. } = *self;
        let is_known = || match ctx.config[primitive].parent {
            Some(parent) if ctx.config[parent].as_clone().is_some() => ctx.is_known_on(primitive, node),
            _ => ctx.observed[primitive].is_known_on(node),
        };
        !ctx.starts_unconditionally(primitive) && ctx.is_candidate(primitive, node) && !is_known()
    }

    fn is_bundle_node(&self) -> bool {
        self.ctx.config[self.node].reserved_for.is_some()
    }

    /// Whether this is the first node on which the primitive was found active.
    fn is_first_copy(&self) -> bool {
        self.ctx.observed[self.primitive].active.first() == Some(&self.node)
    }

    fn for_each_selected(&self, steps: &Steps, selection: Selection, visit: impl FnMut(StepIdx)) {
        let Subject { ctx, primitive, node, .. } = *self;
        let doing = |verb| steps.doing(primitive, Task::Change(verb));
        match selection {
            Selection::Activations => {
                let migration = steps.find(primitive, Task::MigrateTo);
                doing(Verb::Start).chain(doing(Verb::Promote)).chain(migration).for_each(visit);
            }
            Selection::Start => doing(Verb::Start).for_each(visit),
            Selection::CollectionStop => {
                let config = ctx.config;
                let parent = config[primitive].parent.filter(|&parent| config[parent].as_bundle().is_none());
                let collection =
                    parent.map(|parent| config.clone_of(parent).map_or(parent, |(clone, _)| clone));
                collection.into_iter().flat_map(|rsc| steps.begin(rsc, Verb::Stop)).for_each(visit);
            }
            Selection::Deactivations => {
                let deactivations = doing(Verb::Stop).chain(doing(Verb::Demote));
                deactivations.filter(|&step| steps[step].node == Some(node)).for_each(visit);
            }
            Selection::OtherStops => {
                let is_active_on = |node: NodeIdx| ctx.observed[primitive].active.contains(&node);
                let executed = doing(Verb::Stop).filter(|&stop| !steps[stop].implied);
                executed.filter(|&stop| steps[stop].node.is_some_and(is_active_on)).for_each(visit);
            }
        }
    }
}
