//! Reads the XML that an agent prints as its metadata.

use crate::{Action, Metadata, MetadataError, Parameter, role_of_today};
use rhapsody_xml::{Document, Element};

/// A short description that begins with this text marks its parameter as advanced.
const ADVANCED_PREFIX: &str = "Advanced use only:";

/// The version of the OCF resource agent API. Metadata that declares no version, or an unknown one, is read as 1.0.
#[derive(Clone, Copy, PartialEq)]
enum OcfVersion {
    V1_0,
    V1_1,
}

/// The `content` element of a parameter.
struct Content {
    kind: String,
    default: Option<String>,
    enum_values: Option<Vec<String>>,
}

pub(crate) fn metadata(text: &str) -> Result<Metadata, MetadataError> {
    let doc = Document::parse(without_doctype(text)).map_err(|error| MetadataError(error.to_string()))?;
    let agent =
        agent_element(&doc).ok_or_else(|| MetadataError("there is no resource-agent element".to_owned()))?;
    let version = match child_text(&doc, agent, "version").as_deref() {
        Some("1.1") => OcfVersion::V1_1,
        _ => OcfVersion::V1_0,
    };
    Ok(Metadata {
        name: doc.attr(agent, "name").unwrap_or_default().to_owned(),
        // Fence agents have the short description in an attribute.
        shortdesc: child_text(&doc, agent, "shortdesc").or_else(|| non_empty_attr(&doc, agent, "shortdesc")),
        longdesc: child_text(&doc, agent, "longdesc"),
        parameters: read_parameters(&doc, agent, version),
        actions: read_actions(&doc, agent),
        ocf_1_1: version == OcfVersion::V1_1,
    })
}

/// Strips the XML declaration and the DOCTYPE that old agents print, which only names a DTD file.
fn without_doctype(text: &str) -> &str {
    let mut text = text.trim_start_matches('\u{feff}').trim_start();
    if let Some((_, rest)) = text.strip_prefix("<?xml").and_then(|declaration| declaration.split_once("?>")) {
        text = rest.trim_start();
    }
    match text.strip_prefix("<!DOCTYPE").and_then(|doctype| doctype.split_once('>')) {
        // A DOCTYPE with an internal subset is left to the parser, which refuses it with a specific error.
        Some((doctype, rest)) if !doctype.contains('[') => rest.trim_start(),
        _ => text,
    }
}

/// The `resource-agent` element. It is the root, except in the output of Pacemaker's tools.
fn agent_element(doc: &Document) -> Option<Element> {
    let root = doc.root();
    match doc.name(root) {
        "resource-agent" => Some(root),
        "pacemaker-result" => doc.child(root, "resource-agent"),
        _ => None,
    }
}

fn read_parameters(doc: &Document, agent: Element, version: OcfVersion) -> Vec<Parameter> {
    let Some(list) = doc.child(agent, "parameters") else { return Vec::new() };
    let mut parameters: Vec<Parameter> = doc
        .children_named(list, "parameter")
        .filter_map(|element| read_parameter(doc, element, version))
        .collect();
    // Fence agents declare a replacement on the new parameter, with `obsoletes`.
    for element in doc.children_named(list, "parameter") {
        if let (Some(old), Some(new)) = (doc.attr(element, "obsoletes"), doc.attr(element, "name"))
            && old != new
        {
            add_replacement(&mut parameters, old, new);
        }
    }
    parameters
}

fn add_replacement(parameters: &mut [Parameter], old: &str, new: &str) {
    for parameter in parameters.iter_mut().filter(|parameter| parameter.name == old) {
        if !parameter.deprecated_by.iter().any(|replacement| replacement == new) {
            parameter.deprecated_by.push(new.to_owned());
        }
    }
}

/// Returns `None` for a parameter without a name.
fn read_parameter(doc: &Document, element: Element, version: OcfVersion) -> Option<Parameter> {
    let name = doc.attr(element, "name")?;
    let flag = |attribute: &str| has_flag(doc, element, attribute);
    let Content { kind, default, enum_values } = read_content(doc, element);
    let deprecation = doc.child(element, "deprecated");
    let shortdesc = child_text(doc, element, "shortdesc");
    let advanced_shortdesc = shortdesc
        .as_deref()
        .and_then(|text| text.strip_prefix(ADVANCED_PREFIX))
        .map(|rest| rest.trim().to_owned());
    let advanced = flag("advanced") || advanced_shortdesc.is_some();
    // In OCF 1.0, `unique` demands a unique value, and also means that a change needs a restart. Version 1.1 has
    // `unique-group` and `reloadable` instead.
    let (is_unique, reloadable) = match version {
        OcfVersion::V1_0 => (flag("unique"), !flag("unique")),
        OcfVersion::V1_1 => (false, flag("reloadable")),
    };
    // A unique parameter forms a group of its own.
    let implied_group = || is_unique.then(|| format!("__pcs_unique_group_{name}"));
    Some(Parameter {
        name: name.to_owned(),
        shortdesc: advanced_shortdesc.or(shortdesc),
        longdesc: child_text(doc, element, "longdesc"),
        kind,
        default,
        enum_values,
        required: flag("required"),
        advanced,
        deprecated: flag("deprecated") || deprecation.is_some(),
        deprecated_by: deprecation
            .map_or_else(Vec::new, |parent| child_attrs(doc, parent, "replaced-with", "name")),
        deprecated_desc: deprecation.and_then(|parent| child_text(doc, parent, "desc")),
        unique_group: non_empty_attr(doc, element, "unique-group").or_else(implied_group),
        reloadable,
        generated: flag("generated"),
    })
}

/// The type is `string` if none is given, and also for a `select` without values.
fn read_content(doc: &Document, parameter: Element) -> Content {
    let mut content = Content { kind: "string".to_owned(), default: None, enum_values: None };
    let Some(element) = doc.child(parameter, "content") else { return content };
    content.default = doc.attr(element, "default").map(str::to_owned);
    match doc.attr(element, "type") {
        Some("select") => {
            let values = child_attrs(doc, element, "option", "value");
            if !values.is_empty() {
                content.kind = "select".to_owned();
                content.enum_values = Some(values);
            }
        }
        Some(kind) => content.kind = kind.to_owned(),
        None => {}
    }
    content
}

fn read_actions(doc: &Document, agent: Element) -> Vec<Action> {
    let Some(list) = doc.child(agent, "actions") else { return Vec::new() };
    doc.children_named(list, "action").filter_map(|element| read_action(doc, element)).collect()
}

/// Returns `None` for an action without a name.
fn read_action(doc: &Document, element: Element) -> Option<Action> {
    let attr = |name: &str| non_empty_attr(doc, element, name);
    Some(Action {
        name: attr("name")?,
        timeout: attr("timeout"),
        interval: attr("interval"),
        role: attr("role").map(|role| role_of_today(&role)),
        start_delay: attr("start-delay"),
        depth: attr("depth"),
        automatic: has_flag(doc, element, "automatic"),
        on_target: has_flag(doc, element, "on_target"),
    })
}

/// Whether a boolean attribute is set. Only `1` counts as true.
fn has_flag(doc: &Document, element: Element, attribute: &str) -> bool {
    doc.attr(element, attribute) == Some("1")
}

fn non_empty_attr(doc: &Document, element: Element, attribute: &str) -> Option<String> {
    doc.attr(element, attribute).filter(|value| !value.is_empty()).map(str::to_owned)
}

/// The values that the children with this name have for `attribute`.
fn child_attrs(doc: &Document, parent: Element, name: &str, attribute: &str) -> Vec<String> {
    doc.children_named(parent, name)
        .filter_map(|child| doc.attr(child, attribute))
        .map(str::to_owned)
        .collect()
}

/// The trimmed text of the first child with this name, unless it is empty.
fn child_text(doc: &Document, parent: Element, name: &str) -> Option<String> {
    let text = doc.text(doc.child(parent, name)?);
    let text = text.trim();
    (!text.is_empty()).then(|| text.to_owned())
}
