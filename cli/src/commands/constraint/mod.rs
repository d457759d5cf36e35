//! `constraint`: the table of the commands for location, order, colocation and ticket constraints.

mod colocation;
mod config;
mod location;
mod order;
mod reference;
mod remove;
mod rule;
mod set;
mod ticket;

pub use rule::warn_if_unquoted;

use super::{Acts, Noun, Verb};

const CONFIG: &[&str] = &["-f", "--all", "--full", "--output-format"];
/// For `location` and `order`, which list constraints without arguments and create one with them.
const CONFIG_OR_CHANGE: &[&str] = &["-f", "--all", "--dry-run", "--force", "--full", "--output-format"];
const CHANGE: &[&str] = &["-f", "--dry-run", "--force"];

pub const NOUN: Noun = Noun {
    name: "constraint",
    verbs: &[
        Verb { words: "", acts: Acts::Cluster, options: CONFIG, run: config::all },
        Verb { words: "config", acts: Acts::Cluster, options: CONFIG, run: config::all },
        Verb { words: "list", acts: Acts::Cluster, options: CONFIG, run: config::all },
        Verb { words: "location", acts: Acts::Cluster, options: CONFIG_OR_CHANGE, run: location::run },
        Verb { words: "location add", acts: Acts::Cluster, options: CHANGE, run: location::add },
        Verb { words: "location config", acts: Acts::Cluster, options: CONFIG, run: config::location },
        Verb { words: "location remove|delete", acts: Acts::Cluster, options: CHANGE, run: remove::location },
        Verb { words: "order", acts: Acts::Cluster, options: CONFIG_OR_CHANGE, run: order::run },
        Verb { words: "order config", acts: Acts::Cluster, options: CONFIG, run: config::order },
        Verb { words: "order remove|delete", acts: Acts::Cluster, options: CHANGE, run: remove::order },
        Verb { words: "colocation add", acts: Acts::Cluster, options: CHANGE, run: colocation::add },
        Verb { words: "colocation config", acts: Acts::Cluster, options: CONFIG, run: config::colocation },
        Verb {
            words: "colocation remove|delete",
            acts: Acts::Cluster,
            options: CHANGE,
            run: colocation::remove,
        },
        Verb { words: "ticket config", acts: Acts::Cluster, options: CONFIG, run: config::ticket },
        Verb { words: "remove|delete", acts: Acts::Cluster, options: CHANGE, run: remove::by_id },
        Verb { words: "order set", acts: Acts::Cluster, options: CHANGE, run: set::order },
        Verb { words: "colocation", acts: Acts::Cluster, options: CONFIG, run: config::colocation },
        Verb { words: "colocation set", acts: Acts::Cluster, options: CHANGE, run: set::colocation },
        Verb { words: "ticket", acts: Acts::Cluster, options: CONFIG, run: config::ticket },
        Verb { words: "ticket add", acts: Acts::Cluster, options: CHANGE, run: ticket::add },
        Verb { words: "ticket set", acts: Acts::Cluster, options: CHANGE, run: set::ticket },
        Verb { words: "ticket remove|delete", acts: Acts::Cluster, options: CHANGE, run: ticket::remove },
        Verb { words: "ref", acts: Acts::Cluster, options: &["-f", "--json"], run: reference::run },
    ],
};

fn warn_of_bare_score() {
    deprecated!("A score without its name is deprecated; write score=<value>");
}
