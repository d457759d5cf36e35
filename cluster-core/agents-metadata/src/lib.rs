//! Parses agent metadata: OCF 1.0 and 1.1, fence agents, and Pacemaker's descriptions of its own options. Start
//! reading at [`Metadata::parse`].
//!
//! This crate is separate from the catalog so that the node does not depend on the wording of reports.

use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, JsonSchema)]
#[error("{0}")]
pub struct MetadataError(pub String);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Metadata {
    pub name: String,
    pub shortdesc: Option<String>,
    pub longdesc: Option<String>,
    pub parameters: Vec<Parameter>,
    pub actions: Vec<Action>,
    /// The agent follows version 1.1 of the OCF resource agent API, which replaces `unique` with `unique-group`.
    pub ocf_1_1: bool,
}

/// One option of an agent. The fields are those of pcs's responses.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Parameter {
    pub name: String,
    pub shortdesc: Option<String>,
    pub longdesc: Option<String>,
    #[serde(rename = "type")]
    pub kind: String,
    pub default: Option<String>,
    pub enum_values: Option<Vec<String>>,
    pub required: bool,
    pub advanced: bool,
    pub deprecated: bool,
    /// The names of the parameters that replace this one.
    pub deprecated_by: Vec<String>,
    pub deprecated_desc: Option<String>,
    /// No two resources should have the same values in all parameters of this group.
    pub unique_group: Option<String>,
    pub reloadable: bool,
    /// Pacemaker writes it itself (`dc-version`, ...).
    #[serde(default)]
    pub generated: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Action {
    pub name: String,
    pub timeout: Option<String>,
    pub interval: Option<String>,
    pub role: Option<String>,
    #[serde(rename = "start-delay")]
    pub start_delay: Option<String>,
    pub depth: Option<String>,
    /// For a fence agent's `on`: the cluster must unfence a node when it joins.
    pub automatic: bool,
    /// For a fence agent: the action must run on the target node.
    pub on_target: bool,
}

/// An agent's name, which decides how its metadata are completed.
pub trait Named: std::fmt::Display {
    fn standard(&self) -> &str;
    fn provider(&self) -> Option<&str>;
}

impl Metadata {
    /// Parses the metadata that the agent `name` printed, and adjusts it to the agent's standard and provider.
    pub fn parse(name: &impl Named, text: &str) -> Result<Metadata, MetadataError> {
        let mut metadata = Metadata::parse_any(text)?;
        metadata.name = name.to_string();
        if name.standard() == "stonith" {
            metadata.adjust_for_fencing();
        } else if name.standard() != "ocf" {
            // These are services, not agents: Pacemaker passes them no options.
            metadata.parameters.clear();
        } else if matches!(name.provider(), Some("heartbeat" | "pacemaker")) {
            metadata.add_tracing();
        }
        Ok(metadata)
    }

    /// Adds the two tracing options that the shared shell functions of the heartbeat and pacemaker agents implement.
    fn add_tracing(&mut self) {
        for (name, kind, default, desc) in [
            ("trace_ra", "integer", "0", "1 writes down every step of the agent (much output)"),
            ("trace_file", "string", "", "Where the steps are written; the agent has a default"),
        ] {
            if !self.parameters.iter().any(|parameter| parameter.name == name) {
                self.parameters.push(Parameter {
                    name: name.to_owned(),
                    shortdesc: Some(desc.to_owned()),
                    kind: kind.to_owned(),
                    default: non_empty(Some(default)),
                    advanced: true,
                    ..Parameter::default()
                });
            }
        }
    }

    /// Parses metadata without adjustments for a particular agent. Also accepts Pacemaker's lists of its own options.
    pub fn parse_any(text: &str) -> Result<Metadata, MetadataError> {
        let text = without_doctype(text);
        let doc = Document::parse(text).map_err(|error| MetadataError(error.to_string()))?;
        let root = doc.root();
        let agent = match doc.name(root) {
            "resource-agent" => Some(root),
            "pacemaker-result" => doc.child(root, "resource-agent"),
            _ => None,
        };
        let agent = agent.ok_or_else(|| MetadataError("there is no resource-agent element".to_owned()))?;
        let ocf_1_1 = doc.child(agent, "version").is_some_and(|version| doc.text(version).trim() == "1.1");
        let parameters =
            doc.child(agent, "parameters").map(|list| parameters(&doc, list, ocf_1_1)).unwrap_or_default();
        let actions = doc
            .child(agent, "actions")
            .map(|list| {
                doc.children_named(list, "action").filter_map(|action| read_action(&doc, action)).collect()
            })
            .unwrap_or_default();
        let shortdesc = description(&doc, agent, "shortdesc");
        Ok(Metadata {
            name: doc.attr(agent, "name").unwrap_or_default().to_owned(),
            shortdesc: shortdesc.or_else(|| non_empty(doc.attr(agent, "shortdesc"))),
            longdesc: description(&doc, agent, "longdesc"),
            parameters,
            actions,
            ocf_1_1,
        })
    }

    /// Adjusts the parameters of a fence agent. The cluster passes `action` and the target's name itself, so they are
    /// not required. No parameter has to be unique.
    fn adjust_for_fencing(&mut self) {
        // The parameters that name the target. The list grows by the replacements of deprecated ones.
        let mut target_names = vec!["port".to_owned(), "plug".to_owned()];
        let mut next = 0;
        while let Some(name) = target_names.get(next).cloned() {
            next += 1;
            let Some(parameter) = self.parameters.iter_mut().find(|p| p.name == name) else { continue };
            parameter.required = false;
            let replacements = parameter.deprecated_by.clone();
            target_names
                .extend(replacements.into_iter().filter(|n| !target_names.contains(n)).collect::<Vec<_>>());
        }
        for parameter in &mut self.parameters {
            if parameter.name == "action" {
                parameter.required = false;
                parameter.advanced = true;
                parameter.deprecated = true;
                parameter.deprecated_by =
                    ["pcmk_off_action", "pcmk_reboot_action"].iter().map(|name| (*name).to_owned()).collect();
            }
            parameter.unique_group = None;
        }
    }

    pub fn parameter(&self, name: &str) -> Option<&Parameter> {
        self.parameters.iter().find(|parameter| parameter.name == name)
    }

    pub fn has_action(&self, name: &str) -> bool {
        self.actions.iter().any(|action| action.name == name)
    }

    /// Whether the fence device must run `on` on a node before that node may run resources.
    pub fn provides_unfencing(&self) -> bool {
        self.actions.iter().any(|action| action.name == "on" && action.on_target && action.automatic)
    }
}

fn parameters(doc: &Document, list: Element, ocf_1_1: bool) -> Vec<Parameter> {
    // Pairs of old and new name. Fence agents declare a replacement on the new parameter, with `obsoletes`.
    let mut obsoletes: Vec<(String, String)> = Vec::new();
    let mut parameters: Vec<Parameter> = Vec::new();
    for element in doc.children_named(list, "parameter") {
        let Some(name) = doc.attr(element, "name") else { continue };
        if let Some(old) = doc.attr(element, "obsoletes") {
            obsoletes.push((old.to_owned(), name.to_owned()));
        }
        parameters.push(read_parameter(doc, element, name, ocf_1_1));
    }
    for parameter in &mut parameters {
        for (old, new) in &obsoletes {
            if *old == parameter.name && old != new && !parameter.deprecated_by.contains(new) {
                parameter.deprecated_by.push(new.clone());
            }
        }
    }
    parameters
}

fn read_parameter(doc: &Document, element: Element, name: &str, ocf_1_1: bool) -> Parameter {
    let flag = |attribute: &str| doc.attr(element, attribute) == Some("1");
    let content = doc.child(element, "content");
    let mut kind = content.and_then(|content| doc.attr(content, "type")).unwrap_or("string").to_owned();
    let enum_values: Option<Vec<String>> = content.filter(|_| kind == "select").map(|content| {
        let options = doc.children_named(content, "option");
        options.filter_map(|option| doc.attr(option, "value")).map(str::to_owned).collect()
    });
    let enum_values = enum_values.filter(|values| !values.is_empty());
    if kind == "select" && enum_values.is_none() {
        kind = "string".to_owned();
    }
    let deprecated = doc.child(element, "deprecated");
    let replaced_by = deprecated.map(|deprecated| {
        let names = doc.children_named(deprecated, "replaced-with");
        names.filter_map(|replacement| doc.attr(replacement, "name")).map(str::to_owned).collect::<Vec<_>>()
    });
    let unique_group = match (doc.attr(element, "unique-group"), ocf_1_1) {
        (Some(group), _) if !group.is_empty() => Some(group.to_owned()),
        // In OCF 1.0, `unique` demands a unique value. In 1.1, `unique-group` does that instead.
        (_, false) if flag("unique") => Some(format!("__pcs_unique_group_{name}")),
        _ => None,
    };
    let shortdesc = description(doc, element, "shortdesc");
    let advanced_text = shortdesc.as_deref().is_some_and(|text| text.starts_with("Advanced use only:"));
    Parameter {
        name: name.to_owned(),
        shortdesc: shortdesc.map(|text| match text.strip_prefix("Advanced use only:") {
            Some(rest) => rest.trim().to_owned(),
            None => text,
        }),
        longdesc: description(doc, element, "longdesc"),
        kind,
        default: content.and_then(|content| doc.attr(content, "default")).map(str::to_owned),
        enum_values,
        required: flag("required"),
        advanced: flag("advanced") || advanced_text,
        deprecated: flag("deprecated") || deprecated.is_some(),
        deprecated_by: replaced_by.unwrap_or_default(),
        deprecated_desc: deprecated.and_then(|deprecated| description(doc, deprecated, "desc")),
        unique_group,
        reloadable: if ocf_1_1 { flag("reloadable") } else { !flag("unique") },
        generated: flag("generated"),
    }
}

fn read_action(doc: &Document, element: Element) -> Option<Action> {
    let text = |name: &str| non_empty(doc.attr(element, name));
    Some(Action {
        name: text("name")?,
        timeout: text("timeout"),
        interval: text("interval"),
        role: text("role").map(|role| role_of_today(&role)),
        start_delay: text("start-delay"),
        depth: text("depth"),
        automatic: doc.attr(element, "automatic") == Some("1"),
        on_target: doc.attr(element, "on_target") == Some("1"),
    })
}

/// Returns the current spelling of a role name. Old agents still use `Master` and `Slave`.
pub fn role_of_today(role: &str) -> String {
    match role.to_ascii_lowercase().as_str() {
        "master" | "promoted" => "Promoted",
        "slave" | "unpromoted" => "Unpromoted",
        "started" => "Started",
        "stopped" => "Stopped",
        _ => role,
    }
    .to_owned()
}

fn non_empty(text: Option<&str>) -> Option<String> {
    text.filter(|text| !text.is_empty()).map(str::to_owned)
}

fn description(doc: &Document, element: Element, name: &str) -> Option<String> {
    let text = doc.text(doc.child(element, name)?);
    let text = text.trim();
    (!text.is_empty()).then(|| text.to_owned())
}

/// Strips the XML declaration and the DOCTYPE that old agents print, which only names a DTD file.
fn without_doctype(text: &str) -> &str {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    let body = match text.strip_prefix("<?xml") {
        Some(rest) => rest.find("?>").map_or(text, |end| rest[end + 2..].trim_start()),
        None => text,
    };
    if !body.starts_with("<!DOCTYPE") {
        return body;
    }
    // A DOCTYPE with an internal subset is left to the parser, which refuses it with a specific error.
    match (body.find('>'), body.find('[')) {
        (Some(end), bracket) if bracket.is_none_or(|bracket| bracket > end) => body[end + 1..].trim_start(),
        _ => body,
    }
}
