//! The promises, checked from outside.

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
    /// Markers of changes that somebody was told are safe.
    pub acknowledged: Vec<String>,
    /// Those that needed the vote of a witness that forgets. The other side may replace them (docs/witness.md).
    pub unrecorded: BTreeSet<String>,
    /// The highest (admin_epoch, epoch) among them.
    pub highest_acknowledged: (u64, u64),
    /// Of those that he was told are not made.
    pub refused: BTreeSet<String>,
    /// Of these none may come back: nobody was cut off with them.
    pub gone: Vec<String>,
    /// Machines that are held for off and are not, and since when: a device has lied, or a person.
    /// What runs there counts again when they have come back in another incarnation.
    lied: BTreeMap<usize, u64>,
    /// There was such a machine.
    pub has_lied: bool,
    /// The latest failures of each action on each machine.
    failed_at: BTreeMap<String, Vec<u64>>,
    /// By each machine, since the last view with somebody new.
    known_fenced: Vec<BTreeSet<String>>,
    views: Vec<ViewId>,
    /// In this boot the machine has been in a view with all nodes, or with one that had.
    has_waited: Vec<bool>,
    /// The last such view with its incarnations: that one may be gone before another member has installed it.
    waited_in: Option<(ViewId, BTreeMap<u32, u64>)>,
    /// Stood still for longer than token and has not been in a new view since.
    late: Vec<bool>,
    paused_at: Vec<Option<u64>>,
    /// When it last went on after a time of which its clocks tell nothing.
    unaware_at: Vec<Option<u64>>,
    /// Went in order, or is new: there is no reason to fence it.
    pub spared: BTreeSet<usize>,
    /// Process crashes that nothing else disturbs: machine, from, to.
    crashes: Vec<(usize, u64, u64)>,
    /// The one at the end of the world has happened, and nothing was left to do before it.
    pub crashed_last: bool,
    faults: Vec<(u64, u64)>,
    /// (view where there may be two, version) -> digest, of quorate nodes.
    digests: BTreeMap<(ViewId, (u64, u64)), String>,
    /// Versions that may have a second digest.
    given_up: BTreeSet<(u64, u64)>,
    token_ms: u64,
    fencing: bool,
    waits: bool,
    two_node: bool,
    ignore: bool,
    /// last_man_standing, auto_tie_breaker, a witness: less than a majority may be quorate.
    shrinks: bool,
    /// Quorum was given to a part that may know less than the rest, by an operator.
    by_order: bool,
    reconfigured_at: u64,
    /// Without quorum nothing is started (freeze goes on with what its partition had).
    no_starts: bool,
    pub calm_since: Option<u64>,
    /// When the last device that was asked does its work, also if nobody waits for it any more.
    pub fence_acts_at: u64,
    /// Since when two parts without a common member believe in their quorum.
    split_since: Option<u64>,
    /// When something last went wrong with the machine, or with the whole network.
    hurt_at: Vec<u64>,
    network_hurt_at: u64,
    /// Moments in which nothing but the crash of a process was wrong.
    pub undisturbed: u64,
    /// The number of the view before the last step.
    pub view_before: u64,
    /// Since when each machine has coordinated and had nothing to do.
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
            gone: Vec::new(),
            lied: BTreeMap::new(),
            has_lied: false,
            failed_at: BTreeMap::new(),
            known_fenced: vec![BTreeSet::new(); n],
            views: vec![ViewId::default(); n],
            has_waited: vec![false; n],
            waited_in: None,
            late: vec![false; n],
            paused_at: vec![None; n],
            unaware_at: vec![None; n],
            spared: BTreeSet::new(),
            crashes: Vec::new(),
            crashed_last: false,
            faults: Vec::new(),
            digests: BTreeMap::new(),
            given_up: BTreeSet::new(),
            token_ms: plan.token_ms,
            fencing: plan.fencing,
            waits: plan.quorum.waits_for_all(),
            two_node: plan.quorum.two_node,
            ignore: plan.policy == "ignore",
            shrinks: plan.quorum.last_man_standing
                || plan.quorum.auto_tie_breaker
                || plan.quorum.device.is_some(),
            by_order: false,
            reconfigured_at: 0,
            no_starts: !matches!(plan.policy, "ignore" | "freeze"),
            calm_since: None,
            fence_acts_at: 0,
            split_since: None,
            hurt_at: vec![0; n],
            network_hurt_at: 0,
            undisturbed: 0,
            view_before: 0,
            idle_since: vec![None; n],
        }
    }

    /// A promise is broken.
    pub fn fail(world: &mut World, what: String) {
        if world.checks.violations.len() < 20 {
            let now = world.now;
            world.log.line(now, "!!!!", || what.clone());
            world.checks.violations.push(format!("{:.3}s {what}", now as f64 / 1000.0));
        }
    }

    /// A fault that is about this machine (or, without one, about the network) is on until `until`.
    pub fn hurt(&mut self, machine: Option<usize>, until: u64) {
        match machine {
            Some(m) => self.hurt_at[m] = self.hurt_at[m].max(until),
            None => self.network_hurt_at = self.network_hurt_at.max(until),
        }
    }

    /// Somebody says that this machine is off, and it is not.
    pub fn lied_about(&mut self, m: usize, now: u64) {
        self.lied.insert(m, now);
        self.has_lied = true;
    }

    /// An operator has ended the waiting for all nodes.
    pub fn unblocked(&mut self) {
        self.waits = false;
    }

    /// An operator has said how many votes are left: a few nodes may be quorate.
    pub fn ordered(&mut self) {
        self.shrinks = true;
        self.by_order = true;
    }

    pub fn booted(&mut self, m: usize) {
        self.has_waited[m] = false;
        self.late[m] = false;
    }

    pub fn powered_off(&mut self, m: usize) {
        self.lied.remove(&m);
        self.has_waited[m] = false;
        self.late[m] = false;
        self.paused_at[m] = None;
        self.unaware_at[m] = None;
        self.views[m] = ViewId::default();
    }

    /// A version that is lost with the power and was never acknowledged may be given again.
    pub fn forget_versions_above(&mut self, stored: (u64, u64)) {
        let safe = stored.max(self.highest_acknowledged);
        self.given_up.extend(self.digests.keys().map(|key| key.1).filter(|version| *version > safe));
    }

    /// All are without power, and no disk has a later version than this one. Disks that took nothing do not know
    /// the numbers of the last views either, so that even a view's version may be given again.
    pub fn forget_what_nobody_has(&mut self, newest: (u64, u64)) {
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
            // Its own measure begins at its last deadline, a heartbeat at most after the pause began.
            if now - since > self.token_ms + self.token_ms / 10 + 30 {
                self.late[m] = true;
            }
        }
    }

    /// It goes on as if no time had passed, and has `token` to find out.
    pub fn unaware(&mut self, m: usize, now: u64) {
        self.paused_at[m] = None;
        self.unaware_at[m] = Some(now);
    }

    /// Another token is on its way to the machines: what is lenient counts.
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
        // A shutdown that is blocked is cancelled by the crash, and resources may come back.
        let leaves = world.machines[m].process.as_ref().is_some_and(|process| {
            let cib = process.node().cib();
            cib.descendants(cib.root()).any(|e| cib.attr(e, "name") == Some("shutdown"))
        });
        // A stop whose failure was told by a process that died then is done once more, unknown to the DC.
        let mut running = world.machines.iter().flat_map(|machine| machine.running.values());
        let stops = running.any(|running| running.operation.task == "stop");
        world.checks.crashed_last =
            !leaves && !stops && world.dc().is_some_and(|m| idle::work(world, m).is_empty());
        world.checks.calm_since = None;
    }

    /// S8: the crash alone, with nothing else wrong near it, stops and starts nothing.
    fn undisturbed(world: &World, now: u64) -> bool {
        let checks = &world.checks;
        let Some((_, from, _)) = checks.crashes.iter().find(|(_, from, to)| (*from..*to).contains(&now))
        else {
            return false;
        };
        let near = |(a, b): &&(u64, u64)| *a <= now && b + 6_000 > *from;
        checks.faults.iter().filter(near).count() == 1 && checks.calm_since.is_some_and(|at| at + 500 < *from)
    }

    /// Machines that nothing has been wrong with for a while.
    fn healthy(world: &World) -> Vec<usize> {
        let checks = &world.checks;
        let calm = 10_000;
        if world.now < checks.network_hurt_at + calm {
            return Vec::new();
        }
        (0..world.plan.nodes)
            .filter(|m| world.now > checks.hurt_at[*m] + calm && world.machines[*m].is_up())
            .filter(|m| !checks.lied.contains_key(m))
            .collect()
    }

    pub fn periodic(world: &mut World) {
        if world.network.has_cuts() {
            world.checks.hurt(None, world.now);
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
                Self::key_tells_changes(world, m);
            }
        }
        for m in 0..world.plan.nodes {
            Self::same_configuration(world, m);
            Self::rests_with_reason(world, m);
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
