//! Query parameters. An unknown one is refused: a misspelt `dry_run` must not change the cluster.

use super::events::EventKind;
use super::problem::Problem;
use schemars::SchemaGenerator;
use serde_json::{Value, json};

const SECONDS_MAX: u64 = 3600;

#[derive(Clone, Copy)]
pub struct Parameter {
    pub name: &'static str,
    values: Values,
    description: &'static str,
}

#[derive(Clone, Copy)]
enum Values {
    Flag,
    Seconds,
    OneOf(&'static [&'static str]),
    EventKinds,
}

const fn parameter(name: &'static str, values: Values, description: &'static str) -> Parameter {
    Parameter { name, values, description }
}

pub const DRY_RUN: Parameter = parameter("dry_run", Values::Flag, "Change nothing, and return a `preview`.");
pub const FORCE: Parameter =
    parameter("force", Values::Flag, "Override the errors that have a `force_code`.");
pub const ASYNC: Parameter = parameter("async", Values::Flag, "Answer at once, with a task.");
pub const WAIT: Parameter =
    parameter("wait", Values::Seconds, "Seconds to wait until the cluster has acted.");
pub const AWAIT: Parameter = parameter("wait", Values::Seconds, "Seconds to wait for the end of the task.");
pub const KIND: Parameter = parameter("kind", Values::EventKinds, "Send only these kinds of event.");
pub const ROLE: Parameter = parameter(
    "role",
    Values::OneOf(&["started", "promoted", "unpromoted"]),
    "The role that counts as healthy: by default `promoted` in a promotable clone, and otherwise `started`.",
);

impl Parameter {
    fn check(&self, value: &str) -> Result<(), String> {
        let one_of = |words: &[&str]| {
            words
                .contains(&value)
                .then_some(())
                .ok_or_else(|| format!("expected one of {}", words.join(", ")))
        };
        match self.values {
            Values::Flag => one_of(&["true", "false"]),
            Values::OneOf(words) => one_of(words),
            Values::Seconds if value.parse().is_ok_and(|seconds| (1..=SECONDS_MAX).contains(&seconds)) => {
                Ok(())
            }
            Values::Seconds => Err(format!("expected 1 to {SECONDS_MAX} seconds")),
            Values::EventKinds => value.split(',').try_for_each(|kind| EventKind::parse(kind).map(drop)),
        }
    }

    pub fn openapi(&self, generator: &mut SchemaGenerator) -> Value {
        let schema = match self.values {
            Values::Flag => json!({"type": "boolean"}),
            Values::Seconds => json!({"type": "integer", "minimum": 1, "maximum": SECONDS_MAX}),
            Values::OneOf(words) => json!({"type": "string", "enum": words}),
            Values::EventKinds => json!(generator.subschema_for::<Vec<EventKind>>()),
        };
        json!({"name": self.name, "in": "query", "description": self.description, "schema": schema})
    }
}

pub struct Query(Vec<(String, String)>);

impl Query {
    pub fn parse(text: &str, allowed: &[Parameter]) -> Result<Query, Problem> {
        let mut query = Query(Vec::new());
        for (name, value) in form_urlencoded::parse(text.as_bytes()).into_owned() {
            let checked = match allowed.iter().find(|parameter| parameter.name == name) {
                None => Err("this route has no such parameter".to_owned()),
                Some(parameter)
                    if query.text(&name).is_some() && !matches!(parameter.values, Values::EventKinds) =>
                {
                    Err("it is given twice".to_owned())
                }
                Some(parameter) => parameter.check(&value),
            };
            checked
                .map_err(|reason| Problem::refused(400, &format!("query parameter '{name}': {reason}")))?;
            query.0.push((name, value));
        }
        Ok(query)
    }

    pub fn text(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub fn has(&self, flag: Parameter) -> bool {
        self.text(flag.name) == Some("true")
    }

    pub fn wait(&self) -> Option<u64> {
        self.text(WAIT.name)?.parse().ok()
    }

    pub fn kinds(&self) -> Vec<EventKind> {
        let lists = self.0.iter().filter(|(name, _)| name == KIND.name);
        lists.flat_map(|(_, list)| list.split(',')).filter_map(|kind| EventKind::parse(kind).ok()).collect()
    }
}
