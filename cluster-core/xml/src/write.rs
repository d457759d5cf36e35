//! Serializes a [`Document`], without recursion.

use crate::chars::is_blank;
use crate::document::{Document, Element, Kind, NONE, Node, Span};
use crate::escape::{push_attr_value, push_text};

/// One level of indentation.
const INDENT: &str = "  ";
/// Added to the estimate of the output's size, for markup that edits have added and that has no source text.
const ADDED_MARKUP_BYTES: usize = 256;

#[derive(Clone, Copy, PartialEq)]
enum Style {
    /// Preserves the source formatting.
    Preserved,
    /// Indents by two spaces per level, and ignores the source formatting.
    Pretty,
    /// No white space between elements.
    Compact,
}

impl Document {
    /// Serializes the whole document. Parts that were not edited are written as they were read.
    pub fn to_xml(&self) -> String {
        let mut out = String::with_capacity(self.text.len() + ADDED_MARKUP_BYTES);
        out.push_str(&self.prolog);
        self.write_tree(&mut out, self.root(), Style::Preserved);
        out.push_str(&self.epilog);
        out
    }

    /// Serializes the subtree of `e` for display, indented by two spaces and with a final newline.
    ///
    /// If an element has text only between its inner children, that text is left out. A valid CIB has no such text.
    pub fn write(&self, e: Element) -> String {
        let mut out = String::new();
        self.write_tree(&mut out, e, Style::Pretty);
        out.push('\n');
        out
    }

    /// Serializes the subtree of `e` for transmission, without white space between elements.
    pub fn compact(&self, e: Element) -> String {
        let is_root = e == self.root();
        let mut out = String::with_capacity(if is_root { self.text.len() } else { 0 });
        self.write_tree(&mut out, e, Style::Compact);
        out
    }

    /// Writes `top` and its subtree, following the links between nodes.
    fn write_tree(&self, out: &mut String, top: Element, style: Style) {
        let mut at = top.0;
        let mut depth = 0;
        loop {
            let node = &self.nodes[at as usize];
            self.write_node(out, at, style);
            if node.kind == Kind::Element && node.first != NONE {
                depth += 1;
                at = node.first;
            } else {
                // Close elements until one has a next sibling.
                while at != top.0 && self.nodes[at as usize].next == NONE {
                    at = self.nodes[at as usize].parent;
                    depth -= 1;
                    self.write_tail(out, at, depth, style);
                    self.write_end_tag(out, at, style);
                }
                if at == top.0 {
                    return;
                }
                at = self.nodes[at as usize].next;
            }
            self.write_before(out, at, depth, style);
        }
    }

    /// Writes the start tag of an element that has children, and any other node completely.
    fn write_node(&self, out: &mut String, at: u32, style: Style) {
        let node = &self.nodes[at as usize];
        let (opening, closing) = match node.kind {
            Kind::Element => return self.write_element(out, at, style),
            Kind::Comment => ("<!--", "-->"),
            Kind::Instruction => ("<?", "?>"),
            Kind::Free => return,
        };
        let source = if style == Style::Preserved { self.source_spelling(node.tail) } else { None };
        out.push_str(opening);
        out.push_str(source.unwrap_or(self.span(node.tail)));
        out.push_str(closing);
    }

    /// Writes the start tag. For an element without children, it also writes the text and the end tag.
    fn write_element(&self, out: &mut String, at: u32, style: Style) {
        let node = &self.nodes[at as usize];
        self.write_name_and_attrs(out, node, style);
        if node.first != NONE {
            out.push('>');
            return;
        }
        let text = self.span(node.tail);
        let is_self_closing = match style {
            Style::Preserved => text.is_empty() && !node.explicit_end,
            Style::Pretty | Style::Compact => is_blank(text),
        };
        if is_self_closing {
            out.push_str("/>");
            return;
        }
        out.push('>');
        match style {
            Style::Preserved => self.write_preserved_text(out, node.tail),
            Style::Pretty | Style::Compact => push_text(out, text),
        }
        self.write_end_tag(out, at, style);
    }

    /// Writes a start tag without its closing bracket, as in `<name a="b"`.
    fn write_name_and_attrs(&self, out: &mut String, node: &Node, style: Style) {
        if style == Style::Preserved && node.tag != Span::EMPTY {
            out.push_str(self.span(node.tag));
            return;
        }
        out.push('<');
        out.push_str(self.names.get(node.name));
        let mut next = node.attrs;
        while let Some(attr) = self.attrs.get(next as usize) {
            out.push(' ');
            out.push_str(self.names.get(attr.name));
            out.push_str("=\"");
            push_attr_value(out, self.span(attr.value));
            out.push('"');
            next = attr.next;
        }
    }

    fn write_end_tag(&self, out: &mut String, at: u32, style: Style) {
        if style == Style::Preserved
            && let Some(source) = self.spellings.end_tags.get(&at)
        {
            out.push_str(self.span(*source));
            return;
        }
        out.push_str("</");
        out.push_str(self.names.get(self.nodes[at as usize].name));
        out.push('>');
    }

    /// Writes the text or indentation before a node.
    fn write_before(&self, out: &mut String, at: u32, depth: usize, style: Style) {
        let node = &self.nodes[at as usize];
        let before = self.span(node.before);
        match style {
            Style::Preserved if node.before.is_auto() => self.write_line_break(out, at),
            Style::Preserved => self.write_preserved_text(out, node.before),
            Style::Pretty if self.has_mixed_content(&self.nodes[node.parent as usize]) => {
                push_text(out, before)
            }
            Style::Pretty => write_pretty_line_break(out, depth),
            Style::Compact if is_blank(before) => {}
            Style::Compact => push_text(out, before),
        }
    }

    /// Writes the text or indentation between an element's last child and its end tag.
    fn write_tail(&self, out: &mut String, at: u32, depth: usize, style: Style) {
        let node = &self.nodes[at as usize];
        match style {
            Style::Preserved if node.tail.is_auto() => self.write_line_break(out, at),
            Style::Preserved => self.write_preserved_text(out, node.tail),
            Style::Pretty if self.has_mixed_content(node) => push_text(out, self.span(node.tail)),
            Style::Pretty => write_pretty_line_break(out, depth),
            Style::Compact if is_blank(self.span(node.tail)) => {}
            Style::Compact => push_text(out, self.span(node.tail)),
        }
    }

    /// Writes a text as its source spelled it.
    fn write_preserved_text(&self, out: &mut String, text: Span) {
        match self.source_spelling(text) {
            Some(source) => out.push_str(source),
            None => push_text(out, self.span(text)),
        }
    }

    /// Whether an element has text beside its children. This is called for each child, so to keep the cost linear it
    /// checks only the text before the first child, before the last child and before the end tag.
    fn has_mixed_content(&self, element: &Node) -> bool {
        let follows_text = |child: u32| {
            self.nodes.get(child as usize).is_some_and(|child| !is_blank(self.span(child.before)))
        };
        !is_blank(self.span(element.tail)) || follows_text(element.first) || follows_text(element.last)
    }

    /// Begins a line for a tag of this node, in the style of the source. The line is indented like the nearest of the
    /// node and its ancestors that has indentation in the source, plus one level for each step down from there.
    fn write_line_break(&self, out: &mut String, at: u32) {
        out.push_str(self.line_end);
        let mut node = &self.nodes[at as usize];
        let mut levels = 0;
        while node.parent != NONE {
            if let Some(indentation) = self.source_indentation(node) {
                out.push_str(indentation);
                break;
            }
            levels += 1;
            node = &self.nodes[node.parent as usize];
        }
        write_indentation(out, levels);
    }

    /// The white space before a node, if the node begins a line in the source.
    fn source_indentation(&self, node: &Node) -> Option<&str> {
        let (_, line) = self.span(node.before).rsplit_once('\n')?;
        is_blank(line).then_some(line)
    }
}

fn write_pretty_line_break(out: &mut String, depth: usize) {
    out.push('\n');
    write_indentation(out, depth);
}

fn write_indentation(out: &mut String, levels: usize) {
    for _ in 0..levels {
        out.push_str(INDENT);
    }
}
