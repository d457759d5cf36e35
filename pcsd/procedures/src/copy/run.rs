//! Asks the nodes, and takes the steps of a copy or an undo.

use super::plan::{Listings, Plan};
use super::{Change, Content, Contents, Failure, LinkQuery, Notes, Reply, Routes, is_within};
use crate::{Ctx, Done, Stop};
use futures_util::future::join_all;
use rhapsody_reports::{Message, Report, messages};
use rhapsody_requests::copy::{Copied, CopyFiles, FileAction, FileChange, PATHS_MAX};
use rhapsody_text::printable;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    /// Finds what would make the changes fail, and writes nothing.
    Check,
    /// Saves the present versions, and writes the new ones where no service reads them.
    Stage,
    Discard,
    /// Renames the staged files. It stops at a path that has changed since the listing.
    Install,
}

/// Returns what [`run`] would change.
pub async fn preview(ctx: &Ctx, request: &CopyFiles) -> Done<Copied> {
    Ok(prepare(ctx, request).await?.1)
}

/// The caller has the cluster lock.
pub async fn run(ctx: &Ctx, request: &CopyFiles) -> Done<Copied> {
    let (plan, copied) = prepare(ctx, request).await?;
    if copied.changed && request.plan.as_ref().is_some_and(|confirmed| *confirmed != copied.plan) {
        return Err(ctx.stop(messages::copy_refused("the files have changed since the plan was made")));
    }
    let mut contents = Contents::new();
    for (node, wanted) in &plan.fetches {
        let fetched = ctx.fetch_files(node, wanted).await;
        contents.extend(fetched.map_err(|failure| ctx.fail(failed(node, failure, messages::copy_refused)))?);
    }
    require_lock(ctx)?;
    if !publish(ctx, &plan, &plan.pending).await {
        return Err(ctx.stop(messages::copy_failed("no node can record the copy, so nothing was changed")));
    }
    let done = install(ctx, &plan, &contents).await;
    let mut notes = plan.pending.clone();
    if !done.is_empty() && require_lock(ctx).is_ok() {
        notes = plan.notes_after(&done);
        publish(ctx, &plan, &notes).await;
    }
    for unfinished in notes.unfinished(&ctx.listed_nodes()) {
        ctx.warning(messages::copy_unfinished(&unfinished.advice()));
    }
    if done.len() == plan.work.len() { Ok(copied) } else { Err(Stop) }
}

/// Returns the nodes that have all their changes. The reasons of the others are reported.
async fn install<'a>(ctx: &Ctx, plan: &'a Plan, contents: &Contents) -> Vec<&'a String> {
    if require_lock(ctx).is_err() {
        return Vec::new();
    }
    let staged = take(ctx, plan, Step::Stage, contents).await;
    if ctx.is_cancelled() {
        ctx.report(Report::error(messages::procedure_cancelled("the copy")));
    } else if require_lock(ctx).is_err() {
        return Vec::new();
    } else if staged.len() == plan.work.len() || ctx.is_planted("InstallsUnstaged") {
        return take(ctx, plan, Step::Install, &Contents::new()).await;
    }
    ctx.report(Report::error(messages::copy_failed("no file was changed on any node")));
    take(ctx, plan, Step::Discard, &Contents::new()).await;
    Vec::new()
}

/// Takes a step on all nodes at once, and returns those on which it has succeeded.
async fn take<'a>(ctx: &Ctx, plan: &'a Plan, step: Step, all: &Contents) -> Vec<&'a String> {
    let mut requests = Vec::new();
    for (node, work) in &plan.work {
        let needed = work.changes.iter().filter_map(|change| all.get_key_value(change.to.digest()?));
        let contents: Contents = needed.map(|(digest, text)| (digest.clone(), text.clone())).collect();
        requests.push(async move { (node, ctx.take_step(node, step, work, &contents).await) });
    }
    let mut done = Vec::new();
    for (node, reply) in join_all(requests).await {
        match reply {
            Ok(()) => done.push(node),
            // The node's next copy removes what is left.
            Err(_) if step == Step::Discard => {}
            Err(failure) if step == Step::Check => ctx.report(failed(node, failure, messages::copy_refused)),
            Err(failure) => ctx.report(failed(node, failure, messages::copy_failed)),
        }
    }
    done
}

fn failed(node: &str, failure: Failure, message: fn(&str) -> Message) -> Report {
    match failure {
        Failure::Silent(message) => Report::error(*message).on_node(node),
        Failure::Refused(reason) => Report::error(message(&reason)).on_node(node),
    }
}

fn require_lock(ctx: &Ctx) -> Done {
    if ctx.has_lock() { Ok(()) } else { Err(ctx.stop(messages::procedure_lost_lock())) }
}

/// Stores the notes on the nodes of the plan and on this one, which pass them on. Returns whether any node has them.
async fn publish(ctx: &Ctx, plan: &Plan, notes: &Notes) -> bool {
    if ctx.is_planted("NotesNothing") {
        return true;
    }
    let (mut all, here) = (plan.known.clone(), ctx.own_name().await);
    all.merge(notes);
    let nodes = plan.work.keys().filter(|node| **node != here).chain([&here]);
    join_all(nodes.map(|node| ctx.swap_notes(node, &all))).await.iter().any(Result::is_ok)
}

/// Makes the plan, and fails if anything speaks against it. It changes nothing.
async fn prepare(ctx: &Ctx, request: &CopyFiles) -> Done<(Plan, Copied)> {
    let source = match &request.from {
        Some(node) => node.clone(),
        None => ctx.own_name().await,
    };
    let invalid = |reason: String| ctx.stop(messages::command_invalid_payload(reason));
    let mut request = request.clone();
    request.paths = roots(&request.paths).map_err(invalid)?;
    if !request.exclude.is_empty() {
        request.exclude = roots(&request.exclude).map_err(invalid)?;
    }
    let is_below = |path: &String| request.paths.iter().any(|root| root != path && is_within(path, root));
    if let Some(path) = request.exclude.iter().find(|path| !is_below(path)) {
        return Err(invalid(format!("the excluded '{}' is not below a named path", path.escape_debug())));
    }
    let nodes = select_nodes(&request, &source, ctx.listed_nodes()).map_err(invalid)?;
    let (listings, away) = list(ctx, &request, &source, &nodes).await?;

    let mut plan = Plan::new(&request, &source, &listings, &away, ctx.now());
    plan.known.merge(&ctx.own_notes());
    let routes = follow_links(ctx, &plan.link_queries(&request, &source, &listings)).await?;
    plan.object_to_links(&request, &source, &routes);
    plan.warnings.iter().for_each(|warning| ctx.warning(messages::copy_leaves_difference(warning)));
    let mut is_refused = false;
    for objection in &plan.objections {
        let refusal = if objection.is_open_for_writing {
            messages::copy_refused_for_open_file
        } else {
            messages::copy_refused
        };
        let message = refusal(&printable::line(&objection.text));
        let report = if objection.is_forceable {
            Report::unless_forced(request.force_flags.force(), message)
        } else {
            Report::error(message)
        };
        is_refused |= report.is_error();
        ctx.report(if objection.node.is_empty() { report } else { report.on_node(&objection.node) });
    }
    if is_refused || take(ctx, &plan, Step::Check, &Contents::new()).await.len() < plan.work.len() {
        return Err(Stop);
    }

    let mut copied = Copied::default();
    for (node, work) in &plan.work {
        copied.changes.extend(work.changes.iter().map(|change| describe(&plan, node, change)));
    }
    (copied.changed, copied.away, copied.plan) = (!copied.changes.is_empty(), away, plan.fingerprint());
    Ok((plan, copied))
}

async fn follow_links(ctx: &Ctx, queries: &BTreeMap<String, LinkQuery>) -> Done<BTreeMap<String, Routes>> {
    let replies = join_all(queries.iter().map(|(node, query)| ctx.follow_links(node, query))).await;
    let check = |(node, reply): (&String, Reply<Routes>)| {
        Ok((node.clone(), reply.map_err(|failure| ctx.fail(failed(node, failure, messages::copy_refused)))?))
    };
    queries.keys().zip(replies).map(check).collect()
}

/// The named paths in their plain form, without those that are inside another.
pub(super) fn roots(paths: &[String]) -> Result<Vec<String>, String> {
    if paths.is_empty() || paths.len() > PATHS_MAX {
        return Err(format!("name between 1 and {PATHS_MAX} paths"));
    }
    let mut plain = Vec::new();
    for path in paths {
        let names: Vec<&str> = path.split('/').filter(|name| !matches!(*name, "" | ".")).collect();
        if !path.starts_with('/') || names.is_empty() || names.contains(&"..") || path.contains('\0') {
            return Err(format!("'{}' is not an absolute path below / without '..'", path.escape_debug()));
        }
        plain.push(format!("/{}", names.join("/")));
    }
    plain.sort();
    plain.dedup();
    let is_outermost = |path: &&String| !plain.iter().any(|other| other != *path && is_within(path, other));
    Ok(plain.iter().filter(is_outermost).cloned().collect())
}

fn select_nodes(
    request: &CopyFiles,
    source: &String,
    mut members: Vec<String>,
) -> Result<Vec<String>, String> {
    if request.undo && (request.from.is_some() || request.delete) {
        return Err("an undo takes neither 'from' nor 'delete'".to_owned());
    }
    if let Some(node) = request.to.iter().chain([source]).find(|node| !members.contains(node)) {
        return Err(format!("'{}' is not a node of this cluster", node.escape_debug()));
    }
    members.retain(|node| {
        request.to.is_empty() || request.to.contains(node) || (node == source && !request.undo)
    });
    Ok(members)
}

/// Returns the listings, and the nodes that are skipped because they do not answer.
async fn list(
    ctx: &Ctx,
    request: &CopyFiles,
    source: &str,
    nodes: &[String],
) -> Done<(Listings, Vec<String>)> {
    let CopyFiles { paths, exclude, .. } = request;
    let replies = join_all(nodes.iter().map(|node| ctx.list_files(node, paths, exclude))).await;
    let is_included = |path: &String| !exclude.iter().any(|excluded| is_within(path, excluded));
    let (mut listings, mut away) = (Listings::new(), Vec::new());
    for (node, reply) in nodes.iter().zip(replies) {
        match reply {
            Ok(mut listing) => {
                listing.found.retain(|path, _| is_included(path));
                listing.index.0.retain(|path, _| is_included(path));
                listings.insert(node.clone(), listing);
            }
            Err(Failure::Silent(message)) if request.undo || node != source => {
                if request.force_flags.skip_offline() {
                    ctx.report(Report::warning(*message).on_node(node));
                    away.push(node.clone());
                } else {
                    ctx.report(Report::error(*message).on_node(node).forceable("SKIP_OFFLINE_NODES"));
                }
            }
            Err(failure) => ctx.report(failed(node, failure, messages::copy_refused)),
        }
    }
    if listings.len() + away.len() < nodes.len() {
        return Err(Stop);
    }
    if listings.is_empty() {
        return Err(ctx.stop(messages::copy_refused("none of the nodes answers")));
    }
    Ok((listings, away))
}

fn describe(plan: &Plan, node: &str, Change { path, from, to, .. }: &Change) -> FileChange {
    let mut described = FileChange::default();
    (described.node, described.path) = (node.to_owned(), path.clone());
    (described.before, described.after) = (from.content.noun().to_owned(), to.content.noun().to_owned());
    described.action = match (&from.content, &to.content) {
        (Content::Absent, _) => FileAction::Create,
        (_, Content::Absent) => FileAction::Delete,
        (old, new) if old == new => FileAction::SetAccess,
        _ => FileAction::Replace,
    };
    if to.content != Content::Absent
        && (from.mode, &from.owner, &from.group) != (to.mode, &to.owner, &to.group)
    {
        described.access = Some(format!("{}:{} {:04o}", to.owner, to.group, to.mode));
    }
    // No other node has these versions, and no undo may bring them back.
    let is_unique = plan.on_source.contains(&(node.to_owned(), path.clone()))
        || plan.objections.iter().any(|objection| objection.node == node && objection.path == *path);
    described.kept_as = from.digest().filter(|_| is_unique).cloned();
    described
}
