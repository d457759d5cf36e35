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
    /// Pairs of a [`hash_attr`] and a node's index. Hashes may collide, so a lookup compares the value again.
    entries: BTreeSet<(u64, u32)>,
}

/// The outcome of a search in the index.
enum Lookup {
    NoMatch,
    OneMatch(Element),
    /// The attribute is not indexed, or there are several matches, whose order the index does not know.
    NeedsWalk,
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

    /// Whether any attribute is indexed.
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
        let (indexed, walk) = match self.look_up(name, value, |e| is_match(e) && self.is_within(*e, top)) {
            Lookup::NoMatch => (None, None),
            Lookup::OneMatch(e) => (Some(e), None),
            Lookup::NeedsWalk => (None, Some(self.descendants(top).filter(is_match))),
        };
        indexed.into_iter().chain(walk.into_iter().flatten())
    }

    /// Searches the index. `is_match` must compare the value, to rule out collisions.
    fn look_up(&self, name: &str, value: &str, is_match: impl Fn(&Element) -> bool) -> Lookup {
        let Some(name_id) = self.names.id_of(name).filter(|id| self.index.names.contains(id)) else {
            return Lookup::NeedsWalk;
        };
        let key = hash_attr(name_id, value);
        let candidates = self.index.entries.range((key, u32::MIN)..=(key, u32::MAX));
        let mut matches = candidates.map(|(_, node)| Element(*node)).filter(is_match);
        match (matches.next(), matches.next()) {
            (None, _) => Lookup::NoMatch,
            (Some(e), None) => Lookup::OneMatch(e),
            (Some(_), Some(_)) => Lookup::NeedsWalk,
        }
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

    /// The key of an attribute in the index, or `None` if its name is not indexed.
    fn index_key(&self, attr: u32) -> Option<u64> {
        let attr = self.attrs[attr as usize];
        self.index.names.contains(&attr.name).then(|| hash_attr(attr.name, self.span(attr.value)))
    }
}

#[inline]
fn hash_attr(name_id: u32, value: &str) -> u64 {
    FxBuildHasher.hash_one((name_id, value))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// Few ids, so that several elements often share one.
    const IDS: [&str; 5] = ["a", "b", "c", "d", "e"];
    /// Each duplication may double the document, so it stops at this size.
    const ELEMENTS_MAX: usize = 50;

    #[derive(Debug, Clone)]
    enum Edit {
        Remove,
        RemoveId,
        InsertChild,
        Duplicate,
        SetId(&'static str),
    }

    /// Edits, each with a number that selects the element to edit.
    fn edits() -> impl Strategy<Value = Vec<(Edit, usize)>> {
        let edit = prop_oneof![
            1 => Just(Edit::Remove),
            1 => Just(Edit::RemoveId),
            1 => Just(Edit::InsertChild),
            1 => Just(Edit::Duplicate),
            2 => (0..IDS.len()).prop_map(|i| Edit::SetId(IDS[i])),
        ];
        prop::collection::vec((edit, any::<usize>()), 0..40)
    }

    fn indexed_document() -> Document {
        let mut doc = Document::parse("<r><a id='a'><b id='b'/></a></r>").unwrap();
        doc.index(&["id"]);
        doc
    }

    fn apply(doc: &mut Document, edit: Edit, selector: usize) {
        let root = doc.root();
        let elements: Vec<Element> = doc.descendants(root).collect();
        let e = elements[selector % elements.len()];
        match edit {
            Edit::Remove => doc.remove(e),
            Edit::RemoveId => _ = doc.remove_attr(e, "id"),
            Edit::InsertChild => _ = doc.insert(e, 0, "c"),
            Edit::Duplicate if elements.len() >= ELEMENTS_MAX => {}
            Edit::Duplicate => _ = doc.duplicate(e, root, 0),
            Edit::SetId(id) => doc.set_attr(e, "id", id),
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig {
            rng_seed: proptest::test_runner::RngSeed::Fixed(1),
            failure_persistence: None,
            ..ProptestConfig::default()
        })]

        #[test]
        fn indexed_lookups_agree_with_a_walk(sequence in edits()) {
            let mut doc = indexed_document();
            let root = doc.root();
            for (edit, selector) in sequence {
                apply(&mut doc, edit, selector);
                for id in IDS {
                    let has_id = |e: &Element| doc.attr(*e, "id") == Some(id);
                    let walked: Vec<_> = doc.descendants(root).filter(has_id).collect();
                    prop_assert_eq!(doc.with_attr(root, "id", id, |_| true).collect::<Vec<_>>(), walked);
                }
            }
        }

        #[test]
        fn every_change_increases_the_revision(sequence in edits()) {
            let mut doc = indexed_document();
            for (edit, selector) in sequence {
                let (revision, xml) = (doc.revision(), doc.to_xml());
                apply(&mut doc, edit, selector);
                prop_assert!(doc.revision() > revision || doc.to_xml() == xml);
            }
        }
    }
}
