//! The state of a run beyond the world, and the executor of its tasks.
//!
//! The tasks are futures that must be `Send`, and the world is not. So they reach it through the thread, with [`with`].

use super::commands;
use super::crashes::Crashes;
use super::database::Database;
use super::faults::{Fault, Faults};
use super::runner::Pcsd;
use crate::checks::Checks;
use crate::rng::Rng;
use crate::world::World;
use rhapsody_procedures::View;
use rhapsody_procedures::files::Entry;
use rhapsody_procedures::records::restored::Seen;
use rhapsody_procedures::runner::Pending;
use rhapsody_reports::Report;
use std::cell::RefCell;
use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Instant;

/// A run that lasts longer has a procedure that never ends.
const LAST_MS: u64 = 1_800_000;
/// How long the cluster lock outlasts a holder that does not renew it.
pub const LEASE_MS: u64 = 15_000;

thread_local!(static SITE: RefCell<Option<Site>> = const { RefCell::new(None) });

pub struct Site {
    pub world: World,
    pub rng: Rng,
    pub hosts: Vec<Host>,
    pub faults: Faults,
    /// Only the runs with [`Crashes`] have one.
    pub database: Option<Database>,
    pub crashes: Crashes,
    pub actions: super::duties::Actions,
    pub bug: Option<&'static str>,
    /// The command that has the cluster lock, and when that expires.
    pub lock: Option<Lease>,
    /// A token for each command that still runs.
    pub commands: Vec<Weak<()>>,
    /// All reports that a client has received.
    pub reports: Vec<Report>,
    /// The value of [`Instant`] at the time 0.
    pub origin: Instant,
    spawned: Vec<Task>,
    /// When the task that is being polled is to be polled again. It is dropped if it sets no time.
    wake_at: u64,
}

#[derive(Clone, Copy)]
pub struct Lease {
    pub m: usize,
    pub holder: u64,
    pub expires_at: u64,
}

/// The pcsd of a machine, and the files that only it writes.
#[derive(Default)]
pub struct Host {
    /// Identifies the process, and with it the tasks that end when it does.
    pub generation: u64,
    /// The boot of the machine in which the process runs, if it does.
    boot: Option<u64>,
    pub starts_at: u64,
    pub dies_at: Option<u64>,
    pub is_full_until: u64,
    /// Its corosync.conf is that of the machine, unless it was erased.
    pub is_erased: bool,
    pub files: Files,
    pub copies: super::copy::Disk,
    pub entry: Entry,
    pub seen: Seen,
    pub rehearsal_lock: Weak<()>,
    pub cache: Option<Cache>,
}

/// The files that must be the same on all nodes, besides corosync.conf.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Files {
    pub key: Vec<u8>,
    pub sbd: Option<String>,
    pub is_sbd_enabled: bool,
    pub backup: Vec<u8>,
}

/// The CIB at its last read, because procedures poll it.
pub struct Cache {
    pub key: (u64, (u64, u64, u64, u64)),
    pub text: Arc<str>,
    pub view: Option<(i64, Arc<View>)>,
}

struct Task {
    /// The machine and the generation of its pcsd. The administrator has none.
    process: Option<(usize, u64)>,
    future: Pending<'static, ()>,
    wake_at: u64,
}

pub fn with<T>(access: impl FnOnce(&mut Site) -> T) -> T {
    SITE.with_borrow_mut(|site| access(site.as_mut().expect("a run is under way")))
}

pub async fn sleep(ms: u64) {
    let end = with(|site| site.world.now.saturating_add(ms));
    let poll = |site: &mut Site| {
        if site.world.now >= end {
            return Poll::Ready(());
        }
        site.wake_at = site.wake_at.min(end);
        Poll::Pending
    };
    poll_fn(|_| with(poll)).await;
}

/// Polls every `step_ms` for at most `timeout_ms`.
pub async fn until<T>(
    timeout_ms: u64,
    step_ms: u64,
    mut look: impl FnMut(&mut Site) -> Option<T>,
) -> Option<T> {
    for _ in 0..=timeout_ms / step_ms {
        if let Some(found) = with(&mut look) {
            return Some(found);
        }
        sleep(step_ms).await;
    }
    None
}

impl Site {
    pub fn new(mut world: World, rng: Rng, fault: (u64, Fault), bug: Option<&'static str>) -> Site {
        let conf = commands::settings(&commands::first_conf(world.plan.nodes));
        for m in 0..world.plan.nodes {
            world.machines[m].corosync = conf.clone();
            world.boot(m);
        }
        let hosts = world.machines.iter().map(|_| Host::default()).collect();
        let (commands, reports, spawned) = (Vec::new(), Vec::new(), Vec::new());
        let (faults, origin) = (Faults::new(fault), Instant::now());
        Site {
            world,
            rng,
            hosts,
            faults,
            database: None,
            crashes: Crashes::default(),
            actions: Default::default(),
            bug,
            lock: None,
            commands,
            reports,
            origin,
            spawned,
            wake_at: 0,
        }
    }

    pub fn spawn(&mut self, m: usize, future: Pending<'static, ()>) {
        self.spawned.push(Task { process: Some((m, self.hosts[m].generation)), future, wake_at: 0 });
    }

    /// Whether the pcsd of this machine runs.
    pub fn responds(&self, m: usize) -> bool {
        self.hosts[m].boot == Some(self.world.machines[m].boot)
    }

    pub fn fail(&mut self, violation: String) {
        Checks::fail(&mut self.world, violation);
    }

    /// Ends and starts each pcsd as its machine and the faults require.
    fn supervise(&mut self) {
        let now = self.world.now;
        for m in 0..self.hosts.len() {
            let (machine, host) = (&self.world.machines[m], &mut self.hosts[m]);
            let is_killed = host.dies_at.take_if(|at| *at <= now).is_some();
            if host.boot.is_some_and(|boot| is_killed || boot != machine.boot) {
                (host.boot, host.generation) = (None, host.generation + 1);
                host.starts_at = host.starts_at.max(now + self.rng.between(100, 3000));
                if let Some(lease) = self.lock.as_mut().filter(|lease| lease.m == m) {
                    lease.expires_at = lease.expires_at.min(now + LEASE_MS);
                }
                self.world.log_line(m, || "PCSD ENDS".to_owned());
            } else if host.boot.is_none() && machine.powered && now >= host.starts_at {
                host.boot = Some(machine.boot);
                let pcsd = Pcsd::new(m, host.generation, None);
                let recorder = Pcsd::new(m, host.generation, None);
                let retrier = Pcsd::new(m, host.generation, None);
                self.spawn(m, Box::pin(pcsd.watch()));
                if self.world.plan.has_injection(super::duties::RETRIED) {
                    self.spawn(m, Box::pin(retrier.retry_starts()));
                }
                if self.database.as_ref().is_some_and(|database| database.leaves_gaps) {
                    self.spawn(m, Box::pin(recorder.record_gaps()));
                }
            }
        }
    }
}

/// Runs the world and the tasks until the administrator is done, or a check has failed.
pub fn run(site: Site, administrator: impl Future<Output = ()> + Send + 'static) -> Site {
    SITE.set(Some(site));
    let mut tasks = vec![Task { process: None, future: Box::pin(administrator), wake_at: 0 }];
    let mut context = Context::from_waker(Waker::noop());
    while tasks.first().is_some_and(|task| task.process.is_none()) {
        let is_over = with(|site| {
            site.world.step();
            Crashes::advance(site);
            Database::advance(site);
            site.supervise();
            tasks.append(&mut site.spawned);
            if site.world.now > LAST_MS {
                site.fail("the run does not end".to_owned());
            }
            !site.world.checks.violations.is_empty()
        });
        if is_over {
            break;
        }
        tasks.retain_mut(|task| {
            let (is_alive, now) = with(|site| {
                site.wake_at = u64::MAX;
                (
                    task.process.is_none_or(|(m, generation)| site.hosts[m].generation == generation),
                    site.world.now,
                )
            });
            if !is_alive || now < task.wake_at {
                return is_alive;
            }
            let is_pending = task.future.as_mut().poll(&mut context).is_pending();
            task.wake_at = with(|site| site.wake_at);
            is_pending && task.wake_at != u64::MAX
        });
    }
    // Their locks are released through the site.
    drop((tasks, with(|site| std::mem::take(&mut site.spawned))));
    SITE.take().expect("a run is under way")
}
