//! Turns the status's warnings, and the check's findings about the present, into problems.

use super::{Cause, Facts, List, Problem, Urgency, advice_from_fix, problem};
use crate::findings::{code, denies_readiness, is_present};
use crate::marks::ADDRESS_TWICE;
use crate::tested::Checked;
use crate::{Finding, is_stopped_replica, text};
use rhapsody_status::Warning;

pub(super) fn add(list: &mut List, facts: Facts) {
    if let Some(warning) = list.take_warning(|warning| warning.code == "NO_STONITH") {
        let mut problem = convert(warning);
        problem.advice.extend(list.take_warning(|it| it.code == "NOTHING_STARTS").map(|it| it.text.clone()));
        list.add(Cause::NoFenceDevice, problem);
    }
    // The first is a note about the reader. The second is worded again below, without what the list has already.
    list.unused.retain(|it| it.code != "SEEN_IN_PART" && (it.code != "NOT_READY" || facts.checked.is_none()));
    list.problems.extend(list.unused.drain(..).map(convert));
    if let Some(checked) = facts.checked {
        list.problems
            .extend(checked.findings.iter().filter(|it| denies_readiness(it)).filter_map(of_finding));
        // A single node obviously cannot fail over.
        if facts.status.nodes.len() > 1 && !list.has(Cause::NoQuorum) {
            let text = weakness(checked, &list.problems);
            list.problems.extend(text.map(|text| problem("NOT_READY", text, "cluster check")));
        }
    }
}

pub(super) fn convert(warning: &Warning) -> Problem {
    let explain = format!("explain {}", warning.code);
    let (words, advice) = match warning.code {
        "LINK_DOWN" | "LINK_LOSSY" | "CANNOT_JOIN" => ("status links", None),
        "NAME_UNRESOLVED" => {
            ("status links", Some("Repair the name server, or list all nodes in /etc/hosts on each node"))
        }
        "NAME_RESOLVES_ELSEWHERE" => (
            "status links",
            Some(
                "Correct the name in DNS or /etc/hosts. If the node is to move, stop and start the cluster on it",
            ),
        ),
        "FILE_DAMAGED" | "CHANGE_NOT_STORED" | "CHECK_FAILS" | "NOT_READY" => ("cluster check", None),
        "QDEVICE_NO_VOTE" | "QDEVICE_DISK_FAILING" => ("quorum device status", None),
        "FENCING_REPEATS" => ("stonith history", None),
        "FENCING_OFF" => (
            "stonith config",
            Some(
                "Once all nodes are online, and each has a tested fence device, run \
                 'rhapsody property set stonith-enabled=true'",
            ),
        ),
        _ => (explain.as_str(), None),
    };
    let mut problem = problem(warning.code, &warning.text, words);
    problem.advice.extend(advice.map(str::to_owned));
    if ["NO_STONITH", "FENCING_REPEATS", "CANNOT_JOIN"].contains(&warning.code) {
        problem.severity = Urgency::Critical;
    }
    problem
}

fn of_finding(finding: &Finding) -> Option<Problem> {
    let code = match code(finding) {
        ADDRESS_TWICE => "ADDRESS_TWICE",
        _ if is_stopped_replica(finding) => "REPLICA_STOPPED",
        _ => return None,
    };
    // The finding is as old as the last probes, which the check repeats.
    let mut problem = problem(code, &finding.text, "cluster check");
    let mut subjects = finding.id.splitn(3, '@').skip(1).map(str::to_owned);
    problem.severity = Urgency::Critical;
    problem.resources.extend(subjects.next());
    problem.nodes.extend(subjects.next());
    problem.advice.extend(finding.fix.iter().map(|fix| advice_from_fix("After the repair,", fix)));
    Some(problem)
}

/// What the next failure would do, or else a finding that no other problem shows.
fn weakness(checked: &Checked, listed: &[Problem]) -> Option<String> {
    let counts = |it: &&Finding| {
        (denies_readiness(it) || (code(it) == "unfenceable" && it.acknowledged.is_none()))
            && !is_present(it)
            && listed.iter().all(|problem| problem.text != it.text)
    };
    text::summary(checked).or_else(|| Some(checked.findings.iter().find(counts)?.text.clone()))
}
