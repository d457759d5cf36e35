//! Commits the working copy to the cluster. Also has `refresh`, `verify`, `schema` and `upgrade`.

use crate::check::{check, verify as validation_errors};
use crate::language::Kind;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{WorkingCopy, name_of, objects};
use rhapsody_status::Status;
use rustc_hash::FxHashSet;

const ERRORS_SHOWN_MAX: usize = 10;

/// `commit [force]`.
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
        say::info("the changes are gone");
        return Ok(());
    }
    let force = shell.settings.force;
    commit_changes(shell, force)
}

/// Checks the working copy, stops the resources that it removes, and writes it. `force` overrides all errors except
/// schema violations.
fn commit_changes(shell: &mut Shell, force: bool) -> CommandResult {
    shell.work()?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let mut findings = check(work, shell.host.agents(), false);
    findings.errors.extend(shell.host.objections(&work.before, &work.cib));
    if !findings.print() {
        let proceed = force || (shell.interactive && shell.confirm("Do you still want to commit?"));
        if !proceed {
            return Err(Failure::Reported);
        }
        say::info("commit forced");
    }
    // Only errors that this change introduces block the commit.
    let old_errors = validation_errors(&work.before);
    let new_errors: Vec<String> =
        validation_errors(&work.cib).into_iter().filter(|problem| !old_errors.contains(problem)).collect();
    if !new_errors.is_empty() {
        new_errors.iter().take(ERRORS_SHOWN_MAX).for_each(say::error);
        let violates_schema = !work.cib.errors().is_empty();
        if violates_schema || !force {
            return Err("the configuration would not be valid, nothing is committed".into());
        }
    }
    let removed = removed_objects(work);
    // Detect conflicts first, so that no resource is stopped for a change that is then refused.
    work.merge_onto(&shell.host.read()?)?;
    crate::node::must_be_down(shell, &removed.nodes)?;
    stop_active(shell, &removed.resources)?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    shell.host.write(&|current| work.merge_onto(current))?;
    // Base further changes on the configuration as it was committed.
    let current = shell.host.read()?;
    shell.work = Some(WorkingCopy::new(current));
    shell.wait()
}

/// The objects that a commit removes from the cluster.
struct Removed {
    nodes: Vec<String>,
    /// Excludes groups and clones: their members either keep running or are listed themselves.
    resources: Vec<String>,
}

fn removed_objects(work: &WorkingCopy) -> Removed {
    let names = |cib, test: fn(Kind) -> bool| -> Vec<String> {
        let matching = objects(cib).into_iter().filter(|object| test(object.kind));
        matching.map(|object| name_of(cib, object).to_owned()).collect()
    };
    // Lists the former objects of a kind `is_listed`, unless an object of a kind `keeps_name` still has their name.
    let removed_names = |keeps_name: fn(Kind) -> bool, is_listed: fn(Kind) -> bool| {
        let remaining: FxHashSet<String> = names(&work.cib, keeps_name).into_iter().collect();
        names(&work.before, is_listed).into_iter().filter(|name| !remaining.contains(name)).collect()
    };
    Removed {
        nodes: removed_names(|kind| kind == Kind::Node, |kind| kind == Kind::Node),
        resources: removed_names(Kind::is_resource, |kind| matches!(kind, Kind::Primitive | Kind::Bundle)),
    }
}

/// Stops the active resources among those to be removed, while their definitions are still in the configuration.
fn stop_active(shell: &mut Shell, resources: &[String]) -> CommandResult {
    if shell.host.file().is_some() || resources.is_empty() {
        return Ok(());
    }
    let status = Status::new(&shell.host.read()?, 0);
    let runs = |id: &&String| status.find(id).iter().any(|resource| resource.active);
    let running: Vec<&str> = resources.iter().filter(runs).map(String::as_str).collect();
    if running.is_empty() { Ok(()) } else { Ok(shell.host.stop(&running)?) }
}

pub fn refresh(shell: &mut Shell, _: &[String]) -> CommandResult {
    if shell.work()?.is_changed() && !shell.confirm("All changes will be dropped. Do you want to proceed?") {
        return Ok(());
    }
    shell.work = None;
    shell.work()?;
    Ok(())
}

pub fn verify(shell: &mut Shell, _: &[String]) -> CommandResult {
    shell.work()?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let passed = check(work, shell.host.agents(), true).print();
    let problems = validation_errors(&work.cib);
    problems.iter().for_each(say::error);
    if passed && problems.is_empty() { Ok(()) } else { Err(Failure::Reported) }
}

/// The top-level `verify` command, which checks the live configuration outside `configure`.
pub fn verify_live(shell: &mut Shell, words: &[String]) -> CommandResult {
    let result = verify(shell, words)
        .and_then(|()| if words.len() > 1 { super::simulate::run(shell, words) } else { Ok(()) });
    shell.work = None;
    result
}

/// `schema [NAME]`: prints the schema, or selects another one if the configuration is valid under it.
pub fn schema(shell: &mut Shell, words: &[String]) -> CommandResult {
    let work = shell.work()?;
    let Some(requested) = words.get(1) else {
        say::line(work.cib.schema().unwrap_or("none"));
        return Ok(());
    };
    let root = work.cib.root();
    let before = work.cib.schema().map(str::to_owned);
    work.cib.set_attr(root, "validate-with", requested);
    let problems = work.cib.errors();
    if problems.is_empty() {
        return Ok(());
    }
    if let Some(before) = before {
        work.cib.set_attr(root, "validate-with", &before);
    }
    Err(problems.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n").into())
}

pub fn upgrade(shell: &mut Shell, words: &[String]) -> CommandResult {
    if words.get(1).is_none_or(|word| word != "force") && !shell.settings.force {
        return Err("configure.upgrade: 'force' option is required".into());
    }
    shell.work()?.cib.upgrade();
    Ok(())
}
