//! Ends a standby or a maintenance whose time is up.

mod clock;

pub use clock::Clock;

use super::comma_list;
use super::records::{self, DRAIN, MAINTENANCE_REASON, Mode, Reason};
use super::view::View;
use crate::{Awaited, Ctx, Done, Settling};
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_local;
use rhapsody_scheduler::{Options, schedule};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A node has this long to end its own maintenance. The others then mark it as overdue.
const OWN_NODE_TIMEOUT: Duration = Duration::from_secs(60);
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// The actions that the end of a maintenance must not cause, and how a message names them.
const ACTIONS: [(&str, &str); 6] = [
    ("stonith", "fenced"),
    ("stop", "stopped"),
    ("demote", "demoted"),
    ("migrate_to", "migrated"),
    ("start", "started"),
    ("promote", "promoted"),
];

/// A standby or a maintenance with an end time.
#[derive(Clone)]
pub struct Timer {
    pub node: String,
    pub mode: Mode,
    pub reason: Reason,
}

/// The timers that still run.
pub fn all(cib: &Cib) -> Vec<Timer> {
    let of_mode =
        |mode: Mode| mode.reasons(cib).into_iter().map(move |(node, reason)| Timer { node, mode, reason });
    Mode::ALL.into_iter().flat_map(of_mode).filter(|timer| timer.reason.until.is_some()).collect()
}

/// The node and the attribute of each reason whose mode another tool has ended or set again.
pub(crate) fn outdated_reasons(cib: &Cib) -> Vec<(String, &'static str)> {
    let of_mode = |mode: Mode| {
        let nodes = records::read_all::<Reason>(cib, mode.reason_attribute).into_iter().map(|(node, _)| node);
        nodes
            .filter(move |node| !mode.is_as_recorded(cib, node))
            .map(move |node| (node, mode.reason_attribute))
    };
    Mode::ALL.into_iter().flat_map(of_mode).collect()
}

impl Timer {
    /// Ends the mode, or marks a maintenance as overdue. `late` is how long the time has been up. Does nothing while
    /// that cannot be decided yet, or if the configuration is no longer that of `view`.
    pub async fn expire(&self, ctx: &Ctx, view: Arc<View>, here: &str, late: Duration) -> Done {
        let obstacle = if self.mode == Mode::MAINTENANCE {
            let Some(obstacle) = self.examine(ctx, &view, here, late).await? else { return Ok(()) };
            obstacle.err()
        } else {
            None
        };
        let edit = |cib: &mut Cib| match &obstacle {
            Some(obstacle) => self.mark_overdue(cib, obstacle),
            None => self.end(cib),
        };
        if view.update_if_unchanged(ctx, edit).await? {
            let outcome = obstacle.map_or_else(|| "has ended".to_owned(), |why| format!("is overdue: {why}"));
            tracing::info!("the {} of {} {outcome}", self.mode.attribute, self.node);
        }
        Ok(())
    }

    pub fn end(&self, cib: &mut Cib) {
        // The standby of a drained node belongs to its drain.
        if self.mode != Mode::STANDBY || records::get(cib, &self.node, DRAIN).is_none() {
            records::set(cib, &self.node, self.mode.attribute, "");
        }
        records::set(cib, &self.node, self.mode.reason_attribute, "");
    }

    /// The timer is removed for good, because the administrator is evidently still at work.
    pub(crate) fn mark_overdue(&self, cib: &mut Cib, obstacle: &str) {
        let end = format_local(self.reason.until.unwrap_or_default());
        let overdue = Some(format!("It was to end at {end}, but {obstacle}"));
        records::write(
            cib,
            &self.node,
            MAINTENANCE_REASON,
            &Reason { until: None, overdue, ..self.reason.clone() },
        );
    }

    /// Whether the maintenance can end without any action. Returns `None` if this node cannot tell yet.
    async fn examine(
        &self,
        ctx: &Ctx,
        view: &Arc<View>,
        here: &str,
        late: Duration,
    ) -> Done<Option<Result<(), String>>> {
        let is_late = late > OWN_NODE_TIMEOUT;
        if !Settling::new(Awaited::On(self.node.clone())).is_over(ctx, view, IDLE_TIMEOUT).await? {
            return Ok(is_late.then(|| Err("the cluster was not idle".to_owned())));
        }
        let (timer, before) = (self.clone(), view.clone());
        let after = match ctx.compute(move || timer.predict_end(&before)).await? {
            Ok(after) => after,
            Err(obstacle) => return Ok(Some(Err(obstacle))),
        };
        // No monitor has run during the maintenance, so the CIB does not know what was stopped or started manually.
        if self.node == here {
            let result = ctx.confirm_states(after, here.to_owned()).await?;
            // The prediction no longer holds if a node has left meanwhile, or if the cluster has other work.
            let (timer, current) = (self.clone(), ctx.view().await?);
            let is_alike = current.loss_since(&view.online_members()).is_none()
                && current.cib.version().epoch == view.cib.version().epoch;
            let still_holds = is_alike && ctx.compute(move || timer.predict_end(&current).is_ok()).await?;
            Ok((result.is_err() || still_holds).then_some(result))
        } else {
            Ok(is_late.then(|| Err(format!("no rhapsody-pcsd on {} has checked its services", self.node))))
        }
    }

    /// Returns the cluster just after the end of the maintenance, unless the scheduler would then act.
    pub(crate) fn predict_end(&self, before: &View) -> Result<View, String> {
        if !before.is_online(&self.node) {
            return Err(format!("the cluster does not run on {}", self.node));
        }
        if before.cluster.config.settings.maintenance {
            return Err("the whole cluster is in maintenance mode".to_owned());
        }
        let mut cib = before.cib.clone();
        self.end(&mut cib);
        let caused = &actions(&cib, before.now) - &actions(&before.cib, before.now);
        for (task, participle) in ACTIONS {
            let subjects: BTreeSet<&String> =
                caused.iter().filter(|(other, _)| other == task).map(|(_, subject)| subject).collect();
            if !subjects.is_empty() {
                return Err(format!("{} would be {participle}", comma_list(subjects)));
            }
        }
        Ok(View::new(cib, before.now))
    }
}

/// The task of each action that the scheduler wants, with its resource or node. Fence devices may move freely.
fn actions(cib: &Cib, now: i64) -> BTreeSet<(String, String)> {
    let transition = schedule(cib, &Options { now, ..Options::default() }).transition;
    let actions = transition.actions.into_iter().filter_map(|action| match action.resource {
        Some(resource) => (resource.class != "stonith").then_some((action.task, resource.id)),
        None => Some((action.task, action.node?)),
    });
    actions.collect()
}
