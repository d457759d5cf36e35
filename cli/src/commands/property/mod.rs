//! `property`: the table of the commands for cluster properties.

pub mod config;
mod definition;
mod describe;
mod set;

pub use describe::describe_lines;

use super::{Noun, Verb};

const CONFIG: &[&str] = &["-f", "--all", "--defaults", "--full", "--output-format"];

pub const NOUN: Noun = Noun {
    name: "property",
    verbs: &[
        Verb { words: "", options: CONFIG, run: config::run },
        Verb { words: "config", options: CONFIG, run: config::run },
        Verb { words: "list", options: CONFIG, run: config::run },
        Verb { words: "set", options: &["-f", "--force", "--dry-run"], run: set::set },
        Verb { words: "unset", options: &["-f", "--force", "--dry-run"], run: set::unset },
        Verb { words: "defaults", options: &["--full"], run: describe::defaults },
        Verb { words: "describe", options: &["--full", "--output-format"], run: describe::run },
        Verb { words: "get_cluster_properties_definition", options: &[], run: definition::run },
    ],
};
