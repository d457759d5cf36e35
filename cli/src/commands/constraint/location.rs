//! `constraint location`: the forms `prefers`, `avoids` and `add`. Rules are in `rule.rs`.

use super::warn_of_bare_score;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar;
use rhapsody_ops::constraint::location::{Preference, Request};
use rhapsody_ops::table;
use rhapsody_ops::values;

const DEFAULT_SCORE: &str = "INFINITY";

pub fn run(context: &mut Context, words: &[String]) -> Done {
    match words {
        [] => super::config::location(context, words),
        [resource, verb, rule @ ..] if verb == "rule" => super::rule::run(context, resource, rule),
        [resource, verb, nodes @ ..] if verb == "prefers" => {
            add_preferences(context, resource, parse_nodes(nodes)?)
        }
        [resource, verb, nodes @ ..] if verb == "avoids" => {
            add_preferences(context, resource, parse_nodes(nodes)?.into_iter().map(negated).collect())
        }
        _ => Err(usage()),
    }
}

/// The resources that a location constraint applies to.
pub struct Subject {
    /// A resource's id, or a regular expression for ids.
    pub resource: String,
    pub is_pattern: bool,
}

impl Subject {
    /// Parses `regexp%PATTERN`, `resource%ID` or a plain id.
    pub fn parse(word: &str) -> Result<Subject, Failure> {
        match word.split_once('%') {
            Some(("regexp", pattern)) => Ok(Subject { resource: pattern.to_owned(), is_pattern: true }),
            Some(("resource" | "", id)) => Ok(Subject { resource: id.to_owned(), is_pattern: false }),
            Some((other, _)) => Err(Failure::Message(format!(
                "'{other}' is not an allowed type for '{word}', use regexp, resource"
            ))),
            None => Ok(Subject { resource: word.to_owned(), is_pattern: false }),
        }
    }
}

/// Parses one or more of `NODE[=SCORE]`.
fn parse_nodes(words: &[String]) -> Result<Vec<Preference>, Failure> {
    if words.is_empty() {
        return Err(usage());
    }
    let mut preferences = Vec::new();
    for word in words {
        let (node, score) = word.split_once('=').unwrap_or((word, DEFAULT_SCORE));
        if node.is_empty() {
            return Err(Failure::Message(format!("missing node name in '{word}'")));
        }
        preferences.push(Preference { node: node.to_owned(), score: score.to_owned() });
    }
    Ok(preferences)
}

/// Changes the sign of the score. An invalid score stays as it is, so that the error quotes what the user wrote.
fn negated(mut preference: Preference) -> Preference {
    if values::is_score(&preference.score) {
        preference.score = match preference.score.strip_prefix('-') {
            Some(positive) => positive.to_owned(),
            None => format!("-{}", preference.score),
        };
    }
    preference
}

fn add_preferences(context: &mut Context, resource: &str, preferences: Vec<Preference>) -> Done {
    let Subject { resource, is_pattern } = Subject::parse(resource)?;
    let request =
        Request { resource, is_pattern, preferences, force: context.options.force(), ..Request::default() };
    context.change(table::CONSTRAINT_LOCATION_ADD, &request)
}

/// Runs `ID RESOURCE NODE [SCORE] [NAME=VALUE...]`.
pub fn add(context: &mut Context, words: &[String]) -> Done {
    let [id, resource, node, rest @ ..] = words else { return Err(usage()) };
    let (mut score, options) = match rest {
        [score, options @ ..] if !score.contains('=') => {
            warn_of_bare_score();
            (score.clone(), options)
        }
        _ => (DEFAULT_SCORE.to_owned(), rest),
    };
    let mut resource_discovery = None;
    for (name, value) in grammar::pairs(options)? {
        match name.as_str() {
            "score" => score = value,
            "resource-discovery" => resource_discovery = Some(value),
            _ => {
                return Err(Failure::Message(format!(
                    "bad option '{name}', allowed options are: 'resource-discovery', 'score'"
                )));
            }
        }
    }
    let Subject { resource, is_pattern } = Subject::parse(resource)?;
    let request = Request {
        resource,
        is_pattern,
        preferences: vec![Preference { node: node.clone(), score }],
        id: Some(id.clone()),
        resource_discovery,
        force: context.options.force(),
    };
    context.change(table::CONSTRAINT_LOCATION_ADD, &request)
}
