//! Validates a CIB and describes its problems for users.
//!
//! Errors are the faults that Pacemaker's schemas refuse: unknown, misplaced or missing elements and attributes,
//! values of the wrong type, duplicate ids and dangling references. Warnings are for settings that are accepted but
//! cannot work, such as a fencing level with a missing device. Comments, processing instructions and the contents of
//! `<status>` are not checked.

mod combinations;
mod references;
mod structure;
mod vocabulary;

use crate::{Cib, NEWEST_SCHEMA};
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;
use std::fmt;
use std::ops::RangeInclusive;
use vocabulary::{ElementRule, Kind};

/// An error makes a CIB unusable, and a warning does not.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Warning,
    Error,
}

/// A fault of one element.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    pub severity: Severity,
    /// The element, such as "primitive `vip`".
    pub place: String,
    pub message: String,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.message)
    }
}

/// More problems than this are not listed.
const MAX_PROBLEMS: usize = 200;
/// The major numbers of the schemas that the vocabulary covers.
const SCHEMA_MAJORS: RangeInclusive<u32> = 1..=4;

impl Cib {
    /// The first 200 problems: those of the structure, then those of references, each in document order. With
    /// `validate-with="none"` only ids and references are checked.
    pub fn problems(&self) -> Vec<Problem> {
        let has_schema = self.schema() != Some("none");
        let mut checker = Checker { cib: self, has_schema, problems: Vec::new(), ids: FxHashMap::default() };
        checker.check_schema_name();
        checker.check_tree(self.root());
        references::check(&mut checker);
        checker.problems
    }

    /// The errors alone; empty means that this CIB can be used.
    pub fn errors(&self) -> Vec<Problem> {
        let mut problems = self.problems();
        problems.retain(|problem| problem.severity == Severity::Error);
        problems
    }

    /// The errors that a change introduces. Errors that `before` already has do not block the change.
    pub fn errors_since(&self, before: &Cib) -> Vec<Problem> {
        let mut errors = self.errors();
        if !errors.is_empty() {
            let existing = before.errors();
            errors.retain(|error| !existing.contains(error));
        }
        errors
    }
}

struct Checker<'a> {
    cib: &'a Cib,
    /// False with `validate-with="none"`.
    has_schema: bool,
    problems: Vec<Problem>,
    /// The first element that defines each id.
    ids: FxHashMap<&'a str, Element>,
}

impl Checker<'_> {
    fn error(&mut self, e: Element, message: impl Into<String>) {
        self.add(Severity::Error, e, message.into());
    }

    fn warn(&mut self, e: Element, message: impl Into<String>) {
        self.add(Severity::Warning, e, message.into());
    }

    fn missing_attribute(&mut self, e: Element, name: &str) {
        self.error(e, format!("the attribute `{name}` is missing"));
    }

    /// Reports a dangling reference. It is an error if a schema applies, because Pacemaker's schemas refuse it.
    fn dangling(&mut self, e: Element, message: String) {
        let severity = if self.has_schema { Severity::Error } else { Severity::Warning };
        self.add(severity, e, message);
    }

    fn add(&mut self, severity: Severity, e: Element, message: String) {
        if self.problems.len() < MAX_PROBLEMS {
            let place = self.describe(e);
            self.problems.push(Problem { severity, place, message });
        }
    }

    /// Names an element for a message. One without an id is named with its parent, if that has one.
    fn describe(&self, e: Element) -> String {
        let cib = self.cib;
        let name = truncated(cib.name(e));
        if let Some(id) = cib.attr(e, "id") {
            format!("{name} `{}`", truncated(id))
        } else if let Some(parent) = cib.parent(e)
            && let Some(id) = cib.attr(parent, "id")
        {
            format!("{name} in {} `{}`", cib.name(parent), truncated(id))
        } else {
            name
        }
    }

    fn check_schema_name(&mut self) {
        let cib = self.cib;
        match cib.schema() {
            None => self.warn(cib.root(), "it does not say by which schema it is valid (`validate-with`)"),
            Some("none" | "transitional-0.6" | "pacemaker-next") => {}
            Some(_) if cib.schema_number().is_some_and(|(major, _)| SCHEMA_MAJORS.contains(&major)) => {}
            Some(schema) => {
                let schema = truncated(schema);
                let message = format!("the schema `{schema}` is not known, the newest is {NEWEST_SCHEMA}");
                self.error(cib.root(), message);
            }
        }
    }

    /// Checks an element and its descendants, with an explicit stack instead of recursion.
    fn check_tree(&mut self, top: Element) {
        let (cib, has_schema) = (self.cib, self.has_schema);
        let mut stack = vec![top];
        while let Some(e) = stack.pop() {
            let name = cib.name(e);
            if name == "status" && cib.parent(e) == Some(cib.root()) {
                continue;
            }
            if let Some(definition) = vocabulary::find(name) {
                if has_schema {
                    self.check_attributes(e, definition);
                    self.check_children(e, definition);
                    self.check_combinations(e, definition);
                    self.check_no_text(e);
                }
                self.register_id(e, definition);
            }
            // An unknown element is reported with its parent, and its descendants cannot be checked.
            let is_checkable = |child: &Element| !has_schema || vocabulary::find(cib.name(*child)).is_some();
            let children_start = stack.len();
            stack.extend(cib.children(e).filter(is_checkable));
            // Reverse the children, so that the first is popped first.
            stack[children_start..].reverse();
        }
    }

    /// Remembers the id that the element defines, or reports it as a duplicate.
    fn register_id(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        let defines_id = definition.attr("id").is_some_and(|rule| rule.kind == Kind::Id);
        let Some(id) = cib.attr(e, "id").filter(|_| defines_id) else { return };
        if let Some(first) = self.ids.get(id).copied() {
            self.error(e, format!("the id is used already, by a {}", cib.name(first)));
        } else {
            self.ids.insert(id, e);
        }
    }
}

/// Truncates a text for a message.
fn truncated(text: &str) -> String {
    const CHARS_MAX: usize = 60;
    if text.chars().count() <= CHARS_MAX {
        return text.to_owned();
    }
    let start: String = text.chars().take(CHARS_MAX).collect();
    format!("{start}...")
}

#[cfg(test)]
mod tests;
