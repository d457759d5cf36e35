//! `node standby`, `unstandby`, `maintenance` and `unmaintenance`: set or clear those modes on nodes.

use crate::commands::wait;
use crate::context::Context;
use crate::failure::Failure;
use crate::{Done, grammar};
use rhapsody_ops::node::standby::{MaintenanceAll, MaintenanceList, StandbyAll, StandbyList};
use rhapsody_ops::table;
use rhapsody_requests as requests;
use rhapsody_requests::rolling::NodesOut;
use rhapsody_requests::wait::{Idle, Wait};

#[derive(Clone, Copy)]
pub enum Mode {
    Standby,
    Maintenance,
}

/// Puts the nodes into `mode`. `--reason` and `--until` are recorded by pcsd on the live cluster, so a dry run leaves
/// them out and shows only the change of the mode.
pub fn enter(context: &mut Context, words: &[String], mode: Mode) -> Done {
    check_arguments(context, words)?;
    if context.options.has("--reason") || context.options.has("--until") {
        if context.options.has("-f") {
            return Err(Failure::message(
                "--reason and --until need a running cluster, and cannot be used with -f",
            ));
        }
        if !context.options.has("--dry-run") {
            return enter_with_reason(context, words, mode);
        }
    }
    set_in_cib(context, words, mode, true)?;
    if matches!(mode, Mode::Standby) && context.options.has("--dry-run") && context.origin.is_some() {
        warn_of_copies(context, words)?;
    }
    Ok(())
}

/// A dry run works on a copy of the CIB, and only pcsd can read the mirrors.
fn warn_of_copies(context: &mut Context, words: &[String]) -> Done {
    if context.cib()?.is_none_or(|cib| rhapsody_ops::volume::mirrors(cib).is_empty()) {
        return Ok(());
    }
    let mut nodes = NodesOut::default();
    (nodes.nodes, nodes.all) = (words.to_vec(), context.options.has("--all"));
    let params = serde_json::from_value(requests::NODE_STANDBY.params(&nodes)).unwrap_or_default();
    let request = requests::preview::Request { command: requests::NODE_STANDBY.name.to_owned(), params };
    let mut reports = context.run_raw(requests::PREVIEW, &request)?.reports;
    reports.retain(|report| report.message.code == rhapsody_reports::messages::only_good_copy("").code);
    crate::output::reports::print(&reports, false);
    Ok(())
}

pub fn leave(context: &mut Context, words: &[String], mode: Mode) -> Done {
    check_arguments(context, words)?;
    set_in_cib(context, words, mode, false)
}

fn check_arguments(context: &Context, words: &[String]) -> Done {
    if context.options.has("--all") && !words.is_empty() {
        return Err(Failure::message("Cannot specify both --all and a list of nodes."));
    }
    wait::check_option(context)
}

/// Sets the mode's node attribute on all nodes, on the named ones, or by default on the local node.
fn set_in_cib(context: &mut Context, words: &[String], mode: Mode, enabled: bool) -> Done {
    if context.options.has("--all") {
        return match mode {
            Mode::Standby => {
                context.restrict(table::NODE_STANDBY_UNSTANDBY_ALL, &StandbyAll { standby: enabled })
            }
            Mode::Maintenance => context
                .change(table::NODE_MAINTENANCE_UNMAINTENANCE_ALL, &MaintenanceAll { maintenance: enabled }),
        };
    }
    if words.is_empty() && context.options.has("-f") {
        return Err(Failure::message("Node(s) must be specified if -f is used"));
    }
    let node_names = if words.is_empty() { vec![super::local_name(context)?] } else { words.to_vec() };
    match mode {
        Mode::Standby => {
            let request = StandbyList { standby: enabled, node_names };
            context.restrict(table::NODE_STANDBY_UNSTANDBY_LIST, &request)
        }
        Mode::Maintenance => {
            let request = MaintenanceList { maintenance: enabled, node_names };
            context.change(table::NODE_MAINTENANCE_UNMAINTENANCE_LIST, &request)
        }
    }
}

/// Sets the mode through pcsd, which also records `--reason` and `--until`.
fn enter_with_reason(context: &mut Context, words: &[String], mode: Mode) -> Done {
    // This acts on the live cluster, while the other commands of a batch change only a copy.
    if context.target()?.is_file() {
        return Err(Failure::message("--reason and --until cannot be used in a batch"));
    }
    let mut request = NodesOut {
        nodes: words.to_vec(),
        all: context.options.has("--all"),
        reason: context.options.value("--reason").map(str::to_owned),
        ..Default::default()
    };
    let force = context.options.has("--force");
    request.until =
        context.options.value("--until").map(|text| grammar::end_time(text, force)).transpose()?;
    let call = match mode {
        Mode::Standby => requests::NODE_STANDBY,
        Mode::Maintenance => requests::NODE_MAINTENANCE,
    };
    context.run(call, &request)?;
    match context.wait()? {
        Wait::No => Ok(()),
        wait_value => context.run(requests::NODE_WAIT, &Idle { wait_value }),
    }
}
