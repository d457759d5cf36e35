//! Splits text into commands and words as a shell does, with quotes, comments and continuation lines.

use rhapsody_text::typography::{self, Finding};
use std::iter::Peekable;
use std::str::CharIndices;

type Chars<'a> = Peekable<CharIndices<'a>>;

/// One command and the number of the line that it begins on.
#[derive(Debug, PartialEq, Eq)]
pub struct Line {
    pub number: usize,
    pub words: Vec<String>,
}

/// Splits a text into commands. A command ends at `;` or at the end of a line, unless that is inside quotes or follows
/// `\`. A `#` at the beginning of a word starts a comment. An error includes its line number.
pub fn commands(text: &str) -> Result<Vec<Line>, (usize, String)> {
    let mut reader = Reader { commands: Vec::new(), words: Vec::new(), word: None, first_line: 0, number: 1 };
    reader.read(text)?;
    Ok(reader.commands)
}

struct Reader {
    commands: Vec<Line>,
    words: Vec<String>,
    word: Option<String>,
    /// The line on which the current command begins.
    first_line: usize,
    number: usize,
}

impl Reader {
    fn read(&mut self, text: &str) -> Result<(), (usize, String)> {
        let mut chars = text.char_indices().peekable();
        let column = |at: usize| 1 + text[..at].chars().rev().take_while(|c| *c != '\n').count();
        while let Some((at, ch)) = chars.next() {
            let line_number = self.number;
            let unclosed = |quote: &str| {
                let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
                let hint = typography::hint(text[start..].lines().next().unwrap_or_default());
                (line_number, format!("the quote {quote} is never closed{hint}"))
            };
            match ch {
                '\n' | ';' => {
                    self.end_command();
                    self.number += usize::from(ch == '\n');
                }
                '#' if self.word.is_none() => {
                    // The newline is not consumed, because it ends the command.
                    while chars.next_if(|(_, next)| *next != '\n').is_some() {}
                }
                ch if ch.is_whitespace() => self.end_word(),
                '\\' => {
                    // Text copied from a page often has spaces after the backslash that continues a line.
                    let rest = text[at + 1..].trim_start_matches(|c: char| c.is_whitespace() && c != '\n');
                    if rest.starts_with('\n') {
                        if !text[at + 1..].starts_with(['\n', '\r']) {
                            self.end_word();
                        }
                        chars.find(|(_, next)| *next == '\n');
                        self.number += 1;
                        continue;
                    }
                    let (_, next) =
                        chars.next().ok_or((line_number, "a backslash with nothing behind it".to_owned()))?;
                    self.word().push(next);
                }
                '$' if chars.next_if(|(_, next)| *next == '\'').is_some() => {
                    let part = dollar_quoted(&mut chars).map_err(|problem| (line_number, problem))?;
                    self.word().push_str(&part);
                    let end = chars.peek().map_or(text.len(), |(end, _)| *end);
                    self.number += text[at..end].matches('\n').count();
                }
                '\'' | '"' => {
                    self.word();
                    self.quoted(ch, &mut chars).ok_or_else(|| unclosed(&text[at..=at]))?;
                }
                ch => {
                    match typography::in_word(self.word(), ch) {
                        Some(Finding::Error(problem)) => {
                            return Err((line_number, format!("column {}: {problem}", column(at))));
                        }
                        Some(Finding::Warning(note)) => {
                            eprintln!("Warning: line {line_number}: column {}: {note}", column(at));
                        }
                        None => {}
                    }
                    self.word().push(ch);
                }
            }
        }
        self.end_command();
        Ok(())
    }

    /// Reads the rest of a quoted string. Returns `None` if the quote is not closed.
    fn quoted(&mut self, quote: char, chars: &mut Chars<'_>) -> Option<()> {
        loop {
            match chars.next()?.1 {
                ch if ch == quote => return Some(()),
                '\\' if quote == '"' => match chars.next()?.1 {
                    '\n' => self.number += 1,
                    ch @ ('"' | '\\' | '$' | '`') => self.word().push(ch),
                    ch => {
                        self.word().push('\\');
                        self.word().push(ch);
                    }
                },
                ch => {
                    self.number += usize::from(ch == '\n');
                    self.word().push(ch);
                }
            }
        }
    }

    fn word(&mut self) -> &mut String {
        if self.words.is_empty() && self.word.is_none() {
            self.first_line = self.number;
        }
        self.word.get_or_insert_default()
    }

    fn end_word(&mut self) {
        self.words.extend(self.word.take());
    }

    fn end_command(&mut self) {
        self.end_word();
        if !self.words.is_empty() {
            self.commands.push(Line { number: self.first_line, words: std::mem::take(&mut self.words) });
        }
    }
}

/// Reads the rest of a `$'...'` string. Exports use that form for control characters.
fn dollar_quoted(chars: &mut Chars<'_>) -> Result<String, String> {
    let mut next = || chars.next().map(|(_, ch)| ch).ok_or("the quote $' is never closed");
    let mut bytes = Vec::new();
    loop {
        let ch = match next()? {
            '\'' => {
                return String::from_utf8(bytes).map_err(|_| "the text in $'...' is not UTF-8".to_owned());
            }
            '\\' => match next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                ch @ ('\\' | '\'' | '"') => ch,
                'x' => {
                    let digits = String::from_iter([next()?, next()?]);
                    bytes.push(
                        u8::from_str_radix(&digits, 16).map_err(|_| "\\x needs two hexadecimal digits")?,
                    );
                    continue;
                }
                ch => return Err(format!("the escape \\{ch} is not supported in $'...'")),
            },
            ch => ch,
        };
        bytes.extend(ch.encode_utf8(&mut [0; 4]).bytes());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> String {
        match commands(text) {
            Ok(lines) => {
                let line = |line: &Line| format!("{}:{}", line.number, line.words.join("|"));
                lines.iter().map(line).collect::<Vec<_>>().join(" ")
            }
            Err((number, problem)) => format!("line {number}: {problem}"),
        }
    }

    #[test]
    fn words_are_split_as_a_shell_does() {
        assert_eq!(read("a 'b c' \"d 'e'\" f\\ g h#i # rest\n\n  j ''"), "1:a|b c|d 'e'|f g|h#i 3:j|");
        assert_eq!(read("a \\\n  b;\nc; d"), "1:a|b 3:c 3:d");
        assert_eq!(read("'it'\"'\"'s' \"\\$\\n\""), "1:it's|$\\n");
        assert_eq!(read("a 'b\nc'\nd\r\ne"), "1:a|b\nc 3:d 4:e");
        assert_eq!(read("# only\n\n"), "");
    }

    #[test]
    fn typographic_characters_are_accepted_or_reported() {
        assert_eq!(read("a\u{a0}b \\ \n c '“d”'"), "1:a|b|c|“d”");
        assert!(read("a\nb c=“d”").starts_with("line 2: column 5: the typographic quote “ (U+201C)"));
        assert!(read("a –force").starts_with("line 1: column 3: the typographic dash"));
        assert!(read("a \"b”").ends_with("never closed; column 5 has the typographic quote ” (U+201D)"));
    }

    #[test]
    fn dollar_quotes_hold_escapes() {
        assert_eq!(read(r"a=$'b\r\'\xc2\x9b' $c"), "1:a=b\r'\u{9b}|$c");
    }

    #[test]
    fn unterminated_input_is_reported_with_its_line() {
        assert_eq!(read("a\nb 'c\nd"), "line 2: the quote ' is never closed");
        assert_eq!(read("a\nb \\"), "line 2: a backslash with nothing behind it");
    }
}
