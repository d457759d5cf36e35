//! Runs in which one thing happens to a sound service while its [neighbours] keep the cluster busy. No other fault
//! disturbs them, so each of their actions is timed (L7).

use crate::plan::{FIRST_MS, Plan, SETUP_MS};
use crate::rng::Rng;
use crate::topics::arrangements::{self, PROMOTABLE, PROMOTED, PROMOTION_SCORE, replica_score};
use crate::topics::attribute;
use crate::topics::neighbours::{self, Crowd, END_MS, SLOTS, TESTED_ATTRIBUTE};
use crate::world::{Event, World};
use crate::xml;
use rhapsody_cib::{Cib, nvpair};
use rhapsody_node::QuorumConfig;
use rhapsody_protocol::Request;
use std::sync::Arc;

/// An arbitrary value that makes the draws differ from those of [`Plan::new`].
const SALT: u64 = 0xB5_1E;
/// The neighbours begin to misbehave at this time, when all services have started.
const CROWD_MS: u64 = FIRST_MS + 6000;
const TICKET: &str = "site";
const STORAGE: &str = "busy-storage";
const ARCHIVE: &str = "busy-archive";
const TIMED: &str = "timed";

/// What happens to the sound services.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Incident {
    /// A machine other than the neighbours' loses power, and stays off. It is the primary's if it can be.
    PowerCut,
    /// The neighbours' machine loses its quorum.
    LostQuorum,
    RevokedTicket,
    /// A service crashes while the siblings of a slow neighbour are recovered.
    Crash,
    Standby,
    /// A start fails, and counts until its `failure-timeout`.
    FailedStart,
    /// A power cut, while a slow neighbour stops that has been enabled again.
    RevertedStop,
}

pub const INCIDENTS: [Incident; 7] = [
    Incident::PowerCut,
    Incident::LostQuorum,
    Incident::RevokedTicket,
    Incident::Crash,
    Incident::Standby,
    Incident::FailedStart,
    Incident::RevertedStop,
];

/// What keeps changing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Writer {
    /// An attribute that nothing reads.
    Attribute,
    /// An attribute that a neighbour's constraint tests.
    TestedAttribute,
    /// The promotion score of the last machine, which stays the lowest.
    Score,
    /// A client changes the configuration.
    Client,
}

/// One such run.
#[derive(Debug, Clone)]
pub struct Scene {
    pub incident: Incident,
    pub crowd: Crowd,
    pub writers: Vec<Writer>,
    /// The interval of each writer.
    pub interval_ms: u64,
    /// The duration of each notification and promotion.
    pub notice_ms: u64,
    /// The duration of each run of the scheduler; 0 for the usual few milliseconds.
    pub scheduler_ms: u64,
    pub has_batch_limit: bool,
}

/// The plan of a seed.
pub fn plan(seed: u64) -> Plan {
    Scene::draw(seed).plan(seed)
}

impl Scene {
    pub fn draw(seed: u64) -> Scene {
        let rng = &mut Rng::new(seed ^ SALT);
        let crowd = Crowd {
            machine: rng.index(3),
            slow_starts: *rng.pick(&[0, 0, 1, SLOTS]),
            slow_stops: *rng.pick(&[0, 0, 0, 1, SLOTS]),
            crash_loops: *rng.pick(&[0, 1, SLOTS + 2, 3 * SLOTS]),
            loop_ms: *rng.pick(&[300, 2000, 4000]),
        };
        let scheduler_ms = *rng.pick(&[0, 0, 0, 400]);
        let mut writers = vec![Writer::Attribute, Writer::TestedAttribute, Writer::Score, Writer::Client];
        // No result can account for a score that changes during each run of the scheduler.
        writers.retain(|writer| rng.percent(35) && (*writer != Writer::Score || scheduler_ms == 0));
        Scene {
            incident: *rng.pick(&INCIDENTS),
            crowd,
            writers,
            interval_ms: *rng.pick(&[140, 250]),
            notice_ms: *rng.pick(&[5, 600, 600]),
            scheduler_ms,
            has_batch_limit: rng.percent(15),
        }
    }

    pub fn plan(&self, seed: u64) -> Plan {
        let rng = &mut Rng::new(seed ^ SALT ^ 1);
        let mut plan = Plan {
            nodes: 3,
            fencing: self.incident != Incident::LostQuorum || rng.percent(30),
            policy: "stop",
            token_ms: 1000,
            quorum: QuorumConfig::default(),
            faults: Vec::new(),
            clients: Vec::new(),
            power_on: vec![0; 3],
            encodes_heartbeats: false,
            ..Plan::basic(seed)
        };
        // This is the default. A short interval would hide a timer that is late.
        plan.properties.push(("cluster-recheck-interval", "15min".to_owned()));
        plan.properties.extend(self.has_batch_limit.then(|| ("batch-limit", SLOTS.to_string())));
        arrangements::add(&mut plan);
        if rng.percent(30) {
            arrangements::follow_primary(&mut plan);
        }
        plan.inject(SETUP_MS, "no start is slow by chance", |world| world.prompt_starts = true);
        neighbours::add(&mut plan, self.crowd, CROWD_MS);
        let scene = self.clone();
        plan.inject(CROWD_MS + 2000, "changes keep coming", move |world| scene.begin_writing(world));
        self.add_incident(&mut plan, CROWD_MS + rng.between(6000, 14_000));
        plan
    }

    fn begin_writing(&self, world: &mut World) {
        world.log_line(self.crowd.machine, || format!("{self:?}"));
        for task in ["notify", "promote"] {
            neighbours::slow_down(world, PROMOTABLE, task, self.notice_ms);
        }
        world.scheduler_ms = self.scheduler_ms;
        world.later(END_MS - world.now, |world| world.scheduler_ms = 0);
        let m = self.crowd.machine;
        for &writer in &self.writers {
            neighbours::keep_writing(world, self.interval_ms, move |world| match writer {
                Writer::Attribute => neighbours::set_attribute(world, m, "load", world.now),
                Writer::TestedAttribute => neighbours::set_attribute(world, m, TESTED_ATTRIBUTE, world.now),
                Writer::Score if world.machines[2].active.contains(PROMOTABLE) => {
                    let score = replica_score(2) as u64 - world.draws_now().below(4);
                    neighbours::set_attribute(world, 2, PROMOTION_SCORE, score);
                }
                Writer::Score => {}
                Writer::Client => {
                    let now = world.now.to_string();
                    world.change_without_marker(m, |cib| crate::load::set_property(cib, &now));
                }
            });
        }
    }

    fn add_incident(&self, plan: &mut Plan, at: u64) {
        let m = self.crowd.machine;
        match self.incident {
            Incident::PowerCut => plan.inject(at, "power cut", move |world| cut_power(world, m)),
            Incident::LostQuorum => plan.inject(at, "cut off", move |world| cut_off(world, m)),
            Incident::RevokedTicket => {
                plan.constraints += &format!(
                    "<rsc_ticket id='t1' rsc='g' ticket='{TICKET}' loss-policy='stop'/>\
                     <rsc_ticket id='t2' rsc='{PROMOTABLE}-c' rsc-role='Promoted' ticket='{TICKET}' \
                     loss-policy='demote'/>"
                );
                plan.inject(3000, "grant", |world| set_ticket(world, true));
                plan.inject(at, "revoke", |world| {
                    set_ticket(world, false);
                    world.later(END_MS - world.now, |world| set_ticket(world, true));
                });
            }
            Incident::Crash => add_crash_beside_siblings(plan, at, m),
            Incident::Standby => plan.inject(at, "standby", move |world| {
                let set = move |world: &mut World, on| {
                    insist(world, move |cib| attribute(cib, (m + 1) % 3, "standby", on));
                };
                set(world, true);
                world.later(END_MS - world.now, move |world| set(world, false));
            }),
            Incident::FailedStart => {
                let timeout = xml::nvpair("timed-t", "failure-timeout", "8s");
                let meta = format!("<meta_attributes id='timed-a'>{timeout}</meta_attributes>");
                neighbours::add_service(plan, TIMED, (m + 1) % 3, &meta);
                plan.inject(at, "a start fails", |world| {
                    neighbours::end_service(world, TIMED);
                    world.cannot_start = Some(TIMED);
                    world.later(6000, |world| world.cannot_start = None);
                });
            }
            Incident::RevertedStop => {
                neighbours::add_service(plan, ARCHIVE, m, "");
                plan.inject(at - 4000, "disable", |world| {
                    neighbours::slow_down(world, ARCHIVE, "stop", END_MS);
                    insist(world, |cib| set_target_role(cib, "Stopped"));
                });
                plan.inject(at - 1000, "enable", |world| {
                    insist(world, |cib| set_target_role(cib, "Started"))
                });
                plan.inject(at, "power cut", move |world| cut_power(world, m));
            }
        }
    }
}

/// A change that other clients may overtake.
fn insist(world: &mut World, edit: impl Fn(&mut Cib) + Send + Sync + 'static) {
    world.change_until_acknowledged(Arc::new(edit));
}

fn set_target_role(cib: &mut Cib, role: &str) {
    let Some(archive) = cib.primitive(ARCHIVE) else { return };
    let meta = nvpair::block_mut(cib, archive, "meta_attributes");
    nvpair::set(cib, meta, "target-role", role);
}

fn set_ticket(world: &mut World, is_granted: bool) {
    let values = Some([("granted".to_owned(), Some(is_granted.to_string()))].into());
    world.request(0, Request::SetTicket { ticket: TICKET.to_owned(), values });
}

fn cut_power(world: &mut World, spared: usize) {
    let others = || (0..3).filter(|m| *m != spared);
    let primary = others().find(|m| world.machines[*m].active.contains(PROMOTED));
    let Some(m) = primary.or(others().next()) else { return };
    world.checks.mark_disturbed(Some(m), END_MS);
    world.cannot_boot.insert(m);
    world.power_off(m, "power cut");
    world.later(END_MS - world.now, move |world| {
        world.cannot_boot.clear();
        world.after(0, Event::Boot { m });
    });
}

fn cut_off(world: &mut World, m: usize) {
    (0..3).filter(|other| *other != m).for_each(|other| world.network.cut_lastingly(m, other));
    world.later(END_MS - world.now, |world| {
        world.network.end_lasting_cuts();
        world.network.heal();
    });
}

/// An archive and more siblings than the node has slots need one storage. The archive's start takes minutes.
fn add_crash_beside_siblings(plan: &mut Plan, at: u64, m: usize) {
    let siblings: Vec<String> = (0..=SLOTS).map(|number| format!("busy-app{number}")).collect();
    for id in [STORAGE, ARCHIVE].into_iter().chain(siblings.iter().map(String::as_str)) {
        neighbours::add_service(plan, id, m, "");
        if id != STORAGE {
            plan.constraints += &format!("<rsc_order id='{id}-o' first='{STORAGE}' then='{id}'/>");
        }
    }
    plan.inject(at - 4000, "the archive crashes", |world| {
        neighbours::slow_down(world, ARCHIVE, "start", END_MS);
        neighbours::end_service(world, ARCHIVE);
    });
    plan.inject(at, "the others crash", move |world| {
        let ids = siblings.iter().map(String::as_str).chain(["r1", "r2", "r3"]);
        ids.for_each(|id| neighbours::end_service(world, id));
    });
}
