//! `help`: renders the tables of levels and commands as text.

use crate::levels::{Command, Level, ROOT};
use crate::say;
use crate::shell::{CommandResult, Shell};
use std::fmt::Write;

/// `help [TOPIC ...]`. A topic is looked up at the current level first, and then from the root.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let topic: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let current_level = shell.path.last().copied();
    let text = match (topic.as_slice(), current_level) {
        ([] | ["overview" | "topics" | "Overview" | "Topics"], None) => Some(overview()),
        ([], Some(level)) => Some(level_help(level)),
        _ => current_level
            .and_then(|level| help_at_path(level, &topic))
            .or_else(|| help_at_path(&ROOT, &topic))
            .or_else(|| help_for_bare_command(&topic)),
    };
    let Some(text) = text else {
        let topic = topic.join(" ");
        return Err(format!("help: No help found for \"crm {topic}\"; 'help' lists everything").into());
    };
    say::line(text.trim_end());
    Ok(())
}

/// Lists the commands of the root and of each level directly below it.
fn overview() -> String {
    let mut text = "crm: configure and run a cluster, one command at a time or as a shell\n\n\
                    crm [-F] [-w] [-c <file>] [-f <script>] [<level>] <command> ...\n\n"
        .to_owned();
    text += &level_help(&ROOT);
    for level in ROOT.levels {
        let _ = write!(text, "\n{}", level_help(level));
    }
    text
}

/// Lists the sublevels and commands of one level.
fn level_help(level: &Level) -> String {
    // Only the root has no description.
    let mut text = if level.about.is_empty() {
        "Commands:\n".to_owned()
    } else {
        format!("{}/ {}\n", level.name, level.about)
    };
    for inner in level.levels {
        let _ = writeln!(text, "  {:<18} {}", format!("{}/", inner.name), inner.about);
    }
    for command in level.commands {
        let _ = writeln!(text, "  {:<18} {}", command.name, command.about);
    }
    text
}

/// Returns the description, usage and deprecated names of a command.
pub fn command_help(command: &Command) -> String {
    let mut text =
        format!("{}: {}\n\nUsage:\n\n  {} {}\n", command.name, command.about, command.name, command.usage);
    if !command.old_names.is_empty() {
        let _ = writeln!(text, "\nOlder names: {}", command.old_names.join(", "));
    }
    text
}

/// Returns the help for the command or level that `path` leads to from `level`.
fn help_at_path(level: &Level, path: &[&str]) -> Option<String> {
    let (first, rest) = path.split_first()?;
    if let Some(inner) = level.levels.iter().find(|inner| inner.name == *first) {
        return if rest.is_empty() { Some(level_help(inner)) } else { help_at_path(inner, rest) };
    }
    if !rest.is_empty() {
        return None;
    }
    level
        .commands()
        .find(|command| command.name == *first || command.old_names.contains(first))
        .map(command_help)
}

/// Returns the help for a command that is named without its level. Only the levels directly below the root are
/// searched, because deeper ones mostly repeat them.
fn help_for_bare_command(topic: &[&str]) -> Option<String> {
    let [name] = topic else { return None };
    let mut commands = ROOT.levels.iter().flat_map(|level| level.commands);
    commands.find(|command| command.name == *name).map(command_help)
}
