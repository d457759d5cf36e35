//! `cluster`: the table of the commands that create, start, stop, check and remove clusters, or act on the whole CIB.

mod auth;
mod check;
mod cib;
mod config;
mod config_text;
mod corosync;
mod destroy;
mod edit;
mod engine;
mod everywhere;
mod link;
mod node;
mod nodes;
mod reboot;
mod rehearse;
mod report;
mod setup;
mod uidgid;
mod verify;

use super::{Noun, Verb, pcsd, status};

pub use check::regressions;
pub use cib::whole_text as cib_text;
pub use verify::{problems, upgrade_warnings, warn_of_misread};

pub const NOUN: Noun = Noun {
    name: "cluster",
    verbs: &[
        Verb { words: "setup", options: setup::OPTIONS, run: setup::run },
        Verb { words: "start", options: &["--all", "--wait"], run: nodes::start },
        Verb {
            words: "stop",
            options: &["--all", "--corosync", "--dry-run", "--force", "--pacemaker", "--wait"],
            run: nodes::stop,
        },
        Verb { words: "enable", options: &["--all"], run: nodes::enable },
        Verb { words: "disable", options: &["--all"], run: nodes::disable },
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
        Verb {
            words: "config update",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: config::update,
        },
        Verb { words: "config get", options: &["--corosync_conf"], run: config_text::get },
        Verb {
            words: "config set",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: config_text::set,
        },
        Verb {
            words: "config edit",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: config_text::edit,
        },
        Verb { words: "config write", options: &[], run: config::write },
        Verb {
            words: "config uuid generate",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: config::uuid_generate,
        },
        Verb {
            words: "link add",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: link::add,
        },
        Verb {
            words: "link delete|remove",
            options: &["--corosync_conf", "--dry-run", "--skip-offline"],
            run: link::remove,
        },
        Verb {
            words: "link update",
            options: &["--corosync_conf", "--dry-run", "--force", "--skip-offline"],
            run: link::update,
        },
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
            run: node::add_remote,
        },
        Verb {
            words: "node delete-remote|remove-remote",
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--no-stop", "--skip-offline"],
            run: node::remove_remote,
        },
        Verb {
            words: "node add-guest",
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: node::add_guest,
        },
        Verb {
            words: "node delete-guest|remove-guest",
            options: &["-f", "--dry-run", "--corosync_conf", "--force", "--wait", "--skip-offline"],
            run: node::remove_guest,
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
            run: everywhere::rename_node,
        },
        Verb {
            words: "rename",
            options: &["--dry-run", "--force", "--skip-offline"],
            run: everywhere::rename,
        },
        Verb { words: "sync", options: &["--skip-offline"], run: everywhere::sync },
        Verb { words: "sync corosync", options: &["--skip-offline"], run: everywhere::sync },
        Verb { words: "reload corosync", options: &[], run: everywhere::reload },
        Verb { words: "authkey corosync", options: &["--force", "--skip-offline"], run: everywhere::authkey },
        Verb { words: "kill", options: &[], run: everywhere::kill },
        Verb { words: "node rename-cib", options: &["-f", "--dry-run", "--force"], run: node::rename_cib },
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
            options: &["--dry-run", "--force", "--run", "--wait", "--yes"],
            run: reboot::start,
        },
        Verb { words: "reboot status", options: &["--output-format"], run: reboot::status },
        Verb { words: "reboot resume", options: &["--run"], run: reboot::resume },
        Verb { words: "reboot cancel", options: &[], run: reboot::cancel },
        Verb {
            words: "rehearse",
            options: &["--dry-run", "--output-format", "--wait", "--yes"],
            run: rehearse::run,
        },
        Verb { words: "uidgid", options: &[], run: uidgid::list },
        Verb { words: "uidgid add", options: &["--dry-run"], run: uidgid::add },
        Verb { words: "uidgid delete|remove", options: &["--dry-run"], run: uidgid::remove },
        Verb { words: "corosync", options: &[], run: corosync::run },
        Verb { words: "status", options: &["-f"], run: status::cluster },
        Verb { words: "pcsd-status", options: &[], run: pcsd::status },
    ],
};
