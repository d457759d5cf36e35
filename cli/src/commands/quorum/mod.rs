//! `quorum`: the table of the commands for quorum options, votes and the quorum device.

mod config;
mod device;
mod status;
mod update;
mod votes;

use super::{Acts, Need, Noun, Verb};

pub use status::{membership, run as status};

pub const NOUN: Noun = Noun {
    name: "quorum",
    verbs: &[
        Verb::new("", Acts::Cluster, &["--corosync_conf", "--json"], config::run),
        Verb::new("config", Acts::Cluster, &["--corosync_conf", "--json"], config::run),
        Verb::new("status", Acts::Cluster, &["--json"], status).needs(Need::View),
        Verb::new("device status", Acts::Cluster, &["--full", "--json"], device::status).needs(Need::View),
        Verb::new(
            "device add",
            Acts::Cluster,
            &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            device::add,
        ),
        Verb::new(
            "device update",
            Acts::Cluster,
            &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            device::update,
        ),
        Verb::new(
            "device delete|remove",
            Acts::Cluster,
            &["--corosync_conf", "--dry-run", "--skip-offline"],
            device::remove,
        ),
        Verb::new(
            "device heuristics delete|remove",
            Acts::Cluster,
            &["--corosync_conf", "--dry-run", "--skip-offline"],
            device::heuristics_remove,
        ),
        Verb::new("expected-votes", Acts::Node, &[], votes::expected),
        Verb::new("unblock", Acts::Node, &["--force", "--yes"], votes::unblock),
        Verb::new(
            "update",
            Acts::Cluster,
            &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            update::run,
        ),
    ],
};
