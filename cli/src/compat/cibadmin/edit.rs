//! `cibadmin --create`, `--modify`, `--replace` and `--delete`: apply an XML element to its counterpart in the CIB.

use super::{LAST_CHILD, call_failed, find_section, is_section, not_found, scope};
use crate::compat::args::Args;
use crate::compat::attributes::{self, VERSION_ATTRIBUTES};
use crate::compat::exit::{Exit, Problem};
use crate::compat::xml::add;
use rhapsody_cib::{Cib, Document, Element};

pub fn apply(cib: &mut Cib, input: &Document, args: &Args) -> Result<(), Problem> {
    match find_counterpart(cib, input, scope(args)) {
        Some(element) => edit_existing(cib, element, input, args),
        // Deleting a missing element succeeds.
        None if args.has("delete") => Ok(()),
        None => add_missing(cib, input, args),
    }
}

/// Finds the element of the CIB that has the name and the id of the input's root element.
fn find_counterpart(cib: &Cib, input: &Document, scope: Option<&str>) -> Option<Element> {
    let name = input.name(input.root());
    if name == "cib" {
        return Some(cib.root());
    }
    if is_section(name) {
        return find_section(cib, name);
    }
    // An element without an id, such as `tickets`, occurs only once.
    let id = input.attr(input.root(), "id");
    let search = |section: Element| {
        cib.descendants(section).find(|element| cib.name(*element) == name && cib.attr(*element, "id") == id)
    };
    match scope {
        Some(scope) if is_section(scope) => search(find_section(cib, scope)?),
        Some(_) => search(cib.configuration()?),
        None => search(cib.configuration()?).or_else(|| search(cib.status()?)),
    }
}

fn edit_existing(cib: &mut Cib, element: Element, input: &Document, args: &Args) -> Result<(), Problem> {
    if args.has("delete") {
        // Removing the root would empty the whole CIB, without the `--force` that `--erase` needs.
        if element == cib.root() {
            return Err(Problem::usage("<cib> cannot be deleted; --erase --force empties the configuration"));
        }
        // The element is deleted only if it has all attributes of the input.
        if input.attrs(input.root()).all(|(name, value)| cib.attr(element, name) == Some(value)) {
            cib.remove(element);
        }
        Ok(())
    } else if args.has("replace") {
        replace(cib, element, input)
    } else if args.has("modify") {
        merge(cib, element, input, input.root(), args.has("score"));
        Ok(())
    } else {
        Err(report_failed_create(input, Exit::Exists, "File exists"))
    }
}

fn add_missing(cib: &mut Cib, input: &Document, args: &Args) -> Result<(), Problem> {
    if args.has("replace") {
        return Err(not_found());
    }
    let parent = if is_section(input.name(input.root())) {
        cib.configuration_mut()
    } else if args.has("modify") && !args.has("allow-create") {
        return Err(not_found());
    } else {
        section_for_new_element(cib, input, scope(args))?
    };
    cib.copy_from(parent, LAST_CHILD, input, input.root());
    Ok(())
}

fn section_for_new_element(cib: &mut Cib, input: &Document, scope: Option<&str>) -> Result<Element, Problem> {
    match scope {
        None => Err(Problem::new(Exit::Config, "a new element needs a section: --scope SECTION")),
        Some("status") => Ok(cib.status_mut()),
        // As in Pacemaker, an element cannot be created in a missing configuration section.
        Some(name) if is_section(name) => find_section(cib, name)
            .ok_or_else(|| report_failed_create(input, Exit::Software, "Invalid argument")),
        Some(_) => Err(not_found()),
    }
}

fn replace(cib: &mut Cib, element: Element, input: &Document) -> Result<(), Problem> {
    if element == cib.root() {
        return replace_whole_cib(cib, input);
    }
    let parent = cib.parent(element).ok_or_else(not_found)?;
    let position = cib.position(element);
    cib.remove(element);
    cib.copy_from(parent, position, input, input.root());
    Ok(())
}

/// Fails if the input has an older version than the CIB.
fn replace_whole_cib(cib: &mut Cib, input: &Document) -> Result<(), Problem> {
    let new = Cib::try_from(input.clone()).map_err(|error| call_failed(Exit::Config, &error.to_string()))?;
    if new.version() < cib.version() {
        return Err(call_failed(Exit::Old, "Update was older than existing configuration"));
    }
    *cib = new;
    Ok(())
}

/// Sets the attributes of `source` on `target`, merges the children that have the same name and id, and adds the
/// others. With `allows_increments`, which is `--score`, values such as `x++` are increments.
fn merge(cib: &mut Cib, target: Element, input: &Document, source: Element, allows_increments: bool) {
    for (name, value) in input.attrs(source) {
        // A version is a number, so `epoch++` cannot be meant literally.
        let is_version = target == cib.root() && VERSION_ATTRIBUTES.contains(&name);
        let sum = match cib.attr(target, name) {
            Some(old) if allows_increments || is_version => attributes::incremented(old, name, value),
            _ => None,
        };
        cib.set_attr(target, name, sum.as_deref().unwrap_or(value));
    }
    for child in input.children(source) {
        let id = input.attr(child, "id");
        let existing =
            cib.children_named(target, input.name(child)).find(|other| cib.attr(*other, "id") == id);
        if let Some(existing) = existing {
            merge(cib, existing, input, child, allows_increments);
        } else {
            cib.copy_from(target, LAST_CHILD, input, child);
        }
    }
}

/// Prints the `<failed>` document for an element that could not be created, and returns the error.
fn report_failed_create(input: &Document, exit: Exit, reason: &str) -> Problem {
    let element = input.root();
    let details = [
        ("id", input.attr(element, "id").unwrap_or_default()),
        ("object-type", input.name(element)),
        ("operation", "cib_create"),
        ("reason", reason),
    ];
    let mut report = Document::new("failed");
    let root = report.root();
    let update = add(&mut report, root, "failed_update", &details);
    report.copy_from(update, LAST_CHILD, input, element);
    say!("{}", report.write(root).trim_end());
    call_failed(exit, reason)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::compat::cibadmin::OPTIONS;

    #[test]
    fn the_root_element_cannot_be_deleted() {
        let mut cib = Cib::empty();
        let args = Args::parse(OPTIONS, &["--delete".to_owned()]).unwrap();
        let problem = apply(&mut cib, &Document::new("cib"), &args).unwrap_err();
        assert_eq!(problem.exit, Exit::Usage);
        assert!(cib.configuration().is_some());
    }
}
