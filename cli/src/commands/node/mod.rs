//! `node`: the table of the commands for node attributes, standby, maintenance and draining.

pub mod attribute;
pub mod drain;
mod standby;

pub use attribute::warn_placement;

use super::{Noun, Verb};

const OPTIONS: &[&str] = &["-f", "--all", "--dry-run", "--wait"];
const OPTIONS_WITH_REASON: &[&str] = &["-f", "--all", "--dry-run", "--reason", "--until", "--wait"];

pub const NOUN: Noun = Noun {
    name: "node",
    verbs: &[
        Verb {
            words: "attribute",
            options: &["-f", "--dry-run", "--force", "--name", "--output-format"],
            run: attribute::attribute,
        },
        Verb {
            words: "utilization",
            options: &["-f", "--dry-run", "--name", "--output-format"],
            run: attribute::utilization,
        },
        Verb {
            words: "standby",
            options: OPTIONS_WITH_REASON,
            run: |context, words| standby::run(context, words, "standby", true),
        },
        Verb {
            words: "unstandby",
            options: OPTIONS,
            run: |context, words| standby::run(context, words, "standby", false),
        },
        Verb {
            words: "maintenance",
            options: OPTIONS_WITH_REASON,
            run: |context, words| standby::run(context, words, "maintenance", true),
        },
        Verb {
            words: "unmaintenance",
            options: OPTIONS,
            run: |context, words| standby::run(context, words, "maintenance", false),
        },
        Verb { words: "drain", options: &["--dry-run", "--force", "--reason", "--wait"], run: drain::drain },
        Verb { words: "return", options: &["--force", "--wait"], run: drain::bring_back },
    ],
};
