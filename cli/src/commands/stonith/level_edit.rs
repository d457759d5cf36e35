//! `stonith level add`, `clear`, `delete` and `verify`: change and check the fencing levels.

use crate::Done;
use crate::commands::resource::configured;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::Groups;
use rhapsody_ops::stonith::level::{AddRequest, RemoveRequest, Target};
use rhapsody_ops::table;
use rhapsody_ops::work::Nothing;

/// The keywords that select the levels to remove.
const KEYWORDS: &[&str] = &["target", "stonith"];

/// Parses `INDEX TARGET DEVICE... [id=ID]`, and adds the level.
pub fn add(context: &mut Context, words: &[String]) -> Done {
    let [index, target, rest @ ..] = words else { return Err(usage()) };
    let devices: Vec<String> = rest.iter().filter(|word| !word.starts_with("id=")).cloned().collect();
    if devices.is_empty() {
        return Err(usage());
    }
    let request = AddRequest {
        level: index.clone(),
        target: parse_target(target)?,
        devices,
        level_id: rest.iter().find_map(|word| word.strip_prefix("id=")).map(str::to_owned),
        force: context.options.force(),
    };
    context.change(table::STONITH_LEVEL_ADD, &request)
}

pub fn delete(context: &mut Context, words: &[String]) -> Done {
    let [index, rest @ ..] = words else { return Err(usage()) };
    let request = RemoveRequest { level: Some(index.clone()), ..parse_selection(rest)? };
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

pub fn clear(context: &mut Context, words: &[String]) -> Done {
    let Some(first) = words.first() else {
        context.change(table::FENCING_TOPOLOGY_REMOVE_ALL_LEVELS, &Nothing {})?;
        return Ok(());
    };
    if !KEYWORDS.contains(&first.as_str()) {
        return clear_by_bare_name(context, words);
    }
    let request = parse_selection(words)?;
    if request.target.is_some() && !request.devices.is_empty() {
        return Err(Failure::message("Only one of 'target' and 'stonith' can be used"));
    }
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

/// Runs `level clear NAME`, the form before pcs 0.12, in which the name is either a device or a target.
fn clear_by_bare_name(context: &mut Context, words: &[String]) -> Done {
    let [name] = words else { return Err(usage()) };
    deprecated!(
        "'level clear <name>' is the old spelling, please use 'level clear target|stonith <name>' instead"
    );
    let resources = context.run(table::RESOURCE_GET_CONFIGURED_RESOURCES, &Default::default())?;
    let (target, devices) = match configured::find_primitive(&resources, name) {
        Some(_) => (None, vec![name.clone()]),
        None => (Some(parse_target(name)?), Vec::new()),
    };
    let request = RemoveRequest { level: None, target, devices, ignore_missing: true };
    context.change(table::STONITH_LEVEL_REMOVE, &request)
}

pub fn verify(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(table::FENCING_TOPOLOGY_VERIFY, &Nothing {})?;
    Ok(())
}

/// Parses `[target TARGET] [stonith DEVICE...]`, in either order, into a request for the matching levels of any index.
fn parse_selection(words: &[String]) -> Result<RemoveRequest, Failure> {
    let groups = Groups::split(words, KEYWORDS);
    if !groups.head.is_empty() {
        return Err(usage());
    }
    groups.once(KEYWORDS)?;
    let without_value: Vec<String> = KEYWORDS
        .iter()
        .filter(|keyword| groups.has(keyword) && groups.flat(keyword).is_empty())
        .map(|keyword| format!("'{keyword}'"))
        .collect();
    if !without_value.is_empty() {
        return Err(Failure::Message(format!("Missing value after {}", without_value.join(" and "))));
    }
    let target = match groups.flat("target").as_slice() {
        [] => None,
        [word] => Some(parse_target(word)?),
        _ => return Err(usage()),
    };
    Ok(RemoveRequest { level: None, target, devices: groups.flat("stonith"), ignore_missing: false })
}

/// Parses `NAME`, `node%NAME`, `regexp%PATTERN` or `attrib%NAME=VALUE`.
fn parse_target(word: &str) -> Result<Target, Failure> {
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
