//! `quorum`: the table of the commands for quorum options, votes and the quorum device.

mod config;
mod device;
mod status;
mod update;
mod votes;

use super::{Acts, Noun, Verb};

pub use status::{membership, run as status};

pub const NOUN: Noun = Noun {
    name: "quorum",
    verbs: &[
        Verb { words: "", acts: Acts::Cluster, options: &["--corosync_conf", "--json"], run: config::run },
        Verb {
            words: "config",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--json"],
            run: config::run,
        },
        Verb { words: "status", acts: Acts::Cluster, options: &["--json"], run: status },
        Verb {
            words: "device status",
            acts: Acts::Cluster,
            options: &["--full", "--json"],
            run: device::status,
        },
        Verb {
            words: "device add",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: device::add,
        },
        Verb {
            words: "device update",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: device::update,
        },
        Verb {
            words: "device delete|remove",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: device::remove,
        },
        Verb {
            words: "device heuristics delete|remove",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: device::heuristics_remove,
        },
        Verb { words: "expected-votes", acts: Acts::Node, options: &[], run: votes::expected },
        Verb { words: "unblock", acts: Acts::Node, options: &["--force", "--yes"], run: votes::unblock },
        Verb {
            words: "update",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: update::run,
        },
    ],
};
