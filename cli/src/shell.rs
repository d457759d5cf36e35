//! Lines as a shell reads them: words, quotes, comments, lines that go on.

use rhapsody_text::typography::{self, Finding};
use std::iter::Peekable;
use std::str::CharIndices;

type Letters<'a> = Peekable<CharIndices<'a>>;

/// One command and the number of the line that it begins on.
#[derive(Debug, PartialEq, Eq)]
pub struct Line {
    pub number: usize,
    pub words: Vec<String>,
}

/// Splits a text into commands: a line, or more when it ends in `\` or inside quotes. `;` ends a
/// command too; `#` at the beginning of a word begins a comment. An error names its line.
pub fn commands(text: &str) -> Result<Vec<Line>, (usize, String)> {
    let mut reader = Reader { commands: Vec::new(), words: Vec::new(), word: None, begun: 0, number: 1 };
    reader.read(text)?;
    Ok(reader.commands)
}

struct Reader {
    commands: Vec<Line>,
    words: Vec<String>,
    word: Option<String>,
    /// The line on which the command begins that is being read.
    begun: usize,
    number: usize,
}

impl Reader {
    fn read(&mut self, text: &str) -> Result<(), (usize, String)> {
        let mut letters = text.char_indices().peekable();
        let column = |at: usize| 1 + text[..at].chars().rev().take_while(|c| *c != '\n').count();
        while let Some((at, letter)) = letters.next() {
            let from = self.number;
            let unclosed = |quote: &str| {
                let start = text[..at].rfind('\n').map_or(0, |end| end + 1);
                let hint = typography::hint(text[start..].lines().next().unwrap_or_default());
                (from, format!("the quote {quote} is never closed{hint}"))
            };
            match letter {
                '\n' | ';' => {
                    self.end_command();
                    self.number += usize::from(letter == '\n');
                }
                '#' if self.word.is_none() => {
                    // The end of the line is left: it ends the command.
                    while letters.next_if(|(_, next)| *next != '\n').is_some() {}
                }
                letter if letter.is_whitespace() => self.end_word(),
                '\\' => {
                    // Text copied from a page often has blanks behind the backslash that continues a line.
                    let rest = text[at + 1..].trim_start_matches(|c: char| c.is_whitespace() && c != '\n');
                    if rest.starts_with('\n') {
                        if !text[at + 1..].starts_with(['\n', '\r']) {
                            self.end_word();
                        }
                        letters.find(|(_, next)| *next == '\n');
                        self.number += 1;
                        continue;
                    }
                    let (_, next) =
                        letters.next().ok_or((from, "a backslash with nothing behind it".to_owned()))?;
                    self.word().push(next);
                }
                '$' if letters.next_if(|(_, next)| *next == '\'').is_some() => {
                    let part = escaped(&mut letters).map_err(|problem| (from, problem))?;
                    self.word().push_str(&part);
                    let end = letters.peek().map_or(text.len(), |(end, _)| *end);
                    self.number += text[at..end].matches('\n').count();
                }
                '\'' | '"' => {
                    self.word();
                    self.quoted(letter, &mut letters).ok_or_else(|| unclosed(&text[at..=at]))?;
                }
                letter => {
                    match typography::in_word(self.word(), letter) {
                        Some(Finding::Error(problem)) => {
                            return Err((from, format!("column {}: {problem}", column(at))));
                        }
                        Some(Finding::Warning(note)) => {
                            eprintln!("Warning: line {from}: column {}: {note}", column(at));
                        }
                        None => {}
                    }
                    self.word().push(letter);
                }
            }
        }
        self.end_command();
        Ok(())
    }

    /// The rest of a quoted part; None when it does not end.
    fn quoted(&mut self, quote: char, letters: &mut Letters<'_>) -> Option<()> {
        loop {
            match letters.next()?.1 {
                letter if letter == quote => return Some(()),
                '\\' if quote == '"' => match letters.next()?.1 {
                    '\n' => self.number += 1,
                    letter @ ('"' | '\\' | '$' | '`') => self.word().push(letter),
                    letter => {
                        self.word().push('\\');
                        self.word().push(letter);
                    }
                },
                letter => {
                    self.number += usize::from(letter == '\n');
                    self.word().push(letter);
                }
            }
        }
    }

    fn word(&mut self) -> &mut String {
        if self.words.is_empty() && self.word.is_none() {
            self.begun = self.number;
        }
        self.word.get_or_insert_default()
    }

    fn end_word(&mut self) {
        self.words.extend(self.word.take());
    }

    fn end_command(&mut self) {
        self.end_word();
        if !self.words.is_empty() {
            self.commands.push(Line { number: self.begun, words: std::mem::take(&mut self.words) });
        }
    }
}

/// The rest of `$'...'`, in which exports write control characters.
fn escaped(letters: &mut Letters<'_>) -> Result<String, String> {
    let mut next = || letters.next().map(|(_, letter)| letter).ok_or("the quote $' is never closed");
    let mut bytes = Vec::new();
    loop {
        let letter = match next()? {
            '\'' => {
                return String::from_utf8(bytes).map_err(|_| "the text in $'...' is not UTF-8".to_owned());
            }
            '\\' => match next()? {
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                letter @ ('\\' | '\'' | '"') => letter,
                'x' => {
                    let digits = String::from_iter([next()?, next()?]);
                    bytes.push(
                        u8::from_str_radix(&digits, 16).map_err(|_| "\\x needs two hexadecimal digits")?,
                    );
                    continue;
                }
                letter => return Err(format!("the escape \\{letter} is not supported in $'...'")),
            },
            letter => letter,
        };
        bytes.extend(letter.encode_utf8(&mut [0; 4]).bytes());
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
    fn pasted_text_is_understood_or_named() {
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
    fn what_does_not_end_is_told_with_its_line() {
        assert_eq!(read("a\nb 'c\nd"), "line 2: the quote ' is never closed");
        assert_eq!(read("a\nb \\"), "line 2: a backslash with nothing behind it");
    }
}
