//! Commits the working copy to the cluster. Also has `refresh`, `verify`, `schema` and `upgrade`.

use crate::check::{check, verify as validation_errors};
use crate::language::Kind;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{WorkingCopy, name_of, objects};
use rhapsody_status::Status;
use rustc_hash::FxHashSet;

pub fn commit(shell: &mut Shell, words: &[String]) -> CommandResult {
    let force = shell.settings.force || words.iter().any(|word| word == "force");
    if !shell.work()?.is_changed() {
        say::info("apparently there is nothing to commit");
        say::info("try changing something first");
        return Ok(());
    }
    push(shell, force)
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
    push(shell, force)
}

fn push(shell: &mut Shell, force: bool) -> CommandResult {
    shell.work()?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let mut findings = check(work, shell.host.agents(), false);
    findings.errors.extend(shell.host.objections(&work.before, &work.cib));
    if !findings.print() {
        let go_on = force || (shell.interactive && shell.confirm("Do you still want to commit?"));
        if !go_on {
            return Err(Failure::Reported);
        }
        say::info("commit forced");
    }
    // Only errors that this change introduces block the commit.
    let known = validation_errors(&work.before);
    let new: Vec<String> =
        validation_errors(&work.cib).into_iter().filter(|problem| !known.contains(problem)).collect();
    if !new.is_empty() {
        new.iter().take(10).for_each(say::error);
        let is_schema = !work.cib.errors().is_empty();
        if is_schema || !force {
            return Err("the configuration would not be valid, nothing is committed".into());
        }
    }
    let gone = removed_objects(work);
    // Detect conflicts first, so that no resource is stopped for a change that is then refused.
    work.onto(&shell.host.read()?)?;
    crate::node::must_be_down(shell, &gone.nodes)?;
    stop(shell, &gone.resources)?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    shell.host.write(&|now| work.onto(now))?;
    // Base further changes on the configuration as it was committed.
    let now = shell.host.read()?;
    shell.work = Some(WorkingCopy::new(now));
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
        let fitting = objects(cib).into_iter().filter(|object| test(object.kind));
        fitting.map(|object| name_of(cib, object).to_owned()).collect()
    };
    let gone = |stays: fn(Kind) -> bool, counts: fn(Kind) -> bool| {
        let left: FxHashSet<String> = names(&work.cib, stays).into_iter().collect();
        names(&work.before, counts).into_iter().filter(|name| !left.contains(name)).collect()
    };
    Removed {
        nodes: gone(|kind| kind == Kind::Node, |kind| kind == Kind::Node),
        resources: gone(Kind::is_resource, |kind| matches!(kind, Kind::Primitive | Kind::Bundle)),
    }
}

/// Stops the active resources among those to be removed, while their definitions are still in the configuration.
fn stop(shell: &mut Shell, resources: &[String]) -> CommandResult {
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
    let sound = check(work, shell.host.agents(), true).print();
    let problems = validation_errors(&work.cib);
    problems.iter().for_each(say::error);
    if sound && problems.is_empty() { Ok(()) } else { Err(Failure::Reported) }
}

/// The top-level `verify` command, which checks the live configuration outside `configure`.
pub fn verify_live(shell: &mut Shell, words: &[String]) -> CommandResult {
    let done = verify(shell, words)
        .and_then(|()| if words.len() > 1 { super::simulate::run(shell, words) } else { Ok(()) });
    shell.work = None;
    done
}

pub fn schema(shell: &mut Shell, words: &[String]) -> CommandResult {
    let work = shell.work()?;
    let Some(wanted) = words.get(1) else {
        say::line(work.cib.schema().unwrap_or("none"));
        return Ok(());
    };
    let root = work.cib.root();
    let before = work.cib.schema().map(str::to_owned);
    work.cib.set_attr(root, "validate-with", wanted);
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
