//! Walks the `resources` section of a CIB.

use rhapsody_cib::{Cib, Element};

/// Every element of the section, at any depth: resources, their operations, attribute sets and pairs.
pub(crate) fn elements(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.resources().into_iter().flat_map(|section| cib.descendants(section))
}
