//! Parses nested elements, and links their nodes into a tree.

use super::tag::StartTag;
use super::{Failure, MAX_DEPTH, Parser};
use crate::document::{Kind, NONE, Node, Span};

impl Parser<'_> {
    /// Parses the root element and its content. The nodes' parent links serve as the stack of open elements.
    pub(super) fn root_element(&mut self) -> Result<(), Failure> {
        // The innermost element whose end tag is still to come.
        let mut open = NONE;
        let mut depth = 0;
        // The text since the last markup, which becomes the next node's `before` or the open element's `tail`.
        let mut text = Span::EMPTY;
        loop {
            // The position is at a `<`, and the byte after it determines the kind of markup.
            let rest = self.rest();
            match rest.as_bytes().get(1) {
                Some(b'/') if open != NONE => {
                    self.end_tag(open, text)?;
                    open = self.nodes[open as usize].parent;
                    depth -= 1;
                }
                Some(b'!') if rest.starts_with("<!--") => {
                    let content = self.comment()?;
                    let content = self.normalize_line_ends(content);
                    self.append_child(open, text, Node::with_content(Kind::Comment, content));
                }
                Some(b'!') => return self.fail("declarations are not accepted here"),
                Some(b'?') => {
                    let content = self.instruction()?;
                    let content = self.normalize_line_ends(content);
                    self.append_child(open, text, Node::with_content(Kind::Instruction, content));
                }
                _ => {
                    if depth == MAX_DEPTH {
                        return self.fail(format!("elements nested deeper than {MAX_DEPTH}"));
                    }
                    let StartTag { node, is_self_closing } = self.start_tag()?;
                    let element = self.append_child(open, text, node);
                    if !is_self_closing {
                        open = element;
                        depth += 1;
                    }
                }
            }
            if open == NONE {
                return Ok(());
            }
            text = self.text()?;
        }
    }

    /// Parses the end tag of `element`. `tail` is the text before that tag.
    fn end_tag(&mut self, element: u32, tail: Span) -> Result<(), Failure> {
        let from = self.pos;
        self.pos += "</".len();
        let name = self.name()?;
        let node = &mut self.nodes[element as usize];
        let expected = self.names.get(node.name);
        if name != expected {
            let message = format!("`</{name}>` where `</{expected}>` is expected");
            return Err(Failure { offset: from, message });
        }
        node.tail = tail;
        node.explicit_end = node.first == NONE && tail.len == 0;
        let has_space = self.skip_space();
        self.expect(b'>', "`>` is expected here")?;
        if has_space {
            let source = self.source_since(from);
            self.spellings.end_tags.insert(element, source);
        }
        Ok(())
    }

    /// Adds a node and the text before it at the end of `parent`, which is `NONE` for the root. Returns the node's
    /// index.
    fn append_child(&mut self, parent: u32, before: Span, mut node: Node) -> u32 {
        let index = self.nodes.len() as u32;
        node.parent = parent;
        node.before = before;
        if parent != NONE {
            let last = self.nodes[parent as usize].last;
            node.prev = last;
            if last == NONE {
                self.nodes[parent as usize].first = index;
            } else {
                self.nodes[last as usize].next = index;
            }
            self.nodes[parent as usize].last = index;
        }
        self.nodes.push(node);
        index
    }
}
