//! Maps the names in the operation history to configured resources.
//!
//! Such a name is a primitive's id, with an instance number for a unique clone (`web:3`).

pub(crate) mod attribute_readers;
pub(crate) mod families;
pub(crate) mod leftovers;
pub(crate) mod relations;
mod selection;
pub(crate) mod settings;

pub(crate) use selection::Selection;

use crate::Cib;
use rhapsody_cib::{Element, boolean, nvpair};

/// The resource id without its instance number: `web` for `web:3`.
pub(crate) fn base(id: &str) -> &str {
    id.split_once(':').map_or(id, |(base, _)| base)
}

/// The children of `<resources>`.
fn top_level(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.resources().into_iter().flat_map(|section| cib.children(section))
}

/// All primitives, with their ids.
pub(crate) fn primitives(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    elements.filter(|e| cib.name(*e) == "primitive").filter_map(|e| Some((cib.attr(e, "id")?, e)))
}

/// The primitive with this name.
pub(crate) fn primitive(cib: &Cib, name: &str) -> Option<Element> {
    cib.primitive(base(name))
}

/// Whether this name belongs to a configured resource.
pub(crate) fn is_configured(cib: &Cib, name: &str) -> bool {
    // Only the implicit resources of bundles need the list of all resources.
    primitive(cib, name).is_some() || Selection::everything(cib).matches_history(name)
}

/// Whether the configuration has this instance of a unique clone (`web:3`). A name without a number always counts.
///
/// The node does not link the scheduler, so this reads the meta-attributes itself, and evaluates no rules. The result
/// only decides whether an extra probe runs. The scheduler alone decides what is stopped.
pub(crate) fn has_instance(cib: &Cib, name: &str) -> bool {
    let Some((id, number)) = name.split_once(':') else { return true };
    let Some(section) = cib.resources() else { return false };
    let found = cib.with_attr(section, "id", id, |_| true).next();
    let Some(clone) = found.and_then(|e| rhapsody_cib::ties::lineage(cib, e).last()) else { return false };
    let owners = [Some(clone), cib.rsc_defaults()];
    let meta = |key| owners.iter().find_map(|owner| nvpair::value(cib, (*owner)?, "meta_attributes", key));
    let meta_number = |key| meta(key)?.parse::<usize>().ok();
    // By default, a clone is unique if a node may run several instances, and has one instance for each node.
    let is_unique =
        meta("globally-unique").and_then(boolean::parse).unwrap_or(meta_number("clone-node-max") > Some(1));
    let clone_max = meta_number("clone-max")
        .unwrap_or_else(|| cib.nodes().map_or(0, |nodes| cib.children(nodes).count()));
    is_unique && number.parse().is_ok_and(|number: usize| number < clone_max)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clone_has_the_instances_of_its_own_settings_or_else_of_the_defaults() {
        let cib = Cib::parse(
            "<cib><configuration><resources><clone id='c'><meta_attributes id='m'>\
             <nvpair id='max' name='clone-max' value='2'/></meta_attributes><primitive id='web'/></clone></resources>\
             <rsc_defaults><meta_attributes id='d'><nvpair id='unique' name='globally-unique' value='true'/>\
             <nvpair id='many' name='clone-max' value='9'/></meta_attributes></rsc_defaults></configuration></cib>",
        )
        .unwrap();
        assert_eq!(
            ["web", "web:1", "web:2", "gone:0"].map(|name| has_instance(&cib, name)),
            [true, true, false, false]
        );
    }
}
