//! `constraint config`, and the listing of each kind of constraint.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::constraints_text::{self, Full};
use crate::output::{cmd, constraints_cmd, json};
use crate::settings;
use rhapsody_ops::constraint::config::Request;
use rhapsody_ops::dto::constraints::Constraints;
use rhapsody_ops::table;

fn get(context: &mut Context) -> Result<Constraints, Failure> {
    let evaluate_rules = settings::rules_are_evaluated();
    context.run_for_display(table::CONSTRAINT_GET_CONFIG, &Request { evaluate_rules })
}

pub fn all(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    print(context, |_| {})
}

pub fn location(context: &mut Context, words: &[String]) -> Done {
    match words {
        [] => print(context, |constraints| {
            let location = std::mem::take(&mut constraints.location);
            let location_set = std::mem::take(&mut constraints.location_set);
            *constraints = Constraints { location, location_set, ..Constraints::default() };
        }),
        [by, ids @ ..] if by == "resources" || by == "nodes" => print_grouped(context, by == "nodes", ids),
        _ => Err(usage()),
    }
}

pub fn order(context: &mut Context, words: &[String]) -> Done {
    print_kind(context, words, |constraints| Constraints {
        order: std::mem::take(&mut constraints.order),
        order_set: std::mem::take(&mut constraints.order_set),
        ..Constraints::default()
    })
}

pub fn colocation(context: &mut Context, words: &[String]) -> Done {
    print_kind(context, words, |constraints| Constraints {
        colocation: std::mem::take(&mut constraints.colocation),
        colocation_set: std::mem::take(&mut constraints.colocation_set),
        ..Constraints::default()
    })
}

pub fn ticket(context: &mut Context, words: &[String]) -> Done {
    print_kind(context, words, |constraints| Constraints {
        ticket: std::mem::take(&mut constraints.ticket),
        ticket_set: std::mem::take(&mut constraints.ticket_set),
        ..Constraints::default()
    })
}

fn print_kind(context: &mut Context, words: &[String], pick: fn(&mut Constraints) -> Constraints) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    print(context, |constraints| *constraints = pick(constraints))
}

/// Leaves out constraints whose rules are all expired.
fn remove_expired(constraints: &mut Constraints) {
    constraints.location.retain(|location| {
        let rules = &location.attributes.rules;
        rules.is_empty() || rules.iter().any(|rule| rule.in_effect != "EXPIRED")
    });
}

fn print(context: &mut Context, pick: impl FnOnce(&mut Constraints)) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    if format != "text" && context.options.has("--full") {
        return Err(Failure::Message(format!(
            "option '--full' is not compatible with '{format}' output format."
        )));
    }
    let mut constraints = get(context)?;
    pick(&mut constraints);
    if !context.options.has("--all") {
        remove_expired(&mut constraints);
    }
    match format {
        "json" => context.line(json::pretty(&constraints)),
        "cmd" => {
            let commands = constraints_cmd::all(&constraints);
            for warning in &commands.warnings {
                eprintln!("Warning: {warning}");
            }
            context.line(cmd::join_commands(&commands.commands));
        }
        _ => {
            let full = Full(context.options.has("--full"));
            for line in constraints_text::all(&constraints, full) {
                context.line(line);
            }
        }
    }
    Ok(())
}

/// Runs `location config resources|nodes [ID...]`, which groups the constraints by resource or by node.
fn print_grouped(context: &mut Context, by_node: bool, ids: &[String]) -> Done {
    let mut constraints = get(context)?;
    if !context.options.has("--all") {
        remove_expired(&mut constraints);
    }
    let full = Full(context.options.has("--full"));
    let (lines, omits_rules) = match by_node {
        true => constraints_text::by_node(&constraints, ids, full),
        false => (constraints_text::by_resource(&constraints, ids, full), false),
    };
    if omits_rules {
        eprintln!("Warning: Constraints with rules are not displayed.");
    }
    for line in lines {
        context.line(line);
    }
    Ok(())
}
