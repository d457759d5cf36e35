//! `context`: lists the clusters of the user's logins, and stores the choice of one.

use super::{Acts, Noun, Verb, no_arguments, usage};
use crate::Done;
use crate::client::memory::{ClusterContext, Memory};
use crate::client::{contexts, selection};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_text::printable;

pub const NOUN: Noun = Noun {
    name: "context",
    verbs: &[
        Verb::new("", Acts::Own, &["--output-format"], list),
        Verb::new("list", Acts::Own, &["--output-format"], list),
        Verb::new("use", Acts::Own, &[], choose),
        Verb::new("unset", Acts::Own, &[], unset),
    ],
};

fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["text", "json"])?;
    let (memory, missing) = contexts::refresh()?;
    for (_, error) in missing {
        eprintln!("Warning: {}", error.to_string().lines().next().unwrap_or_default());
    }
    if memory.chosen.is_some() {
        warn_if_ignored();
    }
    if selection::why_no_stored_choice().is_none()
        && let Some(reason) = selection::why_no_changes(&memory)
    {
        eprintln!("Warning: {reason}, so it allows no changes here");
    }
    if let Some(hint) = contexts::hint_of_parts(&memory) {
        eprintln!("{hint}");
    }
    let all = memory.contexts();
    if format == "json" {
        let entry = |it: &ClusterContext| {
            serde_json::json!({
                "name": it.name, "chosen": memory.is_chosen(it), "hosts": it.hosts,
                "cluster_name": it.cluster.name, "cluster_uuid": it.cluster.uuid,
            })
        };
        context.line(json::pretty(&all.iter().map(entry).collect::<Vec<_>>()));
        return Ok(());
    }
    if all.is_empty() {
        eprintln!("{}", contexts::advice(&memory));
    }
    let width = all.iter().map(|it| it.name.chars().count()).max().unwrap_or(0);
    for it in &all {
        let mark = if memory.is_chosen(it) { '*' } else { ' ' };
        context.line(printable::line(&format!("{mark} {:width$}  {}", it.name, it.hosts.join(","))));
    }
    Ok(())
}

fn choose(_: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    if let Some(reason) = selection::why_no_choice_here() {
        return Err(Failure::Message(format!(
            "{reason}, so no stored choice applies here; give --context or --host to each command"
        )));
    }
    let found = contexts::find(&contexts::refresh()?.0, name)?;
    Memory::update(|memory| memory.choose(Some(found.clone())))?.1?;
    eprintln!("Using the cluster {} ({})", found.name, found.hosts.join(","));
    warn_if_ignored();
    Ok(())
}

fn unset(_: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    Ok(Memory::update(|memory| memory.choose(None))?.1?)
}

fn warn_if_ignored() {
    if let Some(reason) = selection::why_no_stored_choice() {
        eprintln!("Warning: the stored choice does not apply here, because {reason}");
    }
}
