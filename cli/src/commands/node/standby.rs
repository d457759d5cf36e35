//! `node standby`, `unstandby`, `maintenance`, `unmaintenance`

use crate::Done;
use crate::commands::wait;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::node::standby::{MaintenanceAll, MaintenanceList, StandbyAll, StandbyList};
use rhapsody_ops::table;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;

pub fn run(context: &mut Context, words: &[String], attribute: &str, on: bool) -> Done {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::message("Cannot specify both --all and a list of nodes."));
    }
    wait::refuse_on_file(context)?;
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
    let node_names = if words.is_empty() { vec![own_name(context)?] } else { words.to_vec() };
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

/// Without a name the node that is asked is meant.
fn own_name(context: &mut Context) -> Result<String, Failure> {
    Ok(context.run(rest::CORE_MEMBERS, &Nothing {})?.local)
}
