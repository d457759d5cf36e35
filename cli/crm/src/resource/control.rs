//! Sets the meta attributes that control a resource: `target-role`, `is-managed` and `maintenance`.

use super::change_live_cib;
use super::lookup::{expand_tags, find_resource_or_its_clone};
use crate::language::{Kind, is_child};
use crate::shell::{CommandResult, Shell, code};
use crate::work::{Object, fill_ids, name_of};
use crate::{nvpairs, say};
use rhapsody_cib::{Cib, boolean};
use rhapsody_xml::Element;

/// A meta attribute that a command sets.
struct MetaAttribute {
    name: &'static str,
    /// Another meta attribute, which is removed from the resource because it would contradict this one.
    conflicts_with: Option<&'static str>,
}

const TARGET_ROLE: MetaAttribute = MetaAttribute { name: "target-role", conflicts_with: None };
const IS_MANAGED: MetaAttribute = MetaAttribute { name: "is-managed", conflicts_with: Some("maintenance") };
const MAINTENANCE: MetaAttribute = MetaAttribute { name: "maintenance", conflicts_with: Some("is-managed") };

pub fn start(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_resources(shell, &words[1..], &TARGET_ROLE, "Started")
}

pub fn stop(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_resources(shell, &words[1..], &TARGET_ROLE, "Stopped")
}

pub fn manage(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_resources(shell, &words[1..], &IS_MANAGED, "true")
}

pub fn unmanage(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_resources(shell, &words[1..], &IS_MANAGED, "false")
}

/// `maintenance <rsc> [on|off]`.
pub fn maintenance(shell: &mut Shell, words: &[String]) -> CommandResult {
    let value = match words.get(2).map(String::as_str) {
        None | Some("on" | "true" | "yes") => "true",
        Some("off" | "false" | "no") => "false",
        Some(other) => return Err(format!("resource.maintenance: Expected on or off, not {other}").into()),
    };
    set_on_resources(shell, &words[1..2], &MAINTENANCE, value)
}

pub fn promote(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_promotable_role(shell, &words[1], "Promoted")
}

pub fn demote(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_promotable_role(shell, &words[1], "Unpromoted")
}

/// Sets the `target-role` of a promotable clone.
fn set_promotable_role(shell: &mut Shell, id: &str, role: &str) -> CommandResult {
    let cib = shell.host.read()?;
    let clone = find_resource_or_its_clone(&cib, id)?;
    if !is_promotable(&cib, clone) {
        return Err(format!("{id} is not a promotable resource").into());
    }
    let id = name_of(&cib, clone);
    let options = ["--meta", "--resource", id, "--set-parameter", "target-role", "--parameter-value", role];
    code(shell.host.tool("crm_resource", &options))?;
    shell.wait()
}

fn is_promotable(cib: &Cib, clone: Object) -> bool {
    let pairs = meta_pairs(cib, clone.element, "promotable");
    clone.kind == Kind::Ms || pairs.iter().any(|pair| cib.attr(*pair, "value").is_some_and(boolean::is_true))
}

/// Sets a meta attribute on the named resources and tags, in one update. For a cloned resource, it is set on the clone.
fn set_on_resources(
    shell: &mut Shell,
    ids: &[String],
    attribute: &MetaAttribute,
    value: &str,
) -> CommandResult {
    let force = shell.settings.force;
    change_live_cib(shell, |work| {
        let cib = &mut work.cib;
        for id in expand_tags(cib, ids) {
            let resource = find_resource_or_its_clone(cib, &id)?;
            unset_in_descendants(cib, resource, attribute.name, value, force);
            remove_conflicting(cib, resource, attribute);
            set_meta(cib, resource, attribute.name, value);
            nvpairs::remove_empty_lists(cib, resource.element);
        }
        Ok(())
    })
}

/// Removes a meta attribute from the resources within `resource`, where it would override `new_value`.
///
/// The members of a group are an exception, because users set their values on purpose, for example to stop one member.
/// Such a value is removed only if it differs from `new_value` and `force` is set. Without `force`, a message says that
/// it stays.
fn unset_in_descendants(cib: &mut Cib, resource: Object, name: &str, new_value: &str, force: bool) {
    let descendants: Vec<Element> =
        cib.descendants(resource.element).skip(1).filter(|e| is_child(cib.name(*e))).collect();
    for child in descendants {
        let is_group_member = cib.parent(child).is_some_and(|parent| cib.name(parent) == "group");
        for pair in meta_pairs(cib, child, name) {
            let child_value = cib.attr(pair, "value").unwrap_or_default();
            let differs = !child_value.eq_ignore_ascii_case(new_value);
            if !is_group_member || (differs && force) {
                cib.remove(pair);
            } else if differs {
                let id = cib.attr(child, "id").unwrap_or_default();
                say::info(format!("{id} keeps its own {name}={child_value}; 'crm -F' overrides it"));
            }
        }
        nvpairs::remove_empty_lists(cib, child);
    }
}

fn remove_conflicting(cib: &mut Cib, resource: Object, attribute: &MetaAttribute) {
    let Some(conflicting) = attribute.conflicts_with else { return };
    for pair in meta_pairs(cib, resource.element, conflicting) {
        let (name, id) = (attribute.name, name_of(cib, resource));
        say::info(format!("'{name}' conflicts with '{conflicting}': that is removed from {id}"));
        cib.remove(pair);
    }
}

/// Updates the meta attribute in every list that has it, or else adds it.
fn set_meta(cib: &mut Cib, resource: Object, name: &str, value: &str) {
    let pairs = meta_pairs(cib, resource.element, name);
    if pairs.is_empty() {
        let id = name_of(cib, resource).to_owned();
        let list =
            plain_meta_list(cib, resource).unwrap_or_else(|| cib.append(resource.element, "meta_attributes"));
        nvpairs::append(cib, list, name, value);
        fill_ids(cib, resource.element, &id);
    }
    for pair in pairs {
        cib.set_attr(pair, "value", value);
    }
}

/// Returns the first list of meta attributes that has pairs of its own and no rule.
fn plain_meta_list(cib: &Cib, resource: Object) -> Option<Element> {
    cib.children_named(resource.element, "meta_attributes").find(|list| {
        cib.child(*list, "rule").is_none()
            && cib.children(*list).next().is_some()
            && !cib.has_attr(*list, "id-ref")
    })
}

fn meta_pairs(cib: &Cib, resource: Element, name: &str) -> Vec<Element> {
    nvpairs::find_all(cib, resource, "meta_attributes", name)
}
