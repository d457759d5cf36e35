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
    /// Its role or action.
    pub part: Option<String>,
}

#[derive(Default)]
struct Set {
    bracket: Option<char>,
    attributes: Vec<(String, String)>,
    members: Vec<Member>,
}

/// The parsed resources and attributes of a constraint.
pub struct Sets {
    sets: Vec<Set>,
    /// `role` or `action`.
    part: &'static str,
    /// Attributes of the constraint itself.
    pub attributes: Vec<(String, String)>,
}

/// Reads members up to the end of the line, or to `until`. `part` is `role` or `action`, and names the suffix after a
/// colon. `own` lists the attributes that belong to the constraint rather than to a set.
pub fn read(
    words: &mut Words,
    part: &'static str,
    own: &[&str],
    until: Option<&str>,
) -> Result<Sets, Syntax> {
    let mut found = Sets { sets: Vec::new(), part, attributes: Vec::new() };
    let mut open: Option<char> = None;
    while let Some(word) = words.peek() {
        if Some(word) == until && open.is_none() {
            break;
        }
        match word {
            "(" | "[" if open.is_some() => return Err(words.fail("There cannot be a set in a set")),
            "(" | "[" => {
                open = word.chars().next();
                found.sets.push(Set { bracket: open, ..Set::default() });
            }
            ")" | "]" => {
                let wanted = if word == ")" { '(' } else { '[' };
                if open != Some(wanted) {
                    return Err(words.fail("Mismatched closing bracket"));
                }
                open = None;
                found.sets.push(Set::default());
            }
            _ => match word.split_once('=') {
                Some((name, text)) => found.attribute(words, own, open.is_some(), name, text)?,
                None => {
                    let member = found.member(words, word)?;
                    if found.sets.is_empty() {
                        found.sets.push(Set::default());
                    }
                    if let Some(set) = found.sets.last_mut() {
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
    found.sets.retain(|set| !set.members.is_empty() || set.bracket.is_some());
    Ok(found)
}

impl Sets {
    fn attribute(
        &mut self,
        words: &Words,
        own: &[&str],
        inside: bool,
        name: &str,
        text: &str,
    ) -> Result<(), Syntax> {
        let is_flag = matches!(name, "sequential" | "require-all" | "symmetrical");
        if is_flag && !matches!(text, "true" | "false" | "yes" | "no" | "1" | "0") {
            return Err(words.fail(format!("{name} is true or false, not '{text}'")));
        }
        let pair = (name.to_owned(), text.to_owned());
        if own.contains(&name) && !inside {
            self.attributes.push(pair);
            return Ok(());
        }
        match self.sets.iter_mut().rev().find(|set| inside || !set.members.is_empty()) {
            Some(set) if matches!(name, "sequential" | "require-all") => set.attributes.push(pair),
            _ => return Err(words.fail("Unknown attribute")),
        }
        Ok(())
    }

    fn member(&self, words: &Words, word: &str) -> Result<Member, Syntax> {
        let Some((id, part)) = word.rsplit_once(':') else {
            return Ok(Member { id: word.to_owned(), part: None });
        };
        let known: &[&str] = if self.part == "role" { &ROLES } else { &ACTIONS };
        match known.iter().find(|known| known.eq_ignore_ascii_case(part)) {
            Some(part) if !id.is_empty() => Ok(Member { id: id.to_owned(), part: Some((*part).to_owned()) }),
            _ => {
                let what = self.part;
                let text = format!("Invalid {what} '{part}' for '{id}', it is one of {}", known.join(", "));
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
    pub fn put(&self, doc: &mut Document, constraint: Element) {
        for set in &self.sets {
            let mut last: Option<(Element, Option<&str>)> = None;
            for member in &set.members {
                let part = member.part.as_deref();
                let e = match last {
                    Some((e, same)) if same == part => e,
                    _ => set.element(doc, constraint, self.part, part),
                };
                last = Some((e, part));
                let reference = doc.append(e, "resource_ref");
                doc.set_attr(reference, "id", &member.id);
            }
        }
    }
}

impl Set {
    fn element(&self, doc: &mut Document, constraint: Element, what: &str, part: Option<&str>) -> Element {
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
        if let Some(part) = part {
            doc.set_attr(e, what, part);
        }
        e
    }
}

// ---- rendering

/// Renders the sets of a constraint. `part` is `role` or `action`.
pub fn write(context: &RenderContext, constraint: Element, part: &str, line: &mut Line) {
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
            write_member(line, doc.attr(member, "id"), doc.attr(set, part));
        }
        for word in close.split_whitespace() {
            line.word(word);
        }
    }
}

pub fn write_member(line: &mut Line, id: Option<&str>, part: Option<&str>) {
    let id = id.unwrap_or_default();
    line.word(part.map_or_else(|| id.to_owned(), |part| format!("{id}:{part}")));
}
