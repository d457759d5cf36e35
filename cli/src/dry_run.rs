//! `--dry-run`: a command on a copy of the CIB, then what it would have changed, and what the
//! scheduler would have done about it.

use crate::Done;
use crate::commands::Verb;
use crate::context::Context;
use crate::output::cib_diff;
use crate::target_file;
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_ops::resource::tree;
use rhapsody_scheduler::simulate::{self, Request};
use rhapsody_status::Status;
use rhapsody_status::simulation::Text;

/// Runs `verb` on a copy and shows the difference; nothing is written.
pub fn run(context: &mut Context, verb: &Verb, words: &[String]) -> Done {
    context.hold()?;
    (verb.run)(context, words)?;
    context.verify_held().map_err(|_| crate::failure::Failure::Told)?;
    if context.options.value("--output-format") == Some("json") {
        // Its answer has all of it.
        return Ok(());
    }
    for line in consequences(context) {
        context.line(line);
    }
    Ok(())
}

/// The difference between the copy and what it was made from, and the scheduler's moves.
pub fn consequences(context: &Context) -> Vec<String> {
    let Some((before, after)) = context.held().filter(|_| context.has_changed()) else {
        return vec!["Nothing would change.".to_owned()];
    };
    let mut lines = vec!["The configuration would change:".to_owned()];
    lines.extend(cib_diff::lines(before, after));
    lines.push(String::new());
    lines.push("Transition Summary:".to_owned());
    // In a file nothing is stopped before.
    match context.origin.as_ref().and_then(|_| stopped_first(before, after)) {
        Some(first) => {
            lines.extend(moves(&first));
            lines.push(
                "  * Then the configuration changes, and what else was stopped may start again".to_owned(),
            );
        }
        None => lines.extend(moves(after)),
    }
    lines
}

/// What is removed and runs is stopped while the configuration still says how, and what depends on it
/// with it: the CIB by which the cluster does that.
fn stopped_first(before: &Cib, after: &Cib) -> Option<Cib> {
    let status = Status::new(before, target_file::now());
    let runs = |e: &Element| status.find(&tree::id(before, *e)).iter().any(|resource| resource.active);
    let removed: Vec<Element> = tree::gone(before, after).into_iter().filter(runs).collect();
    let mut first = (!removed.is_empty()).then(|| before.clone())?;
    for resource in removed {
        let block = first.insert(resource, 0, "meta_attributes");
        first.set_attr(block, "id", &format!("{}-removed", tree::id(before, resource)));
        // Whatever else says what it should be.
        first.set_attr(block, "score", "INFINITY");
        nvpair::set(&mut first, block, "target-role", "Stopped");
    }
    Some(first)
}

/// The scheduler's moves for a CIB, as `rhapsody simulate` lists them.
pub fn moves(cib: &Cib) -> Vec<String> {
    let request = Request { now: target_file::now(), plan: true, ..Request::default() };
    let mut out = Text::default();
    if let Err(problem) = simulate::simulate(cib.document(), &request, &mut out) {
        return vec![format!("  * not known: {problem}")];
    }
    let moves: Vec<String> = out
        .text
        .lines()
        .skip_while(|line| *line != "Transition Summary:")
        .skip(1)
        .map(str::to_owned)
        .collect();
    if !moves.is_empty() {
        return moves;
    }
    let running = cib.status().is_some_and(|status| {
        cib.children_named(status, "node_state").any(|node| cib.attr(node, "join") == Some("member"))
    });
    vec![match running {
        true => "  * Nothing to do".to_owned(),
        false => "  * Nothing to do: no node is running".to_owned(),
    }]
}
