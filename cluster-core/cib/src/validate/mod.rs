//! Validates a CIB and describes its problems for users.
//!
//! Errors are the faults that Pacemaker's schemas refuse: unknown, misplaced or missing elements and attributes,
//! values of the wrong type, duplicate ids and dangling references. Warnings are for settings that are accepted but
//! cannot work, such as a fencing level with a missing device. Comments, processing instructions and the contents of
//! `<status>` are not checked.

mod references;
mod vocabulary;

use crate::Cib;
use rhapsody_xml::Element;
use rustc_hash::FxHashMap;
use std::fmt;
use vocabulary::{ElementRule, Kind};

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

impl Cib {
    /// All problems, in document order. With `validate-with="none"` only ids and references are checked.
    pub fn problems(&self) -> Vec<Problem> {
        let by_schema = self.schema() != Some("none");
        let mut checker = Checker { cib: self, by_schema, problems: Vec::new(), ids: FxHashMap::default() };
        checker.check_schema_name();
        checker.check_tree(self.root());
        references::check(&mut checker);
        checker.problems
    }

    /// The errors alone; empty means that this CIB can be used.
    pub fn errors(&self) -> Vec<Problem> {
        let mut problems = self.problems();
        problems.retain(|p| p.severity == Severity::Error);
        problems
    }

    /// The errors that a change introduces. Errors that `before` already has do not block the change.
    pub fn errors_since(&self, before: &Cib) -> Vec<Problem> {
        let mut errors = self.errors();
        if !errors.is_empty() {
            let known = before.errors();
            errors.retain(|error| !known.contains(error));
        }
        errors
    }
}

struct Checker<'a> {
    cib: &'a Cib,
    /// False with `validate-with="none"`.
    by_schema: bool,
    problems: Vec<Problem>,
    /// The first element that defines each id.
    ids: FxHashMap<&'a str, Element>,
}

impl<'a> Checker<'a> {
    fn error(&mut self, e: Element, message: impl Into<String>) {
        self.add(Severity::Error, e, message.into());
    }

    fn warn(&mut self, e: Element, message: impl Into<String>) {
        self.add(Severity::Warning, e, message.into());
    }

    /// Reports a dangling reference. It is an error if a schema applies, because Pacemaker's schemas refuse it.
    fn dangling(&mut self, e: Element, message: String) {
        let severity = if self.by_schema { Severity::Error } else { Severity::Warning };
        self.add(severity, e, message);
    }

    fn add(&mut self, severity: Severity, e: Element, message: String) {
        if self.problems.len() < MAX_PROBLEMS {
            let place = self.describe(e);
            self.problems.push(Problem { severity, place, message });
        }
    }

    fn describe(&self, e: Element) -> String {
        let cib = self.cib;
        let name = short(cib.name(e));
        match cib.attr(e, "id") {
            Some(id) => format!("{name} `{}`", short(id)),
            None => match cib.parent(e).and_then(|p| Some((cib.name(p), cib.attr(p, "id")?))) {
                Some((parent, id)) => format!("{name} in {parent} `{}`", short(id)),
                None => name,
            },
        }
    }

    fn check_schema_name(&mut self) {
        let root = self.cib.root();
        match self.cib.schema() {
            None => self.warn(root, "it does not say by which schema it is valid (`validate-with`)"),
            Some("none" | "transitional-0.6" | "pacemaker-next") => {}
            Some(schema) => match self.cib.schema_number() {
                Some((1..=4, _)) => {}
                _ => {
                    let schema = short(schema);
                    self.error(
                        root,
                        format!("the schema `{schema}` is not known, the newest is pacemaker-4.0"),
                    );
                }
            },
        }
    }

    /// Checks an element and its descendants, with an explicit stack instead of recursion.
    fn check_tree(&mut self, top: Element) {
        let (cib, by_schema) = (self.cib, self.by_schema);
        let mut todo = vec![top];
        while let Some(e) = todo.pop() {
            let name = cib.name(e);
            if name == "status" && cib.parent(e) == Some(cib.root()) {
                continue;
            }
            let definition = vocabulary::find(name);
            if by_schema && let Some(definition) = definition {
                self.check_attributes(e, definition);
                self.check_children(e, definition);
                self.check_combinations(e, definition);
                if !cib.text(e).trim().is_empty() {
                    let text = cib.text(e);
                    self.error(e, format!("the text `{}` has no place here", short(text.trim())));
                }
            }
            self.check_id(e, definition);
            let from = todo.len();
            // An unknown element is reported with its parent, and its descendants cannot be checked.
            todo.extend(cib.children(e).filter(|c| !by_schema || vocabulary::find(cib.name(*c)).is_some()));
            todo[from..].reverse();
        }
    }

    fn check_id(&mut self, e: Element, definition: Option<&ElementRule>) {
        let is_id = match definition {
            Some(definition) => definition.attr("id").is_some_and(|rule| rule.kind == Kind::Id),
            None => false,
        };
        if let Some(id) = self.cib.attr(e, "id").filter(|_| is_id) {
            if let Some(first) = self.ids.get(id).copied() {
                let name = self.cib.name(first);
                self.error(e, format!("the id is used already, by a {name}"));
            } else {
                self.ids.insert(id, e);
            }
        }
    }

    fn check_attributes(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        for rule in definition.attrs.iter().filter(|r| r.required) {
            if !cib.has_attr(e, rule.name) {
                self.error(e, format!("the attribute `{}` is missing", rule.name));
            }
        }
        for (name, value) in cib.attrs(e) {
            let Some(rule) = definition.attr(name) else {
                if !name.starts_with("xmlns") && !name.contains(':') {
                    let names: Vec<&str> = definition.attrs.iter().map(|r| r.name).collect();
                    let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
                    self.error(
                        e,
                        format!("the attribute `{}` is not known here; known: {names}", short(name)),
                    );
                }
                continue;
            };
            let is_valid = match rule.kind {
                Kind::Text => continue,
                Kind::Id | Kind::Ref => is_name(value),
                Kind::Bool => matches!(value.trim(), "true" | "false" | "1" | "0"),
                Kind::Int => {
                    let digits = value.trim();
                    let digits = digits.strip_prefix(['+', '-']).unwrap_or(digits);
                    !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit())
                }
                Kind::Score => {
                    crate::Score::parse(value).is_some() || matches!(value, "red" | "yellow" | "green")
                }
                Kind::OneOf(words) => words.split('|').any(|w| w == value),
            };
            if is_valid {
                continue;
            }
            let expected = match rule.kind {
                Kind::Id | Kind::Ref => "an id (letters, digits, `.`, `-`, `_`; no digit first)".to_owned(),
                Kind::Bool => "`true` or `false`".to_owned(),
                Kind::Int => "a whole number".to_owned(),
                Kind::Score => "a score (a whole number, INFINITY or -INFINITY)".to_owned(),
                Kind::OneOf(words) => format!("one of {}", words.replace('|', ", ")),
                Kind::Text => continue,
            };
            self.error(e, format!("`{name}` is `{}`, it must be {expected}", short(value)));
        }
    }

    fn check_children(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        let mut counts: FxHashMap<&str, usize> = FxHashMap::default();
        for child in cib.children(e) {
            let name = cib.name(child);
            let count = counts.entry(name).or_default();
            *count += 1;
            match definition.child(name) {
                // Elements of other namespaces are ignored.
                None if name.contains(':') || cib.has_attr(child, "xmlns") => {}
                None if *count > 1 => {}
                None if vocabulary::find(name).is_some() => {
                    self.error(child, format!("it has no place in {}", cib.name(e)));
                }
                None => self.error(child, "the element is not known"),
                Some(rule) if *count == rule.most.saturating_add(1) => {
                    self.error(child, format!("there may be only one in {}", cib.name(e)));
                }
                Some(_) => {}
            }
        }
        for rule in &definition.children {
            if counts.get(rule.name).copied().unwrap_or(0) < rule.least {
                self.error(e, format!("there is no `{}` in it", rule.name));
            }
        }
    }

    /// Checks the rules that the vocabulary table cannot express, such as mutually exclusive attributes.
    fn check_combinations(&mut self, e: Element, definition: &ElementRule) {
        let cib = self.cib;
        let has = |name| cib.has_attr(e, name);
        let count = |names: &[&str]| cib.children(e).filter(|c| names.contains(&cib.name(*c))).count();
        let sets = || count(&["resource_set"]) > 0;
        match cib.name(e) {
            "primitive" if has("template") && has("class") => {
                self.error(e, "it has both a template and an agent");
            }
            "primitive" | "template" => self.check_agent(e),
            "clone" | "master" if count(&["primitive", "group"]) != 1 => {
                self.error(e, "it must have exactly one primitive or group in it");
            }
            "bundle" if count(&["docker", "podman", "rkt"]) != 1 => {
                self.error(e, "it must have exactly one of docker, podman and rkt in it");
            }
            "port-mapping" if has("port") == has("range") => {
                self.error(e, "it must have either `port` or `range`");
            }
            "storage-mapping" if has("source-dir") == has("source-dir-root") => {
                self.error(e, "it must have either `source-dir` or `source-dir-root`");
            }
            "rsc_location" => {
                let selectors =
                    [has("rsc"), has("rsc-pattern"), sets()].iter().filter(|is_given| **is_given).count();
                if selectors != 1 {
                    self.error(e, "it must have one of `rsc`, `rsc-pattern` and resource sets");
                }
                let rules = count(&["rule"]) > 0;
                if rules == has("node") {
                    self.error(e, "it must have either a `node` with a `score`, or rules");
                } else if has("node") && !has("score") {
                    self.error(e, "the attribute `score` is missing");
                }
            }
            "rsc_colocation" => self.check_pair_or_sets(e, "rsc", "with-rsc", sets()),
            "rsc_order" => self.check_pair_or_sets(e, "first", "then", sets()),
            "rsc_ticket" if has("rsc") == sets() => {
                self.error(e, "it must have either `rsc` or resource sets");
            }
            "resource_set" if !has("id-ref") && count(&["resource_ref"]) == 0 => {
                self.error(e, "there is no resource in it");
            }
            "rule" if !has("id-ref") && cib.children(e).next().is_none() => {
                self.error(e, "there is no condition in it");
            }
            "date_expression" => self.check_date(e),
            "nvpair" if !has("id-ref") && !has("name") => {
                self.error(e, "the attribute `name` is missing");
            }
            "fencing-level" => {
                let by_attribute = has("target-attribute") && has("target-value");
                let selectors_given = [has("target"), has("target-pattern"), by_attribute];
                if selectors_given.iter().filter(|is_given| **is_given).count() != 1 {
                    let known = "`target`, `target-pattern`, or `target-attribute` with `target-value`";
                    self.error(e, format!("it must have one of {known}"));
                }
                if cib.attr(e, "index").and_then(|i| i.parse::<i64>().ok()).is_some_and(|i| i < 1) {
                    self.error(e, "`index` counts from 1");
                }
            }
            "acl_permission" => {
                let selectors_given = [has("xpath"), has("reference"), has("object-type")];
                if selectors_given.iter().filter(|is_given| **is_given).count() != 1 {
                    self.error(e, "it must have one of `xpath`, `reference` and `object-type`");
                }
            }
            _ => {}
        }
        let may_refer = definition.attr("id-ref").is_some();
        if may_refer && has("id") && has("id-ref") {
            self.error(e, "it has both `id` and `id-ref`");
        }
        if may_refer && !has("id") && !has("id-ref") && cib.name(e) != "operations" {
            self.error(e, "the attribute `id` is missing");
        }
    }

    fn check_agent(&mut self, e: Element) {
        let cib = self.cib;
        if cib.has_attr(e, "template") {
            return;
        }
        const CLASSES: [&str; 8] =
            ["ocf", "lsb", "heartbeat", "stonith", "upstart", "service", "systemd", "nagios"];
        match cib.attr(e, "class") {
            None => self.error(e, "the attribute `class` is missing (or a `template`)"),
            Some("ocf") if !cib.has_attr(e, "provider") => {
                self.error(e, "an agent of class ocf needs a `provider`");
            }
            Some(class) if !CLASSES.contains(&class) => {
                self.error(
                    e,
                    format!("`class` is `{}`, it must be one of {}", short(class), CLASSES.join(", ")),
                );
            }
            Some(_) => {}
        }
        if !cib.has_attr(e, "type") {
            self.error(e, "the attribute `type` is missing");
        }
    }

    fn check_pair_or_sets(&mut self, e: Element, one: &str, other: &str, sets: bool) {
        let (has_one, has_other) = (self.cib.has_attr(e, one), self.cib.has_attr(e, other));
        if has_one != has_other || has_one == sets {
            self.error(e, format!("it must have either `{one}` and `{other}`, or resource sets"));
        }
    }

    fn check_date(&mut self, e: Element) {
        let cib = self.cib;
        let (start, end) = (cib.has_attr(e, "start"), cib.has_attr(e, "end"));
        let message = match cib.attr(e, "operation").unwrap_or("in_range") {
            "in_range" if !start && !end => "`in_range` needs `start`, `end` or both",
            "gt" if !start => "`gt` needs a `start`",
            "lt" if !end => "`lt` needs an `end`",
            "date_spec" if cib.child(e, "date_spec").is_none() => "there is no `date_spec` in it",
            _ => return,
        };
        self.error(e, message);
    }
}

/// Whether the text is a valid XML id: a letter or `_`, followed by letters, digits, `.`, `-` and `_`.
fn is_name(text: &str) -> bool {
    let mut chars = text.trim().chars();
    chars.next().is_some_and(|c| c.is_alphabetic() || c == '_')
        // XML also allows combining and extender characters, the first of which is U+00B7.
        && chars.all(|c| c.is_alphanumeric() || matches!(c, '.' | '-' | '_') || (c as u32) >= 0xb7)
}

/// Truncates a text for a message.
fn short(text: &str) -> String {
    const CHARS_MAX: usize = 60;
    if text.chars().count() <= CHARS_MAX {
        return text.to_owned();
    }
    let start: String = text.chars().take(CHARS_MAX).collect();
    format!("{start}...")
}

#[cfg(test)]
mod tests;
