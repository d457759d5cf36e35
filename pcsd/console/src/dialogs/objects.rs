//! The forms of groups, clones and constraints.

use super::field::Field;
use super::form::Form;
use super::spec::Editor;
use crate::{Context, Error, Input};
use rhapsody_cib::Cib;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::resource::tree;
use serde_json::json;

const BOOLEAN: &[&str] = &["true", "false"];

fn meta(name: &str, help: &str) -> Field {
    Field::new(&format!("meta.{name}"), name, help)
}

/// Adds the description and the meta attributes, which every kind of resource has.
pub fn add_common(editor: &Editor, fields: &mut Vec<Field>) {
    const SECTION: &str = "Meta attributes";
    fields.push(Field::new("description", "Description", ""));
    let common = [
        meta("target-role", "Stopped keeps it disabled.").select(&["Started", "Stopped"]),
        meta("resource-stickiness", "The score for staying where it runs."),
        meta("migration-threshold", "It leaves a node after this many failures."),
        meta("failure-timeout", "Failures are forgotten after this time, such as 10min."),
    ];
    fields.extend(common.map(|field| field.folded(SECTION)));
    editor.add_existing(fields, "meta", Some(SECTION));
    fields.push(
        Field::new("meta", "Further meta attributes", "One name=value on each line.").lines().folded(SECTION),
    );
}

/// The ids of the objects of these kinds that are in no group or clone.
fn top_level<'a>(cib: &'a Cib, kinds: &[Kind]) -> Vec<&'a str> {
    let elements = kinds.iter().flat_map(|kind| kind.elements(cib));
    elements.filter(|(_, element)| tree::parent(cib, *element).is_none()).map(|(id, _)| id).collect()
}

pub fn group(context: &Context, input: &Input) -> Result<Form, Error> {
    const EXAMPLES_MAX: usize = 20;
    let editor = Editor::open(context, Kind::Group, input, json!({}))?;
    let mut help = "One resource on each line, in the order in which they start.".to_owned();
    let ungrouped = top_level(editor.cib, &[Kind::Resource]);
    if (1..=EXAMPLES_MAX).contains(&ungrouped.len()) {
        help += &format!(" In no group: {}.", ungrouped.join(", "));
    }
    let mut fields = vec![Field::new("members", "Members", &help).lines().required()];
    add_common(&editor, &mut fields);
    Ok(editor.form("group", fields))
}

pub fn clone(context: &Context, input: &Input) -> Result<Form, Error> {
    let editor = Editor::open(context, Kind::Clone, input, json!({}))?;
    let resource = Field::new("resource", "Resource or group", "")
        .select(&top_level(editor.cib, &[Kind::Resource, Kind::Group]));
    let mut fields = Vec::from_iter(editor.id.is_none().then(|| resource.required()));
    fields.extend([
        meta("promotable", "Instances have a promoted and an unpromoted role.")
            .select(&["true"])
            .default_is("false"),
        meta("clone-max", "The number of instances.").default_is("one for each node"),
        meta("notify", "Instances are told when others start and stop.").select(BOOLEAN),
        meta("interleave", "Ordering waits only for the instance on the same node.").select(BOOLEAN),
    ]);
    add_common(&editor, &mut fields);
    Ok(editor.form("clone", fields))
}

pub fn constraint(context: &Context, input: &Input) -> Result<Form, Error> {
    const MORE_OPTIONS: &str = "More options";
    let editor = Editor::open(context, Kind::Constraint, input, json!({"type": input.text("type")}))?;
    let kinds = [Kind::Resource, Kind::Group, Kind::Clone, Kind::FenceDevice];
    let mut resources: Vec<&str> =
        kinds.iter().flat_map(|kind| kind.elements(editor.cib)).map(|(id, _)| id).collect();
    resources.sort_unstable();
    let nodes: Vec<&str> = context.cluster()?.status.nodes.iter().map(|node| node.name.as_str()).collect();
    let resource = |name, label| Field::new(name, label, "").select(&resources).required();
    let role = |name, label| {
        Field::new(name, label, "").select(&["Started", "Promoted", "Unpromoted"]).folded(MORE_OPTIONS)
    };
    let action = |name, label| {
        Field::new(name, label, "").select(&["start", "stop", "promote", "demote"]).folded(MORE_OPTIONS)
    };
    let score = Field::new(
        "score",
        "Score",
        "A positive score attracts, a negative one repels, and -INFINITY forbids.",
    )
    .default_is("INFINITY");
    let kind = editor.spec["type"].as_str().unwrap_or_default().to_owned();
    let mut fields = match kind.as_str() {
        "location" => vec![
            if editor.spec["resource_pattern"].is_string() {
                Field::new("resource_pattern", "Resource pattern", "").required()
            } else {
                resource("resource", "Resource")
            },
            Field::new("node", "Node", "").select(&nodes),
            Field::new("rule", "Rule", "Instead of a node, such as: pingd lt 1"),
            score,
            role("role", "Role"),
        ],
        "colocation" => vec![
            resource("resource", "Resource"),
            resource("with", "Runs with"),
            score,
            role("role", "Role"),
            role("with_role", "Role of the other"),
        ],
        "order" => vec![
            resource("first", "First"),
            resource("then", "Then"),
            Field::new("options.kind", "Kind", "")
                .select(&["Mandatory", "Optional", "Serialize"])
                .default_is("Mandatory"),
            action("first_action", "Action of the first"),
            action("then_action", "Action of the second"),
            Field::new("options.symmetrical", "Symmetrical", "They stop in the reverse order.")
                .select(BOOLEAN)
                .folded(MORE_OPTIONS),
        ],
        "ticket" => vec![
            resource("resource", "Resource"),
            Field::new("ticket", "Ticket", "").required(),
            Field::new("options.loss-policy", "When the ticket is lost", "")
                .select(&["stop", "demote", "freeze", "fence"])
                .default_is("stop"),
            role("role", "Role"),
        ],
        _ => return Err(Error::not_found("type of constraint", &kind)),
    };
    // The form cannot edit sets, so it offers only the options of such a constraint.
    if editor.spec["sets"].is_array() {
        fields.retain(|field| {
            matches!(field.name.as_str(), "score" | "ticket") || field.name.starts_with("options.")
        });
    }
    editor.add_existing(&mut fields, "options", Some(MORE_OPTIONS));
    Ok(editor.form(&format!("{kind} constraint"), fields))
}
