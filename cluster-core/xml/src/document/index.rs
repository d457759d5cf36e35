//! An optional index from attribute values to elements, for callers that make thousands of lookups
//! between edits. Lookups give the same results without it, by walking the tree.

use super::{Document, Element, NONE};
use rustc_hash::FxBuildHasher;
use std::collections::BTreeSet;
use std::hash::BuildHasher;

#[derive(Debug, Default)]
pub(crate) struct Index {
    /// The interned names of the indexed attributes; empty when there is no index.
    names: Vec<u32>,
    /// The hash of name and value, and the node. Lookups compare the value again.
    entries: BTreeSet<(u64, u32)>,
}

/// A copy of a document starts without an index: most copies are snapshots that nothing searches.
impl Clone for Index {
    fn clone(&self) -> Index {
        Index::default()
    }
}

impl Document {
    /// Indexes these attributes from now on, which makes [`Document::with_attr`] fast for them.
    pub fn index(&mut self, names: &[&str]) {
        let names: Vec<u32> = names.iter().map(|name| self.names.intern(name)).collect();
        if self.index.names == names {
            return;
        }
        self.index = Index { names, entries: BTreeSet::new() };
        for e in self.descendants(self.root()).collect::<Vec<_>>() {
            let mut at = self.node(e).attrs;
            while at != NONE {
                self.add_to_index(e, at);
                at = self.attrs[at as usize].next;
            }
        }
    }

    pub fn is_indexed(&self) -> bool {
        !self.index.names.is_empty()
    }

    /// The elements within `top` whose attribute `name` is `value` and that `keep` accepts, in document order.
    pub fn with_attr<'a>(
        &'a self,
        top: Element,
        name: &'a str,
        value: &'a str,
        keep: impl Fn(Element) -> bool + Copy + 'a,
    ) -> impl Iterator<Item = Element> + 'a {
        let is_match = move |e: &Element| self.attr(*e, name) == Some(value) && keep(*e);
        // `Some` if the index settles the lookup, with no match or with exactly one.
        let indexed = self.names.find(name).filter(|name| self.index.names.contains(name)).and_then(|name| {
            let key = FxBuildHasher.hash_one((name, value));
            let entries = self.index.entries.range((key, 0)..=(key, NONE));
            let mut matches =
                entries.map(|(_, e)| Element(*e)).filter(|e| is_match(e) && self.is_within(*e, top));
            // The index does not know the order of several matches; the walk below does.
            Some(matches.next()).filter(|_| matches.next().is_none())
        });
        let walked = indexed.is_none().then(|| self.descendants(top).filter(is_match));
        indexed.flatten().into_iter().chain(walked.into_iter().flatten())
    }

    pub(super) fn add_to_index(&mut self, e: Element, attr: u32) {
        if let Some(key) = self.index_key(attr) {
            self.index.entries.insert((key, e.0));
        }
    }

    pub(super) fn remove_from_index(&mut self, e: Element, attr: u32) {
        if let Some(key) = self.index_key(attr) {
            self.index.entries.remove(&(key, e.0));
        }
    }

    fn index_key(&self, attr: u32) -> Option<u64> {
        let attr = self.attrs[attr as usize];
        self.index
            .names
            .contains(&attr.name)
            .then(|| FxBuildHasher.hash_one((attr.name, self.span(attr.value))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn indexed_lookups_agree_with_a_walk(edits in prop::collection::vec((0..6, any::<usize>(), "[a-e]"), 0..40)) {
            let mut doc = Document::parse("<r><a id='a'><b id='b'/></a></r>").unwrap();
            doc.index(&["id"]);
            for (edit, pick, id) in edits {
                let (root, revision, before) = (doc.root(), doc.revision(), doc.to_xml());
                let all: Vec<Element> = doc.descendants(root).collect();
                let e = all[pick % all.len()];
                match edit {
                    0 => doc.remove(e),
                    1 => _ = doc.remove_attr(e, "id"),
                    2 => _ = doc.insert(e, 0, "c"),
                    3 if all.len() < 50 => _ = doc.duplicate(e, root, 0),
                    _ => doc.set_attr(e, "id", &id),
                }
                prop_assert!(doc.revision() != revision || doc.to_xml() == before);
                for id in ["a", "b", "c", "d", "e"] {
                    let walked: Vec<_> = doc.descendants(root).filter(|e| doc.attr(*e, "id") == Some(id)).collect();
                    prop_assert_eq!(doc.with_attr(root, "id", id, |_| true).collect::<Vec<_>>(), walked);
                }
            }
        }
    }
}
