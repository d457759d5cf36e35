//! Splits a script into commands and words, handling quotes, comments and backslash continuations.

use rhapsody_text::typography::{self, Finding};

/// One command, and the line that it begins on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    pub line: usize,
    pub words: Vec<String>,
    /// The command's lines, without their continuation backslashes.
    text: String,
    /// The byte offset in `text` of each word.
    starts: Vec<usize>,
}

/// Line and column, counted from 1.
pub type Position = (usize, usize);

impl Command {
    fn read(line: usize, text: String) -> Result<Option<Command>, (Position, String)> {
        let position = |at: usize| position_after(line, &text[..at]);
        let warn = |at, note| {
            let (line, column) = position(at);
            crate::say::warning(format!("line {line}, column {column}: {note}"));
        };
        let found = words(&text, warn).map_err(|(at, problem)| (position(at), problem))?;
        let (starts, words): (Vec<_>, Vec<_>) = found.into_iter().unzip();
        Ok((!words.is_empty()).then_some(Command { line, words, text, starts }))
    }

    /// Returns the position of the word with this index, or the end of the command if there is no such word.
    pub fn position(&self, word: usize) -> Position {
        let before = self.starts.get(word).map_or(self.text.trim_end(), |at| &self.text[..*at]);
        position_after(self.line, before)
    }
}

/// Returns the position just after `text`, which begins on `first_line`.
fn position_after(first_line: usize, text: &str) -> Position {
    (first_line + text.matches('\n').count(), 1 + text.chars().rev().take_while(|c| *c != '\n').count())
}

/// Splits a text into commands. A line that begins with `#` is a comment. An error includes its position.
pub fn commands(text: &str) -> Result<Vec<Command>, (Position, String)> {
    let mut found = Vec::new();
    let mut pending = String::new();
    let mut first_line = 0;
    for (i, line) in text.lines().enumerate() {
        if pending.is_empty() {
            first_line = i + 1;
            if line.trim_start().starts_with('#') {
                continue;
            }
        }
        match line.trim_end().strip_suffix('\\') {
            Some(continued) => {
                pending.push_str(continued);
                pending.push('\n');
            }
            None => {
                pending.push_str(line);
                found.extend(Command::read(first_line, std::mem::take(&mut pending))?);
            }
        }
    }
    found.extend(Command::read(first_line, pending)?);
    Ok(found)
}

/// Removes the quotes that a caller without a shell has put around an argument or its value. As in crmsh, an argument
/// that contains a space is left unchanged.
pub fn unquoted(argument: &str) -> String {
    let strip_quotes_at = |at: usize| {
        let (name, quote) = (&argument[..at], &argument[at..=at]);
        let value = argument[at + 1..].strip_suffix(quote).filter(|value| !value.contains(quote))?;
        let is_name = name.is_empty() || name.find('=').or(name.find(':')) == Some(at - 1);
        (is_name && !argument.contains(' ')).then(|| format!("{name}{value}"))
    };
    argument.find(['\'', '"']).and_then(strip_quotes_at).unwrap_or_else(|| argument.to_owned())
}

/// Whether `shown` parses as the single word `raw`, without a warning.
pub fn reads_as(shown: &str, raw: &str) -> bool {
    let mut is_quiet = true;
    let found = words(shown, |_, _| is_quiet = false);
    is_quiet && found.is_ok_and(|found| matches!(&found[..], [(_, word)] if word == raw))
}

/// Splits a command into words, each with its byte offset. The XML after `xml` is one word, whatever it contains.
fn words(line: &str, mut warn: impl FnMut(usize, String)) -> Result<Vec<(usize, String)>, (usize, String)> {
    if let Some(xml) = line.trim().strip_prefix("xml ").map(str::trim).filter(|rest| rest.starts_with('<')) {
        return Ok(vec![(0, "xml".to_owned()), (0, xml.to_owned())]);
    }
    let mut words = Vec::new();
    let mut word: Option<(usize, String)> = None;
    let mut letters = line.char_indices().peekable();
    while let Some((at, letter)) = letters.next() {
        match letter {
            letter if letter.is_whitespace() => words.extend(word.take()),
            '\'' | '"' => {
                let (_, word) = word.get_or_insert((at, String::new()));
                loop {
                    match letters.next().map(|(_, next)| next) {
                        None => {
                            let found = line[at..].chars().find_map(typography::describe);
                            let hint = found.map(|found| format!("; {found} follows")).unwrap_or_default();
                            return Err((
                                at,
                                format!("No closing quotation: {letter} is never closed{hint}"),
                            ));
                        }
                        Some(next) if next == letter => break,
                        Some('\\') if letter == '"' && matches!(letters.peek(), Some((_, '"' | '\\'))) => {
                            word.extend(letters.next().map(|(_, next)| next));
                        }
                        Some(next) => word.push(next),
                    }
                }
            }
            '\\' => word.get_or_insert((at, String::new())).1.extend(letters.next().map(|(_, next)| next)),
            letter => {
                let (_, word) = word.get_or_insert((at, String::new()));
                match typography::in_word(word, letter) {
                    Some(Finding::Error(problem)) => return Err((at, problem)),
                    Some(Finding::Warning(note)) => warn(at, note),
                    None => {}
                }
                word.push(letter);
            }
        }
    }
    words.extend(word);
    Ok(words)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> String {
        match commands(text) {
            Ok(found) => {
                let line = |command: &Command| format!("{}:{}", command.line, command.words.join("|"));
                found.iter().map(line).collect::<Vec<_>>().join(" ")
            }
            Err(((line, column), problem)) => format!("{line}.{column}: {problem}"),
        }
    }

    #[test]
    fn lines_become_words() {
        assert_eq!(read("a \"b c\" d=\"e f\"\n\n# no\n  g #h"), "1:a|b c|d=e f 4:g|#h");
        assert_eq!(read("a \\\n\tb \\\n\tc\nd"), "1:a|b|c 4:d");
        assert_eq!(read("a 'it is' \"say \\\"x\\\"\""), "1:a|it is|say \"x\"");
        assert_eq!(read("xml <a b=\"c d\"/>"), "1:xml|<a b=\"c d\"/>");
        assert_eq!(read("a\nb 'c\n"), "2.3: No closing quotation: ' is never closed");
    }

    #[test]
    fn typographic_characters_are_accepted_or_reported() {
        assert_eq!(read("a\u{a0}b \"–c\""), "1:a|b|–c");
        assert!(read("a \\\n rule –inf:").starts_with("2.7: the typographic dash – (U+2013)"));
    }

    #[test]
    fn quotes_around_an_argument_or_its_value_are_removed() {
        assert_eq!(
            ["a='b'", "a=\"b='c'\"", "'#uname'", "a=''", "ref:'é'"].map(unquoted),
            ["a=b", "a=b='c'", "#uname", "a=", "ref:é"]
        );
        for kept in ["a='b c'", "a=it's", "'", "a={\"k\":1}", "xpath://a[@id='b']", "a=b='c'", "a='b','c'"] {
            assert_eq!(unquoted(kept), kept);
        }
    }
}
