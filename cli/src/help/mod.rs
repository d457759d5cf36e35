//! Help for every command. Each command has one [`Topic`], which is the source of `--help`, the manual pages, the
//! reference in `docs/` and completion.
//!
//! The texts are in `cli/help` ([`source`]). Which options a command takes comes from its table row, so
//! that help cannot disagree with the parser.

pub mod man;
#[cfg(test)]
mod reference;
mod source;
#[cfg(test)]
mod tests;
pub mod text;

use crate::commands::{NOUNS, Noun, Verb};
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
    pub paragraphs: Vec<&'static str>,
    pub arguments: Vec<Term>,
    pub options: Vec<Term>,
    pub examples: Vec<String>,
}

impl Topic {
    /// Returns the help of a verb. An alias gets the text of its command, with its own name in the examples.
    pub fn of(noun: &Noun, verb: &Verb) -> Topic {
        let mut file = File::of(noun.name);
        let command = command_of(noun.name, verb.words);
        let mut entry = file.entry(verb.words).cloned().unwrap_or_default();
        let same_as = entry.same_as.map(|other| {
            let (name, words) = match other.strip_prefix('/') {
                Some(other) => other.split_once(' ').unwrap_or((other, "")),
                None => (noun.name, other),
            };
            file = File::of(name);
            entry = file.entry(words).cloned().unwrap_or_default();
            first_spelling(&command_of(name, words)).to_owned()
        });
        let mut topic = Topic::new(command, &entry, file, verb.options);
        if let Some(other) = &same_as {
            let alias = first_spelling(&topic.command);
            topic.examples = topic.examples.iter().map(|line| line.replace(other, alias)).collect();
        }
        Topic { same_as, ..topic }
    }

    fn new(command: String, entry: &Entry, file: &File, options: &[&'static str]) -> Topic {
        let common = File::of("common");
        let described = |name: &str| {
            let mut terms = entry.terms.iter().chain(&file.terms).chain(&common.terms);
            terms.find(|(term, _)| name_of(term) == name).map_or("", |(_, text)| text)
        };
        let mut arguments = entry.other_terms.clone();
        if arguments.is_empty() {
            for name in placeholders(entry.synopsis) {
                if arguments.iter().all(|(known, _)| *known != name) {
                    arguments.push((name, described(name)));
                }
            }
        }
        let written = |name| common.terms.iter().map(|(term, _)| *term).find(|term| name_of(term) == name);
        let mut options: Vec<Term> =
            options.iter().map(|name| (written(*name).unwrap_or(name), described(name))).collect();
        options.sort_by_key(|(name, _)| (name.starts_with("--"), *name));
        Topic {
            command,
            synopsis: entry.synopsis,
            same_as: None,
            paragraphs: entry.paragraphs.clone(),
            arguments,
            options,
            examples: entry.examples.iter().map(|line| (*line).to_owned()).collect(),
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

/// Returns the arguments that follow a command, without options.
#[cfg(test)]
pub fn synopsis(noun: &str, verb: &Verb) -> &'static str {
    NOUNS.iter().find(|known| known.name == noun).map_or("", |noun| Topic::of(noun, verb).synopsis)
}

/// Returns the one-line description of a noun.
pub fn about(noun: &Noun) -> &'static str {
    File::of(noun.name).about
}

/// The commands of a noun, in the order of its help file.
pub fn topics(noun: &Noun) -> Vec<Topic> {
    let verb = |entry: &Entry| noun.verbs.iter().find(|verb| verb.words == entry.words);
    File::of(noun.name).entries.iter().filter_map(verb).map(|verb| Topic::of(noun, verb)).collect()
}

/// The commands that are in no table, because they parse their own options.
pub fn others() -> Vec<(&'static str, Topic)> {
    standalone("others", |words| command_of(words, ""))
}

/// The topics of the daemons and their settings.
pub fn programs() -> Vec<(&'static str, Topic)> {
    standalone("programs", str::to_owned)
}

fn standalone(name: &str, command: fn(&str) -> String) -> Vec<(&'static str, Topic)> {
    let file = File::of(name);
    file.entries
        .iter()
        .map(|entry| (entry.words, Topic::new(command(entry.words), entry, file, &[])))
        .collect()
}

/// Returns every word that can begin a command line, with its description, in alphabetical order.
pub fn first_words() -> Vec<Term> {
    let others = others().into_iter().map(|(name, topic)| (name, topic.summary().trim_end_matches('.')));
    let mut all: Vec<Term> = NOUNS.iter().map(|noun| (noun.name, about(noun))).chain(others).collect();
    all.sort_unstable();
    all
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
        "--skip-offline",
        "--host",
        "-u",
        "-p",
        "--request-timeout",
        "--debug",
        "--help",
        "--version",
    ];
    NAMES.iter().filter_map(|name| option(name)).collect()
}

/// Returns an option's spelling and its general description, which a command may override.
pub fn option(name: &str) -> Option<Term> {
    File::of("common").terms.iter().copied().find(|(term, _)| name_of(term) == name)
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

fn command_of(noun: &str, words: &str) -> String {
    format!("rhapsody {noun} {words}").trim_end().to_owned()
}

fn first_spelling(command: &str) -> &str {
    command.split('|').next().unwrap_or(command)
}
