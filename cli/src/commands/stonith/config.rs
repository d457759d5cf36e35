//! `stonith config`: prints the fence devices and the fencing levels.

use super::level;
use crate::Done;
use crate::commands::config::omissions::{self, Scope};
use crate::commands::resource::{self, configured, selection};
use crate::context::Context;
use crate::output::cmd::Commands;
use crate::output::resources_cmd;
use rhapsody_ops::dto::resources::Resources;

pub fn run(context: &mut Context, ids: &[String]) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    let mut primitives = configured::for_display(context)?.primitives;
    primitives.retain(configured::is_fence_device);
    let mut devices = Resources { primitives, ..Resources::default() };
    if !ids.is_empty() {
        devices = selection::select(&devices, ids, "stonith device")?;
    }
    match format {
        "json" => {
            eprintln!(
                "Warning: Fencing levels are not included, as in earlier versions of this command. \
                 To export them, run 'rhapsody stonith level config --output-format=json'"
            );
            resource::config::print(context, format, &devices, &devices, ids)
        }
        "cmd" => print_commands(context, &devices, ids),
        _ => {
            resource::config::print(context, format, &devices, &devices, ids)?;
            level::print_section(context)
        }
    }
}

/// Prints the commands that create the devices. The levels are included unless particular devices were requested.
fn print_commands(context: &mut Context, devices: &Resources, requested_ids: &[String]) -> Done {
    let mut export = Commands::default();
    for device in &devices.primitives {
        resources_cmd::add_primitive(&mut export, device, None);
    }
    if requested_ids.is_empty() {
        export.commands.extend(level::commands(&level::read(context)?));
    }
    let ids = devices.primitives.iter().map(|device| &device.id).collect();
    omissions::warn(context, &Scope::Objects(ids), &export.warnings)?;
    context.commands(&export.commands);
    Ok(())
}
