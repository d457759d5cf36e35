//! The decisions of a transition graph, without pseudo-actions and without the numbers of actions and instances.

use crate::cluster::{self, NOW};
use crate::edit::Cib;
use rhapsody_scheduler::config::Role;
use rhapsody_transition::ActionKind;
use rhapsody_xml::{Document, Element};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Decision {
    /// The actions as `RESOURCE TASK NODE`, each after those that it waits for. The resource is `-` in an action on a
    /// node.
    pub actions: Vec<String>,
    /// Pairs of actions in which the second waits for the first, directly or indirectly.
    pub orders: BTreeSet<(String, String)>,
    /// Actions that never run, because they wait in a cycle or for one that the graph lacks.
    pub stuck: Vec<String>,
}

struct Vertex {
    id: u32,
    /// `None` for a pseudo-action.
    label: Option<String>,
    inputs: Vec<u32>,
}

fn without_instance(id: &str) -> &str {
    id.split(':').next().unwrap_or(id)
}

fn label<'a>(
    resource: Option<&str>,
    task: &str,
    node: &str,
    meta: impl Fn(&str) -> Option<&'a str>,
) -> String {
    let meta = |name| meta(name).unwrap_or("0");
    let task = match task {
        "monitor" if meta("interval") == "0" => "probe".to_owned(),
        "monitor" | "cancel" => format!("{task}-{}", meta("interval")),
        "notify" => format!("{}-{}", meta("notify_type"), meta("notify_operation")),
        _ => task.to_owned(),
    };
    format!("{} {task} {node}", resource.map_or("-", without_instance))
}

/// The resource, task and node of an action.
pub fn fields(action: &str) -> [&str; 3] {
    let mut words = action.split(' ');
    [(); 3].map(|()| words.next().unwrap_or_default())
}

impl Decision {
    pub fn ours(cib: &Cib) -> Decision {
        let vertices = cluster::transition(cib).into_iter().map(|action| {
            let resource = action.resource.as_ref().map(|resource| resource.id.as_str());
            let node = action.node.as_deref().filter(|_| action.kind != ActionKind::Pseudo);
            Vertex {
                id: action.id.0,
                label: node.map(|node| label(resource, &action.task, node, |name| action.meta(name))),
                inputs: action.inputs.iter().map(|id| id.0).collect(),
            }
        });
        Decision::from_vertices(vertices.collect())
    }

    /// Parses the transition graph that `crm_simulate --save-graph` writes.
    pub fn from_graph(doc: &Document) -> Option<Decision> {
        let id = |action: Element| doc.attr(action, "id")?.parse().ok();
        let vertex = |synapse| {
            let action = doc.children(doc.child(synapse, "action_set")?).next()?;
            let resource = doc.child(action, "primitive").and_then(|primitive| doc.attr(primitive, "id"));
            let node = doc.attr(action, "on_node").filter(|_| doc.name(action) != "pseudo_event");
            let meta = |name: &str| doc.attr(doc.child(action, "attributes")?, &format!("CRM_meta_{name}"));
            let task = doc.attr(action, "operation")?;
            let inputs =
                doc.children(doc.child(synapse, "inputs")?).flat_map(|trigger| doc.children(trigger));
            Some(Vertex {
                id: id(action)?,
                label: node.map(|node| label(resource, task, node, meta)),
                inputs: inputs.map(id).collect::<Option<_>>()?,
            })
        };
        doc.children(doc.root()).map(vertex).collect::<Option<_>>().map(Decision::from_vertices)
    }

    /// Sorts the graph topologically, and computes the transitive orders between its real actions.
    fn from_vertices(mut waiting: Vec<Vertex>) -> Decision {
        let mut decision = Decision::default();
        // For each vertex that has run, the positions of the actions that are done by then.
        let mut done: BTreeMap<u32, BTreeSet<usize>> = BTreeMap::new();
        while let Some(at) = waiting.iter().position(|v| v.inputs.iter().all(|id| done.contains_key(id))) {
            let Vertex { id, label, inputs } = waiting.remove(at);
            let mut earlier: BTreeSet<usize> = inputs.iter().flat_map(|id| &done[id]).copied().collect();
            if let Some(label) = label {
                decision
                    .orders
                    .extend(earlier.iter().map(|&at| (decision.actions[at].clone(), label.clone())));
                earlier.insert(decision.actions.len());
                decision.actions.push(label);
            }
            done.insert(id, earlier);
        }
        decision.stuck = waiting.into_iter().filter_map(|vertex| vertex.label).collect();
        decision
    }

    pub fn contains(&self, resource: &str, task: &str, node: &str) -> bool {
        self.actions.iter().any(|action| fields(action) == [resource, task, node])
    }

    /// Maps each primitive and node on which it is active after the transition to whether it is promoted there.
    pub fn placement(&self, cib: &Cib) -> BTreeMap<(String, String), bool> {
        let cluster = rhapsody_scheduler::unpack(&cib.0, NOW);
        let mut active = BTreeMap::new();
        for primitive in cluster.config.units() {
            for &node in &cluster.observed[primitive].active {
                let key = (cluster.config[primitive].name.to_string(), cluster.config[node].name.to_string());
                active.insert(key, cluster.observed[primitive].role == Role::Promoted);
            }
        }
        for [resource, task, node] in self.actions.iter().map(|action| fields(action)) {
            let key = (resource.to_owned(), node.to_owned());
            match task {
                "start" | "migrate_from" | "promote" | "demote" => _ = active.insert(key, task == "promote"),
                "stop" => _ = active.remove(&key),
                "stonith" => active.retain(|(_, at), _| at != node),
                _ => {}
            }
        }
        active
    }
}
