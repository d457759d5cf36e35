//! Defaults of resources and operations: sets with scores and rules.

use crate::dto::nvset::{self as dto, Nvset};
use crate::options::{Check, Kind};
use crate::resource::create::Attributes;
use crate::resource::tree;
use crate::rule_text::{self, Rule, Takes};
use crate::work::{ForceFlags, Stop, Work};
use crate::{ids, nvset, rules, sections};
use rhapsody_api::messages;
use rhapsody_options::{CLONE_META, OPERATION, OTHER_META, PRIMITIVE_META, Setting};
use rhapsody_xml::Element;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Defaults {
    pub instance_attributes: Vec<Nvset>,
    pub meta_attributes: Vec<Nvset>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ConfigRequest {
    /// Evaluate whether each set's rule is currently in effect.
    pub evaluate_expired: bool,
}

pub fn resource_config(work: &mut Work<'_>, request: ConfigRequest) -> Result<Defaults, Stop> {
    Ok(read(work, "rsc_defaults", request.evaluate_expired))
}

pub fn operation_config(work: &mut Work<'_>, request: ConfigRequest) -> Result<Defaults, Stop> {
    Ok(read(work, "op_defaults", request.evaluate_expired))
}

fn read(work: &Work<'_>, section: &str, evaluate: bool) -> Defaults {
    let doc = &work.cib;
    let now = work.env.now;
    let Some(section) = sections::get(doc, section) else { return Defaults::default() };
    let in_effect = |rule: Element| evaluate.then(|| rules::in_effect(doc, rule, now));
    let read_sets = |kind: &str| {
        doc.children_named(section, kind).map(|block| dto::read(doc, block, &in_effect)).collect()
    };
    Defaults {
        instance_attributes: read_sets("instance_attributes"),
        meta_attributes: read_sets("meta_attributes"),
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CreateRequest {
    pub nvpairs: Attributes,
    /// `id`, `score`.
    pub nvset_options: Attributes,
    pub nvset_rule: Option<String>,
    pub force_flags: ForceFlags,
}

pub fn resource_create(work: &mut Work<'_>, request: CreateRequest) -> Result<(), Stop> {
    create(work, request, "rsc_defaults")
}

pub fn operation_create(work: &mut Work<'_>, request: CreateRequest) -> Result<(), Stop> {
    create(work, request, "op_defaults")
}

fn create(work: &mut Work<'_>, request: CreateRequest, section: &str) -> Result<(), Stop> {
    let force = request.force_flags.force();
    let table = &[("id", Kind::Any), ("score", Kind::Score)];
    let check = Check { force: Some(force), ..Check::new("", table) };
    check.attributes(&request.nvset_options, &mut work.reports);
    if request.nvset_rule.is_some() {
        work.require_schema((3, 9));
    }
    // Meta attributes of resources are the same on all nodes, so their rules cannot test node attributes.
    let operations = section == "op_defaults";
    let takes = Takes { attributes: operations, resources: true, operations };
    let rule = request.nvset_rule.as_ref().map(|text| rule_text::read(text, takes, &mut work.reports));
    if let Some(id) = request.nvset_options.get("id") {
        work.check_new_id(id, "id");
    }
    // `Some(None)` is a rule that could not be parsed, so the set's scope is unknown.
    if rule != Some(None) {
        let has_resource_rule = rule.iter().flatten().any(Rule::asks_for_resource);
        check_names(work, section, has_resource_rule, &request.nvpairs);
    }
    work.check()?;
    warn_overridable(work);
    let parent = sections::make(&mut work.cib, section);
    let doc = &mut work.cib;
    let id = match request.nvset_options.get("id") {
        Some(id) => id.clone(),
        None => ids::free(doc, &format!("{section}-meta_attributes")),
    };
    let block = doc.append(parent, "meta_attributes");
    doc.set_attr(block, "id", &id);
    for (name, value) in request.nvset_options.iter().filter(|(name, _)| *name != "id") {
        doc.set_attr(block, name, value);
    }
    if let Some(rule) = rule.flatten() {
        rule.write(doc, block, 0, None, &id);
    }
    for (name, value) in request.nvpairs.iter().filter(|(_, value)| !value.is_empty()) {
        nvset::add_short(doc, block, name, value);
    }
    Ok(())
}

fn warn_overridable(work: &mut Work<'_>) {
    work.warning(messages::defaults_can_be_overridden());
}

/// Warns of unknown names. A rule on the agent (`has_resource_rule`) limits the set to the names of primitives.
fn check_names(work: &mut Work<'_>, section: &str, has_resource_rule: bool, pairs: &Attributes) {
    let (types, tables): (&[&str], &[&[Setting]]) = match section {
        "rsc_defaults" if has_resource_rule => (&["primitive", "stonith"], &[PRIMITIVE_META, OTHER_META]),
        "rsc_defaults" => (&["resource"], &[PRIMITIVE_META, CLONE_META, OTHER_META]),
        _ => (&["operation"], &[OPERATION]),
    };
    let known: Vec<&str> = tables.iter().copied().flatten().flat_map(Setting::names).collect();
    let given = pairs.iter().filter(|(_, value)| !value.is_empty()).map(|(name, _)| name);
    let unknown: Vec<&String> = given.filter(|name| !known.contains(&name.as_str())).collect();
    if section == "rsc_defaults" && !has_resource_rule {
        work.warning(messages::meta_attrs_not_validated_unsupported_type(tree::KINDS));
    }
    if !unknown.is_empty() {
        work.warning(messages::meta_attrs_unknown_to_pcmk(types, &unknown, &known));
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct UpdateRequest {
    /// If absent, the only set is updated, or a new one is created.
    pub nvset_id: Option<String>,
    pub nvpairs: Attributes,
}

pub fn resource_update(work: &mut Work<'_>, request: UpdateRequest) -> Result<(), Stop> {
    update(work, request, "rsc_defaults")
}

pub fn operation_update(work: &mut Work<'_>, request: UpdateRequest) -> Result<(), Stop> {
    update(work, request, "op_defaults")
}

fn attribute_sets(work: &Work<'_>, section: &str) -> Vec<Element> {
    let doc = &work.cib;
    sections::get(doc, section)
        .map(|section| doc.children_named(section, "meta_attributes").collect())
        .unwrap_or_default()
}

/// Reports that the section has no set with this id. The id may belong to a set of the other defaults.
fn report_missing_set(work: &mut Work<'_>, id: &str, section: &str) {
    let message = match ids::find(&work.cib, id) {
        Some(found) => messages::id_belongs_to_unexpected_section(id, work.cib.name(found), section),
        None => messages::id_is_not_of(id, &["meta_attributes"], None),
    };
    work.error(message);
}

fn update(work: &mut Work<'_>, request: UpdateRequest, section: &str) -> Result<(), Stop> {
    let sets = attribute_sets(work, section);
    let block = match &request.nvset_id {
        Some(id) => match sets.iter().find(|block| work.cib.attr(**block, "id") == Some(id)) {
            Some(block) => Some(*block),
            None => {
                report_missing_set(work, id, section);
                return Err(Stop);
            }
        },
        None if sets.len() > 1 => {
            let ids: Vec<String> = sets.iter().map(|block| tree::id(&work.cib, *block)).collect();
            return work.stop(messages::cib_nvset_ambiguous_provide_nvset_id(&ids));
        }
        None => sets.first().copied(),
    };
    warn_overridable(work);
    let has_resource_rule = block.is_some_and(|block| {
        let doc = &work.cib;
        doc.descendants(block).any(|inner| doc.name(inner) == "rsc_expression")
    });
    check_names(work, section, has_resource_rule, &request.nvpairs);
    let block = match block {
        Some(block) => block,
        None if request.nvpairs.values().all(String::is_empty) => return Ok(()),
        None => {
            let parent = sections::make(&mut work.cib, section);
            let doc = &mut work.cib;
            let id = ids::free(doc, &format!("{section}-meta_attributes"));
            let block = doc.append(parent, "meta_attributes");
            doc.set_attr(block, "id", &id);
            block
        }
    };
    for (name, value) in &request.nvpairs {
        nvset::set_short(&mut work.cib, block, name, value);
    }
    Ok(())
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RemoveRequest {
    pub nvset_id_list: Vec<String>,
}

pub fn resource_remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    remove(work, request, "rsc_defaults")
}

pub fn operation_remove(work: &mut Work<'_>, request: RemoveRequest) -> Result<(), Stop> {
    remove(work, request, "op_defaults")
}

fn remove(work: &mut Work<'_>, request: RemoveRequest, section: &str) -> Result<(), Stop> {
    let sets = attribute_sets(work, section);
    let mut to_remove = Vec::new();
    for id in &request.nvset_id_list {
        match sets.iter().find(|block| work.cib.attr(**block, "id") == Some(id)) {
            Some(block) if to_remove.contains(block) => {}
            Some(block) => to_remove.push(*block),
            None => report_missing_set(work, id, section),
        }
    }
    work.check()?;
    for block in to_remove {
        work.cib.remove(block);
    }
    Ok(())
}
