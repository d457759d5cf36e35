//! Checks that an action waits only for its inputs, or for a slot that it is sure to get (L7).
//!
//! Twice a second, the scheduler runs on the CIB of each busy DC. A stop, demotion, fencing, start or promotion is
//! *wanted* from the first graph that has it until it begins. Its clock stands still while an operation explains the
//! wait. One operation explains only a few runs of itself, so a repetition without end is no excuse.

use super::{Checks, idle};
use crate::machine::{Machine, machine_index};
use crate::topics::arrangements::GROUP;
use crate::topics::neighbours::is_neighbour;
use crate::world::{World, notify_meta};
use rhapsody_cib::{Cib, ClusterOptions};
use rhapsody_node::Operation;
use rhapsody_node::membership::view::{View, ViewId};
use rhapsody_protocol::{Event, EventData};
use rhapsody_transition::{Action, ActionId, ActionKind, Transition};
use std::collections::{BTreeMap, BTreeSet};

pub(super) const SAMPLE_MS: u64 = 500;
/// The time that the DC may take for an action and for each of its inputs, besides the runs of the scheduler.
const STEP_MS: u64 = 1000;
/// The runs of the scheduler for one step while changes outpace it: stale ones, and the one that clients wait for.
const SCHEDULER_RUNS: u64 = 4;
/// Each action may take this many further steps, for the wait after an abort and for the samples.
const SPARE_STEPS: u64 = 2;
/// A neighbour overtakes until it has failed twice, and may be running when the wait begins.
const RUNS_MAX: usize = 3;
/// The longest delay of an operation that has failed before.
const BACKOFF_MS: u64 = 5000;
/// A fault that lasts longer leaves a cluster that has to make progress without its victim.
const DISTURBS_MS: u64 = 15_000;
/// The default of `dc-deadtime`.
const DEADTIME_MS: u64 = 20_000;
/// The default of `node-action-limit`, for the processors of a simulated machine.
const DEFAULT_SLOTS: usize = 16;

/// The wanted actions, by key and node.
type Wanted = BTreeMap<(String, String), Wait>;

#[derive(Default)]
pub(super) struct Waits {
    /// Those of each DC, in its view.
    wanted: BTreeMap<usize, (ViewId, Wanted)>,
    /// The last graph that each DC has asked for, until it is aborted.
    planned: BTreeMap<usize, Planned>,
    /// When each operation has begun, by machine and [`label`].
    runs: BTreeMap<(usize, String), Vec<u64>>,
    /// When an operation of each resource last failed.
    failed_at: BTreeMap<String, u64>,
    /// The nodes whose fencing a DC has begun, or has to repeat.
    fencings: BTreeSet<String>,
    /// Those of them that a device may be switching off, once for each attempt that runs.
    doomed: Vec<String>,
}

/// A graph that is computed while operations are pending may balance the resources in another way. So while nothing has
/// changed, only the actions of the DC's own graph are wanted.
struct Planned {
    keys: BTreeSet<String>,
    /// The time of a rule or a `failure-timeout`, in seconds since 1970.
    recheck_at: Option<i64>,
}

#[derive(Clone, Copy, Default)]
struct Wait {
    since: u64,
    unexplained_ms: u64,
    /// The most actions that it has had to follow.
    inputs: usize,
    /// The longest time that the scheduler has taken meanwhile.
    scheduler_ms: u64,
    /// How often a slot has become free meanwhile. The scheduler may have to run before the next waiter takes it.
    handovers: u64,
    awaits_slot: bool,
}

impl Wait {
    fn bound_ms(self) -> u64 {
        let steps = SPARE_STEPS + 1 + self.inputs as u64;
        steps * STEP_MS + (steps + SPARE_STEPS * self.handovers) * SCHEDULER_RUNS * self.scheduler_ms
    }
}

/// One graph of a DC, and the settings that limit its actions.
struct Sample<'a> {
    world: &'a World,
    cib: &'a Cib,
    actions: BTreeMap<ActionId, &'a Action>,
    slots: usize,
    batch_limit: usize,
    /// The partition has no quorum, or a ticket is missing.
    is_pressed: bool,
}

impl Checks {
    pub(crate) fn operation_begins(world: &mut World, m: usize, operation: &Operation) {
        if operation.interval_ms > 0 {
            return;
        }
        let waits = &mut world.checks.waits;
        waits.runs.entry((m, label(operation))).or_default().push(world.now);
        let key = (format!("{}_{}_0", operation.resource.id, operation.task), world.machines[m].name.clone());
        waits.wanted.values_mut().for_each(|(_, wanted)| _ = wanted.remove(&key));
        if operation.task == "start" && is_ordered(operation) {
            starts_keep_their_limit(world, m, operation);
        }
    }

    pub(super) fn operation_failed(&mut self, now: u64, operation: &Operation) {
        self.waits.failed_at.insert(operation.resource.id.clone(), now);
    }

    pub(crate) fn follow_schedule(&mut self, m: usize, transition: &Transition) {
        let keys = transition.actions.iter().map(|action| action.key.clone()).collect();
        self.waits.planned.insert(m, Planned { keys, recheck_at: transition.recheck_at });
    }

    /// The duration of a fencing is the fencer's matter, and falls under L1 and L5.
    pub(crate) fn follow_event(&mut self, m: usize, event: &Event) {
        let Waits { fencings, doomed, planned, .. } = &mut self.waits;
        match event.data() {
            EventData::TransitionAborted { .. } | EventData::ViewInstalled { .. } => _ = planned.remove(&m),
            EventData::FenceStarted { node, action, .. } => {
                doomed.extend((action != "on").then(|| node.clone()));
                fencings.insert(node);
            }
            EventData::FenceFailed { node, .. } => {
                if let Some(attempt) = doomed.iter().position(|it| *it == node) {
                    doomed.remove(attempt);
                }
            }
            EventData::FenceSucceeded { node, action, .. } if action == "on" && !doomed.contains(&node) => {
                _ = fencings.remove(&node)
            }
            EventData::Fenced { node } | EventData::FenceCancelled { node, .. } => {
                fencings.remove(&node);
                doomed.retain(|it| *it != node);
            }
            _ => {}
        }
    }

    /// L7 for the DC on machine `m`.
    pub(super) fn no_action_starves(world: &mut World, m: usize) {
        if !world.checks.times_actions {
            return;
        }
        let belief = world.machines[m].node().map(|node| node.belief()).filter(|belief| !belief.idle);
        let view = belief.and_then(|belief| belief.view).filter(|view| view.dc == world.machines[m].id);
        let earlier = world.checks.waits.wanted.remove(&m);
        let Some(view) = view else { return };
        let earlier = earlier.filter(|(id, _)| *id == view.id).map(|(_, wanted)| wanted).unwrap_or_default();
        if is_disturbed(world, &view) {
            world.checks.waits.wanted.insert(m, (view.id, earlier));
            return;
        }
        Self::count(world, "L7");
        let (wanted, late) = advance(world, m, &view, &earlier);
        world.checks.waits.wanted.insert(m, (view.id, wanted));
        if let Some(text) = late.filter(|_| !idle::is_expected_to_find_work(world, m)) {
            Self::fail(world, text);
        }
    }
}

/// Samples the graph. Returns the wanted actions, and a violation if one is late.
fn advance(world: &World, dc: usize, view: &View, earlier: &Wanted) -> (Wanted, Option<String>) {
    let (mut wanted, mut late) = (BTreeMap::new(), None);
    let Some((cib, mut transition)) = idle::due_transition(world, dc) else { return (wanted, late) };
    idle::drop_blocked_promotion(&cib, &mut transition);
    let sample = Sample {
        world,
        cib: &cib,
        actions: transition.actions.iter().map(|action| (action.id, action)).collect(),
        slots: slots(&cib),
        batch_limit: transition.batch_limit as usize,
        is_pressed: !view.quorum.quorate && !world.checks.ignores_quorum || lacks_ticket(&cib),
    };
    let now_s = (world.clock(dc).wall_ms / 1000) as i64;
    let planned = world.checks.waits.planned.get(&dc).filter(|it| it.recheck_at.is_none_or(|at| now_s < at));
    let is_planned = |action: &&Action| planned.is_none_or(|planned| planned.keys.contains(&action.key));
    for action in transition.actions.iter().filter(|action| is_timed(world, view, action)).filter(is_planned)
    {
        let key = (action.key.clone(), action.node.clone().unwrap_or_default());
        let fresh = Wait { since: world.now, ..Wait::default() };
        let mut wait = earlier.get(&key).copied().unwrap_or(fresh);
        let inputs = sample.inputs_of(action);
        wait.inputs = wait.inputs.max(inputs.len());
        wait.scheduler_ms = wait.scheduler_ms.max(world.scheduler_ms);
        let awaits_slot = sample.awaits_slot(action, &inputs, wait.since);
        wait.handovers += u64::from(std::mem::replace(&mut wait.awaits_slot, awaits_slot) && !awaits_slot);
        if !awaits_slot && !sample.awaits_input(action, &inputs, wait.since) {
            wait.unexplained_ms += SAMPLE_MS;
        }
        if wait.unexplained_ms > wait.bound_ms() {
            let (key, node, seconds) = (&key.0, &key.1, (world.now - wait.since) / 1000);
            late.get_or_insert(format!(
                "L7: {key} on {node} has waited {seconds} s, of which {} s for none of its {} inputs and no slot",
                wait.unexplained_ms / 1000,
                wait.inputs
            ));
        }
        wanted.insert(key, wait);
    }
    (wanted, late)
}

impl Sample<'_> {
    /// The actions that this one follows, however indirectly, without pseudo actions.
    fn inputs_of(&self, action: &Action) -> Vec<&Action> {
        let (mut open, mut seen) = (action.inputs.clone(), BTreeSet::new());
        while let Some(id) = open.pop() {
            if seen.insert(id) {
                open.extend(self.actions.get(&id).into_iter().flat_map(|input| &input.inputs));
            }
        }
        let inputs = seen.iter().filter_map(|id| self.actions.get(id).copied());
        inputs.filter(|input| input.kind != ActionKind::Pseudo || input.task == "stonith").collect()
    }

    /// Whether an operation runs that the action needs, or has to be repeated. It has been wanted `since` that time.
    fn awaits_input(&self, action: &Action, inputs: &[&Action], since: u64) -> bool {
        let (world, waits) = (self.world, &self.world.checks.waits);
        let chain = || inputs.iter().copied().chain([action]);
        let resources = || chain().filter_map(|action| Some(action.resource.as_ref()?.id.as_str()));
        // A deleted resource may be the same service under its former name, which a probe must not miss.
        let may_be_renamed = |id: &str| self.cib.primitive(id).is_none() && chain().any(Action::is_probe);
        let is_needed =
            |id: &str| resources().any(|needed| are_tied(world, needed, id)) || may_be_renamed(id);
        let backs_off =
            resources().any(|id| waits.failed_at.get(id).is_some_and(|at| world.now <= at + BACKOFF_MS));
        let runs_input = (0..world.plan.nodes)
            .any(|m| self.running(m, since).any(|operation| is_needed(&operation.resource.id)));
        self.awaits_fencing(action, inputs, since) || backs_off || runs_input
    }

    /// Whether a fencing has begun that the action needs. The stop of a move waits for the unfencing that its start needs.
    /// A resource that needs no fencing waits until the node's silence is certain. After an abort, a clone's family waits
    /// for the notification that follows a fencing.
    fn awaits_fencing(&self, action: &Action, inputs: &[&Action], since: u64) -> bool {
        let (world, fencings) = (self.world, &self.world.checks.waits.fencings);
        let has_begun = |it: &&Action| {
            it.task == "stonith" && it.node.as_ref().is_some_and(|node| fencings.contains(node))
        };
        let is_unfencing = |it: &&Action| has_begun(it) && it.meta("stonith_action") == Some("on");
        let waits_for_start = |start: &&Action| {
            let inputs = self.inputs_of(start);
            inputs.iter().any(|input| input.id == action.id) && inputs.iter().any(is_unfencing)
        };
        let notifies_family = |it: &&Action| {
            let ids = it.resource.as_ref().zip(action.resource.as_ref());
            it.task == "notify"
                && ids.is_some_and(|(notified, own)| are_tied(world, &notified.id, &own.id))
                && self.inputs_of(it).iter().any(has_begun)
        };
        !fencings.is_empty()
            && (inputs.iter().chain([&action]).any(has_begun)
                || self.actions.values().filter(|it| activates(&it.task)).any(waits_for_start)
                || self.actions.values().any(notifies_family)
                || (activates(&action.task)
                    && world.now <= since + world.plan.tolerated_ms(world.plan.token_ms)))
    }

    /// Whether the node of the action or of one of its inputs has no free slot, or the cluster has none.
    fn awaits_slot(&self, action: &Action, inputs: &[&Action], since: u64) -> bool {
        let chain = || inputs.iter().copied().chain([action]).filter(|action| action.resource.is_some());
        let only_releases = !chain().any(|action| activates(&action.task));
        if only_releases && self.is_pressed && action.resource.as_ref().is_none_or(|it| !is_neighbour(&it.id))
        {
            return false;
        }
        let taken =
            |m: usize| self.running(m, since).filter(|it| !only_releases || !activates(&it.task)).count();
        let is_involved =
            |m: &usize| chain().any(|it| it.node.as_ref() == Some(&self.world.machines[*m].name));
        let machines = || 0..self.world.plan.nodes;
        machines().filter(is_involved).any(|m| taken(m) >= self.slots)
            || (self.batch_limit > 0
                && chain().next().is_some()
                && machines().map(taken).sum::<usize>() >= self.batch_limit)
    }

    /// The operations on a machine that have not been repeated too often `since` that time.
    fn running(&self, m: usize, since: u64) -> impl Iterator<Item = &Operation> {
        let runs = move |operation: &Operation| {
            let times = self.world.checks.waits.runs.get(&(m, label(operation)));
            times.into_iter().flatten().filter(|at| **at >= since).count()
        };
        running(&self.world.machines[m]).filter(move |operation| runs(operation) <= RUNS_MAX)
    }
}

fn running(machine: &Machine) -> impl Iterator<Item = &Operation> {
    machine.running.values().map(|running| &running.operation)
}

/// `node-action-limit` bounds the starts, whatever the stops do.
fn starts_keep_their_limit(world: &mut World, m: usize, operation: &Operation) {
    let Some(node) = world.machines[m].node() else { return };
    let is_start = |other: &&Operation| other.task == "start" && is_ordered(other);
    let (others, slots) = (running(&world.machines[m]).filter(is_start).count(), slots(node.configuration()));
    if others >= slots {
        let text = format!("L7: {} starts on n{} beside {others} others", operation.resource.id, m + 1);
        Checks::fail(world, text);
    }
}

fn is_ordered(operation: &Operation) -> bool {
    !operation.params.contains_key("CRM_meta_in_place")
}

fn slots(cib: &Cib) -> usize {
    let options = ClusterOptions::at(cib, 0);
    options.configured("node-action-limit").and_then(|text| text.parse().ok()).unwrap_or(DEFAULT_SLOTS)
}

fn lacks_ticket(cib: &Cib) -> bool {
    let mut tickets = cib.status().into_iter().flat_map(|status| cib.descendants(status));
    tickets.any(|ticket| cib.name(ticket) == "ticket_state" && cib.attr(ticket, "granted") == Some("false"))
}

fn activates(task: &str) -> bool {
    matches!(task, "start" | "promote" | "migrate_to" | "migrate_from" | "reload" | "reload-agent")
}

/// Whether the action is one that the DC has to begin. Without quorum, it may refuse what the scheduler starts.
fn is_timed(world: &World, view: &View, action: &Action) -> bool {
    let on_member = || {
        let mut members = view.members.keys().map(|id| &world.machines[machine_index(*id)].name);
        action.kind == ActionKind::Resource && members.any(|name| action.node.as_ref() == Some(name))
    };
    match action.task.as_str() {
        "stonith" => view.quorum.quorate,
        "stop" | "demote" => on_member(),
        "start" | "promote" => on_member() && view.quorum.quorate,
        _ => false,
    }
}

/// Whether the configuration relates the two resources. The DC orders their operations also across transitions.
fn are_tied(world: &World, one: &str, other: &str) -> bool {
    let is_constrained = |id: &str| {
        let id = if GROUP.contains(&id) { "g" } else { id };
        let is_named = |attribute| {
            let mut values = ["'", "\""].into_iter().map(|quote| format!(" {attribute}={quote}{id}"));
            values.any(|value| world.plan.constraints.contains(&value))
        };
        let has_colocations = world.plan.constraints.contains("with-rsc");
        ["first", "then", "with-rsc"].into_iter().any(is_named) || (has_colocations && is_named("rsc"))
    };
    let are_sound = !is_neighbour(one) && !is_neighbour(other);
    one == other
        || [one, other].iter().all(|id| GROUP.contains(id))
        || (are_sound && is_constrained(one) && is_constrained(other))
}

/// Whether a fault keeps the DC from acting, or its members from answering.
fn is_disturbed(world: &World, view: &View) -> bool {
    let now = world.now;
    let is_healthy = |machine: &Machine| {
        machine.node().is_some_and(|node| node.view_id() == Some(view.id))
            && now > machine.resumes_at()
            && machine.step_ms == 0
            && !machine.executor_stalls
            && !world.checks.waits.doomed.contains(&machine.name)
            && now > machine.spawns_from
    };
    let lasts = |fault: &std::ops::Range<u64>| {
        (fault.start..=fault.end.min(fault.start + DISTURBS_MS)).contains(&now)
    };
    world.slow_schedules
        || awaits_peer(world, view)
        || !world.network.uplinks.is_empty()
        || world.checks.faults.iter().any(lasts)
        || !view.members.keys().all(|id| is_healthy(&world.machines[machine_index(*id)]))
}

/// Whether the DC may wait for the witness, for the name of a peer, or for the upgrade of a refused peer.
fn awaits_peer(world: &World, view: &View) -> bool {
    let dc = &world.machines[machine_index(view.dc)];
    let is_refused = |peer: &Machine| peer.speaks.common(dc.speaks).is_none();
    let names = &world.names;
    let lacks_name =
        !names.failing.is_empty() || names.restored_at.is_some_and(|at| world.now <= at + DEADTIME_MS);
    (!dc.is_quorate() && (view.quorum.quorate || world.plan.quorum.device.is_some()))
        || (lacks_name && view.members.len() < world.plan.nodes)
        || world.machines.iter().any(is_refused)
}

/// The task and the resource. Notifications differ by what they are about.
pub(super) fn label(operation: &Operation) -> String {
    let mut words = vec![operation.task.as_str(), operation.resource.id.as_str()];
    for field in ["type", "operation"] {
        words.extend(notify_meta(operation, field).map(String::as_str));
    }
    words.join(" ")
}
