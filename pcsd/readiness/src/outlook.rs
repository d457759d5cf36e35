//! Predicts how a cluster would react to a planned change, without any failure.

use crate::baseline::Baseline;
use crate::{Finding, Recovery, Site};
use rhapsody_cib::Cib;
use rhapsody_reports::conditions::Condition;

/// The state that a cluster would reach with a given configuration.
pub struct Outlook {
    /// The CIB with the status after the cluster has settled.
    pub cib: Cib,
    /// The starts and promotions that lead to that status.
    pub recoveries: Vec<Recovery>,
    /// A sentence for each start that the probes expect to fail.
    pub failed_starts: Vec<String>,
}

/// Simulates the cluster until it has settled, starting from the status in `cib`.
pub fn outlook(cib: &Cib, site: &Site) -> Outlook {
    let base = Baseline::new(cib, site);
    let failed_starts = base.describe_failed_starts();
    Outlook { cib: base.cib, recoveries: base.state.events.recoveries, failed_starts }
}

/// The findings of [`check`](crate::check), without the cost of its predictions.
pub fn findings(cib: &Cib, site: &Site) -> Vec<Finding> {
    conditions(cib, site).iter().map(Condition::to_finding).collect()
}

pub fn conditions(cib: &Cib, site: &Site) -> Vec<Condition> {
    crate::findings::all(&Baseline::new(cib, site))
}
