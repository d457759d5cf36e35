//! `resource group add`, `remove` and `list`: manage the members of groups.

use super::configured;
use crate::Done;
use crate::commands::status::{self, objects};
use crate::commands::{no_arguments, usage, wait};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::group::AddRequest;
use rhapsody_ops::resource::unclone::UngroupRequest;
use rhapsody_ops::table;

/// The position of new members in a group or a tag.
pub struct Position {
    /// The existing member next to which they are inserted. Without one, they are appended.
    pub adjacent_id: Option<String>,
    /// Whether they follow that member, rather than precede it.
    pub is_after: bool,
}

impl Position {
    pub const END: Position = Position { adjacent_id: None, is_after: true };

    pub fn before(id: &str) -> Position {
        Position { adjacent_id: Some(id.to_owned()), is_after: false }
    }

    pub fn after(id: &str) -> Position {
        Position { adjacent_id: Some(id.to_owned()), is_after: true }
    }

    /// Reads `--before` and `--after`.
    pub fn from_options(context: &Context) -> Result<Position, Failure> {
        match (context.options.value("--before"), context.options.value("--after")) {
            (Some(_), Some(_)) => Err(Failure::message("you cannot specify both --before and --after")),
            (Some(id), None) => Ok(Position::before(id)),
            (None, Some(id)) => Ok(Position::after(id)),
            (None, None) => Ok(Position::END),
        }
    }
}

pub fn add(context: &mut Context, words: &[String]) -> Done {
    let [group_id, resources @ ..] = words else { return Err(usage()) };
    if resources.is_empty() {
        return Err(usage());
    }
    let position = Position::from_options(context)?;
    wait::check_option(context)?;
    let request = AddRequest {
        group_id: group_id.clone(),
        resource_id_list: resources.to_vec(),
        adjacent_resource_id: position.adjacent_id,
        put_after_adjacent: Some(position.is_after),
    };
    context.change(table::RESOURCE_GROUP_ADD, &request)
}

pub fn remove(context: &mut Context, words: &[String]) -> Done {
    let [group_id, resources @ ..] = words else { return Err(usage()) };
    wait::check_option(context)?;
    let request = UngroupRequest { group_id: group_id.clone(), resource_ids: resources.to_vec() };
    context.change(table::RESOURCE_UNGROUP, &request)
}

pub fn list(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    if context.wants_json() {
        let cib = status::cib(context)?;
        return context.json(&objects::list(&cib, Kind::Group));
    }
    for group in configured::resources(context)?.groups {
        let members: Vec<String> = group.member_ids.iter().map(|member| format!(" {member}")).collect();
        context.line(format!("{}:{}", group.id, members.concat()));
    }
    Ok(())
}
