//! An instance of a clone goes by one name from its start to its stop.
//!
//! A plan calls the instances of an anonymous clone by the clone's own name (`cx`). Where it was unique when
//! they were started, or had several of them on a node, they have a number (`cx:2`): an agent that keeps its
//! state by name finds nothing under another one, and neither does whoever compares parameters.

use super::runner::rename;
use crate::replica::status::Part;
use rhapsody_transition::{Action, ActionKind, Transition};
use std::collections::BTreeSet;

/// Gives actions the names under which their resources were started; `part` tells what is known of the node
/// where an action happens.
pub(super) fn as_started<'a>(transition: &mut Transition, part: impl Fn(&Action) -> Option<&'a Part>) {
    let place = |action: &Action| Some((action.resource.as_ref()?.id.clone(), action.node.clone()?));
    let begun_anew: BTreeSet<_> =
        transition.actions.iter().filter(|action| action.task == "start").filter_map(place).collect();
    for action in transition.actions.iter_mut().filter(|action| action.kind == ActionKind::Resource) {
        // What follows a start is about the new instance.
        let is_of_the_old = matches!(action.task.as_str(), "stop" | "demote")
            || place(action).is_some_and(|place| !begun_anew.contains(&place));
        let Some(resource) = action.resource.as_ref().filter(|r| is_of_the_old && r.long_id.is_some()) else {
            continue;
        };
        let id = &resource.id;
        let Some(name) = part(action).and_then(|part| started_as(part, id)).cloned() else { continue };
        rename(action, &name);
    }
}

/// The only numbered instance that is active while none is under the name itself.
fn started_as<'a>(part: &'a Part, id: &str) -> Option<&'a String> {
    let is_active = |name: &str| part.resources.get(name).is_some_and(|history| history.shows_active());
    let is_instance =
        |name: &&String| name.rsplit_once(':').is_some_and(|(base, _)| base == id) && is_active(name);
    let mut instances = part.resources.keys().filter(is_instance);
    let only = instances.next().filter(|_| instances.next().is_none());
    only.filter(|_| !is_active(id))
}
