//! `cluster`: the table of the commands that create, start, stop, check and remove clusters, or act on the whole CIB.

mod auth;
mod check;
mod cib;
mod config;
mod config_output;
mod config_text;
mod copy;
mod corosync;
mod deprecated;
mod destroy;
mod edit;
mod editor;
mod engine;
mod join;
mod lifecycle;
mod link;
mod node;
mod reboot;
mod rehearse;
mod remote;
mod rename;
mod report;
mod saved;
mod setup;
mod setup_summary;
mod sync;
mod uidgid;
mod verify;

use super::{Acts, Noun, Verb, pcsd, status};

pub use check::regressions;
pub use cib::cib_text;
pub use verify::{Problem, problems, upgrade_warnings, warn_of_misread};

/// The options of a command that changes corosync.conf.
const CONF_CHANGE: &[&str] = &["--corosync_conf", "--dry-run", "--skip-offline"];
const FORCEABLE_CONF_CHANGE: &[&str] = &["--corosync_conf", "--dry-run", "--force", "--skip-offline"];

pub const ENGINE_SWITCH: &str = "engine switch";

pub const NOUN: Noun = Noun {
    name: "cluster",
    verbs: &[
        Verb { words: "setup", acts: Acts::Depends(setup::acts), options: setup::OPTIONS, run: setup::run },
        Verb { words: "init", acts: Acts::Node, options: &["--engine"], run: join::init },
        Verb { words: "join", acts: Acts::Node, options: &["--force"], run: join::join },
        Verb {
            words: "join-token create",
            acts: Acts::Node,
            options: &["--no-watchdog-validation", "--output-format", "--skip-offline"],
            run: join::create_token,
        },
        Verb {
            words: "join-token list",
            acts: Acts::Node,
            options: &["--output-format"],
            run: join::list_tokens,
        },
        Verb { words: "join-token revoke", acts: Acts::Node, options: &[], run: join::revoke_token },
        Verb {
            words: "start",
            acts: Acts::Nodes,
            options: &["--all", "--force", "--wait"],
            run: lifecycle::start,
        },
        Verb {
            words: "stop",
            acts: Acts::Nodes,
            options: &["--all", "--corosync", "--dry-run", "--force", "--pacemaker", "--wait"],
            run: lifecycle::stop,
        },
        Verb { words: "enable", acts: Acts::Nodes, options: &["--all"], run: lifecycle::enable },
        Verb { words: "disable", acts: Acts::Nodes, options: &["--all", "--wait"], run: lifecycle::disable },
        Verb {
            words: "destroy",
            acts: Acts::Depends(|options, _| if options.has("--all") { Acts::Cluster } else { Acts::Node }),
            options: &["--all", "--force", "--yes"],
            run: destroy::run,
        },
        Verb { words: "engine", acts: Acts::Cluster, options: &["--json"], run: engine::show },
        Verb {
            words: ENGINE_SWITCH,
            acts: Acts::Cluster,
            options: &["-f", "--corosync_conf", "--dry-run", "--force"],
            run: engine::switch,
        },
        Verb { words: "auth", acts: Acts::Cluster, options: &["-u", "-p", "--force"], run: auth::run },
        Verb { words: "cib", acts: Acts::Cluster, options: &["-f", "--config"], run: cib::show },
        Verb {
            words: "cib-push",
            acts: Acts::Cluster,
            options: &["-f", "--config", "--dry-run", "--wait", "--force", "--data-restored"],
            run: cib::push,
        },
        Verb {
            words: "edit",
            acts: Acts::Cluster,
            options: &["-f", "--config", "--dry-run", "--wait"],
            run: edit::run,
        },
        Verb {
            words: "report",
            acts: Acts::Cluster,
            options: &["--force", "--from", "--overwrite", "--to"],
            run: report::run,
        },
        Verb {
            words: "config",
            acts: Acts::Cluster,
            options: &["--output-format", "--corosync_conf"],
            run: config::show,
        },
        Verb {
            words: "config show",
            acts: Acts::Cluster,
            options: &["--output-format", "--corosync_conf"],
            run: config::show,
        },
        Verb { words: "config update", acts: Acts::Cluster, options: CONF_CHANGE, run: config::update },
        Verb {
            words: "config get",
            acts: Acts::Cluster,
            options: &["--corosync_conf", "--json"],
            run: config_text::get,
        },
        Verb { words: "config set", acts: Acts::Cluster, options: CONF_CHANGE, run: config_text::set },
        Verb { words: "config edit", acts: Acts::Cluster, options: CONF_CHANGE, run: config_text::edit },
        Verb { words: "config write", acts: Acts::Cluster, options: &[], run: config::write },
        Verb {
            words: "config uuid generate",
            acts: Acts::Cluster,
            options: FORCEABLE_CONF_CHANGE,
            run: config::uuid_generate,
        },
        Verb { words: "link add", acts: Acts::Cluster, options: FORCEABLE_CONF_CHANGE, run: link::add },
        Verb { words: "link delete|remove", acts: Acts::Cluster, options: CONF_CHANGE, run: link::remove },
        Verb { words: "link update", acts: Acts::Cluster, options: FORCEABLE_CONF_CHANGE, run: link::update },
        Verb {
            words: "node add-remote",
            acts: Acts::Cluster,
            options: &[
                "-f",
                "--dry-run",
                "--corosync_conf",
                "--force",
                "--no-default-ops",
                "--wait",
                "--skip-offline",
            ],
            run: remote::add_remote,
        },
        Verb {
            words: "node delete-remote|remove-remote",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--no-stop", "--skip-offline"],
            run: remote::remove_remote,
        },
        Verb {
            words: "node add-guest",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: remote::add_guest,
        },
        Verb {
            words: "node delete-guest|remove-guest",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: remote::remove_guest,
        },
        Verb {
            words: "node add",
            acts: Acts::Cluster,
            options: &[
                "--dry-run",
                "--enable",
                "--force",
                "--no-watchdog-validation",
                "--skip-offline",
                "--start",
                "--wait",
            ],
            run: node::add,
        },
        Verb {
            words: "node delete|remove",
            acts: Acts::Cluster,
            options: &["--dry-run", "--force", "--skip-offline"],
            run: node::remove,
        },
        Verb { words: "node clear", acts: Acts::Cluster, options: &["--force"], run: node::clear },
        Verb {
            words: "node rename-corosync",
            acts: Acts::Cluster,
            options: &["--dry-run", "--force", "--skip-offline"],
            run: rename::node_in_corosync,
        },
        Verb {
            words: "rename",
            acts: Acts::Cluster,
            options: &["--dry-run", "--force", "--skip-offline"],
            run: rename::cluster,
        },
        Verb { words: "sync", acts: Acts::Node, options: &["--force", "--skip-offline"], run: sync::run },
        Verb {
            words: "sync corosync",
            acts: Acts::Node,
            options: &["--force", "--skip-offline"],
            run: sync::run,
        },
        Verb { words: "reload corosync", acts: Acts::Node, options: &[], run: sync::reload },
        Verb {
            words: "authkey corosync",
            acts: Acts::Cluster,
            options: &["--force", "--skip-offline"],
            run: sync::authkey,
        },
        Verb { words: "kill", acts: Acts::Node, options: &[], run: lifecycle::kill },
        Verb {
            words: "node rename-cib",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: rename::node_in_cib,
        },
        Verb { words: "cib-upgrade", acts: Acts::Cluster, options: &["-f", "--dry-run"], run: cib::upgrade },
        Verb { words: "verify", acts: Acts::Cluster, options: &["-f", "--full", "--json"], run: verify::run },
        Verb {
            words: "check",
            acts: Acts::Cluster,
            options: &[
                "-f",
                "--corosync_conf",
                "--engine",
                "--fail",
                "--full",
                "--no-probes",
                "--output-format",
                "--strict",
            ],
            run: check::run,
        },
        Verb {
            words: "check acknowledge",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: check::acknowledge,
        },
        Verb {
            words: "check unacknowledge",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run"],
            run: check::unacknowledge,
        },
        Verb {
            words: "reboot",
            acts: Acts::Cluster,
            options: &[
                "--accept-standby",
                "--accept-unchecked-replicas",
                "--dry-run",
                "--force",
                "--run",
                "--wait",
                "--watch",
                "--yes",
            ],
            run: reboot::start,
        },
        Verb {
            words: "reboot status",
            acts: Acts::Cluster,
            options: &["--output-format"],
            run: reboot::status,
        },
        Verb { words: "reboot resume", acts: Acts::Cluster, options: &["--run"], run: reboot::resume },
        Verb { words: "reboot cancel", acts: Acts::Cluster, options: &[], run: reboot::cancel },
        Verb {
            words: "rehearse",
            acts: Acts::Cluster,
            options: &[
                "--accept-unchecked-replicas",
                "--dry-run",
                "--end",
                "--force",
                "--output-format",
                "--wait",
                "--watch",
                "--yes",
            ],
            run: rehearse::run,
        },
        Verb {
            words: "copy",
            acts: Acts::Depends(|options, _| if options.has("--from") { Acts::Cluster } else { Acts::Node }),
            options: &[
                "--delete",
                "--dry-run",
                "--exclude",
                "--force",
                "--from",
                "--skip-offline",
                "--to",
                "--yes",
            ],
            run: copy::run,
        },
        Verb {
            words: "copy undo",
            acts: Acts::Node,
            options: &["--dry-run", "--exclude", "--force", "--skip-offline", "--to", "--yes"],
            run: copy::undo,
        },
        Verb { words: "uidgid", acts: Acts::Machine, options: &["--json"], run: uidgid::list },
        Verb { words: "uidgid add", acts: Acts::Machine, options: &["--dry-run"], run: uidgid::add },
        Verb {
            words: "uidgid delete|remove",
            acts: Acts::Machine,
            options: &["--dry-run"],
            run: uidgid::remove,
        },
        Verb { words: "corosync", acts: Acts::Cluster, options: &[], run: corosync::run },
        Verb { words: "status", acts: Acts::Cluster, options: &["-f", "--json"], run: status::cluster },
        Verb { words: "pcsd-status", acts: Acts::Cluster, options: &["--json"], run: pcsd::status },
    ],
};
