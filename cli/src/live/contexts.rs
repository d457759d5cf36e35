//! Finds the user's contexts, and asks the hosts where the [`Memory`] of them is not enough.

use super::memory::{ClusterContext, Memory};
use super::survey::Survey;
use super::{Live, LiveError, known_hosts};

/// The names of the contexts. No host is asked.
pub fn names() -> Vec<String> {
    Memory::load().unwrap_or_default().contexts().into_iter().map(|context| context.name).collect()
}

/// Asks those hosts with a login that `is_wanted` selects.
fn ask(is_wanted: impl Fn(&str) -> bool) -> Result<Survey, LiveError> {
    let logins = known_hosts::load()?.known_hosts.into_iter().filter(|(name, _)| is_wanted(name));
    Ok(Survey::of(
        logins.map(|(name, login)| (name.clone(), Live::with_login(&name, &login))).collect(),
        false,
    ))
}

/// Asks all hosts with a login. Also returns those that cannot be used.
pub fn refresh() -> Result<(Memory, Vec<(String, LiveError)>), LiveError> {
    let mut survey = ask(|_| true)?;
    let (memory, stored) = Memory::update(|memory| memory.learn(&mut survey))?;
    stored.unwrap_or_else(|error| eprintln!("Warning: {error}"));
    Ok((memory, survey.missing))
}

/// Accepts the clusters in which these hosts are now. Returns the context of the first.
pub fn accept(hosts: &[&str]) -> Option<ClusterContext> {
    // A command that needs the logins has reported an unreadable file already.
    let mut survey = ask(|name| hosts.contains(&name)).ok()?;
    let updated = Memory::update(|memory| memory.learn_anew(&mut survey));
    let memory = updated
        .and_then(|(memory, stored)| stored.map(|()| memory))
        .inspect_err(|error| eprintln!("Warning: {error}"))
        .ok()?;
    memory.context_of(memory.cluster_of(hosts.first()?)?)
}

pub fn find(memory: &Memory, name: &str) -> Result<ClusterContext, LiveError> {
    memory.context_named(name).ok_or_else(|| {
        let is_shared = memory.contexts().iter().any(|it| it.cluster.name == name);
        let problem = if is_shared { "several clusters are called" } else { "there is no context" };
        LiveError::Unusable(format!("{problem} '{}'\n{}", name.escape_debug(), advice(memory)))
    })
}

/// The line that makes a context the one to work on.
pub fn line_to_type(context: &ClusterContext) -> String {
    let name = shlex::try_quote(&context.name).unwrap_or_default();
    match super::selection::why_no_stored_choice() {
        None => format!("rhapsody context use {name}"),
        Some(_) => format!("rhapsody --context {name} status"),
    }
}

/// Lists the contexts, each with the line to type.
pub fn advice(memory: &Memory) -> String {
    let line = |it: &ClusterContext| format!("\n  {}    # {}", line_to_type(it), it.hosts.join(", "));
    let lines: String = memory.contexts().iter().map(line).collect();
    let logins: Vec<&str> = memory.logins.known_hosts.keys().map(String::as_str).collect();
    if !lines.is_empty() {
        format!("Your logins have these contexts; type the line of one:{lines}")
    } else if logins.is_empty() {
        // Without a host, root's `host auth` on a node stores the machine's tokens, which give no context.
        let host = if super::is_root() && super::is_node() { "--host NODE " } else { "" };
        format!("Log in to a cluster's nodes with 'rhapsody {host}host auth NODE... -u hacluster'")
    } else {
        format!(
            "None of your logins ({}) has shown a cluster; 'rhapsody host list' has their state, and \
             'rhapsody cluster setup' forms one",
            logins.join(", ")
        )
    }
}
