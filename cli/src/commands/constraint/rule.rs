//! `constraint location RESOURCE rule ...`. With `constraint%ID` in place of the resource, it adds a rule to that
//! constraint.

use super::location::Subject;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::constraint::rule::Request;
use rhapsody_ops::constraint::set::Options;
use rhapsody_ops::table;

pub fn run(context: &mut Context, resource: &str, words: &[String]) -> Done {
    let request = parse_request(context, words)?;
    if let Some(constraint) = resource.strip_prefix("constraint%") {
        // The options of an existing constraint cannot be changed here.
        if !request.constraint_options.is_empty() {
            return Err(usage());
        }
        let request = Request { add_to: Some(constraint.to_owned()), ..request };
        return context.change(table::CONSTRAINT_LOCATION_CREATE_WITH_RULE, &request);
    }
    let subject = Subject::parse(resource)?;
    let resource_id_type = if subject.is_pattern { "REGEX" } else { "PLAIN" }.to_owned();
    let request = Request { resource_id_type, resource_id: subject.resource, ..request };
    context.change(table::CONSTRAINT_LOCATION_CREATE_WITH_RULE, &request)
}

/// Parses `[NAME=VALUE...] EXPRESSION`. The expression begins at the first word that is not a known option.
fn parse_request(context: &Context, words: &[String]) -> Result<Request, Failure> {
    let mut rule_options = Options::new();
    let mut constraint_options = Options::new();
    let mut rule = words;
    while let [word, rest @ ..] = rule {
        let Some((name, value)) = word.split_once('=') else { break };
        let (options, name) = match name {
            "id" | "role" | "score" | "score-attribute" => (&mut rule_options, name),
            "resource-discovery" => (&mut constraint_options, name),
            "constraint-id" => (&mut constraint_options, "id"),
            _ => break,
        };
        options.insert(name.to_owned(), value.to_owned());
        rule = rest;
    }
    if rule.is_empty() {
        return Err(usage());
    }
    warn_if_unquoted(rule);
    Ok(Request {
        rule: rule.join(" "),
        rule_options,
        constraint_options,
        force_flags: context.force_flags(),
        ..Request::default()
    })
}

/// Warns if a rule is given as several arguments, which pcs deprecates.
pub fn warn_if_unquoted(rule: &[String]) {
    if rule.len() > 1 {
        deprecated!("A rule in several arguments is deprecated; quote it as one");
    }
}
