//! The storage types of a document: nodes and attributes addressed by index, interned names, and ranges of one
//! string.

use rustc_hash::FxHashMap;
use smol_str::SmolStr;

/// The index that stands for no node or attribute.
pub(crate) const NONE: u32 = u32::MAX;

/// A range of the document's string. 32 bits bound a document to 4 GiB.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Span {
    pub off: u32,
    pub len: u32,
}

impl Span {
    pub const EMPTY: Span = Span { off: 0, len: 0 };
    /// Stands for a newline and the indentation for the node's depth, which the writer computes.
    pub const AUTO: Span = Span { off: NONE, len: 0 };

    pub fn is_auto(self) -> bool {
        self.off == NONE
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Element,
    /// A comment, whose content is in `tail`.
    Comment,
    /// A processing instruction, whose content is in `tail`.
    Instruction,
    /// An unused slot in the free list, which is linked by `next`.
    Free,
}

/// An element, comment or processing instruction. Its links are indices into the arenas, or [`NONE`].
#[derive(Debug, Clone, Copy)]
pub(crate) struct Node {
    pub name: u32,
    pub parent: u32,
    pub prev: u32,
    pub next: u32,
    /// The first and the last child.
    pub first: u32,
    pub last: u32,
    /// The first attribute of a linked list.
    pub attrs: u32,
    /// The text between the previous sibling, or the parent's start tag, and this node.
    pub before: Span,
    /// The text before the end tag.
    pub tail: Span,
    /// The source text of the start tag up to its closing bracket, as in `<name a="b"`. If it is empty, the writer
    /// generates the tag.
    pub tag: Span,
    pub kind: Kind,
    /// The element is empty, but was written as `<a></a>`.
    pub explicit_end: bool,
}

impl Node {
    pub fn new(kind: Kind, name: u32) -> Node {
        Node {
            name,
            parent: NONE,
            prev: NONE,
            next: NONE,
            first: NONE,
            last: NONE,
            attrs: NONE,
            before: Span::EMPTY,
            tail: Span::EMPTY,
            tag: Span::EMPTY,
            kind,
            explicit_end: false,
        }
    }
}

/// An attribute, linked to the next one of its element.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Attr {
    pub name: u32,
    pub next: u32,
    pub value: Span,
}

/// The source text of constructs that the writer would otherwise normalize: CDATA, references, line endings, `</a >`.
#[derive(Debug, Clone, Default)]
pub(crate) struct Raw {
    /// The source of each text, keyed by the offset of the decoded text.
    pub texts: FxHashMap<u32, Span>,
    /// The source of end tags, keyed by the node's index.
    pub ends: FxHashMap<u32, Span>,
}

/// Element and attribute names, each stored once.
#[derive(Debug, Clone, Default)]
pub(crate) struct Names {
    list: Vec<SmolStr>,
    map: FxHashMap<SmolStr, u32>,
}

impl Names {
    pub fn intern(&mut self, name: &str) -> u32 {
        if let Some(&id) = self.map.get(name) {
            return id;
        }
        let id = self.list.len() as u32;
        let name = SmolStr::new(name);
        self.list.push(name.clone());
        self.map.insert(name, id);
        id
    }

    pub fn get(&self, id: u32) -> &str {
        self.list.get(id as usize).map_or("", SmolStr::as_str)
    }

    pub fn find(&self, name: &str) -> Option<u32> {
        self.map.get(name).copied()
    }
}
