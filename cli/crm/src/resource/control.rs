//! Sets the meta attributes that control a resource: `target-role`, `is-managed` and `maintenance`.

use crate::language::{Kind, is_child};
use crate::say;
use crate::shell::{CommandResult, Shell, code};
use crate::work::{Object, WorkingCopy, did_you_mean, fill_ids, find, name_of, objects};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// Applies a change to the cluster immediately, independently of the working copy of `configure`.
pub fn change_live_cib(
    shell: &mut Shell,
    change: impl FnOnce(&mut WorkingCopy) -> Result<(), String>,
) -> CommandResult {
    let mut work = WorkingCopy::new(shell.host.read()?);
    change(&mut work)?;
    if work.is_changed() {
        shell.host.write(&|current| work.merge_onto(current))?;
    }
    shell.wait()
}

pub fn resource(cib: &Cib, id: &str) -> Result<Object, String> {
    let found = find(cib, id).filter(|found| found.kind.is_resource());
    found.ok_or_else(|| format!("Resource not found: {id}{}", did_you_mean(cib, id)))
}

/// The ids with each tag replaced by the resources that it names.
pub fn untagged(cib: &Cib, ids: &[String]) -> Vec<String> {
    let mut resources: Vec<String> = Vec::new();
    for id in ids {
        let Some(tag) = find(cib, id).filter(|found| found.kind == Kind::Tag) else {
            resources.push(id.clone());
            continue;
        };
        // A tag may also name constraints and nodes.
        let members = cib.children(tag.element).filter_map(|member| cib.attr(member, "id"));
        let members =
            members.filter(|member| find(cib, member).is_some_and(|found| found.kind.is_resource()));
        let length = resources.len();
        resources.extend(members.map(str::to_owned));
        if resources.len() == length {
            // Keep the id of a tag without resources, so that the caller reports it as not found.
            resources.push(id.clone());
        }
    }
    resources
}

/// Returns the clone that directly contains `object`, or else `object` itself.
fn clone_or_self(cib: &Cib, object: Object) -> Object {
    let parent = cib.parent(object.element);
    let clone =
        parent.and_then(|parent| Kind::of_tag(cib.name(parent), "resources").map(|kind| (kind, parent)));
    match clone {
        Some((kind @ (Kind::Clone | Kind::Ms), element)) => Object { kind, element },
        _ => object,
    }
}

/// Returns the `nvpair` elements of the meta attribute `name`, from all lists of `e`.
fn meta_pairs(cib: &Cib, e: Element, name: &str) -> Vec<Element> {
    let lists = cib.children_named(e, "meta_attributes");
    let pairs = lists.flat_map(|list| cib.children_named(list, "nvpair").collect::<Vec<_>>());
    pairs.into_iter().filter(|pair| cib.attr(*pair, "name") == Some(name)).collect()
}

/// Removes the empty attribute lists of `e`.
fn drop_empty_lists(cib: &mut Cib, e: Element) {
    for list in cib.children(e).collect::<Vec<_>>() {
        let is_list = matches!(cib.name(list), "meta_attributes" | "instance_attributes");
        if is_list && cib.children(list).next().is_none() && !cib.has_attr(list, "id-ref") {
            cib.remove(list);
        }
    }
}

/// Removes an attribute from the descendants of `object`, where it would override that of `object`. A group member's
/// differing value is a deliberate setting, and is removed only with `force`.
fn unset_in_children(cib: &mut Cib, object: Object, (name, value): (&str, &str), force: bool) {
    let inside = cib.descendants(object.element).skip(1);
    for child in inside.filter(|e| is_child(cib.name(*e))).collect::<Vec<_>>() {
        let is_member = cib.parent(child).is_some_and(|parent| cib.name(parent) == "group");
        for pair in meta_pairs(cib, child, name) {
            let child_value = cib.attr(pair, "value").unwrap_or_default();
            if !is_member || (force && !child_value.eq_ignore_ascii_case(value)) {
                cib.remove(pair);
            } else if !child_value.eq_ignore_ascii_case(value) {
                let id = cib.attr(child, "id").unwrap_or_default();
                say::info(format!("{id} keeps its own {name}={child_value}; 'crm -F' overrides it"));
            }
        }
        drop_empty_lists(cib, child);
    }
}

/// Sets a meta attribute on a resource or on its clone, and removes the attribute `conflicting`.
fn set_meta(
    work: &mut WorkingCopy,
    id: &str,
    (name, value): (&str, &str),
    conflicting: Option<&str>,
    force: bool,
) -> Result<(), String> {
    let object = clone_or_self(&work.cib, resource(&work.cib, id)?);
    let cib = &mut work.cib;
    let id = name_of(cib, object).to_owned();
    unset_in_children(cib, object, (name, value), force);
    if let Some(conflicting) = conflicting {
        for pair in meta_pairs(cib, object.element, conflicting) {
            say::info(format!("'{name}' conflicts with '{conflicting}': that is removed from {id}"));
            cib.remove(pair);
        }
    }
    let existing = meta_pairs(cib, object.element, name);
    for pair in &existing {
        cib.set_attr(*pair, "value", value);
    }
    if existing.is_empty() {
        let lists: Vec<Element> = cib.children_named(object.element, "meta_attributes").collect();
        let usable = lists.into_iter().find(|list| {
            cib.child(*list, "rule").is_none()
                && cib.children(*list).next().is_some()
                && !cib.has_attr(*list, "id-ref")
        });
        let list = usable.unwrap_or_else(|| cib.append(object.element, "meta_attributes"));
        let pair = cib.append(list, "nvpair");
        cib.set_attr(pair, "name", name);
        cib.set_attr(pair, "value", value);
        fill_ids(cib, object.element, &id);
    }
    drop_empty_lists(cib, object.element);
    Ok(())
}

/// Sets a meta attribute on every resource and tag that the arguments name.
fn set_on_all(
    shell: &mut Shell,
    words: &[String],
    name: &str,
    value: &str,
    conflicting: Option<&str>,
) -> CommandResult {
    let force = shell.settings.force;
    change_live_cib(shell, |work| {
        untagged(&work.cib, &words[1..])
            .iter()
            .try_for_each(|id| set_meta(work, id, (name, value), conflicting, force))
    })
}

pub fn start(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_all(shell, words, "target-role", "Started", None)
}

pub fn stop(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_all(shell, words, "target-role", "Stopped", None)
}

pub fn manage(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_all(shell, words, "is-managed", "true", Some("maintenance"))
}

pub fn unmanage(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_on_all(shell, words, "is-managed", "false", Some("maintenance"))
}

pub fn maintenance(shell: &mut Shell, words: &[String]) -> CommandResult {
    let value = match words.get(2).map(String::as_str) {
        None | Some("on" | "true" | "yes") => "true",
        Some("off" | "false" | "no") => "false",
        Some(other) => return Err(format!("resource.maintenance: Expected on or off, not {other}").into()),
    };
    set_on_all(shell, &words[..2], "maintenance", value, Some("is-managed"))
}

/// Sets the `target-role` of a promotable clone.
fn set_promotable_role(shell: &mut Shell, words: &[String], role: &str) -> CommandResult {
    let id = &words[1];
    let cib = shell.host.read()?;
    let clone = clone_or_self(&cib, resource(&cib, id)?);
    let is_promotable = clone.kind == Kind::Ms
        || meta_pairs(&cib, clone.element, "promotable")
            .iter()
            .any(|pair| cib.attr(*pair, "value").is_some_and(rhapsody_cib::boolean::is_true));
    if !is_promotable {
        return Err(format!("{id} is not a promotable resource").into());
    }
    let id = name_of(&cib, clone);
    let options = ["--meta", "--resource", id, "--set-parameter", "target-role", "--parameter-value", role];
    code(shell.host.tool("crm_resource", &options))?;
    shell.wait()
}

pub fn promote(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_promotable_role(shell, words, "Promoted")
}

pub fn demote(shell: &mut Shell, words: &[String]) -> CommandResult {
    set_promotable_role(shell, words, "Unpromoted")
}

/// Puts a node into maintenance. With `-F`, also removes the `maintenance` meta attribute from all resources. That is
/// not the default, because the attribute applies on the other nodes too.
pub fn node_maintenance(shell: &mut Shell, node: &str) -> CommandResult {
    let force = shell.settings.force;
    change_live_cib(shell, |work| {
        let nodes = objects(&work.cib).into_iter().filter(|object| object.kind == Kind::Node);
        let found = nodes.into_iter().find(|object| name_of(&work.cib, *object) == node);
        let Some(found) = found else { return Err(format!("node {node} not found")) };
        for object in objects(&work.cib).into_iter().filter(|object| force && object.kind.is_resource()) {
            for pair in meta_pairs(&work.cib, object.element, "maintenance") {
                say::info(format!("'maintenance' is removed from {}", name_of(&work.cib, object)));
                work.cib.remove(pair);
                drop_empty_lists(&mut work.cib, object.element);
            }
        }
        set_node_attribute(&mut work.cib, found.element, "maintenance", "true");
        Ok(())
    })
}

/// Sets a node attribute, in the list that Pacemaker's tools would use.
fn set_node_attribute(cib: &mut Cib, node: Element, name: &str, value: &str) {
    let lists: Vec<Element> = cib.children_named(node, "instance_attributes").collect();
    let pairs = lists.iter().flat_map(|list| cib.children_named(*list, "nvpair").collect::<Vec<_>>());
    let existing = pairs.into_iter().find(|pair| cib.attr(*pair, "name") == Some(name));
    if let Some(pair) = existing {
        return cib.set_attr(pair, "value", value);
    }
    let id = format!("nodes-{}", cib.attr(node, "id").unwrap_or_default());
    let list = lists.first().copied().unwrap_or_else(|| {
        let list = cib.append(node, "instance_attributes");
        cib.set_attr(list, "id", &id);
        list
    });
    let pair = cib.append(list, "nvpair");
    cib.set_attr(pair, "name", name);
    cib.set_attr(pair, "value", value);
    fill_ids(cib, list, &id);
}
