//! `config`: the table of the commands that show, export, back up and restore the whole configuration.

mod backup;
mod checkpoint;
mod cluster_file;
pub mod export;
mod keepalived;
pub mod omissions;
mod restore;
mod show;
pub mod tarball;

use super::{Acts, Noun, Verb};

const SHOW: &[&str] = &["-f", "--corosync_conf", "--output-format", "--show-secrets"];

pub const NOUN: Noun = Noun {
    name: "config",
    verbs: &[
        Verb { words: "", acts: Acts::Cluster, options: SHOW, run: export::run },
        Verb { words: "show", acts: Acts::Cluster, options: SHOW, run: export::run },
        Verb {
            words: "export",
            acts: Acts::Cluster,
            options: &["-f", "--show-secrets"],
            run: cluster_file::run,
        },
        Verb { words: "import-keepalived", acts: Acts::Own, options: &["--force"], run: keepalived::run },
        Verb {
            words: "backup",
            acts: Acts::Cluster,
            options: &["--force", "--skip-offline"],
            run: backup::run,
        },
        Verb {
            words: "restore",
            acts: Acts::Depends(|options, _| if options.has("--local") { Acts::Node } else { Acts::Cluster }),
            options: &["--local", "--force", "--data-restored"],
            run: restore::run,
        },
        Verb { words: "checkpoint", acts: Acts::Node, options: &["--full", "--json"], run: checkpoint::list },
        Verb {
            words: "checkpoint list",
            acts: Acts::Node,
            options: &["--full", "--json"],
            run: checkpoint::list,
        },
        Verb { words: "checkpoint view", acts: Acts::Node, options: &["--json"], run: checkpoint::view },
        Verb {
            words: "checkpoint diff",
            acts: Acts::Node,
            options: &["-f", "--json"],
            run: checkpoint::diff,
        },
        Verb {
            words: "checkpoint restore",
            acts: Acts::Node,
            options: &["-f", "--dry-run", "--data-restored"],
            run: checkpoint::restore,
        },
    ],
};
