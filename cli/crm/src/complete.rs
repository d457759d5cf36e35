//! Tab completion, for the interactive shell and for bash.

use crate::check::find_agent;
use crate::language::Kind;
use crate::levels::{Level, ROOT};
use crate::shell::{Meaning, Shell};
use crate::work::{name_of, node_names, objects};
use rhapsody_agents_catalog::{AgentName, Agents, Described, Metadata};
use rhapsody_text::printable::is_unprintable;
use std::sync::Arc;

/// The keywords that begin a section of `primitive`.
const PRIMITIVE_KEYWORDS: [&str; 5] = ["params", "meta", "utilization", "op", "operations"];

/// Returns the completions of the partial `word` that are valid after the words `before`.
pub fn candidates(shell: &mut Shell, before: &[&str], word: &str) -> Vec<String> {
    let level = shell.level();
    let mut completions = next_words(shell, level, before);
    completions.retain(|candidate| candidate.starts_with(word) && !candidate.contains(is_unprintable));
    completions.sort();
    completions.dedup();
    completions
}

/// Returns every word that may follow `typed` at `level`.
fn next_words(shell: &mut Shell, level: &Level, typed: &[&str]) -> Vec<String> {
    let Some((first, rest)) = typed.split_first() else {
        return level.names().filter(|name| *name != "..").map(str::to_owned).collect();
    };
    match level.find_exact(first) {
        Some(Meaning::Level(inner)) => next_words(shell, inner, rest),
        Some(Meaning::Command(_)) => next_arguments(shell, level.name, first, rest),
        None => Vec::new(),
    }
}

/// Returns the arguments of `command` that may follow those already `typed`.
fn next_arguments(shell: &mut Shell, level: &str, command: &str, typed: &[&str]) -> Vec<String> {
    let agents = shell.host.agents();
    match (level, command) {
        (_, "help") => {
            let commands = ROOT.levels.iter().flat_map(|level| level.commands);
            commands.map(|command| command.name.to_owned()).collect()
        }
        ("configure", "primitive" | "rsc_template") => next_primitive_arguments(agents, typed),
        ("configure", "property") => assignments(&agents.described(Described::ClusterProperties)),
        ("configure", "rsc_defaults") => assignments(&agents.described(Described::PrimitiveMeta)),
        ("configure", "get_property") => {
            let properties = agents.described(Described::ClusterProperties);
            properties.parameters.iter().map(|property| property.name.clone()).collect()
        }
        ("configure", "load") if typed.is_empty() => to_strings(&["replace", "update", "push", "xml"]),
        ("configure", "modgroup") if typed.len() == 1 => to_strings(&["add", "remove"]),
        ("ra", _) => agent_names(agents),
        ("root", "status") => to_strings(&["bynode", "inactive", "ops", "failcounts", "full", "xml"]),
        _ => configured_names(shell, level, command, typed),
    }
}

/// Returns the names of the objects that `command` may refer to, from the working copy if there is one.
fn configured_names(shell: &mut Shell, level: &str, command: &str, typed: &[&str]) -> Vec<String> {
    let working_copy = shell.work.as_ref().map(|work| work.cib.clone());
    let Some(cib) = working_copy.or_else(|| shell.host.read().ok()) else { return Vec::new() };
    let mut names = if level == "node" {
        node_names(&cib)
    } else {
        objects(&cib)
            .into_iter()
            .filter(|object| level == "configure" || object.kind.is_resource())
            .map(|object| name_of(&cib, object).to_owned())
            .collect()
    };
    // In a location constraint, a node follows `SCORE:`.
    let follows_score = typed.last().is_some_and(|word| word.ends_with(':'));
    if matches!(command, "move" | "ban") || follows_score {
        names.extend(node_names(&cib));
    }
    let defines_object = Kind::of_command(command).is_some();
    if defines_object {
        names.extend(to_strings(&["meta", "params", "rule"]));
    }
    names
}

/// Completes the arguments of `primitive`: the agent, and then its parameters and operations.
fn next_primitive_arguments(agents: &dyn Agents, typed: &[&str]) -> Vec<String> {
    let metadata = match typed {
        [] => return Vec::new(),
        [_id] => return agent_names(agents),
        [_id, agent, ..] => agent_metadata(agents, agent),
    };
    let section = typed.iter().rev().find(|word| PRIMITIVE_KEYWORDS.contains(word)).copied();
    let mut completions = match section {
        Some("meta") => assignments(&agents.described(Described::PrimitiveMeta)),
        Some("op") if typed.last() == Some(&"op") => {
            let actions = metadata.iter().flat_map(|metadata| &metadata.actions);
            actions.map(|action| action.name.clone()).collect()
        }
        Some("op") => to_strings(&["interval=", "timeout=", "role=", "on-fail="]),
        Some("utilization" | "operations") => Vec::new(),
        // The keyword `params` is optional.
        _ => metadata.as_deref().map(assignments).unwrap_or_default(),
    };
    completions.extend(to_strings(&PRIMITIVE_KEYWORDS));
    completions
}

fn agent_metadata(agents: &dyn Agents, agent: &str) -> Option<Arc<Metadata>> {
    let (class, provider, kind) = find_agent(agents, agent).ok()?;
    agents.metadata(&AgentName::new(&class, provider.as_deref(), &kind)).ok()
}

/// Lists the installed agents by their full names, and those of `ocf:heartbeat` also by their type alone.
fn agent_names(agents: &dyn Agents) -> Vec<String> {
    let mut names = Vec::new();
    for agent in agents.installed() {
        names.push(agent.to_string());
        if agent.provider.as_deref() == Some("heartbeat") {
            names.push(agent.kind);
        }
    }
    names
}

/// Returns `NAME=` for each parameter.
fn assignments(metadata: &Metadata) -> Vec<String> {
    metadata.parameters.iter().map(|parameter| format!("{}=", parameter.name)).collect()
}

fn to_strings(words: &[&str]) -> Vec<String> {
    words.iter().copied().map(str::to_owned).collect()
}
