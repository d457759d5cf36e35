//! Manages the one string that holds all texts of a document: appends to it, overwrites parts, and compacts it.

use super::{Document, Kind, NONE, Span, Spellings};

/// The least number of unused bytes for which an edit compacts the string.
const COMPACT_AFTER_EDIT_BYTES: usize = 1 << 20;
/// The least number of unused bytes for which [`Document::release_unused`] compacts the string.
const COMPACT_ON_REQUEST_BYTES: usize = 1 << 12;

impl Document {
    /// Appends a text to the string, and returns its span.
    pub(super) fn push_text(&mut self, text: &str) -> Span {
        if text.is_empty() {
            return Span::EMPTY;
        }
        let off = self.text.len();
        debug_assert!(off + text.len() < NONE as usize, "a span cannot address more than 4 GiB");
        self.text.push_str(text);
        Span { off: off as u32, len: text.len() as u32 }
    }

    /// Appends the concatenation of two texts to the string, and returns its span.
    pub(super) fn push_joined(&mut self, first: Span, second: Span) -> Span {
        let joined = self.span(first).to_owned() + self.span(second);
        self.push_text(&joined)
    }

    /// Replaces a text, and returns the new span. The old text is overwritten if the new one fits, so that counters
    /// and timestamps that change continually do not make the document grow.
    pub(super) fn replace_text(&mut self, old: Span, new: &str) -> Span {
        self.spellings.texts.remove(&old.off);
        let from = old.off as usize;
        let fits =
            !new.is_empty() && new.len() <= old.len as usize && self.text.is_char_boundary(from + new.len());
        self.garbage += old.len as usize;
        if fits {
            self.garbage -= new.len();
            self.text.replace_range(from..from + new.len(), new);
            Span { off: old.off, len: new.len() as u32 }
        } else {
            self.push_text(new)
        }
    }

    /// Rebuilds the string when more than half of a large one is unused.
    pub(super) fn compact_if_worthwhile(&mut self) {
        self.compact_above(COMPACT_AFTER_EDIT_BYTES);
    }

    /// Frees the text of removed elements, for a long-lived document. This may lose the spelling of tags and
    /// entities, so it should not be used on a user's file.
    pub fn release_unused(&mut self) {
        self.compact_above(COMPACT_ON_REQUEST_BYTES);
    }

    /// Copies the texts in use into a new string, if the unused bytes number at least `unused_bytes_min` and make up
    /// at least half of the old string. The source of tags and references is not copied, so the writer generates them
    /// from then on.
    fn compact_above(&mut self, unused_bytes_min: usize) {
        if self.garbage < unused_bytes_min || self.garbage * 2 < self.text.len() {
            return;
        }
        let old = std::mem::take(&mut self.text);
        let mut text = String::with_capacity(old.len() / 2);
        let mut relocate = |span: &mut Span| {
            if span.len == 0 {
                return;
            }
            let from = span.off as usize;
            let off = text.len() as u32;
            text.push_str(old.get(from..from + span.len as usize).unwrap_or(""));
            span.off = off;
        };
        for node in self.nodes.iter_mut().filter(|node| node.kind != Kind::Free) {
            relocate(&mut node.before);
            relocate(&mut node.tail);
            node.tag = Span::EMPTY;
        }
        for attr in self.attrs.iter_mut().filter(|attr| attr.name != NONE) {
            relocate(&mut attr.value);
        }
        self.text = text;
        self.spellings = Spellings::default();
        self.garbage = 0;
    }
}
