//! Formats problems for the command line.

use super::Problem;
use std::collections::BTreeMap;

/// One fault can hit every resource of a large cluster.
const ALIKE_MAX: usize = 5;
const FOLDED: [&str; 4] = ["RESOURCE_FAILS", "RESOURCE_BLOCKED", "RESOURCE_DOWN", "RESOURCE_UNMANAGED"];

/// A heading for each problem, with its details indented. Unless `is_full`, many alike are only counted.
pub fn lines<'a>(problems: impl IntoIterator<Item = &'a Problem>, is_full: bool) -> Vec<String> {
    let (mut lines, mut counts, mut folded) = (Vec::new(), BTreeMap::new(), 0);
    // Fencing that is off is a choice. The status has it in its summary, and the check as a finding.
    for problem in problems.into_iter().filter(|problem| problem.code != "FENCING_OFF") {
        let count = counts.entry(&problem.code).or_insert(0);
        *count += 1;
        if *count > ALIKE_MAX && !is_full && FOLDED.contains(&problem.code.as_str()) {
            folded += 1;
            continue;
        }
        lines.push(format!("{} [{}]", problem.text, problem.code));
        lines.extend(problem.evidence.iter().map(|line| format!("  seen: {line}")));
        lines.extend(problem.consequences.iter().map(|line| format!("  so:   {line}")));
        // Some warnings end with their own advice.
        if !problem.text.contains("'rhapsody ") {
            lines.push(format!("  next: {}", problem.command));
        }
        lines.extend(problem.advice.iter().map(|line| format!("  then: {line}")));
    }
    if folded > 0 {
        lines.push(format!("--full shows {folded} more."));
    }
    lines
}
