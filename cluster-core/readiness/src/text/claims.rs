//! Words what the check claims: the dated facts, the doubts, and the verdict with its reach.

use super::{date, list, list_with_and, summary_by_service};
use crate::findings::{code, denies_readiness, is_present, is_stopped_replica};
use crate::marks::{SEE_WARNING, TOO_SHORT};
use crate::tested::{LastRun, NodeFacts, ServiceFacts, Tested};
use crate::verdict::{self, NOT_RUN, assumptions, unknowns};
use rhapsody_api::readiness::Readiness;
use std::collections::{BTreeMap, BTreeSet};

const REHEARSE: &str = "run 'rhapsody cluster rehearse' at a quiet time";

/// The service of each primitive.
pub struct ServiceNames<'a>(BTreeMap<&'a str, &'a str>);

impl<'a> ServiceNames<'a> {
    pub fn new(tested: Option<&'a Tested>) -> ServiceNames<'a> {
        let services = tested.into_iter().flat_map(|tested| &tested.services);
        ServiceNames(
            services
                .flat_map(|(name, it)| it.resources.iter().map(|id| (id.as_str(), name.as_str())))
                .collect(),
        )
    }

    /// Replaces several parts of one service by its name.
    pub fn join(&self, ids: &[&'a String]) -> Vec<String> {
        let mut joined: BTreeMap<&str, &str> = BTreeMap::new();
        for id in ids {
            joined.entry(self.of(id)).and_modify(|name| *name = self.of(id)).or_insert(id);
        }
        joined.into_values().map(str::to_owned).collect()
    }

    pub fn of(&self, id: &'a str) -> &'a str {
        self.0.get(id).unwrap_or(&id)
    }
}

/// The lines with the dated facts. Services or nodes with the same facts share a line.
pub fn facts(tested: &Tested) -> Vec<String> {
    let services =
        tested.services.iter().filter(|(_, it)| it.needs_takeover).map(|(name, it)| (name, of_service(it)));
    let mut lines: Vec<(Vec<&str>, String)> = Vec::new();
    for (name, text) in services.chain(tested.nodes.iter().map(|(name, it)| (name, of_node(it)))) {
        match lines.iter_mut().rfind(|(names, other)| *other == text && names.len() < super::NAMED_MAX) {
            Some((names, _)) => names.push(name),
            None => lines.push((vec![name], text)),
        }
    }
    lines.iter().map(|(names, text)| format!("{}: {text}", names.join(", "))).collect()
}

fn of_service(service: &ServiceFacts) -> String {
    let runs = service.spares.iter().map(|(node, run)| match run {
        Some(run) => format!("last ran on {node} on {}{}", date(run.at), changes_since(run)),
        None => format!("no good run on {node} on record"),
    });
    let takeover = match &service.takeover {
        None => "no takeover on record".to_owned(),
        Some(last) if last.failure.is_some() => format!("the takeover on {} failed", date(last.at)),
        Some(last) => format!("took over from the fenced {} on {}", last.from, date(last.at)),
    };
    let earlier = service.takeover.iter().filter_map(|last| last.failed_from.as_ref());
    let earlier = earlier.map(|from| format!("the last takeover from {from} failed"));
    runs.chain([takeover]).chain(earlier).collect::<Vec<_>>().join("; ")
}

fn changes_since(run: &LastRun) -> String {
    let counted = |count: usize, noun: &str| match count {
        0 => None,
        1 => Some(format!("1 {noun}")),
        _ => Some(format!("{count} {noun}s")),
    };
    let reboot = run.rebooted_since.then(|| "a reboot".to_owned());
    let changes = [counted(run.files_since, "changed file"), counted(run.packages_since, "package"), reboot];
    let phrase = list_with_and(changes.into_iter().flatten());
    if phrase.is_empty() { phrase } else { format!(" ({phrase} since)") }
}

fn of_node(node: &NodeFacts) -> String {
    let Some(at) = node.fenced_at else { return "no tested fencing on record".to_owned() };
    let change = if node.devices_changed_since { " (a change of the devices since)" } else { "" };
    format!("last switched by a fence device on {}{change}", date(at))
}

/// One line for each assumption that no finding explains, with the command that settles it.
pub fn doubts(readiness: &Readiness, tested: Option<&Tested>) -> Vec<String> {
    let names = ServiceNames::new(tested);
    let mut services: BTreeMap<(&str, &str), BTreeSet<&str>> = BTreeMap::new();
    let mut reasons: BTreeMap<(&str, &str), &str> = BTreeMap::new();
    let mut sentences = Vec::new();
    for assumption in assumptions(readiness) {
        match verdict::parse_assumption(assumption) {
            Some((.., reason)) if reason.starts_with(SEE_WARNING) => {}
            Some((id, node, reason)) => {
                // One reason is enough for a service, and any other says more than that one.
                let chosen = reasons.entry((names.of(id), node)).or_insert(reason);
                if *chosen == NOT_RUN || (*chosen == TOO_SHORT && reason != NOT_RUN) {
                    *chosen = reason;
                }
            }
            None => sentences.push(assumption.clone()),
        }
    }
    for ((service, node), reason) in reasons {
        services.entry((node, reason)).or_default().insert(service);
    }
    sentences
        .extend(services.iter().map(|((node, reason), ids)| verdict::assumption(&list(ids), node, reason)));
    let line = |sentence: &String| match sentence.contains("; run ") {
        true => format!("Unknown: {sentence}"),
        false => format!("Unknown: {sentence}; {REHEARSE}"),
    };
    sentences.iter().map(line).collect()
}

/// A sentence about the services that have not run on their spares, if nothing else is unknown.
pub fn only_not_run(readiness: &Readiness, tested: Option<&Tested>) -> Option<String> {
    let names = ServiceNames::new(tested);
    let (mut services, mut nodes, mut reasons) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for unknown in unknowns(readiness) {
        let (id, node, reason) = verdict::parse_assumption(unknown)
            .filter(|(.., reason)| [NOT_RUN, TOO_SHORT].contains(reason))?;
        services.insert(names.of(id));
        nodes.insert(node);
        reasons.insert(reason);
    }
    let verb = if services.len() == 1 { "has" } else { "have" };
    let place = if nodes.len() == 1 { nodes.first()? } else { "their spares" };
    let services = list(services);
    match (reasons.contains(NOT_RUN), reasons.contains(TOO_SHORT)) {
        (false, false) => None,
        (true, false) => Some(format!("{services} {verb} not run on {place} yet; {REHEARSE}")),
        (false, true) => {
            Some(format!("the run of {services} on {place} was too short for a proof; {REHEARSE}"))
        }
        (true, true) => Some(format!("{services} {verb} not run long enough on {place}; {REHEARSE}")),
    }
}

/// The verdict, and how far it reaches.
pub fn conclusion(readiness: &Readiness, tested: Option<&Tested>) -> String {
    let errors = || readiness.findings.iter().filter(|finding| denies_readiness(finding));
    let present = errors().find(|finding| is_present(finding)).map(|finding| finding.text.clone());
    let predicted = || summary_by_service(readiness, tested).or_else(|| Some(errors().next()?.text.clone()));
    if let Some(reason) = present.or_else(predicted) {
        return format!("Not ready. {reason}.");
    }
    // The predictions promote such a replica, and count no loss of data.
    if let Some(replica) =
        readiness.findings.iter().find(|it| is_stopped_replica(it) && it.acknowledged.is_none())
    {
        return format!("Not proven. {}.", replica.text);
    }
    match only_not_run(readiness, tested).or_else(|| doubted(readiness, tested)) {
        Some(doubt) => format!("Not proven. No loss is predicted, but {doubt}."),
        None => reach(readiness, tested),
    }
}

/// Names the services that are in doubt, if anything is unknown.
fn doubted(readiness: &Readiness, tested: Option<&Tested>) -> Option<String> {
    let (names, unknown) = (ServiceNames::new(tested), unknowns(readiness));
    let assumed = unknown.iter().filter_map(|text| verdict::parse_assumption(text)).map(|(id, ..)| id);
    let found = readiness
        .findings
        .iter()
        .filter(|it| unknown.contains(&&it.text))
        .filter_map(|it| it.id.split('@').nth(1));
    let services: BTreeSet<&str> = assumed.chain(found).map(|id| names.of(id)).collect();
    match services.len() {
        0 if unknown.is_empty() => None,
        0 => Some("not everything could be checked".to_owned()),
        1 => Some(format!("{} is in doubt", list(services))),
        _ => Some(format!("{} are in doubt", list_with_and(services))),
    }
}

fn reach(readiness: &Readiness, tested: Option<&Tested>) -> String {
    let has_losses = readiness.failures.iter().any(|failure| !failure.lost.is_empty());
    let exception = if has_losses { ", but for the acknowledged losses" } else { "" };
    let rest = match tested.map(|tested| tested.not_tested.join(", and ")) {
        None => "Only a real fencing tests a takeover after a crash".to_owned(),
        Some(open) if open.is_empty() => {
            "The takeovers and the fencing worked when they were last tried".to_owned()
        }
        Some(open) => format!("Not tested: {open}"),
    };
    let boards = readiness.findings.iter().filter(|finding| code(finding) == "fence-needs-power");
    let power = match list(boards.filter_map(|finding| finding.id.split('@').nth(1))) {
        nodes if nodes.is_empty() => nodes,
        nodes => format!(" Not covered: the loss of all power on {nodes}."),
    };
    format!("Ready for an orderly move{exception}. {rest}.{power}")
}
