//! Reports constraints that are valid, but do not have the effect that their wording suggests.

use super::order::Side;
use super::set::Set;
use crate::resource::tree;
use crate::values;
use crate::work::Work;
use rhapsody_api::messages;
use rhapsody_cib::boolean;
use rhapsody_xml::{Document, Element};

fn find_clone(doc: &Document, id: &str) -> Option<Element> {
    tree::find(doc, id).filter(|resource| tree::is_clone(doc, *resource))
}

/// Reports a colocation with the promoted role of a clone that is not promotable. The scheduler would ignore the
/// role, and accept any instance.
pub(super) fn check_colocated_role(work: &mut Work<'_>, id: &str, role: Option<&str>, force: bool) {
    let is_not_promotable = |clone| !tree::is_promotable(&work.cib, clone);
    if role.and_then(values::role) == Some("Promoted")
        && find_clone(&work.cib, id).is_some_and(is_not_promotable)
    {
        work.forceable(force, messages::colocation_with_unpromotable_clone(id));
    }
}

/// Warns that "start A then promote B" does not demote B when A stops.
pub(super) fn check_mandatory_order(work: &mut Work<'_>, first: Side<'_>, then: Side<'_>) {
    let is_promotable = |clone| tree::is_promotable(&work.cib, clone);
    if (first.action, then.action) == ("start", "promote")
        && find_clone(&work.cib, then.resource).is_some_and(is_promotable)
    {
        work.warning(messages::order_does_not_demote(first.resource, then.resource));
    }
}

/// Warns of a clone in a set with `require-all=false`: the next set waits only until the clone begins to start.
pub(super) fn check_ordered_sets(work: &mut Work<'_>, sets: &[Set]) {
    let all_but_last = &sets[..sets.len().saturating_sub(1)];
    let requires_only_one =
        |set: &&Set| set.options.get("require-all").is_some_and(|value| boolean::parse(value) == Some(false));
    let orders_starts = |set: &&Set| set.options.get("action").is_none_or(|action| action == "start");
    for id in all_but_last.iter().filter(requires_only_one).filter(orders_starts).flat_map(|set| &set.ids) {
        if find_clone(&work.cib, id).is_some() {
            work.warning(messages::order_does_not_await_clone(id));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Env;
    use rhapsody_agents_catalog::NoAgents;
    use rhapsody_cib::Cib;

    #[test]
    fn each_spelling_of_require_all_false_warns_of_the_start_of_a_clone() {
        let text = "<cib><configuration><resources><clone id='c'><primitive id='a'/></clone>\
                    <primitive id='b'/></resources></configuration></cib>";
        for (require_all, action, warnings) in [
            ("false", "start", 1),
            ("0", "start", 1),
            ("0", "stop", 0),
            ("true", "start", 0),
            ("1", "start", 0),
        ] {
            let env = Env { agents: &NoAgents, now: 0, live: true, nodes: Vec::new() };
            let mut work = Work::new(Cib::parse(text).unwrap(), &env);
            let mut first = Set { ids: vec!["c".to_owned()], ..Set::default() };
            first.options.insert("require-all".to_owned(), require_all.to_owned());
            first.options.insert("action".to_owned(), action.to_owned());
            let then = Set { ids: vec!["b".to_owned()], ..Set::default() };
            check_ordered_sets(&mut work, &[first, then]);
            assert_eq!(work.into_reports().len(), warnings, "require-all={require_all}");
        }
    }
}
