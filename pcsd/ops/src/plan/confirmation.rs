//! Finds the effects of a plan that its file does not ask for in so many words.
//!
//! A file may have been meant to add one resource, and may be older than an administrator's `resource disable`.

use super::{Form, Wanted};
use rhapsody_cib::{Cib, Element, disabled, ties};
use rhapsody_reports::{Message, messages};
use std::collections::{BTreeSet, HashSet};

/// The flag with which a request confirms these effects, as `--yes` does.
pub const CONFIRMED: &str = "YES";

/// Describes the effects that need a confirmation, if the change from `before` to `after` has any.
pub fn unconfirmed(wanted: &Wanted, before: &Cib, after: &Cib) -> Option<Message> {
    let is_complete = matches!(&wanted.0, Form::Toml(source) if source.is_complete());
    let deleted = if is_complete { Vec::new() } else { deleted(before, after) };
    let started = started(wanted, before, after);
    (!deleted.is_empty() || !started.is_empty())
        .then(|| messages::config_apply_unconfirmed(&deleted, &started))
}

/// A resource that gets another agent keeps its id, and a group or clone that is dissolved keeps its primitives.
fn deleted(before: &Cib, after: &Cib) -> Vec<String> {
    let services = |cib| {
        let bundles = Cib::resources(cib).into_iter().flat_map(|all| cib.children_named(all, "bundle"));
        ids(cib, ties::primitives(cib).chain(bundles))
    };
    services(before).difference(&services(after)).map(|id| (*id).to_owned()).collect()
}

/// The disabled primitives that may run afterwards, although the file has no `target-role` for them.
fn started(wanted: &Wanted, before: &Cib, after: &Cib) -> Vec<String> {
    let stopped = disabled::target_roles(before).into_iter().filter(|role| role.is_stopped);
    let stopped = ids(before, stopped.map(|role| role.primitive));
    if stopped.is_empty() {
        return Vec::new();
    }
    let absent = wanted.absent_sections();
    let is_in_file = |owner| match after.name(owner) {
        "primitive" => true,
        "group" => !absent.contains(&"groups"),
        "clone" | "master" => !absent.contains(&"clones"),
        "bundle" => !absent.contains(&"bundles"),
        // A default says nothing about one resource.
        _ => false,
    };
    let decided =
        disabled::target_roles(after).into_iter().filter(|role| role.is_stopped || is_in_file(role.owner));
    let decided: HashSet<Element> = decided.map(|role| role.primitive).collect();
    let undecided = ids(after, ties::primitives(after).filter(|primitive| !decided.contains(primitive)));
    undecided.intersection(&stopped).map(|id| (*id).to_owned()).collect()
}

fn ids(cib: &Cib, resources: impl Iterator<Item = Element>) -> BTreeSet<&str> {
    resources.filter_map(|resource| cib.attr(resource, "id")).collect()
}
