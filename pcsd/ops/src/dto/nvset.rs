//! Blocks of name-value pairs as data.

use super::rule::{self, Expression, InEffect, Options};
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A name with its value.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Nvpair {
    pub id: String,
    pub name: String,
    pub value: String,
}

/// A block of name-value pairs, such as `meta_attributes`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Nvset {
    pub id: String,
    /// The block's own attributes other than its id, such as `score`.
    pub options: Options,
    /// The rule that limits where and when the block applies.
    pub rule: Option<Expression>,
    pub nvpairs: Vec<Nvpair>,
}

impl Nvset {
    /// The value of the first pair with this name.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.nvpairs.iter().find(|pair| pair.name == name).map(|pair| pair.value.as_str())
    }
}

/// An [`InEffect`] function that evaluates no rule.
pub fn unknown(_: Element) -> Option<&'static str> {
    None
}

/// Reads one block, and evaluates its rule with `in_effect`.
pub fn read(doc: &Document, block: Element, in_effect: InEffect<'_>) -> Nvset {
    let read_pair = |pair: Element| Nvpair {
        id: doc.attr(pair, "id").unwrap_or_default().to_owned(),
        name: doc.attr(pair, "name").unwrap_or_default().to_owned(),
        value: doc.attr(pair, "value").unwrap_or_default().to_owned(),
    };
    // Sort by id, so that two dumps can be compared line by line.
    let mut nvpairs: Vec<Nvpair> = doc.children_named(block, "nvpair").map(read_pair).collect();
    nvpairs.sort_by(|left, right| left.id.cmp(&right.id));
    Nvset {
        id: doc.attr(block, "id").unwrap_or_default().to_owned(),
        options: rule::read_options(doc, block),
        rule: doc.child(block, "rule").map(|element| rule::read(doc, element, in_effect)),
        nvpairs,
    }
}

/// Reads the owner's blocks of one kind, such as `meta_attributes`, without evaluating their rules.
pub fn all(doc: &Document, owner: Element, kind: &str) -> Vec<Nvset> {
    doc.children_named(owner, kind).map(|block| read(doc, block, &unknown)).collect()
}
