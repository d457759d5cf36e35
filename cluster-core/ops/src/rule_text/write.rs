//! Writes a [`Rule`] as CIB elements.

use super::{Pairs, Rule};
use crate::ids;
use rhapsody_xml::{Document, Element};
use std::collections::{HashMap, HashSet};

/// Generates the same ids as [`ids::free`], without searching from the start for each part of a rule.
struct FreeIds {
    /// The ids generated so far. For a document without an index, it also has all existing ids.
    given: HashSet<String>,
    /// For each base, the number to try next.
    next: HashMap<String, usize>,
}

impl FreeIds {
    fn new(doc: &Document) -> FreeIds {
        FreeIds {
            given: if doc.is_indexed() { HashSet::new() } else { ids::taken(doc) },
            next: HashMap::new(),
        }
    }

    /// Returns and reserves the first unused one of `base`, `base-1`, `base-2`, ...
    fn take(&mut self, doc: &Document, base: &str) -> String {
        let next = self.next.entry(base.to_owned()).or_default();
        loop {
            let id = if *next == 0 { base.to_owned() } else { format!("{base}-{next}") };
            *next += 1;
            if !(doc.is_indexed() && ids::find(doc, &id).is_some()) && self.given.insert(id.clone()) {
                return id;
            }
        }
    }
}

impl Rule {
    /// Writes the rule below `parent`; without an id one is made from `base`.
    pub fn write(
        &self,
        doc: &mut Document,
        parent: Element,
        position: usize,
        id: Option<&str>,
        base: &str,
    ) -> Element {
        let rule = doc.insert(parent, position, "rule");
        let mut free_ids = FreeIds::new(doc);
        let id = id.map_or_else(|| free_ids.take(doc, &format!("{base}-rule")), str::to_owned);
        doc.set_attr(rule, "id", &id);
        free_ids.given.insert(id.clone());
        self.write_parts(doc, &mut free_ids, rule, &id);
        rule
    }

    fn write_parts(&self, doc: &mut Document, free_ids: &mut FreeIds, rule: Element, id: &str) {
        let (operator, parts) = match self {
            Rule::All(parts) => ("and", parts.as_slice()),
            Rule::Any(parts) => ("or", parts.as_slice()),
            single => ("and", std::slice::from_ref(single)),
        };
        doc.set_attr(rule, "boolean-op", operator);
        for part in parts {
            part.write_part(doc, free_ids, rule, id);
        }
    }

    fn write_part(&self, doc: &mut Document, free_ids: &mut FreeIds, rule: Element, base: &str) {
        match self {
            Rule::All(_) | Rule::Any(_) => {
                let inner = append_with_id(doc, free_ids, rule, "rule", &format!("{base}-rule"));
                let id = doc.attr(inner, "id").unwrap_or_default().to_owned();
                self.write_parts(doc, free_ids, inner, &id);
            }
            Rule::Defined { attribute, negated } => {
                let element = append_with_id(doc, free_ids, rule, "expression", &format!("{base}-expr"));
                doc.set_attr(element, "attribute", attribute);
                doc.set_attr(element, "operation", if *negated { "not_defined" } else { "defined" });
            }
            Rule::Compare { attribute, operation, kind, value } => {
                let element = append_with_id(doc, free_ids, rule, "expression", &format!("{base}-expr"));
                doc.set_attr(element, "attribute", attribute);
                doc.set_attr(element, "operation", operation);
                doc.set_attr(element, "value", value);
                if let Some(kind) = kind {
                    doc.set_attr(element, "type", kind);
                }
            }
            Rule::Date { operation, start, end, duration } => {
                let element = append_with_id(doc, free_ids, rule, "date_expression", &format!("{base}-expr"));
                doc.set_attr(element, "operation", operation);
                for (name, value) in [("start", start), ("end", end)] {
                    if let Some(value) = value {
                        doc.set_attr(element, name, value);
                    }
                }
                if let Some(duration) = duration {
                    write_pairs(doc, free_ids, element, "duration", "duration", duration);
                }
            }
            Rule::DateSpec(pairs) => {
                let element = append_with_id(doc, free_ids, rule, "date_expression", &format!("{base}-expr"));
                doc.set_attr(element, "operation", "date_spec");
                write_pairs(doc, free_ids, element, "date_spec", "datespec", pairs);
            }
            Rule::Resource { class, provider, kind } => {
                let parts: Vec<&str> = [class, provider, kind]
                    .into_iter()
                    .map(String::as_str)
                    .filter(|part| !part.is_empty())
                    .collect();
                let id = ids::sanitized_part(&format!("{base}-rsc-{}", parts.join("-")));
                let element = append_with_id(doc, free_ids, rule, "rsc_expression", &id);
                for (name, value) in [("class", class), ("provider", provider), ("type", kind)] {
                    if !value.is_empty() {
                        doc.set_attr(element, name, value);
                    }
                }
            }
            Rule::Op { name, interval } => {
                let id = format!("{base}-op-{}", ids::sanitized_part(name));
                let element = append_with_id(doc, free_ids, rule, "op_expression", &id);
                doc.set_attr(element, "name", name);
                if let Some(interval) = interval {
                    doc.set_attr(element, "interval", interval);
                }
            }
        }
    }
}

fn append_with_id(
    doc: &mut Document,
    free_ids: &mut FreeIds,
    parent: Element,
    name: &str,
    base: &str,
) -> Element {
    let id = free_ids.take(doc, base);
    let element = doc.append(parent, name);
    doc.set_attr(element, "id", &id);
    element
}

fn write_pairs(
    doc: &mut Document,
    free_ids: &mut FreeIds,
    parent: Element,
    name: &str,
    suffix: &str,
    pairs: &Pairs,
) {
    let base = format!("{}-{suffix}", doc.attr(parent, "id").unwrap_or_default());
    let element = append_with_id(doc, free_ids, parent, name, &base);
    for (name, value) in pairs {
        doc.set_attr(element, name, value);
    }
}
