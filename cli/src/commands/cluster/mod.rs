//! `cluster`: the table of the commands that create, start, stop, check and remove clusters, or act on the whole CIB.

mod auth;
mod check;
mod cib;
mod config;
mod config_output;
mod config_text;
mod copy;
mod corosync;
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
mod setup;
mod sync;
mod uidgid;
mod verify;

use super::{Noun, Verb, pcsd, status};

pub use check::regressions;
pub use cib::cib_text;
pub use verify::{Problem, problems, upgrade_warnings, warn_of_misread};

/// The options of a command that changes corosync.conf.
const CONF_CHANGE: &[&str] = &["--corosync_conf", "--dry-run", "--skip-offline"];
const FORCEABLE_CONF_CHANGE: &[&str] = &["--corosync_conf", "--dry-run", "--force", "--skip-offline"];

pub const NOUN: Noun = Noun {
    name: "cluster",
    verbs: &[
        Verb { words: "setup", options: setup::OPTIONS, run: setup::run },
        Verb { words: "init", options: &["--engine"], run: join::init },
        Verb { words: "join", options: &["--force"], run: join::join },
        Verb {
            words: "join-token create",
            options: &["--no-watchdog-validation", "--output-format", "--skip-offline"],
            run: join::create_token,
        },
        Verb { words: "join-token list", options: &["--output-format"], run: join::list_tokens },
        Verb { words: "join-token revoke", options: &[], run: join::revoke_token },
        Verb { words: "start", options: &["--all", "--wait"], run: lifecycle::start },
        Verb {
            words: "stop",
            options: &["--all", "--corosync", "--dry-run", "--force", "--pacemaker", "--wait"],
            run: lifecycle::stop,
        },
        Verb { words: "enable", options: &["--all"], run: lifecycle::enable },
        Verb { words: "disable", options: &["--all"], run: lifecycle::disable },
        Verb { words: "destroy", options: &["--all", "--force", "--yes"], run: destroy::run },
        Verb { words: "engine", options: &[], run: engine::show },
        Verb { words: "engine switch", options: &["--dry-run", "--force"], run: engine::switch },
        Verb { words: "auth", options: &["-u", "-p", "--force"], run: auth::run },
        Verb { words: "cib", options: &["-f", "--config"], run: cib::show },
        Verb {
            words: "cib-push",
            options: &["-f", "--config", "--dry-run", "--wait", "--force"],
            run: cib::push,
        },
        Verb { words: "edit", options: &["-f", "--config", "--dry-run", "--wait"], run: edit::run },
        Verb { words: "report", options: &["--force", "--from", "--overwrite", "--to"], run: report::run },
        Verb { words: "config", options: &["--output-format", "--corosync_conf"], run: config::show },
        Verb { words: "config show", options: &["--output-format", "--corosync_conf"], run: config::show },
        Verb { words: "config update", options: CONF_CHANGE, run: config::update },
        Verb { words: "config get", options: &["--corosync_conf"], run: config_text::get },
        Verb { words: "config set", options: CONF_CHANGE, run: config_text::set },
        Verb { words: "config edit", options: CONF_CHANGE, run: config_text::edit },
        Verb { words: "config write", options: &[], run: config::write },
        Verb { words: "config uuid generate", options: FORCEABLE_CONF_CHANGE, run: config::uuid_generate },
        Verb { words: "link add", options: FORCEABLE_CONF_CHANGE, run: link::add },
        Verb { words: "link delete|remove", options: CONF_CHANGE, run: link::remove },
        Verb { words: "link update", options: FORCEABLE_CONF_CHANGE, run: link::update },
        Verb {
            words: "node add-remote",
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
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--no-stop", "--skip-offline"],
            run: remote::remove_remote,
        },
        Verb {
            words: "node add-guest",
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: remote::add_guest,
        },
        Verb {
            words: "node delete-guest|remove-guest",
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: remote::remove_guest,
        },
        Verb {
            words: "node add",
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
            options: &["--dry-run", "--force", "--skip-offline"],
            run: node::remove,
        },
        Verb { words: "node clear", options: &["--force"], run: node::clear },
        Verb {
            words: "node rename-corosync",
            options: &["--dry-run", "--force", "--skip-offline"],
            run: rename::node_in_corosync,
        },
        Verb { words: "rename", options: &["--dry-run", "--force", "--skip-offline"], run: rename::cluster },
        Verb { words: "sync", options: &["--force", "--skip-offline"], run: sync::run },
        Verb { words: "sync corosync", options: &["--force", "--skip-offline"], run: sync::run },
        Verb { words: "reload corosync", options: &[], run: sync::reload },
        Verb { words: "authkey corosync", options: &["--force", "--skip-offline"], run: sync::authkey },
        Verb { words: "kill", options: &[], run: lifecycle::kill },
        Verb { words: "node rename-cib", options: &["-f", "--dry-run", "--force"], run: rename::node_in_cib },
        Verb { words: "cib-upgrade", options: &["-f", "--dry-run"], run: cib::upgrade },
        Verb { words: "verify", options: &["-f", "--full"], run: verify::run },
        Verb {
            words: "check",
            options: &[
                "-f",
                "--corosync_conf",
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
            options: &["-f", "--dry-run", "--force"],
            run: check::acknowledge,
        },
        Verb { words: "check unacknowledge", options: &["-f", "--dry-run"], run: check::unacknowledge },
        Verb {
            words: "reboot",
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
        Verb { words: "reboot status", options: &["--output-format"], run: reboot::status },
        Verb { words: "reboot resume", options: &["--run"], run: reboot::resume },
        Verb { words: "reboot cancel", options: &[], run: reboot::cancel },
        Verb {
            words: "rehearse",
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
            options: &["--dry-run", "--exclude", "--force", "--skip-offline", "--to", "--yes"],
            run: copy::undo,
        },
        Verb { words: "uidgid", options: &[], run: uidgid::list },
        Verb { words: "uidgid add", options: &["--dry-run"], run: uidgid::add },
        Verb { words: "uidgid delete|remove", options: &["--dry-run"], run: uidgid::remove },
        Verb { words: "corosync", options: &[], run: corosync::run },
        Verb { words: "status", options: &["-f"], run: status::cluster },
        Verb { words: "pcsd-status", options: &[], run: pcsd::status },
    ],
};
