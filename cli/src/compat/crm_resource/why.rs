//! `crm_resource --why`: shows whether resources run, and which of their settings prevent a start or a promotion.

use super::query::instance_number;
use super::{Call, check_exists};
use crate::compat::exit::{Exit, Outcome};
use crate::compat::now;
use crate::compat::xml::add;
use rhapsody_cib::{Cib, Document, Element};
use rhapsody_status::{Entry, Status};

/// The state of one resource.
struct Verdict<'a> {
    id: String,
    is_running: bool,
    /// The top-level resource that contains it, which the text names as the source of its limits.
    top_level_id: String,
    /// The node to which `is_running` refers, or `None` for the whole cluster.
    node: Option<&'a str>,
    /// `None` if the settings were not examined.
    limits: Option<Limits>,
}

/// The limits that `target-role` puts on a resource.
#[derive(Clone, Copy, Default)]
struct Limits {
    must_stay_stopped: bool,
    must_stay_unpromoted: bool,
}

pub(super) fn explain(call: &mut Call) -> Outcome {
    let cib = call.store.cib()?;
    let resource = call.args.value("resource");
    let status = Status::new(&cib, now());
    let verdicts = match (resource, call.node()) {
        (Some(id), node) => {
            check_exists(&cib, id)?;
            vec![resource_verdict(&cib, &status, id, node)]
        }
        (None, Some(node)) => node_verdicts(&status, node),
        (None, None) => cluster_verdicts(&status),
    };
    if !call.is_xml() {
        verdicts.iter().for_each(Verdict::print);
        return Ok(Exit::Ok);
    }
    call.print_xml(|doc, root| {
        let reason = add(doc, root, "reason", &[]);
        // The result for `--resource` is not wrapped in a list.
        let list = resource.is_none().then(|| add(doc, reason, "resources", &[]));
        for verdict in &verdicts {
            let element = list.map_or(reason, |list| add(doc, list, "resource", &[("id", &verdict.id)]));
            verdict.write_xml(doc, element);
        }
    })
}

fn resource_verdict<'a>(cib: &Cib, status: &Status, id: &str, node: Option<&'a str>) -> Verdict<'a> {
    let is_running = status
        .find(id)
        .into_iter()
        .flat_map(|instance| &instance.nodes)
        .any(|active| node.is_none_or(|node| active.name == node));
    let part = status.part(None, Some(id));
    let top_level = part.resources.first();
    let top_level_id = top_level.map_or(id, Entry::id).to_owned();
    let id = match instance_number(cib, id) {
        Some(number) if !id.contains(':') => format!("{id}:{number}"),
        _ => id.to_owned(),
    };
    Verdict { id, is_running, top_level_id, node, limits: top_level.map(limits) }
}

/// Lists the resources that run on `node`.
fn node_verdicts<'a>(status: &Status, node: &'a str) -> Vec<Verdict<'a>> {
    let ids = status.nodes.iter().filter(|candidate| candidate.name == node).flat_map(|node| &node.resources);
    ids.map(|id| Verdict {
        id: id.clone(),
        is_running: true,
        top_level_id: id.clone(),
        node: Some(node),
        limits: None,
    })
    .collect()
}

/// Lists all top-level resources, except those that have been removed from the configuration.
fn cluster_verdicts(status: &Status) -> Vec<Verdict<'static>> {
    status
        .resources
        .iter()
        .filter(|entry| entry.primitives().iter().any(|primitive| !primitive.orphaned))
        .map(|entry| Verdict {
            id: entry.id().to_owned(),
            is_running: entry.primitives().iter().any(|primitive| !primitive.nodes.is_empty()),
            top_level_id: entry.id().to_owned(),
            node: None,
            limits: Some(limits(entry)),
        })
        .collect()
}

fn limits(entry: &Entry) -> Limits {
    match entry {
        Entry::Resource(resource) => {
            Limits { must_stay_stopped: resource.disabled, must_stay_unpromoted: resource.capped }
        }
        Entry::Group(group) => Limits { must_stay_stopped: group.disabled, must_stay_unpromoted: false },
        Entry::Clone(clone) => Limits {
            must_stay_stopped: clone
                .target_role
                .as_ref()
                .is_some_and(|role| role.eq_ignore_ascii_case("stopped")),
            must_stay_unpromoted: entry.primitives().first().is_some_and(|primitive| primitive.capped),
        },
        Entry::Bundle(_) => Limits::default(),
    }
}

impl Verdict<'_> {
    fn print(&self) {
        let id = &self.id;
        let state = if self.is_running { "running" } else { "not running" };
        let host = self.node.map(|node| format!(" on host {node}")).unwrap_or_default();
        say!("Resource {id} is {state}{host}");
        let limits = self.limits.unwrap_or_default();
        if limits.must_stay_stopped {
            say!("Configuration specifies '{}' should remain stopped", self.top_level_id);
        }
        if limits.must_stay_unpromoted {
            say!("Configuration specifies '{}' should not be promoted", self.top_level_id);
        }
    }

    fn write_xml(&self, doc: &mut Document, element: Element) {
        doc.set_attr(element, "running", &self.is_running.to_string());
        let Some(limits) = self.limits else { return };
        let check = add(doc, element, "check", &[("id", &self.id)]);
        if limits.must_stay_stopped {
            doc.set_attr(check, "remain_stopped", "true");
        }
        if limits.must_stay_unpromoted {
            doc.set_attr(check, "promotable", "false");
        }
    }
}
