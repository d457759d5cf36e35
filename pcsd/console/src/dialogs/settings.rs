//! The forms of cluster properties and fencing levels.

use super::field::{Control, Field};
use super::form::{Errors, Form, force_flags};
use crate::levels::{self, Level};
use crate::{Context, Error, Input};
use rhapsody_cib::secrets;
use rhapsody_ops::objects::Kind;
use rhapsody_ops::property::{config::READONLY, set};
use rhapsody_ops::stonith::level::{AddRequest, RemoveRequest, Target};
use rhapsody_ops::table;
use rhapsody_options::{PROPERTIES, Support};

/// The properties that are shown unfolded even if they are not set.
const COMMON_PROPERTIES: &[&str] = &["stonith-enabled", "stonith-action", "no-quorum-policy"];

// The choices for the kind of a fencing level's target, other than a node.
const TARGET_PATTERN: &str = "a pattern of node names";
const TARGET_ATTRIBUTE: &str = "a node attribute, as name=value";

pub fn properties(context: &Context, input: &Input) -> Result<Form, Error> {
    let spec = Kind::Properties.get(context.cluster()?.cib, "").unwrap_or_default();
    let mut names: Vec<&str> =
        spec.as_object().into_iter().flat_map(|set| set.keys()).map(String::as_str).collect();
    let offered =
        PROPERTIES.iter().filter(|setting| setting.support == Support::Honoured && !setting.kind.is_empty());
    let unset = offered.filter(|setting| setting.names().all(|name| spec.get(name).is_none()));
    // Offer a renamed property under its former name, which every version of Pacemaker knows.
    names.extend(unset.map(|setting| setting.former_name.unwrap_or(setting.name)));
    names.retain(|name| !READONLY.contains(name));
    names.sort_unstable();
    let fields: Vec<Field> =
        names.into_iter().map(|name| property_field(name, spec[name].as_str().unwrap_or_default())).collect();
    let edited = fields.iter().filter(|field| field.value(input) != field.initial);
    let request = set::Request {
        cluster_properties: edited
            .map(|field| (field.key().to_owned(), field.value(input).to_owned()))
            .collect(),
        force_flags: force_flags(input),
    };
    let form =
        Form::new("Edit properties".to_owned(), "Save", table::CLUSTER_PROPERTY_SET_PROPERTIES, &request);
    Ok(form.forceable().editing(fields, input))
}

fn property_field(name: &str, value: &str) -> Field {
    let setting = rhapsody_options::property(name);
    let help = setting.map_or_else(String::new, |setting| format!("{}.", setting.meaning));
    let field = Field::new(&format!("properties.{name}"), name, &help);
    let kind = setting.map_or("", |setting| setting.kind);
    let field = match kind.strip_prefix("select:") {
        Some(values) => field.select(&values.split(',').collect::<Vec<_>>()),
        None if kind == "boolean" => field.select(&["true", "false"]),
        None if secrets::is_secret(name) => Field { control: Control::Password, ..field },
        None => field,
    };
    Field {
        initial: value.to_owned(),
        default: setting.and_then(|setting| setting.default).map(str::to_owned),
        section: (value.is_empty() && !COMMON_PROPERTIES.contains(&name)).then_some("Other properties"),
        ..field
    }
}

pub fn add_level(context: &Context, input: &Input) -> Result<Form, Error> {
    let cluster = context.cluster()?;
    let nodes = cluster.status.nodes.iter().map(|node| node.name.clone()).collect();
    let devices: Vec<&str> = Kind::FenceDevice.elements(cluster.cib).into_iter().map(|(id, _)| id).collect();
    let (kind, text) = (input.text("target_type"), input.text("target").trim());
    let mut errors = Errors::default();
    let target = match (kind, text.split_once('=')) {
        (TARGET_PATTERN, _) => Target::Pattern(text.to_owned()),
        (TARGET_ATTRIBUTE, Some((name, value))) => Target::Attribute(name.to_owned(), value.to_owned()),
        (TARGET_ATTRIBUTE, None) => {
            errors.add("target", "A node attribute must have the form name=value.".to_owned());
            Target::default()
        }
        _ => Target::Node(text.to_owned()),
    };
    let help = format!("One on each line; all of them must succeed. Configured: {}.", devices.join(", "));
    let fields = vec![
        Field { control: Control::Suggest(nodes), ..Field::new("target", "Target", "").required() },
        Field::new("target_type", "The target is", "")
            .select(&[TARGET_PATTERN, TARGET_ATTRIBUTE])
            .default_is("a node"),
        Field::new("level", "Level", "Levels are tried in ascending order, until one succeeds.")
            .select(&["1", "2", "3", "4", "5", "6", "7", "8", "9"])
            .required(),
        Field::new("devices", "Devices", &help).lines().required(),
    ];
    let request = AddRequest {
        level: input.text("level").to_owned(),
        target,
        devices: input.text("devices").replace(',', " ").split_whitespace().map(str::to_owned).collect(),
        level_id: None,
        force: force_flags(input).force(),
    };
    let form = Form::new("Add fencing level".to_owned(), "Create", table::STONITH_LEVEL_ADD, &request);
    Ok(Form { fields, errors, ..form.forceable() })
}

pub fn delete_level(context: &Context, id: &str) -> Result<Form, Error> {
    let found = levels::all(context.cluster()?.cib).into_iter().find(|level| level.id == id);
    let Level { index, target, devices, .. } = found.ok_or_else(|| Error::not_found("fencing level", id))?;
    let request = RemoveRequest { level: Some(index), target: Some(target), devices, ignore_missing: false };
    Ok(Form::new(format!("Delete {id}"), "Delete", table::STONITH_LEVEL_REMOVE, &request)
        .note("A node without levels is fenced by any one device that can fence it.")
        .destructive())
}
