//! Evaluates rules: conditions on time, node attributes, resources and operations. The cluster's [`Dialect`] decides
//! whether a malformed value makes its condition fail.

mod attribute;
pub(crate) mod date;
pub mod dialect;
mod effect;

pub use dialect::{Dialect, Reading};
pub use effect::{Effect, Unclear, effect};

use crate::{Values, duration};
use rhapsody_xml::{Document, Element};
use std::cell::Cell;

/// The inputs of rule evaluation. A condition on an input that is `None` fails.
#[derive(Debug, Clone, Copy, Default)]
pub struct RuleContext<'a> {
    /// Seconds since the epoch.
    pub now: i64,
    /// Without it, each condition that needs it looks up the [`Dialect`] of its document.
    pub reading: Option<Reading>,
    /// Attributes of the node.
    pub node: Option<&'a Values>,
    /// Parameters of the resource, for `value-source="param"`.
    pub params: Option<&'a Values>,
    /// Meta attributes of the resource, for `value-source="meta"`.
    pub meta: Option<&'a Values>,
    /// The submatches of the resource pattern, which replace `%0` to `%9` in attribute names.
    pub matched: &'a [String],
    /// The class, provider and type of the resource's agent.
    pub agent: Option<(&'a str, &'a str, &'a str)>,
    /// The operation's name and its interval in ms.
    pub operation: Option<(&'a str, u64)>,
    /// Receives the earliest time at which the result of an evaluated rule may change.
    pub next_change: Option<&'a Cell<Option<i64>>>,
}

impl<'a> RuleContext<'a> {
    pub fn at(now: i64) -> RuleContext<'a> {
        RuleContext { now, ..RuleContext::default() }
    }

    fn reading_of(&self, doc: &Document) -> Reading {
        self.reading.unwrap_or_else(|| Dialect::of(doc).at(self.now))
    }

    /// Records that a result may change at `time`, if that is the earliest such time in the future.
    fn record_change_at(&self, time: i64) {
        if let Some(next) = self.next_change
            && time > self.now
            && next.get().is_none_or(|earliest| time < earliest)
        {
            next.set(Some(time));
        }
    }
}

/// Deeper rules do not pass. The document bounds nesting, but `id-ref` can make a loop.
const MAX_DEPTH: usize = 64;

/// Whether the rule passes. A rule without conditions does, whatever its `boolean-op`.
pub fn evaluate(doc: &Document, rule: Element, ctx: &RuleContext) -> bool {
    passes(doc, rule, ctx, 0)
}

/// Whether any rule that is a child of `e` passes. True if there are none.
pub(crate) fn any_passes(doc: &Document, e: Element, ctx: &RuleContext) -> bool {
    let mut rules = doc.children_named(e, "rule").peekable();
    rules.peek().is_none() || rules.any(|rule| evaluate(doc, rule, ctx))
}

/// The element that the `id-ref` of `e` refers to, or `e` itself if it has none. Returns `None` if the target is
/// missing or is a reference itself.
pub fn referenced(doc: &Document, e: Element) -> Option<Element> {
    let Some(id) = doc.attr(e, "id-ref") else { return Some(e) };
    doc.element_with_id(doc.root(), doc.name(e), id).filter(|target| !doc.has_attr(*target, "id-ref"))
}

/// The id of the constraint, resource or other object that contains a part of a rule, or else the name of its section.
pub(crate) fn owner_of(doc: &Document, part: Element) -> &str {
    const SETS: [&str; 4] = ["cluster_property_set", "instance_attributes", "meta_attributes", "utilization"];
    let is_part =
        |name: &str| matches!(name, "rule" | "date_expression" | "lifetime") || SETS.contains(&name);
    let mut ancestors = std::iter::successors(doc.parent(part), |it| doc.parent(*it));
    let owner = ancestors.find(|it| !is_part(doc.name(*it))).unwrap_or(part);
    doc.attr(owner, "uname").or(doc.attr(owner, "id")).unwrap_or(doc.name(owner))
}

fn passes(doc: &Document, rule: Element, ctx: &RuleContext, depth: usize) -> bool {
    let Some(rule) = referenced(doc, rule).filter(|_| depth <= MAX_DEPTH) else { return false };
    let is_or = match doc.attr(rule, "boolean-op").map(str::to_ascii_lowercase).as_deref() {
        None | Some("and") => false,
        Some("or") => true,
        Some(_) => return false,
    };
    let mut conditions = doc.children(rule).peekable();
    if conditions.peek().is_none() {
        return true;
    }
    let mut results = conditions.map(|condition| match doc.name(condition) {
        "rule" => passes(doc, condition, ctx, depth + 1),
        "date_expression" => date::evaluate(doc, condition, ctx),
        "expression" => attribute::evaluate(doc, condition, ctx).unwrap_or(false),
        "rsc_expression" => matches_agent(doc, condition, ctx),
        "op_expression" => matches_operation(doc, condition, ctx),
        _ => false,
    });
    if is_or { results.any(|passed| passed) } else { results.all(|passed| passed) }
}

fn matches_agent(doc: &Document, e: Element, ctx: &RuleContext) -> bool {
    let attribute_matches = |name, actual: &str| doc.attr(e, name).is_none_or(|expected| actual == expected);
    ctx.agent.is_some_and(|(class, provider, agent)| {
        attribute_matches("class", class)
            && attribute_matches("provider", provider)
            && attribute_matches("type", agent)
    })
}

fn matches_operation(doc: &Document, e: Element, ctx: &RuleContext) -> bool {
    let Some((name, interval_ms)) = ctx.operation else { return false };
    doc.attr(e, "name") == Some(name)
        && doc.attr(e, "interval").is_none_or(|text| duration::parse_ms(text) == Some(interval_ms))
}

#[cfg(test)]
mod tests;
