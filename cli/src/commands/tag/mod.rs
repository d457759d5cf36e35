//! `tag`: shows, creates, updates and removes tags.

use super::resource::group::Position;
use super::{Acts, Noun, Verb, usage, usage_with};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::grammar::Groups;
use crate::output::{cmd, json};
use rhapsody_ops::table;
use rhapsody_ops::tag::{ConfigRequest, CreateRequest, RemoveRequest, Tag, Tags, UpdateRequest};

const CONFIG_OPTIONS: &[&str] = &["-f", "--output-format"];

pub const NOUN: Noun = Noun {
    name: "tag",
    verbs: &[
        Verb::new("", Acts::Cluster, CONFIG_OPTIONS, config),
        Verb::new("config", Acts::Cluster, CONFIG_OPTIONS, config),
        Verb::new("list", Acts::Cluster, CONFIG_OPTIONS, config),
        Verb::new("create", Acts::Cluster, &["-f", "--dry-run"], create).says("Created the tag {0}"),
        Verb::new("delete|remove", Acts::Cluster, &["-f", "--dry-run"], remove).says("Deleted the tag {ids}"),
        Verb::new("update", Acts::Cluster, &["-f", "--after", "--before", "--dry-run", "--force"], update)
            .says("Updated the tag {0}"),
    ],
};

fn config(context: &mut Context, words: &[String]) -> Done {
    let format = context.format(&["cmd", "json", "text"])?;
    let config: Tags =
        context.run(table::TAG_GET_CONFIG_DTO, &ConfigRequest { tag_filter: words.to_vec() })?;
    match format {
        "json" => context.line(json::pretty(&config)),
        // Without tags there is one empty line, as pcs prints it.
        "cmd" => context.line(cmd::join_commands(&commands(&config))),
        _ => lines(&config).iter().for_each(|line| context.line(line)),
    }
    Ok(())
}

/// Formats the tags as text.
pub fn lines(config: &Tags) -> Vec<String> {
    let mut lines = Vec::new();
    for tag in &config.tags {
        lines.push(tag.id.clone());
        lines.extend(tag.idref_list.iter().map(|id| format!("  {id}")));
    }
    lines
}

/// Returns the commands that create the tags.
pub fn commands(config: &Tags) -> Vec<Vec<String>> {
    let command = |tag: &Tag| {
        let members: Vec<String> = tag.idref_list.iter().map(|id| cmd::quote(id)).collect();
        vec![format!("rhapsody -- tag create {} {}", cmd::quote(&tag.id), members.join(" "))]
    };
    config.tags.iter().map(command).collect()
}

fn create(context: &mut Context, words: &[String]) -> Done {
    let [id, members @ ..] = words else { return Err(usage()) };
    if members.is_empty() {
        return Err(usage());
    }
    let request = CreateRequest { tag_id: id.clone(), idref_list: members.to_vec() };
    context.change(table::TAG_CREATE, &request)
}

fn remove(context: &mut Context, words: &[String]) -> Done {
    if words.is_empty() {
        return Err(usage());
    }
    context.change(table::TAG_REMOVE, &RemoveRequest { tag_ids: words.to_vec() })
}

fn update(context: &mut Context, words: &[String]) -> Done {
    let [id, rest @ ..] = words else { return Err(usage()) };
    let groups = Groups::split(rest, &["add", "remove"]);
    if !groups.head.is_empty() || groups.groups.is_empty() {
        return Err(usage());
    }
    groups.once(&["add", "remove"])?;
    if groups.groups.iter().any(|(_, ids)| ids.is_empty()) {
        return Err(usage_with("Specify at least one id for 'add' or 'remove' arguments."));
    }
    let position = Position::from_options(context)?;
    if let Some(adjacent) = &position.adjacent_id
        && !groups.has("add")
    {
        return Err(Failure::Message(format!("Cannot specify adjacent id '{adjacent}' without ids to add")));
    }
    let request = UpdateRequest {
        tag_id: id.clone(),
        idref_add: groups.flat("add"),
        idref_remove: groups.flat("remove"),
        adjacent_idref: position.adjacent_id,
        put_after_adjacent: position.is_after,
    };
    context.change(table::TAG_UPDATE, &request)
}
