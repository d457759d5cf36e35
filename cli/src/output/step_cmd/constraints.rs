//! The commands for steps that add constraints, or change the tags that constraints refer to.

use crate::output::command_line::CommandLine;
use rhapsody_ops::constraint::{colocation, location, order, rule, set, ticket};
use rhapsody_ops::tag;

pub fn add_location(request: &location::Request) -> CommandLine {
    let kind = if request.is_pattern { "regexp" } else { "resource" };
    let mut line = CommandLine::new("-- constraint location add")
        .words(&request.id)
        .word(&format!("{kind}%{}", request.resource));
    for preference in &request.preferences {
        line = line.word(&preference.node).option("score", Some(&preference.score));
    }
    line.option("resource-discovery", request.resource_discovery.as_ref())
}

pub fn add_location_rule(request: &rule::Request) -> CommandLine {
    let kind = if request.resource_id_type == "REGEX" { "regexp" } else { "resource" };
    CommandLine::new("-- constraint location")
        .word(&format!("{kind}%{}", request.resource_id))
        .raw("rule")
        .option("id", request.rule_options.get("id"))
        .option("constraint-id", request.constraint_options.get("id"))
        .option("resource-discovery", request.constraint_options.get("resource-discovery"))
        .pairs(request.rule_options.iter().filter(|(name, _)| *name != "id"))
        .word(&request.rule)
}

pub fn add_colocation(request: &colocation::Request) -> CommandLine {
    CommandLine::new("-- constraint colocation add")
        .words(&request.role)
        .word(&request.resource)
        .raw("with")
        .words(&request.with_role)
        .word(&request.with)
        .pairs(&request.options)
}

pub fn add_order(request: &order::Request) -> CommandLine {
    CommandLine::new("-- constraint order")
        .words(&request.first_action)
        .word(&request.first)
        .raw("then")
        .words(&request.then_action)
        .word(&request.then)
        .pairs(&request.options)
}

pub fn add_ticket(request: &ticket::Request) -> CommandLine {
    CommandLine::new("-- constraint ticket add")
        .word(&request.ticket_key)
        .words(request.options.get("rsc-role"))
        .word(&request.resource_id)
        .pairs(request.options.iter().filter(|(name, _)| *name != "rsc-role"))
}

pub fn add_set_constraint(command: &str, request: &set::Request) -> CommandLine {
    let mut line = CommandLine::new(command);
    for set in &request.resource_set_list {
        line = line.keyword_words("set", &set.ids).pairs(&set.options);
    }
    line.keyword_pairs("setoptions", &request.constraint_options)
}

pub fn update_tag(request: &tag::UpdateRequest) -> CommandLine {
    CommandLine::new("tag update")
        .word(&request.tag_id)
        .keyword_words("add", &request.idref_add)
        .keyword_words("remove", &request.idref_remove)
}
