//! Builds a command of `rhapsody` on one line, quoted for a shell.

use super::cmd::{pair, quote};
use rhapsody_ops::resource::create::Attributes;

/// A command line under construction. Each method appends words.
pub struct CommandLine(String);

impl CommandLine {
    /// Begins with the program's name and `words`, which are not quoted.
    pub fn new(words: &str) -> Self {
        CommandLine(format!("rhapsody {words}"))
    }

    /// Appends words that need no quotes, or already have them.
    pub fn raw(mut self, words: &str) -> Self {
        self.0.push(' ');
        self.0.push_str(words);
        self
    }

    /// Appends a word, with quotes if it needs them.
    pub fn word(self, word: &str) -> Self {
        self.raw(&quote(word))
    }

    /// Appends each word of a list or an `Option`.
    pub fn words<'a>(self, words: impl IntoIterator<Item = &'a String>) -> Self {
        words.into_iter().fold(self, |line, word| line.word(word))
    }

    /// Appends each pair as `name=value`.
    pub fn pairs<'a>(self, pairs: impl IntoIterator<Item = (&'a String, &'a String)>) -> Self {
        pairs.into_iter().fold(self, |line, (name, value)| line.raw(&pair(name, value)))
    }

    /// Appends `name=value` if there is a value.
    pub fn option(self, name: &str, value: Option<&String>) -> Self {
        match value {
            Some(value) => self.raw(&pair(name, value)),
            None => self,
        }
    }

    /// Appends the keyword and the words, unless there are no words.
    pub fn keyword_words(self, keyword: &str, words: &[String]) -> Self {
        if words.is_empty() { self } else { self.raw(keyword).words(words) }
    }

    /// Appends the keyword and the pairs, unless there are no pairs.
    pub fn keyword_pairs(self, keyword: &str, pairs: &Attributes) -> Self {
        if pairs.is_empty() { self } else { self.raw(keyword).pairs(pairs) }
    }

    pub fn into_string(self) -> String {
        self.0
    }
}
