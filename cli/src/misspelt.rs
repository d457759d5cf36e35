//! "Did you mean" for the agent, option, resource or node that an error calls unknown.
//!
//! A hint has its own line, because scripts match those of the errors. It comes first, because they may offer `--force`.

use crate::context::Context;
use crate::suggest;
use crate::target::Target;
use crate::target::live::LiveTarget;
use rhapsody_cib::Cib;
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::CLUSTER_CIB;
use rhapsody_requests::names::{self, Kind};
use rhapsody_text::printable;
use serde_json::Value;
use std::path::Path;

/// The ways in which an error says that an object is missing. Many of pcs's errors have no code.
const MISSING: &[&str] = &[
    "not exist",
    "not appear to exist",
    "not seem to be in",
    "not found",
    "not known",
    "not in this cluster",
    "there is no",
    "unable to find",
];
/// A shorter name resembles too many others.
const LENGTH_MIN: usize = 3;
/// A longer list of allowed options pushes the hint out of sight.
const LISTED_MAX: usize = 10;

/// Prints the hints for the errors among `reports`.
pub fn in_reports(context: &Context, reports: &[Report]) {
    let mut others = Vec::new();
    for report in reports.iter().filter(|report| report.is_error() && has_own_name()) {
        let message = &report.message;
        match message.code.as_str() {
            "INVALID_OPTIONS" => {
                let allowed = texts(message, "allowed");
                texts(message, "option_names").iter().for_each(|name| among(name, &allowed));
            }
            "UNABLE_TO_GET_AGENT_METADATA"
            | "AGENT_NAME_GUESS_FOUND_NONE"
            | "INVALID_RESOURCE_AGENT_NAME" => {
                let installed = crate::agents::remote::of(context.remote.as_ref()).installed();
                let installed: Vec<String> = installed.iter().map(ToString::to_string).collect();
                for name in [texts(message, "agent"), texts(message, "name")].concat() {
                    let meant = nearest_agent(name, &installed);
                    print(without_class(name), meant.map(without_class));
                }
            }
            _ => others.push(message.message.as_str()),
        }
    }
    in_errors(context, &others);
}

/// Returns the error about unknown options without its long list, if each of them has got a hint.
pub fn without_list(report: &Report) -> Option<Report> {
    let message = &report.message;
    let (names, allowed) = (texts(message, "option_names"), texts(message, "allowed"));
    let applies = report.is_error() && message.code == "INVALID_OPTIONS" && allowed.len() > LISTED_MAX;
    if !applies || names.iter().any(|name| nearest(name, &allowed).is_none()) {
        return None;
    }
    let kind = texts(message, "option_type").concat();
    let long = messages::invalid_options(&kind, &names, &allowed).message;
    let subject = format!("{kind} option{}", if names.len() == 1 { "" } else { "s" });
    let mut shorter = report.clone();
    // The planner puts a place in front of the text.
    let place = message.message.strip_suffix(&long)?;
    shorter.message.message = format!("{place}invalid {} {}", subject.trim_start(), messages::quoted(&names));
    Some(shorter)
}

/// Prints a hint for each argument that one of the errors calls a missing node or resource.
pub fn in_errors(context: &Context, errors: &[&str]) {
    let names = context.arguments.iter().flat_map(|word| word.split(['=', ',']));
    let missing: Vec<_> = names
        .filter_map(|name| Some((name, errors.iter().find_map(|error| missing_kinds(error, name))?)))
        .collect();
    if missing.is_empty() || !has_own_name() {
        return;
    }
    let Some(cib) = visible_cib(context) else { return };
    for (name, kinds) in missing {
        let known: Vec<String> = kinds.iter().flat_map(|kind| names::names(&cib, *kind)).collect();
        among(name, &Vec::from_iter(known.iter().map(String::as_str)));
    }
}

/// Prints a hint if `name` resembles one of `known`.
pub fn among(name: &str, known: &[&str]) {
    print(name, nearest(name, known));
}

fn print(name: &str, meant: Option<&str>) {
    if let Some(meant) = meant.filter(|meant| *meant != name && has_own_name()) {
        eprintln!("{}", printable::line(&format!("Hint: did you mean '{meant}' instead of '{name}'?")));
    }
}

/// Under the names of pcs, crm and the tools, the output has only their lines.
pub fn has_own_name() -> bool {
    std::env::args_os().next().is_some_and(|program| Path::new(&program).ends_with("rhapsody"))
}

fn texts<'a>(message: &'a Message, field: &str) -> Vec<&'a str> {
    match message.payload.get(field) {
        Some(Value::Array(items)) => items.iter().filter_map(Value::as_str).collect(),
        other => other.and_then(Value::as_str).into_iter().collect(),
    }
}

/// The kinds of objects among which the error says that `name` is missing.
fn missing_kinds(error: &str, name: &str) -> Option<&'static [Kind<'static>]> {
    let words: Vec<&str> =
        error.split([' ', '\n', '\'', ',', ';', ':']).filter(|word| !word.is_empty()).collect();
    let has_any = |terms: &[&str]| words.iter().any(|word| terms.contains(&word.to_lowercase().as_str()));
    if !words.contains(&name) || !MISSING.iter().any(|phrase| error.to_lowercase().contains(phrase)) {
        None
    } else if has_any(&["node", "nodes"]) {
        Some(&[Kind::Node])
    } else if has_any(&["resource", "resources", "resource(s)"]) || words[0] == name {
        Some(&[Kind::Resource, Kind::FenceDevice, Kind::Tag])
    } else {
        None
    }
}

/// pcsd filters the live CIB, so that a hint names nothing that the user may not read.
fn visible_cib(context: &Context) -> Option<Cib> {
    if let Target::File(file) = context.target.as_ref()? {
        return Some(file.cib().clone());
    }
    let mut live = LiveTarget::new(&context.options, context.remote.clone()).ok()?;
    Cib::parse(live.run_raw(CLUSTER_CIB, &Default::default()).ok()?.result.as_str()?).ok()
}

/// Another number is another object, and no slip: `stonith fence node4` must not suggest node1.
fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    if known.contains(&name) {
        return None;
    }
    let digits = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_digit));
    let name = name.to_lowercase();
    let alike = known.iter().filter(|other| digits(other) == digits(&name));
    let alike: Vec<String> = alike.map(|other| other.to_lowercase()).collect();
    let meant = suggest::nearest(&name, alike.iter().map(String::as_str))
        .filter(|meant| name.len() >= LENGTH_MIN || *meant == name)?;
    known.iter().copied().find(|other| other.to_lowercase() == meant)
}

/// Compares the types alone, because a common standard and provider would make any two short names alike.
fn nearest_agent<'a>(name: &str, installed: &'a [String]) -> Option<&'a str> {
    fn parts(agent: &str) -> (&str, &str) {
        agent.rsplit_once(':').unwrap_or(("", agent))
    }
    let (prefix, kind) = parts(name);
    let agents = || installed.iter().map(String::as_str);
    if agents().any(|agent| agent == name) {
        return None;
    }
    let namesakes = || agents().filter(|agent| parts(agent).1 == kind);
    let siblings = || agents().filter(|agent| prefix.is_empty() || parts(agent).0 == prefix);
    let meant = nearest(kind, &Vec::from_iter(siblings().map(|agent| parts(agent).1)));
    suggest::nearest(name, namesakes())
        .or_else(|| siblings().find(|agent| Some(parts(agent).1) == meant))
        .or_else(|| namesakes().next())
}

/// A fence agent is typed without its class.
fn without_class(agent: &str) -> &str {
    agent.trim_start_matches("stonith:")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_with_another_number_is_not_suggested() {
        let known = ["node1", "node2", "db"];
        for (name, meant) in
            [("nod2", Some("node2")), ("DB", Some("db")), ("node4", None), ("node", None), ("dc", None)]
        {
            assert_eq!(nearest(name, &known), meant, "{name}");
        }
    }

    #[test]
    fn an_agent_is_found_by_its_type_or_its_provider() {
        let installed =
            ["ocf:heartbeat:IPaddr", "ocf:heartbeat:IPaddr2", "ocf:heartbeat:Xen"].map(str::to_owned);
        for name in ["ocf:heartbeat:IPAddr2", "IPadr2", "ocf:hearbeat:IPaddr2", "ocf:pacemaker:IPaddr2"] {
            assert_eq!(nearest_agent(name, &installed), Some("ocf:heartbeat:IPaddr2"), "{name}");
        }
        for name in ["ocf:heartbeat:app", "ocf:heartbeat:IPaddr"] {
            assert_eq!(nearest_agent(name, &installed), None, "{name}");
        }
    }
}
