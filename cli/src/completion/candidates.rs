//! Finds the candidates for the word that is being typed: commands, options and names, each with a description.

use super::{arguments, is_one_line};
use crate::commands::{NOUNS, Noun, Verb};
use crate::help::{self, Topic};
use crate::options::{LETTERS, OPTIONS, Takes};

/// A word and its short description.
pub type Candidate = (String, String);

/// Prints the candidates for the last word, one on each line. The line `@files` makes the shell add file names.
pub fn print(words: &[&str]) {
    let (current, before) = words.split_last().unwrap_or((&"", &[]));
    let line = Line::read(before);
    let topic =
        line.noun().zip(line.verb()).map(|(noun, (verb, _))| Topic::of(noun, verb)).unwrap_or_default();
    let mut position =
        arguments::Position::new(&line.words, line.verb().map_or(0, |(_, used)| used + 1), &topic, line.file);
    let mut candidates = match (line.option, current.split_once('=')) {
        (Some(option), _) => position.option_candidates(option),
        (None, Some((option, _))) if option.starts_with("--") => {
            arguments::prefixed(option, position.option_candidates(option))
        }
        _ if current.starts_with('-') => options(&line),
        _ => [next(&line), position.argument_candidates(current)].concat(),
    };
    if position.wants_files {
        say!("@files");
    }
    candidates.sort();
    candidates.dedup_by(|a, b| a.0 == b.0);
    for (word, about) in candidates.iter().filter(|(word, _)| word.starts_with(current) && is_one_line(word))
    {
        let about: Vec<&str> =
            about.split(|c: char| c.is_control() || c == ' ').filter(|word| !word.is_empty()).collect();
        say!("{word}\t{}", about.join(" "));
    }
}

/// The command line before the word that is being completed.
#[derive(Default)]
struct Line<'a> {
    words: Vec<&'a str>,
    file: Option<&'a str>,
    /// The option whose value is being typed.
    option: Option<&'a str>,
}

impl<'a> Line<'a> {
    fn read(before: &[&'a str]) -> Line<'a> {
        let mut line = Line::default();
        let mut before = before.iter().copied();
        while let Some(word) = before.next() {
            if !word.starts_with('-') {
                line.words.push(word);
                continue;
            }
            let long = OPTIONS.iter().any(|(name, _, takes)| *name == word && *takes == Takes::Value);
            let short = LETTERS.iter().any(|(letter, takes)| {
                *takes == Takes::Value && word.strip_prefix('-') == Some(letter.to_string().as_str())
            });
            if !long && !short {
                continue;
            }
            let value = before.next();
            if word == "-f" {
                line.file = value;
            }
            line.option = value.is_none().then_some(word);
        }
        line
    }

    fn noun(&self) -> Option<&'static Noun> {
        NOUNS.iter().find(|noun| Some(&noun.name) == self.words.first())
    }

    /// Returns each spelling of each verb of the typed noun.
    fn verbs(&self) -> impl Iterator<Item = (&'static Verb, Vec<&'static str>)> {
        self.noun()
            .into_iter()
            .flat_map(|noun| noun.verbs)
            .flat_map(|verb| verb.spellings().map(move |words| (verb, words)))
    }

    /// Returns the longest verb that has been typed completely, and its number of words.
    fn verb(&self) -> Option<(&'static Verb, usize)> {
        let typed = self.words.get(1..)?;
        let fitting = self.verbs().filter(|(_, words)| typed.starts_with(words));
        fitting.map(|(verb, words)| (verb, words.len())).max_by_key(|(_, used)| *used)
    }
}

/// Returns the words that can continue the name of a command.
fn next(line: &Line<'_>) -> Vec<Candidate> {
    if line.words.is_empty() {
        return help::first_words()
            .iter()
            .map(|(word, about)| ((*word).to_owned(), (*about).to_owned()))
            .collect();
    }
    let Some(noun) = line.noun() else { return Vec::new() };
    let typed = &line.words[1..];
    line.verbs()
        .filter(|(_, words)| words.len() > typed.len() && words.iter().zip(typed).all(|(a, b)| a == b))
        .map(|(verb, words)| {
            let about = if words.len() == typed.len() + 1 { Topic::of(noun, verb).summary() } else { "..." };
            (words[typed.len()].to_owned(), about.to_owned())
        })
        .collect()
}

fn options(line: &Line<'_>) -> Vec<Candidate> {
    let specific = line.noun().zip(line.verb()).map(|(noun, (verb, _))| Topic::of(noun, verb).options);
    let everywhere = ["--help", "--host", "--debug", "-f"].into_iter().filter_map(help::option);
    let all = specific.into_iter().flatten().chain(everywhere);
    all.map(|(name, about)| (help::name_of(name).to_owned(), about.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(found: Vec<Candidate>) -> Vec<String> {
        found.into_iter().map(|(word, _)| word).collect()
    }

    #[test]
    fn candidates_follow_the_command_tables() {
        let line = |text: &'static str| Line::read(&text.split_whitespace().collect::<Vec<_>>());
        assert!(words(next(&line(""))).contains(&"resource".to_owned()));
        let after_group = words(next(&line("-f x.xml resource group")));
        assert!(after_group.contains(&"add".to_owned()) && !after_group.contains(&"create".to_owned()));
        assert_eq!([line("-f").option, line("--force").option], [Some("-f"), None]);
        assert!(words(options(&line("property set"))).contains(&"--dry-run".to_owned()));
        assert!(!words(options(&line("property config"))).contains(&"--dry-run".to_owned()));
    }
}
