//! Findings from the results of the probes: their own, expiring certificates, and files that differ between nodes.

use super::{FILE_DIFFERS_FIX, warning};
use crate::baseline::Baseline;
use crate::text::list;
use rhapsody_api::readiness::{CertificateExpiry, Evidence, Finding};
use std::collections::BTreeMap;

/// A certificate gets a warning this many days before it expires.
const CERTIFICATE_NOTICE_DAYS: i64 = 30;
const SECONDS_PER_DAY: i64 = 86_400;
/// The digest that the probes report for a missing file.
const MISSING_FILE_DIGEST: &str = "";

pub fn findings(base: &Baseline) -> Vec<Finding> {
    let Some(evidence) = &base.site.evidence else { return Vec::new() };
    let mut findings = evidence.findings.clone();
    for (node, probed) in &evidence.nodes {
        findings.extend(probed.findings.iter().cloned());
        for certificate in &probed.certificates {
            findings.extend(expiring_certificate(certificate, node, base.site.now));
        }
    }
    findings.extend(differing_files(evidence));
    findings
}

fn expiring_certificate(certificate: &CertificateExpiry, node: &str, now: i64) -> Option<Finding> {
    let (name, left_s) = (&certificate.name, certificate.expires_at.saturating_sub(now));
    if left_s >= CERTIFICATE_NOTICE_DAYS * SECONDS_PER_DAY {
        return None;
    }
    let expiry = if left_s > 0 {
        format!("expires in {} days", left_s / SECONDS_PER_DAY)
    } else {
        "has expired".to_owned()
    };
    // The only other certificate is the one for the witness.
    let fix = if name == "pcsd" {
        "rhapsody pcsd certkey CERTIFICATE KEY --force"
    } else {
        "add the quorum device again"
    };
    Some(warning(
        format!("{name}-certificate@{node}"),
        format!("The {name} certificate of {node} {expiry}"),
        fix,
    ))
}

fn differing_files(evidence: &Evidence) -> Vec<Finding> {
    // For each path, the nodes by the digest of their copy.
    let mut files: BTreeMap<&str, BTreeMap<&str, Vec<&String>>> = BTreeMap::new();
    for (node, probed) in &evidence.nodes {
        for (path, digest) in &probed.files {
            files.entry(path).or_default().entry(digest).or_default().push(node);
        }
    }
    let mut findings = Vec::new();
    for (path, versions) in files.into_iter().filter(|(_, versions)| versions.len() > 1) {
        let text = match versions.get(MISSING_FILE_DIGEST) {
            Some(nodes) => format!("{path} is missing on {}", list(nodes)),
            None => {
                let sides: Vec<String> = versions.values().map(list).collect();
                format!("{path} differs between {}", sides.join(" and "))
            }
        };
        findings.push(warning(format!("file-differs@{path}"), text, FILE_DIFFERS_FIX));
    }
    findings
}
