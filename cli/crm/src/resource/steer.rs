//! Meta attributes that say what a resource shall do: `target-role`, `is-managed`, `maintenance`.

use crate::language::{Kind, is_child};
use crate::shell::{Done, Shell, code};
use crate::work::{Object, Work, fill_ids, find, meant, name_of, objects};
use crate::{resource::trace, say};
use rhapsody_cib::Cib;
use rhapsody_xml::Element;

/// Changes the configuration at once, whatever `configure` is at.
pub fn at_once(shell: &mut Shell, change: impl FnOnce(&mut Work) -> Result<(), String>) -> Done {
    let mut work = Work::new(shell.host.read()?);
    change(&mut work)?;
    if work.is_changed() {
        shell.host.write(&|now| work.onto(now))?;
    }
    shell.wait()
}

pub fn resource(cib: &Cib, id: &str) -> Result<Object, String> {
    let found = find(cib, id).filter(|found| found.kind.is_resource());
    found.ok_or_else(|| format!("Resource not found: {id}{}", meant(cib, id)))
}

/// What is cloned is steered by its clone.
fn steered(cib: &Cib, object: Object) -> Object {
    let parent = cib.parent(object.element);
    let clone =
        parent.and_then(|parent| Kind::of_tag(cib.name(parent), "resources").map(|kind| (kind, parent)));
    match clone {
        Some((kind @ (Kind::Clone | Kind::Ms), element)) => Object { kind, element },
        _ => object,
    }
}

fn pairs(cib: &Cib, e: Element, name: &str) -> Vec<Element> {
    let lists = cib.children_named(e, "meta_attributes");
    let pairs = lists.flat_map(|list| cib.children_named(list, "nvpair").collect::<Vec<_>>());
    pairs.into_iter().filter(|pair| cib.attr(*pair, "name") == Some(name)).collect()
}

/// Lists that have nothing in them any more.
fn drop_empty(cib: &mut Cib, e: Element) {
    for list in cib.children(e).collect::<Vec<_>>() {
        let is_list = matches!(cib.name(list), "meta_attributes" | "instance_attributes");
        if is_list && cib.children(list).next().is_none() && !cib.has_attr(list, "id-ref") {
            cib.remove(list);
        }
    }
}

/// Sets a meta attribute; `other` is one that would contradict it.
pub fn set(work: &mut Work, id: &str, name: &str, value: &str, other: Option<&str>) -> Result<(), String> {
    let asked = resource(&work.cib, id)?;
    let object = steered(&work.cib, asked);
    let cib = &mut work.cib;
    let id = name_of(cib, object).to_owned();
    if object != asked {
        // The same attribute of the child would hide the clone's.
        pairs(cib, asked.element, name).into_iter().for_each(|pair| cib.remove(pair));
        drop_empty(cib, asked.element);
    }
    if let Some(other) = other {
        for pair in pairs(cib, object.element, other) {
            say::info(format!("'{name}' conflicts with '{other}': that is removed from {id}"));
            cib.remove(pair);
        }
    }
    if let Some(pair) = pairs(cib, object.element, name).first() {
        cib.set_attr(*pair, "value", value);
    } else {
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
    drop_empty(cib, object.element);
    for child in cib.children(object.element).filter(|child| is_child(cib.name(*child))).collect::<Vec<_>>() {
        drop_empty(cib, child);
    }
    Ok(())
}

fn all(shell: &mut Shell, words: &[String], name: &str, value: &str, other: Option<&str>) -> Done {
    at_once(shell, |work| words[1..].iter().try_for_each(|id| set(work, id, name, value, other)))
}

pub fn start(shell: &mut Shell, words: &[String]) -> Done {
    all(shell, words, "target-role", "Started", None)
}

pub fn stop(shell: &mut Shell, words: &[String]) -> Done {
    all(shell, words, "target-role", "Stopped", None)
}

pub fn manage(shell: &mut Shell, words: &[String]) -> Done {
    all(shell, words, "is-managed", "true", Some("maintenance"))
}

pub fn unmanage(shell: &mut Shell, words: &[String]) -> Done {
    all(shell, words, "is-managed", "false", Some("maintenance"))
}

pub fn maintenance(shell: &mut Shell, words: &[String]) -> Done {
    let value = match words.get(2).map(String::as_str) {
        None | Some("on" | "true" | "yes") => "true",
        Some("off" | "false" | "no") => "false",
        Some(other) => return Err(format!("resource.maintenance: Expected on or off, not {other}").into()),
    };
    all(shell, &words[..2], "maintenance", value, Some("is-managed"))
}

fn role(shell: &mut Shell, words: &[String], role: &str) -> Done {
    let id = &words[1];
    let cib = shell.host.read()?;
    let clone = steered(&cib, resource(&cib, id)?);
    let is_promotable = clone.kind == Kind::Ms
        || pairs(&cib, clone.element, "promotable")
            .iter()
            .any(|pair| cib.attr(*pair, "value").is_some_and(rhapsody_cib::boolean::is_true));
    if !is_promotable {
        return Err(format!("{id} is not a promotable resource").into());
    }
    let id = name_of(&cib, clone);
    let options = ["--meta", "--resource", id, "--set-parameter", "target-role", "--parameter-value", role];
    code(shell.host.tool("crm_resource", &options))
}

pub fn promote(shell: &mut Shell, words: &[String]) -> Done {
    role(shell, words, "Promoted")
}

pub fn demote(shell: &mut Shell, words: &[String]) -> Done {
    role(shell, words, "Unpromoted")
}

/// A node in maintenance: its resources need no such attribute of their own.
pub fn node_maintenance(shell: &mut Shell, node: &str) -> Done {
    at_once(shell, |work| {
        let nodes = objects(&work.cib).into_iter().filter(|object| object.kind == Kind::Node);
        let found = nodes.into_iter().find(|object| name_of(&work.cib, *object) == node);
        let Some(found) = found else { return Err(format!("node {node} not found")) };
        for object in objects(&work.cib).into_iter().filter(|object| object.kind.is_resource()) {
            for pair in pairs(&work.cib, object.element, "maintenance") {
                say::info(format!("'maintenance' is removed from {}", name_of(&work.cib, object)));
                work.cib.remove(pair);
                drop_empty(&mut work.cib, object.element);
            }
        }
        trace::node_attribute(&mut work.cib, found.element, "maintenance", "true");
        Ok(())
    })
}
