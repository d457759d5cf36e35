//! Adds the comparisons of all spares to the evidence of `cluster check`.

use super::compare::Comparison;
use rhapsody_readiness::{Evidence, Finding, Layout, NodeEvidence, ResourceProblem, proofs};
use std::collections::{BTreeMap, BTreeSet};

/// The most losses that the problem of one service on one spare names.
const LOSSES_NAMED_MAX: usize = 3;
/// The end of the fix of a loss. The evidence has no field that tells those from the results of other probes.
const COMPARED_AGAIN: &str = "'rhapsody cluster check' compares it again";
/// The warnings about differences that often keep a service from starting or from serving its clients.
const DOUBTFUL_DIFFERENCES: [&str; 4] = ["path-missing", "path-extra", "path-access", "path-unwritable"];

/// The (service, node) combinations for which the comparison found no difference.
pub type Alike = BTreeSet<(String, String)>;

pub struct Comparisons {
    /// The results, by node and service.
    pub(super) by_node: BTreeMap<String, BTreeMap<String, Comparison>>,
    /// The nodes that did not respond in one of the steps.
    pub(super) silent: BTreeSet<String>,
}

impl Comparisons {
    /// Records that it is unknown whether a service would start on a spare, if their comparison has found one of the
    /// [`DOUBTFUL_DIFFERENCES`]. An earlier rehearsal on that spare then no longer counts as a proof either.
    ///
    /// A difference is ignored if the administrator has acknowledged it, by its code or by its whole id.
    pub fn add_doubts(&self, acknowledged: &BTreeMap<String, String>, evidence: &mut Evidence) {
        let is_doubtful = |warning: &&Finding| {
            let code = warning.id.split('@').next().unwrap_or_default();
            DOUBTFUL_DIFFERENCES.contains(&code)
                && !acknowledged.contains_key(code)
                && !acknowledged.contains_key(&warning.id)
        };
        for (node, comparisons) in &self.by_node {
            let Some(probed) = evidence.nodes.get_mut(node) else { continue };
            for (id, comparison) in comparisons {
                let Some(warning) = comparison.warnings.iter().find(is_doubtful) else { continue };
                let text = format!("it differs from the active node; correct or acknowledge {}", warning.id);
                probed.resources.entry(id.clone()).or_insert(ResourceProblem::Unknown { text });
                // A proof holds only while the evidence has the same fingerprint under this key.
                evidence.definitions.remove(&proofs::key(id, node));
            }
        }
    }

    /// Adds the losses and warnings to the evidence, in a form that older versions of pcsd understand too. Returns the
    /// spares that have none.
    pub fn add_to(self, layout: &Layout, evidence: &mut Evidence) -> Alike {
        let Comparisons { by_node, mut silent } = self;
        silent.extend(evidence.silent.iter().cloned());
        mark_not_compared(layout, evidence, |spare, active| {
            let node = [spare, active].into_iter().find(|node| silent.contains(*node))?;
            Some(format!("the nodes are not compared, because the pcsd on {node} is older or did not answer"))
        });
        let mut alike = Alike::new();
        for (node, comparisons) in by_node {
            let Some(probed) = evidence.nodes.get_mut(&node) else { continue };
            for (id, comparison) in comparisons {
                if comparison.is_alike() {
                    alike.insert((id.clone(), node.clone()));
                }
                add_comparison(probed, &node, id, comparison);
            }
        }
        alike
    }
}

/// Adds the comparison of one service to the evidence of the spare `node`.
fn add_comparison(probed: &mut NodeEvidence, node: &str, id: String, comparison: Comparison) {
    if comparison.binds_moving_address
        && let Some(ResourceProblem::Invalid { text, .. }) = probed.resources.get(&id)
    {
        let text = format!("its validation fails without the address on which it listens: {text}");
        probed.resources.insert(id.clone(), ResourceProblem::Unknown { text });
    }
    let is_already_missing = matches!(probed.resources.get(&id), Some(ResourceProblem::Missing { .. }));
    if !comparison.losses.is_empty() && !is_already_missing {
        let text = comparison.losses[..comparison.losses.len().min(LOSSES_NAMED_MAX)].join("; ");
        let fix = format!("correct that on {node}; {COMPARED_AGAIN}");
        probed.resources.insert(id, ResourceProblem::Missing { text, fix });
    }
    probed.findings.extend(comparison.warnings);
    // Drop the plain digests of these files, which would also report node-specific settings as differences.
    probed.files.retain(|path, _| !comparison.compared_files.contains(path));
}

/// Removes the losses that the comparisons have added to the evidence.
pub fn remove_losses(evidence: &mut Evidence) {
    let is_loss = |problem: &ResourceProblem| matches!(problem, ResourceProblem::Missing { fix, .. } if fix.ends_with(COMPARED_AGAIN));
    for probed in evidence.nodes.values_mut() {
        probed.resources.retain(|_, problem| !is_loss(problem));
    }
}

/// Records that it is unknown whether a service would start on a spare, because the two nodes were not compared.
///
/// `reason_for` receives the spare and the service's active node, and returns `None` if they were compared. A problem
/// that is already recorded for the service on that spare is kept.
pub fn mark_not_compared(
    layout: &Layout,
    evidence: &mut Evidence,
    reason_for: impl Fn(&str, &str) -> Option<String>,
) {
    for (node, probed) in &mut evidence.nodes {
        for (id, nodes) in layout.active.iter().filter(|(id, _)| !layout.runs_on(id, node)) {
            if let Some(text) = nodes.first().and_then(|active| reason_for(node, active)) {
                probed.resources.entry(id.clone()).or_insert(ResourceProblem::Unknown { text });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_missing_directory_ends_the_proof_unless_it_is_acknowledged() {
        for (acknowledged, is_doubtful) in
            [("other", true), ("path-missing", false), ("path-missing@/a@n2", false)]
        {
            let warnings = vec![rhapsody_readiness::warning("path-missing@/a@n2", "", "")];
            let comparisons = [("svc".to_owned(), Comparison { warnings, ..Comparison::default() })].into();
            let mut evidence = Evidence::default();
            evidence.nodes.insert("n2".to_owned(), Default::default());
            evidence.definitions.insert(proofs::key("svc", "n2"), "fingerprint".to_owned());
            Comparisons { by_node: [("n2".to_owned(), comparisons)].into(), silent: BTreeSet::new() }
                .add_doubts(&[(acknowledged.to_owned(), String::new())].into(), &mut evidence);
            assert_eq!(evidence.nodes["n2"].resources.contains_key("svc"), is_doubtful);
            assert_eq!(evidence.definitions.is_empty(), is_doubtful);
        }
    }

    #[test]
    fn a_spare_is_unknown_if_it_or_the_active_node_is_silent() {
        let unknown_on = |silent: &str| {
            let (mut layout, mut evidence) = (Layout::default(), Evidence::default());
            layout.active.insert("svc".to_owned(), vec!["n1".to_owned()]);
            evidence.nodes.extend(["n1", "n2", "n3"].map(|node| (node.to_owned(), Default::default())));
            Comparisons { by_node: BTreeMap::new(), silent: [silent.to_owned()].into() }
                .add_to(&layout, &mut evidence);
            evidence.nodes.retain(|_, probed| probed.resources.contains_key("svc"));
            evidence.nodes.into_keys().collect::<Vec<_>>()
        };
        assert_eq!(unknown_on("n1"), ["n2", "n3"]);
        assert_eq!(unknown_on("n2"), ["n2"]);
    }
}
