//! `node`: the table of the commands for node attributes, standby, maintenance and draining.

pub mod attribute;
pub mod drain;
mod standby;

pub use attribute::warn_placement;

use super::{Acts, Noun, Verb};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests::{self as requests, Nothing};
use standby::Mode;

const LEAVE_MODE: &[&str] = &["-f", "--all", "--dry-run", "--wait"];
const ENTER_MODE: &[&str] = &["-f", "--all", "--dry-run", "--force", "--reason", "--until", "--wait"];

pub const NOUN: Noun = Noun {
    name: "node",
    verbs: &[
        Verb::new(
            "attribute",
            Acts::Cluster,
            &["-f", "--dry-run", "--force", "--name", "--output-format"],
            attribute::attribute,
        )
        .says("Updated {names} of {0}"),
        Verb::new(
            "utilization",
            Acts::Cluster,
            &["-f", "--dry-run", "--name", "--output-format"],
            attribute::utilization,
        )
        .says("Updated the utilization {names}"),
        Verb::new("standby", Acts::Nodes, ENTER_MODE, |context, words| {
            standby::enter(context, words, Mode::Standby)
        })
        .says("Set standby for {nodes}"),
        Verb::new("unstandby", Acts::Nodes, LEAVE_MODE, |context, words| {
            standby::leave(context, words, Mode::Standby)
        })
        .says("Ended the standby of {nodes}"),
        Verb::new("maintenance", Acts::Nodes, ENTER_MODE, |context, words| {
            standby::enter(context, words, Mode::Maintenance)
        })
        .says("Set maintenance for {nodes}"),
        Verb::new("unmaintenance", Acts::Nodes, LEAVE_MODE, |context, words| {
            standby::leave(context, words, Mode::Maintenance)
        })
        .says("Ended the maintenance of {nodes}"),
        Verb::new(
            "drain",
            Acts::Nodes,
            &[
                "--accept-standby",
                "--accept-unchecked-replicas",
                "--dry-run",
                "--force",
                "--reason",
                "--wait",
                "--watch",
                "--yes",
            ],
            drain::drain,
        ),
        Verb::new(
            "return",
            Acts::Nodes,
            &["--accept-unchecked-replicas", "--force", "--wait"],
            drain::bring_back,
        ),
    ],
};

/// Returns the name of the node that handles the requests.
pub fn local_name(context: &mut Context) -> Result<String, Failure> {
    Ok(context.run(requests::CORE_MEMBERS, &Nothing {})?.local)
}
