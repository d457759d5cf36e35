//! Commits the working copy to the cluster, or discards it.

use super::remove::active_resources;
use super::work_and_host;
use crate::check::{Scope, check, validation_errors};
use crate::language::Kind;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{WorkingCopy, name_of, objects};
use crate::{node, say};
use rhapsody_cib::Cib;
use rustc_hash::FxHashSet;

/// The number of validation errors that a commit prints.
const ERRORS_SHOWN_MAX: usize = 10;

/// `commit [force] [replace]`. crmsh's `replace` is accepted and ignored: changes are always merged into the current CIB.
pub fn commit(shell: &mut Shell, words: &[String]) -> CommandResult {
    let force = shell.settings.force || words.iter().any(|word| word == "force");
    if !shell.work()?.is_changed() {
        say::info("apparently there is nothing to commit");
        say::info("try changing something first");
        return Ok(());
    }
    commit_changes(shell, force)
}

/// Commits pending changes when `configure` is left. An interactive user is asked first.
pub fn leave(shell: &mut Shell) -> CommandResult {
    if !shell.work()?.is_changed() {
        return Ok(());
    }
    if !shell.one_shot && !shell.confirm("There are changes pending. Do you want to commit them?") {
        say::info("the changes are discarded");
        return Ok(());
    }
    let force = shell.settings.force;
    commit_changes(shell, force)
}

/// `refresh`: discards the changes, and reads the configuration again.
pub fn refresh(shell: &mut Shell, _: &[String]) -> CommandResult {
    if shell.work()?.is_changed() && !shell.confirm("All changes will be dropped. Do you want to proceed?") {
        return Ok(());
    }
    shell.work = None;
    shell.work()?;
    Ok(())
}

/// Checks the working copy, stops the resources that it removes, and writes it. `force` overrides the errors of the
/// checks, except schema violations.
fn commit_changes(shell: &mut Shell, force: bool) -> CommandResult {
    if shell.host.file().is_none()
        && let Some(kept) = shell.work()?.keep_data_state()
    {
        say::warning(kept.to_string());
    }
    check_changed_objects(shell, force)?;
    let (work, host) = work_and_host(shell)?;
    ensure_no_new_errors(work, force)?;
    let (nodes, resources) = (removed_nodes(work), removed_resources(work));
    // Detect conflicts first, so that no resource is stopped for a change that is then refused.
    work.merge_onto(&host.read()?)?;
    node::must_be_down(shell, &nodes)?;
    stop_active(shell, &resources)?;

    let (work, host) = work_and_host(shell)?;
    if force {
        host.force();
    }
    host.write(&|current| work.merge_onto(current))?;
    // Base further changes on the configuration as it was committed.
    *work = WorkingCopy::new(host.read()?);
    shell.wait()
}

/// Prints the findings about the changed objects. Errors fail the commit, unless it is forced or the user insists.
fn check_changed_objects(shell: &mut Shell, force: bool) -> CommandResult {
    let (work, host) = work_and_host(shell)?;
    let mut findings = check(work, host.agents(), Scope::Changed);
    findings.errors.extend(host.objections(&work.before, &work.cib));
    findings.print();
    if findings.errors.is_empty() {
        return Ok(());
    }
    if force || (shell.interactive && shell.confirm("Do you still want to commit?")) {
        say::info("commit forced");
        Ok(())
    } else {
        Err(Failure::Reported)
    }
}

/// Fails if the changes introduce validation errors. Errors that the configuration had before do not block a commit.
fn ensure_no_new_errors(work: &WorkingCopy, force: bool) -> CommandResult {
    let old_errors = validation_errors(&work.before);
    let mut new_errors = validation_errors(&work.cib);
    new_errors.retain(|error| !old_errors.contains(error));
    if new_errors.is_empty() {
        return Ok(());
    }
    new_errors.iter().take(ERRORS_SHOWN_MAX).for_each(say::error);
    let violates_schema = !work.cib.errors().is_empty();
    if violates_schema || !force {
        return Err("the configuration would not be valid, nothing is committed".into());
    }
    Ok(())
}

fn removed_nodes(work: &WorkingCopy) -> Vec<String> {
    let is_node = |kind: Kind| kind == Kind::Node;
    let remaining: FxHashSet<&str> = names(&work.cib, is_node).collect();
    names(&work.before, is_node).filter(|name| !remaining.contains(name)).map(str::to_owned).collect()
}

/// Returns the former primitives and bundles whose id no resource has any more. Groups and clones are left out: their
/// members either keep running or are listed themselves.
fn removed_resources(work: &WorkingCopy) -> Vec<String> {
    let remaining: FxHashSet<&str> = names(&work.cib, Kind::is_resource).collect();
    names(&work.before, |kind| matches!(kind, Kind::Primitive | Kind::Bundle))
        .filter(|id| !remaining.contains(id))
        .map(str::to_owned)
        .collect()
}

/// Returns the names of the objects whose kind satisfies `includes`.
fn names(cib: &Cib, includes: fn(Kind) -> bool) -> impl Iterator<Item = &str> {
    objects(cib)
        .into_iter()
        .filter(move |object| includes(object.kind))
        .map(move |object| name_of(cib, object))
}

/// Stops the active resources among those to be removed, while their definitions are still in the configuration.
fn stop_active(shell: &mut Shell, resources: &[String]) -> CommandResult {
    if shell.host.file().is_some() || resources.is_empty() {
        return Ok(());
    }
    let ids: Vec<&str> = resources.iter().map(String::as_str).collect();
    let running = active_resources(shell, &ids)?;
    if !running.is_empty() {
        shell.host.stop(&running)?;
    }
    Ok(())
}
