//! The part of XPath 1.0 that patches, ACLs and queries of a CIB use: unions of absolute paths; steps with `//`, `.`,
//! `..` and all axes of elements but `following` and `preceding`; predicates with positions, `=` and `!=` of
//! attributes, `name()`, `contains`, `starts-with`, relative paths, `and`, `or` and `not`. A trailing `/@attr`
//! selects the elements that have it. Everything else is an error: a misread path would change the meaning of an ACL.

mod parse;

use crate::{Document, Element};
use rustc_hash::FxHashSet;
use std::iter::successors;
use thiserror::Error;

#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("XPath `{path}`: {message} at character {position}")]
pub struct XpathError {
    pub path: String,
    pub position: usize,
    pub message: &'static str,
}

/// A predicate that an element must satisfy.
#[derive(Debug, Clone, PartialEq)]
enum Test {
    /// The relative path leads to an element that has the value, and the value passes the comparison if there is one.
    Has(Vec<Step>, Value, Option<(Comparison, String)>),
    Position(usize),
    Last,
    All(Vec<Test>),
    Any(Vec<Test>),
    Not(Box<Test>),
}

#[derive(Debug, Clone, PartialEq)]
enum Value {
    Name,
    Attribute(String),
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Comparison {
    Is,
    IsNot,
    Contains,
    StartsWith,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Axis {
    Child,
    Itself,
    Parent,
    Ancestor,
    AncestorOrSelf,
    Descendant,
    DescendantOrSelf,
    FollowingSibling,
    PrecedingSibling,
}

#[derive(Debug, Clone, PartialEq)]
struct Step {
    /// The step is preceded by `//`.
    deep: bool,
    axis: Axis,
    /// `None` stands for `*`.
    name: Option<String>,
    tests: Vec<Test>,
}

/// A parsed expression, for repeated use.
#[derive(Debug, Clone)]
pub struct Xpath {
    paths: Vec<Vec<Step>>,
    /// See [`Xpath::only_descends`].
    only_descends: bool,
}

/// A context node. `None` is the document node above the root element.
type Context = Option<Element>;

/// The selected elements in document order.
pub fn select(doc: &Document, path: &str) -> Result<Vec<Element>, XpathError> {
    Ok(Xpath::parse(path)?.select(doc))
}

/// The path by which Pacemaker names an element: `/cib/configuration/resources/primitive[@id='x']`.
pub fn path_of(doc: &Document, e: Element) -> String {
    let mut parts = Vec::new();
    let mut at = Some(e);
    while let Some(element) = at {
        parts.push(match doc.attr(element, "id") {
            Some(id) => format!("{}[@id='{id}']", doc.name(element)),
            None => doc.name(element).to_owned(),
        });
        at = doc.parent(element);
    }
    parts.reverse();
    format!("/{}", parts.join("/"))
}

impl Xpath {
    /// Whether the expression has neither axes nor paths in predicates. With those, evaluation may take time
    /// quadratic in the size of the document.
    pub fn only_descends(&self) -> bool {
        self.only_descends
    }

    pub fn select(&self, doc: &Document) -> Vec<Element> {
        let found: Vec<Element> =
            self.paths.iter().flat_map(|path| evaluate_path(doc, None, path)).flatten().collect();
        // A `//` step groups its matches by parent, which is not the order of the document.
        let has_deep_step = self.paths.iter().flatten().any(|step| step.deep);
        if found.len() < 2 || (self.paths.len() == 1 && !has_deep_step && self.only_descends) {
            return found;
        }
        let selected: FxHashSet<Element> = found.into_iter().collect();
        doc.descendants(doc.root()).filter(|e| selected.contains(e)).collect()
    }
}

fn evaluate_path(doc: &Document, from: Context, path: &[Step]) -> Vec<Context> {
    let mut current = vec![from];
    for step in path {
        let mut next = Vec::new();
        for context in current {
            // `//x[1]` is the first x of each parent: the step is taken from each descendant.
            for node in
                axis_nodes(doc, context, if step.deep { Axis::DescendantOrSelf } else { Axis::Itself })
            {
                next.extend(take_step(doc, node, step));
            }
        }
        if step.deep || step.axis != Axis::Child {
            // Several contexts may reach the same element.
            let mut seen = FxHashSet::default();
            next.retain(|node| seen.insert(*node));
        }
        current = next;
    }
    current
}

/// The nodes on an axis, nearest first, which is the order in which positions are counted.
fn axis_nodes(doc: &Document, from: Context, axis: Axis) -> Vec<Context> {
    let ancestors_or_self = || successors(Some(from), |node| node.map(|e| doc.parent(e)));
    let descendants_or_self = || {
        let all = doc.descendants(from.unwrap_or(doc.root())).map(Some);
        from.is_none().then_some(None).into_iter().chain(all)
    };
    match axis {
        Axis::Child => from.map_or(vec![Some(doc.root())], |e| doc.children(e).map(Some).collect()),
        Axis::Itself => vec![from],
        Axis::Parent => ancestors_or_self().skip(1).take(1).collect(),
        Axis::Ancestor => ancestors_or_self().skip(1).collect(),
        Axis::AncestorOrSelf => ancestors_or_self().collect(),
        Axis::Descendant => descendants_or_self().skip(1).collect(),
        Axis::DescendantOrSelf => descendants_or_self().collect(),
        Axis::FollowingSibling => successors(from, |e| doc.next_sibling(*e)).skip(1).map(Some).collect(),
        Axis::PrecedingSibling => successors(from, |e| doc.previous_sibling(*e)).skip(1).map(Some).collect(),
    }
}

fn take_step(doc: &Document, from: Context, step: &Step) -> Vec<Context> {
    let mut selected = axis_nodes(doc, from, step.axis);
    let is_named = |e: Element| step.name.as_deref().is_none_or(|name| doc.name(e) == name);
    // Only `.` and `..` lead to the document.
    let may_be_document = matches!(step.axis, Axis::Itself | Axis::Parent) && step.name.is_none();
    selected.retain(|node| node.map_or(may_be_document, is_named));
    for test in &step.tests {
        let (last, mut position) = (selected.len(), 0);
        selected.retain(|node| {
            position += 1;
            node.is_some_and(|e| holds(doc, e, test, position, last))
        });
    }
    selected
}

fn holds(doc: &Document, e: Element, test: &Test, position: usize, last: usize) -> bool {
    match test {
        Test::Has(path, value, expected) => {
            let passes = |e| {
                let value = match value {
                    Value::Name => Some(doc.name(e)),
                    Value::Attribute(name) => doc.attr(e, name),
                };
                value.is_some_and(|value| {
                    expected.as_ref().is_none_or(|(comparison, text)| comparison.holds(value, text))
                })
            };
            if path.is_empty() {
                passes(e)
            } else {
                evaluate_path(doc, Some(e), path).into_iter().flatten().any(passes)
            }
        }
        Test::Position(n) => position == *n,
        Test::Last => position == last,
        Test::All(tests) => tests.iter().all(|t| holds(doc, e, t, position, last)),
        Test::Any(tests) => tests.iter().any(|t| holds(doc, e, t, position, last)),
        Test::Not(test) => !holds(doc, e, test, position, last),
    }
}

impl Comparison {
    fn holds(self, value: &str, text: &str) -> bool {
        match self {
            Comparison::Is => value == text,
            Comparison::IsNot => value != text,
            Comparison::Contains => value.contains(text),
            Comparison::StartsWith => value.starts_with(text),
        }
    }
}
