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
    views: Vec<ViewId>,
    /// Since its boot, the machine has been in a view with all nodes, or with a node that had been.
    has_waited: Vec<bool>,
    /// The last such view with its incarnations. It is kept because the node that had seen all others may be gone
    /// before another member has installed the view.
    waited_in: Option<(ViewId, BTreeMap<u32, u64>)>,
    /// The machine was paused for longer than the token, and has not installed a new view since.
    late: Vec<bool>,
    paused_at: Vec<Option<u64>>,
    /// When the machine last resumed from a pause during which its clocks stood still.
    unaware_at: Vec<Option<u64>>,
    /// Machines that shut down cleanly or are new, so that there is no reason to fence them.
    pub must_not_be_fenced: BTreeSet<usize>,
    /// Process crashes with a quick restart, as (machine, start, end of the observed period).
    crashes: Vec<(usize, u64, u64)>,
    /// The crash at the end of the run has happened, and the cluster had no work left before it.
    pub crashed_last: bool,
    faults: Vec<(u64, u64)>,
    /// The digest that quorate nodes held for each version. The key includes the view only if several partitions may
    /// have quorum.
    digests: BTreeMap<(ViewId, (u64, u64)), String>,
    /// Versions that may be reused, and so may have a second digest.
    reusable_versions: BTreeSet<(u64, u64)>,
    token_ms: u64,
    fencing: bool,
    waits: bool,
    two_node: bool,
    ignore: bool,
    /// Less than a majority may have quorum, because of `last_man_standing`, `auto_tie_breaker` or a witness.
    allows_minority_quorum: bool,
    /// An administrator has given quorum to a partition that may know less than the rest.
    votes_overridden: bool,
    reconfigured_at: u64,
    /// The policy forbids starts without quorum. `freeze` does not, because it recovers the partition's own
    /// resources.
    no_starts: bool,
    pub calm_since: Option<u64>,
    /// When the last fencing request takes effect, even if no node is waiting for it any longer.
    pub fence_acts_at: u64,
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
            has_waited: vec![false; n],
            waited_in: None,
            late: vec![false; n],
            paused_at: vec![None; n],
            unaware_at: vec![None; n],
            must_not_be_fenced: BTreeSet::new(),
            crashes: Vec::new(),
            crashed_last: false,
            faults: Vec::new(),
            digests: BTreeMap::new(),
            reusable_versions: BTreeSet::new(),
            token_ms: plan.token_ms,
            fencing: plan.fencing,
            waits: plan.quorum.waits_for_all(),
            two_node: plan.quorum.two_node,
            ignore: plan.policy == "ignore",
            allows_minority_quorum: plan.quorum.last_man_standing
                || plan.quorum.auto_tie_breaker
                || plan.quorum.device.is_some(),
            votes_overridden: false,
            reconfigured_at: 0,
            no_starts: !matches!(plan.policy, "ignore" | "freeze"),
            calm_since: None,
            fence_acts_at: 0,
            split_since: None,
            disturbed_until: vec![0; n],
            network_disturbed_until: 0,
            undisturbed: 0,
            view_before: 0,
            idle_since: vec![None; n],
        }
    }

    /// Records a violation of an invariant.
    pub fn fail(world: &mut World, what: String) {
        if world.checks.violations.len() < 20 {
            let now = world.now;
            world.log.line(now, "!!!!", || what.clone());
            world.checks.violations.push(format!("{:.3}s {what}", now as f64 / 1000.0));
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
        self.waits = false;
    }

    /// Records that an administrator has lowered the expected votes, so that a minority may have quorum.
    pub fn override_votes(&mut self) {
        self.allows_minority_quorum = true;
        self.votes_overridden = true;
    }

    pub fn booted(&mut self, m: usize) {
        self.has_waited[m] = false;
        self.late[m] = false;
    }

    pub fn powered_off(&mut self, m: usize) {
        self.falsely_fenced.remove(&m);
        self.has_waited[m] = false;
        self.late[m] = false;
        self.paused_at[m] = None;
        self.unaware_at[m] = None;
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

    pub fn left(&mut self, m: usize) {
        self.has_waited[m] = false;
        self.views[m] = ViewId::default();
    }

    pub fn paused(&mut self, m: usize, now: u64) {
        self.paused_at[m].get_or_insert(now);
    }

    pub fn resumed(&mut self, m: usize, now: u64) {
        if let Some(since) = self.paused_at[m].take() {
            // The node measures a pause from its last deadline, which is at most one heartbeat after the pause began.
            if now - since > self.token_ms + self.token_ms / 10 + 30 {
                self.late[m] = true;
            }
        }
    }

    /// Records that the machine resumes as if no time had passed. It has one token period to detect the pause.
    pub fn resumed_from_freeze(&mut self, m: usize, now: u64) {
        self.paused_at[m] = None;
        self.unaware_at[m] = Some(now);
    }

    /// Records a new token timeout. While it spreads to the machines, the checks use the longer one.
    pub fn reconfigured(&mut self, now: u64, token_ms: u64) {
        self.reconfigured_at = now;
        self.token_ms = self.token_ms.max(token_ms);
    }

    pub fn fault_at(&mut self, now: u64, lasts: u64) {
        self.faults.push((now, now + lasts));
    }

    pub fn process_crashed(&mut self, m: usize, now: u64, back: u64, token: u64) {
        if back < token / 2 {
            self.crashes.push((m, now, now + back + 3000));
        }
    }

    pub fn last_crash(world: &mut World, m: usize) {
        // The crash cancels a blocked shutdown, so resources may start again.
        let leaves = world.machines[m].process.as_ref().is_some_and(|process| {
            let cib = process.node().cib();
            cib.descendants(cib.root()).any(|e| cib.attr(e, "name") == Some("shutdown"))
        });
        // If a process dies right after it has reported a failed stop, the stop is repeated without the DC's
        // knowledge.
        let mut running = world.machines.iter().flat_map(|machine| machine.running.values());
        let stops = running.any(|running| running.operation.task == "stop");
        world.checks.crashed_last =
            !leaves && !stops && world.dc().is_some_and(|m| idle::work(world, m).is_empty());
        world.checks.calm_since = None;
    }

    /// Whether a process crash is the only recent fault. Such a crash must stop and start nothing (S8).
    fn undisturbed(world: &World, now: u64) -> bool {
        let checks = &world.checks;
        let Some((_, from, _)) = checks.crashes.iter().find(|(_, from, to)| (*from..*to).contains(&now))
        else {
            return false;
        };
        let near = |(a, b): &&(u64, u64)| *a <= now && b + 6_000 > *from;
        checks.faults.iter().filter(near).count() == 1 && checks.calm_since.is_some_and(|at| at + 500 < *from)
    }

    /// The machines that no fault has affected recently.
    fn healthy(world: &World) -> Vec<usize> {
        let checks = &world.checks;
        let calm = 10_000;
        if world.now < checks.network_disturbed_until + calm {
            return Vec::new();
        }
        (0..world.plan.nodes)
            .filter(|m| world.now > checks.disturbed_until[*m] + calm && world.machines[*m].is_up())
            .filter(|m| !checks.falsely_fenced.contains_key(m))
            .collect()
    }

    pub fn periodic(world: &mut World) {
        if world.network.has_cuts() {
            world.checks.mark_disturbed(None, world.now);
        }
        for m in 0..world.plan.nodes {
            Self::quorum_is_real(world, m);
        }
        Self::one_quorum(world);
        if !world.now.is_multiple_of(200) {
            return;
        }
        if world.now.is_multiple_of(1000) {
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
        let calm = !is_failing && Self::settled(world).is_ok();
        let now = world.now;
        let since = &mut world.checks.calm_since;
        if calm {
            since.get_or_insert(now);
        } else {
            *since = None;
        }
    }

    pub fn calm_for(&self, now: u64) -> u64 {
        self.calm_since.map_or(0, |at| now - at)
    }
}
