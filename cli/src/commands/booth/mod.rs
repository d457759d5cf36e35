//! `booth`: the table of the commands that manage booth, which grants tickets among the clusters of several sites.

mod destroy;
mod file;
mod nodes;
mod resource;
mod service;
mod tickets;

use super::{Noun, Verb};

pub use service::status;

/// The options of commands that can work on given files instead of those in /etc/booth.
const FILES: &[&str] = &["--booth-conf", "--booth-key", "--dry-run", "--name", "--force"];

pub const NOUN: Noun = Noun {
    name: "booth",
    verbs: &[
        Verb { words: "setup", options: FILES, run: file::setup },
        Verb { words: "config", options: &["--name"], run: file::show },
        Verb { words: "ticket add", options: FILES, run: file::ticket_add },
        Verb { words: "ticket delete|remove", options: FILES, run: file::ticket_remove },
        Verb { words: "enable-authfile", options: FILES, run: file::enable_authfile },
        Verb { words: "clean-enable-authfile", options: FILES, run: file::clean_enable_authfile },
        Verb { words: "create", options: &["-f", "--dry-run", "--name", "--force"], run: resource::create },
        Verb {
            words: "delete|remove",
            options: &["-f", "--dry-run", "--name", "--force", "--no-stop"],
            run: resource::remove,
        },
        Verb { words: "restart", options: &["--name"], run: resource::restart },
        Verb { words: "pull", options: &["--name"], run: nodes::pull },
        Verb { words: "sync", options: &["--name", "--skip-offline"], run: nodes::sync },
        Verb { words: "destroy", options: &["--name", "--force"], run: destroy::run },
        Verb { words: "status", options: &["--name"], run: service::status },
        Verb { words: "ticket grant", options: &["--name"], run: service::grant },
        Verb { words: "ticket revoke", options: &["--name"], run: service::revoke },
        Verb { words: "ticket standby", options: &[], run: tickets::standby },
        Verb { words: "ticket unstandby", options: &[], run: tickets::unstandby },
        Verb { words: "ticket cleanup", options: &["--name"], run: tickets::cleanup },
        Verb {
            words: "enable",
            options: &["--name"],
            run: |context, words| service::switch(context, words, "enable"),
        },
        Verb {
            words: "disable",
            options: &["--name"],
            run: |context, words| service::switch(context, words, "disable"),
        },
        Verb {
            words: "start",
            options: &["--name"],
            run: |context, words| service::switch(context, words, "start"),
        },
        Verb {
            words: "stop",
            options: &["--name"],
            run: |context, words| service::switch(context, words, "stop"),
        },
    ],
};
