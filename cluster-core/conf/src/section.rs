//! The syntax tree of corosync.conf: sections and `key: value` lines, with comments and layout preserved.

use thiserror::Error;

/// The line of something that is not in the file. Real lines count from 1.
pub(crate) const NO_LINE: usize = 0;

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

/// A view of a `key: value` line.
#[derive(Clone, Copy)]
pub(crate) struct Pair<'a> {
    pub key: &'a str,
    pub value: &'a str,
    pub line: usize,
}

impl Item {
    fn has_key(&self, wanted_key: &str) -> bool {
        matches!(self, Item::Pair { key, .. } if key == wanted_key)
    }

    fn is_blank_line(&self) -> bool {
        matches!(self, Item::Other(text) if text.trim().is_empty())
    }
}

impl Conf {
    pub fn new() -> Conf {
        Conf::default()
    }

    /// The nameless section that contains the top-level sections.
    pub fn root(&self) -> &Section {
        &self.root
    }

    pub fn root_mut(&mut self) -> &mut Section {
        &mut self.root
    }

    /// A value of a top-level section. If the section or key is repeated, the last value applies.
    pub fn get(&self, section: &str, key: &str) -> Option<&str> {
        self.pair(section, key).map(|pair| pair.value)
    }

    /// Like [`get`](Self::get), but with the line.
    pub(crate) fn pair(&self, section: &str, key: &str) -> Option<Pair<'_>> {
        self.root.sections(section).filter_map(|section| section.pair(key)).last()
    }

    /// Sets a value in the top-level section where it takes effect, and creates the section if needed.
    pub fn set(&mut self, section: &str, key: &str, value: &str) {
        if self.root.sections(section).next().is_none() {
            self.root.add_section(section);
        }
        // Use the last section that has the key, or else the last section.
        let is_new_key = self.get(section, key).is_none();
        let candidates =
            self.root.sections_mut(section).filter(|section| is_new_key || section.get(key).is_some());
        if let Some(effective) = candidates.last() {
            effective.set(key, value);
        }
    }

    /// Removes a key from all top-level sections of that name, and returns whether any had it.
    pub fn remove(&mut self, section: &str, key: &str) -> bool {
        let mut removed = false;
        for section in self.root.sections_mut(section) {
            removed |= section.remove(key);
        }
        removed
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
        self.items.iter().all(|item| matches!(item, Item::Other(_)))
    }

    /// The value of a key. The last of several duplicates applies, as in Corosync.
    pub fn get(&self, key: &str) -> Option<&str> {
        self.pair(key).map(|pair| pair.value)
    }

    /// Like [`get`](Self::get), but with the line.
    pub(crate) fn pair(&self, key: &str) -> Option<Pair<'_>> {
        self.pairs_with_lines().rfind(|pair| pair.key == key)
    }

    /// The keys and values of this section, without those of its subsections, in the order of the file.
    pub fn pairs(&self) -> impl DoubleEndedIterator<Item = (&str, &str)> {
        self.pairs_with_lines().map(|pair| (pair.key, pair.value))
    }

    pub(crate) fn pairs_with_lines(&self) -> impl DoubleEndedIterator<Item = Pair<'_>> {
        self.items.iter().filter_map(|item| match item {
            Item::Pair { key, value, line, .. } => Some(Pair { key, value, line: *line }),
            _ => None,
        })
    }

    /// The direct subsections of this name.
    pub fn sections<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Section> + use<'a> {
        let name = name.to_owned();
        self.all_sections().filter(move |section| section.name == name)
    }

    /// The direct subsections, whatever their names.
    pub fn all_sections(&self) -> impl Iterator<Item = &Section> {
        self.items.iter().filter_map(|item| match item {
            Item::Section(section) => Some(section),
            _ => None,
        })
    }

    pub fn sections_mut<'a>(&'a mut self, name: &str) -> impl Iterator<Item = &'a mut Section> + use<'a> {
        let name = name.to_owned();
        self.items.iter_mut().filter_map(move |item| match item {
            Item::Section(section) if section.name == name => Some(section),
            _ => None,
        })
    }

    /// Sets a value and removes earlier duplicates. A new key is inserted after the last existing one.
    pub fn set(&mut self, key: &str, value: &str) {
        let key = sanitize(key);
        let value = sanitize(value);
        let Some(effective) = self.items.iter().rposition(|item| item.has_key(&key)) else {
            let last_pair = self.items.iter().rposition(|item| matches!(item, Item::Pair { .. }));
            let position = last_pair.map_or(0, |index| index + 1);
            self.items.insert(position, Item::Pair { key, value, raw: None, line: NO_LINE });
            return;
        };
        if let Item::Pair { value: old_value, raw, .. } = &mut self.items[effective]
            && *old_value != value
        {
            *old_value = value;
            *raw = None;
        }
        let mut index = 0;
        self.items.retain(|item| {
            let is_duplicate = index < effective && item.has_key(&key);
            index += 1;
            !is_duplicate
        });
    }

    /// Whether the text can be written as a value. The format has no quoting.
    pub fn can_hold(value: &str) -> bool {
        !value.contains(is_unwritable) && comment_at(value).is_none()
    }

    /// Removes all lines with this key, and returns whether there was one.
    pub fn remove(&mut self, key: &str) -> bool {
        let before = self.items.len();
        self.items.retain(|item| !item.has_key(key));
        self.items.len() < before
    }

    /// Appends an empty section, and returns it for further edits.
    pub fn add_section(&mut self, name: &str) -> &mut Section {
        self.push_section(Section::new(&sanitize(name)))
    }

    /// Appends a section, and returns it for further edits.
    pub fn push_section(&mut self, section: Section) -> &mut Section {
        // In pcs's layout an empty line precedes a section, unless it is the first item.
        if self.items.last().is_some_and(|item| !item.is_blank_line()) {
            self.items.push(Item::Other(String::new()));
        }
        self.items.push(Item::Section(section));
        match self.items.last_mut() {
            Some(Item::Section(section)) => section,
            _ => unreachable!("the last item is the section"),
        }
    }

    /// Removes the sections of this name for which `should_remove` returns true, and returns their number.
    pub fn remove_sections(&mut self, name: &str, mut should_remove: impl FnMut(&Section) -> bool) -> usize {
        let mut removed = 0;
        let mut index = 0;
        while index < self.items.len() {
            match &self.items[index] {
                Item::Section(section) if section.name == name && should_remove(section) => {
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
}

/// The offset of a comment in a line. A `#` begins one at the start of the line, and after white space or a brace.
pub(crate) fn comment_at(text: &str) -> Option<usize> {
    text.match_indices('#').map(|(offset, _)| offset).find(|&offset| {
        let previous = text[..offset].chars().next_back();
        previous.is_none_or(|c| c.is_whitespace() || matches!(c, '{' | '}'))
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
