//! Parses and renders the resources of a constraint: one, a pair, or sets.
//!
//! `( a b )` is an unordered set, and `[ a b ]` is a set of which one member suffices. Members with different roles
//! (`a:Promoted`) or actions (`a:start`) are split into separate sets.

use super::RenderContext;
use super::line::Line;
use super::words::{Syntax, Words};
use rhapsody_xml::{Document, Element};

const ROLES: [&str; 6] = ["Stopped", "Started", "Promoted", "Unpromoted", "Master", "Slave"];
const ACTIONS: [&str; 4] = ["start", "stop", "promote", "demote"];

pub struct Member {
    pub id: String,
    /// The role or action after the colon.
    pub qualifier: Option<String>,
}

#[derive(Default)]
struct Set {
    /// The bracket that opened the set, if any.
    bracket: Option<char>,
    attributes: Vec<(String, String)>,
    members: Vec<Member>,
}

/// The parsed resources and attributes of a constraint.
pub struct Sets {
    sets: Vec<Set>,
    /// `role` or `action`.
    qualifier: &'static str,
    /// Attributes of the constraint itself.
    pub attributes: Vec<(String, String)>,
}

/// Reads members up to the end of the line, or to `until`. `qualifier` is `role` or `action`, and names the suffix
/// after a colon. `constraint_attributes` belong to the constraint rather than to a set.
pub fn read(
    words: &mut Words,
    qualifier: &'static str,
    constraint_attributes: &[&str],
    until: Option<&str>,
) -> Result<Sets, Syntax> {
    let mut parsed = Sets { sets: Vec::new(), qualifier, attributes: Vec::new() };
    let mut open: Option<char> = None;
    while let Some(word) = words.peek() {
        if Some(word) == until && open.is_none() {
            break;
        }
        match word {
            "(" | "[" if open.is_some() => return Err(words.fail("There cannot be a set in a set")),
            "(" | "[" => {
                open = word.chars().next();
                parsed.sets.push(Set { bracket: open, ..Set::default() });
            }
            ")" | "]" => {
                let opening = if word == ")" { '(' } else { '[' };
                if open != Some(opening) {
                    return Err(words.fail("Mismatched closing bracket"));
                }
                open = None;
                parsed.sets.push(Set::default());
            }
            _ => match word.split_once('=') {
                Some((name, text)) => {
                    parsed.add_attribute(words, constraint_attributes, open.is_some(), name, text)?
                }
                None => {
                    let member = parsed.parse_member(words, word)?;
                    if parsed.sets.is_empty() {
                        parsed.sets.push(Set::default());
                    }
                    if let Some(set) = parsed.sets.last_mut() {
                        set.members.push(member);
                    }
                }
            },
        }
        words.next();
    }
    if open.is_some() {
        return Err(words.fail_before("Unmatched opening bracket"));
    }
    parsed.sets.retain(|set| !set.members.is_empty() || set.bracket.is_some());
    Ok(parsed)
}

impl Sets {
    /// Assigns `name=text` to the constraint, or else to the set that is open or was read last.
    fn add_attribute(
        &mut self,
        words: &Words,
        constraint_attributes: &[&str],
        in_brackets: bool,
        name: &str,
        text: &str,
    ) -> Result<(), Syntax> {
        let is_flag = matches!(name, "sequential" | "require-all" | "symmetrical");
        if is_flag && !matches!(text, "true" | "false" | "yes" | "no" | "1" | "0") {
            return Err(words.fail(format!("{name} is true or false, not '{text}'")));
        }
        let pair = (name.to_owned(), text.to_owned());
        if constraint_attributes.contains(&name) && !in_brackets {
            self.attributes.push(pair);
            return Ok(());
        }
        match self.sets.iter_mut().rev().find(|set| in_brackets || !set.members.is_empty()) {
            Some(set) if matches!(name, "sequential" | "require-all") => set.attributes.push(pair),
            _ => return Err(words.fail("Unknown attribute")),
        }
        Ok(())
    }

    fn parse_member(&self, words: &Words, word: &str) -> Result<Member, Syntax> {
        let Some((id, qualifier)) = word.rsplit_once(':') else {
            return Ok(Member { id: word.to_owned(), qualifier: None });
        };
        let known: &[&str] = if self.qualifier == "role" { &ROLES } else { &ACTIONS };
        match known.iter().find(|known| known.eq_ignore_ascii_case(qualifier)) {
            Some(qualifier) if !id.is_empty() => {
                Ok(Member { id: id.to_owned(), qualifier: Some((*qualifier).to_owned()) })
            }
            _ => {
                let qualifier_name = self.qualifier;
                let text = format!(
                    "Invalid {qualifier_name} '{qualifier}' for '{id}', it is one of {}",
                    known.join(", ")
                );
                Err(words.fail(text))
            }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.sets.iter().all(|set| set.members.is_empty())
    }

    /// Returns the members if there are exactly `count` of them, without brackets or set attributes.
    pub fn plain(&self, count: usize) -> Option<&[Member]> {
        match self.sets.as_slice() {
            [set] if set.bracket.is_none() && set.attributes.is_empty() => {
                Some(set.members.as_slice()).filter(|members| members.len() == count)
            }
            _ => None,
        }
    }

    /// Appends the members to the constraint as `resource_set` elements.
    pub fn append_to(&self, doc: &mut Document, constraint: Element) {
        for set in &self.sets {
            let mut last: Option<(Element, Option<&str>)> = None;
            for member in &set.members {
                let qualifier = member.qualifier.as_deref();
                let e = match last {
                    Some((e, same)) if same == qualifier => e,
                    _ => set.append_element(doc, constraint, self.qualifier, qualifier),
                };
                last = Some((e, qualifier));
                let reference = doc.append(e, "resource_ref");
                doc.set_attr(reference, "id", &member.id);
            }
        }
    }
}

impl Set {
    fn append_element(
        &self,
        doc: &mut Document,
        constraint: Element,
        qualifier_name: &str,
        qualifier: Option<&str>,
    ) -> Element {
        let e = doc.append(constraint, "resource_set");
        if self.bracket == Some('[') {
            doc.set_attr(e, "require-all", "false");
        }
        if self.bracket.is_some() {
            doc.set_attr(e, "sequential", "false");
        }
        for (name, text) in &self.attributes {
            // True is the default, so it is not written.
            match text.as_str() {
                "true" | "yes" | "1" => _ = doc.remove_attr(e, name),
                _ => doc.set_attr(e, name, "false"),
            }
        }
        if let Some(qualifier) = qualifier {
            doc.set_attr(e, qualifier_name, qualifier);
        }
        e
    }
}

// ---- rendering

/// Renders the sets of a constraint. `qualifier` is `role` or `action`.
pub fn write(context: &RenderContext, constraint: Element, qualifier: &str, line: &mut Line) {
    let doc = context.doc;
    for set in doc.children_named(constraint, "resource_set") {
        let is_off = |name: &str| matches!(doc.attr(set, name), Some("false" | "0"));
        let (open, close) = match (is_off("require-all"), is_off("sequential")) {
            (true, true) => ("[", "]"),
            (true, false) => ("[", "sequential=true ]"),
            (false, true) => ("(", ")"),
            (false, false) => ("", ""),
        };
        if !open.is_empty() {
            line.word(open);
        }
        for member in doc.children_named(set, "resource_ref") {
            write_member(line, doc.attr(member, "id"), doc.attr(set, qualifier));
        }
        for word in close.split_whitespace() {
            line.word(word);
        }
    }
}

pub fn write_member(line: &mut Line, id: Option<&str>, qualifier: Option<&str>) {
    let id = id.unwrap_or_default();
    line.word(qualifier.map_or_else(|| id.to_owned(), |qualifier| format!("{id}:{qualifier}")));
}
