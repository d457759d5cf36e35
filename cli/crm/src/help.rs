//! `help`: renders the tables of levels and commands as text.

use crate::levels::{Command, Level, ROOT};
use crate::say;
use crate::shell::{CommandResult, Shell};
use std::fmt::Write;

pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let topic: Vec<&str> = words[1..].iter().map(String::as_str).collect();
    let current_level = shell.path.last().copied();
    let text = match (topic.as_slice(), current_level) {
        ([] | ["overview" | "topics" | "Overview" | "Topics"], None) => overview(),
        ([], Some(level)) => level_help(level),
        (topic, current_level) => {
            let found = current_level.and_then(|level| find(level, topic)).or_else(|| find(&ROOT, topic));
            let Some(text) = found else {
                let topic = topic.join(" ");
                return Err(
                    format!("help: No help found for \"crm {topic}\"; 'help' lists everything").into()
                );
            };
            text
        }
    };
    say::line(text.trim_end());
    Ok(())
}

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

fn level_help(level: &Level) -> String {
    let mut text = match level.about {
        "" => "Commands:\n".to_owned(),
        about => format!("{}/ {about}\n", level.name),
    };
    for inner in level.levels {
        let _ = writeln!(text, "  {:<18} {}", format!("{}/", inner.name), inner.about);
    }
    for command in level.commands {
        let _ = writeln!(text, "  {:<18} {}", command.name, command.about);
    }
    text
}

pub fn command_help(command: &Command) -> String {
    let mut text =
        format!("{}: {}\n\nUsage:\n\n  {} {}\n", command.name, command.about, command.name, command.usage);
    if !command.old_names.is_empty() {
        let _ = writeln!(text, "\nOlder names: {}", command.old_names.join(", "));
    }
    text
}

/// Returns the help for a command or level, found by its path or, from the root, by its bare name.
fn find(level: &Level, topic: &[&str]) -> Option<String> {
    let (first, rest) = topic.split_first()?;
    if let Some(inner) = level.levels.iter().find(|inner| inner.name == *first) {
        return if rest.is_empty() { Some(level_help(inner)) } else { find(inner, rest) };
    }
    let command =
        level.commands().find(|command| command.name == *first || command.old_names.contains(first));
    if let Some(command) = command.filter(|_| rest.is_empty()) {
        return Some(command_help(command));
    }
    // Only the root searches its sublevels. Deeper levels mostly repeat those of the root.
    let inner = level.levels.iter().filter(|_| level.name == ROOT.name);
    inner
        .filter_map(|inner| inner.commands.iter().find(|c| c.name == *first && rest.is_empty()))
        .map(command_help)
        .next()
}
