//! The commands of `cibadmin` that change the CIB. Those that take an element as input are in [`super::edit`].

use super::{HELP, call_failed, edit, input_document, input_text, is_section, scope, select};
use crate::tools::args::Args;
use crate::tools::exit::{Exit, Problem};
use crate::tools::patchset;
use crate::tools::store::Store;
use crate::tools::store::push::Source;
use rhapsody_cib::data_state::Replacement;
use rhapsody_cib::{Cib, Document};
use std::path::Path;

pub fn run(store: &mut Store, args: &Args) -> Result<(), Problem> {
    if args.has("bump") {
        change_infallibly(store, bump_epoch)
    } else if args.has("patch") {
        let patch = input_text(args)?;
        store.push(Replacement::Patch, None, |cib| apply_patch(cib, &patch))
    } else if args.has("erase") {
        change_infallibly(store, erase)
    } else if args.has("upgrade") {
        change_infallibly(store, upgrade)
    } else if args.has_any(&["delete", "delete-all"])
        && let Some(path) = args.value("xpath")
    {
        store.change(|cib| delete_by_xpath(cib, path, args))
    } else if args.has_any(&["create", "modify", "replace", "delete", "delete-all"]) {
        let input = input_document(args)?;
        let change = |cib: &mut Cib| edit::apply(cib, &input, args);
        match replacement(&input, args) {
            Some(replacement) => store.push(replacement, source(&input, args), change),
            None => store.change(change),
        }
    } else {
        Err(Problem::usage(HELP))
    }
}

/// How the input replaces the configuration. `None` if it names the element that it changes, which may then be one of
/// DRBD's bars or an agent's record.
fn replacement(input: &Document, args: &Args) -> Option<Replacement> {
    let name = input.name(input.root());
    let is_list = name == "cib" || is_section(name);
    if args.has("replace") {
        (is_list || ["node", "instance_attributes"].contains(&name)).then_some(Replacement::Copy)
    } else {
        (is_list && args.has_any(&["create", "modify"])).then_some(Replacement::Patch)
    }
}

fn source<'a>(input: &Document, args: &'a Args) -> Option<Source<'a>> {
    let cib = Cib::try_from(input.clone()).ok().filter(|_| args.has("replace"))?;
    Some(Source { cib, path: args.value("xml-file").map(Path::new), scope: scope(args) })
}

/// [`Store::change`] for an edit that has no errors of its own.
fn change_infallibly(store: &mut Store, change: fn(&mut Cib)) -> Result<(), Problem> {
    store.change(|cib| {
        change(cib);
        Ok(())
    })
}

fn bump_epoch(cib: &mut Cib) {
    let mut version = cib.version();
    version.epoch += 1;
    cib.set_version(version);
}

fn apply_patch(cib: &mut Cib, patch: &str) -> Result<(), Problem> {
    patchset::apply(cib, patch)
        .map_err(|error| call_failed(Exit::Error, &format!("Application of update diff failed: {error}")))
}

/// Empties the configuration and the status. The attributes of `<cib>`, such as the version, remain.
fn erase(cib: &mut Cib) {
    let empty = Cib::empty();
    for section in [Cib::configuration, Cib::status] {
        let (Some(old), Some(new)) = (section(cib), section(&empty)) else { continue };
        let root = cib.root();
        let position = cib.position(old);
        cib.remove(old);
        cib.copy_from(root, position, &empty, new);
    }
}

fn upgrade(cib: &mut Cib) {
    *cib = cib.upgraded().into_owned();
    // pcs upgrades a CIB in order to use newer syntax, and checks that the schema has changed.
    if cib.schema_number().is_some_and(|number| Some(number) < Cib::empty().schema_number()) {
        let root = cib.root();
        cib.set_attr(root, "validate-with", rhapsody_cib::VALIDATE_WITH);
    }
}

/// Deletes the first match, or with `--delete-all` every match. The root element is never deleted.
fn delete_by_xpath(cib: &mut Cib, path: &str, args: &Args) -> Result<(), Problem> {
    let mut elements = select(cib, path)?;
    elements.retain(|element| *element != cib.root());
    if !args.has("delete-all") {
        elements.truncate(1);
    }
    // Remove descendants before their ancestors, so that each element still exists when it is removed.
    for element in elements.into_iter().rev() {
        cib.remove(element);
    }
    Ok(())
}
