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
use super::{Noun, Verb, resource};
use crate::Done;
use crate::context::Context;

pub const NOUN: Noun = Noun {
    name: "stonith",
    verbs: &[
        Verb { words: "", options: &["-f", "--hide-inactive"], run: resource::status::stonith },
        Verb { words: "status", options: &["-f", "--hide-inactive"], run: resource::status::stonith },
        Verb {
            words: "create",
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
        Verb { words: "config", options: &["-f", "--output-format", "--show-secrets"], run: config::run },
        Verb {
            words: "update",
            options: &["-f", "--agent-validation", "--dry-run", "--force", "--wait"],
            run: update::update,
        },
        Verb { words: "meta", options: &["-f", "--dry-run", "--force", "--wait"], run: update::meta },
        Verb {
            words: "delete|remove",
            options: &["-f", "--force", "--dry-run", "--future", "--no-stop", "--wait"],
            run: |context, words| resource::remove::run(context, words, ResourceKind::FenceDevice),
        },
        Verb { words: "enable", options: &["-f", "--dry-run", "--wait"], run: update::enable },
        Verb { words: "disable", options: &["-f", "--dry-run", "--force", "--wait"], run: update::disable },
        Verb { words: "op add", options: &["-f", "--dry-run", "--force"], run: update::op_add },
        Verb { words: "op delete|remove", options: &["-f", "--dry-run", "--force"], run: update::op_remove },
        Verb { words: "fence", options: &["--dry-run", "--off"], run: fence::fence },
        Verb {
            words: "test",
            options: &["--force", "--output-format", "--really", "--wait"],
            run: test::run,
        },
        Verb { words: "confirm", options: &["--force", "--yes"], run: fence::confirm },
        Verb { words: "history", options: &[], run: history::show },
        Verb { words: "history show", options: &[], run: history::show },
        Verb { words: "history cleanup", options: &[], run: history::cleanup },
        Verb { words: "history update", options: &[], run: history::update },
        Verb { words: "failcount", options: &["-f", "--full"], run: resource::failcount::show },
        Verb { words: "failcount show", options: &["-f", "--full"], run: resource::failcount::show },
        Verb { words: "cleanup", options: &["--dry-run", "--strict"], run: resource::cleanup::cleanup },
        Verb { words: "refresh", options: &["--force", "--strict"], run: resource::cleanup::refresh },
        Verb { words: "list", options: &["--nodesc"], run: resource::describe::stonith_list },
        Verb { words: "describe", options: &["--full"], run: resource::describe::stonith },
        Verb {
            words: "description",
            options: &["-f", "--dry-run"],
            run: |context, words| resource::description::run(context, words, ResourceKind::FenceDevice),
        },
        Verb { words: "level", options: &["-f", "--output-format"], run: level::config },
        Verb { words: "level config", options: &["-f", "--output-format"], run: level::config },
        Verb { words: "level add", options: &["-f", "--dry-run", "--force"], run: level_edit::add },
        Verb { words: "level delete|remove", options: &["-f", "--dry-run"], run: level_edit::delete },
        Verb { words: "level clear", options: &["-f", "--dry-run"], run: level_edit::clear },
        Verb { words: "level verify", options: &["-f"], run: level_edit::verify },
        Verb {
            words: "sbd enable",
            options: &["--force", "--no-watchdog-validation", "--skip-offline"],
            run: sbd::enable::run,
        },
        Verb { words: "sbd disable", options: &["--force", "--skip-offline"], run: sbd::nodes::disable },
        Verb { words: "sbd status", options: &["--full"], run: sbd::nodes::status },
        Verb { words: "sbd config", options: &[], run: sbd::nodes::config },
        Verb { words: "sbd local_config_in_json", options: &[], run: sbd::nodes::local_config },
        Verb { words: "sbd device setup", options: &["--force", "--yes"], run: sbd::device::setup },
        Verb { words: "sbd device message", options: &[], run: sbd::device::message },
        Verb { words: "sbd watchdog list", options: &[], run: sbd::watchdog::list },
        Verb { words: "sbd watchdog test", options: &["--force", "--yes"], run: sbd::watchdog::test },
        Verb { words: "update-scsi-devices", options: &["--skip-offline"], run: scsi::update },
        Verb {
            words: "defaults",
            options: DEFAULTS_OPTIONS,
            run: |context, words| run_as_resource_command(context, &["defaults"], words),
        },
        Verb {
            words: "op defaults",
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
