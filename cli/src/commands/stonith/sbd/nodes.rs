//! `stonith sbd config`, `status`, `disable`: sbd on all nodes of the cluster.

use super::device::{dump, list};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::daemons::{sbd_devices as devices, sbd_settings as settings};
use rhapsody_rest::fencing::{DisableSbd, SbdState};
use serde_json::json;
use std::collections::BTreeMap;

/// Options that differ between nodes or are internal. They are left out of the list of common options.
const NOT_COMMON: &[&str] = &["SBD_WATCHDOG_DEV", "SBD_OPTS", "SBD_PACEMAKER", "SBD_DEVICE"];

pub fn config(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let texts = context.run(rest::SBD_CONFIG, &Nothing {})?;
    let nodes: BTreeMap<&String, BTreeMap<String, String>> =
        texts.iter().filter_map(|(node, text)| Some((node, settings(text.as_deref()?)))).collect();
    if nodes.is_empty() {
        eprintln!("No node has a configuration of sbd");
        return Ok(());
    }
    lines(&nodes).iter().for_each(|line| context.line(line));
    Ok(())
}

fn lines(nodes: &BTreeMap<&String, BTreeMap<String, String>>) -> Vec<String> {
    let mut lines = Vec::new();
    // The common options are equal on all nodes, so the first node's are shown.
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
    let with_devices: Vec<_> = nodes
        .iter()
        .map(|(node, config)| (node, devices(config)))
        .filter(|(_, paths)| !paths.is_empty())
        .collect();
    if !with_devices.is_empty() {
        lines.extend(["".to_owned(), "Devices:".to_owned()]);
        for (node, devices) in with_devices {
            let quoted: Vec<String> = devices.iter().map(|device| format!("'{device}'")).collect();
            lines.push(format!("  {node}: {}", quoted.join(", ")));
        }
    }
    lines
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let mut states = context.run(rest::SBD_STATUS, &Nothing {})?;
    states.sort_keys();
    let shown = |state: Option<bool>| match state {
        Some(true) => "YES",
        Some(false) => " NO",
        None => "N/A",
    };
    context.line("SBD STATUS\n<node name>: <installed> | <enabled> | <running>");
    for (node, SbdState { installed, enabled, running }) in &states {
        context.line(format!("{node}: {} | {} | {}", shown(*installed), shown(*enabled), shown(*running)));
    }
    let local = context.run(rest::SBD_LOCAL_CONFIG, &Nothing {})?;
    let Some(config) = local else { return Ok(()) };
    for device in devices(&settings(&config)) {
        let full = context.options.has("--full").then(|| ("SBD header", dump(&device)));
        for (title, read) in std::iter::once(("Messages list", list(&device))).chain(full) {
            match read {
                Ok(text) => context.line(format!("\n{title} on device '{device}':\n{}", text.trim_end())),
                Err(error) => eprintln!("Warning: Unable to read device '{device}': {error}"),
            }
        }
    }
    Ok(())
}

pub fn disable(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    eprintln!("Disabling SBD service...");
    context.run(
        rest::SBD_DISABLE_SBD,
        &DisableSbd { force_flags: context.force_flags(), ..DisableSbd::default() },
    )
}

/// Prints this node's settings as JSON, for scripts written for older versions of pcs.
pub fn local_config(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    match context.run(rest::SBD_LOCAL_CONFIG, &Nothing {})? {
        Some(text) => {
            context.line(json!(settings(&text)).to_string());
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
        let one = settings(
            "# sbd\nSBD_DELAY_START=no\nSBD_WATCHDOG_DEV=/dev/wd1\nSBD_OPTS=\"-n n1\"\nSBD_DEVICE=\"/dev/a; /dev/b\"\n",
        );
        let two = settings("SBD_DELAY_START=no\nSBD_WATCHDOG_DEV=/dev/wd2\n");
        let (n1, n2) = ("n1".to_owned(), "n2".to_owned());
        let nodes = BTreeMap::from([(&n1, one), (&n2, two)]);
        assert_eq!(
            lines(&nodes),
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
