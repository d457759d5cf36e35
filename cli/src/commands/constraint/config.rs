//! `constraint config`, and the listing of each kind of constraint.

use crate::Done;
use crate::commands::config::omissions::{self, Scope};
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::nvset_text::Ids;
use crate::output::{cmd, constraints_cmd, constraints_text, json, locations_text};
use crate::settings;
use rhapsody_ops::constraint::config::Request;
use rhapsody_ops::dto::constraints::{Constraints, Location};
use rhapsody_ops::table;

pub fn all(context: &mut Context, words: &[String]) -> Done {
    print_selected(context, words, |all| all)
}

/// Lists the location constraints. After `resources` or `nodes` the text is grouped, and JSON is only filtered.
pub fn location(context: &mut Context, words: &[String]) -> Done {
    match words {
        [keyword, ids @ ..] if keyword == "resources" => print_by_resource(context, ids),
        [keyword, names @ ..] if keyword == "nodes" => print_by_node(context, names),
        _ => print_selected(context, words, |all| Constraints {
            location: all.location,
            location_set: all.location_set,
            ..Constraints::default()
        }),
    }
}

pub fn order(context: &mut Context, words: &[String]) -> Done {
    print_selected(context, words, |all| Constraints {
        order: all.order,
        order_set: all.order_set,
        ..Constraints::default()
    })
}

pub fn colocation(context: &mut Context, words: &[String]) -> Done {
    print_selected(context, words, |all| Constraints {
        colocation: all.colocation,
        colocation_set: all.colocation_set,
        ..Constraints::default()
    })
}

pub fn ticket(context: &mut Context, words: &[String]) -> Done {
    print_selected(context, words, |all| Constraints {
        ticket: all.ticket,
        ticket_set: all.ticket_set,
        ..Constraints::default()
    })
}

/// Prints the constraints that `select` keeps, in the requested format. `words` must be empty.
fn print_selected(context: &mut Context, words: &[String], select: fn(Constraints) -> Constraints) -> Done {
    no_arguments(words)?;
    let format = context.format(&["cmd", "json", "text"])?;
    if format != "text" && !context.wants_own_json() && context.options.has("--full") {
        return Err(Failure::Message(format!(
            "option '--full' is not compatible with '{format}' output format."
        )));
    }
    let constraints = select(read(context)?);
    match format {
        "json" => context.line(json::pretty(&constraints)),
        "cmd" => {
            let export = constraints_cmd::all(&constraints);
            omissions::warn(context, &Scope::Objects(ids(&constraints)), &export.warnings)?;
            context.line(cmd::join_commands(&export.commands));
        }
        _ => {
            let lines = constraints_text::all(&constraints, full_option(context));
            lines.iter().for_each(|line| context.line(line));
        }
    }
    Ok(())
}

fn ids(constraints: &Constraints) -> Vec<&String> {
    let mut ids = Vec::new();
    ids.extend(constraints.location.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.location_set.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.colocation.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.colocation_set.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.order.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.order_set.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.ticket.iter().map(|each| &each.attributes.constraint_id));
    ids.extend(constraints.ticket_set.iter().map(|each| &each.attributes.constraint_id));
    ids
}

/// Prints the location constraints of the given resources, or of all, grouped by resource.
fn print_by_resource(context: &mut Context, ids: &[String]) -> Done {
    let constraints = read(context)?;
    if context.wants_own_json() {
        return print_locations(context, constraints, |it| {
            ids.is_empty() || locations_text::is_requested(it, ids)
        });
    }
    let lines = locations_text::by_resource(&constraints.location, ids, full_option(context));
    lines.iter().for_each(|line| context.line(line));
    Ok(())
}

/// Prints the location constraints on the given nodes, or on all, grouped by node.
fn print_by_node(context: &mut Context, names: &[String]) -> Done {
    let constraints = read(context)?;
    if constraints.location.iter().any(|constraint| !constraint.attributes.rules.is_empty()) {
        eprintln!("Warning: Constraints with rules are not displayed.");
    }
    if context.wants_own_json() {
        return print_locations(context, constraints, |it| {
            it.attributes.node.as_ref().is_some_and(|node| names.is_empty() || names.contains(node))
        });
    }
    let lines = locations_text::by_node(&constraints.location, names, full_option(context));
    lines.iter().for_each(|line| context.line(line));
    Ok(())
}

/// Prints some location constraints as JSON, in the shape of the whole list.
fn print_locations(context: &mut Context, all: Constraints, keep: impl Fn(&Location) -> bool) -> Done {
    let location = all.location.into_iter().filter(keep).collect();
    context.json(&Constraints { location, ..Constraints::default() })
}

/// Reads the constraints. Without `--all`, those whose rules have all expired are left out.
fn read(context: &mut Context) -> Result<Constraints, Failure> {
    let request = Request { evaluate_rules: settings::can_evaluate_rules_or_warn() };
    let mut constraints: Constraints = context.run_for_display(table::CONSTRAINT_GET_CONFIG, &request)?;
    if !context.options.has("--all") {
        constraints.location.retain(|location| {
            let rules = &location.attributes.rules;
            rules.is_empty() || rules.iter().any(|rule| rule.in_effect != "EXPIRED")
        });
    }
    Ok(constraints)
}

fn full_option(context: &Context) -> Ids {
    Ids::shown_if(context.options.has("--full"))
}
