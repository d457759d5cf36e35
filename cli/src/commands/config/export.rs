//! `config`: prints the whole configuration as JSON or as commands. The text format is in `show.rs`.

use crate::Done;
use crate::commands::resource::defaults::{self, Kind};
use crate::commands::{acl, alert, node, property, stonith, tag, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::resources_cmd::{self, Commands};
use crate::output::{constraints_cmd, json};
use crate::target::Target;
use rhapsody_ops::configuration::{self, Configuration};
use rhapsody_ops::plan::omissions;
use rhapsody_ops::table;
use rhapsody_ops::work::Nothing;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    match context.format(&["cmd", "json", "text"])? {
        "cmd" | "json" if context.options.has("--show-secrets") => {
            return Err(Failure::message("--show-secrets needs the text format"));
        }
        "json" => {
            let found = get_for_export(context)?;
            context.line(json::pretty(&found));
        }
        "cmd" => {
            let found = get_for_export(context)?;
            let all = commands(&found);
            for warning in &all.warnings {
                eprintln!("Warning: {warning}");
            }
            context.commands(&all.commands);
        }
        _ => super::show::run(context)?,
    }
    Ok(())
}

pub fn get(context: &mut Context) -> Result<Configuration, Failure> {
    if let Target::File(file) = context.target()?
        && let Ok(found) = configuration::read(file.cib(), &file.env())
    {
        return Ok(found);
    }
    context.run(table::CONFIGURATION_GET, &Nothing::default())
}

/// Like [`get`], for output that the user may save and apply later. Warns if parts are withheld.
fn get_for_export(context: &mut Context) -> Result<Configuration, Failure> {
    context.run_for_copy(table::CONFIGURATION_GET, &Nothing::default())
}

/// Returns the commands that create the configuration, in dependency order.
pub fn commands(all: &Configuration) -> Commands {
    let mut out = Commands { commands: Vec::new(), warnings: omissions::warnings(all) };
    if let Some(found) = &all.properties {
        out.commands.extend(property::config::commands(found));
    }
    if let Some(found) = &all.resource_defaults {
        out.commands.extend(defaults::commands(found, Kind::Resources));
    }
    if let Some(found) = &all.operation_defaults {
        out.commands.extend(defaults::commands(found, Kind::Operations));
    }
    if let Some(found) = &all.nodes {
        out.commands.extend(node::attribute::commands(found, false));
        out.commands.extend(node::attribute::commands(found, true));
    }
    if let Some(found) = &all.resources {
        for device in found.primitives.iter().filter(|found| found.agent_name.standard == "stonith") {
            out.primitive(device, None);
        }
        out.extend(resources_cmd::all(found));
    }
    if let Some(found) = &all.fencing_levels {
        out.commands.extend(stonith::level::commands(found));
    }
    // Tags come before constraints, which may refer to them.
    if let Some(found) = &all.tags {
        out.commands.extend(tag::commands(found));
    }
    if let Some(found) = &all.constraints {
        out.extend(constraints_cmd::all(found));
    }
    if let Some(found) = &all.alerts {
        out.commands.extend(alert::config::commands(found));
    }
    // ACLs come last, because a permission may refer to any element.
    if let Some(found) = &all.acls {
        out.commands.extend(acl::config::commands(found));
    }
    out
}
