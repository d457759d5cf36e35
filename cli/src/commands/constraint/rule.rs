//! `constraint location RESOURCE rule ...`. With `constraint%ID` in place of the resource, it adds a rule to that
//! constraint.

use super::location::target;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::constraint::rule::Request;
use rhapsody_ops::constraint::set::Options;
use rhapsody_ops::table;

const OPTIONS: &[&str] = &["id", "role", "score", "score-attribute", "resource-discovery", "constraint-id"];

pub fn run(context: &mut Context, resource: &str, words: &[String]) -> Done {
    let request = request(context, words)?;
    if let Some(constraint) = resource.strip_prefix("constraint%") {
        if !request.constraint_options.is_empty() {
            return Err(usage());
        }
        let request = Request { add_to: Some(constraint.to_owned()), ..request };
        return context.change(table::CONSTRAINT_LOCATION_CREATE_WITH_RULE, &request);
    }
    let (resource_id, pattern) = target(resource)?;
    let resource_id_type = if pattern { "REGEX" } else { "PLAIN" }.to_owned();
    context.change(
        table::CONSTRAINT_LOCATION_CREATE_WITH_RULE,
        &Request { resource_id_type, resource_id, ..request },
    )
}

/// Parses the options and the expression of a rule.
fn request(context: &Context, words: &[String]) -> Result<Request, Failure> {
    let mut rule_options = Options::new();
    let mut constraint_options = Options::new();
    let mut option_count = 0;
    while let Some((name, value)) = words.get(option_count).and_then(|word| word.split_once('=')) {
        if !OPTIONS.contains(&name) {
            break;
        }
        match name {
            "constraint-id" => constraint_options.insert("id".to_owned(), value.to_owned()),
            "resource-discovery" => constraint_options.insert(name.to_owned(), value.to_owned()),
            _ => rule_options.insert(name.to_owned(), value.to_owned()),
        };
        option_count += 1;
    }
    let rule = &words[option_count..];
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
