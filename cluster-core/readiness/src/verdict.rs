//! The verdict of a check: ready, not proven, or not ready. It follows from a [`Readiness`] alone, so the response of
//! an older pcsd has one too.

use crate::{findings, is_stopped_replica, marks};
use rhapsody_api::readiness::Readiness;
use std::collections::BTreeSet;

/// The prefix of the `unchecked` line about the power check, which affects only the speed of a failover.
pub(crate) const POWER_CHECK_PREFIX: &str = "the power of ";
/// The prefix of the `unchecked` line about a fence device for which Pacemaker's own monitor replaces a query.
pub(crate) const MONITORED_DEVICE_PREFIX: &str = "the plugs of ";

/// The reason for a spare about which nothing else is known. That is the normal state of a new cluster.
pub(crate) const NOT_RUN: &str = "it has not run there yet";

/// Words the assumption that a service can start on a node. The API has it only as text.
pub(crate) fn assumption(id: &str, node: &str, reason: &str) -> String {
    format!("whether {id} can start on {node}: {reason}")
}

/// The service, the node and the reason of an [`assumption`].
pub(crate) fn parse_assumption(text: &str) -> Option<(&str, &str, &str)> {
    let (id, rest) = text.strip_prefix("whether ")?.split_once(" can start on ")?;
    let (node, reason) = rest.split_once(": ")?;
    Some((id, node, reason))
}

/// The overall result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// No unacknowledged loss or error is found, and each service has run where it would be recovered.
    Ready,
    /// No loss is predicted, but the prediction assumes something.
    NotProven,
    /// Some failure loses a service, or a finding is an error, and that is not acknowledged.
    NotReady,
}

impl Verdict {
    /// Derives the verdict from the result of a check.
    pub fn of(readiness: &Readiness) -> Verdict {
        if !readiness.ready {
            Verdict::NotReady
        } else if unknowns(readiness).is_empty() {
            Verdict::Ready
        } else {
            Verdict::NotProven
        }
    }

    /// The verdict's name in JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            Verdict::Ready => "ready",
            Verdict::NotProven => "not_proven",
            Verdict::NotReady => "not_ready",
        }
    }
}

/// The predictions' assumptions about services, without duplicates.
pub fn assumptions(readiness: &Readiness) -> Vec<&String> {
    let assumptions = readiness.failures.iter().flat_map(|failure| &failure.unknown);
    assumptions.collect::<BTreeSet<_>>().into_iter().collect()
}

/// The assumptions, unchecked items, doubtful replicas and failed tests that keep a ready cluster from being proven.
pub fn unknowns(readiness: &Readiness) -> Vec<&String> {
    let unchecked = readiness.unchecked.iter().filter(|line| !is_informational(line));
    // The predictions recover such a service all the same.
    let doubts = readiness
        .findings
        .iter()
        .filter(|finding| {
            is_stopped_replica(finding)
                || [marks::REPLICA_GAP, crate::leaders::OUTSIDE_LEADER].contains(&findings::code(finding))
                || marks::FAILED_TESTS.contains(&findings::code(finding))
        })
        .filter(|finding| finding.acknowledged.is_none());
    assumptions(readiness).into_iter().chain(unchecked).chain(doubts.map(|finding| &finding.text)).collect()
}

/// Whether an `unchecked` line leaves the verdict as it is. The API has these lines only as text.
fn is_informational(line: &str) -> bool {
    line.starts_with(POWER_CHECK_PREFIX) || line.starts_with(MONITORED_DEVICE_PREFIX)
}
