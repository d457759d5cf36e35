//! The rule by which a service is proven on a spare: it has run there, and nothing speaks against that now.

use super::compare::Comparison;
use super::runs::Proof;
use super::usage::Usage;
use crate::commands::readiness::addresses;
use rhapsody_readiness::{Finding, NodeEvidence, Standing, marks};
use std::collections::BTreeMap;

/// The results for one service on one spare.
pub struct Spare<'a> {
    pub id: &'a str,
    pub node: &'a str,
    pub has_process: bool,
    pub probed: &'a NodeEvidence,
    pub comparison: &'a Comparison,
}

pub fn not_compared(node: &str) -> String {
    format!("the pcsd on {node} is older or did not answer; run 'rhapsody cluster check' when it does")
}

/// Returns `None` if nothing is known either way.
pub fn decide(spare: &Spare, usage: &Usage, acknowledged: &BTreeMap<String, String>) -> Option<Standing> {
    let Spare { id, node, comparison, .. } = *spare;
    let Some(proof) = comparison.proof.as_ref().filter(|_| usage.inputs.is_some()) else {
        // Without a process, the comparison of an older pcsd is evidence enough.
        return spare
            .has_process
            .then(|| Err(not_compared(if usage.inputs.is_some() { node } else { &usage.node })));
    };
    let counts = |finding: &&Finding| {
        let code = finding.id.split('@').next().unwrap_or_default();
        !acknowledged.contains_key(code) && !acknowledged.contains_key(&finding.id)
    };
    let lasting = comparison.warnings.iter().filter(|warning| comparison.lasting.contains(&warning.id));
    let of_node = [
        marks::replica_unknown_id(id, node),
        marks::needs_replica_id(id, node),
        addresses::twice_id(id, node),
    ];
    let of_node = spare.probed.findings.iter().filter(|finding| of_node.contains(&finding.id));
    if let Some(finding) = usage.doubts.iter().chain(lasting).chain(of_node).find(counts) {
        return Some(Err(format!("{} [{}]; run its fix, or acknowledge it", marks::SEE_WARNING, finding.id)));
    }
    let is_difference = |it: &&Finding| it.id.contains("-differs@") || it.id.starts_with("path-");
    let difference = comparison.warnings.iter().filter(counts).find(is_difference);
    match (proof, difference) {
        (Proof::Holds { at, is_dated: false, .. }, _) | (Proof::Holds { at, .. }, None) => Some(Ok(*at)),
        (Proof::Failed(description), _) => {
            Some(Err(format!("{description}; run 'rhapsody cluster rehearse' after the repair")))
        }
        (Proof::Ended(reason), _) if spare.has_process => Some(Err(reason.clone())),
        _ if spare.has_process && comparison.was_too_short => Some(Err(marks::TOO_SHORT.to_owned())),
        (_, Some(warning)) => Some(Err(format!("it has not run there with the difference [{}]", warning.id))),
        (_, None) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_readiness::warning;

    const HOLDS: Proof = Proof::Holds { at: 7, refutes_validation: false, is_dated: false };

    fn standing(comparison: &Comparison, usage: &Usage, acknowledged: &str) -> Option<Standing> {
        let spare =
            Spare { id: "svc", node: "n2", has_process: true, probed: &NodeEvidence::default(), comparison };
        decide(&spare, usage, &[(acknowledged.to_owned(), String::new())].into())
    }

    fn usage() -> Usage {
        Usage { node: "n1".to_owned(), inputs: Some(BTreeMap::new()), ..Usage::default() }
    }

    #[test]
    fn a_run_outweighs_a_difference_unless_that_is_lasting_and_not_acknowledged() {
        let warnings = vec![warning("path-missing@/a@n2", "", "")];
        let mut comparison = Comparison { warnings, proof: Some(Proof::Never), ..Comparison::default() };
        assert!(standing(&comparison, &usage(), "").unwrap().is_err());
        comparison.proof = Some(Proof::Holds { at: 7, refutes_validation: false, is_dated: true });
        assert!(standing(&comparison, &usage(), "").unwrap().is_err());
        comparison.proof = Some(HOLDS);
        assert_eq!(standing(&comparison, &usage(), ""), Some(Ok(7)));
        comparison.lasting.insert("path-missing@/a@n2".to_owned());
        for (acknowledged, is_proven) in
            [("other", false), ("path-missing", true), ("path-missing@/a@n2", true)]
        {
            assert_eq!(standing(&comparison, &usage(), acknowledged).unwrap().is_ok(), is_proven);
        }
    }

    #[test]
    fn no_run_counts_if_the_active_node_has_a_doubt_or_cannot_tell() {
        let comparison = Comparison { proof: Some(HOLDS), ..Comparison::default() };
        let changed = Usage { doubts: vec![warning("changed-since-start@svc", "", "")], ..usage() };
        assert!(standing(&comparison, &changed, "").unwrap().unwrap_err().contains("changed-since-start"));
        let older = Usage { inputs: None, ..usage() };
        assert!(standing(&comparison, &older, "").unwrap().unwrap_err().contains("pcsd on n1 is older"));
    }
}
