//! `--dry-run`: runs a command on a copy of the CIB, then shows the difference and the scheduler's resulting actions. A
//! command that acts on the cluster instead of the CIB cannot run on a copy, so pcsd previews it.

use crate::Done;
use crate::commands::{Verb, cluster};
use crate::context::Context;
use crate::failure::Failure;
use crate::target_file::now;
use rhapsody_cib::Cib;
use rhapsody_ops::cib_diff;
use rhapsody_ops::resource::tree;
use rhapsody_rest::{self as rest, Call};
use rhapsody_scheduler::simulate::Request;
use rhapsody_status::preview;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Runs `verb` on a copy and shows the difference; nothing is written.
pub fn run(context: &mut Context, verb: &Verb, words: &[String]) -> Done {
    context.hold()?;
    (verb.run)(context, words)?;
    context.verify_held().map_err(|_| Failure::Reported)?;
    context.review_without_commit()?;
    if context.options.value("--output-format") == Some("json") {
        // The command's JSON output already contains the changes and the moves.
        return Ok(());
    }
    for line in consequences(context) {
        context.line(line);
    }
    Ok(())
}

/// Runs an action on the live cluster. With `--dry-run`, shows pcsd's preview of it instead.
pub fn run_or_preview<R: Serialize, T: DeserializeOwned>(
    context: &mut Context,
    call: Call<R, T>,
    request: &R,
) -> Done {
    if !context.options.has("--dry-run") {
        return context.run(call, request).map(drop);
    }
    // A request without fields may serialize as `null`, which becomes an empty map.
    let params = serde_json::from_value(call.params(request)).unwrap_or_default();
    let request = rest::preview::Request { command: call.name.to_owned(), params };
    let actions = context.run(rest::PREVIEW, &request)?.actions;
    context.line("Transition Summary:");
    if actions.is_empty() {
        context.line("  * Nothing to do");
    }
    for action in actions {
        context.line(format!("  * {action}"));
    }
    Ok(())
}

/// Returns the difference between the copy and the original CIB, followed by the scheduler's moves.
pub fn consequences(context: &Context) -> Vec<String> {
    let Some((before, after)) = context.held().filter(|_| context.has_changed()) else {
        return vec!["Nothing would change.".to_owned()];
    };
    let mut lines = vec!["The configuration would change:".to_owned()];
    lines.extend(cib_diff::lines(before, after));
    lines.push(String::new());
    lines.push("Transition Summary:".to_owned());
    // On a live cluster, removed resources are stopped before the change. In a file they are not.
    let is_live = context.origin.is_some();
    if is_live && let Some(with_stops) = preview::with_stopped(before, tree::gone(before, after), now()) {
        lines.extend(moves(&with_stops));
        lines
            .push("  * Then the configuration changes, and what else was stopped may start again".to_owned());
    } else {
        lines.extend(moves(after));
    }
    lines.extend(cluster::regressions(context, before, after));
    lines
}

/// The scheduler's moves for a CIB, as `rhapsody simulate` lists them.
pub fn moves(cib: &Cib) -> Vec<String> {
    match preview::transition_summary(cib, Request { now: now(), ..Request::default() }) {
        Ok(moves) if !moves.is_empty() => moves,
        Ok(_) if has_member(cib) => vec!["  * Nothing to do".to_owned()],
        Ok(_) => vec!["  * Nothing to do: no node is running".to_owned()],
        Err(problem) => vec![format!("  * not known: {problem}")],
    }
}

/// Returns whether the status section lists any node as joined.
fn has_member(cib: &Cib) -> bool {
    cib.status().is_some_and(|status| {
        cib.children_named(status, "node_state").any(|node| cib.attr(node, "join") == Some("member"))
    })
}
