//! Checks that a rendered command represents its object completely, by parsing it again and comparing the XML.

use super::line::{Line, unquoted_words};
use super::{AgentParts, CHILD, Kind, ParseContext, RenderContext, Syntax, is_child, read};
use rhapsody_xml::{Document, Element};

/// Returns false if `lines` lose any information of `e`.
pub fn check(context: &RenderContext, kind: Kind, e: Element, lines: &[Line]) -> Result<bool, Syntax> {
    // crmsh only parses a bundle that begins with its container engine.
    let first = context.doc.children(e).next().map(|child| context.doc.name(child));
    if is_inexpressible(context.doc, e) || (kind == Kind::Bundle && first.is_some_and(is_list)) {
        return Ok(false);
    }
    // Rendering abbreviates only agents of `ocf:heartbeat`, so no lookup is needed.
    let agent = |text: &str| -> Result<AgentParts, String> {
        let mut parts = text.split(':').map(str::to_owned);
        Ok(match (parts.next(), parts.next(), parts.next()) {
            (Some(class), Some(provider), Some(kind)) => (class, Some(provider), kind),
            (Some(class), Some(kind), None) => (class, None, kind),
            (kind, _, _) => ("ocf".to_owned(), Some("heartbeat".to_owned()), kind.unwrap_or_default()),
        })
    };
    let parse_context = ParseContext { nodes: context.nodes, agent: &agent };
    let reparsed = read(&unquoted_words(lines), &parse_context)?;
    debug_assert_eq!(reparsed.kind, kind);
    Ok(is_equivalent(context.doc, e, &reparsed.doc, reparsed.doc.root(), true))
}

/// Whether `e` contains something that the language cannot express: a nested rule, or a comment within a child element.
fn is_inexpressible(doc: &Document, e: Element) -> bool {
    // The members of a container are checked as objects of their own.
    doc.children(e).filter(|child| !is_child(doc.name(*child))).any(|child| {
        let rule_in_rule = doc.name(child) == "rule" && doc.name(e) == "rule";
        rule_in_rule
            || doc.nodes(child).any(|node| doc.comment(node).is_some())
            || is_inexpressible(doc, child)
    })
}

/// Whether an attribute has its default value.
fn is_default(tag: &str, name: &str, value: &str) -> bool {
    match name {
        "boolean-op" => value == "and",
        "sequential" | "require-all" => tag == "resource_set" && value == "true",
        _ => false,
    }
}

/// Whether the element's `id` refers to another object, and is therefore significant.
fn is_reference(tag: &str) -> bool {
    matches!(tag, "resource_ref" | "obj_ref" | "role") || is_child(tag)
}

fn is_list(tag: &str) -> bool {
    matches!(tag, "instance_attributes" | "meta_attributes" | "utilization")
}

/// Compares two elements, ignoring ids, default values and the position of rules among pairs. `is_root` is true for the
/// object's own element.
fn is_equivalent(a: &Document, one: Element, b: &Document, other: Element, is_root: bool) -> bool {
    let (tag, other_tag) = (a.name(one), b.name(other));
    if !is_root && is_child(tag) {
        return other_tag == CHILD && a.attr(one, "id") == b.attr(other, "id");
    }
    if tag != other_tag {
        return false;
    }
    let is_significant = |name: &str, value: &str| {
        (name != "id" || (is_reference(tag) && !is_root)) && !is_default(tag, name, value)
    };
    let has = |doc: &Document, e: Element, name: &str, value: &str| doc.attr(e, name) == Some(value);
    let attributes_are_in = |x: &Document, ex: Element, y: &Document, ey: Element| {
        x.attrs(ex)
            .filter(|(name, value)| is_significant(name, value))
            .all(|(name, value)| has(y, ey, name, value))
    };
    if !attributes_are_in(a, one, b, other) || !attributes_are_in(b, other, a, one) {
        return false;
    }
    let (mine, theirs) = (comparable_children(a, one), comparable_children(b, other));
    mine.len() == theirs.len()
        && mine.iter().zip(&theirs).all(|(mine, theirs)| is_equivalent(a, *mine, b, *theirs, false))
}

/// Returns the children of `e` in a canonical order, without an empty `operations`.
fn comparable_children(doc: &Document, e: Element) -> Vec<Element> {
    let is_empty_operations =
        |child: &Element| doc.name(*child) == "operations" && doc.children(*child).next().is_none();
    let mut found: Vec<Element> = doc
        .children(e)
        .filter(|child| !is_empty_operations(child) || doc.has_attr(*child, "id-ref"))
        .collect();
    if is_list(doc.name(e)) {
        found.sort_by_key(|child| doc.name(*child) != "rule");
    } else if matches!(doc.name(e), "group" | "clone" | "master") {
        // A container's attribute lists may come before or after its members.
        found.sort_by_key(|child| is_child(doc.name(*child)));
    }
    found
}
