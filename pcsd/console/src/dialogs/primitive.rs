//! The forms of resources and fence devices, generated from their agents' metadata.

use super::field::{Control, Field};
use super::form::{Errors, Form};
use super::objects::add_common;
use super::spec::Editor;
use crate::widgets::{self, button};
use crate::{Context, Error, Input};
use maud::html;
use rhapsody_agents_catalog::{Metadata, Parameter};
use rhapsody_cib::secrets;
use rhapsody_ops::agents::{DescribeRequest, ListRequest, Listed};
use rhapsody_ops::objects::Kind;
use rhapsody_ops::{Call, table};
use serde_json::json;

/// Offered as buttons, if they are installed.
const COMMON_AGENTS: &[(&str, &str)] = &[
    ("Virtual IP", "ocf:heartbeat:IPaddr2"),
    ("File system", "ocf:heartbeat:Filesystem"),
    ("nginx", "ocf:heartbeat:nginx"),
    ("Apache", "ocf:heartbeat:apache"),
    ("PostgreSQL", "ocf:heartbeat:pgsql"),
    ("IPMI", "fence_ipmilan"),
    ("Redfish", "fence_redfish"),
    ("libvirt", "fence_virsh"),
];

/// Optional according to the metadata, but set in most configurations.
const COMMON_PARAMETERS: &[&str] =
    &["ip", "cidr_netmask", "username", "password", "pcmk_host_list", "pcmk_host_map"];

/// The differences between the dialogs of resources and of fence devices.
struct Catalog {
    kind: Kind,
    dialog: &'static str,
    list: Call<ListRequest, Vec<Listed>>,
    describe: Call<DescribeRequest, Metadata>,
}

pub fn resource(context: &Context, input: &Input) -> Result<Form, Error> {
    let (list, describe) = (table::RESOURCE_AGENT_LIST_AGENTS, table::RESOURCE_AGENT_DESCRIBE_AGENT);
    form(context, input, &Catalog { kind: Kind::Resource, dialog: "resource", list, describe })
}

pub fn fence_device(context: &Context, input: &Input) -> Result<Form, Error> {
    let (list, describe) = (table::STONITH_AGENT_LIST_AGENTS, table::STONITH_AGENT_DESCRIBE_AGENT);
    form(context, input, &Catalog { kind: Kind::FenceDevice, dialog: "fence-device", list, describe })
}

fn form(context: &Context, input: &Input, catalog: &Catalog) -> Result<Form, Error> {
    let editor = Editor::open(context, catalog.kind, input, json!({"agent": input.text("agent").trim()}))?;
    if editor.id.is_none() && input.get("agent").is_none() {
        return choose_agent(context, catalog, input.get("units").is_some(), Errors::default());
    }
    let agent = editor.spec["agent"].as_str().unwrap_or_default();
    let (introduction, parameters) =
        match context.query(catalog.describe, &DescribeRequest { agent_name: agent.to_owned() }) {
            Ok(metadata) => (
                html! { p.muted { code.tag { (agent) } " " (metadata.shortdesc.unwrap_or_default()) } },
                metadata.parameters,
            ),
            // The agent of an existing resource may be installed only on other nodes.
            Err(error) if editor.id.is_some() => (widgets::error(&error), Vec::new()),
            Err(error) => {
                let texts: Vec<_> = error.reports.into_iter().map(|report| report.message.message).collect();
                return choose_agent(context, catalog, false, Errors::at("agent", texts.join("\n")));
            }
        };
    let mut fields: Vec<Field> = Vec::new();
    for parameter in parameters.iter().filter(|parameter| !parameter.deprecated) {
        if fields.iter().all(|field| field.key() != parameter.name) {
            fields.push(parameter_field(parameter, editor.spec["parameters"][&parameter.name].is_string()));
        }
    }
    editor.add_existing(&mut fields, "parameters", None);
    if catalog.kind == Kind::Resource && editor.id.is_none() {
        let groups = Kind::Group.elements(editor.cib).into_iter().map(|(id, _)| id.to_owned()).collect();
        let help = "It starts after the group's other members, on their node. A new name creates a group.";
        fields.push(Field { control: Control::Suggest(groups), ..Field::new("group", "Group", help) });
    }
    add_common(&editor, &mut fields);
    let help = "One on each line, such as: monitor interval=10s timeout=20s. A new resource also gets the agent's defaults.";
    fields.push(Field::new("operations", "Operations", help).lines().folded("Monitoring and timeouts"));
    Ok(Form { introduction, ..editor.form(catalog.kind.noun(), fields) })
}

/// Builds the field for an agent's parameter. One that is neither required, set nor common is in a folded section.
fn parameter_field(parameter: &Parameter, is_set: bool) -> Field {
    let name = parameter.name.as_str();
    let control = match &parameter.enum_values {
        Some(values) => Control::Select(values.clone()),
        // Agents disagree on how a boolean is spelled.
        None if parameter.kind == "boolean" => Control::Suggest(vec!["true".to_owned(), "false".to_owned()]),
        None if secrets::is_secret(name) => Control::Password,
        None => Control::Text,
    };
    let is_prominent = parameter.required || is_set || COMMON_PARAMETERS.contains(&name);
    let section = (!is_prominent).then_some(if parameter.advanced {
        "Advanced parameters"
    } else {
        "Optional parameters"
    });
    let description = parameter.longdesc.as_deref().or(parameter.shortdesc.as_deref()).unwrap_or_default();
    let first_paragraph = description.trim().split("\n\n").next().unwrap_or_default();
    let default = parameter.default.clone().filter(|default| !default.is_empty());
    Field {
        control,
        section,
        default,
        required: parameter.required,
        ..Field::new(&format!("parameters.{name}"), name, first_paragraph)
    }
}

/// Builds the first form for a new object, which asks for its agent. With `only_units`, it offers only systemd units.
fn choose_agent(
    context: &Context,
    catalog: &Catalog,
    only_units: bool,
    errors: Errors,
) -> Result<Form, Error> {
    let installed = context.query(catalog.list, &ListRequest { describe: false, search: None })?;
    let is_unit = |name: &str| name.starts_with("systemd:");
    let offered = installed.iter().filter(|agent| !only_units || is_unit(&agent.name));
    let names: Vec<String> =
        offered.map(|agent| agent.name.trim_start_matches("stonith:").to_owned()).collect();
    let introduction = html! {
        div.buttons {
            @for (label, agent) in COMMON_AGENTS.iter().filter(|(_, agent)| names.iter().any(|name| name == agent)) {
                (button(context, label, catalog.dialog, &[("agent", agent)]))
            }
            @if !only_units && names.iter().any(|name| is_unit(name)) {
                (button(context, "systemd unit", catalog.dialog, &[("units", "only")]))
            }
        }
    };
    let noun = if only_units { "systemd unit" } else { "agent" };
    let help = format!("Type to search the {} on {}.", widgets::count(names.len(), noun), context.node);
    let fields = vec![Field { control: Control::Suggest(names), ..Field::new("agent", "Agent", &help) }];
    Ok(Form {
        title: format!("Add {}", catalog.kind.noun()),
        introduction,
        fields,
        errors,
        ..Form::default()
    })
}
