//! The guard of the constraints with which DRBD's fence handler bars a stale copy.

use crate::resource::tree;
use rhapsody_cib::Cib;
use rhapsody_cib::constraints::Location;
use rhapsody_cib::data_state::{bars, meaning};
use rhapsody_reports::{Message, messages};

/// The warnings about such constraints that `new` removes, adds or points at another node.
pub fn changes(old: &Cib, new: &Cib) -> Vec<Message> {
    let (before, after) = (bars(old), bars(new));
    // The mirror may outlive the clone that the constraint names, and be cloned again.
    let has_resource = |bar: Location| {
        let barred = bar.resource().and_then(|id| tree::find(old, id)).into_iter();
        let mut parts = barred.flat_map(|it| tree::primitives_in(old, it).into_iter().chain([it]));
        parts.any(|part| tree::find(new, &tree::id(old, part)).is_some())
    };
    let removed = before.iter().filter(|(id, bar)| !after.contains_key(*id) && has_resource(**bar));
    let written = after
        .iter()
        .filter(|(id, bar)| before.get(*id).is_none_or(|was| meaning(old, *was) != meaning(new, **bar)));
    let removed = removed.map(|(id, _)| messages::drbd_constraint_removed(id));
    removed.chain(written.map(|(id, _)| messages::drbd_constraint_written(id))).collect()
}
