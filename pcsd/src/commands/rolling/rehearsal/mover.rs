//! Makes the moves of a rehearsal: it stores the constraints and the record, and waits for the services.

use super::constraints::{self, Preference};
use super::{plan, refuse};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::rolling::follow::{Pace, Progress, follow};
use crate::commands::rolling::records::{self, REHEARSAL, Rehearsal};
use crate::commands::rolling::view::{Failure, Placement, View};
use crate::commands::rolling::{comma_list, now, update_cib};
use crate::commands::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_readiness::findings;
use rustix::fs::{FlockOperation, flock};
use std::collections::BTreeSet;
use std::fs::File;
use std::time::Duration;
use tokio::time::Instant;

/// The polling interval, which is also the resolution of a measured outage.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A service must stay up this long after its start to count as proved.
const PROOF_HOLD: Duration = Duration::from_secs(2);
/// The time beyond the timeout of a step before another node takes over.
const TAKEOVER_MARGIN_S: i64 = 30;

/// The rehearsal that this process carries out.
pub struct Mover<'a> {
    ctx: &'a Ctx,
    /// The name of this node.
    here: String,
    pub record: Rehearsal,
    /// The timeout of each wait.
    timeout: Duration,
    /// The lock that shows that a process runs this node's rehearsal. The kernel releases it if the process dies.
    _lock: File,
}

/// The outcome of the move in one direction.
pub struct Leg {
    pub began: Instant,
    pub began_unix_s: i64,
    /// Since when all services have been seen running at their destination.
    pub arrived: Option<Instant>,
    pub failure: Option<String>,
}

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    /// The move to the spare node, which ends at the first failure.
    Outward,
    Back,
}

impl<'a> Mover<'a> {
    /// Takes this node's rehearsal lock. Returns `None` if that fails, usually because another rehearsal holds it.
    pub fn lock(ctx: &'a Ctx, here: String, record: Rehearsal, timeout: Duration) -> Option<Mover<'a>> {
        let file = File::create(ctx.app.paths.pcsd("rehearsal.lock")).ok()?;
        flock(&file, FlockOperation::NonBlockingLockExclusive).ok()?;
        Some(Mover { ctx, here, record, timeout, _lock: file })
    }

    /// Replaces the constraints, and extends the time for which this node owns the rehearsal.
    pub fn store(&self, cib: &mut Cib, preferences: &[Preference]) {
        remove_rehearsal(cib);
        // Allow two timeouts, because the constraints of the outward move must also last while a replica catches up.
        let until = now() + 2 * self.timeout.as_secs() as i64 + TAKEOVER_MARGIN_S;
        let mut record = self.record.clone();
        record.reason.until = Some(until);
        record.constraints = constraints::add(cib, preferences, &self.here, until);
        records::write(cib, &self.here, REHEARSAL, &record);
    }

    /// Waits for the move that the stored constraints cause.
    pub async fn await_outward_move(&self, before: &View, arrivals: &BTreeSet<Placement>) -> Done<Leg> {
        self.await_move(before, arrivals, Direction::Outward).await
    }

    /// Moves everything back, and ends the rehearsal.
    ///
    /// If the rehearsal has moved a promoted role, this first waits until the former primaries have caught up as
    /// replicas. If they do not, nothing is moved back, and the result has the reason. During that wait the constraints
    /// of the outward move stay in place if it has succeeded (`has_arrived`), and are removed otherwise.
    pub async fn restore(&self, before: &View, has_arrived: bool) -> Done<Leg> {
        let homes = &self.record.homes;
        let mut obstacle = None;
        if homes.iter().any(|home| home.promoted) {
            if !has_arrived {
                self.update_as_owner(|cib| self.store(cib, &[])).await?;
            }
            obstacle = self.await_replicas().await?;
        }
        let began = Instant::now();
        let leg = if obstacle.is_some() {
            Leg { began, began_unix_s: now(), arrived: None, failure: obstacle }
        } else {
            let preferences: Vec<Preference> = homes.iter().cloned().map(Preference::destination).collect();
            self.update_as_owner(|cib| self.store(cib, &preferences)).await?;
            let leg = self.await_move(before, homes, Direction::Back).await?;
            Leg { began, ..leg }
        };
        self.update_as_owner(remove_rehearsal).await?;
        Ok(leg)
    }

    /// Edits the CIB, unless another node has taken the rehearsal over.
    async fn update_as_owner(&self, edit: impl Fn(&mut Cib)) -> Done {
        let edit_if_owner = |cib: &mut Cib| {
            if records::rehearsal(cib).is_none_or(|(owner, _)| owner != self.here) {
                return Err(refuse(self.ctx, "another node has taken the rehearsal over"));
            }
            edit(cib);
            Ok(())
        };
        update_cib(self.ctx, edit_if_owner).await
    }

    /// Waits until the services run and are monitored at their destination.
    async fn await_move(
        &self,
        before: &View,
        destination: &BTreeSet<Placement>,
        direction: Direction,
    ) -> Done<Leg> {
        let began = Instant::now();
        let (down_before, failures_before) = (before.down_services(), before.failures());
        let began_unix_s = now();
        let mut arrived = None;
        let evaluate = |view: &View| {
            if direction == Direction::Outward
                && let Some(reason) = self.reason_to_abort(view, before, &failures_before)
            {
                return Progress::Failed(reason);
            }
            if let Some(reason) = missing_service(view, destination, &down_before) {
                arrived = None;
                return Progress::Stuck(reason);
            }
            arrived = arrived.or_else(|| Some(Instant::now()));
            match (missing_monitor(view, destination), direction) {
                (Some(reason), _) => Progress::Waiting(reason),
                (None, Direction::Outward) => Progress::Reached(PROOF_HOLD),
                (None, Direction::Back) => Progress::Reached(Duration::ZERO),
            }
        };
        let pace = Pace { poll: POLL_INTERVAL, ..Pace::within(self.timeout) };
        let failure = follow(self.ctx, pace, evaluate).await?.into_failure();
        Ok(Leg { began, began_unix_s, arrived, failure })
    }

    /// Describes a new failure, the loss of a node, or the user's cancellation.
    fn reason_to_abort(
        &self,
        view: &View,
        before: &View,
        failures_before: &BTreeSet<Failure>,
    ) -> Option<String> {
        let failures = view.failures();
        if let Some(failure) = failures.difference(failures_before).next() {
            return Some(view.describe_failure(failure));
        }
        if let Some(node) = before.members().find(|node| before.is_online(node) && !view.is_online(node)) {
            return Some(format!("{node} has left the cluster"));
        }
        self.ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned())
    }

    /// Waits until the former primaries may be promoted again. Returns the reason if that does not happen.
    async fn await_replicas(&self) -> Done<Option<String>> {
        let pace = Pace::within(self.timeout);
        loop {
            let outcome = follow(self.ctx, pace, |view| self.progress_of_replicas(view)).await?;
            if let Some(reason) = outcome.into_failure() {
                return Ok(Some(reason));
            }
            let problem = self.replication_problem().await?;
            if problem.is_none() || Instant::now() >= pace.deadline {
                return Ok(problem);
            }
            tokio::time::sleep(pace.poll).await;
        }
    }

    /// Evaluates whether each former primary has a promotion score again.
    fn progress_of_replicas(&self, view: &View) -> Progress {
        let mut hold = Duration::ZERO;
        for home in &self.former_primaries(view) {
            if !view.is_online(&home.node) {
                return Progress::Stuck(format!("{} is offline", home.node));
            }
            if let Some(reason) = plan::earlier_failure(view, home) {
                return Progress::Stuck(reason);
            }
            if let Some(reason) = plan::promotion_obstacle(view, &[], home) {
                return Progress::Waiting(reason);
            }
            for instance in view.instances_at(home) {
                hold = hold.max(view.score_refresh_time(instance.primitive));
            }
        }
        Progress::Reached(hold)
    }

    /// Returns the reason, if `cluster check` objects to the promotion of a former primary.
    async fn replication_problem(&self) -> Done<Option<String>> {
        let (view, site) = (View::read(self.ctx).await?, planned::site(self.ctx).await);
        let snapshot = view.clone();
        let mut problems = simulate(self.ctx, move || Ok(findings(&snapshot.cib, &site))).await?;
        // The other findings did not keep the node from being the primary a moment ago.
        problems.retain(plan::is_about_replication);
        let homes = self.former_primaries(&view);
        Ok(homes.iter().find_map(|home| plan::promotion_obstacle(&view, &problems, home)))
    }

    /// The placements that were promoted before the rehearsal and are not now.
    fn former_primaries(&self, view: &View) -> Vec<Placement> {
        let placements = view.placements();
        self.record.homes.difference(&placements).filter(|home| home.promoted).cloned().collect()
    }
}

/// Removes the rehearsal's record and its constraints.
fn remove_rehearsal(cib: &mut Cib) {
    for (node, record) in records::read_all::<Rehearsal>(cib, REHEARSAL) {
        records::set(cib, &node, REHEARSAL, "");
        for id in &record.constraints {
            constraints::remove(cib, id);
        }
    }
}

/// Describes a service that is not at its destination, or that has gone down since the move began.
fn missing_service(
    view: &View,
    destination: &BTreeSet<Placement>,
    down_before: &BTreeSet<String>,
) -> Option<String> {
    let placements = view.placements();
    if let Some(missing) = destination.difference(&placements).next() {
        let failure = plan::earlier_failure(view, missing);
        return failure.or_else(|| Some(format!("{} does not run on {}", missing.resource, missing.node)));
    }
    let newly_down = &view.down_services() - down_before;
    (!newly_down.is_empty()).then(|| format!("{} does not run", comma_list(newly_down)))
}

/// Describes an instance at the destination whose recurring monitor has not succeeded yet.
fn missing_monitor(view: &View, destination: &BTreeSet<Placement>) -> Option<String> {
    let mut instances = destination.iter().flat_map(|placement| view.instances_at(placement));
    let instance = instances.find(|instance| !view.is_monitored(instance))?;
    Some(format!("the monitor of {} has not run on {}", instance.id, instance.node))
}
