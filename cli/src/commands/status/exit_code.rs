//! `status --exit-code`: tells a script whether there is a problem.

use super::model;
use crate::Done;
use crate::commands::refuse_options;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_readiness::problems;
use rhapsody_reports::conditions::{Condition, Kind, Trait};
use rhapsody_requests::{HOST_SUMMARY, Nothing};
use serde_json::{Value, json};

const HAS_PROBLEM: u8 = 2;

pub fn check_options(context: &Context) -> Done {
    if !context.options.has("--exit-code") {
        Ok(())
    } else if crate::version::is_called_pcs() {
        refuse_options(["--exit-code"].into_iter())
    } else if context.options.has("--follow") {
        Err(Failure::message("--follow does not end, so it takes no --exit-code"))
    } else {
        Ok(())
    }
}

/// The result of the command that has printed `status`.
pub fn of(context: &mut Context, mut status: Value) -> Done {
    if !context.options.has("--exit-code") {
        return Ok(());
    }
    if !has_problem(&status) {
        if let Some(summary) = host_summary(context)? {
            // The CIB learns of a lost quorum later than the engine does.
            status["summary"]["quorate"] = summary["quorate"].clone();
        } else {
            let cib = model::cib(context)?;
            status["problems"] = json!(Vec::from_iter(
                problems::of_cib(&cib, model::now(), None).iter().map(Condition::to_problem)
            ));
        }
    }
    if has_problem(&status) { Err(Failure::Code(HAS_PROBLEM)) } else { Ok(()) }
}

/// Returns `None` for a file, whose status has no list of problems.
fn host_summary(context: &mut Context) -> Result<Option<Value>, Failure> {
    if context.options.has("-f") {
        return Ok(None);
    }
    let response = context.run_raw(HOST_SUMMARY, &Nothing {})?;
    context.handle_response(response).map(Some)
}

fn has_problem(status: &Value) -> bool {
    let mut entries =
        ["problems", "warnings"].into_iter().filter_map(|list| status[list].as_array()).flatten();
    status["summary"]["quorate"] != true
        || entries.any(|entry| {
            entry["code"].as_str().and_then(Kind::find).is_none_or(|kind| !kind.has(Trait::Harmless))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_known_quorum_without_problems_is_sound() {
        let status = |quorate: Option<bool>, code: &str| json!({"summary": {"quorate": quorate}, "problems": [{"code": code}]});
        assert!(!has_problem(&status(Some(true), "FENCING_OFF")));
        assert!(has_problem(&status(Some(true), "NODE_DOWN")));
        assert!(has_problem(&status(Some(false), "FENCING_OFF")));
        assert!(has_problem(&status(None, "FENCING_OFF")));
    }
}
