//! Changes some fields of a constraint, and keeps the rest of its XML.
//!
//! Only the operations that create a constraint check its values. So a [`draft`] is created with them, and [`apply`]
//! copies the changed fields from there.

use super::constraint::{ConstraintSpec, ConstraintType, read};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;
use serde_json::json;

/// The fields of a spec, with the attributes that store them on a constraint or on its rule.
const ATTRIBUTES: &[(&str, &[&str])] = &[
    ("resource", &["rsc"]),
    ("resource_pattern", &["rsc-pattern"]),
    ("role", &["role", "rsc-role"]),
    ("node", &["node"]),
    ("rule", &["id-ref", "boolean-op"]),
    ("score", &["score"]),
    ("with", &["with-rsc"]),
    ("with_role", &["with-rsc-role"]),
    ("first", &["first"]),
    ("first_action", &["first-action", "then-action"]),
    ("then", &["then"]),
    ("then_action", &["then-action"]),
    ("ticket", &["ticket"]),
];

/// Whether the constraint keeps its form. Otherwise it is replaced as a whole, as is one with several rules, of which a
/// spec shows only the first.
pub(super) fn is_possible(cib: &Cib, constraint: Element, wanted: &ConstraintSpec) -> bool {
    let form = |spec: &ConstraintSpec| (spec.kind, spec.rule.is_some(), spec.sets.is_some());
    form(&read(cib, constraint)) == form(wanted) && cib.children_named(constraint, "rule").count() <= 1
}

/// Returns `wanted` without the unchanged parts that the operations might not take.
pub(super) fn draft(id: &str, current: &ConstraintSpec, wanted: &ConstraintSpec) -> ConstraintSpec {
    let mut draft = wanted.clone();
    if wanted.rule.is_some() && wanted.rule == current.rule {
        draft.rule = Some(format!("defined draft-of-{id}"));
    }
    let has_sets = wanted.sets.is_some();
    draft.options.retain(|name, value| {
        current.options.get(name) != Some(&*value)
            || !(has_sets || name == "id-ref" || name.ends_with("-instance"))
    });
    if has_sets && wanted.score == current.score {
        draft.score = None;
    }
    if has_sets && json!(wanted.sets) == json!(current.sets) {
        draft.sets.iter_mut().flatten().for_each(|set| set.options.clear());
        if wanted.kind == ConstraintType::Location {
            draft.sets = None;
            draft.resource_pattern.get_or_insert_with(|| id.to_owned());
        }
    }
    // In the CIB, `then-action` defaults to `first-action`. For the operation its default is `start`.
    if wanted.then_action.is_none() && current.then_action.is_none() {
        draft.then_action.clone_from(&current.first_action);
    }
    draft
}

/// Gives `constraint` those fields of `draft` that `wanted` changes.
pub(super) fn apply(cib: &mut Cib, constraint: Element, draft: Element, wanted: &ConstraintSpec) {
    let current = read(cib, constraint);
    let (old, asked, drafted) = (json!(current), json!(wanted), json!(read(cib, draft)));
    // A field that was only left out or spelt differently reads the same in the draft.
    let is_changed = |field: &str| old[field] != asked[field] && old[field] != drafted[field];
    let options = current.options.keys().chain(wanted.options.keys()).map(String::as_str);
    let mut names: Vec<&str> = options
        .filter(|name| *name != "id" && current.options.get(*name) != wanted.options.get(*name))
        .collect();
    names.extend(
        ATTRIBUTES.iter().filter(|(field, _)| is_changed(field)).flat_map(|(_, names)| names.iter().copied()),
    );
    // A rule needs one of the two.
    if names.contains(&"score-attribute") {
        names.push("score");
    }
    copy_attributes(cib, draft, constraint, &names);
    if is_changed("sets") {
        replace_children(cib, draft, constraint);
    }
    if let (Some(from), Some(to)) = (cib.child(draft, "rule"), cib.child(constraint, "rule")) {
        if is_changed("rule") {
            replace_children(cib, from, to);
            if cib.has_attr(to, "id-ref") {
                names.extend(["id", "score"]);
            }
        }
        copy_attributes(cib, from, to, &names);
    }
}

fn copy_attributes(cib: &mut Cib, from: Element, to: Element, names: &[&str]) {
    for name in names {
        if let Some(value) = cib.attr(from, name).map(str::to_owned) {
            cib.set_attr(to, name, &value);
        } else {
            cib.remove_attr(to, name);
        }
    }
}

/// Replaces the expressions of a rule, or the sets of a constraint.
fn replace_children(cib: &mut Cib, from: Element, to: Element) {
    let old: Vec<Element> = cib.children(to).filter(|child| cib.name(*child) != "lifetime").collect();
    old.into_iter().for_each(|child| cib.remove(child));
    let new: Vec<Element> = cib.children(from).collect();
    new.into_iter().for_each(|child| cib.move_to(child, to, usize::MAX));
}
