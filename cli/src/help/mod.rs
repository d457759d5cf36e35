//! Help for every command. Each command has one [`Topic`], which is the source of `--help`, the manual pages, the
//! reference in `docs/` and completion.
//!
//! The texts are in `cli/help` ([`source`]). Which options a command takes comes from its table row, so
//! that help cannot disagree with the parser.

pub mod groups;
pub mod man;
#[cfg(test)]
mod reference;
mod source;
#[cfg(test)]
mod tests;
pub mod text;

use crate::commands::{Noun, Verb, is_offered, offered_nouns};
use source::{Entry, File, Term};

/// The help of one command.
#[derive(Debug, Default)]
pub struct Topic {
    /// The command's name, such as `rhapsody resource delete|remove`.
    pub command: String,
    /// The arguments that follow the command, without options.
    pub synopsis: &'static str,
    /// The command that this one is an alias of.
    pub same_as: Option<String>,
    /// The description. Its first paragraph is the summary.
    pub paragraphs: Vec<&'static str>,
    pub arguments: Vec<Term>,
    pub options: Vec<Term>,
    pub examples: Vec<String>,
}

impl Topic {
    /// Returns the help of a verb. An alias gets the text of its command, with its own name in the examples.
    pub fn of(noun: &Noun, verb: &Verb) -> Topic {
        let command = full_command(noun.name, verb.words);
        let file = File::named(noun.name);
        let entry = file.entry(verb.words).cloned().unwrap_or_default();
        let mut options = verb.described();
        options.retain(|option| is_offered(&[noun.name, *option]));
        match entry.same_as {
            Some(reference) => Topic::alias(command, noun, reference, &options),
            None => Topic::new(command, &entry, file, &options),
        }
    }

    /// `reference` names the original command: `WORDS` of the same noun, or `/NOUN WORDS`.
    fn alias(command: String, noun: &Noun, reference: &str, options: &[&'static str]) -> Topic {
        let (noun_name, words) = match reference.strip_prefix('/') {
            Some(absolute) => absolute.split_once(' ').unwrap_or((absolute, "")),
            None => (noun.name, reference),
        };
        let file = File::named(noun_name);
        let entry = file.entry(words).cloned().unwrap_or_default();
        let topic = Topic::new(command, &entry, file, options);

        let original = first_spelling(&full_command(noun_name, words)).to_owned();
        let alias = first_spelling(&topic.command);
        let examples = topic.examples.iter().map(|example| example.replace(&original, alias)).collect();
        Topic { same_as: Some(original), examples, ..topic }
    }

    fn new(command: String, entry: &Entry, file: &File, options: &[&'static str]) -> Topic {
        Topic {
            command,
            synopsis: entry.synopsis,
            same_as: None,
            paragraphs: entry.paragraphs.clone(),
            arguments: argument_terms(entry, file),
            options: option_terms(options, entry, file),
            examples: entry.examples.iter().map(|example| (*example).to_owned()).collect(),
        }
    }

    pub fn summary(&self) -> &'static str {
        self.paragraphs.first().copied().unwrap_or_default()
    }

    /// The command with its synopsis, on one line.
    pub fn usage(&self) -> String {
        let options = if self.options.is_empty() { "" } else { "[options]" };
        let parts = [self.command.as_str(), self.synopsis, options];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }
}

/// Describes each placeholder of the synopsis once, unless the entry lists its own terms.
fn argument_terms(entry: &Entry, file: &File) -> Vec<Term> {
    if !entry.other_terms.is_empty() {
        return entry.other_terms.clone();
    }
    let mut terms: Vec<Term> = Vec::new();
    for placeholder in placeholders(entry.synopsis) {
        if terms.iter().all(|(term, _)| *term != placeholder) {
            terms.push((placeholder, description(placeholder, entry, file)));
        }
    }
    terms
}

/// Describes the options, with the placeholders of their values. One-letter options come first.
fn option_terms(names: &[&'static str], entry: &Entry, file: &File) -> Vec<Term> {
    let mut terms: Vec<Term> = Vec::new();
    for &name in names {
        // An entry may give the option's value another name.
        let own = entry.terms.iter().copied().find(|(term, _)| *term != name && name_of(term) == name);
        let spelling = own.or_else(|| option(name)).map_or(name, |(spelling, _)| spelling);
        terms.push((spelling, description(name, entry, file)));
    }
    terms.sort_by_key(|(spelling, _)| (spelling.starts_with("--"), *spelling));
    terms
}

/// Looks up an argument or option in the entry, then in its file, and then in the common file.
fn description(name: &str, entry: &Entry, file: &File) -> &'static str {
    let mut terms = entry.terms.iter().chain(&file.terms).chain(&File::common().terms);
    terms.find(|(term, _)| name_of(term) == name).map_or("", |&(_, text)| text)
}

/// Returns the arguments that follow a command, without options.
#[cfg(test)]
pub fn synopsis(noun_name: &str, verb: &Verb) -> &'static str {
    offered_nouns().find(|noun| noun.name == noun_name).map_or("", |noun| Topic::of(noun, verb).synopsis)
}

/// Returns the one-line description of a noun.
pub fn about(noun: &Noun) -> &'static str {
    File::named(noun.name).about
}

/// The commands of a noun, in the order of its help file.
pub fn topics(noun: &Noun) -> Vec<Topic> {
    let verb_of = |entry: &Entry| noun.offered_verbs().find(|verb| verb.words == entry.words);
    File::named(noun.name).entries.iter().filter_map(verb_of).map(|verb| Topic::of(noun, verb)).collect()
}

/// The name and the help of each command that is in no table, because it parses its own options.
pub fn self_parsing_commands() -> Vec<(&'static str, Topic)> {
    topics_of_file("others", |words| full_command(words, ""))
}

/// The name and the help of each daemon, and of the file of settings.
pub fn programs() -> Vec<(&'static str, Topic)> {
    topics_of_file("programs", str::to_owned)
}

/// Returns the words and the help of each entry of a file that belongs to no noun.
fn topics_of_file(name: &str, command_name: fn(&str) -> String) -> Vec<(&'static str, Topic)> {
    let file = File::named(name);
    file.entries
        .iter()
        .map(|entry| (entry.words, Topic::new(command_name(entry.words), entry, file, &[])))
        .collect()
}

/// Returns every word that can begin a command line, with its description, in alphabetical order.
pub fn first_words() -> Vec<Term> {
    let mut terms: Vec<Term> = offered_nouns().map(|noun| (noun.name, about(noun))).collect();
    for (name, topic) in self_parsing_commands() {
        terms.push((name, topic.summary().trim_end_matches('.')));
    }
    terms.sort_unstable();
    terms
}

/// The options that are not specific to one noun.
pub fn global_options() -> Vec<Term> {
    const NAMES: &[&str] = &[
        "-f",
        "--corosync_conf",
        "--dry-run",
        "--force",
        "--yes",
        "--wait",
        "--follow",
        "--output-format",
        "--json",
        "--skip-offline",
        "--host",
        "--context",
        "-u",
        "-p",
        "--request-timeout",
        "--debug",
        "--help",
        "--version",
    ];
    NAMES.iter().filter(|name| is_offered(&[**name])).filter_map(|name| option(name)).collect()
}

/// Returns an option's spelling and its general description, which a command may override.
pub fn option(name: &str) -> Option<Term> {
    File::common().terms.iter().copied().find(|(term, _)| name_of(term) == name)
}

/// Returns the `<...>` placeholders of a synopsis.
pub fn placeholders(synopsis: &str) -> impl Iterator<Item = &str> {
    synopsis
        .split_inclusive('>')
        .filter(|part| part.ends_with('>'))
        .filter_map(|part| Some(&part[part.rfind('<')?..]))
}

/// Strips the value's placeholder from an option. An argument is returned unchanged.
pub fn name_of(term: &str) -> &str {
    if term.starts_with('-') { term.split([' ', '[']).next().unwrap_or(term) } else { term }
}

fn full_command(noun: &str, words: &str) -> String {
    format!("rhapsody {noun} {words}").trim_end().to_owned()
}

/// Turns `rhapsody resource delete|remove` into `rhapsody resource delete`.
fn first_spelling(command: &str) -> &str {
    command.split('|').next().unwrap_or(command)
}
