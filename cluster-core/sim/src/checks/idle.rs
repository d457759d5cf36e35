//! Checks that an idle DC has no work left (L2).

use super::Checks;
use crate::topics::arrangements::is_clone;
use crate::world::World;
use rhapsody_cib::Cib;
use rhapsody_transition::ActionKind;

/// The check runs this long after a DC has become idle.
const IDLE_MS: u64 = 3000;

impl Checks {
    /// Called when the DC runs the scheduler. That ends its idle period, however soon the next one begins.
    pub fn schedule_requested(&mut self, m: usize) {
        self.idle_since[m] = None;
    }

    /// L2: the scheduler finds no action in the CIB of an idle DC.
    pub fn idle_dc_has_no_work(world: &mut World, m: usize) {
        let machine = &world.machines[m];
        let is_awake = world.now >= machine.resumes_at();
        let idle = machine.process.as_ref().is_some_and(|process| {
            let belief = process.node().belief();
            is_awake && belief.idle && belief.quorate
        });
        let now = world.now;
        let since = &mut world.checks.idle_since[m];
        if !idle {
            *since = None;
            return;
        }
        // Check only once in each idle period, because scheduling is expensive.
        if now != *since.get_or_insert(now) + IDLE_MS {
            return;
        }
        let Some(process) = &world.machines[m].process else { return };
        let pending_actions = pending_actions(world, m);
        let is_excused = |cib: &Cib| needs_two_transitions(cib) || runs_twice(world, cib);
        if !pending_actions.is_empty() && !is_excused(&process.node().cib()) {
            Self::fail(
                world,
                format!("L2: n{} is idle, but these actions are due: {}", m + 1, pending_actions.join(", ")),
            );
        }
    }
}

/// The actions that the scheduler would compute for this machine's current CIB.
pub(super) fn pending_actions(world: &World, m: usize) -> Vec<String> {
    let Some(process) = &world.machines[m].process else { return Vec::new() };
    let options = rhapsody_scheduler::Options {
        now: i64::try_from(world.clock(m).wall_ms / 1000).unwrap_or(i64::MAX),
        ..rhapsody_scheduler::Options::default()
    };
    let transition = rhapsody_scheduler::schedule(&process.node().to_plan_for().write(), &options).transition;
    // Actions on detached nodes are ignored, because those nodes are not sent any.
    let members = process.node().belief().view.map(|view| view.members).unwrap_or_default();
    let is_member = |name: &str| members.keys().any(|id| world.machines[*id as usize - 1].name == name);
    let pending_actions = transition.actions.iter().filter(|action| {
        // Every transition cancels a monitor that has failed in maintenance. Every transition also notifies agents of
        // a blocked stop or start, as in crm_simulate.
        action.kind != ActionKind::Pseudo
            && !matches!(action.task.as_str(), "cancel" | "notify")
            && (action.task == "stonith" || action.node.as_deref().is_some_and(is_member))
    });

    pending_actions.map(|a| format!("{} on {}", a.key, a.node.as_deref().unwrap_or("?"))).collect()
}

/// Whether a resource runs twice after a split without fencing. While one copy is in maintenance or its node is
/// detached, every transition restarts the resources that are ordered after it. That continues even if that machine
/// is off, because the DC cannot know.
fn runs_twice(world: &World, cib: &Cib) -> bool {
    let recorded = |id: &String| {
        let last = format!("{id}_last_0");
        let ops = cib.descendants(cib.root()).filter(|e| cib.attr(*e, "id") == Some(&last));
        ops.filter(|op| cib.attr(*op, "operation") != Some("stop") && cib.attr(*op, "rc-code") == Some("0"))
            .count()
    };
    let actual = |id: &String| world.machines.iter().filter(|machine| machine.active.contains(id)).count();
    let copies = |id: &String| actual(id).max(recorded(id));
    let mut active = world.machines.iter().flat_map(|machine| &machine.active);
    world.plan.injections.iter().any(|injection| matches!(injection.name, "maintenance" | "detach"))
        && active.any(|id| !is_clone(id) && copies(id) > 1)
}

/// Whether the scheduler is expected to find more work after its own transition. There are two such cases.
///
/// An instance whose promotion failed, or whose reload failed in the promoted role, is skipped by only one
/// transition.
///
/// A history keeps only the last failure and the last operation. If the latter is a demote, the restart between the
/// two is not visible, so the next transition has another one.
fn needs_two_transitions(cib: &Cib) -> bool {
    cib.descendants(cib.root()).filter(|e| cib.name(*e) == "lrm_resource").any(|history| {
        let task = |slot| {
            let op =
                cib.children(history).find(|op| cib.attr(*op, "id").is_some_and(|id| id.ends_with(slot)));
            cib.attr(op?, "operation")
        };
        task("_last_failure_0").is_some_and(|failed| {
            matches!(failed, "promote" | "reload-agent") || task("_last_0") == Some("demote")
        })
    })
}
