//! Parses corosync.conf into sections. It accepts more than Corosync does: comments after values, and any layout of
//! the braces, including a whole file on one line.

use crate::section::{Conf, ConfError, Item, Section, comment_at};
use rhapsody_text::typography;

/// Longer files are refused; a real one has a few kilobytes.
const MAX_BYTES: usize = 1 << 20;
/// The maximum nesting of sections. Corosync itself needs only two levels.
const MAX_DEPTH: usize = 8;
const BYTE_ORDER_MARK: char = '\u{feff}';

impl Conf {
    /// Parses the text of a file. Only the syntax is checked here; see [`Conf::check`] for the values.
    pub fn parse(text: &str) -> Result<Conf, ConfError> {
        if text.len() > MAX_BYTES {
            let message = format!("{} bytes are more than the {MAX_BYTES} that are accepted", text.len());
            return Err(ConfError { line: 1, message });
        }
        let mut parser = Parser { stack: vec![Section::default()], pending_name: None };
        for (index, raw) in text.trim_start_matches(BYTE_ORDER_MARK).lines().enumerate() {
            let line = index + 1;
            parser.parse_line(line, raw).map_err(|message| ConfError { line, message })?;
        }
        let unterminated = !text.is_empty() && !text.ends_with('\n');
        Ok(Conf { root: parser.finish()?, unterminated })
    }
}

struct Parser {
    /// The root section, followed by the open sections.
    stack: Vec<Section>,
    pending_name: Option<PendingName>,
}

/// A word without a colon or brace. It is a section's name if an opening brace follows.
struct PendingName {
    name: String,
    line: usize,
}

impl Parser {
    /// Returns the root section at the end of the file.
    fn finish(mut self) -> Result<Section, ConfError> {
        if let Some(PendingName { name, line }) = self.pending_name {
            return Err(ConfError { line, message: not_section_or_pair(&name) });
        }
        let innermost = self.stack.pop().unwrap_or_default();
        if self.stack.is_empty() {
            return Ok(innermost);
        }
        let message = format!("the section `{}` is not closed", innermost.name);
        Err(ConfError { line: innermost.line, message })
    }

    fn parse_line(&mut self, line: usize, raw: &str) -> Result<(), String> {
        // A comment in an older encoding decodes to any characters.
        let content = &raw[..comment_at(raw).unwrap_or(raw.len())];
        if let Some(control) = content.trim().chars().find(|c| c.is_control() && *c != '\t') {
            return Err(format!("the control character {control:?}"));
        }
        if content.trim().is_empty() {
            self.push(Item::Other(raw.to_owned()));
            return Ok(());
        }
        refuse_look_alikes(content)?;
        let tokens = tokens(content.trim());
        // The original text is kept only for a line with a single token.
        let original = (tokens.len() == 1).then(|| raw.to_owned());
        tokens.into_iter().try_for_each(|token| self.parse_token(line, token, original.clone()))
    }

    fn parse_token(&mut self, line: usize, token: &str, raw: Option<String>) -> Result<(), String> {
        if let Some(pending) = self.pending_name.take() {
            return match token {
                "{" => self.open_section(pending.line, &pending.name, None),
                _ => Err(not_section_or_pair(&pending.name)),
            };
        }
        if token == "}" {
            return self.close_section(raw);
        }
        if let Some(name) = token.strip_suffix('{') {
            return self.open_section(line, name.trim(), raw);
        }
        let Some((key, value)) = token.split_once(':') else {
            if token.contains(char::is_whitespace) {
                return Err(not_section_or_pair(token));
            }
            self.pending_name = Some(PendingName { name: token.to_owned(), line });
            return Ok(());
        };
        let is_top_level = self.stack.len() == 1;
        let item = match key.trim() {
            "" => return Err("a key is missing in front of `:`".into()),
            // The examples of Corosync 1 begin with this line, and later versions ignore it.
            "compatibility" if is_top_level => Item::Other(raw.unwrap_or_else(|| token.to_owned())),
            key if is_top_level => return Err(format!("`{key}` stands outside of any section")),
            key => Item::Pair { key: key.to_owned(), value: value.trim().to_owned(), raw, line },
        };
        self.push(item);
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

    fn close_section(&mut self, raw: Option<String>) -> Result<(), String> {
        let (Some(mut section), Some(parent)) = (self.stack.pop(), self.stack.last_mut()) else {
            return Err("`}` closes a section that was never opened".into());
        };
        section.close = raw;
        parent.items.push(Item::Section(section));
        Ok(())
    }

    fn push(&mut self, item: Item) {
        if let Some(section) = self.stack.last_mut() {
            section.items.push(item);
        }
    }
}

fn not_section_or_pair(token: &str) -> String {
    format!("`{token}` is neither a section nor `key: value`")
}

/// Refuses typographic characters that look like ASCII, as in text that was pasted from a document.
fn refuse_look_alikes(content: &str) -> Result<(), String> {
    for (index, c) in content.chars().enumerate().filter(|(_, c)| !c.is_whitespace()) {
        if let Some(look_alike) = typography::describe(c) {
            return Err(format!("column {} has {look_alike}; retype it in ASCII", index + 1));
        }
    }
    Ok(())
}

/// Splits a line into tokens: `name {`, `}` and `key: value`. A line without a brace is a single token.
fn tokens(line: &str) -> Vec<&str> {
    if !line.contains(['{', '}']) {
        return vec![line];
    }
    let mut tokens = Vec::new();
    for piece in line.split_inclusive(['{', '}']) {
        if let Some(before_brace) = piece.strip_suffix('{') {
            // The last word is the section's name; `key: value` pairs may precede it.
            let pairs = before_brace.trim_end().trim_end_matches(|c: char| !c.is_whitespace());
            push_pairs(pairs, &mut tokens);
            tokens.push(piece[pairs.len()..].trim_start());
        } else if let Some(pairs) = piece.strip_suffix('}') {
            push_pairs(pairs, &mut tokens);
            tokens.push("}");
        } else {
            push_pairs(piece, &mut tokens);
        }
    }
    tokens
}

/// Splits consecutive `key: value` pairs. A value extends to the next word that can be a key.
fn push_pairs<'a>(text: &'a str, tokens: &mut Vec<&'a str>) {
    let mut pair_start = 0;
    let mut word_start = 0;
    for word in text.split_inclusive(char::is_whitespace) {
        if word.trim_end().strip_suffix(':').is_some_and(is_key)
            && let pair = text[pair_start..word_start].trim()
            && !pair.is_empty()
        {
            tokens.push(pair);
            pair_start = word_start;
        }
        word_start += word.len();
    }
    let last_pair = text[pair_start..].trim();
    if !last_pair.is_empty() {
        tokens.push(last_pair);
    }
}

/// Whether `word` has the form of an option's name.
pub(crate) fn is_key(word: &str) -> bool {
    !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}
