//! Help as plain text, wrapped for a terminal.

use super::groups::{self, Heading};
use super::{Topic, about, first_words, global_options, self_parsing_commands, topics};
use crate::commands::{self, Noun};
use std::fmt::Write;
use textwrap::{Options, WordSeparator, WordSplitter};

/// The longest line of any help text.
pub const WIDTH: usize = 80;
/// A longer term has its description on the next line.
const TERM_WIDTH_MAX: usize = 26;
/// The indentation of terms and examples.
const INDENT: &str = "  ";
const NO_BREAK_SPACE: char = '\u{a0}';

const FIRST_STEPS: &str = "  rhapsody host auth n1 n2 n3 -u hacluster
  rhapsody cluster setup web n1 n2 n3 --enable
  rhapsody context use web                    # unless you are on a node
  rhapsody cluster start --all --wait
  rhapsody stonith create --help
  rhapsody resource create vip ocf:heartbeat:IPaddr2 ip=192.0.2.10
  rhapsody status
  rhapsody cluster check
Without a password, form the cluster with 'cluster init' and 'cluster join'.
";

/// The first words of all commands, grouped by task for the overview.
const TASKS: &[(&str, &str)] = &[
    ("Watch and troubleshoot", "status log explain simulate"),
    ("Run services", "resource volume constraint tag node property alert"),
    ("Set up a cluster", "host context cluster stonith quorum qdevice booth dr"),
    ("Change the whole configuration", "config plan apply batch cib"),
    ("Control access", "permission acl token client pcsd"),
    ("Other tools", "crm tools lab completion man help"),
];

/// Returns the help for a command, for all commands that begin with the words, or for the whole program.
pub fn help(words: &[&str]) -> String {
    let Some(first_word) = words.first() else { return overview() };
    if let Some((_, topic)) = self_parsing_commands().into_iter().find(|(name, _)| name == first_word) {
        return command_help(&topic);
    }
    let Some(noun) = commands::offered_nouns().find(|noun| noun.name == *first_word) else {
        return overview();
    };
    let command_line: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
    // A noun alone gets the list of its commands, unless it has no others.
    match commands::find(&command_line).filter(|verb| !verb.words.is_empty() || noun.verbs.len() == 1) {
        Some(verb) => {
            let topic = Topic::of(noun, verb);
            let mut text = command_help(&topic);
            add_section(&mut text, "Related commands", &subcommands(noun, &topic.command));
            text
        }
        None => command_list(noun, words),
    }
}

/// Returns the text that follows an error in a command's arguments.
pub fn usage(topic: &Topic) -> String {
    let command = super::first_spelling(&topic.command);
    let summary = indented(topic.summary(), "    ", "    ");
    let hint = paragraph(&format!("'{command} --help' describes the arguments, with examples."));
    format!("{}{summary}{hint}", usage_line(&topic.usage()))
}

/// Wraps an example with backslashes, so that a shell reads it as one command.
pub fn example_lines(example: &str, width: usize) -> Vec<String> {
    const CONTINUATION: &str = " \\";

    let mut lines = wrap(&protect_spaces(example, '\'', '\''), width - CONTINUATION.len(), "", "    ");
    let last = lines.len().saturating_sub(1);
    lines[..last].iter_mut().for_each(|line| line.push_str(CONTINUATION));
    lines
}

fn overview() -> String {
    let mut text = usage_line("rhapsody [-f FILE] [-h] [options] <command> ...");
    text.push_str("\nConfigure and watch a high-availability cluster.\n");
    text.push_str("\nFirst steps:\n");
    let steps = FIRST_STEPS.split_inclusive('\n');
    text.extend(steps.filter(|step| step.split_whitespace().all(|word| commands::is_offered(&[word]))));
    let described_words = first_words();
    let find_term = |name: &str| described_words.iter().copied().find(|(word, _)| *word == name);
    for (task, names) in TASKS {
        let terms: Vec<_> = names.split(' ').filter_map(find_term).collect();
        add_section(&mut text, task, &terms);
    }
    add_section(&mut text, "Common options", &global_options());
    text.push_str("\n'rhapsody <command> --help' shows the arguments and options of a command.\n");
    text.push_str("The manual is in /usr/share/doc/rhapsody/docs; begin with first-cluster.md.\n");
    text
}

/// Lists the commands that begin with `words`, or all commands of the noun if none does.
fn command_list(noun: &Noun, words: &[&str]) -> String {
    let mut prefix = format!("rhapsody {}", words.join(" "));
    if subcommands(noun, &prefix).is_empty() {
        prefix = format!("rhapsody {}", noun.name);
    }
    let mut text = usage_line(&format!("{prefix} <command> ..."));
    add_paragraph(&mut text, &format!("{}.", about(noun)));
    let is_grouped = prefix == format!("rhapsody {}", noun.name) && !crate::version::is_called_pcs();
    let rows = subcommands(noun, &prefix);
    let sections = if is_grouped { groups::sort(noun, rows) } else { [(Heading::Commands, rows)].into() };
    for (heading, rows) in sections {
        add_section(&mut text, heading.title(), &rows);
    }
    add_paragraph(&mut text, &format!("'{prefix} <command> --help' shows the arguments and examples."));
    if let Some(topic) = topics(noun).into_iter().find(|topic| topic.command == prefix) {
        let _ = write!(text, "\nWithout a command:\n\n{}", command_help(&topic));
    }
    text
}

/// Returns the remaining words and the summary of each command that continues `prefix`.
fn subcommands(noun: &Noun, prefix: &str) -> Vec<(String, String)> {
    let row = |topic: Topic| {
        let words = topic.command.strip_prefix(prefix)?.strip_prefix(' ')?.to_owned();
        let summary = match &topic.same_as {
            Some(original) => format!("The same as '{}'.", original.trim_start_matches("rhapsody ")),
            None => topic.summary().to_owned(),
        };
        Some((words, summary))
    };
    topics(noun).into_iter().filter_map(row).collect()
}

fn command_help(topic: &Topic) -> String {
    let mut text = usage_line(&topic.usage());
    for content in &topic.paragraphs {
        add_paragraph(&mut text, content);
    }
    add_section(&mut text, "Arguments", &topic.arguments);
    add_section(&mut text, "Options", &topic.options);
    text.push_str("\nExamples:\n");
    for example in &topic.examples {
        for line in example_lines(example, WIDTH - INDENT.len()) {
            let _ = writeln!(text, "{INDENT}{line}");
        }
    }
    text
}

/// Wraps a usage line, but not inside a placeholder such as `<resource id>`.
fn usage_line(usage: &str) -> String {
    indented(&protect_spaces(usage, '<', '>'), "Usage: ", "           ")
}

/// Adds a title and a table of terms with their descriptions, unless there are no terms.
fn add_section<S: AsRef<str>>(text: &mut String, title: &str, terms: &[(S, S)]) {
    if terms.is_empty() {
        return;
    }
    let _ = writeln!(text, "\n{title}:");
    let widths = terms.iter().map(|(term, _)| term.as_ref().len());
    let width = widths.filter(|width| *width <= TERM_WIDTH_MAX).max().unwrap_or(TERM_WIDTH_MAX);
    let term_column = |term: &str| format!("{INDENT}{term:width$}  ");
    let blank_column = term_column("");
    for (term, description) in terms {
        let (term, description) = (term.as_ref(), description.as_ref());
        if term.len() > width {
            let _ = write!(text, "{INDENT}{term}\n{}", indented(description, &blank_column, &blank_column));
        } else {
            text.push_str(&indented(description, &term_column(term), &blank_column));
        }
    }
}

/// Adds an empty line and a paragraph.
fn add_paragraph(text: &mut String, content: &str) {
    text.push('\n');
    text.push_str(&paragraph(content));
}

fn paragraph(content: &str) -> String {
    indented(content, "", "")
}

/// Wraps `content` to [`WIDTH`], and ends each line with a newline.
fn indented(content: &str, first_indent: &str, later_indent: &str) -> String {
    wrap(content, WIDTH, first_indent, later_indent).join("\n") + "\n"
}

/// Replaces the spaces between `open` and `close`, so that [`wrap`] does not break there.
fn protect_spaces(text: &str, open: char, close: char) -> String {
    let mut protected = String::new();
    let mut is_inside = false;
    for (offset, ch) in text.char_indices() {
        protected.push(if is_inside && ch == ' ' { NO_BREAK_SPACE } else { ch });
        // In `< <file>`, the first `<` is a redirection and opens no placeholder.
        let is_redirection = text[offset..].starts_with("< ");
        is_inside = if is_inside { ch != close } else { ch == open && !is_redirection };
    }
    protected
}

/// Wraps at spaces only, and restores the spaces that [`protect_spaces`] has replaced.
fn wrap(text: &str, width: usize, first_indent: &str, later_indent: &str) -> Vec<String> {
    let options = Options::new(width)
        .initial_indent(first_indent)
        .subsequent_indent(later_indent)
        .break_words(false)
        .word_separator(WordSeparator::AsciiSpace)
        .word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(text, options).iter().map(|line| line.replace(NO_BREAK_SPACE, " ")).collect()
}
