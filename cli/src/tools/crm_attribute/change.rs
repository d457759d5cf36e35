//! `crm_attribute --update` and `--delete`.

use super::Format;
use super::selection::Selection;
use crate::tools::attributes::{self, Attribute, Location};
use crate::tools::exit::{Exit, Problem};
use crate::tools::live_attributes;
use crate::tools::store::Store;
use rhapsody_cib::Cib;
use rhapsody_ops::node::standby::reason_attribute;

/// Sets the named attribute, or all existing attributes that match the pattern.
pub(super) fn update(
    store: &mut Store,
    selection: &Selection,
    value: &str,
    format: Format,
) -> Result<(), Problem> {
    if selection.pattern.is_some() {
        return expand_pattern(store, selection)?
            .iter()
            .try_for_each(|named| update(store, named, value, format));
    }
    let name = selection.required_name()?;
    if let Some(node) = selection.live_node(store) {
        let value = live_attributes::resolve_value(store, name, node, value)?;
        return live_attributes::write(store, name, node, Some(value), None);
    }
    if selection.id.is_none() {
        refuse_ambiguous(name, &selection.find(&store.cib()?), format)?;
    }
    change_cib(store, &selection.location, |cib| set_in_cib(cib, selection, name, value))
}

/// Fails if several attributes have the name. In the text format they are listed, so that the user can pick an id.
fn refuse_ambiguous(name: &str, matching: &[Attribute], format: Format) -> Result<(), Problem> {
    if matching.len() <= 1 {
        return Ok(());
    }
    if format == Format::Text {
        say!("Multiple attributes match name={name}");
        for Attribute { id, value, .. } in matching {
            say!("  Value: {value} \t(id={id})");
        }
    }
    Err(Problem::new(Exit::Multiple, "Several attributes match; select one by its 'id' with --attr-id"))
}

/// Sets the attribute. If `--id` names no existing attribute, the attribute with this name gets that id.
fn set_in_cib(cib: &mut Cib, selection: &Selection, name: &str, value: &str) -> Result<(), Problem> {
    if let (Location::Node { utilization: false, .. }, Some(reason)) =
        (&selection.location, reason_attribute(name))
    {
        for recorded in attributes::find(cib, &selection.location, None, &|other| other == reason) {
            cib.remove(recorded.element);
        }
    }
    let set_id = selection.set_id.as_deref();
    let Some(id) = &selection.id else {
        return attributes::set(cib, &selection.location, set_id, name, value);
    };
    if let Some(existing) = selection.find(cib).first() {
        cib.set_attr(existing.element, "value", value);
        return Ok(());
    }
    attributes::set(cib, &selection.location, set_id, name, value)?;
    if let Some(attribute) =
        attributes::find(cib, &selection.location, set_id, &|other| other == name).first()
    {
        cib.set_attr(attribute.element, "id", id);
    }
    Ok(())
}

/// Deletes the named attribute, or all that match the pattern. Deleting a missing attribute succeeds.
pub(super) fn delete(store: &mut Store, selection: &Selection, format: Format) -> Result<(), Problem> {
    match selection.live_node(store) {
        Some(_) if selection.pattern.is_some() => {
            expand_pattern(store, selection)?.iter().try_for_each(|named| delete(store, named, format))
        }
        Some(node) => live_attributes::write(store, selection.required_name()?, node, None, None),
        None => delete_from_cib(store, selection, format),
    }
}

fn delete_from_cib(store: &mut Store, selection: &Selection, format: Format) -> Result<(), Problem> {
    let targets = if selection.pattern.is_some() {
        selection.read(store)?
    } else {
        let (name, matching) = (selection.required_name()?, selection.read(store)?);
        // As in Pacemaker, this is no failure.
        if let Err(ambiguity) = refuse_ambiguous(name, &matching, format) {
            eprintln!("Warning: Nothing is deleted. {}", ambiguity.text);
            return Ok(());
        }
        matching
    };
    if targets.is_empty() {
        return Ok(());
    }
    change_cib(store, &selection.location, |cib| {
        // The store has read the CIB again, so the targets are identified by their ids.
        for attribute in selection.find(cib) {
            if targets.iter().any(|target| target.id == attribute.id) {
                cib.remove(attribute.element);
            }
        }
        Ok(())
    })?;
    if format == Format::Text {
        print_deleted(selection, &targets);
    }
    Ok(())
}

fn print_deleted(selection: &Selection, deleted: &[Attribute]) {
    let scope = selection.location.scope();
    let noun = if matches!(selection.location, Location::Options(_)) { "option" } else { "attribute" };
    let set = selection.set_id.as_ref().map(|id| format!(" set={id}")).unwrap_or_default();
    for Attribute { id, name, .. } in deleted {
        say!("Deleted {scope} {noun}: id={id}{set} name={name}");
    }
}

/// Returns a selection by name for each attribute that matches the pattern.
fn expand_pattern(store: &mut Store, selection: &Selection) -> Result<Vec<Selection>, Problem> {
    let names = selection.read(store)?.into_iter().map(|attribute| attribute.name);
    // Names that begin with `#` are internal to the cluster.
    let public_names = names.filter(|name| !name.starts_with('#'));
    Ok(public_names.map(|name| Selection { name: Some(name), pattern: None, ..selection.clone() }).collect())
}

/// Applies `change` to the status section or to the configuration, whichever contains `location`.
fn change_cib(
    store: &mut Store,
    location: &Location,
    change: impl Fn(&mut Cib) -> Result<(), Problem>,
) -> Result<(), Problem> {
    match location {
        Location::Transient { .. } => store.change_status(change),
        _ => store.change(change),
    }
}
