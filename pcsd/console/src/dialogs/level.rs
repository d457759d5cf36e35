//! The dialogs that add and delete a fencing level.

use super::field::Field;
use super::form::{Form, force_flags};
use crate::levels::{self, Level};
use crate::{Cluster, Context, Error, Input};
use rhapsody_ops::objects::Kind;
use rhapsody_ops::stonith::level::{AddRequest, RemoveRequest, Target};
use rhapsody_ops::table;

// The choices of the field `target_type`. Each is both the label and the submitted value. The default is a node.
const TARGET_PATTERN: &str = "a pattern of node names";
const TARGET_ATTRIBUTE: &str = "a node attribute, as name=value";

pub fn add(context: &Context, input: &Input) -> Result<Form, Error> {
    let fields = fields(context.cluster()?);
    let target = parse_target(input);
    let has_valid_target = target.is_some();
    let request = AddRequest {
        level: input.text("level").to_owned(),
        target: target.unwrap_or_default(),
        devices: input.text("devices").replace(',', " ").split_whitespace().map(str::to_owned).collect(),
        level_id: None,
        force: force_flags(input).force(),
    };
    let mut form = Form::new("Add fencing level".to_owned(), "Create", table::STONITH_LEVEL_ADD, &request);
    if !has_valid_target {
        form.errors.add("target", "A node attribute must have the form name=value.".to_owned());
    }
    Ok(Form { fields, ..form.forceable() })
}

fn fields(cluster: Cluster) -> Vec<Field> {
    let nodes = cluster.status.nodes.iter().map(|node| node.name.clone()).collect();
    let devices: Vec<&str> = Kind::FenceDevice.elements(cluster.cib).into_iter().map(|(id, _)| id).collect();
    let devices_help =
        format!("One on each line; all of them must succeed. Configured: {}.", devices.join(", "));
    vec![
        Field::new("target", "Target", "").suggest(nodes).required(),
        Field::new("target_type", "The target is", "")
            .select(&[TARGET_PATTERN, TARGET_ATTRIBUTE])
            .default_is("a node"),
        Field::new("level", "Level", "Levels are tried in ascending order, until one succeeds.")
            .select(&["1", "2", "3", "4", "5", "6", "7", "8", "9"])
            .required(),
        Field::new("devices", "Devices", &devices_help).lines().required(),
    ]
}

/// Returns `None` for a node attribute without `=`.
fn parse_target(input: &Input) -> Option<Target> {
    let text = input.text("target").trim();
    Some(match input.text("target_type") {
        TARGET_PATTERN => Target::Pattern(text.to_owned()),
        TARGET_ATTRIBUTE => {
            let (name, value) = text.split_once('=')?;
            Target::Attribute(name.to_owned(), value.to_owned())
        }
        _ => Target::Node(text.to_owned()),
    })
}

pub fn delete(context: &Context, id: &str) -> Result<Form, Error> {
    let level = levels::read(context.cluster()?.cib).into_iter().find(|level| level.id == id);
    let Level { index, target, devices, .. } = level.ok_or_else(|| Error::not_found("fencing level", id))?;
    let request = RemoveRequest { level: Some(index), target: Some(target), devices, ignore_missing: false };
    Ok(Form::new(format!("Delete {id}"), "Delete", table::STONITH_LEVEL_REMOVE, &request)
        .note("A node without levels is fenced by any one device that can fence it.")
        .destructive())
}
