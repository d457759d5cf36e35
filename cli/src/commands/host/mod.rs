//! `host`: the table of the commands that manage authentication to other hosts.

mod address;
pub mod auth;
mod deauth;

use super::{Noun, Verb};

pub const NOUN: Noun = Noun {
    name: "host",
    verbs: &[
        Verb { words: "auth", options: &["-u", "-p", "--token", "--force"], run: auth::run },
        Verb { words: "deauth", options: &[], run: deauth::run },
    ],
};
