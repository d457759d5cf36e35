//! `node standby`, `unstandby`, `maintenance` and `unmaintenance`: set or clear those modes on nodes.

use crate::Done;
use crate::commands::wait;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::node::standby::{MaintenanceAll, MaintenanceList, StandbyAll, StandbyList};
use rhapsody_ops::table;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::rolling::NodesOut;
use rhapsody_rest::wait::{Idle, Wait};

/// Switches the mode `attribute`, which is `standby` or `maintenance`, on or off.
pub fn run(context: &mut Context, words: &[String], attribute: &str, on: bool) -> Done {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::message("Cannot specify both --all and a list of nodes."));
    }
    wait::check_option(context)?;
    if context.options.has("--reason") || context.options.has("--until") {
        if context.options.has("-f") {
            return Err(Failure::message(
                "--reason and --until need a running cluster, and cannot be used with -f",
            ));
        }
        if !context.options.has("--dry-run") {
            return with_reason(context, words, attribute);
        }
    }
    if all {
        return match attribute {
            "standby" => context.change(table::NODE_STANDBY_UNSTANDBY_ALL, &StandbyAll { standby: on }),
            _ => {
                context.change(table::NODE_MAINTENANCE_UNMAINTENANCE_ALL, &MaintenanceAll { maintenance: on })
            }
        };
    }
    if words.is_empty() && context.options.has("-f") {
        return Err(Failure::message("Node(s) must be specified if -f is used"));
    }
    let node_names = if words.is_empty() { vec![local_node_name(context)?] } else { words.to_vec() };
    match attribute {
        "standby" => {
            context.change(table::NODE_STANDBY_UNSTANDBY_LIST, &StandbyList { standby: on, node_names })
        }
        _ => context.change(
            table::NODE_MAINTENANCE_UNMAINTENANCE_LIST,
            &MaintenanceList { maintenance: on, node_names },
        ),
    }
}

/// Sets the mode through pcsd, which also records `--reason` and `--until`.
fn with_reason(context: &mut Context, words: &[String], attribute: &str) -> Done {
    // This acts on the live cluster, while the other commands of a batch change only a copy.
    if context.target()?.is_file() {
        return Err(Failure::message("--reason and --until cannot be used in a batch"));
    }
    let mut request = NodesOut::default();
    (request.nodes, request.all) = (words.to_vec(), context.options.has("--all"));
    [request.reason, request.until] =
        ["--reason", "--until"].map(|name| context.options.value(name).map(str::to_owned));
    context
        .run(if attribute == "standby" { rest::NODE_STANDBY } else { rest::NODE_MAINTENANCE }, &request)?;
    match context.wait()? {
        Wait::No => Ok(()),
        wait_value => context.run(rest::NODE_WAIT, &Idle { wait_value }),
    }
}

/// Returns the name of the node that handles the request, which is the default node.
fn local_node_name(context: &mut Context) -> Result<String, Failure> {
    Ok(context.run(rest::CORE_MEMBERS, &Nothing {})?.local)
}
