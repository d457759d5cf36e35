//! `resource relocate`: moves resources to their preferred nodes, ignoring stickiness.

use crate::Done;
use crate::commands::status;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::resource::Relocate;
use rhapsody_status::{effects, relocation};

pub fn show(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let cib = status::cib(context)?;
    let planned = effects::of(&effects::without_stickiness(cib.document()), status::now());
    let text = planned.map_err(Failure::Message)?.text;
    context.line(text.trim_end());
    Ok(())
}

pub fn dry_run(context: &mut Context, words: &[String]) -> Done {
    check_ids(context, words)?;
    let cib = status::cib(context)?;
    let plan = relocation::plan(&cib, status::now(), words).map_err(Failure::Message)?;
    let joined =
        |nodes: &std::collections::BTreeSet<String>| nodes.iter().cloned().collect::<Vec<_>>().join(" ");
    for step in plan {
        context.line(format!("{}: {} -> {}", step.resource, joined(&step.from), joined(&step.to)));
    }
    Ok(())
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    check_ids(context, words)?;
    context.run(rest::RESOURCE_RELOCATE_RUN, &Relocate { resource_ids: words.to_vec() })?;
    Ok(())
}

pub fn clear(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    context.run(rest::RESOURCE_RELOCATE_CLEAR, &Nothing {})?;
    Ok(())
}

fn check_ids(context: &mut Context, words: &[String]) -> Done {
    super::refuse_stonith(context, words, None)?;
    let resources = super::configured(context)?;
    match words.iter().find(|word| !super::ids(&resources).any(|id| id == word.as_str())) {
        Some(unknown) => Err(Failure::Message(format!("resource '{unknown}' does not exist"))),
        None => Ok(()),
    }
}
