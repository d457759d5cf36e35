//! Formats constraints as the commands that create them.

use super::cmd::{pair, quote};
use super::constraints_text::{Options, order_options, push, set_options};
use super::resources_cmd::Commands;
use rhapsody_ops::dto::constraints::{Constraints, Set};

/// Returns the commands for all constraints. A constraint that no command can express is left out with a warning.
pub fn all(constraints: &Constraints) -> Commands {
    let mut out = Commands::default();
    for constraint in &constraints.location {
        location(&mut out, constraint);
    }
    for constraint in &constraints.location_set {
        let id = &constraint.attributes.constraint_id;
        out.warnings.push(format!(
            "Constraint '{id}' is left out: no command creates a location constraint with sets"
        ));
    }
    for constraint in &constraints.colocation {
        colocation(&mut out, constraint);
    }
    for constraint in &constraints.colocation_set {
        let id = &constraint.attributes.constraint_id;
        let mut options: Options = Vec::new();
        push(&mut options, "id", Some(id.clone()));
        push(&mut options, "score", constraint.attributes.score.clone());
        if constraint.attributes.influence.is_some() {
            warn_unsupported(&mut out, "Option 'influence'", id);
            continue;
        }
        if !constraint.attributes.lifetime.is_empty() {
            warn_unsupported(&mut out, "Lifetime configuration", id);
            continue;
        }
        sets(&mut out, "rhapsody -- constraint colocation", &constraint.resource_sets, options);
    }
    for constraint in &constraints.order {
        order(&mut out, constraint);
    }
    for constraint in &constraints.order_set {
        let mut options: Options = Vec::new();
        push(&mut options, "id", Some(constraint.attributes.constraint_id.clone()));
        options.extend(order_options(&constraint.attributes));
        if constraint.attributes.require_all.is_some() {
            warn_unsupported(&mut out, "Option 'require-all'", &constraint.attributes.constraint_id);
            continue;
        }
        sets(&mut out, "rhapsody -- constraint order", &constraint.resource_sets, options);
    }
    for constraint in &constraints.ticket {
        let role = constraint.role.as_ref().map(|role| format!("{} ", quote(role))).unwrap_or_default();
        let mut options: Options = Vec::new();
        push(&mut options, "id", Some(constraint.attributes.constraint_id.clone()));
        push(&mut options, "loss-policy", constraint.attributes.loss_policy.clone());
        out.commands.push(vec![
            format!(
                "rhapsody -- constraint ticket add {} {role}{}",
                quote(&constraint.attributes.ticket),
                quote(&constraint.resource_id)
            ),
            format!("  {}", options_line(&options)),
        ]);
    }
    for constraint in &constraints.ticket_set {
        let mut options: Options = Vec::new();
        push(&mut options, "id", Some(constraint.attributes.constraint_id.clone()));
        push(&mut options, "loss-policy", constraint.attributes.loss_policy.clone());
        push(&mut options, "ticket", Some(constraint.attributes.ticket.clone()));
        sets(&mut out, "rhapsody -- constraint ticket", &constraint.resource_sets, options);
    }
    out
}

fn options_line(options: &Options) -> String {
    options.iter().map(|(name, value)| pair(name, value)).collect::<Vec<_>>().join(" ")
}

fn warn_unsupported(out: &mut Commands, what: &str, id: &str) {
    out.warnings
        .push(format!("Constraint '{id}' is left out, because no command sets this part of it: {what}"));
}

fn location(out: &mut Commands, constraint: &rhapsody_ops::dto::constraints::Location) {
    let attributes = &constraint.attributes;
    let id = &attributes.constraint_id;
    let target = match (&constraint.resource_id, &constraint.resource_pattern) {
        (Some(id), _) => format!("resource%{id}"),
        (None, pattern) => format!("regexp%{}", pattern.as_deref().unwrap_or("")),
    };
    if !attributes.lifetime.is_empty() {
        return warn_unsupported(out, "Lifetime configuration", id);
    }
    if constraint.role.is_some() {
        return warn_unsupported(out, "Option 'role'", id);
    }
    if let Some(node) = &attributes.node {
        let score = attributes.score.as_deref().unwrap_or("INFINITY");
        let mut lines = vec![format!(
            "rhapsody -- constraint location add {} {} {} {}",
            quote(id),
            quote(&target),
            quote(node),
            pair("score", score)
        )];
        if let Some(discovery) = &attributes.resource_discovery {
            lines.push(format!("  {}", pair("resource-discovery", discovery)));
        }
        out.commands.push(lines);
        return;
    }
    if attributes.rules.len() > 1 {
        out.warnings.push(format!(
            "Constraint '{id}' has several rules; the commands create one constraint for each"
        ));
    }
    for (position, rule) in attributes.rules.iter().enumerate() {
        let mut options: Vec<String> = vec![pair("id", &rule.id)];
        // Only the first rule's constraint can use the original id.
        if position == 0 {
            options.push(pair("constraint-id", id));
        }
        if let Some(discovery) = &attributes.resource_discovery {
            options.push(pair("resource-discovery", discovery));
        }
        let mut rule_options: Vec<_> =
            rule.options.iter().filter(|(name, _)| *name != "boolean-op").collect();
        rule_options.sort();
        options.extend(rule_options.iter().map(|(name, value)| pair(name, value)));
        out.commands.push(vec![
            format!("rhapsody -- constraint location {} rule", quote(&target)),
            format!("  {}", options.join(" ")),
            format!("  {}", quote(&rule.as_string)),
        ]);
    }
}

fn colocation(out: &mut Commands, constraint: &rhapsody_ops::dto::constraints::Colocation) {
    let id = &constraint.attributes.constraint_id;
    if constraint.attributes.influence.is_some() {
        return warn_unsupported(out, "Option 'influence'", id);
    }
    if !constraint.attributes.lifetime.is_empty() {
        return warn_unsupported(out, "Lifetime configuration", id);
    }
    if constraint.node_attribute.is_some() {
        return warn_unsupported(out, "Option 'node-attribute'", id);
    }
    if constraint.resource_instance.is_some() || constraint.with_resource_instance.is_some() {
        return warn_unsupported(out, "Resource instance", id);
    }
    let side = |role: &Option<String>, id: &str| match role {
        Some(role) => format!("{} {}", quote(role), quote(id)),
        None => quote(id),
    };
    let mut options: Options = Vec::new();
    push(&mut options, "id", Some(id.clone()));
    push(&mut options, "score", constraint.attributes.score.clone());
    out.commands.push(vec![
        format!(
            "rhapsody -- constraint colocation add {} with {}",
            side(&constraint.resource_role, &constraint.resource_id),
            side(&constraint.with_resource_role, &constraint.with_resource_id)
        ),
        format!("  {}", options_line(&options)),
    ]);
}

fn order(out: &mut Commands, constraint: &rhapsody_ops::dto::constraints::Order) {
    let id = &constraint.attributes.constraint_id;
    if constraint.first_resource_instance.is_some() || constraint.then_resource_instance.is_some() {
        return warn_unsupported(out, "Resource instance", id);
    }
    let side = |action: &Option<String>, id: &str| match action {
        Some(action) => format!("{} {}", quote(action), quote(id)),
        None => quote(id),
    };
    let mut options: Options = Vec::new();
    push(&mut options, "id", Some(id.clone()));
    options.extend(order_options(&constraint.attributes));
    out.commands.push(vec![
        format!(
            "rhapsody -- constraint order {} then {}",
            side(&constraint.first_action, &constraint.first_resource_id),
            side(
                &constraint.then_action.clone().or(constraint.first_action.clone()),
                &constraint.then_resource_id
            )
        ),
        format!("  {}", options_line(&options)),
    ]);
}

fn sets(out: &mut Commands, head: &str, sets: &[Set], options: Options) {
    if let Some(set) = sets.iter().find(|set| set.ordering.is_some()) {
        out.warnings.push(format!(
            "A constraint is left out, because no command sets the option 'ordering' of its resource set \
             '{}'",
            set.set_id
        ));
        return;
    }
    let mut lines = vec![head.to_owned()];
    for set in sets {
        let mut words: Vec<String> = set.resources_ids.iter().map(|id| quote(id)).collect();
        words.extend(set_options(set).iter().map(|(name, value)| pair(name, value)));
        lines.push(format!("  set {}", words.join(" ")));
    }
    if !options.is_empty() {
        lines.push(format!("  setoptions {}", options_line(&options)));
    }
    out.commands.push(lines);
}
