//! `stonith sbd config`, `status`, `disable`: sbd on all nodes of the cluster.

use super::device::{header_text, quoted_paths, slots_text};
use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::{sbd_devices, sbd_settings};
use rhapsody_requests::fencing::{DisableSbd, SbdState};
use serde_json::json;
use std::collections::BTreeMap;
use std::io;

/// Options that differ between nodes or are internal. They are left out of the list of common options.
const NOT_COMMON: &[&str] = &["SBD_WATCHDOG_DEV", "SBD_OPTS", "SBD_PACEMAKER", "SBD_DEVICE"];

/// The variables of each node's sbd configuration file.
type SettingsByNode = BTreeMap<String, BTreeMap<String, String>>;

/// Prints sbd's configuration. Nodes for which pcsd returns no file are left out.
pub fn config(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let files = context.run(requests::SBD_CONFIG, &Nothing {})?;
    let nodes: SettingsByNode =
        files.into_iter().filter_map(|(node, text)| Some((node, sbd_settings(&text?)))).collect();
    if context.wants_json() {
        return context.json(&nodes);
    }
    if nodes.is_empty() {
        eprintln!("No node has a configuration of sbd");
        return Ok(());
    }
    config_lines(&nodes).iter().for_each(|line| context.line(line));
    Ok(())
}

fn config_lines(nodes: &SettingsByNode) -> Vec<String> {
    let mut lines = Vec::new();
    // `sbd enable` writes the same common options on all nodes, so only the first node's are shown.
    for (name, value) in nodes.values().next().into_iter().flatten() {
        if !NOT_COMMON.contains(&name.as_str()) {
            lines.push(format!("{name}={value}"));
        }
    }
    lines.extend(["".to_owned(), "Watchdogs:".to_owned()]);
    for (node, settings) in nodes {
        let watchdog = settings.get("SBD_WATCHDOG_DEV").map_or("<unknown>", String::as_str);
        lines.push(format!("  {node}: {watchdog}"));
    }
    let device_lines = device_lines(nodes);
    if !device_lines.is_empty() {
        lines.extend(["".to_owned(), "Devices:".to_owned()]);
        lines.extend(device_lines);
    }
    lines
}

/// Returns a line for each node that has shared disks.
fn device_lines(nodes: &SettingsByNode) -> Vec<String> {
    let mut lines = Vec::new();
    for (node, settings) in nodes {
        let devices = sbd_devices(settings);
        if !devices.is_empty() {
            lines.push(format!("  {node}: {}", quoted_paths(&devices)));
        }
    }
    lines
}

/// Prints the state of the service on each node, and the contents of this node's disks.
pub fn status(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let mut states = context.run(requests::SBD_STATUS, &Nothing {})?;
    states.sort_keys();
    if context.wants_json() {
        return context.json(&states);
    }
    context.line("SBD STATUS\n<node name>: <installed> | <enabled> | <running>");
    for (node, SbdState { installed, enabled, running }) in &states {
        let columns = [*installed, *enabled, *running].map(state_column);
        context.line(format!("{node}: {}", columns.join(" | ")));
    }
    let Some(config) = context.run(requests::SBD_LOCAL_CONFIG, &Nothing {})? else { return Ok(()) };
    for device in sbd_devices(&sbd_settings(&config)) {
        if context.remote.is_some() {
            eprintln!("Warning: the contents of '{device}' are shown only on a node");
            continue;
        }
        let header = context.options.has("--full").then(|| header_text(&device));
        print_device_section(context, "Messages list", &device, slots_text(&device));
        if let Some(header) = header {
            print_device_section(context, "SBD header", &device, header);
        }
    }
    Ok(())
}

fn state_column(state: Option<bool>) -> &'static str {
    match state {
        Some(true) => "YES",
        Some(false) => " NO",
        None => "N/A",
    }
}

/// Prints what was read from a disk, or warns that it could not be read.
fn print_device_section(context: &mut Context, title: &str, device: &str, text: io::Result<String>) {
    match text {
        Ok(text) => context.line(format!("\n{title} on device '{device}':\n{}", text.trim_end())),
        Err(error) => eprintln!("Warning: Unable to read device '{device}': {error}"),
    }
}

pub fn disable(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    eprintln!("Disabling SBD service...");
    let request = DisableSbd { force_flags: context.force_flags(), ..DisableSbd::default() };
    context.run(requests::SBD_DISABLE_SBD, &request)
}

/// Prints this node's settings as JSON, for scripts written for older versions of pcs.
pub fn local_config(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    match context.run(requests::SBD_LOCAL_CONFIG, &Nothing {})? {
        Some(text) => {
            context.line(json!(sbd_settings(&text)).to_string());
            Ok(())
        }
        None => Err(Failure::message("there is no configuration of sbd on this node")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_settings_are_listed_once_and_the_others_by_node() {
        let with_disks = sbd_settings(concat!(
            "# sbd\n",
            "SBD_DELAY_START=no\n",
            "SBD_WATCHDOG_DEV=/dev/wd1\n",
            "SBD_OPTS=\"-n n1\"\n",
            "SBD_DEVICE=\"/dev/a; /dev/b\"\n",
        ));
        let without_disks = sbd_settings("SBD_DELAY_START=no\nSBD_WATCHDOG_DEV=/dev/wd2\n");
        let nodes = BTreeMap::from([("n1".to_owned(), with_disks), ("n2".to_owned(), without_disks)]);
        assert_eq!(
            config_lines(&nodes),
            [
                "SBD_DELAY_START=no",
                "",
                "Watchdogs:",
                "  n1: /dev/wd1",
                "  n2: /dev/wd2",
                "",
                "Devices:",
                "  n1: '/dev/a', '/dev/b'",
            ]
        );
    }
}
