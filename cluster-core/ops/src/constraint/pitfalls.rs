//! Reports constraints that are valid, but do not have the effect that their wording suggests.

use super::set::Set;
use crate::resource::tree;
use crate::values;
use crate::work::Work;
use rhapsody_api::{Report, messages};
use rhapsody_xml::{Document, Element};

fn clone_named(doc: &Document, id: &str) -> Option<Element> {
    tree::find(doc, id).filter(|resource| tree::is_clone(doc, *resource))
}

/// Reports a colocation with the promoted role of a clone that is not promotable. The scheduler would ignore the
/// role, and accept any instance.
pub(super) fn check_colocated_role(work: &mut Work<'_>, id: &str, role: Option<&str>, force: bool) {
    let is_plain = |clone| !tree::is_promotable(&work.cib, clone);
    if role.and_then(values::role) == Some("Promoted") && clone_named(&work.cib, id).is_some_and(is_plain) {
        work.forceable(force, messages::colocation_with_unpromotable_clone(id));
    }
}

/// Warns that "start A then promote B" does not demote B when A stops. Each side is a resource and its action.
pub(super) fn check_mandatory_order(work: &mut Work<'_>, first: (&str, &str), then: (&str, &str)) {
    let is_promotable = |clone| tree::is_promotable(&work.cib, clone);
    if (first.1, then.1) == ("start", "promote") && clone_named(&work.cib, then.0).is_some_and(is_promotable)
    {
        work.report(Report::warning(messages::order_does_not_demote(first.0, then.0)));
    }
}

pub(super) fn check_ordered_sets(work: &mut Work<'_>, sets: &[Set]) {
    let followed = &sets[..sets.len().saturating_sub(1)];
    let needs_any = |set: &&Set| set.options.get("require-all").is_some_and(|value| value == "false");
    for id in followed.iter().filter(needs_any).flat_map(|set| &set.ids) {
        if clone_named(&work.cib, id).is_some() {
            work.report(Report::warning(messages::order_does_not_await_clone(id)));
        }
    }
}
