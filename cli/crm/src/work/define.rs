//! Adds a newly defined object to the working copy.

use super::container::{adopt_members, missing_member_errors};
use super::extend::{extend, is_extensible};
use super::fragment::{complete, matching_node};
use super::object::find_of_kind;
use super::{Object, WorkingCopy, find, ids, name_in, name_of, references};
use crate::language::{Fragment, Kind};
use crate::{nvpairs, say};
use rhapsody_cib::Cib;
use rhapsody_cib::ids::invalid_character;
use rhapsody_xml::Element;

impl WorkingCopy {
    /// Adds a newly defined object. An existing node or set of options is extended instead.
    pub fn define(&mut self, fragment: Fragment) -> Result<(), String> {
        // As in crmsh, a command cannot name an account like another object. A dump can, because the CIB allows that.
        let name = name_in(&fragment);
        if fragment.kind.is_account()
            && let Some(other) = find(&self.cib, &name).filter(|other| other.kind != Kind::Node)
        {
            return Err(id_in_use(fragment.kind, &name, other));
        }
        let object = self.add(fragment)?;
        default_to_interleave(&mut self.cib, object);
        ids::complete(&mut self.cib, &[object])
    }

    /// Like `define`, but adds no default, and leaves the ids to [`ids::complete`].
    pub(super) fn add(&mut self, mut fragment: Fragment) -> Result<Object, String> {
        complete(&self.cib, &mut fragment)?;
        let (kind, name) = (fragment.kind, name_in(&fragment));
        check_id(&fragment, &name)?;
        // A node or an account may have the same name as another object.
        let existing = match kind {
            Kind::Node => matching_node(&self.cib, &fragment),
            _ if kind.is_account() => find_of_kind(&self.cib, kind, &name),
            _ => {
                find(&self.cib, &name).filter(|object| object.kind != Kind::Node && !object.kind.is_account())
            }
        };
        let element = match existing {
            None => insert(&mut self.cib, &fragment, &name)?,
            Some(existing) if existing.kind == kind && is_extensible(kind) => {
                extend(&mut self.cib, existing, &fragment.doc)?;
                existing.element
            }
            Some(existing) => {
                let mut errors = missing_member_errors(&self.cib, &fragment, &name);
                errors.push(id_in_use(kind, &name, existing));
                return Err(errors.join("\n"));
            }
        };
        self.touch(kind, &name);
        Ok(Object { kind, element })
    }
}

fn id_in_use(kind: Kind, name: &str, existing: Object) -> String {
    let (new, existing) = (kind.command(), existing.kind.command());
    format!("Cannot create {new} with ID '{name}': Found existing {existing} with same ID.")
}

/// Fails if `name` is not a valid id. Nodes, accounts and the fencing topology are not named by an id.
fn check_id(fragment: &Fragment, name: &str) -> Result<(), String> {
    if matches!(fragment.kind, Kind::Node | Kind::Topology)
        || fragment.kind.is_account()
        || invalid_character(name).is_none()
    {
        return Ok(());
    }
    Err(format!(
        "{name}: invalid object id in {}; it is made of letters, digits, '-', '_' and '.', a letter first",
        opening_tag(fragment)
    ))
}

/// Renders an object's opening tag, to identify it in an error message.
fn opening_tag(fragment: &Fragment) -> String {
    let doc = &fragment.doc;
    let attributes: String =
        doc.attrs(doc.root()).map(|(name, value)| format!(" {name}=\"{value}\"")).collect();
    format!("<{}{attributes}>", fragment.kind.tag())
}

/// Appends an object to its section. A container takes over the constraints of its members.
fn insert(cib: &mut Cib, fragment: &Fragment, name: &str) -> Result<Element, String> {
    let kind = fragment.kind;
    let section =
        if kind == Kind::Topology { cib.configuration_mut() } else { cib.section_mut(kind.section()) };
    let element = cib.copy_before(section, None, &fragment.doc, fragment.doc.root());
    let members = adopt_members(cib, Object { kind, element }, name)?;
    for member in members {
        references::redirect_constraints(cib, &member, name);
    }
    Ok(element)
}

/// Defaults a clone of a primitive to `interleave=true`. An instance then waits only for the instance of
/// another clone on its own node, and not for those on all nodes, which is what most users want.
fn default_to_interleave(cib: &mut Cib, object: Object) {
    let clone = object.element;
    let is_set = !nvpairs::find_all(cib, clone, "meta_attributes", "interleave").is_empty();
    if object.kind != Kind::Clone || is_set || cib.child(clone, "primitive").is_none() {
        return;
    }
    let list = cib.child(clone, "meta_attributes").unwrap_or_else(|| cib.append(clone, "meta_attributes"));
    nvpairs::append(cib, list, "interleave", "true");
    let name = name_of(cib, object);
    say::info(format!("{name}: interleave=true is set, as nothing else was said"));
}
