//! Who rests has nothing to do (L2).

use super::Checks;
use crate::topics::arrangements::is_clone;
use crate::world::World;
use rhapsody_cib::Cib;
use rhapsody_transition::ActionKind;

/// So long after a DC has come to rest it is asked.
const REST_MS: u64 = 3000;

impl Checks {
    /// It asks for a plan: its rest is over, however soon the next one begins.
    pub fn plans(&mut self, m: usize) {
        self.idle_since[m] = None;
    }

    /// L2: for what a DC at rest knows, the scheduler has no plan.
    pub fn rests_with_reason(world: &mut World, m: usize) {
        let machine = &world.machines[m];
        let is_awake = world.now >= machine.paused_until.max(machine.process_paused_until);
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
        // Once in each rest: a plan is long work.
        if now != *since.get_or_insert(now) + REST_MS {
            return;
        }
        let Some(process) = &world.machines[m].process else { return };
        let work = work(world, m);
        let is_excused = |cib: &Cib| takes_two_plans(cib) || runs_twice(world, cib);
        if !work.is_empty() && !is_excused(&process.node().cib()) {
            Self::fail(world, format!("L2: n{} rests, and there is to do: {}", m + 1, work.join(", ")));
        }
    }
}

/// What the scheduler would have this machine order now.
pub(super) fn work(world: &World, m: usize) -> Vec<String> {
    let Some(process) = &world.machines[m].process else { return Vec::new() };
    let options = rhapsody_scheduler::Options {
        now: i64::try_from(world.clock(m).wall_ms / 1000).unwrap_or(i64::MAX),
        ..rhapsody_scheduler::Options::default()
    };
    let plan = rhapsody_scheduler::schedule(&process.node().to_plan_for().write(), &options).transition;
    // Who is detached is asked for nothing.
    let members = process.node().belief().view.map(|view| view.members).unwrap_or_default();
    let is_member = |name: &str| members.keys().any(|id| world.machines[*id as usize - 1].name == name);
    let work = plan.actions.iter().filter(|action| {
        // A monitor that has failed in maintenance is cancelled by every plan. And every plan tells agents
        // of a stop or start that is blocked, as crm_simulate does.
        action.kind != ActionKind::Pseudo
            && !matches!(action.task.as_str(), "cancel" | "notify")
            && (action.task == "stonith" || action.node.as_deref().is_some_and(is_member))
    });

    work.map(|a| format!("{} on {}", a.key, a.node.as_deref().unwrap_or("?"))).collect()
}

/// After a split without fencing. While one copy is in maintenance or its node away, each plan restarts what is
/// ordered after it, also when that machine is off by now and the DC cannot know.
fn runs_twice(world: &World, cib: &Cib) -> bool {
    let known = |id: &String| {
        let last = format!("{id}_last_0");
        let ops = cib.descendants(cib.root()).filter(|e| cib.attr(*e, "id") == Some(&last));
        ops.filter(|op| cib.attr(*op, "operation") != Some("stop") && cib.attr(*op, "rc-code") == Some("0"))
            .count()
    };
    let real = |id: &String| world.machines.iter().filter(|machine| machine.active.contains(id)).count();
    let copies = |id: &String| real(id).max(known(id));
    let mut all = world.machines.iter().flat_map(|machine| &machine.active);
    world.plan.acts.iter().any(|act| matches!(act.name, "maintenance" | "detach"))
        && all.any(|id| !is_clone(id) && copies(id) > 1)
}

/// The scheduler has more to say after its own transition. Who failed to be promoted, or to be reloaded as such,
/// is passed over by one plan only.
///
/// And a history keeps the last failure and the last operation: where that is a demote, the restart between
/// the two is not seen, and the next plan has another one.
fn takes_two_plans(cib: &Cib) -> bool {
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
