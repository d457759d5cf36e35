//! `quorum`: the table of the commands for quorum options, votes and the quorum device.

mod config;
mod device;
mod status;
mod update;
mod votes;

use super::{Noun, Verb};

pub use status::{membership, run as status};

pub const NOUN: Noun = Noun {
    name: "quorum",
    verbs: &[
        Verb { words: "", options: &["--corosync_conf"], run: config::run },
        Verb { words: "config", options: &["--corosync_conf"], run: config::run },
        Verb { words: "status", options: &[], run: status },
        Verb { words: "device status", options: &["--full"], run: device::status },
        Verb {
            words: "device add",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: device::add,
        },
        Verb {
            words: "device update",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: device::update,
        },
        Verb {
            words: "device delete|remove",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: device::remove,
        },
        Verb {
            words: "device heuristics delete|remove",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: device::heuristics_remove,
        },
        Verb { words: "expected-votes", options: &[], run: votes::expected },
        Verb { words: "unblock", options: &["--force", "--yes"], run: votes::unblock },
        Verb {
            words: "update",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: update::run,
        },
    ],
};
