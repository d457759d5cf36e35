//! Adapts the status to its reader: the commands get the reader's hosts, and a person sees each failed action once,
//! and no prediction during an outage.
//!
//! The text may come from the pcsd of another version, so it stays whole unless its layout matches the data.

use super::full::Fetched;
use crate::context::Context;
use crate::output::advice;
use rhapsody_readiness::problems;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_text::printable;
use serde_json::Value;

const TITLE: &str = "\nFailed Resource Actions:\n";

/// The text of the status for its reader.
pub fn for_reader(context: &Context, shown: &Fetched) -> String {
    let is_full = context.options.has("--full");
    let is_brief = crate::colour::is_for_a_person() && !is_full;
    let text = is_brief.then(|| without_repeats(shown)).flatten();
    let mut adapted = shown.problems.clone();
    adapted.retain(|it| !(it.kind == Kind::NotReady && is_brief && problems::is_outage(&shown.problems)));
    advice::for_reader(context, adapted.iter_mut().flat_map(Condition::commands_mut));
    text.unwrap_or_else(|| shown.text.clone()).replacen(
        &block(&shown.problems, is_full),
        &block(&adapted, is_full),
        1,
    )
}

fn block(listed: &[Condition], is_full: bool) -> String {
    problems::lines(listed, &[], is_full).iter().map(|line| format!("{}\n", printable::line(line))).collect()
}

fn without_repeats(shown: &Fetched) -> Option<String> {
    let (before, rest) = shown.text.split_once(TITLE)?;
    let (items, after) = rest.split_at(rest.find("\n\n").map_or(rest.len(), |end| end + 1));
    let failures = shown.status["failures"].as_array().filter(|all| all.len() == items.lines().count())?;
    let mut listed = Vec::from_iter(&shown.problems);
    listed.retain(|problem| matches!(problem.kind, Kind::ResourceFails | Kind::ResourceBlocked));
    // Of many problems, only the first are printed.
    listed.retain(|problem| {
        problems::lines([*problem], &[], true).first().is_some_and(|line| before.contains(line))
    });
    let is_listed = |failure| {
        listed.iter().flat_map(|problem| &problem.resources).any(|id| Some(id.as_str()) == resource(failure))
    };
    let kept = items.split_inclusive('\n').zip(failures).filter(|(_, failure)| !is_listed(*failure));
    let kept: String = kept.map(|(line, _)| line).collect();
    Some([before, if kept.is_empty() { "" } else { TITLE }, &kept, after].concat())
}

/// The resource in the key of an operation, which is `RESOURCE[:INSTANCE]_TASK_INTERVAL`. A record without a key has only its id.
fn resource(failure: &Value) -> Option<&str> {
    let suffix = format!("_{}_{}", failure["task"].as_str()?, failure["interval_ms"]);
    let key = failure["op_key"].as_str().or(failure["id"].as_str())?;
    key.strip_suffix(&suffix).or(key.strip_suffix("_last_failure_0"))?.split(':').next()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_status::Status;

    #[test]
    fn a_failure_is_shown_once() {
        let cib =
            rhapsody_cib::Cib::parse(include_str!("../../../tests/sessions/cibs/why_failed.xml")).unwrap();
        let status = Status::new(&cib, 0);
        let problems = problems::of_cib(&cib, 0, None);
        let data = serde_json::json!(status);
        let text = |status: &Status, lines: &[String]| {
            status.pcs_text_with(&Default::default(), Default::default(), lines)
        };
        let brief = |lines: &[String]| {
            without_repeats(&Fetched {
                text: text(&status, lines),
                status: data.clone(),
                problems: problems.clone(),
                overview: None,
            })
            .unwrap()
        };
        let lines = problems::lines(&problems, &[], true);
        assert_eq!(brief(&lines), text(&Status { failures: Vec::new(), ..status.clone() }, &lines));
        assert_eq!(brief(&[]), text(&status, &[]));
    }
}
