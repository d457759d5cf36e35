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

use super::{Noun, Verb};

const CONFIG: &[&str] = &["-f", "--all", "--full", "--output-format"];
/// For `location` and `order`, which list constraints without arguments and create one with them.
const CONFIG_OR_CHANGE: &[&str] = &["-f", "--all", "--dry-run", "--force", "--full", "--output-format"];
const CHANGE: &[&str] = &["-f", "--dry-run", "--force"];

pub const NOUN: Noun = Noun {
    name: "constraint",
    verbs: &[
        Verb { words: "", options: CONFIG, run: config::all },
        Verb { words: "config", options: CONFIG, run: config::all },
        Verb { words: "list", options: CONFIG, run: config::all },
        Verb { words: "location", options: CONFIG_OR_CHANGE, run: location::run },
        Verb { words: "location add", options: CHANGE, run: location::add },
        Verb { words: "location config", options: CONFIG, run: config::location },
        Verb { words: "location remove|delete", options: CHANGE, run: remove::location },
        Verb { words: "order", options: CONFIG_OR_CHANGE, run: order::run },
        Verb { words: "order config", options: CONFIG, run: config::order },
        Verb { words: "order remove|delete", options: CHANGE, run: remove::order },
        Verb { words: "colocation add", options: CHANGE, run: colocation::add },
        Verb { words: "colocation config", options: CONFIG, run: config::colocation },
        Verb { words: "colocation remove|delete", options: CHANGE, run: colocation::remove },
        Verb { words: "ticket config", options: CONFIG, run: config::ticket },
        Verb { words: "remove|delete", options: CHANGE, run: remove::by_id },
        Verb { words: "order set", options: CHANGE, run: set::order },
        Verb { words: "colocation", options: CONFIG, run: config::colocation },
        Verb { words: "colocation set", options: CHANGE, run: set::colocation },
        Verb { words: "ticket", options: CONFIG, run: config::ticket },
        Verb { words: "ticket add", options: CHANGE, run: ticket::add },
        Verb { words: "ticket set", options: CHANGE, run: set::ticket },
        Verb { words: "ticket remove|delete", options: CHANGE, run: ticket::remove },
        Verb { words: "ref", options: &["-f"], run: reference::run },
    ],
};

fn warn_of_bare_score() {
    deprecated!("A score without its name is deprecated; write score=<value>");
}
