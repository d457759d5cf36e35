//! Before a setup or an addition, hands the user's logins on the new hosts to the pcsd that will do the work. It
//! exchanges them for hosts' tokens, which this process never sees.

use super::acts_for_machine;
use crate::Done;
use crate::client::{error_of, known_hosts};
use crate::context::Context;
use rhapsody_requests::HOST_EXCHANGE_LOGINS;
use rhapsody_requests::workstation::Logins;

pub fn for_setup(context: &mut Context, nodes: &[&str]) -> Done {
    let replace_nodes = context.options.force();
    forward(context, nodes, replace_nodes)
}

pub fn for_addition(context: &mut Context, host: &str) -> Done {
    forward(context, &[host], false)
}

/// A host without a login is left to the command, because the cluster may know it already.
fn forward(context: &mut Context, names: &[&str], replace_nodes: bool) -> Done {
    let is_on_copy = ["-f", "--corosync_conf", "--dry-run"].iter().any(|option| context.options.has(option));
    if is_on_copy || context.held().is_some() || acts_for_machine(context) {
        return Ok(());
    }
    let warn = |reason: &str| eprintln!("Warning: your logins were not passed to the cluster: {reason}");
    let Ok(own) = known_hosts::load().inspect_err(|error| warn(&error.to_string())) else { return Ok(()) };
    let request = Logins {
        hosts: own.known_hosts.into_iter().filter(|(name, _)| names.contains(&name.as_str())).collect(),
        replace_nodes,
    };
    if request.hosts.is_empty() {
        return Ok(());
    }
    let response = context.run_raw(HOST_EXCHANGE_LOGINS, &request)?;
    match error_of(&response.reports) {
        Some(error) if error.code == "NOT_AUTHORIZED" || context.options.has("--skip-offline") => {
            warn(&error.message);
        }
        _ => return context.decode_response(HOST_EXCHANGE_LOGINS, response),
    }
    Ok(())
}
