//! The operation names and keys of steps in the transition graph.

use crate::plan::PlanContext;
use crate::steps::{Mark, Recurring, Step, Steps, Task, Verb, When};
use std::borrow::Cow;

/// The `operation` of an action.
pub fn task_name<'a>(ctx: PlanContext<'a>, steps: &Steps, step: &Step) -> Cow<'a, str> {
    let node = || step.node.map_or("", |node| &ctx.config[node].name);
    Cow::Borrowed(match step.task {
        Task::Change(verb) | Task::Milestone(verb, Mark::Begin) => verb.name(),
        Task::Milestone(verb, Mark::End) => completed_name(verb),
        Task::Milestone(_, Mark::Notified(_)) | Task::FencingNotice(Mark::Notified(_)) => "notified",
        Task::Milestone(_, Mark::Notify(_)) | Task::FencingNotice(_) | Task::Notify(..) => "notify",
        Task::Probe => "monitor",
        Task::Monitor(_) => recurring(ctx, step).map_or("", |(name, _)| name),
        Task::Cancel(_) => "cancel",
        Task::MigrateTo => "migrate_to",
        Task::MigrateFrom => "migrate_from",
        Task::Reload => "reload-agent",
        Task::Delete => "delete",
        Task::ClearFailures => "clear_failcount",
        Task::ClearHistory => "lrm_delete",
        Task::Fence | Task::Unfence => "stonith",
        Task::Shutdown => "do_shutdown",
        Task::Vacated => return format!("load_stopped_{}", node()).into(),
        Task::Barrier(at) => {
            let (id, counts_instances) = &steps.barriers[at as usize];
            return format!("{}one-or-more:{id}", if *counts_instances { "clone-" } else { "" }).into();
        }
    })
}

/// The name of the pseudo-action that ends a collection's change.
pub(super) fn completed_name(verb: Verb) -> &'static str {
    match verb {
        Verb::Start => "running",
        Verb::Stop => "stopped",
        Verb::Promote => "promoted",
        Verb::Demote => "demoted",
    }
}

/// The name and interval of the operation that a step begins or cancels.
pub(super) fn recurring<'a>(ctx: PlanContext<'a>, step: &Step) -> Option<(&'a str, u64)> {
    match step.task {
        Task::Monitor(at) | Task::Cancel(Recurring::Configured(at)) => {
            let operation = &ctx.config[step.resource?].operations[at as usize];
            Some((&operation.name, operation.interval_ms))
        }
        Task::Cancel(Recurring::Recorded { entry, interval_ms }) => {
            Some((ctx.input.doc.attr(entry, "operation")?, interval_ms.into()))
        }
        _ => None,
    }
}

/// A step that belongs to a notification.
pub(super) struct Notification {
    pub when: &'static str,
    pub verb: Verb,
    pub key_type: &'static str,
    pub key_operation: &'static str,
}

pub(super) fn notification(task: Task) -> Option<Notification> {
    let (verb, mark) = match task {
        Task::Notify(verb, when) => (verb, Mark::Notify(when)),
        Task::Milestone(verb, mark) => (verb, mark),
        Task::FencingNotice(mark) => (Verb::Stop, mark),
        _ => return None,
    };
    let (when, key_type) = match mark {
        Mark::Begin | Mark::End => return None,
        Mark::Notify(When::Pre) => ("pre", "pre"),
        Mark::Notified(When::Pre) => ("pre", "confirmed-pre"),
        Mark::Notify(When::Post) => ("post", "post"),
        Mark::Notified(When::Post) => ("post", "confirmed-post"),
    };
    let key_operation = match task {
        Task::FencingNotice(_) => "stonith",
        _ if when == "pre" => verb.name(),
        _ => completed_name(verb),
    };
    Some(Notification { when, verb, key_type, key_operation })
}

/// The key of a step, with the instance number that it has in this transition.
pub fn key(ctx: PlanContext, steps: &Steps, step: &Step) -> String {
    let Some(rsc) = step.resource else { return key_of_node(ctx, steps, step) };
    let id = &ctx.config[rsc].id;
    match notification(step.task) {
        Some(notice) if !matches!(step.task, Task::Notify(..)) => {
            format!("{id}_{}_notify_{}_0", notice.key_type, notice.key_operation)
        }
        _ => key_with_id(id, ctx, steps, step),
    }
}

/// The key with the id under which the history records an instance, if that differs from its own.
pub(super) fn history_key(ctx: PlanContext, steps: &Steps, step: &Step) -> Option<String> {
    let id = ctx.observed[step.resource?].history_id.as_ref()?;
    Some(key_with_id(id, ctx, steps, step))
}

fn key_with_id(id: &str, ctx: PlanContext, steps: &Steps, step: &Step) -> String {
    if let Some((name, interval_ms)) = recurring(ctx, step) {
        return format!("{id}_{name}_{interval_ms}");
    }
    let task = task_name(ctx, steps, step);
    match notification(step.task).filter(|_| task == "notify") {
        Some(notice) => format!("{id}_{}_notify_{}_0", notice.when, notice.verb.name()),
        None => [id, "_", &task, "_0"].concat(),
    }
}

fn key_of_node(ctx: PlanContext, steps: &Steps, step: &Step) -> String {
    let task = task_name(ctx, steps, step);
    let name = step.node.map_or("", |node| &ctx.config[node].name);
    match step.task {
        Task::Fence | Task::Unfence => format!("{task}-{name}-{}", fence_action(steps, step)),
        Task::Shutdown => format!("{task}-{name}"),
        _ => task.into_owned(),
    }
}

pub(super) fn fence_action(steps: &Steps, step: &Step) -> &'static str {
    let fencing =
        step.node.filter(|_| step.task == Task::Fence).and_then(|node| steps.fencings[node.index()].as_ref());
    fencing.map_or("on", |fencing| fencing.action)
}
