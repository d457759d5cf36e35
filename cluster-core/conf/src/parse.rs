//! Parses corosync.conf into sections. It accepts more than Corosync does: comments after values, and any layout of
//! the braces, including a whole file on one line.

use crate::section::{Conf, ConfError, Item, Section, comment_at};
use rhapsody_text::typography;

/// Longer files are refused; a real one has a few kilobytes.
const MAX_BYTES: usize = 1 << 20;
/// The maximum nesting of sections. Corosync itself needs only two levels.
const MAX_DEPTH: usize = 8;

impl Conf {
    /// Parses the text of a file. Only the syntax is checked here; see [`Conf::check`] for the values.
    pub fn parse(text: &str) -> Result<Conf, ConfError> {
        let fail = |line: usize, message: String| Err(ConfError { line, message });
        if text.len() > MAX_BYTES {
            return fail(1, format!("{} bytes are more than the {MAX_BYTES} that are accepted", text.len()));
        }
        let mut reader = Reader { stack: vec![Section::default()], pending_name: None };
        for (index, raw) in text.trim_start_matches('\u{feff}').lines().enumerate() {
            reader.parse_line(index + 1, raw).map_err(|message| ConfError { line: index + 1, message })?;
        }
        if let Some((line, pending_name)) = reader.pending_name {
            return fail(line, not_section_or_pair(&pending_name));
        }
        // The stack always holds the root section; any other section was left open.
        match reader.stack.pop() {
            Some(root) if reader.stack.is_empty() => {
                let unterminated = !text.is_empty() && !text.ends_with('\n');
                Ok(Conf { root, unterminated })
            }
            last => {
                let (name, line) = last.map(|s| (s.name, s.line)).unwrap_or_default();
                fail(line, format!("the section `{name}` is not closed"))
            }
        }
    }
}

struct Reader {
    /// The root section, followed by the open sections.
    stack: Vec<Section>,
    /// A word that is alone on its line, with the line number. It is a section's name if an opening brace follows.
    pending_name: Option<(usize, String)>,
}

fn not_section_or_pair(token: &str) -> String {
    format!("`{token}` is neither a section nor `key: value`")
}

impl Reader {
    fn parse_line(&mut self, number: usize, raw: &str) -> Result<(), String> {
        let line = raw[..comment_at(raw).unwrap_or(raw.len())].trim();
        if let Some(bad) = raw.trim().chars().find(|c| c.is_control() && *c != '\t') {
            return Err(format!("the control character {bad:?}"));
        }
        if line.is_empty() {
            self.push(Item::Other(raw.to_owned()));
            return Ok(());
        }
        let columns = raw[..comment_at(raw).unwrap_or(raw.len())].chars().zip(1..);
        let mut non_blank = columns.filter(|(c, _)| !c.is_whitespace());
        if let Some((look_alike, column)) =
            non_blank.find_map(|(c, column)| Some((typography::describe(c)?, column)))
        {
            return Err(format!("column {column} has {look_alike}; retype it in ASCII"));
        }
        let tokens = tokens(line);
        // The original text is kept only for a line with a single token.
        let original = (tokens.len() == 1).then(|| raw.to_owned());
        tokens.into_iter().try_for_each(|token| self.parse_token(number, token, original.clone()))
    }

    fn parse_token(&mut self, line: usize, token: &str, raw: Option<String>) -> Result<(), String> {
        if let Some((line, pending_name)) = self.pending_name.take() {
            return if token == "{" {
                self.open_section(line, &pending_name, None)
            } else {
                Err(not_section_or_pair(&pending_name))
            };
        }
        if token == "}" {
            return match (self.stack.pop(), self.stack.last_mut()) {
                (Some(mut section), Some(parent)) => {
                    section.close = raw;
                    parent.items.push(Item::Section(section));
                    Ok(())
                }
                _ => Err("`}` closes a section that was never opened".into()),
            };
        }
        if let Some(name) = token.strip_suffix('{') {
            return self.open_section(line, name.trim(), raw);
        }
        let Some((key, value)) = token.split_once(':') else {
            if token.contains(char::is_whitespace) {
                return Err(not_section_or_pair(token));
            }
            self.pending_name = Some((line, token.to_owned()));
            return Ok(());
        };
        let key = key.trim();
        if key.is_empty() {
            return Err("a key is missing in front of `:`".into());
        }
        if self.stack.len() == 1 && key == "compatibility" {
            // The examples of Corosync 1 begin with this line, and later versions ignore it.
            self.push(Item::Other(raw.unwrap_or_else(|| token.to_owned())));
            return Ok(());
        }
        if self.stack.len() == 1 {
            return Err(format!("`{key}` stands outside of any section"));
        }
        self.push(Item::Pair { key: key.to_owned(), value: value.trim().to_owned(), raw, line });
        Ok(())
    }

    fn open_section(&mut self, line: usize, name: &str, raw: Option<String>) -> Result<(), String> {
        if name.is_empty() {
            return Err("a section needs a name in front of `{`".into());
        }
        if self.stack.len() > MAX_DEPTH {
            return Err(format!("sections nested deeper than {MAX_DEPTH}"));
        }
        self.stack.push(Section { name: name.to_owned(), open: raw, line, ..Section::default() });
        Ok(())
    }

    fn push(&mut self, item: Item) {
        if let Some(section) = self.stack.last_mut() {
            section.items.push(item);
        }
    }
}

/// Splits a line into tokens: `name {`, `}` and `key: value`. A line without a brace is a single token.
fn tokens(line: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let mut rest = line;
    while let Some(at) = rest.find(['{', '}']) {
        let (before, brace) = (rest[..at].trim(), &rest[at..=at]);
        if brace == "{" {
            // The last word is the section's name; `key: value` pairs may precede it.
            let name_start =
                before.len() - before.rsplit(char::is_whitespace).next().unwrap_or_default().len();
            push_pairs(&before[..name_start], &mut tokens);
            let start = rest.len() - rest.trim_start().len() + name_start;
            tokens.push(&rest[start..=at]);
        } else {
            push_pairs(before, &mut tokens);
            tokens.push(brace);
        }
        rest = &rest[at + 1..];
    }
    if tokens.is_empty() {
        return vec![line];
    }
    push_pairs(rest, &mut tokens);
    tokens
}

/// Splits consecutive `key: value` pairs. A value extends to the next word that can be a key.
fn push_pairs<'a>(text: &'a str, tokens: &mut Vec<&'a str>) {
    let is_key = |word: &str| {
        let name = word.strip_suffix(':').unwrap_or_default();
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    let mut start = 0;
    let mut at = 0;
    for word in text.split_inclusive(char::is_whitespace) {
        if is_key(word.trim_end()) && !text[start..at].trim().is_empty() {
            tokens.push(text[start..at].trim());
            start = at;
        }
        at += word.len();
    }
    if !text[start..].trim().is_empty() {
        tokens.push(text[start..].trim());
    }
}
