//! The rendered form of an object: lines of words, with quotes where a value needs them.

use rhapsody_text::printable::is_unprintable;

/// A word in two forms: `shown` is printed, possibly quoted or masked, and `raw` is the value that it represents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    pub shown: String,
    pub raw: String,
}

/// A line of an object, indented by `depth` tabs.
#[derive(Debug, Clone, Default)]
pub struct Line {
    pub depth: usize,
    pub words: Vec<Word>,
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty() || !text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'))
}

/// Puts `text` in double quotes. A backslash is doubled only where it would be read as an escape, so that patterns stay
/// as crmsh shows them.
pub fn quoted(text: &str) -> String {
    let mut shown = String::from('"');
    let mut letters = text.chars().peekable();
    while let Some(letter) = letters.next() {
        if letter == '"' || (letter == '\\' && matches!(letters.peek(), None | Some('"' | '\\'))) {
            shown.push('\\');
        }
        shown.push(letter);
    }
    shown + "\""
}

/// The mask that is shown in place of a secret.
pub const OBSCURED: &str = "******";

/// Whether every printed word parses back to its raw value. The language has no escape for a line break.
pub fn is_readable(lines: &[Line]) -> bool {
    let obscured = format!("={}", value(OBSCURED));
    lines.iter().flat_map(|line| &line.words).all(|Word { shown, raw }| {
        let is_exact = || crate::script::reads_as(shown, raw) || shown.ends_with(&obscured);
        (shown.is_empty() && raw.is_empty()) || (!shown.contains(is_unprintable) && is_exact())
    })
}

/// Returns `text`, quoted if necessary.
pub fn value(text: &str) -> String {
    if needs_quotes(text) { quoted(text) } else { text.to_owned() }
}

impl Line {
    pub fn new(depth: usize) -> Line {
        Line { depth, words: Vec::new() }
    }

    /// Appends a word that needs no quotes.
    pub fn word(&mut self, text: impl Into<String>) -> &mut Line {
        let text = text.into();
        self.words.push(Word { shown: text.clone(), raw: text });
        self
    }

    /// Appends a word whose printed form differs from its value.
    pub fn shown_as(&mut self, shown: impl Into<String>, raw: impl Into<String>) -> &mut Line {
        self.words.push(Word { shown: shown.into(), raw: raw.into() });
        self
    }

    /// Appends `name=text`, with the value quoted if necessary.
    pub fn pair(&mut self, name: &str, text: &str) -> &mut Line {
        self.shown_as(format!("{name}={}", value(text)), format!("{name}={text}"))
    }
}

/// Joins the lines of an object with backslash continuations.
pub fn join(lines: &[Line]) -> String {
    let mut text = String::new();
    for (i, line) in lines.iter().enumerate() {
        if i > 0 {
            text.push_str(" \\\n");
        }
        (0..line.depth).for_each(|_| text.push('\t'));
        let words: Vec<&str> = line.words.iter().map(|word| word.shown.as_str()).collect();
        text.push_str(&words.join(" "));
    }
    text
}

/// Returns the raw words, as the parser would receive them.
pub fn unquoted_words(lines: &[Line]) -> Vec<String> {
    let words = lines.iter().flat_map(|line| &line.words);
    words.filter(|word| !word.shown.is_empty()).map(|word| word.raw.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_quotes_where_they_need_them() {
        assert_eq!(value("10s"), "10s");
        assert_eq!(value("a b"), "\"a b\"");
        assert_eq!(value(""), "\"\"");
        assert_eq!(value("say \"x\""), "\"say \\\"x\\\"\"");
        let mut first = Line::new(0);
        first.word("primitive").word("x");
        let mut second = Line::new(1);
        second.word("params").pair("state", "/a");
        let lines = [first, second];
        assert_eq!(join(&lines), "primitive x \\\n\tparams state=\"/a\"");
        assert_eq!(unquoted_words(&lines), ["primitive", "x", "params", "state=/a"]);
    }
}
