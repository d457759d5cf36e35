//! The lines of text that describe a relation.

use super::Kind;
use crate::resource::tree;
use rhapsody_cib::constraints::{Order, ResourceSet};
use rhapsody_xml::{Document, Element};
use std::collections::BTreeSet;

/// The attributes of an order that its first line shows, or that are not shown at all.
const ORDER_HEADLINE_ATTRIBUTES: &[&str] = &["id", "first", "first-action", "then", "then-action"];
/// The attributes whose values `0` and `1` are shown as `false` and `true`.
const BOOLEAN_ATTRIBUTES: &[&str] = &["require-all", "sequential", "symmetrical"];

/// Describes the relation of this kind that `element` stands for.
pub(super) fn describe(doc: &Document, kind: Kind, element: Element) -> Vec<String> {
    match kind {
        Kind::Resource | Kind::Outer => Vec::new(),
        Kind::Inner => describe_members(doc, element),
        Kind::Order | Kind::OrderSet => match Order::new(doc, element) {
            Some(order) if order.has_sets() => describe_order_with_sets(doc, order),
            Some(order) => describe_order(doc, order),
            None => Vec::new(),
        },
    }
}

/// Lists the members of a container, if it has several.
fn describe_members(doc: &Document, container: Element) -> Vec<String> {
    let ids: Vec<String> =
        tree::members(doc, container).into_iter().map(|member| tree::id(doc, member)).collect();
    if ids.len() > 1 { vec![format!("members: {}", ids.join(" "))] } else { Vec::new() }
}

fn describe_order(doc: &Document, order: Order<'_>) -> Vec<String> {
    let [first, then] = [order.first(), order.then()].map(|side| side.resource().unwrap_or_default());
    let (first_action, then_action) = order.actions();
    let mut lines = vec![format!("{first_action} {first} then {then_action} {then}")];
    lines.extend(format_options(doc, order.element(), ORDER_HEADLINE_ATTRIBUTES));
    lines
}

fn describe_order_with_sets(doc: &Document, order: Order<'_>) -> Vec<String> {
    let sets = order.sets().map(|set| describe_set(doc, set));
    format_options(doc, order.element(), &["id"]).into_iter().chain(sets).collect()
}

fn describe_set(doc: &Document, set: ResourceSet<'_>) -> String {
    let ids = Vec::from_iter(set.members()).join(" ");
    match format_options(doc, set.element(), &["id"]) {
        Some(options) => format!("   set {ids} ({options})"),
        None => format!("   set {ids}"),
    }
}

/// Formats the attributes, sorted by name and except those in `without`. `None` if there are no others.
fn format_options(doc: &Document, element: Element, without: &[&str]) -> Option<String> {
    let sorted: BTreeSet<(&str, &str)> =
        doc.attrs(element).filter(|(name, _)| !without.contains(name)).collect();
    let options: Vec<String> = sorted.into_iter().map(|(name, value)| format_option(name, value)).collect();
    (!options.is_empty()).then(|| options.join(" "))
}

fn format_option(name: &str, value: &str) -> String {
    let shown = match value {
        "0" if BOOLEAN_ATTRIBUTES.contains(&name) => "false",
        "1" if BOOLEAN_ATTRIBUTES.contains(&name) => "true",
        _ => value,
    };
    format!("{name}={shown}")
}
