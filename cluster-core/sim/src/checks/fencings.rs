//! Checks that a node which is known to be fenced is not fenced again before it has rejoined.

use super::Checks;
use crate::world::World;
use rhapsody_protocol::{Event, EventData};

impl Checks {
    /// Called for each event on machine `m`.
    pub fn fenced_only_once(world: &mut World, m: usize, event: &Event) {
        let known_fenced = &mut world.checks.known_fenced[m];
        match event.data() {
            EventData::Fenced { node } => _ = known_fenced.insert(node),
            // A node that joins, or was absent unnoticed, may know of a later incarnation.
            EventData::ViewInstalled { members, before, anew, .. } => {
                let before = before.unwrap_or_default();
                if members.iter().any(|member| !before.contains(member))
                    || members == before
                    || anew.is_some_and(|restarted| !restarted.is_empty())
                {
                    known_fenced.clear();
                }
            }
            EventData::FenceStarted { node, action, reason, .. }
                if action != "on"
                    && reason.as_deref() != Some("it was asked for")
                    && known_fenced.contains(&node) =>
            {
                Self::fail(world, format!("n{} knows that {node} is fenced: {}", m + 1, event.text));
            }
            _ => {}
        }
    }
}
