//! `status`: the table of the commands that show the state of the cluster.

mod failover;
mod follow;
mod from_files;
mod full;
mod links;
pub mod model;
mod query;
mod sections;
mod settle;

use super::{Noun, Verb, booth, pcsd, qdevice, quorum};

pub use model::{cib, get as model, now};
pub use sections::cluster;

/// The options of the command that prints the full status.
const FULL_OPTIONS: &[&str] =
    &["-f", "--corosync_conf", "--follow", "--full", "--hide-inactive", "--output-format"];

pub const NOUN: Noun = Noun {
    name: "status",
    verbs: &[
        Verb { words: "", options: FULL_OPTIONS, run: full::run },
        Verb { words: "status", options: FULL_OPTIONS, run: full::run },
        Verb {
            words: "resources",
            options: &["-f", "--hide-inactive"],
            run: super::resource::status::resources,
        },
        Verb { words: "nodes", options: &["-f", "--corosync_conf"], run: sections::nodes },
        Verb { words: "cluster", options: &["-f"], run: sections::cluster },
        Verb { words: "corosync", options: &[], run: quorum::membership },
        Verb { words: "links", options: &[], run: links::run },
        Verb { words: "failover", options: &["--output-format"], run: failover::run },
        Verb { words: "query", options: &["-f", "--quiet"], run: query::run },
        Verb { words: "wait", options: &[], run: settle::run },
        Verb { words: "booth", options: &["--name"], run: booth::status },
        Verb { words: "quorum", options: &[], run: quorum::status },
        Verb { words: "qdevice", options: &["--full"], run: qdevice::status },
        Verb { words: "pcsd", options: &[], run: pcsd::status },
        Verb { words: "xml", options: &["-f"], run: full::xml },
    ],
};
