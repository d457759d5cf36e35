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
        Verb::new("", Acts::Cluster, CONFIG, config::all),
        Verb::new("config", Acts::Cluster, CONFIG, config::all),
        Verb::new("list", Acts::Cluster, CONFIG, config::all),
        Verb::new("location", Acts::Cluster, CONFIG_OR_CHANGE, location::run)
            .says("Added a location constraint"),
        Verb::new("location add", Acts::Cluster, CHANGE, location::add).says("Added a location constraint"),
        Verb::new("location config", Acts::Cluster, CONFIG, config::location),
        Verb::new("location remove|delete", Acts::Cluster, CHANGE, remove::location).says("Deleted {ids}"),
        Verb::new("order", Acts::Cluster, CONFIG_OR_CHANGE, order::run).says("Added the order '{words}'"),
        Verb::new("order config", Acts::Cluster, CONFIG, config::order),
        Verb::new("order remove|delete", Acts::Cluster, CHANGE, remove::order)
            .says("Removed {ids} from the orders"),
        Verb::new("colocation add", Acts::Cluster, CHANGE, colocation::add)
            .says("Added the colocation '{words}'"),
        Verb::new("colocation config", Acts::Cluster, CONFIG, config::colocation),
        Verb::new("colocation remove|delete", Acts::Cluster, CHANGE, colocation::remove)
            .says("Removed the colocation of {ids}"),
        Verb::new("ticket config", Acts::Cluster, CONFIG, config::ticket),
        Verb::new("remove|delete", Acts::Cluster, CHANGE, remove::by_id).says("Deleted {ids}"),
        Verb::new("order set", Acts::Cluster, CHANGE, set::order).says("Added the order '{words}'"),
        Verb::new("colocation", Acts::Cluster, CONFIG, config::colocation)
            .says("Added the colocation '{words}'"),
        Verb::new("colocation set", Acts::Cluster, CHANGE, set::colocation)
            .says("Added the colocation '{words}'"),
        Verb::new("ticket", Acts::Cluster, CONFIG, config::ticket),
        Verb::new("ticket add", Acts::Cluster, CHANGE, ticket::add).says("Added a ticket constraint"),
        Verb::new("ticket set", Acts::Cluster, CHANGE, set::ticket).says("Added a ticket constraint"),
        Verb::new("ticket remove|delete", Acts::Cluster, CHANGE, ticket::remove),
        Verb::new("ref", Acts::Cluster, &["-f", "--json"], reference::run),
    ],
};

fn warn_of_bare_score() {
    deprecated!("A score without its name is deprecated; write score=<value>");
}
