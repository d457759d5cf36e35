//! Tab completion, for the interactive shell and for bash.

use crate::check::find_agent;
use crate::language::Kind;
use crate::levels::ROOT;
use crate::shell::{Meaning, Shell};
use crate::work::{name_of, node_names, objects};
use rhapsody_agents_catalog::{AgentName, Described};
use rhapsody_text::printable::is_unprintable;

/// Returns the completions of the partial `word` that are valid after the words `before`.
pub fn candidates(shell: &mut Shell, before: &[&str], word: &str) -> Vec<String> {
    let mut level = shell.level();
    let mut rest = before;
    while let Some((first, tail)) = rest.split_first() {
        match level.find_exact(first) {
            Some(Meaning::Level(inner)) => {
                level = inner;
                rest = tail;
            }
            Some(Meaning::Command(_)) => break,
            None => return Vec::new(),
        }
    }
    let mut completions = match rest.split_first() {
        None => {
            let commands =
                level.commands().filter(|command| command.name != "..").map(|command| command.name);
            commands.chain(level.levels.iter().map(|level| level.name)).map(str::to_owned).collect()
        }
        Some((command, given)) => complete_arguments(shell, level.name, command, given),
    };
    completions.retain(|candidate| candidate.starts_with(word) && !candidate.contains(is_unprintable));
    completions.sort();
    completions.dedup();
    completions
}

/// Returns the possible next arguments of `command`, after the arguments `given`.
fn complete_arguments(shell: &mut Shell, level: &str, command: &str, given: &[&str]) -> Vec<String> {
    let owned = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
    if command == "help" {
        return ROOT
            .levels
            .iter()
            .flat_map(|level| level.commands)
            .map(|command| command.name.to_owned())
            .collect();
    }
    match (level, command) {
        ("configure", "primitive" | "rsc_template") => return complete_primitive(shell, given),
        ("configure", "property") => return parameter_assignments(shell, Described::ClusterProperties),
        ("configure", "rsc_defaults") => return parameter_assignments(shell, Described::PrimitiveMeta),
        ("configure", "get_property") => {
            return parameter_assignments(shell, Described::ClusterProperties)
                .into_iter()
                .map(|name| name.replace('=', ""))
                .collect();
        }
        ("configure", "load") if given.is_empty() => return owned(&["replace", "update", "push", "xml"]),
        ("configure", "modgroup") if given.len() == 1 => return owned(&["add", "remove"]),
        ("ra", _) => return agent_names(shell),
        ("root", "status") => return owned(&["bynode", "inactive", "ops", "failcounts", "full", "xml"]),
        _ => {}
    }
    let work = shell.work.as_ref().map(|work| work.cib.clone());
    let Some(cib) = work.or_else(|| shell.host.read().ok()) else { return Vec::new() };
    let mut names = match level {
        "node" => node_names(&cib),
        _ => {
            let all = objects(&cib);
            let offered = all.iter().filter(|object| level == "configure" || object.kind.is_resource());
            offered.map(|object| name_of(&cib, *object).to_owned()).collect()
        }
    };
    if matches!(command, "move" | "ban") || given.last().is_some_and(|word| word.ends_with(':')) {
        names.extend(node_names(&cib));
    }
    if Kind::of_command(command).is_some() {
        names.extend(owned(&["meta", "params", "rule"]));
    }
    names
}

/// Lists the installed agents by their full names, and those of `ocf:heartbeat` also by their type alone.
fn agent_names(shell: &Shell) -> Vec<String> {
    let installed = shell.host.agents().installed();
    let short = |name: &AgentName| {
        if name.provider.as_deref() == Some("heartbeat") { name.kind.clone() } else { name.to_string() }
    };
    installed.iter().flat_map(|name| [short(name), name.to_string()]).collect()
}

/// Returns `NAME=` for each parameter in the metadata `what`.
fn parameter_assignments(shell: &Shell, what: Described) -> Vec<String> {
    shell
        .host
        .agents()
        .described(what)
        .parameters
        .iter()
        .map(|parameter| format!("{}=", parameter.name))
        .collect()
}

/// Completes the arguments of `primitive`: the agent, and then its parameters and operations.
fn complete_primitive(shell: &Shell, given: &[&str]) -> Vec<String> {
    let keywords = ["params", "meta", "utilization", "op", "operations"];
    let keyword = given.iter().rev().find(|word| keywords.contains(word)).copied();
    let agent = given.get(1).and_then(|text| find_agent(shell.host.agents(), text).ok());
    let metadata = agent.and_then(|(class, provider, kind)| {
        shell.host.agents().metadata(&AgentName::new(&class, provider.as_deref(), &kind)).ok()
    });
    let mut completions: Vec<String> = match (given.len(), keyword) {
        (0, _) => return Vec::new(),
        (1, _) => return agent_names(shell),
        (_, Some("meta")) => parameter_assignments(shell, Described::PrimitiveMeta),
        (_, Some("op")) => {
            let names =
                metadata.iter().flat_map(|metadata| &metadata.actions).map(|action| action.name.clone());
            let attributes = ["interval=", "timeout=", "role=", "on-fail="].map(str::to_owned);
            if given.last() == Some(&"op") { names.collect() } else { attributes.to_vec() }
        }
        (_, Some("utilization" | "operations")) => Vec::new(),
        _ => metadata
            .iter()
            .flat_map(|metadata| &metadata.parameters)
            .map(|p| format!("{}=", p.name))
            .collect(),
    };
    completions.extend(keywords.map(str::to_owned));
    completions
}
