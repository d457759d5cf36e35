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
use super::{Acts, Need, Noun, Verb, resource};
use crate::Done;
use crate::context::Context;

pub const NOUN: Noun = Noun {
    name: "stonith",
    verbs: &[
        Verb::new("", Acts::Cluster, &["-f", "--hide-inactive", "--json"], resource::status::stonith)
            .needs(Need::View),
        Verb::new("status", Acts::Cluster, &["-f", "--hide-inactive", "--json"], resource::status::stonith)
            .needs(Need::View),
        Verb::new(
            "create",
            Acts::Cluster,
            &["-f", "--force", "--agent-validation", "--disabled", "--dry-run", "--no-default-ops", "--wait"],
            create::run,
        )
        .says("Created {0}"),
        Verb::new("config", Acts::Cluster, &["-f", "--output-format", "--show-secrets"], config::run),
        Verb::new(
            "update",
            Acts::Cluster,
            &["-f", "--agent-validation", "--dry-run", "--force", "--wait"],
            update::update,
        )
        .says("Updated {0}"),
        Verb::new("meta", Acts::Cluster, &["-f", "--dry-run", "--force", "--wait"], update::meta)
            .says("Updated {0}"),
        Verb::new(
            "delete|remove",
            Acts::Cluster,
            &["-f", "--force", "--dry-run", "--future", "--no-stop", "--wait"],
            |context, words| resource::remove::run(context, words, ResourceKind::FenceDevice),
        )
        .says("Deleted {ids}"),
        Verb::new("enable", Acts::Cluster, &["-f", "--dry-run", "--wait"], update::enable)
            .says("Enabled {ids}"),
        Verb::new("disable", Acts::Cluster, &["-f", "--dry-run", "--force", "--wait"], update::disable)
            .says("Disabled {ids}"),
        Verb::new("op add", Acts::Cluster, &["-f", "--dry-run", "--force"], update::op_add)
            .says("Added the operation {1} to {0}"),
        Verb::new("op delete|remove", Acts::Cluster, &["-f", "--dry-run", "--force"], update::op_remove)
            .says("Removed an operation"),
        Verb::new("fence", Acts::Cluster, &["--dry-run", "--off"], fence::fence),
        Verb::new("test", Acts::Cluster, &["--force", "--output-format", "--really", "--wait"], test::run),
        Verb::new("confirm", Acts::Node, &["--force", "--yes"], fence::confirm),
        Verb::new("history", Acts::Cluster, &["--json"], history::show).needs(Need::View),
        Verb::new("history show", Acts::Cluster, &["--json"], history::show).needs(Need::View),
        Verb::new("history cleanup", Acts::Cluster, &[], history::cleanup),
        Verb::new("history update", Acts::Cluster, &[], history::update),
        Verb::new("failcount", Acts::Cluster, &["-f", "--full", "--json"], resource::failcount::show),
        Verb::new("failcount show", Acts::Cluster, &["-f", "--full", "--json"], resource::failcount::show),
        Verb::new("cleanup", Acts::Cluster, &["--dry-run", "--strict"], resource::cleanup::cleanup),
        Verb::new("refresh", Acts::Cluster, &["--force", "--strict"], resource::cleanup::refresh),
        Verb::new("list", Acts::Cluster, &["--nodesc", "--json"], resource::describe::stonith_list),
        Verb::new("describe", Acts::Cluster, &["--full", "--json"], resource::describe::stonith),
        Verb::new("description", Acts::Cluster, &["-f", "--dry-run", "--json"], |context, words| {
            resource::description::run(context, words, ResourceKind::FenceDevice)
        })
        .says("Updated the description of {0}"),
        Verb::new("level", Acts::Cluster, &["-f", "--output-format"], level::config),
        Verb::new("level config", Acts::Cluster, &["-f", "--output-format"], level::config),
        Verb::new("level add", Acts::Cluster, &["-f", "--dry-run", "--force"], level_edit::add)
            .says("Added the fencing level {0}"),
        Verb::new("level delete|remove", Acts::Cluster, &["-f", "--dry-run"], level_edit::delete)
            .says("Removed fencing levels"),
        Verb::new("level clear", Acts::Cluster, &["-f", "--dry-run"], level_edit::clear)
            .says("Removed fencing levels"),
        Verb::new("level verify", Acts::Cluster, &["-f"], level_edit::verify),
        Verb::new(
            "sbd enable",
            Acts::Cluster,
            &["--force", "--no-watchdog-validation", "--skip-offline"],
            sbd::enable::run,
        ),
        Verb::new("sbd disable", Acts::Cluster, &["--force", "--skip-offline"], sbd::nodes::disable),
        Verb::new("sbd status", Acts::Cluster, &["--full", "--json"], sbd::nodes::status).needs(Need::View),
        Verb::new("sbd config", Acts::Cluster, &["--json"], sbd::nodes::config),
        Verb::new("sbd local_config_in_json", Acts::Node, &["--json"], sbd::nodes::local_config),
        Verb::new("sbd device setup", Acts::Machine, &["--force", "--yes"], sbd::device::setup),
        Verb::new("sbd device message", Acts::Machine, &[], sbd::device::message),
        Verb::new("sbd watchdog list", Acts::Machine, &["--json"], sbd::watchdog::list),
        Verb::new("sbd watchdog test", Acts::Machine, &["--force", "--yes"], sbd::watchdog::test),
        Verb::new("update-scsi-devices", Acts::Cluster, &["--skip-offline"], scsi::update),
        Verb::new("defaults", Acts::Cluster, DEFAULTS_OPTIONS, |context, words| {
            run_as_resource_command(context, &["defaults"], words)
        })
        .says("Updated the resource defaults {names}"),
        Verb::new("op defaults", Acts::Cluster, DEFAULTS_OPTIONS, |context, words| {
            run_as_resource_command(context, &["op", "defaults"], words)
        })
        .says("Updated the operation defaults {names}"),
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
