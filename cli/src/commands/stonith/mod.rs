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

pub use level::print_after as print_levels_after;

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
            run: |context, words| resource::remove::remove(context, words, true),
        },
        Verb {
            words: "enable",
            options: &["-f", "--dry-run", "--wait"],
            run: |context, words| update::switch(context, words, "enable"),
        },
        Verb {
            words: "disable",
            options: &["-f", "--dry-run", "--force", "--wait"],
            run: |context, words| update::switch(context, words, "disable"),
        },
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
        Verb {
            words: "cleanup",
            options: &["--dry-run", "--strict"],
            run: crate::commands::resource::cleanup::cleanup,
        },
        Verb {
            words: "refresh",
            options: &["--force", "--strict"],
            run: crate::commands::resource::cleanup::refresh,
        },
        Verb { words: "list", options: &["--nodesc"], run: resource::describe::stonith_list },
        Verb { words: "describe", options: &["--full"], run: resource::describe::stonith },
        Verb {
            words: "description",
            options: &["-f", "--dry-run"],
            run: |context, words| resource::description::run(context, words, true),
        },
        Verb { words: "level", options: &["-f", "--output-format"], run: level_edit::config },
        Verb { words: "level config", options: &["-f", "--output-format"], run: level_edit::config },
        Verb { words: "level add", options: &["-f", "--dry-run", "--force"], run: level_edit::add },
        Verb { words: "level delete|remove", options: &["-f", "--dry-run"], run: level_edit::delete },
        Verb { words: "level clear", options: &["-f", "--dry-run"], run: level_edit::clear },
        Verb { words: "level verify", options: &["-f"], run: level_edit::verify },
        Verb {
            words: "sbd enable",
            options: &["--force", "--no-watchdog-validation", "--skip-offline"],
            run: sbd::enable,
        },
        Verb { words: "sbd disable", options: &["--force", "--skip-offline"], run: sbd::disable },
        Verb { words: "sbd status", options: &["--full"], run: sbd::status },
        Verb { words: "sbd config", options: &[], run: sbd::config },
        Verb { words: "sbd local_config_in_json", options: &[], run: sbd::local_config },
        Verb { words: "sbd device setup", options: &["--force", "--yes"], run: sbd::setup },
        Verb { words: "sbd device message", options: &[], run: sbd::message },
        Verb { words: "sbd watchdog list", options: &[], run: sbd::list },
        Verb { words: "sbd watchdog test", options: &["--force", "--yes"], run: sbd::test },
        Verb { words: "update-scsi-devices", options: &["--skip-offline"], run: scsi::update },
        Verb {
            words: "defaults",
            options: DEFAULTS,
            run: |context, words| resource_verb(context, &["defaults"], words),
        },
        Verb {
            words: "op defaults",
            options: DEFAULTS,
            run: |context, words| resource_verb(context, &["op", "defaults"], words),
        },
    ],
};

/// The union of the options of all `defaults` commands.
const DEFAULTS: &[&str] =
    &["-f", "--all", "--dry-run", "--force", "--full", "--no-expire-check", "--output-format"];

/// Runs the `resource` command with the same verb.
fn resource_verb(context: &mut Context, verb: &[&str], words: &[String]) -> Done {
    let line = ["resource"].iter().chain(verb).map(|word| (*word).to_owned());
    super::dispatch(context, &line.chain(words.iter().cloned()).collect::<Vec<_>>())
}
