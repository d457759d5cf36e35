//! The checkers of the invariants in docs/internals/protocol.md, and the facts about a run that they share.

mod agents;
mod configuration;
mod crashes;
mod fencings;
mod idle;
mod quorum;
mod retries;
mod settled;

use crate::plan::Plan;
use crate::world::World;
use rhapsody_node::membership::view::ViewId;
use std::collections::{BTreeMap, BTreeSet};

/// Further violations are not recorded, because they mostly follow from the first.
const VIOLATIONS_MAX: usize = 20;
/// A machine counts as healthy again this long after its last fault.
const RECOVERY_MS: u64 = 10_000;
/// The interval of the checks that are too expensive to run every time.
const SLOW_CHECKS_MS: u64 = 200;
/// The interval of the most expensive check, which serializes the CIB.
const CIB_KEY_CHECK_MS: u64 = 1000;

/// The violations found so far, and the history of the run that the checks need.
pub struct Checks {
    pub violations: Vec<String>,
    /// The markers of the changes that were acknowledged to a client.
    pub acknowledged: Vec<String>,
    /// The acknowledged changes that needed the vote of a witness without storage. The other side may replace them
    /// (docs/witness.md).
    pub unrecorded: BTreeSet<String>,
    /// The highest `(admin_epoch, epoch)` that was acknowledged.
    pub highest_acknowledged: (u64, u64),
    /// The markers of the changes that were refused.
    pub refused: BTreeSet<String>,
    /// Refused changes that must never return, because no node was cut off with them.
    pub must_stay_refused: Vec<String>,
    /// Machines that are considered off but are running, and since when. A device or an administrator has wrongly
    /// confirmed their fencing. Their resources are checked again once they rejoin with a new incarnation.
    falsely_fenced: BTreeMap<usize, u64>,
    /// Some machine was falsely fenced during this run.
    pub had_false_fencing: bool,
    /// The times of the latest failures of each action on each machine.
    failed_at: BTreeMap<String, Vec<u64>>,
    /// For each machine, the nodes that it has seen fenced since the last view with a new member.
    known_fenced: Vec<BTreeSet<String>>,
    /// The last view that each machine has installed.
    views: Vec<ViewId>,
    /// Since its boot, the machine has been in a view with all nodes, or with a node that had been.
    has_seen_all: Vec<bool>,
    /// The last such view with its incarnations. It is kept because the node that had seen all others may be gone
    /// before another member has installed the view.
    seen_all_in: Option<(ViewId, BTreeMap<u32, u64>)>,
    /// The machine was paused for longer than the token, and has not installed a new view since.
    needs_new_view: Vec<bool>,
    paused_at: Vec<Option<u64>>,
    /// When the machine last resumed from a pause during which its clocks stood still.
    thawed_at: Vec<Option<u64>>,
    /// Machines that shut down cleanly or are new, so that there is no reason to fence them.
    pub must_not_be_fenced: BTreeSet<usize>,
    /// Process crashes with a quick restart, as (machine, start, end of the observed period).
    crashes: Vec<(usize, u64, u64)>,
    /// The crash at the end of the run has happened, and the cluster had no work left before it.
    pub had_final_crash: bool,
    /// The start and end of every fault so far.
    faults: Vec<(u64, u64)>,
    /// The digest that quorate nodes held for each version. The key includes the view only if several partitions may
    /// have quorum.
    digests: BTreeMap<(ViewId, (u64, u64)), String>,
    /// Versions that may be reused, and so may have a second digest.
    reusable_versions: BTreeSet<(u64, u64)>,
    token_ms: u64,
    fencing: bool,
    wait_for_all: bool,
    two_node: bool,
    ignores_quorum: bool,
    /// Less than a majority may have quorum, because of `last_man_standing`, `auto_tie_breaker` or a witness.
    allows_minority_quorum: bool,
    /// An administrator has given quorum to a partition that may know less than the rest.
    votes_overridden: bool,
    reconfigured_at: u64,
    /// The policy forbids starts without quorum. `freeze` does not, because it recovers the partition's own
    /// resources.
    starts_need_quorum: bool,
    /// Since when the cluster has been settled without interruption.
    pub settled_since: Option<u64>,
    /// When the last fencing request takes effect, even if no node is waiting for it any longer.
    pub fencing_ends_at: u64,
    /// Since when two partitions without a common member have both claimed quorum.
    split_since: Option<u64>,
    /// The end of the latest fault of each machine, and of the network.
    disturbed_until: Vec<u64>,
    network_disturbed_until: u64,
    /// The number of periodic checks at which a process crash was the only fault.
    pub undisturbed: u64,
    /// The number of the view before the last step.
    pub view_before: u64,
    /// Since when each machine has been an idle DC.
    idle_since: Vec<Option<u64>>,
}

impl Checks {
    pub fn new(plan: &Plan) -> Checks {
        let n = plan.nodes;
        Checks {
            violations: Vec::new(),
            acknowledged: Vec::new(),
            unrecorded: BTreeSet::new(),
            highest_acknowledged: (0, 0),
            refused: BTreeSet::new(),
            must_stay_refused: Vec::new(),
            falsely_fenced: BTreeMap::new(),
            had_false_fencing: false,
            failed_at: BTreeMap::new(),
            known_fenced: vec![BTreeSet::new(); n],
            views: vec![ViewId::default(); n],
            has_seen_all: vec![false; n],
            seen_all_in: None,
            needs_new_view: vec![false; n],
            paused_at: vec![None; n],
            thawed_at: vec![None; n],
            must_not_be_fenced: BTreeSet::new(),
            crashes: Vec::new(),
            had_final_crash: false,
            faults: Vec::new(),
            digests: BTreeMap::new(),
            reusable_versions: BTreeSet::new(),
            token_ms: plan.token_ms,
            fencing: plan.fencing,
            wait_for_all: plan.quorum.waits_for_all(),
            two_node: plan.quorum.two_node,
            ignores_quorum: plan.policy == "ignore",
            allows_minority_quorum: plan.quorum.last_man_standing
                || plan.quorum.auto_tie_breaker
                || plan.quorum.device.is_some(),
            votes_overridden: false,
            reconfigured_at: 0,
            starts_need_quorum: !matches!(plan.policy, "ignore" | "freeze"),
            settled_since: None,
            fencing_ends_at: 0,
            split_since: None,
            disturbed_until: vec![0; n],
            network_disturbed_until: 0,
            undisturbed: 0,
            view_before: 0,
            idle_since: vec![None; n],
        }
    }

    /// Records a violation of an invariant.
    pub fn fail(world: &mut World, violation: String) {
        if world.checks.violations.len() < VIOLATIONS_MAX {
            let now = world.now;
            world.log.line(now, "!!!!", || violation.clone());
            world.checks.violations.push(format!("{:.3}s {violation}", now as f64 / 1000.0));
        }
    }

    /// Records that a fault affects this machine, or with `None` the network, until `until`.
    pub fn mark_disturbed(&mut self, machine: Option<usize>, until: u64) {
        match machine {
            Some(m) => self.disturbed_until[m] = self.disturbed_until[m].max(until),
            None => self.network_disturbed_until = self.network_disturbed_until.max(until),
        }
    }

    /// Records that the machine was confirmed as fenced although it is running.
    pub fn mark_falsely_fenced(&mut self, m: usize, now: u64) {
        self.falsely_fenced.insert(m, now);
        self.had_false_fencing = true;
    }

    /// Records that an administrator has cancelled `wait_for_all`.
    pub fn unblocked(&mut self) {
        self.wait_for_all = false;
    }

    /// Records that an administrator has lowered the expected votes, so that a minority may have quorum.
    pub fn override_votes(&mut self) {
        self.allows_minority_quorum = true;
        self.votes_overridden = true;
    }

    pub fn booted(&mut self, m: usize) {
        self.has_seen_all[m] = false;
        self.needs_new_view[m] = false;
    }

    pub fn powered_off(&mut self, m: usize) {
        self.falsely_fenced.remove(&m);
        self.has_seen_all[m] = false;
        self.needs_new_view[m] = false;
        self.paused_at[m] = None;
        self.thawed_at[m] = None;
        self.views[m] = ViewId::default();
    }

    /// A version that is lost in a power cut and was never acknowledged may be reused.
    pub fn forget_versions_above(&mut self, stored: (u64, u64)) {
        let safe = stored.max(self.highest_acknowledged);
        self.reusable_versions.extend(self.digests.keys().map(|key| key.1).filter(|version| *version > safe));
    }

    /// Called when all machines are off and no disk has a later version than `newest`. Disks that missed writes do
    /// not know the last view numbers either, so a version may be reused even within the same view number.
    pub fn forget_unstored_versions(&mut self, newest: (u64, u64)) {
        let safe = newest.max(self.highest_acknowledged);
        self.digests.retain(|(_, version), _| *version <= safe);
    }

    /// Records that the node has left the cluster cleanly.
    pub fn left(&mut self, m: usize) {
        self.has_seen_all[m] = false;
        self.views[m] = ViewId::default();
    }

    pub fn paused(&mut self, m: usize, now: u64) {
        self.paused_at[m].get_or_insert(now);
    }

    pub fn resumed(&mut self, m: usize, now: u64) {
        if let Some(since) = self.paused_at[m].take() {
            // The node measures a pause from its last deadline, which is at most one heartbeat after the pause began.
            if now - since > self.token_ms + self.token_ms / 10 + 30 {
                self.needs_new_view[m] = true;
            }
        }
    }

    /// Records that the machine resumes as if no time had passed. It has one token period to detect the pause.
    pub fn resumed_from_freeze(&mut self, m: usize, now: u64) {
        self.paused_at[m] = None;
        self.thawed_at[m] = Some(now);
    }

    /// Records a new token timeout. While it spreads to the machines, the checks use the longer one.
    pub fn reconfigured(&mut self, now: u64, token_ms: u64) {
        self.reconfigured_at = now;
        self.token_ms = self.token_ms.max(token_ms);
    }

    pub fn record_fault(&mut self, now: u64, duration_ms: u64) {
        self.faults.push((now, now + duration_ms));
    }

    /// Records a crash after which the process restarts within `restart_ms`. S8 covers only quick restarts.
    pub fn process_crashed(&mut self, m: usize, now: u64, restart_ms: u64, token_ms: u64) {
        if restart_ms < token_ms / 2 {
            self.crashes.push((m, now, now + restart_ms + 3000));
        }
    }

    /// Prepares the check of the crash that ends a run. S8 applies only if no action is due anyway.
    pub fn final_crash(world: &mut World, m: usize) {
        // The crash cancels a blocked shutdown, so resources may start again.
        let leaves = world.machines[m].process.as_ref().is_some_and(|process| {
            let cib = process.node().cib();
            cib.descendants(cib.root()).any(|e| cib.attr(e, "name") == Some("shutdown"))
        });
        // If a process dies right after it has reported a failed stop, the stop is repeated without the DC's
        // knowledge.
        let mut running = world.machines.iter().flat_map(|machine| machine.running.values());
        let stops = running.any(|running| running.operation.task == "stop");
        world.checks.had_final_crash =
            !leaves && !stops && world.dc().is_some_and(|m| idle::pending_actions(world, m).is_empty());
        world.checks.settled_since = None;
    }

    /// Whether a process crash is the only recent fault. Such a crash must stop and start nothing (S8).
    fn undisturbed(world: &World, now: u64) -> bool {
        let checks = &world.checks;
        let Some((_, from, _)) = checks.crashes.iter().find(|(_, from, to)| (*from..*to).contains(&now))
        else {
            return false;
        };
        let is_near = |(start, end): &&(u64, u64)| *start <= now && end + 6_000 > *from;
        checks.faults.iter().filter(is_near).count() == 1
            && checks.settled_since.is_some_and(|at| at + 500 < *from)
    }

    /// The machines that no fault has affected recently.
    fn healthy(world: &World) -> Vec<usize> {
        let checks = &world.checks;
        if world.now < checks.network_disturbed_until + RECOVERY_MS {
            return Vec::new();
        }
        (0..world.plan.nodes)
            .filter(|m| world.now > checks.disturbed_until[*m] + RECOVERY_MS && world.machines[*m].is_up())
            .filter(|m| !checks.falsely_fenced.contains_key(m))
            .collect()
    }

    /// Runs the checks that are due. It is called every 50 ms.
    pub fn periodic(world: &mut World) {
        if world.network.has_cuts() {
            world.checks.mark_disturbed(None, world.now);
        }
        for m in 0..world.plan.nodes {
            Self::quorum_is_current(world, m);
        }
        Self::single_quorate_partition(world);
        if !world.now.is_multiple_of(SLOW_CHECKS_MS) {
            return;
        }
        if world.now.is_multiple_of(CIB_KEY_CHECK_MS) {
            for m in 0..world.plan.nodes {
                Self::key_reflects_changes(world, m);
            }
        }
        for m in 0..world.plan.nodes {
            Self::same_configuration(world, m);
            Self::idle_dc_has_no_work(world, m);
        }
        if Self::undisturbed(world, world.now) {
            world.checks.undisturbed += 1;
        }
        let mut running = world.machines.iter().flat_map(|machine| machine.running.values());
        let is_failing = running.any(|running| running.rc.is_some());
        let is_settled = !is_failing && Self::settled(world).is_ok();
        let now = world.now;
        let since = &mut world.checks.settled_since;
        if is_settled {
            since.get_or_insert(now);
        } else {
            *since = None;
        }
    }

    pub fn settled_for(&self, now: u64) -> u64 {
        self.settled_since.map_or(0, |at| now - at)
    }
}
