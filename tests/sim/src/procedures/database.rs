//! The data of the promotable clone: a primary that acknowledges a client's writes, and replicas that follow it.
//!
//! P10: a write that was acknowledged outside a switchover is lost only by a promotion that a failure forces.

use super::site::Site;
use crate::machine::{Machine, node_name};
use crate::topics::arrangements::{CRASHED, PROMOTABLE, PROMOTED, PROMOTION_SCORE, replica_score};
use crate::world::World;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_procedures::{Comparison, View, gaps, records};
use rhapsody_protocol::Request;
use std::collections::BTreeSet;

const WRITE_INTERVAL_MS: u64 = 200;
/// If a primary takes its last write within this time after a comparison, the writes in between are those of a switchover.
const SWITCHOVER_MS: u64 = 3000;
const CATCH_UP_MAX_MS: u64 = 2500;
/// As with real agents, no replica outbids a running primary.
const PRIMARY_SCORE: usize = 100;

/// A write is named by its time.
type Writes = BTreeSet<u64>;

pub struct Database {
    /// As with the agent `mysql`, a replica attaches at the latest promotion, and skips what was written before.
    pub leaves_gaps: bool,
    instances: Vec<Instance>,
    acknowledged: Writes,
    /// The machine that takes writes.
    pub primary: Option<usize>,
    last_primary: Option<usize>,
    promoted_at: u64,
    /// A failure has ended the last primary, or has happened since its demotion.
    has_failed: bool,
    /// When the running promotion has last tried to store its position.
    announced_at: Option<u64>,
    /// The value that it stores, until a node has it.
    announcement: Option<String>,
}

#[derive(Default)]
struct Instance {
    writes: Writes,
    /// The time of the promotion of the primary that it follows.
    follows: Option<u64>,
    catches_up_at: Option<u64>,
    compared_at: Option<u64>,
    /// A procedure has ended its standby, although it saw no primary.
    is_released_blindly: bool,
    was_up: bool,
    /// The last score that its agent has set, and the node process that received it.
    score: Option<(u64, Option<usize>)>,
}

fn is_running(machine: &Machine, task: &str) -> bool {
    let mut operations = machine.running.values().map(|running| &running.operation);
    operations.any(|operation| operation.resource.id == PROMOTABLE && operation.task == task)
}

/// Whether the server answers.
fn serves(machine: &Machine) -> bool {
    machine.powered && machine.active.contains(PROMOTABLE) && !is_running(machine, "start")
}

fn is_primary(machine: &Machine) -> bool {
    serves(machine) && machine.active.contains(PROMOTED) && !is_running(machine, "promote")
}

impl Database {
    pub fn new(nodes: usize, leaves_gaps: bool) -> Database {
        Database {
            leaves_gaps,
            instances: (0..nodes).map(|_| Instance::default()).collect(),
            acknowledged: Writes::new(),
            primary: None,
            last_primary: None,
            promoted_at: 0,
            has_failed: false,
            announced_at: None,
            announcement: None,
        }
    }

    /// Ends the server on machine `m`. Returns whether there was one.
    pub fn crash(&mut self, world: &mut World, m: usize) -> bool {
        if !serves(&world.machines[m]) {
            return false;
        }
        let active = &mut world.machines[m].active;
        active.retain(|entry| entry != PROMOTABLE && entry != PROMOTED);
        active.insert(CRASHED.to_owned());
        world.log_line(m, || "DATABASE CRASHES".to_owned());
        self.has_failed = true;
        true
    }

    /// Compares positions, which do not show a gap.
    pub fn compare(&mut self, world: &World, primary: usize, replica: usize) -> Comparison {
        if self.primary != Some(primary) || !serves(&world.machines[replica]) {
            Comparison::Failed("a server does not answer".to_owned())
        } else if self.instances[replica].follows == Some(self.promoted_at) {
            self.instances[replica].compared_at = Some(world.now);
            Comparison::CaughtUp
        } else {
            Comparison::Behind("is catching up".to_owned())
        }
    }

    /// Notes the standbys that a procedure's change of the CIB ends.
    pub fn before_change(&mut self, old: &Cib, new: &Cib) {
        for (m, instance) in self.instances.iter_mut().enumerate() {
            let node = node_name(m);
            if records::is_on(old, &node, "standby") && !records::is_on(new, &node, "standby") {
                let has_primary = View::new(old.clone(), 0).instances().any(|instance| instance.promoted);
                instance.is_released_blindly = !has_primary && self.last_primary != Some(m);
            }
        }
    }

    /// Follows the agents. It is called after each event.
    pub fn advance(site: &mut Site) {
        let Some(mut database) = site.database.take() else { return };
        database.note_failures(&site.world);
        database.announce_promotion(&mut site.world);
        let primary = site.world.machines.iter().position(is_primary);
        if let Some(m) = primary.filter(|_| database.primary != primary) {
            database.promote(site, m);
        }
        database.primary = primary;
        for m in 0..database.instances.len() {
            database.replicate(site, m);
            database.set_score(&mut site.world, m);
        }
        let now = site.world.now;
        let is_due = database.acknowledged.last().is_none_or(|last| now >= last + WRITE_INTERVAL_MS);
        if is_due && primary.is_some() {
            let follows = Some(database.promoted_at);
            let followers = database.instances.iter_mut().filter(|instance| instance.follows == follows);
            followers.for_each(|instance| _ = instance.writes.insert(now));
            database.acknowledged.insert(now);
        }
        site.database = Some(database);
    }

    fn note_failures(&mut self, world: &World) {
        if let Some(old) = self.primary.map(|m| &world.machines[m]).filter(|old| !is_primary(old)) {
            self.has_failed = !old.is_quorate() || old.active.contains(CRASHED);
        }
        for (instance, machine) in self.instances.iter_mut().zip(&world.machines) {
            self.has_failed |= instance.was_up && !machine.powered;
            instance.was_up = machine.is_up();
        }
    }

    /// The agent `mysql` stores each promotion in a cluster property.
    fn announce_promotion(&mut self, world: &mut World) {
        let is_promoting =
            |machine: &Machine| is_running(machine, "promote") && machine.active.contains(PROMOTED);
        match world.machines.iter().position(is_promoting).filter(|_| self.leaves_gaps) {
            Some(m) if self.announced_at.is_none() => {
                self.announcement = Some(format!("n{}|binlog|{}", m + 1, world.now));
                self.announced_at = Some(0);
            }
            None if self.announcement.is_none() => self.announced_at = None,
            _ => {}
        }
        let (Some(value), Some(m)) = (self.announcement.clone(), world.first_quorate()) else { return };
        let name = format!("{PROMOTABLE}{}", gaps::PROMOTION_SUFFIX);
        if world.machines[m].node().is_some_and(|node| node.configuration().property(&name) == Some(&value)) {
            self.announcement = None;
        } else if self.announced_at.is_some_and(|at| world.now >= at + WRITE_INTERVAL_MS) {
            self.announced_at = Some(world.now);
            world.change(m, |cib| {
                let crm_config = cib.crm_config_mut();
                let properties = nvpair::block_mut(cib, crm_config, "cluster_property_set");
                nvpair::set(cib, properties, &name, &value);
            });
        }
    }

    fn promote(&mut self, site: &mut Site, m: usize) {
        let (now, instance) = (site.world.now, &self.instances[m]);
        let last_write = self.acknowledged.last().copied().unwrap_or(now);
        let is_of_switchover = |at: &u64| *at >= self.promoted_at && last_write <= at + SWITCHOVER_MS;
        let switchover = instance.compared_at.filter(is_of_switchover).unwrap_or(u64::MAX);
        let lost = self.acknowledged.difference(&instance.writes).filter(|at| **at < switchover).count();
        let is_warned =
            site.reports.iter().any(|report| !report.is_error() && report.message.code == "REPLICA_BEHIND");
        let is_forced = self.has_failed && (!instance.is_released_blindly || is_warned);
        site.world.log_line(m, || format!("DATABASE IS PROMOTED, without {lost} writes"));
        if lost > 0 && !is_forced {
            site.fail(format!("P10: a procedure has promoted n{}, which lacks {lost} writes", m + 1));
        }
        self.acknowledged.retain(|at| instance.writes.contains(at));
        (self.last_primary, self.promoted_at) = (Some(m), now);
        self.instances.iter_mut().for_each(|instance| instance.is_released_blindly = false);
        self.instances[m].follows = Some(now);
    }

    /// Attaches the replica on machine `m` to the primary.
    fn replicate(&mut self, site: &mut Site, m: usize) {
        let (now, instance) = (site.world.now, &mut self.instances[m]);
        let Some(primary) = self.primary.filter(|_| serves(&site.world.machines[m])) else {
            (instance.follows, instance.catches_up_at) = (None, None);
            return;
        };
        if instance.follows == Some(self.promoted_at) {
            return;
        }
        let lag_ms = if self.leaves_gaps { 0 } else { CATCH_UP_MAX_MS };
        if now < *instance.catches_up_at.get_or_insert_with(|| now + site.rng.between(0, lag_ms)) {
            return;
        }
        let source = self.instances[primary].writes.clone();
        let instance = &mut self.instances[m];
        if self.leaves_gaps {
            instance.writes.extend(source.range(self.promoted_at..));
        } else {
            instance.writes = source;
        }
        (instance.follows, instance.catches_up_at) = (Some(self.promoted_at), None);
    }

    fn set_score(&mut self, world: &mut World, m: usize) {
        let machine = &world.machines[m];
        let score = if self.primary == Some(m) {
            Some(PRIMARY_SCORE)
        } else {
            serves(machine).then(|| replica_score(m))
        };
        let state = Some((machine.process_id, score));
        // No agent has seen a crash until the stop.
        if self.instances[m].score != state && machine.is_quorate() && !machine.active.contains(CRASHED) {
            self.instances[m].score = state;
            let (name, value) = (PROMOTION_SCORE.to_owned(), score.map(|score| score.to_string()));
            world.request(m, Request::SetAttribute { node: None, name, value, dampen_ms: None });
        }
    }
}
