//! The verdict of a check: ready, not proven, or not ready. It follows from a [`Readiness`] alone, so the response of
//! an older pcsd has one too.

use rhapsody_api::readiness::Readiness;

/// The prefix of the `unchecked` line about the power check, which affects only the speed of a failover.
pub(crate) const POWER_CHECK: &str = "the power of ";
/// The prefix of the `unchecked` line about a fence device for which Pacemaker's own monitor replaces a query.
pub(crate) const MONITORED_DEVICE: &str = "the plugs of ";

/// The overall result of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// No unacknowledged loss or error is found, and nothing is unknown.
    Ready,
    /// No loss is predicted, but the prediction assumes something.
    NotProven,
    /// Some failure loses a service, or a finding is an error, and that is not acknowledged.
    NotReady,
}

impl Verdict {
    pub fn of(readiness: &Readiness) -> Verdict {
        match readiness.ready {
            false => Verdict::NotReady,
            true if unknowns(readiness).is_empty() => Verdict::Ready,
            true => Verdict::NotProven,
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
    assumptions.collect::<std::collections::BTreeSet<_>>().into_iter().collect()
}

/// The assumptions and unchecked items that keep a ready cluster from being proven.
pub fn unknowns(readiness: &Readiness) -> Vec<&String> {
    let is_note = |what: &String| what.starts_with(POWER_CHECK) || what.starts_with(MONITORED_DEVICE);
    let unchecked = readiness.unchecked.iter().filter(|what| !is_note(what));
    assumptions(readiness).into_iter().chain(unchecked).collect()
}
