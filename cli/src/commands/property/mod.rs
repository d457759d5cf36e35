//! `property`: the table of the commands for cluster properties.

pub mod config;
mod definition;
mod describe;
mod set;

pub use describe::describe_lines;

use super::{Acts, Noun, Verb};

const CONFIG: &[&str] = &["-f", "--all", "--defaults", "--full", "--output-format"];

pub const NOUN: Noun = Noun {
    name: "property",
    verbs: &[
        Verb { words: "", acts: Acts::Cluster, options: CONFIG, run: config::run },
        Verb { words: "config", acts: Acts::Cluster, options: CONFIG, run: config::run },
        Verb { words: "list", acts: Acts::Cluster, options: CONFIG, run: config::run },
        Verb { words: "set", acts: Acts::Cluster, options: &["-f", "--force", "--dry-run"], run: set::set },
        Verb {
            words: "unset",
            acts: Acts::Cluster,
            options: &["-f", "--force", "--dry-run"],
            run: set::unset,
        },
        Verb {
            words: "defaults",
            acts: Acts::Cluster,
            options: &["--full", "--json"],
            run: describe::defaults,
        },
        Verb {
            words: "describe",
            acts: Acts::Cluster,
            options: &["--full", "--output-format"],
            run: describe::run,
        },
        Verb {
            words: "get_cluster_properties_definition",
            acts: Acts::Cluster,
            options: &["--json"],
            run: definition::run,
        },
    ],
};
