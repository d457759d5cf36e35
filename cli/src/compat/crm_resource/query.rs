//! The `crm_resource` commands that query the status.

use super::{Call, find};
use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::now;
use crate::compat::xml::{add, print_xml_result};
use rhapsody_cib::Cib;
use rhapsody_status::relations::Relations;
use rhapsody_status::{Entry, Replica, Resource, Section, Sections, Show, Status, words};

fn status(cib: &Cib) -> Status {
    Status::new(cib, now())
}

/// Returns whether the status has the resource. That includes unconfigured ones: parts of bundles, and removed
/// resources.
pub fn is_in_status(cib: &Cib, id: &str) -> bool {
    !status(cib).find(id).is_empty()
}

pub fn list_raw(cib: &Cib) -> Outcome {
    let status = status(cib);
    for entry in &status.resources {
        let primitives: Vec<&Resource> = match entry {
            Entry::Resource(rsc) if rsc.orphaned && !rsc.active => Vec::new(),
            // The resources inside the containers are listed after all containers.
            Entry::Bundle(bundle) => {
                fn outside(replica: &Replica) -> [Option<&Resource>; 3] {
                    [&replica.container, &replica.ip, &replica.connection].map(Option::as_ref)
                }
                let inside = bundle.replicas.iter().map(|replica| replica.child.as_ref());
                bundle.replicas.iter().flat_map(outside).chain(inside).flatten().collect()
            }
            other => other.primitives(),
        };
        primitives.into_iter().for_each(|rsc| say!("{}", rsc.instance));
    }
    Ok(Exit::Ok)
}

pub fn list(call: &Call, cib: &Cib) -> Outcome {
    let show = Show { inactive: true, no_places: true, ..Show::only(Sections::of(Section::Resources)) };
    let status = status(cib);
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| status.write_xml(doc, root, &show));
    }
    say_part!("{}", status.text(&show));
    Ok(Exit::Ok)
}

/// Returns each node on which the resource is active, and whether it is promoted there. The last instance comes first.
fn locations(cib: &Cib, status: &Status, id: &str) -> Vec<(String, bool)> {
    let found = status.find(id);
    let mut locations: Vec<(String, bool)> = Vec::new();
    // The members of a group count once for their node, but each clone instance counts separately.
    let mut seen: Vec<(&str, Option<&str>)> = Vec::new();
    for rsc in found.into_iter().rev() {
        let number = rsc.instance.rsplit_once(':').map(|(_, number)| number);
        for node in rsc
            .nodes
            .iter()
            .rev()
            .filter(|node| !seen.contains(&(node.name.as_str(), number)))
            .collect::<Vec<_>>()
        {
            seen.push((node.name.as_str(), number));
            locations.push((node.name.clone(), rsc.role == "Promoted"));
        }
    }
    let is_bundle = |entry: &Entry| matches!(entry, Entry::Bundle(bundle) if bundle.id == id);
    if status.resources.iter().any(is_bundle) {
        // For a bundle, list each node once, in the reverse order of the `node_state` entries.
        let states = cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state"));
        let names: Vec<&str> = states.filter_map(|state| cib.attr(state, "uname")).collect();
        locations.sort_by_key(|(node, _)| std::cmp::Reverse(names.iter().position(|name| name == node)));
        locations.dedup_by(|one, other| one.0 == other.0);
        locations.iter_mut().for_each(|(_, promoted)| *promoted = false);
    }
    locations
}

/// Returns the instance number in `id`, or 0 by default. Returns `None` for a resource that is in no clone or bundle.
fn instance(cib: &Cib, id: &str) -> Option<u32> {
    let element = find(cib, id)?;
    let mut ancestor = cib.parent(element);
    while let Some(parent) = ancestor {
        if matches!(cib.name(parent), "clone" | "master" | "bundle") {
            let number = id.rsplit_once(':').and_then(|(_, number)| number.parse().ok());
            return Some(number.unwrap_or(0));
        }
        ancestor = cib.parent(parent);
    }
    None
}

pub fn locate(call: &Call, cib: &Cib) -> Outcome {
    let id = call.resource()?;
    let locations = locations(cib, &status(cib), id);
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            let nodes = add(doc, root, "nodes", &[("resource", id)]);
            for (node, promoted) in &locations {
                let at = add(doc, nodes, "node", if *promoted { &[("state", "promoted")] } else { &[] });
                doc.set_text(at, node);
            }
        });
    }
    if locations.is_empty() {
        eprintln!("resource {id} is NOT running");
    }
    for (node, promoted) in locations {
        match call.args.has("quiet") {
            true => say!("{node}"),
            false => say!("resource {id} is running on: {node}{}", if promoted { " Promoted" } else { "" }),
        }
    }
    Ok(Exit::Ok)
}

/// Returns the nodes on which the resource is active or promoted. `--ban` and `--move` take their default node from
/// them.
pub fn active_nodes(cib: &Cib, id: &str, promoted: bool) -> Vec<String> {
    let status = status(cib);
    let active = status.find(id).into_iter().filter(|r| !promoted || r.role == "Promoted");
    let mut nodes: Vec<String> = active.flat_map(|r| &r.nodes).map(|n| n.name.clone()).collect();
    nodes.sort_unstable();
    nodes.dedup();
    nodes
}

pub fn xml(call: &Call, cib: &Cib) -> Outcome {
    let id = call.resource()?;
    let Some(element) = find(cib, id) else {
        return Err(Problem::new(Exit::NoSuch, format!("'{id}' has no configuration of its own")));
    };
    let cluster_status = status(cib);
    let mut copy = cib.extract(element);
    let number = instance(cib, id);
    if let Some(number) = number {
        let root = copy.root();
        let inside = copy.children_named(root, "primitive").collect::<Vec<_>>();
        for e in std::iter::once(root).chain(inside) {
            copy.set_attr(e, "clone", &number.to_string());
        }
    }
    let text = copy.write(copy.root());
    let status = cluster_status.clone().part(None, Some(id));
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            let config = add(doc, root, "resource_config", &[]);
            status.write_entries_xml(doc, config, &Show::default());
            let at = add(doc, config, "xml", &[]);
            doc.set_text(at, &text);
        });
    }
    if number.is_some() {
        // For a cloned group, print the first instance of each member.
        let group = (cib.name(element) == "group").then(|| cib.children_named(element, "primitive"));
        let ids: Vec<&str> = match group {
            Some(members) => members.filter_map(|member| cib.attr(member, "id")).collect(),
            None => vec![id],
        };
        let is_group = cib.name(element) == "group";
        for rsc in ids.iter().filter_map(|id| cluster_status.find(id).first().copied()) {
            if rsc.active || !is_group {
                say!("{}", rsc.told(&Show::default()));
            }
        }
        say!("Resource XML:\n{}", text.trim_end());
        return Ok(Exit::Ok);
    }
    // For a collective resource, print only the active members.
    let is_primitive = cib.name(element) == "primitive";
    for line in status.flat_lines(&Show { inactive: is_primitive, ..Show::default() }) {
        say!("{line}");
    }
    say!("Resource XML:\n{}", text.trim_end());
    Ok(Exit::Ok)
}

pub fn relations(call: &Call, cib: &Cib, recursive: bool) -> Outcome {
    let relations = Relations::of(cib, now(), call.resource()?, recursive);
    let relations = relations.ok_or_else(Problem::no_such_attribute)?;
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            let at = add(doc, root, "constraints", &[]);
            relations.xml(doc, at);
        });
    }
    say_part!("{}", relations.text());
    Ok(Exit::Ok)
}

/// One entry of the operation history.
struct HistoryEntry<'a> {
    key: String,
    node: &'a str,
    call: &'a str,
    rc: &'a str,
    status: &'static str,
    resource: String,
    agent: String,
    summary: String,
    changed: Option<String>,
    exec: Option<&'a str>,
}

/// Prints the recorded operations. With `active`, prints only those since the resource last started.
pub fn operations(call: &Call, cib: &Cib, active: bool) -> Outcome {
    let status = status(cib);
    let (resource_filter, node_filter) = (call.args.value("resource"), call.node());
    let show = Show { no_places: true, description: true, ..Show::default() };
    let mut entries = Vec::new();
    for (node, history) in rhapsody_status::histories(cib, &status) {
        let id = cib.attr(history, "id").unwrap_or_default();
        if node_filter.is_some_and(|node_filter| node_filter != node)
            || resource_filter.is_some_and(|resource_filter| resource_filter != id)
        {
            continue;
        }
        let attr = |e, name: &str| cib.attr(e, name);
        let current: Option<&Resource> = status.find(id).into_iter().next();
        for op in rhapsody_status::operations_since(cib, history, active) {
            let class = attr(history, "class").unwrap_or_default();
            let provider = attr(history, "provider").unwrap_or_default();
            let kind = attr(history, "type").unwrap_or_default();
            entries.push(HistoryEntry {
                key: attr(op, "operation_key").or(attr(op, "id")).unwrap_or_default().to_owned(),
                node,
                call: attr(op, "call-id").unwrap_or_default(),
                rc: attr(op, "rc-code").unwrap_or_default(),
                status: words::execution(attr(op, "op-status").and_then(|s| s.parse().ok()).unwrap_or(0)),
                resource: current.map_or(id, |rsc| rsc.id.as_str()).to_owned(),
                agent: format!("{class}:{provider}:{kind}"),
                summary: current.map(|rsc| rsc.told(&show)).unwrap_or_default(),
                changed: attr(op, "last-rc-change").and_then(|at| at.parse().ok()).map(words::date),
                exec: attr(op, "exec-time"),
            });
        }
    }
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            if entries.is_empty() {
                return;
            }
            let operations = add(doc, root, "operations", &[]);
            for op in &entries {
                let at = add(
                    doc,
                    operations,
                    "operation",
                    &[("op", &op.key), ("node", op.node), ("call", op.call)],
                );
                for (name, value) in
                    [("rc", op.rc), ("status", op.status), ("rsc", &op.resource), ("agent", &op.agent)]
                {
                    doc.set_attr(at, name, value);
                }
                if let Some(changed) = &op.changed {
                    doc.set_attr(at, "last-rc-change", changed);
                    doc.set_attr(at, "exec-time", op.exec.unwrap_or("0"));
                }
            }
        });
    }
    for op in entries {
        let when = op.changed.map(|at| format!(", last-rc-change='{at}', exec={}ms", op.exec.unwrap_or("0")));
        let when = when.unwrap_or_default();
        say!(
            "{}: {} (node={}, call={}, rc={}{when}): {}",
            op.summary,
            op.key,
            op.node,
            op.call,
            op.rc,
            op.status
        );
    }
    Ok(Exit::Ok)
}

/// The settings that keep a resource from being started or promoted.
struct Check {
    id: String,
    /// For each reason, the name and value of its XML attribute, and its text.
    reasons: Vec<(&'static str, &'static str, String)>,
}

fn check(entry: &Entry) -> Check {
    let id = entry.id().to_owned();
    let first = entry.primitives().first().copied();
    let (stopped, capped) = match entry {
        Entry::Resource(rsc) => (rsc.disabled, rsc.capped),
        Entry::Group(group) => (group.disabled, false),
        Entry::Clone(clone) => {
            let is_stopped = |role: &String| role.eq_ignore_ascii_case("stopped");
            (clone.target_role.as_ref().is_some_and(is_stopped), first.is_some_and(|rsc| rsc.capped))
        }
        Entry::Bundle(_) => (false, false),
    };
    let mut reasons = Vec::new();
    if stopped {
        let text = format!("Configuration specifies '{id}' should remain stopped");
        reasons.push(("remain_stopped", "true", text));
    }
    if capped {
        let text = format!("Configuration specifies '{id}' should not be promoted");
        reasons.push(("promotable", "false", text));
    }
    Check { id, reasons }
}

pub fn why(call: &Call, cib: &Cib) -> Outcome {
    let status = status(cib);
    let bool_text = |value: bool| if value { "true" } else { "false" };
    // Each entry has the id, whether the resource runs, the text after "Resource ID is", and its check.
    let mut verdicts: Vec<(String, bool, String, Option<Check>)> = Vec::new();
    let is_active = |rsc: &Resource| !rsc.nodes.is_empty();
    match (call.args.value("resource"), call.node()) {
        (None, Some(node)) => {
            let on_node = status.nodes.iter().filter(|n| n.name == node).flat_map(|n| &n.resources);
            verdicts.extend(on_node.map(|id| (id.clone(), true, format!("running on host {node}"), None)));
        }
        (Some(id), node) => {
            let is_on_node =
                |rsc: &&Resource| node.is_none_or(|node| rsc.nodes.iter().any(|n| n.name == node));
            let runs = status.find(id).into_iter().filter(is_on_node).any(is_active);
            let host = node.map(|node| format!(" on host {node}")).unwrap_or_default();
            let entry = status.part(None, Some(id)).resources.first().map(check);
            let id = match instance(cib, id) {
                Some(number) if !id.contains(':') => format!("{id}:{number}"),
                _ => id.to_owned(),
            };
            let check = entry.map(|check| Check { id: id.clone(), ..check });
            verdicts.push((id, runs, format!("{}running{host}", if runs { "" } else { "not " }), check));
        }
        (None, None) => {
            for entry in status.resources.iter().filter(|e| e.primitives().iter().any(|r| !r.orphaned)) {
                let runs = entry.primitives().into_iter().any(is_active);
                let text = if runs { "running" } else { "not running" };
                verdicts.push((entry.id().to_owned(), runs, text.to_owned(), Some(check(entry))));
            }
        }
    }
    if call.is_xml() {
        return print_xml_result("crm_resource", call.words, |doc, root| {
            let reason = add(doc, root, "reason", &[]);
            let single = call.args.has("resource");
            let all = if single { reason } else { add(doc, reason, "resources", &[]) };
            for (id, runs, _, check) in &verdicts {
                let at = if single { reason } else { add(doc, all, "resource", &[("id", id)]) };
                doc.set_attr(at, "running", bool_text(*runs));
                if let Some(check) = check {
                    let element = add(doc, at, "check", &[("id", &check.id)]);
                    check.reasons.iter().for_each(|(name, value, _)| doc.set_attr(element, name, value));
                }
            }
        });
    }
    for (id, _, text, check) in verdicts {
        say!("Resource {id} is {text}");
        check.into_iter().flat_map(|check| check.reasons).for_each(|(.., text)| say!("{text}"));
    }
    Ok(Exit::Ok)
}
