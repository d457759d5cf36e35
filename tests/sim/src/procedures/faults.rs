//! The fault of a run, which hits one effect of a procedure.

use super::commands;
use super::crashes::Crashes;
use super::runner::Pcsd;
use super::site::{LEASE_MS, Site, sleep, with};
use rhapsody_procedures::Claim;
use std::sync::atomic::Ordering;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The runner is killed before the effect, in the middle of it, or some time later.
    Kill,
    /// The same for its machine.
    PowerCut,
    LostResponse,
    Repetition,
    FullDisk,
    Cancellation,
    LostNode,
    SecondCommand,
    /// The runner stalls for longer than its lock lasts, while a second command is given.
    Stall,
}

impl Fault {
    pub const ALL: [Fault; 9] = [
        Fault::Kill,
        Fault::PowerCut,
        Fault::LostResponse,
        Fault::Repetition,
        Fault::FullDisk,
        Fault::Cancellation,
        Fault::LostNode,
        Fault::SecondCommand,
        Fault::Stall,
    ];
}

/// The commands that may come second. Those that take a node out are the most likely.
const SECOND: [Claim; 12] = [
    Claim::Stop,
    Claim::Stop,
    Claim::Stop,
    Claim::FenceTest,
    Claim::FenceTest,
    Claim::Removal,
    Claim::Removal,
    Claim::Drain,
    Claim::Reboot,
    Claim::Rehearsal,
    Claim::Conf,
    Claim::Key,
];

pub struct Faults {
    /// The number of effects that pass before the fault.
    planned: Option<(u64, Fault)>,
    pub is_armed: bool,
    pub hit: Option<(Fault, String)>,
    /// The fault is over by this time.
    pub ends_at: u64,
}

impl Faults {
    pub fn new(planned: (u64, Fault)) -> Faults {
        Faults { planned: Some(planned), is_armed: false, hit: None, ends_at: 0 }
    }

    fn next(&mut self, step: &str) -> Option<Fault> {
        let (remaining, fault) = self.planned.take_if(|_| self.is_armed)?;
        if remaining > 0 {
            self.planned = Some((remaining - 1, fault));
            return None;
        }
        self.hit = Some((fault, step.to_owned()));
        Some(fault)
    }
}

impl Pcsd {
    /// Carries out an effect. `lost` gives its result if the response is lost.
    pub async fn effect<T, F: Future<Output = T>>(
        &self,
        step: &str,
        act: impl Fn() -> F,
        lost: impl FnOnce() -> T,
    ) -> T {
        let fault = with(|site| {
            Crashes::at_effect(site, step);
            let fault = site.faults.next(step);
            site.world.log_line(self.m, || {
                format!("pcsd: {step} {}", fault.map_or(String::new(), |fault| format!("FAULT {fault:?}")))
            });
            fault.inspect(|fault| self.begin(site, *fault))
        });
        // A process that is killed at once takes no effect.
        sleep(1).await;
        let result = act().await;
        match fault {
            Some(Fault::LostResponse) => return lost(),
            Some(Fault::Repetition) => return act().await,
            Some(Fault::SecondCommand) => with(|site| second_command(site, self.m)),
            Some(Fault::Stall) => {
                with(|site| {
                    let end = site.world.now + LEASE_MS;
                    site.lock
                        .iter_mut()
                        .filter(|lease| lease.m == self.m)
                        .for_each(|lease| lease.expires_at = end);
                    second_command(site, self.m);
                });
                let stall_ms = LEASE_MS + with(|site| site.rng.below(300));
                sleep(stall_ms).await;
            }
            _ => {}
        }
        result
    }

    fn begin(&self, site: &mut Site, fault: Fault) {
        let Site { world, rng, hosts, faults, .. } = site;
        let (now, nodes) = (world.now, world.plan.nodes);
        let delay_ms = *rng.pick(&[0, 0, 15, 30, 50, 100, 500, 2000]);
        let duration_ms = rng.between(2000, 9000);
        faults.ends_at = now + delay_ms + duration_ms;
        match fault {
            Fault::Kill => hosts[self.m].dies_at = Some(now + delay_ms),
            Fault::PowerCut | Fault::LostNode => {
                let m = if fault == Fault::PowerCut { self.m } else { rng.other_index(nodes, self.m) };
                world.later(delay_ms, move |world| world.crash_and_boot_after(m, duration_ms));
            }
            Fault::FullDisk => {
                let m = rng.index(nodes);
                hosts[m].is_full_until = faults.ends_at;
                if rng.percent(50) {
                    world.machines[m].disk.refuses_until = faults.ends_at;
                    world.checks.mark_disturbed(Some(m), faults.ends_at);
                }
            }
            Fault::Cancellation => self.is_cancelled.store(self.client.is_some(), Ordering::Relaxed),
            Fault::LostResponse | Fault::Repetition | Fault::SecondCommand | Fault::Stall => {}
        }
    }
}

fn second_command(site: &mut Site, first: usize) {
    let nodes = site.world.plan.nodes;
    let (m, kind, target) =
        (site.rng.other_index(nodes, first), *site.rng.pick(&SECOND), site.rng.index(nodes));
    commands::launch(site, m, commands::Line::Begin(kind, target));
}
