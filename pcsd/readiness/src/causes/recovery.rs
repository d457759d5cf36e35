//! Explains why the cluster does not try to recover a service, or why the start that it plans never happens.

use super::{Loss, after_work, why};
use rhapsody_cib::Role;
use rhapsody_reports::conditions::{Advice, Condition, Kind, quote};
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{OnFail, ResourceIdx};
use rhapsody_scheduler::explain::Reasons;
use rhapsody_scheduler::observe::without_instance;

impl Loss<'_> {
    /// The reason why the cluster does not try to recover the primitive at all.
    pub(super) fn why_not_recovered(&self, primitive: ResourceIdx) -> Option<Condition> {
        if let Some(diagnosis) = self.why_unmanaged(primitive) {
            return Some(diagnosis);
        }
        let (config, state) = (&self.cluster.config, &self.cluster.observed[primitive]);
        let id = self.id;
        if config.settings.fencing && !config.can_fence() {
            let text = "fencing is enabled and there is no fence device, so nothing is recovered";
            Some(Kind::CannotFence.says(text).fix(Advice::bare("rhapsody stonith create ID AGENT")))
        } else if let Some(policy) = self.preventing_on_fail(primitive) {
            let text = format!("on-fail={policy} keeps it from being recovered");
            let fix = Advice::after(
                "change on-fail of its monitor, which",
                format!("rhapsody resource config {id}"),
            );
            Some(Kind::OnFail.says(text).fix(fix.end(" shows")))
        } else if state.frozen {
            let text = "it is frozen, because a ticket that it needs is not granted";
            Some(Kind::Ticket.says(text).fix(Advice::bare("rhapsody booth ticket grant TICKET")))
        } else {
            state.blocked.then(|| Kind::Blocked.says("it is blocked").fix(why(id)))
        }
    }

    /// The setting of the cluster, the resource or its node that makes the cluster leave the primitive alone.
    fn why_unmanaged(&self, primitive: ResourceIdx) -> Option<Condition> {
        let Cluster { config, observed, .. } = self.cluster;
        let top = self.top_level_id(primitive);
        let (cause, line) = if config.settings.maintenance {
            let line = "rhapsody property set maintenance-mode=false";
            (Kind::InMaintenance.says("the cluster is in maintenance mode"), line.to_owned())
        } else if config[primitive].maintenance {
            let line = format!("rhapsody resource meta {top} maintenance=");
            (Kind::InMaintenance.says("it is in maintenance"), line)
        } else if !config[primitive].managed {
            (Kind::Unmanaged.says("it is unmanaged"), format!("rhapsody resource manage {top}"))
        } else {
            let node = observed[primitive].active.iter().copied().find(|&node| observed[node].maintenance)?;
            let name = &config[node].name;
            let line = format!("rhapsody node unmaintenance {}", quote(name));
            (Kind::InMaintenance.says(format!("{name} is in maintenance")), line)
        };
        Some(cause.fix(after_work(line)))
    }

    /// The value of `on-fail` that has prevented the recovery, if one has.
    fn preventing_on_fail(&self, primitive: ResourceIdx) -> Option<&'static str> {
        let state = &self.cluster.observed[primitive];
        if state.failure_ignored && self.broken.resources.iter().any(|broken| broken.resource == self.id) {
            Some("ignore")
        } else if state.on_fail == Some(OnFail::Block) {
            Some("block")
        } else if state.role_limit == Some(Role::Stopped) {
            Some("stop")
        } else {
            None
        }
    }

    /// The cause if an instance is assigned to a node but does not start there.
    pub(super) fn why_blocked(&self, reasons: &Reasons) -> Option<Condition> {
        let (id, node) = (self.id, reasons.assigned.as_deref()?);
        if self.state.events.has_failed_start(id, node)
            && !self.cluster.config.settings.start_failure_is_fatal
        {
            let text = "its start is tried there for ever: start-failure-is-fatal is false, without a \
                        migration-threshold";
            let fix = format!("rhapsody resource meta {id} migration-threshold=3");
            return Some(Kind::Failures.says(text).on(node).fix(Advice::bare(fix)));
        }
        let change = reasons.change.as_ref().filter(|change| change.is_blocked || change.to.is_none())?;
        Some(diagnose_blocked_change(id, change.reason.as_deref()?))
    }
}

/// Rewords the scheduler's reason for a blocked change. That is only available as the text of the transition summary,
/// such as `unrunnable db start` or `colocation with db`.
fn diagnose_blocked_change(id: &str, reason: &str) -> Condition {
    let words: Vec<&str> = reason.split(' ').collect();
    let (text, blocker) = match words[..] {
        ["unrunnable" | "required", other, _] => {
            (format!("it is ordered after {other}, which cannot run"), other)
        }
        ["colocation", "with", other] => (format!("it is colocated with {other}, which cannot start"), other),
        _ => (format!("its start is blocked: {reason}"), id),
    };
    Kind::Order.says(text).fix(Advice::bare(format!("rhapsody constraint ref {}", without_instance(blocker))))
}
