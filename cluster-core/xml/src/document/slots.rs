//! Allocates and frees the slots of nodes and attributes. Free slots form two linked lists, and are reused first.

use super::{Attr, Document, Element, NONE, Node, Span};

impl Document {
    /// Stores a node, which is not linked into the tree yet.
    pub(super) fn allocate(&mut self, node: Node) -> Element {
        if self.free_nodes == NONE {
            self.nodes.push(node);
            return Element((self.nodes.len() - 1) as u32);
        }
        let slot = self.free_nodes;
        self.free_nodes = self.nodes[slot as usize].next;
        self.nodes[slot as usize] = node;
        Element(slot)
    }

    /// Stores an attribute, which is not linked to an element yet, and returns its index.
    #[inline]
    pub(super) fn allocate_attr(&mut self, attr: Attr) -> u32 {
        if self.free_attrs == NONE {
            self.attrs.push(attr);
            return (self.attrs.len() - 1) as u32;
        }
        let slot = self.free_attrs;
        self.free_attrs = self.attrs[slot as usize].next;
        self.attrs[slot as usize] = attr;
        slot
    }

    /// Frees `top` and its subtree. The caller must remove the links that lead to `top`.
    pub(super) fn free_tree(&mut self, top: Element) {
        let mut stack = vec![top.0];
        while let Some(at) = stack.pop() {
            let mut child = self.nodes[at as usize].first;
            while child != NONE {
                stack.push(child);
                child = self.nodes[child as usize].next;
            }
            self.free_node(at);
        }
    }

    /// Frees one node and its attributes.
    fn free_node(&mut self, at: u32) {
        let node = self.nodes[at as usize];
        let mut attr = node.attrs;
        while attr != NONE {
            let next = self.attrs[attr as usize].next;
            self.free_attr(Element(at), attr);
            attr = next;
        }
        self.garbage += (node.before.len + node.tail.len) as usize;
        self.spellings.end_tags.remove(&at);
        self.nodes[at as usize] = Node::free(self.free_nodes);
        self.free_nodes = at;
    }

    /// Frees an attribute of `e`, and removes it from the index. The caller must remove the link that leads to it.
    pub(super) fn free_attr(&mut self, e: Element, at: u32) {
        self.remove_from_index(e, at);
        self.garbage += self.attrs[at as usize].value.len as usize;
        self.attrs[at as usize] = Attr { name: NONE, next: self.free_attrs, value: Span::EMPTY };
        self.free_attrs = at;
    }
}
