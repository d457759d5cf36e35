//! Finds the candidates for the word that is being typed: commands, options and names, each with a description.

use super::arguments::Position;
use super::is_safe_to_print;
use super::line::Line;
use crate::help::{self, Topic};

/// The options that are offered for every command.
const COMMON_OPTIONS: [&str; 5] = ["--help", "--host", "--context", "--debug", "-f"];

/// A word that the shell may offer.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Candidate {
    pub word: String,
    /// A short description, which may be empty.
    pub description: String,
}

impl Candidate {
    pub fn new(word: impl Into<String>, description: impl Into<String>) -> Candidate {
        Candidate { word: word.into(), description: description.into() }
    }
}

/// Returns a candidate without a description for each word that is not empty.
pub fn plain<'a>(words: impl IntoIterator<Item = &'a str>) -> Vec<Candidate> {
    words.into_iter().filter(|word| !word.is_empty()).map(|word| Candidate::new(word, "")).collect()
}

/// Turns each value into `name=value`.
pub fn assigned_to(name: &str, values: Vec<Candidate>) -> Vec<Candidate> {
    prefixed(&format!("{name}="), values)
}

pub fn prefixed(prefix: &str, values: Vec<Candidate>) -> Vec<Candidate> {
    values
        .into_iter()
        .map(|value| Candidate::new(format!("{prefix}{}", value.word), value.description))
        .collect()
}

/// Prints the candidates for the last word, one on each line. The line `@files` makes the shell add file names.
pub fn print(words: &[&str]) {
    let (current, before) = words.split_last().unwrap_or((&"", &[]));
    let line = Line::parse(before);
    let mut position = Position::new(&line);
    let mut candidates = find(&line, &mut position, current);
    candidates.extend(position.object_names());
    if position.wants_files {
        say!("@files");
    }
    candidates.sort();
    candidates.dedup_by(|a, b| a.word == b.word);
    for Candidate { word, description } in candidates {
        if word.starts_with(current) && is_safe_to_print(&word) {
            say!("{word}\t{}", on_one_line(&description));
        }
    }
}

fn find(line: &Line, position: &mut Position, current: &str) -> Vec<Candidate> {
    if let Some(option) = line.pending_option {
        return position.option_values(option, "", current);
    }
    match current.split_once('=') {
        Some((option, typed)) if option.starts_with("--") => {
            position.option_values(option, &format!("{option}="), typed)
        }
        _ if current.starts_with('-') => options(line),
        _ => command_words(line).into_iter().chain(position.arguments(current)).collect(),
    }
}

/// Replaces each run of spaces and control characters with one space.
fn on_one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_control() || c == ' ').filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ")
}

/// Returns the words that can continue the name of a command.
fn command_words(line: &Line) -> Vec<Candidate> {
    let Some(after_noun) = line.words.get(1..) else {
        return help::first_words().into_iter().map(|(word, about)| Candidate::new(word, about)).collect();
    };
    let Some(noun) = line.noun() else { return Vec::new() };
    let mut candidates = Vec::new();
    for spelling in line.spellings() {
        match spelling.words.strip_prefix(after_noun) {
            Some([last]) => candidates.push(Candidate::new(*last, Topic::of(noun, spelling.verb).summary())),
            Some([next, ..]) => candidates.push(Candidate::new(*next, "...")),
            Some([]) | None => {}
        }
    }
    candidates
}

fn options(line: &Line) -> Vec<Candidate> {
    let common = COMMON_OPTIONS.into_iter().filter_map(help::option);
    let terms = line.topic().options.into_iter().chain(common);
    terms.map(|(term, about)| Candidate::new(help::name_of(term), about)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Line<'_> {
        Line::parse(&text.split_whitespace().collect::<Vec<_>>())
    }

    fn offers(candidates: &[Candidate], word: &str) -> bool {
        candidates.iter().any(|candidate| candidate.word == word)
    }

    #[test]
    fn an_empty_line_offers_the_nouns() {
        assert!(offers(&command_words(&line("")), "resource"));
    }

    #[test]
    fn an_incomplete_verb_offers_only_its_continuations() {
        let candidates = command_words(&line("-f x.xml resource group"));
        assert!(offers(&candidates, "add"));
        assert!(!offers(&candidates, "create"));
    }

    #[test]
    fn the_options_depend_on_the_verb() {
        assert!(offers(&options(&line("property set")), "--dry-run"));
        assert!(!offers(&options(&line("property config")), "--dry-run"));
    }
}
