//! Checks that each reference names an existing element of the right kind.

use super::{Checker, truncated};
use crate::cib::RESOURCE_ELEMENTS;
use crate::ids;
use crate::levels::{self, Level};
use rhapsody_xml::{Document, Element};
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::OnceCell;
use std::collections::HashSet;

/// Reports dangling references. The checker must already have collected the ids.
pub(super) fn check(checker: &mut Checker) {
    let cib = checker.cib;
    let Some(configuration) = cib.configuration() else { return };
    let definitions = Definitions::collect(cib, configuration);
    for e in cib.descendants(configuration) {
        for &(attribute, target) in reference_attributes(cib.name(e)) {
            if let Some(id) = cib.attr(e, attribute) {
                check_reference(checker, &definitions, e, id, target);
            }
        }
        if cib.name(e) == "obj_ref" {
            check_tag_member(checker, &definitions, e);
        } else if let Some(level) = Level::new(cib, e) {
            check_fencing_level(checker, &definitions, level);
        }
        check_id_ref(checker, &definitions, e);
    }
}

/// The kind of element that a reference must name.
#[derive(Clone, Copy)]
enum Target {
    /// A resource, a template or a tag.
    Resource,
    AnyElement,
    ElementNamed(&'static str),
}

impl Target {
    fn noun(self) -> &'static str {
        match self {
            Target::Resource => "resource",
            Target::AnyElement => "element",
            Target::ElementNamed(name) => name,
        }
    }
}

/// The attributes of an element that hold a reference, each with what it must name.
fn reference_attributes(element: &str) -> &'static [(&'static str, Target)] {
    match element {
        "rsc_location" | "rsc_ticket" => &[("rsc", Target::Resource)],
        "rsc_colocation" => &[("rsc", Target::Resource), ("with-rsc", Target::Resource)],
        "rsc_order" => &[("first", Target::Resource), ("then", Target::Resource)],
        "resource_ref" => &[("id", Target::Resource)],
        "primitive" => &[("template", Target::ElementNamed("template"))],
        "role" | "role_ref" => &[("id", Target::ElementNamed("acl_role"))],
        "acl_permission" => &[("reference", Target::AnyElement)],
        _ => &[],
    }
}

/// Everything in a configuration that a reference can name. The two large tables are built on first use, because most
/// configurations need neither.
struct Definitions<'a> {
    cib: &'a Document,
    configuration: Element,
    /// The ids of resources, templates and tags.
    resource_ids: FxHashSet<&'a str>,
    node_names: FxHashSet<&'a str>,
    by_name_and_id: OnceCell<FxHashMap<(&'a str, &'a str), Element>>,
    ids_and_guest_names: OnceCell<HashSet<String>>,
}

impl<'a> Definitions<'a> {
    fn collect(cib: &'a Document, configuration: Element) -> Definitions<'a> {
        let (mut resource_ids, mut node_names) = (FxHashSet::default(), FxHashSet::default());
        for e in cib.descendants(configuration) {
            match cib.name(e) {
                "node" => node_names.extend(cib.attr(e, "uname")),
                name if name == "tag" || RESOURCE_ELEMENTS.contains(&name) => {
                    resource_ids.extend(cib.attr(e, "id"))
                }
                _ => {}
            }
        }
        let (by_name_and_id, ids_and_guest_names) = Default::default();
        Definitions { cib, configuration, resource_ids, node_names, by_name_and_id, ids_and_guest_names }
    }

    fn element(&self, name: &str, id: &str) -> Option<Element> {
        let cib = self.cib;
        let entry = |e| Some(((cib.name(e), cib.attr(e, "id")?), e));
        let table = self
            .by_name_and_id
            .get_or_init(|| cib.descendants(self.configuration).filter_map(entry).collect());
        table.get(&(name, id)).copied()
    }

    fn is_id_or_guest_name(&self, name: &str) -> bool {
        let collect =
            || ids::taken(self.cib).into_iter().chain(guest_names(self.cib).map(str::to_owned)).collect();
        self.ids_and_guest_names.get_or_init(collect).contains(name)
    }
}

/// Checks that `id`, which `e` refers to, exists and is of the right kind.
fn check_reference(checker: &mut Checker, definitions: &Definitions, e: Element, id: &str, target: Target) {
    let cib = checker.cib;
    let exists = match target {
        Target::Resource => definitions.resource_ids.contains(id),
        Target::AnyElement => checker.ids.contains_key(id),
        Target::ElementNamed(name) => definitions.element(name, id).is_some(),
    };
    if exists {
        return;
    }
    // The id of these elements is the reference itself, so report the problem at their parent.
    let id_is_reference = matches!(cib.name(e), "resource_ref" | "role" | "role_ref");
    let reported_at = if id_is_reference { cib.parent(e).unwrap_or(e) } else { e };
    let (noun, shown_id) = (target.noun(), truncated(id));
    match checker.ids.get(id).copied() {
        None => checker.dangling(reported_at, format!("there is no {noun} `{shown_id}`")),
        Some(other) => {
            checker.warn(reported_at, format!("`{shown_id}` is a {}, not a {noun}", cib.name(other)))
        }
    }
}

fn check_tag_member(checker: &mut Checker, definitions: &Definitions, member: Element) {
    let cib = checker.cib;
    if let Some(id) = cib.attr(member, "id")
        && !definitions.is_id_or_guest_name(id)
    {
        let tag = cib.parent(member).unwrap_or(member);
        checker.warn(tag, format!("there is no element `{}`", truncated(id)));
    }
}

fn check_fencing_level(checker: &mut Checker, definitions: &Definitions, level: Level<'_>) {
    let cib = checker.cib;
    for device in level.devices() {
        // A primitive that uses a template has no class of its own, and is accepted.
        let primitive = definitions.element("primitive", device);
        let may_be_device =
            primitive.is_some_and(|primitive| matches!(cib.attr(primitive, "class"), None | Some("stonith")));
        if !may_be_device {
            checker.warn(level.element(), format!("there is no fence device `{}`", truncated(device)));
        }
    }
    // A remote node is named by the id of its resource. Without any nodes in the CIB, no name can be ruled out.
    if let Some(levels::Target::Node(target)) = level.target()
        && !definitions.node_names.is_empty()
        && !definitions.node_names.contains(target)
        && !definitions.is_id_or_guest_name(target)
    {
        checker.warn(level.element(), format!("there is no node `{}`", truncated(target)));
    }
}

/// An `id-ref` must name an element of the same kind that does not contain it.
fn check_id_ref(checker: &mut Checker, definitions: &Definitions, e: Element) {
    let cib = checker.cib;
    let Some(id) = cib.attr(e, "id-ref") else { return };
    match definitions.element(cib.name(e), id) {
        None => checker.dangling(e, format!("there is no {} `{}` to refer to", cib.name(e), truncated(id))),
        Some(target) if cib.is_within(e, target) => {
            checker.error(e, format!("it refers to `{}`, which contains it", truncated(id)));
        }
        Some(_) => {}
    }
}

/// The names of guest nodes.
fn guest_names(cib: &Document) -> impl Iterator<Item = &str> {
    cib.descendants(cib.root()).filter_map(|e| {
        let is_guest = cib.name(e) == "nvpair"
            && cib.attr(e, "name") == Some("remote-node")
            && cib.parent(e).is_some_and(|block| cib.name(block) == "meta_attributes");
        is_guest.then(|| cib.attr(e, "value")).flatten()
    })
}
