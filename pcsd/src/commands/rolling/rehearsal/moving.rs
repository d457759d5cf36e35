//! One move of a rehearsal, and the restoration of the placement.

use super::super::follow::{Outcome, Pace, Progress, follow};
use super::super::records::{self, REHEARSAL, Reason, Rehearsal};
use super::super::view::{Place, View};
use super::super::{comma_list, now, own_name};
use super::plan::{self, Planned};
use super::{proofs, require_no_other_work};
use crate::commands::readiness::planned;
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, ids};
use rhapsody_readiness::findings;
use rhapsody_rest::rolling::{MoveResult, RehearsedMove};
use rustix::fs::{FlockOperation, flock};
use std::collections::BTreeSet;
use std::fs::File;
use std::time::Duration;
use tokio::time::Instant;

/// The polling interval, which is also the resolution of a measured outage.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A service must stay up this long after its start to count as proved.
const HOLD: Duration = Duration::from_secs(2);
/// The timeout for restoring the placement after an interruption.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(600);
/// The time beyond the timeout of a step before another node takes over.
const MARGIN_S: i64 = 30;

/// The rehearsal that this process carries out.
struct Mover<'a> {
    ctx: &'a Ctx,
    here: String,
    record: Rehearsal,
    timeout: Duration,
    _lock: File,
}

/// The outcome of one move.
#[derive(Default)]
struct Leg {
    /// When the move began, in seconds since 1970.
    at: i64,
    /// When all services were first seen running at their destination.
    arrived: Option<Instant>,
    failure: Option<String>,
}

/// Takes the file lock that shows that a process runs this node's rehearsal. The kernel releases it if the process
/// dies.
fn lock(ctx: &Ctx) -> Option<File> {
    let file = File::create(ctx.app.paths.pcsd("rehearsal.lock")).ok()?;
    flock(&file, FlockOperation::NonBlockingLockExclusive).is_ok().then_some(file)
}

/// Moves the service to the node and back, and records the proof. Returns the report of each direction, or one report
/// if the move is skipped.
pub async fn there_and_back(
    ctx: &Ctx,
    resource: &str,
    node: &str,
    timeout: Duration,
) -> Done<Vec<RehearsedMove>> {
    let refuse = |reason: &str| ctx.stop(messages::rehearsal_refused(reason));
    let (here, pace) = (own_name(&ctx.app).await, Pace::within(timeout));
    let lock = lock(ctx).ok_or_else(|| refuse("a rehearsal is under way"))?;
    let mut mover = Mover { ctx, here, record: Rehearsal::default(), timeout, _lock: lock };
    let requested_at = Instant::now();
    let (before, planned) = loop {
        let view = View::read(ctx).await?;
        require_no_other_work(ctx, &view)?;
        if Instant::now() >= pace.deadline || ctx.reports.is_abandoned() {
            return Err(refuse("the cluster is not idle"));
        }
        if !view.is_idle(ctx, pace.poll).await {
            tokio::time::sleep(pace.poll).await;
            continue;
        }
        let (site, snapshot, id, to) =
            (planned::site(ctx).await, view.clone(), resource.to_owned(), node.to_owned());
        let planned = simulate(ctx, move || {
            Ok(plan::single_move(&snapshot, &site, &findings(&snapshot.cib, &site), &id, &to))
        });
        let planned = planned.await?.ok_or_else(|| refuse(&format!("{node} is no spare for {resource}")))?;
        if planned.report.result == MoveResult::Skipped {
            if requested_at.elapsed() < reattach_time(&view).min(timeout / 2) {
                tokio::time::sleep(pace.poll).await;
                continue;
            }
            return Ok(vec![planned.report]);
        }
        let reason = Reason { by: ctx.user.name.clone(), since: now(), ..Reason::default() };
        let (resource, node, homes) = (resource.to_owned(), node.to_owned(), planned.homes.clone());
        mover.record = Rehearsal { reason, resource, node, homes, constraints: Vec::new() };
        if view.change(ctx, |cib| mover.store(cib, &planned.preferences)).await? {
            break (view, planned);
        }
    };
    let Planned { report, arrivals, .. } = planned;
    let began = Instant::now();
    let outward = mover.await_places(&before, &arrivals, true).await?;
    let (return_began, back) = mover.restore(&before, outward.failure.is_none()).await?;
    let reported = |mut report: RehearsedMove, leg: &Leg, outage: Option<Duration>, success| {
        (report.at, report.outage_ms) = (Some(leg.at), outage.map(|outage| outage.as_millis() as u64));
        report.result = if leg.failure.is_some() { MoveResult::Failed } else { success };
        report.reason = leg.failure.clone();
        report
    };
    let mut reverse = report.clone();
    std::mem::swap(&mut reverse.from, &mut reverse.to);
    // A service that never arrived was down until it was back.
    let first_outage = outward.arrived.or(back.arrived).map(|end| end - began);
    let second_outage =
        outward.arrived.and(back.arrived).map(|end| end.saturating_duration_since(return_began));
    let mut first = reported(report, &outward, first_outage, MoveResult::Proved);
    if !ctx.reports.is_abandoned() || outward.failure.is_none() {
        let services = arrivals.into_iter().filter(|place| place.node == node).map(|place| place.resource);
        let unrecorded = proofs::record(ctx, node, &services.collect(), outward.failure.is_none()).await?;
        first.reason = first.reason.or(unrecorded);
    }
    Ok(vec![first, reported(reverse, &back, second_outage, MoveResult::Returned)])
}

/// How long to wait before skipping a move. After the previous switchover, a replica regains its promotion score only
/// in a later monitor.
fn reattach_time(view: &View) -> Duration {
    let promotable = view.services().filter(|&primitive| view.cluster.config.is_promotable(primitive));
    promotable.map(|primitive| view.score_time(primitive)).max().unwrap_or_default() * 4
}

/// Takes over a rehearsal whose process or node is gone, and restores the placement.
pub async fn recover(ctx: &Ctx) -> Done {
    let (view, here) = (View::read(ctx).await?, own_name(&ctx.app).await);
    let Some((node, record)) = records::rehearsal(&view.cib) else { return Ok(()) };
    if node != here && view.is_online(&node) && record.reason.until.is_some_and(|until| until > now()) {
        return Ok(());
    }
    let Some(lock) = lock(ctx) else { return Ok(()) };
    let mover = Mover { ctx, here, record, timeout: RECOVERY_TIMEOUT, _lock: lock };
    if view.change(ctx, |cib| mover.store(cib, &[])).await? {
        let (_, back) = mover.restore(&view, false).await?;
        let result = back.failure.unwrap_or_else(|| "the placement is restored".to_owned());
        tracing::info!("the rehearsal of {} was interrupted: {result}", mover.record.resource);
    }
    Ok(())
}

/// Removes the rehearsal's record and its constraints.
fn clear(cib: &mut Cib) {
    for (node, record) in records::all::<Rehearsal>(cib, REHEARSAL) {
        records::set(cib, &node, REHEARSAL, "");
        for id in &record.constraints {
            if let Some(constraint) =
                ids::find(cib, id).filter(|element| cib.name(*element) == "rsc_location")
            {
                cib.remove(constraint);
            }
        }
    }
}

impl Mover<'_> {
    /// Replaces the constraints, and extends the time for which this node owns the rehearsal.
    fn store(&self, cib: &mut Cib, preferences: &[(Place, &str)]) {
        clear(cib);
        // Allow two timeouts, because the constraints of the outward move must also last while a replica catches up.
        let until = now() + 2 * self.timeout.as_secs() as i64 + MARGIN_S;
        let mut record = self.record.clone();
        (record.reason.until, record.constraints) =
            (Some(until), plan::prefer(cib, preferences, &self.here, until));
        records::write(cib, &self.here, REHEARSAL, &record);
    }

    fn owns(&self, cib: &Cib) -> bool {
        records::rehearsal(cib).is_some_and(|(node, _)| node == self.here)
    }

    async fn update(&self, edit: impl Fn(&mut Cib)) -> Done {
        let edit = |cib: &mut Cib| match self.owns(cib) {
            true => {
                edit(cib);
                Ok(())
            }
            false => {
                Err(self.ctx.stop(messages::rehearsal_refused("another node has taken the rehearsal over")))
            }
        };
        View::update(self.ctx, edit).await
    }

    fn pace(&self) -> Pace {
        Pace { poll: POLL_INTERVAL, ..Pace::within(self.timeout) }
    }

    /// Waits until the services run and are monitored in these places. An outward move ends at the first failure.
    async fn await_places(&self, before: &View, places: &BTreeSet<Place>, is_outward: bool) -> Done<Leg> {
        let (down, failures) = (before.down(), before.failures());
        let mut leg = Leg { at: now(), ..Leg::default() };
        let evaluate = |view: &View| {
            let new_failure = view.failures().difference(&failures).next().cloned();
            let new_failure = new_failure.map(|(id, node, _)| view.describe_failure(&id, &node));
            let lost = before.members().find(|node| before.is_online(node) && !view.is_online(node));
            let failure = new_failure.or(lost.map(|node| format!("{node} has left the cluster")));
            let cancelled = self.ctx.reports.is_abandoned().then(|| "the command was cancelled".to_owned());
            if let Some(reason) = failure.or(cancelled).filter(|_| is_outward) {
                return Progress::Failed(reason);
            }
            let arrived = leg.arrived.take();
            if let Some(Place { resource, node, .. }) = places.difference(&view.places()).next() {
                let place = Place { resource: resource.clone(), node: node.clone(), promoted: false };
                let reason = plan::earlier_failure(view, &place);
                return Progress::Stuck(
                    reason.unwrap_or_else(|| format!("{resource} does not run on {node}")),
                );
            }
            let missing = &view.down() - &down;
            if !missing.is_empty() {
                return Progress::Stuck(format!("{} does not run", comma_list(missing)));
            }
            leg.arrived = arrived.or_else(|| Some(Instant::now()));
            match places
                .iter()
                .flat_map(|place| view.instances_at(place))
                .find(|instance| !view.is_monitored(instance))
            {
                Some(instance) => Progress::Waiting(format!(
                    "the monitor of {} has not run on {}",
                    instance.id, instance.node
                )),
                None => Progress::Reached(if is_outward { HOLD } else { Duration::ZERO }),
            }
        };
        if let Outcome::Failed(reason) | Outcome::TimedOut(reason) =
            follow(self.ctx, self.pace(), evaluate).await?
        {
            leg.failure = Some(reason);
        }
        Ok(leg)
    }

    /// Moves everything back, and ends the rehearsal. Also returns when the move began.
    async fn restore(&self, before: &View, has_arrived: bool) -> Done<(Instant, Leg)> {
        let homes = &self.record.homes;
        let mut obstacle = None;
        if homes.iter().any(|home| home.promoted) {
            if !has_arrived {
                self.update(|cib| self.store(cib, &[])).await?;
            }
            obstacle = self.await_replicas().await?;
        }
        let began = Instant::now();
        let leg = if obstacle.is_some() {
            Leg { at: now(), arrived: None, failure: obstacle }
        } else {
            let preferences: Vec<(Place, &str)> =
                homes.iter().map(|home| (home.clone(), "INFINITY")).collect();
            self.update(|cib| self.store(cib, &preferences)).await?;
            self.await_places(before, homes, false).await?
        };
        self.update(clear).await?;
        Ok((began, leg))
    }

    /// Waits until the former primaries may be promoted again. Returns why not, if they may not.
    async fn await_replicas(&self) -> Done<Option<String>> {
        let demoted = |view: &View| -> Vec<Place> {
            self.record.homes.difference(&view.places()).filter(|home| home.promoted).cloned().collect()
        };
        let evaluate = |view: &View| {
            let mut hold = Duration::ZERO;
            for home in &demoted(view) {
                let offline = (!view.is_online(&home.node)).then(|| format!("{} is offline", home.node));
                if let Some(reason) = offline.or_else(|| plan::earlier_failure(view, home)) {
                    return Progress::Stuck(reason);
                }
                if let Some(reason) = plan::unfit(view, &[], home) {
                    return Progress::Waiting(reason);
                }
                hold = view
                    .instances_at(home)
                    .map(|instance| view.score_time(instance.primitive))
                    .fold(hold, Duration::max);
            }
            Progress::Reached(hold)
        };
        let pace = Pace::within(self.timeout);
        loop {
            if let Outcome::Failed(reason) | Outcome::TimedOut(reason) =
                follow(self.ctx, pace, evaluate).await?
            {
                return Ok(Some(reason));
            }
            let (view, site) = (View::read(self.ctx).await?, planned::site(self.ctx).await);
            let snapshot = view.clone();
            let mut lagging = simulate(self.ctx, move || Ok(findings(&snapshot.cib, &site))).await?;
            // Only replication findings count. The others did not keep it from being the primary a moment ago.
            lagging.retain(|finding| {
                finding.id.starts_with("replica-behind@") || finding.id.starts_with("monitor-complains@")
            });
            let reason = demoted(&view).iter().find_map(|home| plan::unfit(&view, &lagging, home));
            if reason.is_none() || Instant::now() >= pace.deadline {
                return Ok(reason);
            }
            tokio::time::sleep(pace.poll).await;
        }
    }
}
