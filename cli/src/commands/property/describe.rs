//! `property defaults` and `describe`: show the metadata of the cluster properties.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use crate::output::nvset_text::pair;
use rhapsody_agents_catalog::Parameter;
use rhapsody_ops::property::config::Metadata;
use rhapsody_ops::table;
use rhapsody_ops::work::Nothing;
use serde_json::{Value, json};
use std::collections::BTreeMap;

pub fn read_metadata(context: &mut Context) -> Result<Metadata, Failure> {
    context.run_local(table::CLUSTER_PROPERTY_GET_PROPERTIES_METADATA, &Nothing {})
}

pub fn defaults(context: &mut Context, names: &[String]) -> Done {
    let mut parameters = read_metadata(context)?.properties_metadata;
    parameters.retain(|parameter| parameter.default.is_some());
    let selected = select(context, &parameters, names, "No default value")?;
    print_defaults(context, selected);
    Ok(())
}

pub fn defaults_by_name<'a>(
    parameters: impl IntoIterator<Item = &'a Parameter>,
) -> BTreeMap<&'a str, &'a str> {
    parameters.into_iter().filter_map(|it| Some((it.name.as_str(), it.default.as_deref()?))).collect()
}

/// Prints `name=value` for each property that has a default, sorted by name.
pub fn print_defaults(context: &mut Context, mut parameters: Vec<&Parameter>) {
    if context.wants_own_json() {
        return context.line(json::pretty(&defaults_by_name(parameters)));
    }
    parameters.sort_by(|left, right| left.name.cmp(&right.name));
    for parameter in parameters {
        if let Some(value) = &parameter.default {
            context.line(pair(&parameter.name, value));
        }
    }
}

pub fn run(context: &mut Context, names: &[String]) -> Done {
    let format = context.format(&["json", "text"])?;
    if format == "json" && !context.wants_own_json() && !names.is_empty() {
        return Err(Failure::message("property filtering is not supported with --output-format=json"));
    }
    let Metadata { properties_metadata: mut parameters, readonly_properties } = read_metadata(context)?;
    for parameter in &mut parameters {
        parameter.longdesc = long_description(parameter);
    }
    let known = Vec::from_iter(parameters.iter().map(|parameter| parameter.name.as_str()));
    names.iter().for_each(|name| crate::misspelt::among(name, &known));
    let mut selected = select(context, &parameters, names, "No description")?;
    if format == "json" {
        let named = parameters.iter().filter(|it| names.is_empty() || names.contains(&it.name));
        let parameters: Vec<Value> = named.map(parameter_json).collect();
        let document = json!({"properties_metadata": parameters, "readonly_properties": readonly_properties});
        context.line(json::line(&document));
        return Ok(());
    }
    selected.sort_by(|left, right| left.name.cmp(&right.name));
    selected.dedup_by(|left, right| left.name == right.name);
    for parameter in selected {
        let description = parameter.longdesc.as_deref().or(parameter.shortdesc.as_deref());
        for line in describe_lines(parameter, description.unwrap_or("")) {
            context.line(line);
        }
    }
    Ok(())
}

/// Returns the named properties. Without names it returns all, but the advanced ones only with `--full`. `problem`
/// begins the error about names that are not among `parameters`.
fn select<'a>(
    context: &Context,
    parameters: &'a [Parameter],
    names: &[String],
    problem: &str,
) -> Result<Vec<&'a Parameter>, Failure> {
    if names.is_empty() {
        let full = context.options.has("--full");
        return Ok(parameters.iter().filter(|parameter| full || !parameter.advanced).collect());
    }
    let mut selected = Vec::new();
    let mut unknown = Vec::new();
    for name in names {
        match parameters.iter().find(|parameter| parameter.name == *name) {
            Some(parameter) => selected.push(parameter),
            None => unknown.push(format!("'{name}'")),
        }
    }
    if unknown.is_empty() {
        return Ok(selected);
    }
    unknown.sort();
    let noun = if unknown.len() == 1 { "property" } else { "properties" };
    Err(Failure::Message(format!("{problem} for {noun}: {}", unknown.join(", "))))
}

/// Joins the short and the long description. Returns `None` if the long one is missing or equals the short one.
pub fn long_description(parameter: &Parameter) -> Option<String> {
    let long = parameter.longdesc.as_ref()?;
    let Some(short) = parameter.shortdesc.as_ref() else { return Some(long.clone()) };
    if short == long {
        return None;
    }
    let dot = if short.ends_with('.') { "" } else { "." };
    Some(format!("{short}{dot}\n{long}"))
}

/// Formats a property or an agent's parameter for `describe`.
pub fn describe_lines(parameter: &Parameter, description: &str) -> Vec<String> {
    let mut lines = vec![heading(parameter)];
    if !description.is_empty() {
        lines.push(format!("  Description: {}", description.replace('\n', " ")));
    }
    match &parameter.enum_values {
        Some(values) => {
            let values: Vec<String> = values.iter().map(|value| format!("'{value}'")).collect();
            lines.push(format!("  Allowed values: {}", values.join(", ")));
        }
        None => lines.push(format!("  Type: {}", parameter.kind)),
    }
    if let Some(default) = parameter.default.as_ref().filter(|default| !default.is_empty()) {
        lines.push(format!("  Default: {default}"));
    }
    lines
}

/// Formats the name, followed by its flags in parentheses.
fn heading(parameter: &Parameter) -> String {
    let mut flags = Vec::new();
    if parameter.advanced {
        flags.push("advanced use only".to_owned());
    }
    if parameter.required {
        flags.push("required".to_owned());
    }
    if parameter.deprecated {
        flags.push("deprecated".to_owned());
    }
    // Groups with this prefix are generated for the older `unique` flag, and are not shown.
    if let Some(group) = parameter.unique_group.as_ref().filter(|group| !group.starts_with("__pcs")) {
        flags.push(format!("unique group: {group}"));
    }
    if flags.is_empty() {
        parameter.name.clone()
    } else {
        format!("{} ({})", parameter.name, flags.join("; "))
    }
}

/// Returns a property as pcs prints it in JSON, which has no field `generated`.
fn parameter_json(parameter: &Parameter) -> Value {
    let mut value = serde_json::to_value(parameter).unwrap_or_default();
    if let Some(fields) = value.as_object_mut() {
        fields.remove("generated");
    }
    value
}
