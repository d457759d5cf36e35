//! Explains why the cluster does not try to recover a service, or why the start that it plans never happens.

use super::{Diagnosis, FENCING_CODE, Loss};
use crate::text::quote;
use rhapsody_api::readiness::LossCause;
use rhapsody_cib::Role;
use rhapsody_scheduler::Cluster;
use rhapsody_scheduler::config::{OnFail, ResourceIdx};
use rhapsody_scheduler::explain::Reasons;
use rhapsody_scheduler::observe::without_instance;

impl Loss<'_> {
    /// The reason why the cluster does not try to recover the primitive at all.
    pub(super) fn why_not_recovered(&self, primitive: ResourceIdx) -> Option<Diagnosis> {
        if let Some(diagnosis) = self.why_unmanaged(primitive) {
            return Some(diagnosis);
        }
        let (config, state) = (&self.cluster.config, &self.cluster.observed[primitive]);
        let id = self.id;
        if config.settings.fencing && !config.can_fence() {
            let text = "fencing is enabled and there is no fence device, so nothing is recovered";
            Some(Diagnosis::new(FENCING_CODE, text, "rhapsody stonith create ID AGENT"))
        } else if let Some(policy) = self.preventing_on_fail(primitive) {
            let fix = format!("change on-fail of its monitor, which 'rhapsody resource config {id}' shows");
            Some(Diagnosis::new("on-fail", format!("on-fail={policy} keeps it from being recovered"), fix))
        } else if state.frozen {
            let text = "it is frozen, because a ticket that it needs is not granted";
            Some(Diagnosis::new("ticket", text, "rhapsody booth ticket grant TICKET"))
        } else if state.blocked {
            Some(Diagnosis::new("blocked", "it is blocked", format!("rhapsody resource why {id}")))
        } else {
            None
        }
    }

    /// The setting of the cluster, the resource or its node that makes the cluster leave the primitive alone.
    fn why_unmanaged(&self, primitive: ResourceIdx) -> Option<Diagnosis> {
        let Cluster { config, observed, .. } = self.cluster;
        let top = self.top_level_id(primitive);
        if config.settings.maintenance {
            let fix = "rhapsody property set maintenance-mode=false";
            Some(Diagnosis::new("maintenance", "the cluster is in maintenance mode", fix))
        } else if config[primitive].maintenance {
            let fix = format!("rhapsody resource meta {top} maintenance=");
            Some(Diagnosis::new("maintenance", "it is in maintenance", fix))
        } else if !config[primitive].managed {
            Some(Diagnosis::new("unmanaged", "it is unmanaged", format!("rhapsody resource manage {top}")))
        } else {
            let node = observed[primitive].active.iter().copied().find(|&node| observed[node].maintenance)?;
            let name = &config[node].name;
            let fix = format!("rhapsody node unmaintenance {}", quote(name));
            Some(Diagnosis::new("maintenance", format!("{name} is in maintenance"), fix))
        }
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
    pub(super) fn why_blocked(&self, reasons: &Reasons) -> Option<LossCause> {
        let (id, node) = (self.id, reasons.assigned.as_deref()?);
        if self.state.events.has_failed_start(id, node)
            && !self.cluster.config.settings.start_failure_is_fatal
        {
            let text = "its start is tried there for ever: start-failure-is-fatal is false, without a \
                        migration-threshold";
            let fix = format!("rhapsody resource meta {id} migration-threshold=3");
            return Some(Diagnosis::new("failures", text, fix).about(id, Some(node)));
        }
        let change = reasons.change.as_ref().filter(|change| change.is_blocked || change.to.is_none())?;
        Some(diagnose_blocked_change(id, change.reason.as_deref()?).about(id, None))
    }
}

/// Rewords the scheduler's reason for a blocked change. That is only available as the text of the transition summary,
/// such as `unrunnable db start` or `colocation with db`.
fn diagnose_blocked_change(id: &str, reason: &str) -> Diagnosis {
    let words: Vec<&str> = reason.split(' ').collect();
    let (text, blocker) = match words[..] {
        ["unrunnable" | "required", other, _] => {
            (format!("it is ordered after {other}, which cannot run"), other)
        }
        ["colocation", "with", other] => (format!("it is colocated with {other}, which cannot start"), other),
        _ => (format!("its start is blocked: {reason}"), id),
    };
    Diagnosis::new("order", text, format!("rhapsody constraint ref {}", without_instance(blocker)))
}
