//! What a caller waits for after a change. `commands/resource/awaited.rs` compares it with the cluster.

use rhapsody_cib::{Cib, Element};
use rhapsody_ops::awaited::{Awaited, Wish};
use rhapsody_ops::resource::tree;
use std::collections::HashMap;

/// The state that a change requests for some resources.
pub struct Expectation {
    /// The CIB before the change.
    pub old: Cib,
    pub resources: Vec<Awaited>,
    /// True if the command names the resources. Their location is then reported on success too.
    pub are_named: bool,
    /// The resource of a restart, whose members are in `resources`.
    pub restarted: Option<String>,
}

impl Expectation {
    /// Expects only an idle cluster.
    pub fn nothing() -> Expectation {
        Expectation { old: Cib::empty(), resources: Vec::new(), are_named: false, restarted: None }
    }

    /// The expectation of a command that names one resource.
    pub fn of_resource(id: &str, wish: Wish, old: &Cib) -> Expectation {
        Expectation {
            old: old.clone(),
            resources: vec![Awaited { resource: id.to_owned(), wish }],
            are_named: true,
            restarted: None,
        }
    }

    /// The expectation for the resources that `new` adds or changes.
    pub fn of_difference(old: &Cib, new: &Cib) -> Expectation {
        let definition = |cib: &Cib, resource: Element| (tree::id(cib, resource), cib.compact(resource));
        let before: HashMap<String, String> =
            top_level(old).map(|resource| definition(old, resource)).collect();
        let after = top_level(new).map(|resource| definition(new, resource));
        let changed = after.filter(|(id, xml)| before.get(id) != Some(xml));
        let resources = changed.map(|(resource, _)| Awaited { resource, wish: Wish::Any }).collect();
        Expectation { old: old.clone(), resources, are_named: false, restarted: None }
    }

    /// The expectation of a file that describes the whole configuration. A failure of an unchanged resource counts too.
    pub fn of_configuration(old: &Cib, new: &Cib) -> Expectation {
        let resources =
            top_level(new).map(|resource| Awaited { resource: tree::id(new, resource), wish: Wish::Any });
        Expectation { old: old.clone(), resources: resources.collect(), are_named: false, restarted: None }
    }
}

/// The children of the `resources` section.
fn top_level(cib: &Cib) -> impl Iterator<Item = Element> {
    cib.resources().into_iter().flat_map(move |section| cib.children(section))
}
