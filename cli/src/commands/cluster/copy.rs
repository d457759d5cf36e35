//! `cluster copy` and `copy undo`: shows the changes on each node, asks, and has pcsd make them.

use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::{Done, Failure};
use rhapsody_requests as requests;
use rhapsody_requests::copy::{CopyFiles, FileAction, FileChange};
use rhapsody_text::printable;

pub fn run(context: &mut Context, paths: &[String]) -> Done {
    change(context, paths, false)
}

pub fn undo(context: &mut Context, paths: &[String]) -> Done {
    change(context, paths, true)
}

fn change(context: &mut Context, paths: &[String], is_undo: bool) -> Done {
    if paths.is_empty() {
        return Err(usage());
    }
    let mut request = CopyFiles::default();
    (request.paths, request.undo, request.force_flags) = (paths.to_vec(), is_undo, context.force_flags());
    request.from = context.options.value("--from").map(str::to_owned);
    request.to =
        context.options.value("--to").iter().flat_map(|to| to.split(',')).map(str::to_owned).collect();
    request.exclude = context.options.values("--exclude");
    request.delete = context.options.has("--delete");

    let plan = context.run(requests::CLUSTER_COPY_PLAN, &request)?;
    plan.changes.iter().for_each(|change| crate::dry_run::show_action(context, describe(change)));
    if !plan.changed {
        context.line("No file needs to change");
    } else if !plan.services.is_empty() {
        context.line(printable::line(&format!("Used by: {}", plan.services.join(", "))));
    }
    if context.options.has("--dry-run") {
        return Ok(());
    }
    context.flush()?;
    // Without changes, the command still ends the warning about an unfinished copy.
    if plan.changed {
        confirm::require(context, "This changes the listed files")?;
    }
    request.plan = Some(plan.plan);
    let copied = context.run(requests::CLUSTER_COPY, &request)?;
    // pcsd takes a request that has nothing left to do for a repetition. Here another copy has come first.
    if plan.changed && !copied.changed {
        return Err(Failure::message(
            "the files have changed since the plan was made, and nothing was copied",
        ));
    }
    for FileChange { node, path, kept_as, .. } in &copied.changes {
        if let Some(kept) = kept_as {
            context.line(printable::line(&format!("{node}: the replaced {path} is kept as {kept}")));
        }
    }
    if copied.changed {
        context.line("Done. Nothing was reloaded or restarted.");
    }
    if !copied.services.is_empty() {
        context.line("'rhapsody cluster check' shows which spares are no longer proven.");
    }
    Ok(())
}

fn describe(change: &FileChange) -> String {
    let FileChange { node, path, before, after, .. } = change;
    let what = match change.action {
        FileAction::Create => format!("create the {after} {path}"),
        FileAction::Delete => format!("delete the {before} {path}"),
        FileAction::SetAccess if change.access.is_none() => format!("change the attributes of {path}"),
        FileAction::SetAccess => format!("change the owner or mode of {path}"),
        _ if before != after => format!("replace the {before} {path} with a {after}"),
        _ => format!("replace {path}"),
    };
    let access = change.access.as_ref().map(|access| format!(" ({access})"));
    format!("{node}: {what}{}", access.unwrap_or_default())
}
