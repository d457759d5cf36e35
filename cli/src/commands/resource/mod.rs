//! `resource`: the table of the commands for resources.

mod bundle;
mod check;
pub mod cleanup;
mod clone;
pub mod config;
pub mod configured;
mod create;
pub mod debug;
pub mod defaults;
pub mod describe;
pub mod description;
mod diagnose;
pub mod failcount;
pub mod group;
mod logs;
mod moving;
mod relations;
mod relocate;
pub mod remove;
pub mod second_copy;
pub mod selection;
pub mod status;
pub mod switch;
pub mod unit_failures;
pub mod update;
mod utilization;
mod why;

use super::{Acts, Noun, Verb};
use configured::ResourceKind;
use rhapsody_ops::table;

/// The options of the commands that show defaults.
const DEFAULTS_CONFIG_OPTIONS: &[&str] = &["-f", "--all", "--full", "--no-expire-check", "--output-format"];
/// The options of the commands that add or remove the location constraint of a move or ban.
const BAN_OPTIONS: &[&str] = &["-f", "--dry-run", "--expired", "--force", "--master", "--promoted", "--wait"];
const CONSTRAINT_OPTIONS: &[&str] = &["-f", "--dry-run", "--expired", "--master", "--promoted", "--wait"];

pub const NOUN: Noun = Noun {
    name: "resource",
    verbs: &[
        Verb {
            words: "create",
            acts: Acts::Cluster,
            options: &[
                "-f",
                "--force",
                "--after",
                "--agent-validation",
                "--before",
                "--disabled",
                "--dry-run",
                "--future",
                "--group",
                "--no-default-ops",
                "--wait",
            ],
            run: create::run,
        },
        Verb {
            words: "create-service",
            acts: Acts::Cluster,
            options: check::OPTIONS,
            run: |context, words| check::run(context, words, table::RESOURCE_CREATE_SERVICE),
        },
        Verb {
            words: "check add",
            acts: Acts::Cluster,
            options: check::OPTIONS,
            run: |context, words| check::run(context, words, table::RESOURCE_CHECK_ADD),
        },
        Verb {
            words: "check steer",
            acts: Acts::Cluster,
            options: check::OPTIONS,
            run: |context, words| check::run(context, words, table::RESOURCE_CHECK_STEER),
        },
        Verb {
            words: "config",
            acts: Acts::Cluster,
            options: &["-f", "--output-format", "--show-secrets"],
            run: config::run,
        },
        Verb {
            words: "delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--force", "--dry-run", "--future", "--no-stop", "--wait"],
            run: |context, words| remove::run(context, words, ResourceKind::Ordinary),
        },
        Verb {
            words: "enable",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--wait"],
            run: switch::enable,
        },
        Verb {
            words: "disable",
            acts: Acts::Cluster,
            options: &[
                "-f",
                "--brief",
                "--dry-run",
                "--force",
                "--no-strict",
                "--safe",
                "--simulate",
                "--wait",
            ],
            run: switch::disable,
        },
        Verb {
            words: "manage",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--monitor"],
            run: switch::manage,
        },
        Verb {
            words: "unmanage",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--monitor"],
            run: switch::unmanage,
        },
        Verb {
            words: "update",
            acts: Acts::Cluster,
            options: &["-f", "--agent-validation", "--dry-run", "--force", "--wait"],
            run: update::update,
        },
        Verb {
            words: "meta",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: update::meta,
        },
        Verb {
            words: "op add",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: update::op_add,
        },
        Verb {
            words: "op delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: update::op_remove,
        },
        Verb {
            words: "clone",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: clone::clone,
        },
        Verb {
            words: "promotable",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: clone::promotable,
        },
        Verb {
            words: "unclone",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: clone::unclone,
        },
        Verb {
            words: "group remove|delete",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: group::remove,
        },
        Verb {
            words: "ungroup",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: group::remove,
        },
        Verb { words: "group list", acts: Acts::Cluster, options: &["-f", "--json"], run: group::list },
        Verb {
            words: "group add",
            acts: Acts::Cluster,
            options: &["-f", "--force", "--after", "--before", "--dry-run", "--wait"],
            run: group::add,
        },
        Verb {
            words: "defaults",
            acts: Acts::Cluster,
            options: DEFAULTS_CONFIG_OPTIONS,
            run: |context, words| defaults::config(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "defaults config",
            acts: Acts::Cluster,
            options: DEFAULTS_CONFIG_OPTIONS,
            run: |context, words| defaults::config(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "defaults update",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::update(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "defaults set create",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::create(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "defaults set delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::remove(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "defaults set update",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::set_update(context, words, defaults::Kind::Resources),
        },
        Verb {
            words: "op defaults",
            acts: Acts::Cluster,
            options: DEFAULTS_CONFIG_OPTIONS,
            run: |context, words| defaults::config(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "op defaults config",
            acts: Acts::Cluster,
            options: DEFAULTS_CONFIG_OPTIONS,
            run: |context, words| defaults::config(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "op defaults update",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::update(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "op defaults set create",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::create(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "op defaults set delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::remove(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "op defaults set update",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: |context, words| defaults::set_update(context, words, defaults::Kind::Operations),
        },
        Verb {
            words: "bundle create",
            acts: Acts::Cluster,
            options: &["-f", "--disabled", "--dry-run", "--force", "--wait"],
            run: bundle::create,
        },
        Verb {
            words: "bundle update",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: bundle::update,
        },
        Verb {
            words: "bundle reset",
            acts: Acts::Cluster,
            options: &["-f", "--disabled", "--dry-run", "--force", "--wait"],
            run: bundle::reset,
        },
        Verb { words: "ban", acts: Acts::Cluster, options: BAN_OPTIONS, run: moving::ban },
        Verb {
            words: "move-with-constraint",
            acts: Acts::Cluster,
            options: CONSTRAINT_OPTIONS,
            run: moving::move_with_constraint,
        },
        Verb {
            words: "move",
            acts: Acts::Cluster,
            options: &[
                "--autodelete",
                "--dry-run",
                "--force",
                "--master",
                "--promoted",
                "--strict",
                "--wait",
            ],
            run: moving::move_away,
        },
        Verb {
            words: "restart",
            acts: Acts::Cluster,
            options: &["--dry-run", "--wait"],
            run: moving::restart,
        },
        Verb {
            words: "safe-disable",
            acts: Acts::Cluster,
            options: &["--brief", "--force", "--no-strict", "--simulate", "--wait"],
            run: switch::safe_disable,
        },
        Verb { words: "relocate show", acts: Acts::Cluster, options: &["--json"], run: relocate::show },
        Verb {
            words: "relocate dry-run",
            acts: Acts::Cluster,
            options: &["-f", "--json"],
            run: relocate::dry_run,
        },
        Verb { words: "relocate run", acts: Acts::Cluster, options: &["--force"], run: relocate::run },
        Verb { words: "relocate clear", acts: Acts::Cluster, options: &[], run: relocate::clear },
        Verb {
            words: "failcount",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--json"],
            run: failcount::show,
        },
        Verb {
            words: "failcount show",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--json"],
            run: failcount::show,
        },
        Verb {
            words: "debug-start",
            acts: Acts::Machine,
            options: &["--force", "--full"],
            run: |context, words| debug::run(context, words, "start"),
        },
        Verb {
            words: "debug-stop",
            acts: Acts::Machine,
            options: &["--full"],
            run: |context, words| debug::run(context, words, "stop"),
        },
        Verb {
            words: "debug-monitor",
            acts: Acts::Machine,
            options: &["--full"],
            run: |context, words| debug::run(context, words, "monitor"),
        },
        Verb {
            words: "debug-promote",
            acts: Acts::Machine,
            options: &["--force", "--full"],
            run: |context, words| debug::run(context, words, "promote"),
        },
        Verb {
            words: "debug-demote",
            acts: Acts::Machine,
            options: &["--full"],
            run: |context, words| debug::run(context, words, "demote"),
        },
        Verb { words: "clear", acts: Acts::Cluster, options: CONSTRAINT_OPTIONS, run: moving::clear },
        Verb {
            words: "",
            acts: Acts::Cluster,
            options: &["-f", "--hide-inactive", "--json"],
            run: status::resources,
        },
        Verb {
            words: "status",
            acts: Acts::Cluster,
            options: &["-f", "--hide-inactive", "--json"],
            run: status::resources,
        },
        Verb { words: "diagnose", acts: Acts::Cluster, options: &["--json"], run: diagnose::run },
        Verb {
            words: "logs",
            acts: Acts::Cluster,
            options: &["--json", "--lines", "--node"],
            run: logs::run,
        },
        Verb {
            words: "why",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--output-format"],
            run: why::run,
        },
        Verb {
            words: "utilization",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--json"],
            run: utilization::run,
        },
        Verb {
            words: "relations",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--json"],
            run: relations::run,
        },
        Verb { words: "list", acts: Acts::Cluster, options: &["--nodesc", "--json"], run: describe::list },
        Verb {
            words: "describe",
            acts: Acts::Cluster,
            options: &["--full", "--json"],
            run: describe::resource,
        },
        Verb {
            words: "description",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--json"],
            run: |context, words| description::run(context, words, ResourceKind::Ordinary),
        },
        Verb { words: "standards", acts: Acts::Cluster, options: &["--json"], run: describe::standards },
        Verb { words: "providers", acts: Acts::Cluster, options: &["--json"], run: describe::providers },
        Verb { words: "agents", acts: Acts::Cluster, options: &["--json"], run: describe::agents },
        Verb {
            words: "cleanup",
            acts: Acts::Cluster,
            options: &["--dry-run", "--strict"],
            run: cleanup::cleanup,
        },
        Verb {
            words: "refresh",
            acts: Acts::Cluster,
            options: &["--force", "--strict"],
            run: cleanup::refresh,
        },
    ],
};
