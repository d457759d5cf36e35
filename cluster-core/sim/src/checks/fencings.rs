//! Who is known to be fenced is not fenced again before it has been back.

use super::Checks;
use crate::world::World;
use rhapsody_protocol::Event;

impl Checks {
    /// Of each event on machine `m`.
    pub fn fences_once(world: &mut World, m: usize, event: &Event) {
        let (fields, known) = (&event.fields, &mut world.checks.known_fenced[m]);
        let node = fields["node"].as_str().unwrap_or_default();
        let is_new = |member| fields["before"].as_array().is_none_or(|before| !before.contains(member));
        let is_planned = fields["action"] != "on" && fields["reason"] != "it was asked for";
        match &*event.code {
            "fenced" => _ = known.insert(node.to_owned()),
            // Who joins, or was away unnoticed, may know of a later incarnation.
            "view_installed" => {
                let mut members = fields["members"].as_array().into_iter().flatten();
                if members.any(is_new)
                    || fields["members"] == fields["before"]
                    || fields["anew"].get(0).is_some()
                {
                    known.clear();
                }
            }
            "fence" if fields["phase"] == "start" && is_planned && known.contains(node) => {
                Self::fail(world, format!("n{} knows that {node} is fenced: {}", m + 1, event.text));
            }
            _ => {}
        }
    }
}
