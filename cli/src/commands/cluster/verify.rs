//! `cluster verify`: validates the configuration, and reports the scheduler's errors and warnings.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::file::now;
use crate::version::is_called_pcs;
use rhapsody_cib::{Cib, constraints, needs_pacemaker};
use rhapsody_scheduler::Options;
use rhapsody_status::{NodeKind, Status};
use serde_json::json;
use std::fmt;

/// An error or a warning about the configuration.
#[derive(serde::Serialize)]
pub struct Problem {
    /// False for a warning.
    pub is_error: bool,
    text: String,
}

impl Problem {
    fn error(text: impl Into<String>) -> Problem {
        Problem { is_error: true, text: text.into() }
    }

    fn warning(text: impl Into<String>) -> Problem {
        Problem { is_error: false, text: text.into() }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", if self.is_error { "error" } else { "warning" }, self.text)
    }
}

/// Fails if there is any [`Problem`] or upgrade warning. A warning is enough to fail.
pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let text = super::cib_text(context)?;
    let cib = Cib::parse(&text).map_err(|error| Failure::Message(format!("invalid cib: {error}")))?;
    warn_of_misread(&cib);
    super::deprecated::warnings(&cib).iter().for_each(|warning| eprintln!("Warning: {warning}"));
    // pcs is silent about these, and they are no fault of the CIB.
    let unsupported = if is_called_pcs() { Vec::new() } else { needs_pacemaker::all(&cib) };
    unsupported.iter().for_each(|resource| eprintln!("Warning: {resource}"));
    let problems = problems(&cib);
    let mut lines = upgrade_warnings(&cib);
    let is_valid = problems.is_empty() && lines.is_empty();
    if context.wants_json() {
        context.json(&json!({
            "valid": is_valid,
            "problems": problems,
            "upgrade_warnings": cib.upgrade_warnings(),
            "needs_pacemaker": Vec::from_iter(unsupported.iter().map(|resource| resource.id)),
        }))?;
    }
    if is_valid {
        return Ok(());
    }
    if context.options.has("--full") {
        lines.extend(problems.iter().map(Problem::to_string));
    } else {
        let errors = problems.iter().filter(|problem| problem.is_error).count();
        lines.push(format!("{errors} errors, {} warnings", problems.len() - errors));
        lines.push("Use --full for more details.".to_owned());
    }
    Err(Failure::Message(format!("invalid cib:\n{}", lines.join("\n"))))
}

/// Warns of settings that the cluster would misread. They do not change the exit code, because Pacemaker accepts such a
/// CIB.
pub fn warn_of_misread(cib: &Cib) {
    rhapsody_cib::misread::all(cib).iter().for_each(|setting| eprintln!("Warning: {setting}"));
}

/// Returns warnings for settings that the upgrade to the newest schema drops. Pacemaker's tools print these first.
pub fn upgrade_warnings(cib: &Cib) -> Vec<String> {
    cib.upgrade_warnings().into_iter().map(|text| format!("WARNING: {text}")).collect()
}

/// Validates the CIB and runs the scheduler on it, and returns the errors and warnings of both.
pub fn problems(cib: &Cib) -> Vec<Problem> {
    let now = now();
    let outcome = rhapsody_scheduler::schedule(&cib.upgraded(), &Options { now, ..Options::default() });
    let mut problems: Vec<Problem> =
        cib.errors().iter().map(|error| Problem::error(error.to_string())).collect();
    for issue in &outcome.issues {
        let is_ignored = issue.id.as_deref().is_some_and(|id| is_location_on_unknown_node(cib, id));
        if !is_ignored {
            problems.push(Problem { is_error: issue.is_error, text: issue.text.clone() });
        }
    }
    if constraints::orders(cib).any(|order| order.score().is_some()) {
        problems.push(Problem::warning("'score' in rsc_order is deprecated; use 'kind'"));
    }
    let status = Status::new(cib, now);
    let can_fence = outcome.model.config.settings.fencing && status.summary.quorate;
    if !can_fence {
        for node in status.nodes.iter().filter(|node| node.unclean && node.kind == NodeKind::Member) {
            problems.push(Problem::warning(format!("Node {} is unclean but cannot be fenced", node.name)));
        }
    }
    if problems.iter().any(|problem| problem.is_error) {
        // Pacemaker ends with this line after any error, and callers search for its exact text.
        problems.push(Problem::error("CIB did not pass schema validation"));
    }
    problems
}

/// Returns whether `id` is a location constraint on an unknown node. That is not an error, because the node may be
/// added later.
fn is_location_on_unknown_node(cib: &Cib, id: &str) -> bool {
    let location = constraints::locations(cib).find(|location| location.id() == id);
    let Some(name) = location.and_then(|location| location.node()) else { return false };
    let nodes = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    let mut configured = nodes.filter_map(|node| cib.attr(node, "uname"));
    !configured.any(|uname| uname.eq_ignore_ascii_case(name))
}
