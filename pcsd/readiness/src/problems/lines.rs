//! Formats problems for the command line.

use super::Urgency;
use rhapsody_reports::conditions::{Condition, Kind, Trait};
use std::collections::BTreeMap;

/// One fault can hit every resource of a large cluster.
const ALIKE_MAX: usize = 5;

/// Whether the problem is printed in the place of this finding, because they are one fault.
pub(crate) fn shows(problem: &Condition, finding: &Condition) -> bool {
    let is_printed = !problem.has(Trait::Harmless) && finding.acknowledged.is_none();
    // Without a DC, the problem does not say what becomes of the resources.
    let is_same =
        problem.kind == finding.kind && (problem.text == finding.text || finding.kind == Kind::NoQuorum);
    is_printed
        && (is_same || problem.evidence.iter().chain(&problem.consequences).any(|line| *line == finding.text))
}

/// Whether a service is down or fails its clients now, so that predictions and scores would only distract.
pub fn is_outage(problems: &[Condition]) -> bool {
    problems.iter().any(|it| match it.kind {
        Kind::CheckFails | Kind::CertificateExpired | Kind::AddressTwice => true,
        // It has the reason of a health check that is failing now.
        Kind::ResourceFails if it.root.is_some() => true,
        _ => it.urgency == Urgency::Critical && !it.down.is_empty(),
    })
}

/// A heading for each problem, with its details indented. Unless `is_full`, many alike are only counted. A problem gets
/// the ids and the fix of the `findings` that it [`shows`].
pub fn lines<'a>(
    problems: impl IntoIterator<Item = &'a Condition>,
    findings: &[Condition],
    is_full: bool,
) -> Vec<String> {
    let (mut lines, mut counts, mut folded) = (Vec::new(), BTreeMap::new(), 0);
    // The status has fencing that is off in its summary, and the check as a finding.
    for problem in problems.into_iter().filter(|problem| !problem.has(Trait::Harmless)) {
        let count = counts.entry(problem.kind).or_insert(0);
        *count += 1;
        if *count > ALIKE_MAX && !is_full && problem.has(Trait::Folded) {
            folded += 1;
            continue;
        }
        let shown: Vec<&Condition> = findings.iter().filter(|finding| shows(problem, finding)).collect();
        let ids: String = shown.iter().map(|finding| format!(" [{}]", finding.id())).collect();
        let label = shown
            .first()
            .map_or("", |finding| if finding.denies_readiness() { "Problem: " } else { "Warning: " });
        lines.push(format!("{label}{} [{}]{ids}", problem.sentence(), problem.status_code()));
        lines.extend(problem.evidence.iter().map(|line| format!("  seen: {line}")));
        let consequences =
            problem.consequences.iter().chain(shown.iter().take(1).flat_map(|it| &it.consequences));
        lines.extend(consequences.map(|line| format!("  so:   {line}")));
        // A sequel is advice enough.
        if problem.sequel.is_none() {
            lines.push(format!("  next: {}", problem.next_command()));
            let fix =
                shown.first().and_then(|finding| finding.fix.as_ref()).filter(|_| problem.advice.is_empty());
            lines.extend(fix.map(|fix| format!("  fix: {fix}")));
        }
        lines.extend(problem.advice.iter().map(|line| format!("  then: {line}")));
    }
    if folded > 0 {
        lines.push(format!("--full shows {folded} more."));
    }
    lines
}
