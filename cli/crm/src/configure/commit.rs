//! From the working copy to the cluster.

use crate::check::{check, verify as refused};
use crate::language::Kind;
use crate::say;
use crate::shell::{Done, Failure, Shell};
use crate::work::{Work, name_of, objects};
use rhapsody_status::Status;
use rustc_hash::FxHashSet;

pub fn commit(shell: &mut Shell, words: &[String]) -> Done {
    let force = shell.settings.force || words.iter().any(|word| word == "force");
    if !shell.work()?.is_changed() {
        say::info("apparently there is nothing to commit");
        say::info("try changing something first");
        return Ok(());
    }
    push(shell, force)
}

/// On leaving `configure`: nothing that was typed gets lost without a question.
pub fn leave(shell: &mut Shell) -> Done {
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

fn push(shell: &mut Shell, force: bool) -> Done {
    shell.work()?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let mut findings = check(work, shell.host.agents(), false);
    findings.errors.extend(shell.host.objections(&work.before, &work.cib));
    if !findings.tell() {
        let go_on = force || (shell.interactive && shell.confirm("Do you still want to commit?"));
        if !go_on {
            return Err(Failure::Reported);
        }
        say::info("commit forced");
    }
    // What was wrong before is not the fault of this change.
    let known = refused(&work.before);
    let new: Vec<String> =
        refused(&work.cib).into_iter().filter(|problem| !known.contains(problem)).collect();
    if !new.is_empty() {
        new.iter().take(10).for_each(say::error);
        let is_schema = !work.cib.errors().is_empty();
        if is_schema || !force {
            return Err("the configuration would not be valid, nothing is committed".into());
        }
    }
    let gone = leaving(work);
    // Nothing is stopped for a change that is refused then.
    work.onto(&shell.host.read()?)?;
    crate::node::must_be_down(shell, &gone.nodes)?;
    stop(shell, &gone.resources)?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    shell.host.write(&|now| work.onto(now))?;
    // From here on changes are made to what the cluster has.
    let now = shell.host.read()?;
    shell.work = Some(Work::new(now));
    shell.wait()
}

/// What the cluster has and will not have after a commit.
struct Leaving {
    nodes: Vec<String>,
    /// Without groups and clones: what is in them goes on by itself, or leaves as well.
    resources: Vec<String>,
}

fn leaving(work: &Work) -> Leaving {
    let names = |cib, test: fn(Kind) -> bool| -> Vec<String> {
        let fitting = objects(cib).into_iter().filter(|object| test(object.kind));
        fitting.map(|object| name_of(cib, object).to_owned()).collect()
    };
    let gone = |stays: fn(Kind) -> bool, counts: fn(Kind) -> bool| {
        let left: FxHashSet<String> = names(&work.cib, stays).into_iter().collect();
        names(&work.before, counts).into_iter().filter(|name| !left.contains(name)).collect()
    };
    Leaving {
        nodes: gone(|kind| kind == Kind::Node, |kind| kind == Kind::Node),
        resources: gone(Kind::is_resource, |kind| matches!(kind, Kind::Primitive | Kind::Bundle)),
    }
}

/// What runs is stopped while the configuration still says how.
fn stop(shell: &mut Shell, resources: &[String]) -> Done {
    if shell.host.file().is_some() || resources.is_empty() {
        return Ok(());
    }
    let status = Status::new(&shell.host.read()?, 0);
    let runs = |id: &&String| status.find(id).iter().any(|resource| resource.active);
    let running: Vec<&str> = resources.iter().filter(runs).map(String::as_str).collect();
    if running.is_empty() { Ok(()) } else { Ok(shell.host.stop(&running)?) }
}

pub fn refresh(shell: &mut Shell, _: &[String]) -> Done {
    if shell.work()?.is_changed() && !shell.confirm("All changes will be dropped. Do you want to proceed?") {
        return Ok(());
    }
    shell.work = None;
    shell.work()?;
    Ok(())
}

pub fn verify(shell: &mut Shell, _: &[String]) -> Done {
    shell.work()?;
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let sound = check(work, shell.host.agents(), true).tell();
    let problems = refused(&work.cib);
    problems.iter().for_each(say::error);
    if sound && problems.is_empty() { Ok(()) } else { Err(Failure::Reported) }
}

/// The same without going to `configure`.
pub fn verify_live(shell: &mut Shell, words: &[String]) -> Done {
    let done = verify(shell, words)
        .and_then(|()| if words.len() > 1 { super::simulate::run(shell, words) } else { Ok(()) });
    shell.work = None;
    done
}

pub fn schema(shell: &mut Shell, words: &[String]) -> Done {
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

pub fn upgrade(shell: &mut Shell, words: &[String]) -> Done {
    if words.get(1).is_none_or(|word| word != "force") && !shell.settings.force {
        return Err("configure.upgrade: 'force' option is required".into());
    }
    shell.work()?.cib.upgrade();
    Ok(())
}
