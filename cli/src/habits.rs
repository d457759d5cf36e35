//! What people type because other programs take it. It gets its meaning if that is a read, and otherwise a hint.

use crate::failure::Failure;
use crate::misspelt::has_own_name;
use crate::options::Options;

/// A command, and an option that means `--follow` there.
const FOLLOW: &[(&str, &str)] = &[("status", "--watch"), ("status", "-w"), ("log", "-f")];

/// Words that are no command of ours, each with a hint.
const HINTS: &[(&[&str], &str)] = &[
    (&["login"], "'rhapsody host auth' logs in to hosts"),
    (&["logout"], "'rhapsody host deauth' deletes the logins"),
    (&["node", "list"], "'rhapsody status nodes' lists the nodes"),
    (&["node", "status"], "'rhapsody status nodes' lists the nodes"),
];

/// Translates a line that would otherwise be refused.
pub fn translate(line: Vec<String>) -> Vec<String> {
    if !has_own_name() {
        return line;
    }
    if line == ["version"] {
        return vec!["--version".to_owned()];
    }
    let following = FOLLOW.iter().find_map(|(command, option)| {
        let position = line.iter().position(|word| word == option)?;
        let mut line = line.clone();
        line[position] = "--follow".to_owned();
        Options::parse(line.clone()).is_ok_and(|(_, words)| words == [*command]).then_some(line)
    });
    following.unwrap_or(line)
}

/// Adds a hint to the error about an unknown command.
pub fn with_hint(failure: Failure, words: &[String]) -> Failure {
    let hint = HINTS.iter().find(|(habit, _)| words.get(..habit.len()).is_some_and(|typed| typed == *habit));
    match (failure, hint) {
        (Failure::Message(text), Some((_, hint))) if has_own_name() => {
            Failure::Message(format!("{text}\nHint: {hint}"))
        }
        (failure, _) => failure,
    }
}

/// The hint for an unknown option, on a line of its own.
pub fn option_hint(letter: char) -> &'static str {
    if letter == 'o' && has_own_name() { "\nHint: --json, or --output-format json, prints JSON" } else { "" }
}
