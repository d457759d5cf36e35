//! Checks of a changed corosync.conf against the engine and the running nodes, before any node receives it.

use crate::commands::runner;
use crate::run::{Ctx, Done};
use rhapsody_conf::{Conf, needs_stop};
use rhapsody_reports::{Report, messages};
use std::collections::BTreeMap;

/// Refuses a change to unsafe settings, with which no node would start.
pub fn refuse_unsafe(ctx: &Ctx, after: &Conf, before: &Conf) -> Done {
    match after.unsafe_since(before).filter(|_| !ctx.app.engine().capabilities().all_settings) {
        Some(problem) => Err(ctx.stop(messages::corosync_config_invalid_not_sent(&problem.to_string()))),
        None => Ok(()),
    }
}

/// Refuses changes that a running cluster cannot reload, if any node runs.
pub fn check_reloadable(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Done {
    let (old, new) = (before.settings(), after.settings());
    let mut unreloadable = needs_stop(&old, &new);
    // Corosync reads these only at its start, and sbd and the quorum device rely on the file being in force.
    let changes_quorum_rules = old.quorum.auto_tie_breaker != new.quorum.auto_tie_breaker
        || old.quorum.last_man_standing != new.quorum.last_man_standing;
    if changes_quorum_rules && ctx.app.engine().capabilities().external_daemons {
        unreloadable.push("auto_tie_breaker and last_man_standing".to_owned());
    }
    if unreloadable.is_empty() || running.is_empty() {
        return Ok(());
    }
    Err(ctx.stop(messages::corosync_not_running_check_finished_running(&unreloadable, running)))
}

/// If all addresses of a running node change, checks that it has the new ones. Otherwise its peers would lose it.
pub async fn check_addresses(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Done {
    let old_addresses: BTreeMap<String, Vec<(u8, String)>> =
        before.settings().nodes.into_iter().map(|node| (node.name, node.addresses)).collect();
    let mut outcome = Ok(());
    for node in after.settings().nodes.into_iter().filter(|node| running.contains(&node.name)) {
        let old = old_addresses.get(&node.name).map(Vec::as_slice).unwrap_or_default();
        if node.addresses.iter().any(|address| old.contains(address)) {
            continue;
        }
        let addresses: Vec<&str> = node.addresses.iter().map(|(_, address)| address.as_str()).collect();
        let missing = runner::nodes::missing_addresses(ctx, &node.name, &addresses).await;
        if !missing.is_empty() {
            let missing: Vec<&str> = missing.iter().map(String::as_str).collect();
            outcome = Err(
                ctx.fail(Report::error(messages::node_addresses_elsewhere(&missing)).on_node(&node.name))
            );
        }
    }
    outcome
}
