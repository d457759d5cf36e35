//! Reads the part of the command line that comes before the word being completed.

use crate::commands::{NOUNS, Noun, Verb};
use crate::help::Topic;
use crate::options::{LETTERS, OPTIONS, Takes};

#[derive(Default)]
pub struct Line<'a> {
    /// The words other than options and their values.
    pub words: Vec<&'a str>,
    /// The value of `-f`.
    pub file: Option<&'a str>,
    /// The value of `--host`.
    pub host: Option<&'a str>,
    /// The value of `--context`.
    pub context: Option<&'a str>,
    /// The option whose value is being typed.
    pub pending_option: Option<&'a str>,
}

/// One way to type a verb, which may have several words.
pub struct Spelling {
    pub verb: &'static Verb,
    pub words: Vec<&'static str>,
}

impl<'a> Line<'a> {
    pub fn parse(typed: &[&'a str]) -> Line<'a> {
        let mut line = Line::default();
        let mut typed = typed.iter().copied();
        while let Some(word) = typed.next() {
            if !word.starts_with('-') {
                line.words.push(word);
                continue;
            }
            let (option, value) = match word.split_once('=') {
                Some((option, value)) => (option, Some(value)),
                None if takes_value(word) => (word, typed.next()),
                None => continue,
            };
            match option {
                "-f" => line.file = value,
                "--host" => line.host = value,
                "--context" => line.context = value,
                _ => {}
            }
            line.pending_option = value.is_none().then_some(option);
        }
        line
    }

    pub fn noun(&self) -> Option<&'static Noun> {
        NOUNS.iter().find(|noun| Some(&noun.name) == self.words.first())
    }

    /// Returns each spelling of each verb of the typed noun.
    pub fn spellings(&self) -> impl Iterator<Item = Spelling> {
        self.noun()
            .into_iter()
            .flat_map(|noun| noun.verbs)
            .flat_map(|verb| verb.spellings().map(move |words| Spelling { verb, words }))
    }

    /// Returns the help of the typed command, which is empty until a verb is complete.
    pub fn topic(&self) -> Topic {
        match (self.noun(), self.typed_verb()) {
            (Some(noun), Some(spelling)) => Topic::of(noun, spelling.verb),
            _ => Topic::default(),
        }
    }

    /// Returns the words after the noun and the verb, or all words until a verb is complete.
    pub fn arguments(&self) -> &[&'a str] {
        let command_length = self.typed_verb().map_or(0, |spelling| 1 + spelling.words.len());
        &self.words[command_length..]
    }

    /// Returns the longest verb that has been typed completely.
    fn typed_verb(&self) -> Option<Spelling> {
        let after_noun = self.words.get(1..)?;
        self.spellings()
            .filter(|spelling| after_noun.starts_with(&spelling.words))
            .max_by_key(|spelling| spelling.words.len())
    }
}

/// Returns whether the word after `option` is its value.
fn takes_value(option: &str) -> bool {
    OPTIONS.iter().any(|(name, takes)| *takes == Takes::Value && *name == option)
        || LETTERS.iter().any(|(letter, _, takes)| *takes == Takes::Value && format!("-{letter}") == option)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_option_that_takes_a_value_is_pending() {
        assert_eq!(Line::parse(&["-f"]).pending_option, Some("-f"));
        assert_eq!(Line::parse(&["--force"]).pending_option, None);
    }
}
