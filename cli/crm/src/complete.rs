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
    while let Some((first, more)) = rest.split_first() {
        match level.exactly(first) {
            Some(Meaning::Level(inner)) => {
                level = inner;
                rest = more;
            }
            Some(Meaning::Command(_)) => break,
            None => return Vec::new(),
        }
    }
    let mut found = match rest.split_first() {
        None => {
            let own = level.commands().filter(|command| command.name != "..").map(|command| command.name);
            own.chain(level.levels.iter().map(|level| level.name)).map(str::to_owned).collect()
        }
        Some((command, given)) => arguments(shell, level.name, command, given),
    };
    found.retain(|candidate| candidate.starts_with(word) && !candidate.contains(is_unprintable));
    found.sort();
    found.dedup();
    found
}

fn arguments(shell: &mut Shell, level: &str, command: &str, given: &[&str]) -> Vec<String> {
    let own = |words: &[&str]| words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>();
    if command == "help" {
        return ROOT
            .levels
            .iter()
            .flat_map(|level| level.commands)
            .map(|command| command.name.to_owned())
            .collect();
    }
    match (level, command) {
        ("configure", "primitive" | "rsc_template") => return primitive(shell, given),
        ("configure", "property") => return described(shell, Described::ClusterProperties),
        ("configure", "rsc_defaults") => return described(shell, Described::PrimitiveMeta),
        ("configure", "get_property") => {
            return described(shell, Described::ClusterProperties)
                .into_iter()
                .map(|name| name.replace('=', ""))
                .collect();
        }
        ("configure", "load") if given.is_empty() => return own(&["replace", "update", "push", "xml"]),
        ("configure", "modgroup") if given.len() == 1 => return own(&["add", "remove"]),
        ("ra", _) => return agents(shell),
        ("root", "status") => return own(&["bynode", "inactive", "ops", "failcounts", "full", "xml"]),
        _ => {}
    }
    let work = shell.work.as_ref().map(|work| work.cib.clone());
    let Some(cib) = work.or_else(|| shell.host.read().ok()) else { return Vec::new() };
    let mut names = match level {
        "node" => node_names(&cib),
        _ => {
            let all = objects(&cib);
            let wanted = all.iter().filter(|object| level == "configure" || object.kind.is_resource());
            wanted.map(|object| name_of(&cib, *object).to_owned()).collect()
        }
    };
    if matches!(command, "move" | "ban") || given.last().is_some_and(|word| word.ends_with(':')) {
        names.extend(node_names(&cib));
    }
    if Kind::of_command(command).is_some() {
        names.extend(own(&["meta", "params", "rule"]));
    }
    names
}

fn agents(shell: &Shell) -> Vec<String> {
    let all = shell.host.agents().installed();
    let short = |name: &AgentName| {
        if name.provider.as_deref() == Some("heartbeat") { name.kind.clone() } else { name.to_string() }
    };
    all.iter().flat_map(|name| [short(name), name.to_string()]).collect()
}

fn described(shell: &Shell, what: Described) -> Vec<String> {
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
fn primitive(shell: &Shell, given: &[&str]) -> Vec<String> {
    let keywords = ["params", "meta", "utilization", "op", "operations"];
    let keyword = given.iter().rev().find(|word| keywords.contains(word)).copied();
    let agent = given.get(1).and_then(|text| find_agent(shell.host.agents(), text).ok());
    let metadata = agent.and_then(|(class, provider, kind)| {
        shell.host.agents().metadata(&AgentName::new(&class, provider.as_deref(), &kind)).ok()
    });
    let mut found: Vec<String> = match (given.len(), keyword) {
        (0, _) => return Vec::new(),
        (1, _) => return agents(shell),
        (_, Some("meta")) => described(shell, Described::PrimitiveMeta),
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
    found.extend(keywords.map(str::to_owned));
    found
}
