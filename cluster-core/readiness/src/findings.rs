//! Finds problems that no single predicted failure shows. Each submodule covers one topic.

mod addresses;
mod alerts;
mod cluster;
mod evidence;
mod fencing;
mod monitors;
mod nodes;
mod replication;
mod services;

pub use monitors::{is_stopped_replica, stopped_replica};
pub(crate) use services::{is_wanted, should_be_promoted, stopped_service};

use crate::baseline::Baseline;
use crate::marks::ADDRESS_TWICE;
use rhapsody_api::readiness::Finding;

/// The fix for a file that differs between nodes. It does not suggest a copy, because some settings must differ.
pub const FILE_DIFFERS_FIX: &str =
    "compare the nodes' versions, and keep the settings that belong to one node";

/// Builds a finding that does not make the cluster "not ready".
pub fn warning(id: impl Into<String>, text: impl Into<String>, fix: impl Into<String>) -> Finding {
    Finding { id: id.into(), error: false, text: text.into(), fix: Some(fix.into()), acknowledged: None }
}

/// Builds a finding that makes the cluster "not ready", unless it is acknowledged.
pub(crate) fn error(id: impl Into<String>, text: impl Into<String>, fix: impl Into<String>) -> Finding {
    Finding { error: true, ..warning(id, text, fix) }
}

/// The code in a finding's id, which is `CODE` or `CODE@SUBJECT`.
pub fn code(finding: &Finding) -> &str {
    finding.id.split('@').next().unwrap_or_default()
}

/// Whether the finding makes the cluster "not ready". An address on two nodes does. It is no error all the same, because
/// an error would stop the planned work that may remove it.
pub(crate) fn denies_readiness(finding: &Finding) -> bool {
    (finding.error || code(finding) == ADDRESS_TWICE) && finding.acknowledged.is_none()
}

/// Whether the finding is about harm that is being done now, and not about a risk.
pub(crate) fn is_present(finding: &Finding) -> bool {
    let codes =
        ["no-quorum", "no-fence-device", "fencing-blocked", "not-running", "not-promoted", ADDRESS_TWICE];
    codes.contains(&code(finding)) || is_stopped_replica(finding)
}

/// All findings, with errors first. Of several with the same id, the first counts.
pub fn all(base: &Baseline) -> Vec<Finding> {
    let by_topic = [
        cluster::findings(base),
        fencing::findings(base),
        nodes::findings(base),
        base.site.file_findings.clone(),
        evidence::findings(base),
        services::findings(base),
        monitors::findings(base),
        replication::findings(base),
        addresses::findings(base),
        crate::checks::findings(&base.cib, base.site.now),
        crate::leaders::findings(base),
        crate::tested::findings(base),
        alerts::findings(&base.cib),
        base.durations.findings.clone(),
    ];
    let mut findings: Vec<Finding> = Vec::new();
    for mut finding in by_topic.into_iter().flatten() {
        if !findings.iter().any(|earlier| earlier.id == finding.id) {
            let reason = base.acknowledged.get(&finding.id).or(base.acknowledged.get(code(&finding)));
            finding.acknowledged = reason.cloned();
            findings.push(finding);
        }
    }
    findings.sort_by_key(|finding| !finding.error);
    findings
}
