//! `host`: the table of the commands that manage authentication to other hosts.

pub mod address;
pub mod auth;
mod deauth;
pub mod forward;
mod list;
pub mod login;

use super::{Acts, Noun, Verb};
use crate::client;
use crate::context::Context;

pub const NOUN: Noun = Noun {
    name: "host",
    verbs: &[
        Verb::new("auth", Acts::Own, &["-u", "-p", "--token", "--force"], auth::run),
        Verb::new("deauth", Acts::Own, &[], deauth::run),
        Verb::new("list", Acts::Own, &["--output-format"], list::run),
    ],
};

/// Returns whether the command manages the machine's tokens, which pcsd stores and shares within the cluster. Otherwise
/// it manages the calling user's own known-hosts file.
fn acts_for_machine(context: &Context) -> bool {
    client::is_root() && context.remote.is_none() && client::is_node()
}
