//! `constraint config`: all constraints as data.

use crate::dto::constraints::{self, Constraints};
use crate::rules;
use crate::work::{Stop, Work};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    /// Evaluate whether each rule is currently in effect.
    pub evaluate_rules: bool,
}

/// Reads all constraints.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<Constraints, Stop> {
    if !request.evaluate_rules {
        return Ok(constraints::read(&work.cib, &|_| None));
    }
    let doc = &work.cib;
    let now = work.env.now;
    Ok(constraints::read(doc, &|rule| Some(rules::in_effect(doc, rule, now))))
}
