//! The input that every stage reads: the document, the time and the mode of the run.

use crate::place::Excerpt;
use rhapsody_cib::{RuleContext, time};
use rhapsody_xml::{Document, Element};
use std::cell::Cell;

/// The input of one run.
#[derive(Debug)]
pub struct Input<'a> {
    pub doc: &'a Document,
    /// Seconds since 1970, UTC.
    pub now: i64,
    /// The UTC offset with which rules evaluate hours and days.
    pub utc_offset_s: i32,
    /// See [`crate::Options::live`].
    pub live: bool,
    /// The document may come from a bug report in which private parameters were overwritten.
    pub sanitized: bool,
    /// Set if the document has only a part of the resources.
    pub(crate) excerpt: Option<&'a Excerpt>,
    /// Rules are evaluated on demand, and each evaluation records when its result will change.
    next_rule_change: Cell<Option<i64>>,
}

impl<'a> Input<'a> {
    pub fn new(doc: &'a Document, now: i64) -> Input<'a> {
        let utc_offset_s = time::local_offset_s(now);
        let next_rule_change = Cell::new(None);
        Input { doc, now, utc_offset_s, live: false, sanitized: false, excerpt: None, next_rule_change }
    }

    /// Lets placement count the load of the resources that the document leaves out.
    #[doc(hidden)]
    pub fn with_excerpt(self, excerpt: Option<&'a Excerpt>) -> Input<'a> {
        Input { excerpt, ..self }
    }

    /// The base context for evaluating rules: the time, without a node, resource or operation.
    pub fn rule_context(&self) -> RuleContext<'_> {
        RuleContext {
            now: self.now,
            utc_offset_s: self.utc_offset_s,
            next_change: Some(&self.next_rule_change),
            ..RuleContext::default()
        }
    }

    /// The earliest time at which one of the rules evaluated so far changes its result.
    pub fn next_rule_change(&self) -> Option<i64> {
        self.next_rule_change.get()
    }

    /// The child of `<configuration>` with this name.
    pub fn section(&self, name: &str) -> Option<Element> {
        self.doc.child(self.doc.child(self.doc.root(), "configuration")?, name)
    }

    /// The children of a section; none if it is missing.
    pub fn entries(&self, section: &str) -> impl Iterator<Item = Element> + use<'a> {
        let doc = self.doc;
        self.section(section).into_iter().flat_map(move |section| doc.children(section))
    }

    /// The children of `<status>` with this name.
    pub fn status(&self, name: &'static str) -> impl Iterator<Item = Element> + use<'a> {
        let doc = self.doc;
        doc.child(doc.root(), "status").into_iter().flat_map(move |status| doc.children_named(status, name))
    }

    /// The `<lrm_resource>` elements of a `<node_state>`.
    pub fn histories(&self, node_state: Element) -> impl Iterator<Item = Element> + use<'a> {
        let doc = self.doc;
        let list = doc.child(node_state, "lrm").and_then(|lrm| doc.child(lrm, "lrm_resources"));
        list.into_iter().flat_map(move |list| doc.children_named(list, "lrm_resource"))
    }
}
