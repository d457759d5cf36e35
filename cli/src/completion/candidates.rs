//! What may stand where somebody is typing: commands, options, names, each with what it is.

use super::{cib, is_one_line, names, parameters};
use crate::commands::{NOUNS, Noun, Verb};
use crate::help::{self, Topic};
use crate::options::{LETTERS, OPTIONS, Takes};

/// A word, and a few words about it.
pub type Candidate = (String, String);

/// The placeholders of a synopsis that stand for existing things, and the kind of their names.
const KINDS: &[(&str, &str)] = &[
    ("<resource id>", "resources"),
    ("<resource or pattern>", "resources"),
    ("<node>", "nodes"),
    ("<target>", "nodes"),
    ("<stonith id>", "stonith"),
    ("<group id>", "groups"),
    ("<tag id>", "tags"),
    ("<constraint id>", "constraints"),
    ("<file>", "files"),
    ("<certificate file>", "files"),
];

/// Prints candidates for the last word, a line each; `@files` asks the shell for file names.
pub fn print(words: &[&str]) {
    let (current, before) = words.split_last().unwrap_or((&"", &[]));
    let line = Line::read(before);
    if line.wants_file {
        say!("@files");
        return;
    }
    let mut found = if line.wants_value {
        Vec::new()
    } else if current.starts_with('-') {
        options(&line)
    } else if let Some(found) = parameters::candidates(&line.words, current, line.file) {
        found
    } else {
        let kinds = line.kinds();
        if kinds.contains(&"files") {
            say!("@files");
        }
        let mut found = next(&line);
        let kinds: Vec<&str> = kinds.into_iter().filter(|kind| *kind != "files").collect();
        if let Some(cib) = (!kinds.is_empty()).then(|| cib(line.file)).flatten() {
            for kind in kinds {
                let about = kind.trim_end_matches('s');
                found.extend(names(&cib, kind).into_iter().map(|name| (name, about.to_owned())));
            }
        }
        found
    };
    found.sort();
    found.dedup_by(|a, b| a.0 == b.0);
    for (word, about) in found.iter().filter(|(word, _)| word.starts_with(current) && is_one_line(word)) {
        let about: Vec<&str> =
            about.split(|c: char| c.is_control() || c == ' ').filter(|word| !word.is_empty()).collect();
        say!("{word}\t{}", about.join(" "));
    }
}

/// What has been typed before the word in question.
#[derive(Default)]
struct Line<'a> {
    words: Vec<&'a str>,
    file: Option<&'a str>,
    /// The word is the value of an option.
    wants_value: bool,
    wants_file: bool,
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
            line.wants_value = value.is_none();
            line.wants_file = value.is_none()
                && matches!(word, "-f" | "--corosync_conf" | "--booth-conf" | "--booth-key" | "--token");
        }
        line
    }

    fn noun(&self) -> Option<&'static Noun> {
        NOUNS.iter().find(|noun| Some(&noun.name) == self.words.first())
    }

    /// Verbs that begin with the words typed, and how many of those words are theirs.
    fn verbs(&self) -> impl Iterator<Item = (&'static Verb, Vec<&'static str>)> {
        self.noun()
            .into_iter()
            .flat_map(|noun| noun.verbs)
            .flat_map(|verb| verb.spellings().map(move |words| (verb, words)))
    }

    /// The command that is there already, the longest one.
    fn verb(&self) -> Option<&'static Verb> {
        let typed = self.words.get(1..)?;
        let fits =
            |words: &[&str]| words.len() <= typed.len() && words.iter().zip(typed).all(|(a, b)| a == b);
        self.verbs()
            .filter(|(_, words)| fits(words))
            .max_by_key(|(_, words)| words.len())
            .map(|(verb, _)| verb)
    }

    /// Kinds of names that the command wants.
    fn kinds(&self) -> Vec<&'static str> {
        let synopsis = self.verb().map_or("", |verb| help::synopsis(self.words[0], verb));
        KINDS
            .iter()
            .filter(|(placeholder, _)| synopsis.contains(placeholder))
            .map(|(_, kind)| *kind)
            .collect()
    }
}

/// The words that commands go on with.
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
    let own = line.noun().zip(line.verb()).map(|(noun, verb)| Topic::of(noun, verb).options);
    let everywhere = ["--help", "--host", "--debug", "-f"].into_iter().filter_map(help::option);
    let all = own.into_iter().flatten().chain(everywhere);
    all.map(|(name, about)| (help::name_of(name).to_owned(), about.to_owned())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(found: Vec<Candidate>) -> Vec<String> {
        found.into_iter().map(|(word, _)| word).collect()
    }

    #[test]
    fn words_go_on_as_commands_do() {
        let line = |text: &'static str| Line::read(&text.split_whitespace().collect::<Vec<_>>());
        assert!(words(next(&line(""))).contains(&"resource".to_owned()));
        let after_group = words(next(&line("-f x.xml resource group")));
        assert!(after_group.contains(&"add".to_owned()) && !after_group.contains(&"create".to_owned()));
        assert_eq!(line("-f x.xml resource delete").kinds(), ["resources"]);
        assert!(line("-f").wants_file && line("--name").wants_value && !line("--force").wants_value);
        assert!(words(options(&line("property set"))).contains(&"--dry-run".to_owned()));
        assert!(!words(options(&line("property config"))).contains(&"--dry-run".to_owned()));
    }
}
