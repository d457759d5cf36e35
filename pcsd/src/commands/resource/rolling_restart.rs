//! `resource restart --rolling`: takes the steps that [`rhapsody_procedures::restart`] plans.

use super::bans::Bans;
use super::health::{self, Probation};
use super::stopping::becomes_idle;
use super::{replaced, simulate};
use crate::auth::User;
use crate::commands::preview::Scenario;
use crate::commands::readiness::planned::authorize;
use crate::commands::units::stay_up::{self, UnitOnNode};
use crate::commands::units::unit_of;
use crate::commands::wait;
use crate::run::{Ctx, Done};
use rhapsody_ops::resource::tree;
use rhapsody_procedures::View;
use rhapsody_procedures::failures::{self, Count};
use rhapsody_procedures::restart::{self, Service, Step};
use rhapsody_procedures::runner::{Cluster as _, Process as _};
use rhapsody_reports::messages;
use rhapsody_requests::wait::Wait;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// How often a wait asks whether the cluster has given up.
const IDLE_INTERVAL: Duration = Duration::from_secs(2);
/// How long the addresses are kept off a failed instance, for the checks to take that over.
const FALL_TIME: Duration = Duration::from_secs(30);

/// Why the restart ends early.
enum End {
    /// The new instance does not work. It has a count if one of its operations has failed.
    Failed(String, Option<Box<Count>>),
    /// An instance has passed its step, and has failed since.
    Relapsed {
        node: String,
        reason: String,
    },
    Other(String),
}

impl End {
    fn into_reason(self) -> String {
        let (End::Failed(reason, _) | End::Relapsed { reason, .. } | End::Other(reason)) = self;
        reason
    }
}

struct Restart {
    /// The user may operate the clone, and need not be allowed to do what its steps take.
    ctx: Ctx,
    service: Service,
    bans: Bans,
    /// The nodes that were online at the beginning.
    online: BTreeSet<String>,
    deadline: Instant,
    restarted: Vec<String>,
}

pub async fn run(ctx: &Ctx, id: &str, wait: Wait) -> Done {
    let (mut restart, mut steps) = Restart::begin(ctx, id, wait).await?;
    // A cancellation must not interrupt a step, which would give an address back to an unchecked instance.
    ctx.reports.cancellation.defer(true);
    let mut ending = None;
    while let Some(step) = steps.into_iter().next() {
        for address in &step.interrupted {
            ctx.warning(messages::rolling_restart_interrupts_address(id, address, &step.node));
        }
        let next = match restart.take(&step).await {
            Ok(()) => {
                ctx.info(messages::resource_instance_restarted(id, &step.node, &restart.service.checks));
                restart.restarted.push(step.node.clone());
                restart.after_step().await
            }
            Err(end) => Err(end),
        };
        steps = next.unwrap_or_else(|end| {
            ending = Some((end, step));
            Vec::new()
        });
    }
    let error = match ending {
        Some((End::Failed(reason, count), step)) => {
            let reason = match count {
                Some(count) => health::with_quote(ctx, reason, &count).await,
                None => reason,
            };
            restart.await_ban_by_checks(&step).await;
            Some(messages::rolling_restart_ended(id, Some(&step.node), &restart.restarted, &reason))
        }
        Some((End::Relapsed { node, reason }, _)) => {
            Some(messages::rolling_restart_ended(id, Some(&node), &restart.restarted, &reason))
        }
        Some((End::Other(reason), _)) => {
            Some(messages::rolling_restart_ended(id, None, &restart.restarted, &reason))
        }
        None => None,
    };
    let Restart { ctx: own, bans, .. } = restart;
    let released = bans.release().await;
    if let Some(error) = error {
        return Err(ctx.stop(error));
    }
    released.inspect_err(|_| ctx.report_all(own.reports.list()))?;
    ctx.info(messages::resource_restarted(id));
    Ok(())
}

pub async fn preview(ctx: &Ctx, id: &str) -> Done<Scenario> {
    let (restart, steps) = Restart::begin(ctx, id, Wait::AsLongAsUsual).await?;
    let mut actions = Vec::new();
    for Step { node, is_failed, moves, interrupted, .. } in steps {
        actions.extend(moves.keys().map(|address| format!("Move {address} off {node}")));
        actions.extend(interrupted.iter().map(|address| format!("Interrupt {address}")));
        actions
            .push(format!("Restart {id} on {node}{}", if is_failed { ", where it has failed" } else { "" }));
        actions
            .extend(restart.service.checks.iter().map(|check| format!("Wait for {check} to pass on {node}")));
    }
    Ok(Scenario { actions: Some(actions), ..Scenario::new(ctx.view().await?.cib.clone()) })
}

impl Restart {
    /// Refuses the restart, or returns it with its steps.
    async fn begin(ctx: &Ctx, id: &str, wait: Wait) -> Done<(Restart, Vec<Step>)> {
        // The limit of a token has been checked with the command.
        if ctx.user.limit().is_none() {
            authorize(ctx).await?;
        }
        let refuse = |reason: String| ctx.stop(messages::rolling_restart_refused(id, &reason));
        let view = ctx.view().await?;
        let service = Service::read(&view, id).map_err(refuse)?;
        let in_force = rhapsody_procedures::bans::in_force(&view.cib, ctx.now());
        if in_force.iter().any(|(_, resource)| *resource == id) {
            return Err(refuse("another command restarts it".to_owned()));
        }
        let own = Ctx::new(
            ctx.app.clone(),
            User::superuser(),
            Default::default(),
            ctx.reports.with_separate_reports(),
        );
        let restart = Restart {
            bans: Bans::new(&own),
            ctx: own,
            service,
            online: view.online_members(),
            deadline: Instant::now() + wait::at_most(wait),
            restarted: Vec::new(),
        };
        let steps = restart.plan().await.map_err(|end| refuse(end.into_reason()))?;
        if restart.service.checks.is_empty() {
            ctx.warning(messages::rolling_restart_unchecked(id));
        }
        Ok((restart, steps))
    }

    /// Runs the checks on all instances, and plans the remaining steps from their results.
    async fn plan(&self) -> Result<Vec<Step>, End> {
        let view = self.view().await.map_err(End::Other)?;
        let running = self.service.running(&view);
        let failing =
            health::failing(&self.ctx, &view.cib, &self.service, &running).await.map_err(End::Other)?;
        // The checks have taken time.
        let view = self.view().await.map_err(End::Other)?;
        if let Some(conflict) = restart::conflict(&self.ctx, &view) {
            return Err(End::Other(conflict));
        }
        let (service, done) = (self.service.clone(), self.restarted.iter().cloned().collect());
        if let Some((node, reason)) = restart::relapse(&view, &service, &failing, &done) {
            return Err(End::Relapsed { node, reason });
        }
        let planned = simulate(&self.ctx, move || Ok(restart::plan(&view, &service, &failing, &done))).await;
        planned.map_err(|_| self.ctx.error_summary()).flatten().map_err(End::Other)
    }

    /// Lets the addresses return, and plans again.
    async fn after_step(&mut self) -> Result<Vec<Step>, End> {
        let had_moves = self.bans.wanted().len() > 1;
        self.set_bans([(self.service.id.clone(), BTreeSet::new())].into()).await.map_err(End::Other)?;
        if had_moves {
            // An address that is on its way would be taken for one that is down.
            let _ = self.ctx.app.engine().wait_idle(IDLE_INTERVAL).await;
        }
        let steps = self.plan().await?;
        if !steps.is_empty() && self.ctx.is_abandoned() {
            return Err(End::Other("the command was interrupted".to_owned()));
        }
        Ok(steps)
    }

    async fn view(&self) -> Result<Arc<View>, String> {
        let view = self.ctx.view().await.map_err(|_| self.ctx.error_summary())?;
        if Instant::now() >= self.deadline {
            return Err("its time is up".to_owned());
        }
        view.loss_since(&self.online).map_or(Ok(view), Err)
    }

    async fn set_bans(&mut self, wanted: rhapsody_procedures::bans::Wanted) -> Result<(), String> {
        self.bans.set(wanted).await.map_err(|_| self.ctx.error_summary())
    }

    /// Reads the cluster during a step.
    async fn look(&mut self) -> Result<Arc<View>, End> {
        self.bans.renew().await.map_err(|_| End::Other(self.ctx.error_summary()))?;
        self.view().await.map_err(End::Other)
    }

    /// Waits until `is_reached`, and returns false if the cluster stays idle without that.
    async fn until(&mut self, is_reached: impl Fn(&View) -> Result<bool, End>) -> Result<bool, End> {
        let (mut asked_at, mut idle_rounds) = (Instant::now(), 0);
        loop {
            if is_reached(&*self.look().await?)? {
                return Ok(true);
            }
            if idle_rounds == 2 {
                return Ok(false);
            }
            if asked_at.elapsed() < IDLE_INTERVAL {
                sleep(POLL_INTERVAL).await;
            } else {
                let is_idle =
                    becomes_idle(&self.ctx).await.map_err(|_| End::Other(self.ctx.error_summary()))?;
                (asked_at, idle_rounds) = (Instant::now(), if is_idle { idle_rounds + 1 } else { 0 });
            }
        }
    }

    async fn take(&mut self, step: &Step) -> Result<(), End> {
        let (service, node) = (&self.service.clone(), &step.node);
        let counts = |view: &View| {
            let mut counts = failures::counts(&view.cib, &service.primitives);
            counts.retain(|count| count.node == *node);
            counts
        };
        self.move_addresses(step).await?;
        self.stop_instance(step).await?;
        let mut earlier = counts(&*self.look().await?);
        if step.is_failed && !earlier.is_empty() {
            replaced::clear_counts(&self.ctx, &earlier)
                .await
                .map_err(|_| End::Other(self.ctx.error_summary()))?;
            self.until(|view| Ok(counts(view).is_empty())).await?;
            earlier = counts(&*self.look().await?);
        }

        let require_no_failure = |view: &View| match counts(view).difference(&earlier).next() {
            Some(count) => Err(End::Failed(count.describe(view), Some(Box::new(count.clone())))),
            None => Ok(()),
        };
        self.set_bans(step.while_starting(service)).await.map_err(End::Other)?;
        let runs = |view: &View| {
            require_no_failure(view)?;
            let mut own = view.instances().filter(|it| it.node == node && service.primitives.contains(it.id));
            Ok(service.running(view).contains(node) && own.all(|instance| view.is_monitored(&instance)))
        };
        if !self.until(runs).await? {
            return Err(End::Other(format!(
                "it does not start on {node}; see 'rhapsody resource why {}'",
                service.id
            )));
        }
        self.set_bans(step.while_avoided(service)).await.map_err(End::Other)?;

        let mut probation = Probation::new(service, BTreeSet::from([node.clone()]));
        loop {
            let view = self.look().await?;
            require_no_failure(&view)?;
            if probation.has_passed(&self.ctx, &view).await.map_err(|reason| End::Failed(reason, None))? {
                self.require_units_stay_up(&view, node).await?;
                return require_no_failure(&*self.look().await?);
            }
            sleep(health::RETRY_INTERVAL).await;
        }
    }

    async fn move_addresses(&mut self, step: &Step) -> Result<(), End> {
        if step.moves.is_empty() {
            return Ok(());
        }
        let mut addresses = self.service.addresses.clone();
        addresses.retain(|address| step.moves.contains_key(&address.id));
        self.set_bans(step.while_avoided(&self.service)).await.map_err(End::Other)?;
        let have_left = |view: &View| {
            Ok(addresses.iter().all(|address| address.node(view).is_some_and(|it| it != step.node)))
        };
        if self.until(have_left).await? {
            return Ok(());
        }
        let names = Vec::from_iter(step.moves.keys().cloned()).join(", ");
        Err(End::Other(format!("{names} did not move off {}; see 'rhapsody status'", step.node)))
    }

    async fn stop_instance(&mut self, step: &Step) -> Result<(), End> {
        let (primitives, node) = (self.service.primitives.clone(), &step.node);
        self.set_bans(step.while_stopped(&self.service)).await.map_err(End::Other)?;
        let has_stopped = |view: &View| {
            if let Some(stop) = failures::counts(&view.cib, &primitives).into_iter().find(Count::is_of_stop) {
                return Err(End::Other(stop.describe(view)));
            }
            let is_busy = failures::histories(&view.cib, &primitives)
                .any(|(at, history)| at == node && failures::is_pending(&view.cib, history));
            Ok(!is_busy && !primitives.iter().any(|id| view.is_active_on(id, node)))
        };
        match self.until(has_stopped).await? {
            true => Ok(()),
            false => {
                Err(End::Other(format!("it does not stop on {node}; check that the nodes' clocks agree")))
            }
        }
    }

    async fn require_units_stay_up(&self, view: &View, node: &str) -> Result<(), End> {
        let members = self.service.primitives.iter().filter_map(|id| tree::find(&view.cib, id));
        let units = members.filter_map(|member| unit_of(&view.cib, member));
        let watched = units.map(|unit| UnitOnNode { node: node.to_owned(), unit: unit.to_owned() }).collect();
        match stay_up::watch(&self.ctx, watched).await.pop_first() {
            Some((UnitOnNode { unit, .. }, ending)) => {
                Err(End::Failed(format!("the unit {unit} {ending}"), None))
            }
            None => Ok(()),
        }
    }

    /// The checks need `fall` monitors to notice a failed instance. Until then, an address could return to it.
    async fn await_ban_by_checks(&mut self, step: &Step) {
        if step.moves.is_empty() || self.service.checks.is_empty() {
            return;
        }
        let end = Instant::now() + FALL_TIME;
        while Instant::now() < end
            && let Ok(view) = self.look().await
            && !self.service.is_shunned(&view, &step.node)
        {
            sleep(health::RETRY_INTERVAL).await;
        }
    }
}
