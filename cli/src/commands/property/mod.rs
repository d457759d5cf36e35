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
        Verb::new("", Acts::Cluster, CONFIG, config::run),
        Verb::new("config", Acts::Cluster, CONFIG, config::run),
        Verb::new("list", Acts::Cluster, CONFIG, config::run),
        Verb::new("set", Acts::Cluster, &["-f", "--force", "--dry-run"], set::set).says("Updated {names}"),
        Verb::new("unset", Acts::Cluster, &["-f", "--force", "--dry-run"], set::unset).says("Unset {ids}"),
        Verb::new("defaults", Acts::Cluster, &["--full", "--json"], describe::defaults),
        Verb::new("describe", Acts::Cluster, &["--full", "--output-format"], describe::run),
        Verb::new("get_cluster_properties_definition", Acts::Cluster, &["--json"], definition::run),
    ],
};
