//! Checks that an idle DC has no work left (L2).

use super::{Checks, Exemption};
use crate::machine::{Machine, machine_index};
use crate::topics::arrangements::PROMOTABLE;
use crate::world::World;
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// The check runs this long after a DC has become idle.
const IDLE_MS: u64 = 3000;
/// The ends of the ids under which a resource's history has its last operation and its last failure.
const LAST_OPERATION: &str = "_last_0";
const LAST_FAILURE: &str = "_last_failure_0";

impl Checks {
    /// Called when the DC runs the scheduler. That ends its idle period, however soon the next one begins.
    pub(crate) fn schedule_requested(&mut self, m: usize, wall_skew: i64) {
        self.machines[m].idle_since = None;
        self.machines[m].scheduled_skew = wall_skew;
    }

    /// L2: the scheduler finds no action in the CIB of an idle DC.
    pub(crate) fn idle_dc_has_no_work(world: &mut World, m: usize) {
        let now = world.now;
        let idle_since = &mut world.checks.machines[m].idle_since;
        if !is_idle_dc(&world.machines[m], now) {
            *idle_since = None;
            return;
        }
        // Check only once in each idle period, because scheduling is expensive.
        if now != *idle_since.get_or_insert(now) + IDLE_MS {
            return;
        }
        Self::count(world, "L2");
        let Some((cib, mut transition)) = due_transition(world, m) else { return };
        if drop_blocked_promotion(&cib, &mut transition) {
            Self::waive(world, Exemption::RoleInMaintenanceIsUnknown);
        }
        let actions = pending_actions(world, m, &transition);
        if !actions.is_empty() && !is_expected_to_find_work(world, m) {
            Self::fail(
                world,
                format!("L2: n{} is idle, but these actions are due: {}", m + 1, actions.join(", ")),
            );
        }
    }
}

fn is_idle_dc(machine: &Machine, now: u64) -> bool {
    let Some(node) = machine.node() else { return false };
    let belief = node.belief();
    now >= machine.resumes_at() && belief.idle && belief.quorate
}

/// This machine's current CIB, and the transition that the scheduler would compute for it.
pub(super) fn due_transition(world: &World, m: usize) -> Option<(Cib, Transition)> {
    let node = world.machines[m].node()?;
    // As in Pacemaker, a step of the wall clock starts no transition. Rules see it only at the scheduler's next run.
    let step_ms = world.machines[m].wall_skew - world.checks.machines[m].scheduled_skew;
    let options = rhapsody_scheduler::Options {
        now: i64::try_from(world.clock(m).wall_ms.saturating_add_signed(-step_ms) / 1000).unwrap_or(i64::MAX),
        ..rhapsody_scheduler::Options::default()
    };
    let cib = node.to_plan_for().write();
    let transition = rhapsody_scheduler::schedule(&cib, &options).transition;
    Some((cib, transition))
}

/// Drops the promotion and what is ordered after it, if an instance in maintenance may be the primary. The core does
/// that too. Returns whether there was one.
pub(super) fn drop_blocked_promotion(cib: &Cib, transition: &mut Transition) -> bool {
    let is_promotion = |action: &&Action| action.task == "promote" && action.kind == ActionKind::Resource;
    let mut dropped: BTreeSet<_> = transition.actions.iter().filter(is_promotion).map(|it| it.id).collect();
    if dropped.is_empty() || !has_unknown_role_in_maintenance(cib) {
        return false;
    }
    while let Some(index) = transition.actions.iter().position(|action| {
        dropped.contains(&action.id) || action.inputs.iter().any(|input| dropped.contains(input))
    }) {
        dropped.insert(transition.actions.remove(index).id);
    }
    true
}

/// The actions of a transition as text. Pseudo-actions, cancellations, notifications and operations on nodes outside
/// the view are left out.
fn pending_actions(world: &World, m: usize, transition: &Transition) -> Vec<String> {
    let Some(node) = world.machines[m].node() else { return Vec::new() };
    // Actions on detached nodes are ignored, because those nodes are not sent any.
    let members = node.belief().view.map(|view| view.members).unwrap_or_default();
    let is_member = |name: &str| members.keys().any(|id| world.machines[machine_index(*id)].name == name);
    let actions = transition.actions.iter().filter(|action| {
        // Cancellations and notifications can recur in every transition, and so do not show that work is left. That
        // happens for a monitor that has failed in maintenance, and for the notifications about a blocked stop or
        // start, as in crm_simulate.
        action.kind != ActionKind::Pseudo
            && !matches!(action.task.as_str(), "cancel" | "notify")
            && (action.task == "stonith" || action.node.as_deref().is_some_and(is_member))
    });
    actions.map(|action| format!("{} on {}", action.key, action.node.as_deref().unwrap_or("?"))).collect()
}

/// Whether the DC's CIB is in one of the known states in which a transition leaves work for the next one.
pub(super) fn is_expected_to_find_work(world: &mut World, dc: usize) -> bool {
    let Some(node) = world.machines[dc].node() else { return false };
    let cib = node.cib();
    let histories = || cib.descendants(cib.root()).filter(|element| cib.name(*element) == "lrm_resource");
    let failed_task = |history| recorded_task(&cib, history, LAST_FAILURE);
    let ends_with_demote = |history| recorded_task(&cib, history, LAST_OPERATION) == Some("demote");
    let exemptions = [
        // After such a failure in the promoted role, one transition passes over the instance, but the next one considers
        // it again.
        (
            Exemption::PromotionHasFailed,
            histories().any(|history| matches!(failed_task(history), Some("promote" | "reload-agent"))),
        ),
        // The scheduler cannot see that the resource was restarted between the failure and the demote, and restarts it
        // again.
        (
            Exemption::RestartIsHiddenByDemote,
            histories().any(|history| failed_task(history).is_some() && ends_with_demote(history)),
        ),
        // What waits for a blocked stop is placed but not started, so the next transition may balance the rest differently.
        (
            Exemption::BlockedResourceShiftsBalance,
            !world.plan.fencing && histories().any(|history| failed_task(history) == Some("stop")),
        ),
    ];
    Checks::is_waived(world, exemptions)
}

/// Whether the last operation of the promotable resource on a node in maintenance is a probe that has found no role.
fn has_unknown_role_in_maintenance(cib: &Cib) -> bool {
    let named = |name| cib.descendants(cib.root()).filter(move |element| cib.name(*element) == name);
    let in_maintenance: Vec<_> = named("node")
        .filter(|node| nvpair::value(cib, *node, "instance_attributes", "maintenance") == Some("on"))
        .map(|node| cib.attr(node, "id"))
        .collect();
    named("node_state")
        .filter(|state| in_maintenance.contains(&cib.attr(*state, "id")))
        .flat_map(|state| cib.descendants(state))
        .filter(|history| cib.attr(*history, "id") == Some(PROMOTABLE))
        .filter_map(|history| recorded(cib, history, LAST_OPERATION))
        .any(|op| {
            cib.attr(op, "operation") == Some("monitor")
                && !matches!(cib.attr(op, "rc-code"), Some("0" | "7" | "8"))
        })
}

/// The history's entry whose id has this suffix.
fn recorded(cib: &Cib, history: Element, suffix: &str) -> Option<Element> {
    cib.children(history).find(|entry| cib.attr(*entry, "id").is_some_and(|id| id.ends_with(suffix)))
}

fn recorded_task<'a>(cib: &'a Cib, history: Element, suffix: &str) -> Option<&'a str> {
    cib.attr(recorded(cib, history, suffix)?, "operation")
}
