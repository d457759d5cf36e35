//! `property get_cluster_properties_definition`: prints the properties in the JSON format that the web interface of
//! older pcs versions reads. New clients should not use it.

use super::describe::{long_description, read_metadata};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::output::json;
use rhapsody_agents_catalog::Parameter;
use serde_json::{Map, Value, json};

/// The properties that have a display name, and whether the form shows each by default.
const FORM_FIELDS: &[(&str, &str, Shown)] = &[
    ("batch-limit", "Batch Limit", Shown::Always),
    ("no-quorum-policy", "No Quorum Policy", Shown::Always),
    ("symmetric-cluster", "Symmetric", Shown::Always),
    ("fencing-enabled", "Fencing Enabled", Shown::Advanced),
    ("stonith-enabled", "Stonith Enabled", Shown::Advanced),
    ("stonith-action", "Stonith Action", Shown::Always),
    ("cluster-delay", "Cluster Delay", Shown::Always),
    ("stop-removed-resources", "Stop Removed Resources", Shown::Always),
    ("stop-orphan-resources", "Stop Orphan Resources", Shown::Always),
    ("cancel-removed-actions", "Cancel Removed Actions", Shown::Always),
    ("stop-orphan-actions", "Stop Orphan Actions", Shown::Always),
    ("start-failure-is-fatal", "Start Failure is Fatal", Shown::Always),
    ("pe-error-series-max", "PE Error Storage", Shown::Always),
    ("pe-warn-series-max", "PE Warning Storage", Shown::Always),
    ("pe-input-series-max", "PE Input Storage", Shown::Always),
    ("enable-acl", "Enable ACLs", Shown::Always),
];

#[derive(Clone, Copy, PartialEq)]
enum Shown {
    Always,
    /// Only among the advanced settings, like the properties that are not in [`FORM_FIELDS`].
    Advanced,
}

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let metadata = read_metadata(context)?;
    // The cluster sets these two properties itself, so the form has no field for them.
    let is_editable =
        |parameter: &&Parameter| !matches!(parameter.name.as_str(), "dc-version" | "cluster-infrastructure");
    let definitions: Map<String, Value> = metadata
        .properties_metadata
        .iter()
        .filter(is_editable)
        .map(|parameter| (parameter.name.clone(), definition(parameter)))
        .collect();
    context.line(json::line(&Value::Object(definitions)));
    Ok(())
}

fn definition(parameter: &Parameter) -> Value {
    let field = FORM_FIELDS.iter().find(|(name, _, _)| *name == parameter.name);
    let mut value = json!({
        "name": parameter.name,
        "shortdesc": parameter.shortdesc.as_deref().unwrap_or_default(),
        "longdesc": long_description(parameter).unwrap_or_default(),
        "type": if parameter.enum_values.is_some() { "enum" } else { parameter.kind.as_str() },
        "default": parameter.default.as_deref().unwrap_or_default(),
        "advanced": field.is_none_or(|(_, _, shown)| *shown == Shown::Advanced),
        "readable_name": field.map_or(parameter.name.as_str(), |(_, readable, _)| readable),
        "source": "cluster-options",
    });
    if let (Some(values), Some(fields)) = (&parameter.enum_values, value.as_object_mut()) {
        fields.insert("enum".to_owned(), json!(values));
    }
    value
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_select_is_an_enum() {
        let choice = Parameter {
            name: "no-quorum-policy".to_owned(),
            shortdesc: Some("What to do".to_owned()),
            longdesc: Some("What to do".to_owned()),
            kind: "select".to_owned(),
            enum_values: Some(vec!["stop".to_owned()]),
            ..Parameter::default()
        };
        assert_eq!(
            definition(&choice),
            json!({
                "name": "no-quorum-policy", "shortdesc": "What to do", "longdesc": "", "type": "enum",
                "default": "", "advanced": false, "readable_name": "No Quorum Policy",
                "source": "cluster-options", "enum": ["stop"],
            })
        );
    }

    #[test]
    fn an_unlisted_property_is_advanced_and_shown_by_its_name() {
        let other = Parameter { name: "x".to_owned(), kind: "string".to_owned(), ..Parameter::default() };
        let other = definition(&other);
        assert_eq!((&other["advanced"], &other["readable_name"]), (&json!(true), &json!("x")));
    }
}
