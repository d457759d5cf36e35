//! `config`: the table of the commands that show, export, back up and restore the whole configuration.

mod backup;
mod checkpoint;
mod cluster_file;
pub mod export;
mod keepalived;
mod restore;
mod show;
pub mod tarball;

use super::{Noun, Verb};

const SHOW: &[&str] = &["-f", "--corosync_conf", "--output-format", "--show-secrets"];

pub const NOUN: Noun = Noun {
    name: "config",
    verbs: &[
        Verb { words: "", options: SHOW, run: export::run },
        Verb { words: "show", options: SHOW, run: export::run },
        Verb { words: "export", options: &["-f", "--show-secrets"], run: cluster_file::run },
        Verb { words: "import-keepalived", options: &["--force"], run: keepalived::run },
        Verb { words: "backup", options: &["--force"], run: backup::run },
        Verb { words: "restore", options: &["--local"], run: restore::run },
        Verb { words: "checkpoint", options: &["--full"], run: checkpoint::list },
        Verb { words: "checkpoint list", options: &["--full"], run: checkpoint::list },
        Verb { words: "checkpoint view", options: &[], run: checkpoint::view },
        Verb { words: "checkpoint diff", options: &["-f"], run: checkpoint::diff },
        Verb { words: "checkpoint restore", options: &["-f", "--dry-run"], run: checkpoint::restore },
    ],
};
