//! Formats predictions as text, for all front ends.

use crate::verdict::{assumptions, unknowns};
use rhapsody_api::readiness::{FailureKind, Finding, LossCause, PredictedFailure, Readiness, Recovery};

/// A list names about this many items, and counts the rest.
const NAMED_MAX: usize = 5;
/// A sentence about a new loss gives at most this many causes.
const CAUSES_MAX: usize = 3;
/// A longer title gets a line of its own.
const TITLE_WIDTH_MAX: usize = 28;

/// Joins names with commas, and shortens a long list to "a, b, c and 4 more".
pub(crate) fn list<T: ToString>(names: impl IntoIterator<Item = T>) -> String {
    let names: Vec<String> = names.into_iter().map(|name| name.to_string()).collect();
    match names.len().checked_sub(NAMED_MAX) {
        Some(more @ 2..) => format!("{} and {more} more", names[..NAMED_MAX].join(", ")),
        _ => names.join(", "),
    }
}

/// Quotes a word for a shell.
pub(crate) fn quote(word: &str) -> String {
    // Only a NUL cannot be quoted, and XML has none.
    shlex::try_quote(word).unwrap_or_default().into_owned()
}

/// The lost services that count against readiness.
pub fn unacknowledged(failure: &PredictedFailure) -> Vec<&String> {
    failure.lost.iter().filter(|id| !failure.acknowledged.contains_key(*id)).collect()
}

fn stay_down(ids: &[&String]) -> String {
    format!("{} {} down", list(ids), if ids.len() == 1 { "stays" } else { "stay" })
}

/// The text of a cause, prefixed with its node if it has one.
pub fn cause(cause: &LossCause) -> String {
    cause.node.as_ref().map_or_else(|| cause.text.clone(), |node| format!("{node}: {}", cause.text))
}

/// Formats a recovery time, which includes the detection of the failure.
fn approximate_time(ms: u64) -> String {
    match ms {
        0..1000 => "in under a second".to_owned(),
        _ => format!("in about {} s", ms.saturating_add(500) / 1000),
    }
}

/// One line for each combination of action and node.
fn recoveries(recoveries: &[Recovery]) -> Vec<String> {
    let mut groups: Vec<(&Recovery, Vec<&str>, u64)> = Vec::new();
    for recovery in recoveries {
        match groups
            .iter_mut()
            .find(|(first, ..)| (&first.node, &first.action) == (&recovery.node, &recovery.action))
        {
            Some((_, ids, ms)) => {
                ids.push(&recovery.resource);
                *ms = recovery.after_ms.max(*ms);
            }
            None => groups.push((recovery, vec![recovery.resource.as_str()], recovery.after_ms)),
        }
    }
    let line = |(first, ids, ms): (&Recovery, Vec<&str>, u64)| {
        let verb = match (first.action.as_str(), ids.len()) {
            ("promote", 1) => "is promoted".to_owned(),
            ("promote", _) => "are promoted".to_owned(),
            (action, 1) => format!("{action}s"),
            (action, _) => action.to_owned(),
        };
        format!("{} {verb} on {}, {}", list(ids), first.node, approximate_time(ms))
    };
    groups.into_iter().map(line).collect()
}

/// The outcome of a failure, with a line for each lost service, cause, fix and recovery.
pub fn outcome(failure: &PredictedFailure) -> Vec<String> {
    let mut lines = Vec::new();
    let explain = |lines: &mut Vec<String>, resource: Option<&String>| {
        let mut causes = failure.causes.iter().filter(|cause| cause.resource.as_ref() == resource).peekable();
        while let Some(current) = causes.next() {
            lines.push(cause(current));
            if causes.peek().is_none_or(|next| next.fix != current.fix) {
                lines.extend(current.fix.iter().map(|fix| format!("fix: {fix}")));
            }
        }
    };
    let has_own_causes =
        |id: &&String| failure.causes.iter().any(|cause| cause.resource.as_ref() == Some(*id));
    let (explained, others): (Vec<&String>, Vec<&String>) =
        unacknowledged(failure).into_iter().partition(has_own_causes);
    let has_common_causes = failure.causes.iter().any(|cause| cause.resource.is_none());
    if has_common_causes && explained.len() + others.len() > 0 {
        lines.push(stay_down(&unacknowledged(failure)));
        explain(&mut lines, None);
    }
    for id in explained {
        lines.push(if has_common_causes { format!("also for {id}:") } else { stay_down(&[id]) });
        explain(&mut lines, Some(id));
    }
    if !has_common_causes && !others.is_empty() {
        lines.push(stay_down(&others));
    }
    lines.extend(
        failure.acknowledged.iter().map(|(id, reason)| format!("{id} stays down (acknowledged: {reason})")),
    );
    lines.extend(recoveries(&failure.recoveries));
    if lines.is_empty() {
        let shrunk: Vec<&String> = failure.placement.keys().collect();
        lines.push(match shrunk.len() {
            0 => "no service is affected".to_owned(),
            1 => format!("{} keeps running on the other nodes", list(shrunk)),
            _ => format!("{} keep running on the other nodes", list(shrunk)),
        });
    }
    lines.extend(failure.notes.iter().cloned());
    lines
}

/// The node whose failure has the same outcome as the loss of this link.
pub fn same_as<'a>(readiness: &'a Readiness, failure: &PredictedFailure) -> Option<&'a PredictedFailure> {
    let nodes = readiness.failures.iter().filter(|other| other.kind == FailureKind::Node);
    let is_same = |other: &&PredictedFailure| {
        (&other.down, &other.lost, &other.acknowledged)
            == (&failure.down, &failure.lost, &failure.acknowledged)
    };
    nodes.filter(|_| failure.kind == FailureKind::Link && !failure.down.is_empty()).find(is_same)
}

fn finding(finding: &Finding) -> Vec<String> {
    let Finding { id, text, .. } = finding;
    match &finding.acknowledged {
        Some(reason) => vec![format!("Acknowledged: {text} ({reason})")],
        None => {
            let first = format!("{}: {text} [{id}]", if finding.error { "Problem" } else { "Warning" });
            [first].into_iter().chain(finding.fix.iter().map(|fix| format!("  fix: {fix}"))).collect()
        }
    }
}

/// The output of `cluster check`: the failures of nodes, and other failures only if they lose a service or have a note.
pub fn report(readiness: &Readiness) -> Vec<String> {
    let is_notable = |failure: &&PredictedFailure| {
        let is_harmless = failure.lost.is_empty() && failure.notes.is_empty();
        failure.kind == FailureKind::Node
            || readiness.failures.len() == 1
            || !(is_harmless || same_as(readiness, failure).is_some())
    };
    report_of(readiness, &readiness.failures.iter().filter(is_notable).collect::<Vec<_>>())
}

/// The output of `cluster check --full`.
pub fn full_report(readiness: &Readiness) -> Vec<String> {
    report_of(readiness, &readiness.failures.iter().collect::<Vec<_>>())
}

/// The lines that list the predictions' assumptions, and how to verify them.
pub fn assumed(readiness: &Readiness) -> Vec<String> {
    let mut lines: Vec<String> =
        assumptions(readiness).iter().map(|what| format!("Unknown: {what}")).collect();
    if !lines.is_empty() {
        lines.push("  to find out: run 'rhapsody cluster rehearse' at a quiet time".to_owned());
    }
    lines
}

fn report_of(readiness: &Readiness, failures: &[&PredictedFailure]) -> Vec<String> {
    let widths = failures.iter().map(|failure| failure.title.chars().count());
    let width = widths.filter(|width| *width <= TITLE_WIDTH_MAX).max().unwrap_or(0);
    let mut lines = Vec::new();
    for failure in failures {
        let mut title = failure.title.as_str();
        if title.chars().count() > width {
            lines.push(std::mem::take(&mut title).to_owned());
        }
        let outcome = same_as(readiness, failure)
            .map_or_else(|| outcome(failure), |node| vec![format!("as if {} fails", node.name)]);
        for line in outcome {
            lines.push(format!("{:width$}   {line}", std::mem::take(&mut title)));
        }
    }
    match readiness.failures.len() - failures.len() {
        0 => {}
        1 => lines.push("1 more failure loses nothing else; --full shows it.".to_owned()),
        count => lines.push(format!("{count} more failures lose nothing else; --full shows them.")),
    }
    let findings = readiness.findings.iter().flat_map(finding).chain(assumed(readiness));
    let remarks: Vec<String> =
        findings.chain(readiness.unchecked.iter().map(|what| format!("Not checked: {what}"))).collect();
    for section in [remarks, vec![verdict(readiness)]].into_iter().filter(|section| !section.is_empty()) {
        lines.extend((!lines.is_empty()).then(String::new));
        lines.extend(section);
    }
    lines
}

/// The failures that lose a service, except link failures that have the same outcome as a node's failure.
pub fn fatal(readiness: &Readiness) -> impl Iterator<Item = &PredictedFailure> {
    readiness
        .failures
        .iter()
        .filter(|failure| !unacknowledged(failure).is_empty() && same_as(readiness, failure).is_none())
}

/// The last line of a report, which begins with "Ready", "Not proven" or "Not ready".
pub fn verdict(readiness: &Readiness) -> String {
    let mut errors =
        readiness.findings.iter().filter(|finding| finding.error && finding.acknowledged.is_none());
    match summary(readiness).or_else(|| errors.next().map(|finding| finding.text.clone())) {
        Some(why) => format!("Not ready. {why}."),
        None if !unknowns(readiness).is_empty() => match unknowns(readiness).len() {
            1 => "Not proven. No loss is predicted, but 1 thing is unknown.".to_owned(),
            count => format!("Not proven. No loss is predicted, but {count} things are unknown."),
        },
        None if readiness.failures.iter().any(|failure| !failure.lost.is_empty()) => {
            "Ready, but for the acknowledged losses.".to_owned()
        }
        None => "Ready. No service would be lost.".to_owned(),
    }
}

/// One sentence about the failures that lose a service, if there are any.
pub fn summary(readiness: &Readiness) -> Option<String> {
    let mut fatal = fatal(readiness);
    let first = fatal.next()?;
    let more = match fatal.count() {
        0 => String::new(),
        1 => "; 1 more failure loses a service".to_owned(),
        count => format!("; {count} more failures lose a service"),
    };
    Some(format!("{}, {}{more}", first.title, stay_down(&unacknowledged(first))))
}

/// One sentence for each failure that loses services in `after` which it does not lose in `before`.
pub fn new_losses(before: &Readiness, after: &Readiness) -> Vec<String> {
    let sentence = |failure: &PredictedFailure| {
        let old = before.failures.iter().find(|old| (old.kind, &old.name) == (failure.kind, &failure.name));
        let mut lost = unacknowledged(failure);
        lost.retain(|id| !old.is_some_and(|old| old.lost.contains(id)));
        let concerns_new_loss =
            |candidate: &&LossCause| candidate.resource.as_ref().is_none_or(|id| lost.contains(&id));
        let mut why: Vec<String> =
            failure.causes.iter().filter(concerns_new_loss).take(CAUSES_MAX).map(cause).collect();
        why.dedup();
        let why = if why.is_empty() { String::new() } else { format!(" ({})", why.join("; ")) };
        (!lost.is_empty()).then(|| format!("{}, {}{why}", failure.title, stay_down(&lost)))
    };
    fatal(after).filter_map(sentence).collect()
}
