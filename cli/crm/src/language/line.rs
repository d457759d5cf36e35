//! How an object is written: lines of words, with quotes where a value needs them.

use rhapsody_text::printable::is_unprintable;

/// A word as it is shown, and as it is meant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Word {
    pub shown: String,
    pub meant: String,
}

/// A line of an object, indented by so many tabs.
#[derive(Debug, Clone, Default)]
pub struct Line {
    pub depth: usize,
    pub words: Vec<Word>,
}

fn needs_quotes(text: &str) -> bool {
    text.is_empty() || !text.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'))
}

/// A backslash is doubled only where it would be read as an escape, so that patterns stay as crmsh shows them.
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

/// What is shown in place of a secret.
pub const OBSCURED: &str = "******";

/// Whether every word is read back as it is meant. The language has no escape for a line break.
pub fn is_readable(lines: &[Line]) -> bool {
    let obscured = format!("={}", value(OBSCURED));
    lines.iter().flat_map(|line| &line.words).all(|Word { shown, meant }| {
        let is_exact = || crate::script::reads_as(shown, meant) || shown.ends_with(&obscured);
        (shown.is_empty() && meant.is_empty()) || (!shown.contains(is_unprintable) && is_exact())
    })
}

/// `text`, in quotes if it has to be.
pub fn value(text: &str) -> String {
    if needs_quotes(text) { quoted(text) } else { text.to_owned() }
}

impl Line {
    pub fn new(depth: usize) -> Line {
        Line { depth, words: Vec::new() }
    }

    /// A word that needs no quotes.
    pub fn word(&mut self, text: impl Into<String>) -> &mut Line {
        let text = text.into();
        self.words.push(Word { shown: text.clone(), meant: text });
        self
    }

    pub fn shown_as(&mut self, shown: impl Into<String>, meant: impl Into<String>) -> &mut Line {
        self.words.push(Word { shown: shown.into(), meant: meant.into() });
        self
    }

    pub fn pair(&mut self, name: &str, text: &str) -> &mut Line {
        self.shown_as(format!("{name}={}", value(text)), format!("{name}={text}"))
    }
}

/// The object as text, one line for each with a backslash at its end.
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

/// The words that were meant, as if somebody had typed them.
pub fn meant(lines: &[Line]) -> Vec<String> {
    let words = lines.iter().flat_map(|line| &line.words);
    words.filter(|word| !word.shown.is_empty()).map(|word| word.meant.clone()).collect()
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
        assert_eq!(meant(&lines), ["primitive", "x", "params", "state=/a"]);
    }
}
