//! Inserts new objects into the working copy, and replaces or extends existing ones.

use super::{Object, WorkingCopy, find, ids, name_of, references};
use crate::language::line::OBSCURED;
use crate::language::{CHILD, Fragment, Kind, is_child};
use crate::say;
use rhapsody_cib::Cib;
use rhapsody_cib::ids::invalid_character;
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashSet;

/// How [`WorkingCopy::update`] treats a node or a set of options that already exists. Other objects are always
/// replaced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Existing {
    Replace,
    Extend,
}

/// The default id of a set of options.
fn default_id(kind: Kind) -> Option<&'static str> {
    match kind {
        Kind::Property => Some("cib-bootstrap-options"),
        Kind::RscDefaults => Some("rsc-options"),
        Kind::OpDefaults => Some("op-options"),
        _ => None,
    }
}

/// The name of an object that is not in a configuration yet.
pub fn name_in(fragment: &Fragment) -> String {
    let attr = |name| fragment.doc.attr(fragment.doc.root(), name).unwrap_or_default().to_owned();
    match fragment.kind {
        Kind::Node => attr("uname"),
        Kind::Topology => "fencing_topology".to_owned(),
        _ => attr("id"),
    }
}

/// Renders an object's opening tag, to identify it in an error message.
fn opening_tag(fragment: &Fragment) -> String {
    let attributes =
        fragment.doc.attrs(fragment.doc.root()).map(|(name, value)| format!(" {name}=\"{value}\""));
    format!("<{}{}>", fragment.kind.tag(), attributes.collect::<String>())
}

impl WorkingCopy {
    /// Adds a newly defined object. An existing node or set of options is extended instead.
    pub fn define(&mut self, mut fragment: Fragment) -> Result<(), String> {
        let kind = fragment.kind;
        set_default_id(&mut fragment);
        self.restore_secrets(&mut fragment)?;
        let name = name_in(&fragment);
        if kind != Kind::Node && kind != Kind::Topology && invalid_character(&name).is_some() {
            return Err(format!(
                "{name}: invalid object id in {}; it is made of letters, digits, '-', '_' and '.', a letter first",
                opening_tag(&fragment)
            ));
        }
        let existing = match kind {
            Kind::Node => self.same_node(&fragment),
            _ => find(&self.cib, &name).filter(|object| object.kind != Kind::Node),
        };
        match existing {
            Some(existing) if existing.kind == kind && (kind == Kind::Node || kind.is_options()) => {
                let has_rule = |doc: &Document, e: Element| doc.child(e, "rule").is_some();
                let adds_rule =
                    has_rule(&fragment.doc, fragment.doc.root()) && !has_rule(&self.cib, existing.element);
                if kind.is_options() && adds_rule && self.cib.children(existing.element).next().is_some() {
                    let command = kind.command();
                    return Err(format!(
                        "the rule would hold for all that is in {name}; make a set of its own: {command} <set>: rule ..."
                    ));
                }
                self.extend(existing, &fragment.doc);
                self.touch(kind, &name);
                Ok(())
            }
            Some(existing) => {
                let problem = format!(
                    "Cannot create {} with ID '{name}': Found existing {} with same ID.",
                    kind.command(),
                    existing.kind.command()
                );
                Err([self.missing_members(&fragment, &name), vec![problem]].concat().join("\n"))
            }
            None => self.insert(fragment, &name),
        }
    }

    /// `configure show` masks secrets. Loading that text must keep them, not store the mask.
    fn restore_secrets(&self, fragment: &mut Fragment) -> Result<(), String> {
        let doc = &fragment.doc;
        let masked: Vec<Element> =
            doc.descendants(doc.root()).filter(|e| doc.attr(*e, "value") == Some(OBSCURED)).collect();
        for pair in masked {
            let (id, doc) = (name_in(fragment), &fragment.doc);
            let name = doc.attr(pair, "name").unwrap_or_default();
            let old =
                find(&self.cib, &id).into_iter().flat_map(|object| self.cib.descendants(object.element));
            let old =
                old.filter(|e| self.cib.name(*e) == "nvpair" && self.cib.attr(*e, "name") == Some(name));
            let mut values = old.filter_map(|e| self.cib.attr(e, "value"));
            let Some(value) = values.next().filter(|first| values.all(|other| other == *first)) else {
                return Err(format!("{id}: '{name}' is masked as {OBSCURED}; write its real value"));
            };
            fragment.doc.set_attr(pair, "value", value);
        }
        Ok(())
    }

    /// Returns an error message for each member of a container that does not exist.
    fn missing_members(&self, fragment: &Fragment, name: &str) -> Vec<String> {
        let (doc, root) = (&fragment.doc, fragment.doc.root());
        let ids = doc.children_named(root, CHILD).filter_map(|child| doc.attr(child, "id"));
        let missing = ids.filter(|id| find(&self.cib, id).is_none());
        missing
            .map(|id| format!("{name} refers to missing object {id}{}", super::did_you_mean(&self.cib, id)))
            .collect()
    }

    /// Finds the existing node with the same name or id as `fragment`.
    fn same_node(&self, fragment: &Fragment) -> Option<Object> {
        let attr = |name| fragment.doc.attr(fragment.doc.root(), name);
        let nodes = self.cib.children_named(self.cib.nodes()?, "node");
        nodes.map(|element| Object { kind: Kind::Node, element }).find(|node| {
            let has_same = |name| attr(name).is_some() && attr(name) == self.cib.attr(node.element, name);
            has_same("uname") || has_same("id")
        })
    }

    fn insert(&mut self, fragment: Fragment, name: &str) -> Result<(), String> {
        let kind = fragment.kind;
        let e = self.copy_into_section(&fragment, None);
        let adopted = self.adopt(kind, e, name)?;
        resolve_id_refs(&mut self.cib, e)?;
        ids::fill(&mut self.cib, e, name);
        for child in adopted {
            references::point_to(&mut self.cib, &child, name);
        }
        if kind == Kind::Clone {
            default_to_interleave(&mut self.cib, e, name);
        }
        self.touch(kind, name);
        Ok(())
    }

    /// Copies the object into its section, before `next` or at the end.
    fn copy_into_section(&mut self, fragment: &Fragment, next: Option<Element>) -> Element {
        let (doc, root) = (&fragment.doc, fragment.doc.root());
        let parent = match (next, fragment.kind.section()) {
            (Some(next), _) => self.cib.parent(next).unwrap_or_else(|| self.cib.root()),
            (None, "") => self.cib.configuration_mut(),
            (None, section) => self.cib.section_mut(section),
        };
        self.cib.copy_before(parent, next, doc, root)
    }

    /// Moves the resources that a container refers to into it, and returns their ids.
    fn adopt(&mut self, kind: Kind, container: Element, name: &str) -> Result<Vec<String>, String> {
        let mut adopted = Vec::new();
        let placeholders: Vec<Element> = self.cib.children_named(container, CHILD).collect();
        for placeholder in placeholders {
            let id = self.cib.attr(placeholder, "id").unwrap_or_default().to_owned();
            let Some(child) = find(&self.cib, &id).filter(|child| child.kind != Kind::Node) else {
                return Err(format!(
                    "{name} refers to missing object {id}{}",
                    super::did_you_mean(&self.cib, &id)
                ));
            };
            let is_allowed = match kind {
                Kind::Group | Kind::Bundle => child.kind == Kind::Primitive,
                _ => matches!(child.kind, Kind::Primitive | Kind::Group),
            };
            if !is_allowed {
                let allowed = if kind == Kind::Group || kind == Kind::Bundle {
                    "primitives"
                } else {
                    "a primitive or group"
                };
                let (command, other) = (kind.command(), child.kind.command());
                return Err(format!("a {command} may contain only {allowed}; {id} is {other}"));
            }
            let parent = self.cib.parent(child.element);
            if let Some(other) = parent.filter(|parent| *parent != container).and_then(|p| self.container(p))
            {
                return Err(format!(
                    "Cannot create {}:{name}: Child {}:{id} already in {}:{}",
                    kind.command(),
                    child.kind.command(),
                    other.kind.command(),
                    name_of(&self.cib, other)
                ));
            }
            self.cib.move_before(child.element, container, Some(placeholder));
            self.cib.remove(placeholder);
            adopted.push(id);
        }
        Ok(adopted)
    }

    /// Returns `e` as an object if it is a group, clone or bundle.
    pub(super) fn container(&self, e: Element) -> Option<Object> {
        let kind = Kind::of_tag(self.cib.name(e), "resources").filter(|kind| kind.is_container())?;
        Some(Object { kind, element: e })
    }

    /// Merges `doc` into an existing object: new pairs are added, and existing ones are updated in place.
    fn extend(&mut self, existing: Object, doc: &Document) {
        let name = name_of(&self.cib, existing).to_owned();
        let entries: Vec<Element> = doc.children(doc.root()).collect();
        if existing.kind.is_options() {
            entries.into_iter().for_each(|entry| merge_entry(&mut self.cib, existing.element, doc, entry));
        } else {
            for list in entries {
                let id = doc.attr(list, "id");
                let is_same = |existing: &Element| id.is_none() || self.cib.attr(*existing, "id") == id;
                let same = self.cib.children_named(existing.element, doc.name(list)).find(is_same);
                match same {
                    Some(same) => {
                        doc.children(list).for_each(|entry| merge_entry(&mut self.cib, same, doc, entry));
                    }
                    None => _ = self.cib.copy_before(existing.element, None, doc, list),
                }
            }
            if let Some(text) = doc.attr(doc.root(), "description") {
                self.cib.set_attr(existing.element, "description", text);
            }
        }
        ids::fill(&mut self.cib, existing.element, &name);
    }

    /// Adds or replaces the objects of a loaded or edited text.
    pub fn update(&mut self, mut fragments: Vec<Fragment>, mode: Existing) -> Result<(), String> {
        for fragment in &mut fragments {
            set_default_id(fragment);
            self.restore_secrets(fragment)?;
        }
        let mut names = FxHashSet::default();
        for fragment in &fragments {
            let (kind, name) = (fragment.kind, name_in(fragment));
            if !names.insert((kind, name.clone())) {
                return Err(format!(
                    "Duplicate {}: {name}",
                    if kind.is_resource() { "resource" } else { "object" }
                ));
            }
        }
        for fragment in fragments.iter_mut().filter(|fragment| fragment.kind.is_container()) {
            refer_to_children(&mut fragment.doc, &names);
        }
        // Members must be defined before their container.
        fragments.sort_by_key(|fragment| fragment.kind);
        let existing = |work: &WorkingCopy, fragment: &Fragment| {
            let object = match fragment.kind {
                Kind::Node => work.same_node(fragment),
                _ => find(&work.cib, &name_in(fragment)),
            };
            object.filter(|object| object.kind == fragment.kind)
        };
        // Release all members first, because they may move from one container to another.
        for fragment in fragments.iter().filter(|fragment| fragment.kind.is_container()) {
            if let Some(object) = existing(self, fragment) {
                self.release(object.element);
            }
        }
        let constraints: Vec<(Kind, String)> = fragments
            .iter()
            .filter(|fragment| fragment.kind.is_constraint())
            .map(|fragment| (fragment.kind, name_in(fragment)))
            .collect();
        for fragment in fragments {
            match existing(self, &fragment) {
                Some(object)
                    if mode == Existing::Replace
                        || !(object.kind == Kind::Node || object.kind.is_options()) =>
                {
                    self.replace(object, fragment)?;
                }
                _ => self.define(fragment)?,
            }
        }
        for (kind, name) in constraints {
            let Some(constraint) = find(&self.cib, &name).filter(|object| object.kind == kind) else {
                continue;
            };
            let named = references::named_by(&self.cib, constraint.element);
            if let Some(missing) =
                named.into_iter().find(|id| find(&self.cib, id).is_none_or(|o| o.kind == Kind::Node))
            {
                return Err(format!("{} {name} refers to missing resource {missing}", kind.command()));
            }
        }
        Ok(())
    }

    /// Moves a container's members to the top level of the resources section, and returns their ids.
    pub(super) fn release(&mut self, container: Element) -> Vec<String> {
        let children: Vec<Element> =
            self.cib.children(container).filter(|child| is_child(self.cib.name(*child))).collect();
        let resources = self.cib.resources_mut();
        for child in &children {
            self.cib.move_before(*child, resources, None);
        }
        children.into_iter().filter_map(|child| self.cib.attr(child, "id")).map(str::to_owned).collect()
    }

    /// Replaces an existing object in place. The ids of its lists, pairs and operations are kept where they match.
    fn replace(&mut self, object: Object, mut fragment: Fragment) -> Result<(), String> {
        let name = name_of(&self.cib, object).to_owned();
        let root = fragment.doc.root();
        if let (Kind::Node, Some(id)) = (object.kind, self.cib.attr(object.element, "id")) {
            fragment.doc.set_attr(root, "id", id);
        }
        let e = self.copy_into_section(&fragment, Some(object.element));
        ids::inherit(&mut self.cib, object.element, e);
        self.cib.remove(object.element);
        self.adopt(object.kind, e, &name)?;
        resolve_id_refs(&mut self.cib, e)?;
        ids::fill(&mut self.cib, e, &name);
        self.touch(object.kind, &name);
        Ok(())
    }
}

/// Replaces a container's inline members with references, if they are also in `defined`. A container shown as XML
/// includes its members, which are shown separately as well.
fn refer_to_children(doc: &mut Document, defined: &FxHashSet<(Kind, String)>) {
    let root = doc.root();
    for child in doc.children(root).collect::<Vec<_>>() {
        let id = doc.attr(child, "id").unwrap_or_default().to_owned();
        let kind = Kind::of_tag(doc.name(child), "resources");
        if kind.is_some_and(|kind| defined.contains(&(kind, id.clone()))) {
            let reference = doc.insert(root, doc.position(child), CHILD);
            doc.set_attr(reference, "id", &id);
            doc.remove(child);
        }
    }
}

/// Updates the pair of the same name in `list`, or else appends `entry`.
fn merge_entry(cib: &mut Cib, list: Element, doc: &Document, entry: Element) {
    let name = doc.attr(entry, "name").filter(|_| doc.name(entry) == "nvpair");
    let same = name.and_then(|name| {
        cib.children_named(list, "nvpair").find(|existing| cib.attr(*existing, "name") == Some(name))
    });
    match (same, doc.attr(entry, "value")) {
        (Some(same), Some(value)) => cib.set_attr(same, "value", value),
        _ => _ = cib.copy_before(list, None, doc, entry),
    }
}

/// Gives a set of options or a node its default id, if it has none.
fn set_default_id(fragment: &mut Fragment) {
    let root = fragment.doc.root();
    if fragment.doc.has_attr(root, "id") {
        return;
    }
    if let Some(id) = default_id(fragment.kind) {
        fragment.doc.set_attr(root, "id", id);
    } else if fragment.kind == Kind::Node {
        let name = fragment.doc.attr(root, "uname").unwrap_or_default().to_owned();
        fragment.doc.set_attr(root, "id", &name);
    }
}

/// Resolves each `id-ref` that names an object to the list or rule within that object.
fn resolve_id_refs(cib: &mut Cib, top: Element) -> Result<(), String> {
    for e in cib.descendants(top).collect::<Vec<_>>() {
        let Some(id) = cib.attr(e, "id-ref").map(str::to_owned) else { continue };
        let Some(target) = rhapsody_cib::ids::find(cib, &id) else {
            return Err(format!("Reference not found: {id}"));
        };
        let tag = cib.name(e);
        if cib.name(target) == tag || tag == "nvpair" {
            continue;
        }
        let entry =
            cib.children_named(target, tag).find_map(|entry| cib.attr(entry, "id")).map(str::to_owned);
        match entry {
            Some(entry) => cib.set_attr(e, "id-ref", &entry),
            None => return Err(format!("Reference not found: {id} has no {tag} with an id")),
        }
    }
    Ok(())
}

/// Defaults a clone of a primitive to `interleave=true`. Most users want instances to wait only for their own node.
fn default_to_interleave(cib: &mut Cib, clone: Element, name: &str) {
    if cib.child(clone, "primitive").is_none() {
        return;
    }
    let lists: Vec<Element> = cib.children_named(clone, "meta_attributes").collect();
    let is_set = lists.iter().any(|list| {
        cib.children_named(*list, "nvpair").any(|pair| cib.attr(pair, "name") == Some("interleave"))
    });
    if is_set {
        return;
    }
    let list = lists.first().copied().unwrap_or_else(|| cib.append(clone, "meta_attributes"));
    let pair = cib.append(list, "nvpair");
    cib.set_attr(pair, "name", "interleave");
    cib.set_attr(pair, "value", "true");
    ids::fill(cib, clone, name);
    say::info(format!("{name}: interleave=true is set, as nothing else was said"));
}
