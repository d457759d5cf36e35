//! Help as plain text, wrapped for a terminal.

use super::{Topic, about, first_words, global_options, others, topics};
use crate::commands::{self, NOUNS, Noun};
use std::fmt::Write;
use textwrap::{Options, WordSeparator, WordSplitter};

pub const WIDTH: usize = 80;
/// A longer term has its description on the next line.
const TERM_WIDTH_MAX: usize = 26;

const FIRST_STEPS: &str = "  rhapsody host auth n1 n2 n3 -u hacluster
  rhapsody cluster setup web n1 n2 n3 --start --enable --wait
  rhapsody stonith create --help
  rhapsody resource create vip ocf:heartbeat:IPaddr2 ip=192.0.2.10
  rhapsody status
  rhapsody cluster check
";

/// The first words of all commands, grouped by task for the overview.
const TASKS: &[(&str, &str)] = &[
    ("Watch and troubleshoot", "status log explain simulate"),
    ("Run services", "resource constraint tag node property alert"),
    ("Set up a cluster", "host cluster stonith quorum qdevice booth dr"),
    ("Change the whole configuration", "config plan apply batch cib"),
    ("Control access", "permission acl token client pcsd"),
    ("Other tools", "crm tools lab completion man help"),
];

/// Help for a command, for all commands that begin with the words, or for the whole program.
pub fn help(words: &[&str]) -> String {
    let Some(name) = words.first() else { return overview() };
    if let Some((_, topic)) = others().into_iter().find(|(other, _)| other == name) {
        return command(&topic);
    }
    let Some(noun) = NOUNS.iter().find(|noun| noun.name == *name) else { return overview() };
    let owned: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    match commands::find(&owned).filter(|verb| !verb.words.is_empty() || noun.verbs.len() == 1) {
        Some(verb) => {
            let topic = Topic::of(noun, verb);
            let mut text = command(&topic);
            section(&mut text, "Related commands", &subcommands(noun, &topic.command));
            text
        }
        None => list(noun, words),
    }
}

/// Returns the text that follows an error in a command's arguments.
pub fn usage(topic: &Topic) -> String {
    let command = super::first_spelling(&topic.command);
    let hint = fill(&format!("'{command} --help' describes the arguments, with examples."), "", "");
    format!("{}{}{hint}", usage_line(&topic.usage()), fill(topic.summary(), "    ", "    "))
}

fn overview() -> String {
    let mut text = usage_line("rhapsody [-f FILE] [-h] [options] <command> ...");
    text.push_str("\nConfigure and watch a high-availability cluster.\n");
    let _ = write!(text, "\nFirst steps:\n{FIRST_STEPS}");
    let all = first_words();
    for (task, names) in TASKS {
        let terms = names.split(' ').filter_map(|name| all.iter().copied().find(|(word, _)| *word == name));
        section(&mut text, task, &Vec::from_iter(terms));
    }
    section(&mut text, "Common options", &global_options());
    text.push_str("\n'rhapsody <command> --help' shows the arguments and options of a command.\n");
    text.push_str("The manual is in /usr/share/doc/rhapsody/docs; begin with first-cluster.md.\n");
    text
}

fn list(noun: &Noun, words: &[&str]) -> String {
    let mut prefix = format!("rhapsody {}", words.join(" "));
    if subcommands(noun, &prefix).is_empty() {
        prefix = format!("rhapsody {}", noun.name);
    }
    let mut text = usage_line(&format!("{prefix} <command> ..."));
    let _ = write!(text, "\n{}", fill(&format!("{}.", about(noun)), "", ""));
    section(&mut text, "Commands", &subcommands(noun, &prefix));
    let _ = write!(
        text,
        "\n{}",
        fill(&format!("'{prefix} <command> --help' shows the arguments and examples."), "", "")
    );
    if let Some(bare) = topics(noun).into_iter().find(|topic| topic.command == prefix) {
        let _ = write!(text, "\nWithout a command:\n\n{}", command(&bare));
    }
    text
}

/// The commands that continue a prefix, with their summaries.
fn subcommands(noun: &Noun, prefix: &str) -> Vec<(String, String)> {
    let row = |topic: Topic| {
        let words = topic.command.strip_prefix(prefix)?.strip_prefix(' ')?.to_owned();
        let same = topic.same_as.as_deref().map(|other| other.trim_start_matches("rhapsody "));
        Some((words, same.map_or(topic.summary().to_owned(), |other| format!("The same as '{other}'."))))
    };
    topics(noun).into_iter().filter_map(row).collect()
}

fn command(topic: &Topic) -> String {
    let mut text = usage_line(&topic.usage());
    for paragraph in &topic.paragraphs {
        let _ = write!(text, "\n{}", fill(paragraph, "", ""));
    }
    section(&mut text, "Arguments", &topic.arguments);
    section(&mut text, "Options", &topic.options);
    text.push_str("\nExamples:\n");
    for example in &topic.examples {
        for line in example_lines(example, WIDTH - 2) {
            let _ = writeln!(text, "  {line}");
        }
    }
    text
}

fn usage_line(usage: &str) -> String {
    let lines = wrap(usage, WIDTH, "Usage: ", "           ", &[('<', '>')]);
    lines.join("\n") + "\n"
}

/// Wraps an example with backslashes, so that a shell reads it as one command.
pub fn example_lines(example: &str, width: usize) -> Vec<String> {
    let mut lines = wrap(example, width - 2, "", "    ", &[('\'', '\'')]);
    let continued = lines.len().saturating_sub(1);
    lines[..continued].iter_mut().for_each(|line| line.push_str(" \\"));
    lines
}

fn section<S: AsRef<str>>(text: &mut String, title: &str, terms: &[(S, S)]) {
    if terms.is_empty() {
        return;
    }
    let _ = writeln!(text, "\n{title}:");
    let widths = terms.iter().map(|(term, _)| term.as_ref().len());
    let width = widths.filter(|width| *width <= TERM_WIDTH_MAX).max().unwrap_or(TERM_WIDTH_MAX);
    let indent = " ".repeat(width + 4);
    for (term, description) in terms {
        let (term, description) = (term.as_ref(), description.as_ref());
        if term.len() > width {
            let _ = write!(text, "  {term}\n{}", fill(description, &indent, &indent));
        } else {
            text.push_str(&fill(description, &format!("  {term:width$}  "), &indent));
        }
    }
}

fn fill(text: &str, first: &str, rest: &str) -> String {
    wrap(text, WIDTH, first, rest, &[]).join("\n") + "\n"
}

/// Wraps at spaces only, and not between a pair of `brackets`.
fn wrap(text: &str, width: usize, first: &str, rest: &str, brackets: &[(char, char)]) -> Vec<String> {
    const NO_BREAK_SPACE: char = '\u{a0}';
    let mut closing = None;
    let mut joined = String::new();
    for (at, letter) in text.char_indices() {
        joined.push(if letter == ' ' && closing.is_some() { NO_BREAK_SPACE } else { letter });
        closing = match closing {
            Some(end) => (letter != end).then_some(end),
            // `< <file>` has a redirection before its placeholder.
            None if text[at..].starts_with("< ") => None,
            None => brackets.iter().find(|(open, _)| *open == letter).map(|(_, end)| *end),
        };
    }
    let options = Options::new(width)
        .initial_indent(first)
        .subsequent_indent(rest)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(&joined, options).iter().map(|line| line.replace(NO_BREAK_SPACE, " ")).collect()
}
