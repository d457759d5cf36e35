//! The decisions of a transition graph, without pseudo-actions and without the numbers of actions and instances.

use crate::cib::{Cib, without_instance};
use crate::cluster;
use rhapsody_transition::ActionKind;
use rhapsody_xml::{Document, Element};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Decision {
    /// The actions, each after those that it waits for.
    pub actions: Vec<Label>,
    /// Pairs of actions in which the second waits for the first, directly or indirectly.
    pub orders: BTreeSet<(Label, Label)>,
    /// Actions that never run, because they wait in a cycle or for one that the graph lacks.
    pub stuck: Vec<Label>,
}

/// Names an action in a way that is the same for every scheduler.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Label {
    /// The primitive's id without an instance number, or `-` in an action on a node.
    pub resource: String,
    /// Such as `start`, `probe`, `monitor-10000`, or `pre-stop` for a notification.
    pub task: String,
    pub node: String,
}

impl Label {
    /// `meta` looks up one of the action's meta attributes.
    fn new<'a>(
        resource: Option<&str>,
        task: &str,
        node: &str,
        meta: impl Fn(&str) -> Option<&'a str>,
    ) -> Label {
        // An action without an interval is not recurring.
        let meta = |name| meta(name).unwrap_or("0");
        let task = match task {
            "monitor" if meta("interval") == "0" => "probe".to_owned(),
            "monitor" | "cancel" => format!("{task}-{}", meta("interval")),
            "notify" => format!("{}-{}", meta("notify_type"), meta("notify_operation")),
            _ => task.to_owned(),
        };
        Label { resource: resource.map_or("-", without_instance).to_owned(), task, node: node.to_owned() }
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", self.resource, self.task, self.node)
    }
}

/// An action of a transition graph, and the ids of those that it waits for.
struct Vertex {
    id: u32,
    /// `None` for a pseudo-action.
    label: Option<Label>,
    inputs: Vec<u32>,
}

impl Vertex {
    fn from_synapse(doc: &Document, synapse: Element) -> Option<Vertex> {
        let id = |action: Element| doc.attr(action, "id")?.parse::<u32>().ok();
        let action = doc.children(doc.child(synapse, "action_set")?).next()?;
        let resource = doc.child(action, "primitive").and_then(|primitive| doc.attr(primitive, "id"));
        let node = doc.attr(action, "on_node").filter(|_| doc.name(action) != "pseudo_event");
        let meta = |name: &str| doc.attr(doc.child(action, "attributes")?, &format!("CRM_meta_{name}"));
        let task = doc.attr(action, "operation")?;
        let inputs = doc.children(doc.child(synapse, "inputs")?).flat_map(|trigger| doc.children(trigger));
        Some(Vertex {
            id: id(action)?,
            label: node.map(|node| Label::new(resource, task, node, meta)),
            inputs: inputs.map(id).collect::<Option<_>>()?,
        })
    }
}

impl Decision {
    /// Runs our scheduler.
    pub fn ours(cib: &Cib) -> Decision {
        let vertices = cluster::transition(cib).into_iter().map(|action| {
            let resource = action.resource.as_ref().map(|resource| resource.id.as_str());
            let node = action.node.as_deref().filter(|_| action.kind != ActionKind::Pseudo);
            Vertex {
                id: action.id.0,
                label: node.map(|node| Label::new(resource, &action.task, node, |name| action.meta(name))),
                inputs: action.inputs.iter().map(|id| id.0).collect(),
            }
        });
        Decision::from_vertices(vertices.collect())
    }

    /// Parses the transition graph that `crm_simulate --save-graph` writes.
    pub fn from_graph(doc: &Document) -> Option<Decision> {
        let vertices = doc.children(doc.root()).map(|synapse| Vertex::from_synapse(doc, synapse));
        vertices.collect::<Option<_>>().map(Decision::from_vertices)
    }

    /// Sorts the graph topologically, and computes the transitive orders between its real actions.
    fn from_vertices(mut waiting: Vec<Vertex>) -> Decision {
        let mut decision = Decision::default();
        // For each vertex that has run, the positions in `decision.actions` of the actions that are done by then.
        let mut done: BTreeMap<u32, BTreeSet<usize>> = BTreeMap::new();
        while let Some(ready) =
            waiting.iter().position(|vertex| vertex.inputs.iter().all(|id| done.contains_key(id)))
        {
            let Vertex { id, label, inputs } = waiting.remove(ready);
            let mut earlier: BTreeSet<usize> = inputs.iter().flat_map(|id| &done[id]).copied().collect();
            if let Some(label) = label {
                for &position in &earlier {
                    decision.orders.insert((decision.actions[position].clone(), label.clone()));
                }
                earlier.insert(decision.actions.len());
                decision.actions.push(label);
            }
            done.insert(id, earlier);
        }
        decision.stuck = waiting.into_iter().filter_map(|vertex| vertex.label).collect();
        decision
    }

    pub fn contains(&self, resource: &str, task: &str, node: &str) -> bool {
        self.actions
            .iter()
            .any(|action| action.resource == resource && action.task == task && action.node == node)
    }

    pub fn contains_on_any_node(&self, resource: &str, task: &str) -> bool {
        self.actions.iter().any(|action| action.resource == resource && action.task == task)
    }

    /// Whether both have the same actions equally often, in any order.
    pub fn has_same_actions(&self, other: &Decision) -> bool {
        self.sorted_actions() == other.sorted_actions()
    }

    fn sorted_actions(&self) -> Vec<&Label> {
        let mut actions: Vec<&Label> = self.actions.iter().collect();
        actions.sort();
        actions
    }
}
