//! `stonith`: the table of the commands for fence devices, fencing levels and sbd.

mod config;
mod create;
mod fence;
mod history;
pub mod level;
mod level_edit;
mod sbd;
mod scsi;
mod test;
mod update;

use super::resource::configured::ResourceKind;
use super::{Acts, Noun, Verb, resource};
use crate::Done;
use crate::context::Context;

pub const NOUN: Noun = Noun {
    name: "stonith",
    verbs: &[
        Verb {
            words: "",
            acts: Acts::Cluster,
            options: &["-f", "--hide-inactive", "--json"],
            run: resource::status::stonith,
        },
        Verb {
            words: "status",
            acts: Acts::Cluster,
            options: &["-f", "--hide-inactive", "--json"],
            run: resource::status::stonith,
        },
        Verb {
            words: "create",
            acts: Acts::Cluster,
            options: &[
                "-f",
                "--force",
                "--agent-validation",
                "--disabled",
                "--dry-run",
                "--no-default-ops",
                "--wait",
            ],
            run: create::run,
        },
        Verb {
            words: "config",
            acts: Acts::Cluster,
            options: &["-f", "--output-format", "--show-secrets"],
            run: config::run,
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
            words: "delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--force", "--dry-run", "--future", "--no-stop", "--wait"],
            run: |context, words| resource::remove::run(context, words, ResourceKind::FenceDevice),
        },
        Verb {
            words: "enable",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--wait"],
            run: update::enable,
        },
        Verb {
            words: "disable",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: update::disable,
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
        Verb { words: "fence", acts: Acts::Cluster, options: &["--dry-run", "--off"], run: fence::fence },
        Verb {
            words: "test",
            acts: Acts::Cluster,
            options: &["--force", "--output-format", "--really", "--wait"],
            run: test::run,
        },
        Verb { words: "confirm", acts: Acts::Node, options: &["--force", "--yes"], run: fence::confirm },
        Verb { words: "history", acts: Acts::Cluster, options: &["--json"], run: history::show },
        Verb { words: "history show", acts: Acts::Cluster, options: &["--json"], run: history::show },
        Verb { words: "history cleanup", acts: Acts::Cluster, options: &[], run: history::cleanup },
        Verb { words: "history update", acts: Acts::Cluster, options: &[], run: history::update },
        Verb {
            words: "failcount",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--json"],
            run: resource::failcount::show,
        },
        Verb {
            words: "failcount show",
            acts: Acts::Cluster,
            options: &["-f", "--full", "--json"],
            run: resource::failcount::show,
        },
        Verb {
            words: "cleanup",
            acts: Acts::Cluster,
            options: &["--dry-run", "--strict"],
            run: resource::cleanup::cleanup,
        },
        Verb {
            words: "refresh",
            acts: Acts::Cluster,
            options: &["--force", "--strict"],
            run: resource::cleanup::refresh,
        },
        Verb {
            words: "list",
            acts: Acts::Cluster,
            options: &["--nodesc", "--json"],
            run: resource::describe::stonith_list,
        },
        Verb {
            words: "describe",
            acts: Acts::Cluster,
            options: &["--full", "--json"],
            run: resource::describe::stonith,
        },
        Verb {
            words: "description",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--json"],
            run: |context, words| resource::description::run(context, words, ResourceKind::FenceDevice),
        },
        Verb { words: "level", acts: Acts::Cluster, options: &["-f", "--output-format"], run: level::config },
        Verb {
            words: "level config",
            acts: Acts::Cluster,
            options: &["-f", "--output-format"],
            run: level::config,
        },
        Verb {
            words: "level add",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--force"],
            run: level_edit::add,
        },
        Verb {
            words: "level delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run"],
            run: level_edit::delete,
        },
        Verb {
            words: "level clear",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run"],
            run: level_edit::clear,
        },
        Verb { words: "level verify", acts: Acts::Cluster, options: &["-f"], run: level_edit::verify },
        Verb {
            words: "sbd enable",
            acts: Acts::Cluster,
            options: &["--force", "--no-watchdog-validation", "--skip-offline"],
            run: sbd::enable::run,
        },
        Verb {
            words: "sbd disable",
            acts: Acts::Cluster,
            options: &["--force", "--skip-offline"],
            run: sbd::nodes::disable,
        },
        Verb {
            words: "sbd status",
            acts: Acts::Cluster,
            options: &["--full", "--json"],
            run: sbd::nodes::status,
        },
        Verb { words: "sbd config", acts: Acts::Cluster, options: &["--json"], run: sbd::nodes::config },
        Verb {
            words: "sbd local_config_in_json",
            acts: Acts::Node,
            options: &["--json"],
            run: sbd::nodes::local_config,
        },
        Verb {
            words: "sbd device setup",
            acts: Acts::Machine,
            options: &["--force", "--yes"],
            run: sbd::device::setup,
        },
        Verb { words: "sbd device message", acts: Acts::Machine, options: &[], run: sbd::device::message },
        Verb {
            words: "sbd watchdog list",
            acts: Acts::Machine,
            options: &["--json"],
            run: sbd::watchdog::list,
        },
        Verb {
            words: "sbd watchdog test",
            acts: Acts::Machine,
            options: &["--force", "--yes"],
            run: sbd::watchdog::test,
        },
        Verb {
            words: "update-scsi-devices",
            acts: Acts::Cluster,
            options: &["--skip-offline"],
            run: scsi::update,
        },
        Verb {
            words: "defaults",
            acts: Acts::Cluster,
            options: DEFAULTS_OPTIONS,
            run: |context, words| run_as_resource_command(context, &["defaults"], words),
        },
        Verb {
            words: "op defaults",
            acts: Acts::Cluster,
            options: DEFAULTS_OPTIONS,
            run: |context, words| run_as_resource_command(context, &["op", "defaults"], words),
        },
    ],
};

/// The union of the options of all `defaults` commands.
const DEFAULTS_OPTIONS: &[&str] =
    &["-f", "--all", "--dry-run", "--force", "--full", "--no-expire-check", "--output-format"];

/// Runs the `resource` command with the same verb.
fn run_as_resource_command(context: &mut Context, verb: &[&str], words: &[String]) -> Done {
    let mut line = vec!["resource".to_owned()];
    line.extend(verb.iter().map(|word| (*word).to_owned()));
    line.extend_from_slice(words);
    super::dispatch(context, &line)
}
