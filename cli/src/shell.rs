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

/// Why a text cannot be split.
#[derive(Debug)]
pub struct SyntaxError {
    pub line_number: usize,
    pub problem: String,
}

/// Splits a text into commands. A command ends at `;` or at the end of a line, unless that is inside quotes or follows
/// `\`. A `#` at the beginning of a word starts a comment.
pub fn commands(text: &str) -> Result<Vec<Line>, SyntaxError> {
    let mut reader = Reader::new(text);
    while let Some((offset, ch)) = reader.chars.next() {
        let line_number = reader.line_number;
        reader.read_from(offset, ch).map_err(|problem| SyntaxError { line_number, problem })?;
    }
    reader.end_command();
    Ok(reader.commands)
}

/// The state of [`commands`]. Offsets are byte positions in `text`.
struct Reader<'a> {
    text: &'a str,
    /// The characters that have not been read yet.
    chars: Chars<'a>,
    line_number: usize,
    /// The commands that are complete.
    commands: Vec<Line>,
    /// The line on which the current command begins.
    first_line: usize,
    /// The complete words of the current command.
    words: Vec<String>,
    /// The current word, or `None` between words.
    word: Option<String>,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        Reader {
            text,
            chars: text.char_indices().peekable(),
            line_number: 1,
            commands: Vec::new(),
            first_line: 0,
            words: Vec::new(),
            word: None,
        }
    }

    /// Handles the unquoted character `ch`, and reads the rest of the comment, escape or string that it begins.
    fn read_from(&mut self, offset: usize, ch: char) -> Result<(), String> {
        match ch {
            ';' => self.end_command(),
            '\n' => {
                self.end_command();
                self.line_number += 1;
            }
            '#' if self.word.is_none() => self.skip_comment(),
            '\\' => self.read_escape(offset)?,
            '$' if self.text[offset..].starts_with("$'") => self.read_dollar_quoted(offset)?,
            '\'' | '"' => self.read_quoted(ch).ok_or_else(|| self.unclosed_quote_message(offset, ch))?,
            _ if ch.is_whitespace() => self.end_word(),
            _ if ch.is_ascii() => self.current_word().push(ch),
            _ => self.push_unquoted(offset, ch)?,
        }
        Ok(())
    }

    /// Leaves the newline unread, because it ends the command.
    fn skip_comment(&mut self) {
        while self.chars.next_if(|(_, next)| *next != '\n').is_some() {}
    }

    /// Reads what follows the backslash at `offset`: the end of a continued line, or a literal character.
    fn read_escape(&mut self, offset: usize) -> Result<(), String> {
        let text = self.text;
        let rest = &text[offset + 1..];
        // Text copied from a page often has spaces after the backslash that continues a line.
        let continues_line =
            rest.trim_start_matches(|c: char| c.is_whitespace() && c != '\n').starts_with('\n');
        if continues_line {
            let has_trailing_spaces = !rest.starts_with(['\n', '\r']);
            if has_trailing_spaces {
                self.end_word();
            }
            self.chars.find(|(_, next)| *next == '\n');
            self.line_number += 1;
        } else {
            let (_, escaped) = self.chars.next().ok_or("the text ends with a backslash")?;
            self.current_word().push(escaped);
        }
        Ok(())
    }

    /// Reads the `$'...'` string whose `$` is at `offset`.
    fn read_dollar_quoted(&mut self, offset: usize) -> Result<(), String> {
        let _opening_quote = self.chars.next();
        let content = decode_dollar_quoted(&mut self.chars)?;
        self.current_word().push_str(&content);
        let end = self.chars.peek().map_or(self.text.len(), |(end, _)| *end);
        self.line_number += self.text[offset..end].matches('\n').count();
        Ok(())
    }

    /// Reads the rest of a quoted string. Returns `None` if the quote is not closed.
    fn read_quoted(&mut self, quote: char) -> Option<()> {
        // An empty string is a word too.
        self.current_word();
        loop {
            match self.next_char()? {
                ch if ch == quote => return Some(()),
                '\\' if quote == '"' => match self.next_char()? {
                    '\n' => self.line_number += 1,
                    ch @ ('"' | '\\' | '$' | '`') => self.current_word().push(ch),
                    ch => self.current_word().extend(['\\', ch]),
                },
                ch => {
                    self.line_number += usize::from(ch == '\n');
                    self.current_word().push(ch);
                }
            }
        }
    }

    /// Describes an unclosed quote, and points out a typographic quote on its line.
    fn unclosed_quote_message(&self, offset: usize, quote: char) -> String {
        let line = self.text[self.line_start(offset)..].lines().next().unwrap_or_default();
        format!("the quote {quote} is never closed{}", typography::hint(line))
    }

    /// Adds `ch` to the current word. A typographic look-alike of a quote or dash gives an error or a warning.
    fn push_unquoted(&mut self, offset: usize, ch: char) -> Result<(), String> {
        match typography::in_word(self.current_word(), ch) {
            Some(Finding::Error(problem)) => {
                return Err(format!("column {}: {problem}", self.column(offset)));
            }
            Some(Finding::Warning(note)) => {
                eprintln!("Warning: line {}: column {}: {note}", self.line_number, self.column(offset));
            }
            None => {}
        }
        self.current_word().push(ch);
        Ok(())
    }

    fn next_char(&mut self) -> Option<char> {
        self.chars.next().map(|(_, ch)| ch)
    }

    fn line_start(&self, offset: usize) -> usize {
        self.text[..offset].rfind('\n').map_or(0, |newline| newline + 1)
    }

    fn column(&self, offset: usize) -> usize {
        1 + self.text[self.line_start(offset)..offset].chars().count()
    }

    /// Returns the current word, and begins one if there is none.
    fn current_word(&mut self) -> &mut String {
        if self.words.is_empty() && self.word.is_none() {
            self.first_line = self.line_number;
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
fn decode_dollar_quoted(chars: &mut Chars<'_>) -> Result<String, String> {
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

    /// Returns the commands as `LINE:word|word`, or the error.
    fn read(text: &str) -> String {
        match commands(text) {
            Ok(lines) => {
                let line = |line: &Line| format!("{}:{}", line.number, line.words.join("|"));
                lines.iter().map(line).collect::<Vec<_>>().join(" ")
            }
            Err(SyntaxError { line_number, problem }) => format!("line {line_number}: {problem}"),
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
        assert_eq!(read("a\nb \\"), "line 2: the text ends with a backslash");
    }
}
