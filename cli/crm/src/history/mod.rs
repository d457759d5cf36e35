//! `history`: what has happened, and from what the cluster decided what to do.

mod inputs;
mod transition;

#[cfg(test)]
pub use inputs::all;

use crate::elsewhere::{log, ours};
use crate::levels::{Command, Level, MANY, command};
use crate::say;
use crate::shell::{Done, Shell};

pub static LEVEL: Level =
    Level { name: "history", about: "what has happened", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 13] = [
    command("info", (0, 0), "", "the last failover", ours),
    command("latest", (0, 0), "", "the last failover", ours),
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
fn source(shell: &mut Shell, words: &[String]) -> Done {
    match words.get(1).map(String::as_str) {
        None => say::line(shell.report.as_ref().map_or("live".into(), |folder| folder.display().to_string())),
        Some("live") => shell.report = None,
        Some(folder) => look_at(shell, folder)?,
    }
    Ok(())
}

/// From now on a report that `cluster report` made and somebody has unpacked.
pub fn look_at(shell: &mut Shell, folder: &str) -> Done {
    if !std::path::Path::new(folder).is_dir() {
        return Err(format!(
            "{folder} is not a directory; unpack the report first (tar xf) and name its directory"
        )
        .into());
    }
    shell.report = Some(folder.into());
    Ok(())
}
