//! Writes corosync.conf, either as the user laid it out or in pcs's layout.

use crate::section::{Conf, Item, Section, comment_at};

const INDENT: &str = "    ";

impl Conf {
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
    fn has_comments(&self) -> bool {
        self.items.iter().any(|item| match item {
            Item::Other(text) => !text.trim().is_empty(),
            Item::Section(section) => section.has_comments(),
            Item::Pair { raw, .. } => raw.as_deref().is_some_and(|raw| comment_at(raw).is_some()),
        })
    }

    fn write_preserving_layout(&self, out: &mut String, depth: usize) {
        let indent = INDENT.repeat(depth);
        for item in &self.items {
            match item {
                Item::Other(raw) | Item::Pair { raw: Some(raw), .. } => push_line(out, raw),
                Item::Pair { key, value, .. } => push_line(out, &format!("{indent}{key}: {value}")),
                Item::Section(section) => {
                    match &section.open {
                        Some(raw) => push_line(out, raw),
                        None => push_line(out, &format!("{indent}{} {{", section.name)),
                    }
                    section.write_preserving_layout(out, depth + 1);
                    match &section.close {
                        Some(raw) => push_line(out, raw),
                        None => push_line(out, &format!("{indent}}}")),
                    }
                }
            }
        }
    }

    fn write_canonical(&self, out: &mut String, depth: usize) {
        let indent = INDENT.repeat(depth);
        let start = out.len();
        for (key, value) in self.pairs() {
            push_line(out, &format!("{indent}{key}: {value}"));
        }
        for section in self.all_sections() {
            // An empty line precedes a section, unless it is the first item.
            if out.len() > start {
                out.push('\n');
            }
            push_line(out, &format!("{indent}{} {{", section.name));
            section.write_canonical(out, depth + 1);
            push_line(out, &format!("{indent}}}"));
        }
    }
}

fn push_line(out: &mut String, line: &str) {
    out.push_str(line);
    out.push('\n');
}
