//! The gate that drains, rolling reboots and rehearsals pass before each switchover, reboot and report of success.
//!
//! [`decide`] does no I/O, and takes nothing for granted that was not just observed. [`pass`] makes the observations,
//! and repeats them until the decision is final. A failover never comes here.

pub mod copies;
pub mod handover;
mod passing;
pub mod readiness;
pub mod stability;

pub use handover::Change;
pub use passing::{pass, patience, preview};
pub use readiness::Known;
pub use stability::Watch;

use super::consent::Consent;
use super::records;
use super::runner::Inhibitors;
use super::view::View;
use copies::CopyAtRisk;
use handover::{Comparison, Handover, Need};
use rhapsody_readiness::Site;
use rhapsody_reports::{Message, messages};
use std::time::Duration;

/// What the next step needs. A part that is `None` is not required.
#[derive(Clone, Default)]
pub struct Step {
    /// The change that the step makes. Each replica that it may promote must have its primary's data.
    pub change: Option<Change>,
    /// The problems that the cluster had when the work began. It must have no others.
    pub known: Option<Known>,
    /// The services that must have stayed up.
    pub watch: Option<Watch>,
    /// The node that is drained. The others must be able to do without it.
    pub drained: Option<String>,
    /// The node that is about to be drained or rebooted. No program may block its shutdown, and no mirror may need it.
    pub leaving: Option<String>,
    /// The node that a rolling reboot works on. No administrator may have taken it out.
    pub rebooted: Option<String>,
    pub force: bool,
    pub consent: Consent,
}

/// The state of the cluster at one moment.
pub struct Observed<'a> {
    pub view: &'a View,
    /// For how long the watched services have been running where they are now.
    pub up_for: Duration,
    /// True once the time for a lag or a problem to pass by itself is over.
    pub has_waited: bool,
    /// It is `None` until [`Decision::Ask`], because the nodes are not asked throughout a watch.
    pub answers: Option<Answers>,
}

/// What the nodes have answered.
pub struct Answers {
    pub site: Site,
    pub handovers: Vec<(Handover, Comparison)>,
    pub inhibitors: Inhibitors,
    /// Those on the node that leaves.
    pub copies: Vec<CopyAtRisk>,
}

#[derive(Debug, PartialEq)]
pub enum Decision {
    /// The step may be taken, with these warnings.
    Proceed(Vec<Message>),
    /// The watch is not over.
    Watch,
    /// The decision needs the [`Answers`].
    Ask,
    /// There is an obstacle that may pass by itself.
    Wait(String),
    Refuse(Refusal),
}

/// The reason why a step may not be taken.
#[derive(Debug, PartialEq)]
pub struct Refusal {
    pub reason: String,
    pub kind: Kind,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Kind {
    /// `--force` overrides it.
    Forceable,
    Absolute,
    /// A watched service has not stayed up, so it belongs where it was before.
    ServiceFailed,
}

impl Refusal {
    pub fn absolute(reason: String) -> Refusal {
        Refusal { reason, kind: Kind::Absolute }
    }

    pub fn forceable(reason: String) -> Refusal {
        Refusal { reason, kind: Kind::Forceable }
    }
}

/// An objection that `--force` turns into a warning.
struct Objection {
    reason: String,
    may_pass: bool,
}

pub fn decide(step: &Step, seen: &Observed) -> Decision {
    let view = seen.view;
    if let Some(reason) = step.rebooted.as_ref().and_then(|node| records::claim(&view.cib, node)) {
        return Decision::Refuse(Refusal::absolute(reason));
    }
    let lost_node = step.known.as_ref().and_then(|known| known.lost_node(view, step.drained.as_deref()));
    if let Some(reason) = lost_node.clone().filter(|_| !step.force) {
        return Decision::Refuse(Refusal::forceable(reason));
    }
    // A check that fails open has started without passing, so this counts even if the watch is turned off.
    if let Some(reason) = step.watch.as_ref().and_then(|watch| watch.failing_check(view)) {
        return Decision::Refuse(Refusal { reason, kind: Kind::ServiceFailed });
    }
    if let Some(watch) = step.watch.as_ref().filter(|watch| !watch.time().is_zero()) {
        let is_over = seen.up_for >= watch.time();
        let restless = (!is_over && seen.has_waited).then(|| watch.describe_unrest());
        if let Some(reason) = watch.incident(view).or(restless) {
            return Decision::Refuse(Refusal { reason, kind: Kind::ServiceFailed });
        }
        if !is_over {
            return Decision::Watch;
        }
    }
    let Some(answers) = &seen.answers else { return Decision::Ask };
    if !view.cluster.observed.quorate {
        return Decision::Refuse(Refusal::absolute("this partition has no quorum".to_owned()));
    }
    // A service that would stay down without the node is a matter for the beginning of the drain.
    if let Some(Err(refusal)) =
        step.drained.as_ref().map(|node| readiness::without(view, &answers.site, node))
    {
        return Decision::Refuse(refusal);
    }

    let (mut objections, mut warnings) = examine_handovers(&answers.handovers, step);
    for copy in &answers.copies {
        let reason = copy.reason();
        match copy {
            CopyAtRisk::Unknown(_) if step.force || step.consent.unchecked_replicas => {
                warnings.push(messages::replica_not_compared(reason));
            }
            CopyAtRisk::Unknown(_) => objections.push(Objection {
                reason: format!("{reason}; --accept-unchecked-replicas accepts only that"),
                may_pass: false,
            }),
            _ => objections.push(Objection { reason: reason.to_owned(), may_pass: true }),
        }
    }
    let problem = step.known.as_ref().and_then(|known| known.new_problem(view, &answers.site, step));
    let problem = problem.map(|text| format!("the cluster is less ready than before: {text}"));
    let inhibitor = step.leaving.as_ref().and_then(|node| describe_inhibitors(node, &answers.inhibitors));
    let unstored = rhapsody_status::has_unstored_records(&view.cluster)
        .then(|| "the configuration is not stored; check the disks of /var/lib/rhapsody".to_owned());
    objections.extend(
        [unstored, problem, inhibitor]
            .into_iter()
            .flatten()
            .map(|reason| Objection { reason, may_pass: true }),
    );
    objections.extend(lost_node.map(|reason| Objection { reason, may_pass: false }));

    // Even a forced step waits, so that a replica that is only a little behind loses nothing.
    let is_final = |objection: &&Objection| seen.has_waited || !objection.may_pass;
    if let Some(objection) = objections.iter().find(is_final).filter(|_| !step.force) {
        return Decision::Refuse(Refusal::forceable(objection.reason.clone()));
    }
    if let Some(objection) = objections.iter().find(|objection| !is_final(objection)) {
        return Decision::Wait(objection.reason.clone());
    }
    let overridden = objections.iter().map(|objection| format!("Forced, although {}", objection.reason));
    warnings.extend(overridden.map(messages::service_at_risk));
    Decision::Proceed(warnings)
}

/// Returns the objections to the handovers, and the warnings about those that nothing can be known of.
fn examine_handovers(handovers: &[(Handover, Comparison)], step: &Step) -> (Vec<Objection>, Vec<Message>) {
    let (mut objections, mut warnings) = (Vec::new(), Vec::new());
    for (handover, comparison) in handovers {
        let Some(reason) = handover.describe(comparison) else { continue };
        match comparison {
            Comparison::Behind(_) => objections.push(Objection { reason, may_pass: true }),
            // Without a promotion, nothing depends on the answer.
            _ if handover.need == Need::Spare => {}
            Comparison::Failed(_) if step.force || step.consent.unchecked_replicas => {
                warnings.push(messages::replica_not_compared(&reason));
            }
            // The query is not repeated, because failed logins can lock an account.
            Comparison::Failed(_) => objections.push(Objection {
                reason: format!("{reason}; --accept-unchecked-replicas accepts only that"),
                may_pass: false,
            }),
            Comparison::Gap(_) => objections.push(Objection { reason, may_pass: false }),
            // The warning about the successor says enough.
            _ if handover.need == Need::Fallback => {}
            _ => warnings.push(messages::replica_not_compared(&reason)),
        }
    }
    (objections, warnings)
}

fn describe_inhibitors(node: &str, inhibitors: &Inhibitors) -> Option<String> {
    match inhibitors {
        Ok(programs) => programs.first().map(|program| format!("{program} blocks a shutdown of {node}")),
        Err(reason) => {
            Some(format!("it is not known whether a program blocks a shutdown of {node} ({reason})"))
        }
    }
}
