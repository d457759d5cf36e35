//! Adds the status's other conditions, and the check's findings about the present, to the problems.

use super::{Cause, Facts, List};
use crate::tested::Checked;
use crate::text;
use rhapsody_reports::conditions::{Condition, Kind, Trait};

pub(super) fn add(list: &mut List, facts: Facts) {
    if let Some(mut problem) = list.take(|it| it.kind == Kind::NoFenceDevice) {
        problem.advice.extend(list.take(|it| it.kind == Kind::NothingStarts).map(|it| it.text.into()));
        list.add(Cause::NoFenceDevice, problem);
    }
    // The first is a note about the reader. The second is worded again below, without what the list has already.
    list.unused
        .retain(|it| it.kind != Kind::SeenInPart && (it.kind != Kind::NotReady || facts.checked.is_none()));
    for condition in std::mem::take(&mut list.unused) {
        // A health check that fails on several nodes, or whose failure the cluster has recorded, is one problem.
        let is_same_check = |it: &&mut Condition| {
            matches!(it.kind, Kind::CheckFails | Kind::ResourceFails)
                && it.resources.iter().any(|id| id == condition.resource())
        };
        match list.problems.iter_mut().find(is_same_check).filter(|_| condition.kind == Kind::CheckFails) {
            Some(problem) => {
                problem.evidence.push(condition.text);
                problem.root = problem.root.take().or(condition.root);
            }
            None => list.problems.push(condition),
        }
    }
    let Some(checked) = facts.checked else { return };
    for finding in
        checked.conditions.findings.iter().filter(|it| it.has(Trait::Repeated) && it.denies_readiness())
    {
        let mut problem = finding.clone();
        problem.advice.extend(finding.fix.iter().map(|fix| fix.as_sentence("After the repair,")));
        list.problems.push(problem);
    }
    // A single node obviously cannot fail over.
    if facts.status.nodes.len() > 1 && !list.has(Cause::NoQuorum) {
        list.problems.extend(weakness(checked, &list.problems).map(|text| Kind::NotReady.says(text)));
    }
}

/// What the next failure would do, or else a finding that no other problem shows.
fn weakness(checked: &Checked, listed: &[Condition]) -> Option<String> {
    let counts = |it: &&Condition| {
        (it.denies_readiness() || (it.kind == Kind::Unfenceable && it.acknowledged.is_none()))
            && !it.has(Trait::Present)
            && !listed.iter().any(|problem| super::shows(problem, it))
    };
    text::summary(checked).or_else(|| Some(checked.conditions.findings.iter().find(counts)?.text.clone()))
}
