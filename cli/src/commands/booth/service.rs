//! The commands for booth's daemon on this host: its status, granting and revoking tickets, and the arbitrator's
//! service.

use super::instance;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::program;
use rhapsody_ops::booth::config_path;
use std::path::Path;

pub fn status(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let conf = config_path(&instance::name(context)?);
    let mut outputs = std::collections::BTreeMap::new();
    for (title, subcommand) in [("DAEMON STATUS:", "status"), ("TICKETS:", "list"), ("PEERS:", "peers")] {
        let output = program::run("booth", &[subcommand, "-c", &conf])
            .map_err(|error| Failure::Message(format!("unable to get status of booth daemon: {error}")))?;
        if context.wants_json() {
            outputs.insert(subcommand, output);
        } else {
            context.line(format!("{title}\n{}\n", output.trim_end()));
        }
    }
    if context.wants_json() { context.json(&outputs) } else { Ok(()) }
}

pub fn grant(context: &mut Context, words: &[String]) -> Done {
    request_ticket(context, words, "grant")
}

pub fn revoke(context: &mut Context, words: &[String]) -> Done {
    request_ticket(context, words, "revoke")
}

/// Runs `booth ACTION` for a ticket, at the named site or else at this cluster's site.
fn request_ticket(context: &mut Context, words: &[String], action: &str) -> Done {
    let (ticket, site) = match words {
        [ticket] => (ticket, super::resource::site_address(context)?),
        [ticket, site] => (ticket, site.clone()),
        _ => return Err(usage()),
    };
    let conf = config_path(&instance::name(context)?);
    let output = program::run("booth", &[action, "-s", &site, ticket, "-c", &conf]).map_err(|error| {
        Failure::Message(format!(
            "unable to {action} booth ticket '{ticket}' for site '{site}', reason: {error}"
        ))
    })?;
    output.lines().for_each(|line| context.line(line));
    Ok(())
}

/// A subcommand of `systemctl`.
#[derive(Clone, Copy)]
pub enum UnitAction {
    Enable,
    Disable,
    Start,
    Stop,
}

/// Runs `systemctl` on the unit of the instance's arbitrator.
pub fn control(context: &mut Context, words: &[String], action: UnitAction) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let (subcommand, past_tense) = match action {
        UnitAction::Enable => ("enable", "enabled"),
        UnitAction::Disable => ("disable", "disabled"),
        UnitAction::Start => ("start", "started"),
        UnitAction::Stop => ("stop", "stopped"),
    };
    let unit = format!("booth@{}", instance::name(context)?);
    let failed = |reason: &str| Failure::Message(format!("Unable to {subcommand} {unit}: {reason}"));
    if !Path::new("/run/systemd/system").exists() {
        return Err(failed("booth's arbitrator is a unit of systemd, which does not run on this host"));
    }
    program::run("systemctl", &[subcommand, &unit]).map_err(|error| failed(&error))?;
    // `systemctl` changes the links in this directory, and does not flush them to disk.
    let links = Path::new(rhapsody_host::system::ADMIN_UNITS);
    rhapsody_host::files::sync_tree(links).map_err(|error| failed(&error.to_string()))?;
    eprintln!("{unit} {past_tense}");
    Ok(())
}
