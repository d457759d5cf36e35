//! Commands that modify, delete or validate existing objects.

use crate::check::metadata;
use crate::language::{Kind, normalize};
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use crate::work::{Object, fill_ids, find, name_of, objects};
use rhapsody_agents_catalog::Validation;
use rhapsody_cib::Cib;
use rhapsody_status::Status;
use rhapsody_xml::Element;

/// `delete [--force] ID ...`.
pub fn delete(shell: &mut Shell, words: &[String]) -> CommandResult {
    let names: Vec<&str> =
        words[1..].iter().map(String::as_str).filter(|word| !word.starts_with("--")).collect();
    let force = words.iter().any(|word| word == "--force");
    let nodes = nodes_among(&shell.work()?.cib, &names);
    crate::node::must_be_down(shell, &nodes)?;
    ensure_stopped(shell, &names, force, cannot_delete)?;
    let missing = shell.work()?.delete(&names);
    for name in &missing {
        say::error(format!(
            "object {name} does not exist{}",
            crate::work::did_you_mean(&shell.work()?.cib, name)
        ));
    }
    if missing.is_empty() { Ok(()) } else { Err(Failure::Reported) }
}

fn cannot_delete(name: &str) -> String {
    format!("resource {name} is running, can't delete it")
}

/// Returns the names that refer to nodes.
fn nodes_among(cib: &Cib, names: &[&str]) -> Vec<String> {
    let is_node = |name: &&str| find(cib, name).is_some_and(|object| object.kind == Kind::Node);
    names.iter().copied().filter(is_node).map(str::to_owned).collect()
}

/// Fails if one of the resources is active in a live cluster, unless forced. Deleting or renaming an active resource
/// would leave the cluster with an orphan.
fn ensure_stopped(
    shell: &mut Shell,
    names: &[&str],
    force: bool,
    refusal: fn(&str) -> String,
) -> CommandResult {
    if shell.host.file().is_some() || force || shell.settings.force {
        return Ok(());
    }
    let status = Status::new(&shell.host.read()?, 0);
    let mut any_running = false;
    for name in names.iter().filter(|name| status.find(name).iter().any(|resource| resource.active)) {
        say::error(format!("{}; stop it first, or use -F", refusal(name)));
        any_running = true;
    }
    if any_running { Err(Failure::Reported) } else { Ok(()) }
}

pub fn rename(shell: &mut Shell, words: &[String]) -> CommandResult {
    ensure_stopped(shell, &[&words[1]], false, |name| format!("cannot rename a running resource ({name})"))?;
    shell.work()?.attempt(|work| work.rename(&words[1], &words[2]))?;
    Ok(())
}

/// `erase` deletes everything except the nodes. `erase nodes` deletes only the nodes.
pub fn erase(shell: &mut Shell, words: &[String]) -> CommandResult {
    let erases_nodes = match words.get(1).map(String::as_str) {
        None => false,
        Some("nodes") => true,
        Some(other) => {
            return Err(format!("configure.erase: Expected nothing or 'nodes', not {other}").into());
        }
    };
    let (kind, cib) = (if erases_nodes { Kind::Node } else { Kind::Primitive }, &shell.work()?.cib);
    let targets: Vec<Object> = objects(cib).into_iter().filter(|object| object.kind == kind).collect();
    let names: Vec<String> = targets.iter().map(|object| name_of(cib, *object).to_owned()).collect();
    if erases_nodes {
        crate::node::must_be_down(shell, &names)?;
        let cib = &mut shell.work()?.cib;
        targets.into_iter().for_each(|node| cib.remove(node.element));
        return Ok(());
    }
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    if ensure_stopped(shell, &names, false, cannot_delete).is_err() {
        return Err("CIB erase aborted (nothing was deleted)".into());
    }
    shell.work()?.erase();
    Ok(())
}

/// `monitor ID[:ROLE] INTERVAL[:TIMEOUT]`.
pub fn monitor(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (id, role) =
        words[1].split_once(':').map_or((words[1].as_str(), None), |(id, role)| (id, Some(role)));
    let (interval, timeout) = words[2]
        .split_once(':')
        .map_or((words[2].as_str(), None), |(interval, timeout)| (interval, Some(timeout)));
    let interval = normalize::seconds(interval)?;
    let work = shell.work()?;
    let Some(object) = work.find(id) else { return Err(format!("object {id} does not exist").into()) };
    if !matches!(object.kind, Kind::Primitive | Kind::Template) {
        return Err(format!("{id} is not a primitive").into());
    }
    let cib = &mut work.cib;
    let operations =
        cib.child(object.element, "operations").unwrap_or_else(|| cib.append(object.element, "operations"));
    let is_duplicate =
        |op: Element| cib.attr(op, "name") == Some("monitor") && cib.attr(op, "interval") == Some(&interval);
    if cib.children_named(operations, "op").any(is_duplicate) {
        return Err(format!("{id} already has a monitor operation with interval {interval}").into());
    }
    let op = cib.append(operations, "op");
    let attributes =
        [("name", Some("monitor")), ("role", role), ("interval", Some(&interval)), ("timeout", timeout)];
    for (name, value) in attributes.into_iter().filter_map(|(name, value)| Some((name, value?))) {
        cib.set_attr(op, name, value);
    }
    fill_ids(cib, op, id);
    work.touch(object.kind, id);
    Ok(())
}

/// `modgroup GROUP add ID [after|before ID]`, `modgroup GROUP remove ID`.
pub fn modgroup(shell: &mut Shell, words: &[String]) -> CommandResult {
    let (group, id) = (&words[1], &words[3]);
    let fail = |text: String| -> Failure { Failure::Text(format!("configure.modgroup: {text}")) };
    let work = shell.work()?;
    let Some(object) = work.find(group).filter(|object| object.kind == Kind::Group) else {
        return Err(fail(format!("group {group} does not exist")));
    };
    let cib = &work.cib;
    let members: Vec<Element> = cib.children_named(object.element, "primitive").collect();
    let member = |id: &str| members.iter().copied().find(|member| cib.attr(*member, "id") == Some(id));
    match words[2].as_str() {
        "remove" => {
            let Some(member) = member(id) else { return Err(fail(format!("{id} is not member of {group}"))) };
            if members.len() == 1 {
                return Err(format!(
                    "{id} is the last member of group {group}; 'delete {group}' removes the group"
                )
                .into());
            }
            let resources = work.cib.resources_mut();
            work.cib.move_before(member, resources, None);
        }
        "add" => {
            let next = match (words.get(4).map(String::as_str), words.get(5)) {
                (None, _) => None,
                (Some(side @ ("after" | "before")), Some(other)) => {
                    let Some(at) =
                        members.iter().position(|member| cib.attr(*member, "id") == Some(other.as_str()))
                    else {
                        return Err(fail(format!("{other} is not member of {group}")));
                    };
                    members.get(at + usize::from(side == "after")).copied()
                }
                _ => return Err(fail("Expected after or before, and a member".to_owned())),
            };
            if member(id).is_some() {
                return Err(format!("child {id} listed more than once in group {group}").into());
            }
            let Some(child) = work.find(id) else {
                return Err(format!("{group} refers to missing object {id}").into());
            };
            if child.kind != Kind::Primitive {
                return Err(
                    format!("a group may contain only primitives; {id} is {}", child.kind.command()).into()
                );
            }
            if cib.parent(child.element) != cib.resources() {
                return Err(format!("{id} is in another group, clone or bundle already").into());
            }
            work.cib.move_before(child.element, object.element, next);
        }
        other => return Err(fail(format!("Expected add or remove, not {other}"))),
    }
    work.touch(Kind::Group, group);
    Ok(())
}

/// `set ID.[OPERATION.[INTERVAL.]]NAME VALUE`.
pub fn set(shell: &mut Shell, words: &[String]) -> CommandResult {
    let fail = |text: String| -> Failure { Failure::Text(format!("configure.set: {text}")) };
    let parts: Vec<&str> = words[1].split('.').collect();
    let (id, operation, interval, name) = match parts.as_slice() {
        [id, name] => (*id, None, None, *name),
        [id, operation, name] => (*id, Some(*operation), None, *name),
        [id, operation, interval, name] => (*id, Some(*operation), Some(*interval), *name),
        _ => {
            let text =
                format!("Invalid path: \"{}\"; Valid path: \"id.[op_type.][interval.]name\"", words[1]);
            return Err(fail(text));
        }
    };
    let work = shell.work()?;
    let Some(object) = work.find(id) else { return Err(fail(format!("Object {id} not found"))) };
    let cib = &mut work.cib;
    let missing = || fail(format!("Attribute not found: {}", words[1]));
    if let Some(operation) = operation {
        let ops = cib
            .child(object.element, "operations")
            .into_iter()
            .flat_map(|list| cib.children_named(list, "op"));
        let ops = ops.filter(|op| {
            cib.attr(*op, "name") == Some(operation)
                && interval.is_none_or(|interval| cib.attr(*op, "interval") == Some(interval))
        });
        let [op] = ops.collect::<Vec<_>>()[..] else { return Err(missing()) };
        cib.set_attr(op, name, &words[2]);
    } else {
        let lists = cib.children(object.element).filter(|list| cib.name(*list) != "operations");
        let option_set = object.kind.is_options().then_some(object.element);
        let pairs = option_set
            .into_iter()
            .chain(lists)
            .flat_map(|list| cib.children_named(list, "nvpair").collect::<Vec<_>>());
        let found = pairs.into_iter().find(|pair| cib.attr(*pair, "name") == Some(name));
        let Some(pair) = found else { return Err(missing()) };
        cib.set_attr(pair, "value", &words[2]);
    }
    work.touch(object.kind, id);
    Ok(())
}

/// Sets the timeouts of operations to those that the agent advises, and adds start and stop if they are missing.
pub fn default_timeouts(shell: &mut Shell, words: &[String]) -> CommandResult {
    for id in &words[1..] {
        let Some(object) = shell.work()?.find(id) else {
            return Err(format!("object {id} does not exist").into());
        };
        if object.kind != Kind::Primitive {
            return Err(format!("{id} is not a primitive").into());
        }
        shell.work()?;
        let agents = shell.host.agents();
        let Some(work) = &mut shell.work else { return Err(Failure::Reported) };
        let Some((agent, found)) = metadata(&work.cib, agents, object.element) else { continue };
        let agent_metadata = found.map_err(|reason| format!("{agent}: {reason}"))?;
        let cib = &mut work.cib;
        let operations = cib
            .child(object.element, "operations")
            .unwrap_or_else(|| cib.append(object.element, "operations"));
        let advised =
            |name: &str| agent_metadata.actions.iter().find(|action| action.name == name)?.timeout.clone();
        for op in cib.children_named(operations, "op").collect::<Vec<_>>() {
            if let Some(timeout) = cib.attr(op, "name").and_then(advised) {
                cib.set_attr(op, "timeout", &timeout);
            }
        }
        for name in ["start", "stop"] {
            let is_defined =
                cib.children_named(operations, "op").any(|op| cib.attr(op, "name") == Some(name));
            let Some(timeout) = advised(name).filter(|_| !is_defined) else { continue };
            let op = cib.append(operations, "op");
            for (name, value) in [("name", name), ("timeout", &timeout), ("interval", "0")] {
                cib.set_attr(op, name, value);
            }
        }
        fill_ids(cib, object.element, id);
        work.touch(object.kind, id);
    }
    Ok(())
}

/// `validate-all ID`: lets the agent check the parameters of a primitive.
pub fn validate(shell: &mut Shell, words: &[String]) -> CommandResult {
    let id = &words[1];
    let Some(object) = shell.work()?.find(id).filter(|object| object.kind == Kind::Primitive) else {
        return Err(format!("configure.validate-all: Not found: {id}").into());
    };
    shell.work()?;
    let agents = shell.host.agents();
    let Some(work) = &shell.work else { return Err(Failure::Reported) };
    let Some((agent, _)) = metadata(&work.cib, agents, object.element) else { return Ok(()) };
    let lists = work.cib.children_named(object.element, "instance_attributes");
    let pairs = lists.flat_map(|list| work.cib.children_named(list, "nvpair").collect::<Vec<_>>());
    let attr = |pair: Element, name| work.cib.attr(pair, name).map(str::to_owned);
    let options: Vec<(String, String)> =
        pairs.into_iter().filter_map(|pair| Some((attr(pair, "name")?, attr(pair, "value")?))).collect();
    match agents.validate(&agent, &options) {
        Validation::Valid => Ok(()),
        Validation::Invalid(text) => {
            Err(format!("{agent} does not accept its parameters: {}", text.trim()).into())
        }
        Validation::Unknown => Err(format!("{agent} cannot check its parameters").into()),
    }
}
