//! The `history` level: past events, and the scheduler inputs of past transitions.

mod inputs;
mod transition;

#[cfg(test)]
pub use inputs::stored_inputs;

use crate::delegated::{delegate, log};
use crate::levels::{Command, Level, MANY, command};
use crate::say;
use crate::shell::{CommandResult, Shell};

pub static LEVEL: Level =
    Level { name: "history", about: "what has happened", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 13] = [
    command("info", (0, 0), "", "the last failover", delegate),
    command("latest", (0, 0), "", "the last failover", delegate),
    command("log", (0, MANY), "[<node> ...]", "the log", log),
    command("events", (0, 0), "", "events of the log", log),
    command("node", (1, MANY), "<node> ...", "events of a node", log),
    command("resource", (1, MANY), "<rsc> ...", "events of a resource", log),
    command("source", (0, 1), "[<folder>|live]", "the unpacked report that is looked at", source),
    command("peinputs", (0, MANY), "[<number>|<from>:<to> ...] [v]", "inputs of transitions", inputs::list),
    command("transitions", (0, 0), "", "inputs of transitions, and when it was", inputs::list),
    command(
        "transition",
        (0, MANY),
        "[showdot|log|save] [<input>] [scores] [utilization] [actions]",
        "what the cluster did with an input, and why",
        transition::run,
    ),
    command(
        "graph",
        (0, 4),
        "[<input>] [dot [<file> [<format>]]]",
        "a transition as a graph",
        transition::graph,
    ),
    command(
        "diff",
        (2, 2),
        "<input>|live <input>|live",
        "what changed in the configuration",
        transition::diff,
    ),
    command("show", (1, 2), "<input>|live [status]", "configuration or status of an input", transition::show),
];

/// `source [<folder>|live]`.
fn source(shell: &mut Shell, words: &[String]) -> CommandResult {
    match words.get(1).map(String::as_str) {
        None => say::line(
            shell.report.as_ref().map_or("live".into(), |directory| directory.display().to_string()),
        ),
        Some("live") => shell.report = None,
        Some(directory) => select_report(shell, directory)?,
    }
    Ok(())
}

/// Makes `history` read an unpacked report of `cluster report` instead of the live cluster.
pub fn select_report(shell: &mut Shell, directory: &str) -> CommandResult {
    if !std::path::Path::new(directory).is_dir() {
        return Err(format!(
            "{directory} is not a directory; unpack the report first (tar xf) and name its directory"
        )
        .into());
    }
    shell.report = Some(directory.into());
    Ok(())
}
