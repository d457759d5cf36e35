//! A function for each message, which returns its code, its fields and one sentence.
//!
//! The parameters are the fields, and the sentence is made of them, so a fault has the same wording everywhere.
//! Codes and fields are those of pcs where it has them. The caller chooses the severity
//! ([`Report::error`](crate::Report::error), ...) and the node. A new code needs a row in [`crate::code`].
//!
//! The files are topics, like those of `rhapsody explain` (`cli/src/explain`).

mod agents;
mod booth;
mod checks;
mod cib;
mod cluster;
mod commands;
mod constraints;
mod containers;
mod corosync;
mod daemons;
mod engines;
mod files;
mod hosts;
mod http_api;
mod ids;
mod live;
mod nodes;
mod options;
mod resources;
mod rolling;
mod setup;
mod stonith;
mod tags;

pub use agents::*;
pub use booth::*;
pub use checks::*;
pub use cib::*;
pub use cluster::*;
pub use commands::*;
pub use constraints::*;
pub use containers::*;
pub use corosync::*;
pub use daemons::*;
pub use engines::*;
pub use files::*;
pub use hosts::*;
pub use http_api::*;
pub use ids::*;
pub use live::*;
pub use nodes::*;
pub use options::*;
pub use resources::*;
pub use rolling::*;
pub use setup::*;
pub use stonith::*;
pub use tags::*;

use crate::Message;
use crate::code::Code;
use std::fmt::Display;

/// Quotes the names, sorts them, removes duplicates and joins them with commas.
pub fn quoted<S: AsRef<str>>(names: impl IntoIterator<Item = S>) -> String {
    let mut names: Vec<String> = names.into_iter().map(|name| format!("'{}'", name.as_ref())).collect();
    names.sort();
    names.dedup();
    names.join(", ")
}

/// Returns `singular` if `count` is 1, otherwise `plural_form`.
pub fn plural<'a>(count: usize, singular: &'a str, plural_form: &'a str) -> &'a str {
    if count == 1 { singular } else { plural_form }
}

/// Builds a message with the text `prefix` followed by `reason`, and the field `reason`. `prefix` may be empty.
pub(super) fn because(code: Code, prefix: &str, reason: impl Display) -> Message {
    // An `anyhow::Error` prints its causes only in the alternate format.
    let reason = format!("{reason:#}");
    Message::new(code, format!("{prefix}{reason}")).with("reason", reason)
}

/// Quotes the names and joins them in the given order.
pub(super) fn listed(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    names.into_iter().map(|name| format!("'{}'", name.as_ref())).collect::<Vec<_>>().join(", ")
}

/// Converts the names to a list that can be serialized as a field.
pub(super) fn list(names: &[impl AsRef<str>]) -> Vec<&str> {
    names.iter().map(AsRef::as_ref).collect()
}
