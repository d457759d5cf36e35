//! Changing a document in place.

use super::{Attr, Document, Element, Kind, NONE, Node, ROOT, Span};

impl Document {
    /// Sets an attribute. A new attribute is added after the existing ones.
    pub fn set_attr(&mut self, e: Element, name: &str, value: &str) {
        let name_id = self.names.intern(name);
        let mut at = self.node(e).attrs;
        let mut previous = NONE;
        while at != NONE {
            let attr = self.attrs[at as usize];
            if attr.name == name_id {
                if self.span(attr.value) != value {
                    self.remove_from_index(e, at);
                    // Update the tag first, because `replace_text` may overwrite the old value, which can lie within
                    // the tag's source.
                    self.update_tag_source(e, name, Some(value));
                    self.attrs[at as usize].value = self.replace_text(attr.value, value);
                    self.add_to_index(e, at);
                    self.compact_if_worthwhile();
                }
                return;
            }
            previous = at;
            at = attr.next;
        }
        let attr = Attr { name: name_id, next: NONE, value: self.push_text(value) };
        let new = if self.free_attrs != NONE {
            let slot = self.free_attrs;
            self.free_attrs = self.attrs[slot as usize].next;
            self.attrs[slot as usize] = attr;
            slot
        } else {
            self.attrs.push(attr);
            (self.attrs.len() - 1) as u32
        };
        if previous == NONE {
            self.node_mut(e).attrs = new;
        } else {
            self.attrs[previous as usize].next = new;
        }
        self.add_to_index(e, new);
        self.update_tag_source(e, name, Some(value));
    }

    /// Removes an attribute, and returns whether it existed.
    pub fn remove_attr(&mut self, e: Element, name: &str) -> bool {
        let Some(name_id) = self.names.find(name) else {
            return false;
        };
        let mut at = self.node(e).attrs;
        let mut previous = NONE;
        while at != NONE {
            let attr = self.attrs[at as usize];
            if attr.name == name_id {
                if previous == NONE {
                    self.node_mut(e).attrs = attr.next;
                } else {
                    self.attrs[previous as usize].next = attr.next;
                }
                self.free_attr(e, at);
                self.update_tag_source(e, name, None);
                return true;
            }
            previous = at;
            at = attr.next;
        }
        false
    }

    pub fn rename(&mut self, e: Element, name: &str) {
        let name = self.names.intern(name);
        let node = self.node_mut(e);
        if node.name != name {
            node.name = name;
            node.tag = Span::EMPTY;
            self.raw.ends.remove(&e.0);
        }
    }

    /// Replaces the character data of an element that has no child elements; with children the
    /// text goes before the end tag.
    pub fn set_text(&mut self, e: Element, text: &str) {
        let old = self.node(e).tail;
        let new = self.replace_text(old, text);
        self.node_mut(e).tail = new;
        self.compact_if_worthwhile();
    }

    /// Appends a new child element.
    pub fn append(&mut self, parent: Element, name: &str) -> Element {
        let name = self.names.intern(name);
        let new = self.allocate(Node::new(Kind::Element, name));
        self.link(new, parent, None);
        new
    }

    /// Inserts a new element at `position` among the child elements, or at the end if there are fewer.
    pub fn insert(&mut self, parent: Element, position: usize, name: &str) -> Element {
        let name = self.names.intern(name);
        let new = self.allocate(Node::new(Kind::Element, name));
        let next = self.insertion_point(parent, position);
        self.link(new, parent, next);
        new
    }

    /// Removes `e` and its subtree. The root cannot be removed, so it is only cleared.
    pub fn remove(&mut self, e: Element) {
        if e.0 == ROOT {
            self.clear(e);
            return;
        }
        self.unlink(e);
        self.free_tree(e);
        self.compact_if_worthwhile();
    }

    /// Removes all children, comments and text of `e`.
    pub fn clear(&mut self, e: Element) {
        let mut at = self.node(e).first;
        while at != NONE {
            let next = self.nodes[at as usize].next;
            self.free_tree(Element(at));
            at = next;
        }
        let tail = self.node(e).tail;
        self.garbage += tail.len as usize;
        let node = self.node_mut(e);
        node.first = NONE;
        node.last = NONE;
        node.tail = Span::EMPTY;
        self.compact_if_worthwhile();
    }

    /// Makes `e` the `position`-th element child of `parent`, counted without `e`. Moving an
    /// element into itself does nothing.
    pub fn move_to(&mut self, e: Element, parent: Element, position: usize) {
        if self.is_within(parent, e) {
            debug_assert!(false, "an element cannot be moved into itself");
            return;
        }
        self.unlink(e);
        self.reindent(e);
        let next = self.insertion_point(parent, position);
        self.link(e, parent, next);
    }

    /// Like [`Document::move_to`], but places `e` before `next` (which may be a comment), or last.
    pub fn move_before(&mut self, e: Element, parent: Element, next: Option<Element>) {
        if next == Some(e) || self.is_within(parent, e) {
            debug_assert!(next == Some(e), "an element cannot be moved into itself");
            return;
        }
        self.unlink(e);
        self.reindent(e);
        self.link(e, parent, next);
    }
}
