//! The stickiness with which a new cluster begins on some distributions.

use crate::{Cib, nvpair};
use rhapsody_xml::{Document, Element};

/// The id that the set has with those distributions' Pacemaker.
const SET_ID: &str = "build-resource-defaults";
const NAME: &str = "resource-stickiness";
const VALUE: &str = "1";

pub fn add(cib: &mut Cib) {
    let defaults = cib.rsc_defaults_mut();
    let set = cib.append(defaults, "meta_attributes");
    cib.set_attr(set, "id", SET_ID);
    // Any set of the user then wins, wherever it stands.
    cib.set_attr(set, "score", "-INFINITY");
    nvpair::set(cib, set, NAME, VALUE);
}

/// Whether an `nvpair` is that setting, with its first value.
pub fn is_unchanged(doc: &Document, pair: Element) -> bool {
    doc.parent(pair).is_some_and(|set| doc.attr(set, "id") == Some(SET_ID))
        && doc.attr(pair, "name") == Some(NAME)
        && doc.attr(pair, "value") == Some(VALUE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn even_an_earlier_set_with_a_negative_score_wins() {
        let mut cib = Cib::empty();
        let defaults = cib.rsc_defaults_mut();
        let own = nvpair::new_block(&mut cib, defaults, "meta_attributes", "own");
        cib.set_attr(own, "score", "-5");
        add(&mut cib);
        let sets: Vec<Element> = cib.children(defaults).collect();
        assert_eq!(nvpair::by_precedence(&cib, &sets, None)[0], own);
        assert!(cib.errors().is_empty());
    }
}
