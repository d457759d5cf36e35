//! Deep copies, within a document and between two.
//!
//! A copy keeps attributes, comments and text, but not the source's formatting: it is indented for its new position.

use super::{Document, Element, Kind, Node};
use crate::chars::is_blank;

impl Document {
    /// Copies `e` and its subtree from another document, and inserts the copy at `position` among the child elements
    /// of `parent`.
    pub fn copy_from(&mut self, parent: Element, position: usize, other: &Document, e: Element) -> Element {
        let next = self.insertion_point(parent, position);
        self.copy_before(parent, next, other, e)
    }

    /// Like [`Document::copy_from`], but inserts the copy before `next` (which may be a comment), or last.
    pub fn copy_before(
        &mut self,
        parent: Element,
        next: Option<Element>,
        other: &Document,
        e: Element,
    ) -> Element {
        let copy = self.copy_node(other, e);
        self.link(copy, parent, next);
        self.copy_descendants(other, e, copy);
        copy
    }

    /// Like [`Document::copy_from`], for an element of this document.
    pub fn duplicate(&mut self, e: Element, parent: Element, position: usize) -> Element {
        let source = self.extract(e);
        self.copy_from(parent, position, &source, source.root())
    }

    /// A document whose root is a copy of `e`.
    pub fn extract(&self, e: Element) -> Document {
        let mut doc = Document::new(self.name(e));
        let root = doc.root();
        doc.copy_attrs(self, e, root);
        let tail = self.span(self.node(e).tail);
        if !is_blank(tail) {
            doc.set_text(root, tail);
        }
        for child in self.nodes(e) {
            let copy = doc.copy_before(root, None, self, child);
            doc.copy_preceding_text(self, child, copy);
        }
        doc
    }

    fn copy_descendants(&mut self, source: &Document, original: Element, copy: Element) {
        // An explicit stack avoids overflow, because a tree built in code may be deeper than the parser allows.
        let mut stack = vec![(original, copy)];
        while let Some((parent, parent_copy)) = stack.pop() {
            for child in source.nodes(parent) {
                let child_copy = self.copy_node(source, child);
                self.link(child_copy, parent_copy, None);
                self.copy_preceding_text(source, child, child_copy);
                stack.push((child, child_copy));
            }
        }
    }

    /// Copies one node with its attributes and its own text, but without children. The copy is not linked yet.
    fn copy_node(&mut self, source: &Document, original: Element) -> Element {
        let Node { kind, name, tail, .. } = *source.node(original);
        let tail = source.span(tail);
        let node = if kind == Kind::Element {
            let mut element = Node::new(kind, self.names.intern(source.names.get(name)));
            if !is_blank(tail) {
                element.tail = self.push_text(tail);
            }
            element
        } else {
            Node::with_content(kind, self.push_text(tail))
        };
        let copy = self.allocate(node);
        self.copy_attrs(source, original, copy);
        copy
    }

    fn copy_attrs(&mut self, source: &Document, original: Element, copy: Element) {
        for (name, value) in source.attrs(original) {
            self.set_attr(copy, name, value);
        }
    }

    /// Copies the text before a node, unless it is only white space. Linking resets that text, so `copy` must
    /// already be linked.
    #[inline]
    fn copy_preceding_text(&mut self, source: &Document, original: Element, copy: Element) {
        let before = source.span(source.node(original).before);
        if !is_blank(before) {
            self.node_mut(copy).before = self.push_text(before);
        }
    }
}
