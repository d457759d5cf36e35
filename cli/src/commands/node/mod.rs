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
        Verb {
            words: "attribute",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--name", "--output-format"],
            run: attribute::attribute,
        },
        Verb {
            words: "utilization",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--name", "--output-format"],
            run: attribute::utilization,
        },
        Verb {
            words: "standby",
            acts: Acts::Nodes,
            options: ENTER_MODE,
            run: |context, words| standby::enter(context, words, Mode::Standby),
        },
        Verb {
            words: "unstandby",
            acts: Acts::Nodes,
            options: LEAVE_MODE,
            run: |context, words| standby::leave(context, words, Mode::Standby),
        },
        Verb {
            words: "maintenance",
            acts: Acts::Nodes,
            options: ENTER_MODE,
            run: |context, words| standby::enter(context, words, Mode::Maintenance),
        },
        Verb {
            words: "unmaintenance",
            acts: Acts::Nodes,
            options: LEAVE_MODE,
            run: |context, words| standby::leave(context, words, Mode::Maintenance),
        },
        Verb {
            words: "drain",
            acts: Acts::Nodes,
            options: &[
                "--accept-standby",
                "--accept-unchecked-replicas",
                "--dry-run",
                "--force",
                "--reason",
                "--wait",
                "--watch",
                "--yes",
            ],
            run: drain::drain,
        },
        Verb {
            words: "return",
            acts: Acts::Nodes,
            options: &["--accept-unchecked-replicas", "--force", "--wait"],
            run: drain::bring_back,
        },
    ],
};

/// Returns the name of the node that handles the requests.
pub fn local_name(context: &mut Context) -> Result<String, Failure> {
    Ok(context.run(requests::CORE_MEMBERS, &Nothing {})?.local)
}
