//! `stonith level add`, `clear`, `delete`, `verify` and `config`: the commands for fencing levels.

use super::level;
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_ops::stonith::level::{AddRequest, RemoveRequest, Target};
use rhapsody_ops::table;
use rhapsody_ops::work::Nothing;

/// Parses `NAME`, `node%NAME`, `regexp%PATTERN` or `attrib%NAME=VALUE`.
fn target(word: &str) -> Result<Target, Failure> {
    match word.split_once('%') {
        Some(("regexp", pattern)) => Ok(Target::Pattern(pattern.to_owned())),
        Some(("attrib", pair)) => match pair.split_once('=') {
            Some((name, value)) => Ok(Target::Attribute(name.to_owned(), value.to_owned())),
            None => Err(Failure::Message(format!("missing value of '{pair}' option"))),
        },
        Some(("node" | "", name)) => Ok(Target::Node(name.to_owned())),
        Some((other, _)) => Err(Failure::Message(format!(
            "'{other}' is not an allowed type for '{word}', use attrib, node, regexp"
        ))),
        None => Ok(Target::Node(word.to_owned())),
    }
}

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let [index, target_word, rest @ ..] = words else { return Err(usage()) };
    let (ids, rest): (Vec<String>, Vec<String>) =
        rest.iter().cloned().partition(|word| word.starts_with("id="));
    if rest.is_empty() {
        return Err(usage());
    }
    let request = AddRequest {
        level: index.clone(),
        target: target(target_word)?,
        devices: rest,
        level_id: ids.first().and_then(|id| id.split_once('=')).map(|(_, id)| id.to_owned()),
        force: context.options.force(),
    };
    context.change(table::STONITH_LEVEL_ADD, &request)
}

pub fn config(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let format = context.format(&["cmd", "json", "text"])?;
    match format {
        "json" => {
            let levels = level::get(context)?;
            context.line(json::line(&levels));
        }
        "cmd" => {
            let levels = level::get(context)?;
            context.commands(&level::commands(&levels));
        }
        _ => {
            for line in level::text(&level::get(context)?) {
                context.line(line);
            }
        }
    }
    Ok(())
}

/// Parses `target X` and `stonith A B`, in either order.
fn selection(words: &[String]) -> Result<(Option<Target>, Vec<String>), Failure> {
    let groups = crate::grammar::Groups::split(words, &["target", "stonith"]);
    if !groups.head.is_empty() {
        return Err(usage());
    }
    groups.once(&["target", "stonith"])?;
    let missing: Vec<String> = ["target", "stonith"]
        .iter()
        .filter(|word| groups.has(word) && groups.flat(word).is_empty())
        .map(|word| format!("'{word}'"))
        .collect();
    if !missing.is_empty() {
        return Err(Failure::Message(format!("Missing value after {}", missing.join(" and "))));
    }
    let targets = groups.flat("target");
    if targets.len() > 1 {
        return Err(usage());
    }
    Ok((targets.first().map(|target_word| target(target_word)).transpose()?, groups.flat("stonith")))
}

pub fn clear(context: &mut Context, words: &[String]) -> Done {
    let legacy = words.first().is_some_and(|word| word != "target" && word != "stonith");
    if legacy {
        return clear_legacy(context, words);
    }
    if words.is_empty() {
        context.change(table::FENCING_TOPOLOGY_REMOVE_ALL_LEVELS, &Nothing {})?;
        return Ok(());
    }
    let (target, devices) = selection(words)?;
    if target.is_some() && !devices.is_empty() {
        return Err(Failure::message("Only one of 'target' and 'stonith' can be used"));
    }
    let request = RemoveRequest { level: None, target, devices, ignore_missing: false };
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

/// Before pcs 0.12, a word without a keyword named a target or a device.
fn clear_legacy(context: &mut Context, words: &[String]) -> Done {
    let [word] = words else { return Err(usage()) };
    deprecated!(
        "'level clear <name>' is the old spelling, please use 'level clear target|stonith \
         <name>' instead"
    );
    let resources = context.run(table::RESOURCE_GET_CONFIGURED_RESOURCES, &Default::default())?;
    let is_device = resources.primitives.iter().any(|resource| resource.id == *word);
    let (target, devices) =
        if is_device { (None, vec![word.clone()]) } else { (Some(target(word)?), Vec::new()) };
    let request = RemoveRequest { level: None, target, devices, ignore_missing: true };
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

pub fn delete(context: &mut Context, words: &[String]) -> Done {
    let [index, rest @ ..] = words else { return Err(usage()) };
    let (target, devices) = selection(rest)?;
    let request = RemoveRequest { level: Some(index.clone()), target, devices, ignore_missing: false };
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

pub fn verify(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    context.run(table::FENCING_TOPOLOGY_VERIFY, &Nothing {})?;
    Ok(())
}
