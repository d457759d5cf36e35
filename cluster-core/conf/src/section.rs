//! The syntax tree of corosync.conf: sections and `key: value` lines, with comments and layout preserved.

use thiserror::Error;

/// A syntax error in corosync.conf.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("corosync.conf line {line}: {message}")]
pub struct ConfError {
    pub line: usize,
    pub message: String,
}

/// A whole corosync.conf.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Conf {
    pub(crate) root: Section,
    /// The text did not end with a newline.
    pub(crate) unterminated: bool,
}

/// A section, `name { ... }`. The whole file is a section without a name.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Section {
    pub(crate) name: String,
    pub(crate) items: Vec<Item>,
    /// The lines with the braces as the user wrote them.
    pub(crate) open: Option<String>,
    pub(crate) close: Option<String>,
    pub(crate) line: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Item {
    Pair {
        key: String,
        value: String,
        /// The line as the user wrote it. `None` if the pair is new or changed, or shared its line with something
        /// else.
        raw: Option<String>,
        line: usize,
    },
    Section(Section),
    /// A comment or an empty line.
    Other(String),
}

impl Item {
    fn is_blank_line(&self) -> bool {
        matches!(self, Item::Other(text) if text.trim().is_empty())
    }
}

impl Conf {
    pub fn new() -> Conf {
        Conf::default()
    }

    pub fn root(&self) -> &Section {
        &self.root
    }

    pub fn root_mut(&mut self) -> &mut Section {
        &mut self.root
    }

    /// A value of a top-level section. If the section or key is repeated, the last value applies.
    pub fn get(&self, section: &str, key: &str) -> Option<&str> {
        self.root.sections(section).filter_map(|s| s.get(key)).last()
    }

    /// Sets a value in the top-level section where it takes effect, and creates the section if needed.
    pub fn set(&mut self, section: &str, key: &str, value: &str) {
        let with_key = self.root.sections(section).filter(|s| s.get(key).is_some()).count();
        let total = self.root.sections(section).count();
        if total == 0 {
            self.root.add_section(section);
        }
        // Use the last section that has the key, or else the last section.
        let mut remaining = if with_key > 0 { with_key } else { total.max(1) };
        for s in self.root.sections_mut(section) {
            if with_key == 0 || s.get(key).is_some() {
                remaining -= 1;
                if remaining == 0 {
                    return s.set(key, value);
                }
            }
        }
    }

    /// Removes a key from all top level sections of that name.
    pub fn remove(&mut self, section: &str, key: &str) -> bool {
        let mut removed = false;
        for s in self.root.sections_mut(section) {
            removed |= s.remove(key);
        }
        removed
    }

    /// Serializes the file. Lines that were not edited are written as they were read.
    pub fn to_text(&self) -> String {
        let mut out = String::new();
        self.root.write_preserving_layout(&mut out, 0);
        if self.unterminated {
            out.pop();
        }
        out
    }

    /// The file in pcs's layout: values before sections, four spaces, no comments.
    pub fn canonical(&self) -> String {
        let mut out = String::new();
        self.root.write_canonical(&mut out, 0);
        out
    }

    /// Serializes an edited file: in pcs's layout, unless the file has comments, which are then preserved.
    pub fn tidy(&self) -> String {
        if self.root.has_comments() { self.to_text() } else { self.canonical() }
    }
}

impl Section {
    pub fn new(name: &str) -> Section {
        Section { name: name.to_owned(), ..Section::default() }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// The line on which the section begins; 0 if it is new.
    pub fn line(&self) -> usize {
        self.line
    }

    /// Whether the section has nothing but comments and empty lines.
    pub fn is_empty(&self) -> bool {
        self.items.iter().all(|i| matches!(i, Item::Other(_)))
    }

    /// The value of a key. The last of several duplicates applies, as in Corosync.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.pairs().rev().find(|(k, _)| *k == key).map(|(_, v)| v)
    }

    pub fn pairs(&self) -> impl DoubleEndedIterator<Item = (&str, &str)> {
        self.pairs_with_lines().map(|(k, v, _)| (k, v))
    }

    pub(crate) fn pairs_with_lines(&self) -> impl DoubleEndedIterator<Item = (&str, &str, usize)> {
        self.items.iter().filter_map(|i| match i {
            Item::Pair { key, value, line, .. } => Some((key.as_str(), value.as_str(), *line)),
            _ => None,
        })
    }

    pub fn sections<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Section> + use<'a> {
        let name = name.to_owned();
        self.all_sections().filter(move |s| s.name == name)
    }

    pub fn all_sections(&self) -> impl Iterator<Item = &Section> {
        self.items.iter().filter_map(|i| match i {
            Item::Section(s) => Some(s),
            _ => None,
        })
    }

    pub fn sections_mut<'a>(&'a mut self, name: &str) -> impl Iterator<Item = &'a mut Section> + use<'a> {
        let name = name.to_owned();
        self.items.iter_mut().filter_map(move |i| match i {
            Item::Section(s) if s.name == name => Some(s),
            _ => None,
        })
    }

    /// Sets a value and removes earlier duplicates. A new key is inserted after the last existing one.
    pub fn set(&mut self, key: &str, value: &str) {
        let key = sanitize(key);
        let value = sanitize(value);
        let is_key = |i: &Item| matches!(i, Item::Pair { key: k, .. } if *k == key);
        match self.items.iter().rposition(is_key) {
            Some(last) => {
                if let Item::Pair { value: old, raw, .. } = &mut self.items[last]
                    && *old != value
                {
                    *old = value;
                    *raw = None;
                }
                let mut index = 0;
                self.items.retain(|i| {
                    index += 1;
                    index > last || !is_key(i)
                });
            }
            None => {
                let at = self.items.iter().rposition(|i| matches!(i, Item::Pair { .. })).map_or(0, |i| i + 1);
                self.items.insert(at, Item::Pair { key, value, raw: None, line: 0 });
            }
        }
    }

    /// Whether the text can be written as a value. The format has no quoting.
    pub fn can_hold(value: &str) -> bool {
        !value.contains(is_unwritable) && comment_at(value).is_none()
    }

    /// Removes all lines with this key.
    pub fn remove(&mut self, key: &str) -> bool {
        let before = self.items.len();
        self.items.retain(|i| !matches!(i, Item::Pair { key: k, .. } if k == key));
        self.items.len() < before
    }

    pub fn add_section(&mut self, name: &str) -> &mut Section {
        self.push_section(Section::new(&sanitize(name)))
    }

    /// Appends a section, and returns it for further edits.
    pub fn push_section(&mut self, section: Section) -> &mut Section {
        // In pcs's layout an empty line precedes a section, unless it is the first item.
        if self.items.last().is_some_and(|i| !i.is_blank_line()) {
            self.items.push(Item::Other(String::new()));
        }
        self.items.push(Item::Section(section));
        match self.items.last_mut() {
            Some(Item::Section(s)) => s,
            _ => unreachable!("the last item is the section"),
        }
    }

    /// Removes the sections of this name for which `should_remove` returns true, and returns their number.
    pub fn remove_sections(&mut self, name: &str, mut should_remove: impl FnMut(&Section) -> bool) -> usize {
        let mut removed = 0;
        let mut index = 0;
        while index < self.items.len() {
            match &self.items[index] {
                Item::Section(s) if s.name == name && should_remove(s) => {
                    self.items.remove(index);
                    removed += 1;
                    // Also remove the empty line that preceded the section.
                    if index > 0
                        && self.items[index - 1].is_blank_line()
                        && self.items.get(index).is_none_or(Item::is_blank_line)
                    {
                        self.items.remove(index - 1);
                        index -= 1;
                    }
                }
                _ => index += 1,
            }
        }
        removed
    }

    fn has_comments(&self) -> bool {
        self.items.iter().any(|item| match item {
            Item::Other(text) => !text.trim().is_empty(),
            Item::Section(section) => section.has_comments(),
            Item::Pair { raw, .. } => raw.as_deref().is_some_and(|raw| comment_at(raw).is_some()),
        })
    }

    fn write_preserving_layout(&self, out: &mut String, depth: usize) {
        let indent = "    ".repeat(depth);
        for item in &self.items {
            match item {
                Item::Other(text) => {
                    out.push_str(text);
                    out.push('\n');
                }
                Item::Pair { raw: Some(raw), .. } => {
                    out.push_str(raw);
                    out.push('\n');
                }
                Item::Pair { key, value, .. } => {
                    out.push_str(&format!("{indent}{key}: {value}\n"));
                }
                Item::Section(s) => {
                    match &s.open {
                        Some(open) => out.push_str(open),
                        None => out.push_str(&format!("{indent}{} {{", s.name)),
                    }
                    out.push('\n');
                    s.write_preserving_layout(out, depth + 1);
                    match &s.close {
                        Some(close) => out.push_str(close),
                        None => out.push_str(&format!("{indent}}}")),
                    }
                    out.push('\n');
                }
            }
        }
    }

    fn write_canonical(&self, out: &mut String, depth: usize) {
        let indent = "    ".repeat(depth);
        let mut first = true;
        for (key, value) in self.pairs() {
            out.push_str(&format!("{indent}{key}: {value}\n"));
            first = false;
        }
        for section in self.all_sections() {
            if !first {
                out.push('\n');
            }
            first = false;
            out.push_str(&format!("{indent}{} {{\n", section.name));
            section.write_canonical(out, depth + 1);
            out.push_str(&format!("{indent}}}\n"));
        }
    }
}

/// The offset of a comment in a line, which may follow a value or a brace.
pub(crate) fn comment_at(text: &str) -> Option<usize> {
    let mut before = ' ';
    text.char_indices().find_map(|(at, c)| {
        let begins = c == '#' && (before.is_whitespace() || matches!(before, '{' | '}'));
        before = c;
        begins.then_some(at)
    })
}

/// Characters that the parser refuses in a value, or reads as structure.
fn is_unwritable(c: char) -> bool {
    let is_look_alike = !c.is_whitespace() && rhapsody_text::typography::describe(c).is_some();
    c.is_control() || matches!(c, '{' | '}') || is_look_alike
}

/// Replaces characters that would break the file's structure (newlines, braces, comments) with spaces, so that no
/// value can inject a section. Callers that want to refuse such values use [`Section::can_hold`].
fn sanitize(text: &str) -> String {
    let mut text = text.replace(is_unwritable, " ");
    while let Some(at) = comment_at(&text) {
        text.replace_range(at..=at, " ");
    }
    text.trim().to_owned()
}
