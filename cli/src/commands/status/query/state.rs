//! `status query resource ID is-state STATE [on-node NODE] [members any|all|none] [instances any|all|none]`: tests the
//! state of a resource's instances.

use crate::commands::usage;
use crate::failure::Failure;
use rhapsody_reports::messages;
use rhapsody_status::{Entry, Instance, Resource, Status};

/// Tests whether a primitive is in one state.
type StateTest = fn(&Resource) -> bool;

/// The states that a query can name.
const STATES: &[(&str, StateTest)] = &[
    ("active", |resource| resource.active),
    ("blocked", |resource| resource.blocked),
    ("demoting", |resource| resource.pending == Some("Demoting")),
    ("disabled", |resource| resource.disabled),
    ("enabled", |resource| !resource.disabled),
    ("failed", |resource| resource.failed),
    ("failure_ignored", |resource| resource.failure_ignored),
    ("locked_to", |resource| resource.locked_to.is_some()),
    ("maintenance", |resource| resource.maintenance),
    ("managed", |resource| resource.managed),
    ("migrating", |resource| resource.pending == Some("Migrating")),
    ("monitoring", |resource| resource.pending == Some("Monitoring")),
    ("orphaned", |resource| resource.orphaned),
    ("pending", |resource| resource.pending.is_some()),
    ("promoted", |resource| resource.role == "Promoted"),
    ("promoting", |resource| resource.pending == Some("Promoting")),
    ("started", |resource| resource.role == "Started"),
    ("starting", |resource| resource.pending == Some("Starting")),
    ("stopped", |resource| resource.role == "Stopped"),
    ("stopping", |resource| resource.pending == Some("Stopping")),
    ("unmanaged", |resource| !resource.managed),
    ("unpromoted", |resource| resource.role == "Unpromoted"),
];

/// Returns the primitives of each instance of a resource. A plain primitive has one instance with one member.
pub fn instances<'a>(status: &'a Status, id: &str) -> Vec<Vec<&'a Resource>> {
    let mut instances = Vec::new();
    for entry in &status.resources {
        match entry {
            Entry::Resource(resource) => instances.extend(primitives_named([&**resource], id)),
            Entry::Group(group) if group.id == id => instances.push(group.members.iter().collect()),
            Entry::Group(group) => instances.extend(primitives_named(&group.members, id)),
            Entry::Clone(clone) => {
                for instance in &clone.instances {
                    // The id of a cloned group also selects all its instances.
                    if clone.id == id || (clone.child == id && matches!(instance, Instance::Group(_))) {
                        instances.push(members(instance));
                    } else {
                        instances.extend(primitives_named(members(instance), id));
                    }
                }
            }
            Entry::Bundle(bundle) if bundle.id == id => {
                for replica in &bundle.replicas {
                    // In a bundle without a primitive, the container stands for the replica.
                    instances
                        .push(replica.child.as_ref().or(replica.container.as_ref()).into_iter().collect());
                }
            }
            Entry::Bundle(bundle) => {
                let children = bundle.replicas.iter().filter_map(|replica| replica.child.as_ref());
                instances.extend(primitives_named(children, id));
            }
        }
    }
    instances
}

/// Returns each primitive with this id or instance name as an instance of its own.
fn primitives_named<'a>(
    primitives: impl IntoIterator<Item = &'a Resource>,
    id: &str,
) -> Vec<Vec<&'a Resource>> {
    let matching = primitives.into_iter().filter(|primitive| primitive.id == id || primitive.instance == id);
    matching.map(|primitive| vec![primitive]).collect()
}

fn members(instance: &Instance) -> Vec<&Resource> {
    match instance {
        Instance::Resource(resource) => vec![&**resource],
        Instance::Group(group) => group.members.iter().collect(),
    }
}

/// How many members or instances must be in the state.
#[derive(Debug, Clone, Copy)]
enum Quantifier {
    Any,
    All,
    None,
}

impl Quantifier {
    fn parse(text: &str) -> Result<Quantifier, Failure> {
        match text {
            "any" => Ok(Quantifier::Any),
            "all" => Ok(Quantifier::All),
            "none" => Ok(Quantifier::None),
            _ => Err(Failure::Message(format!(
                "'{text}' is not a valid quantifier value, use 'all', 'any', 'none'"
            ))),
        }
    }

    fn holds_for(self, mut results: impl Iterator<Item = bool>) -> bool {
        match self {
            Quantifier::Any => results.any(|holds| holds),
            Quantifier::All => results.all(|holds| holds),
            Quantifier::None => !results.any(|holds| holds),
        }
    }
}

/// The parsed arguments of `is-state`.
pub struct StateQuery<'a> {
    is_in_state: StateTest,
    node: Option<&'a str>,
    members: Quantifier,
    instances: Quantifier,
}

impl<'a> StateQuery<'a> {
    /// Parses the name of the state, and the pairs of a keyword and its value that follow it.
    pub fn parse(state: &str, mut rest: &[&'a str]) -> Result<StateQuery<'a>, Failure> {
        let mut query = StateQuery {
            is_in_state: state_test(state)?,
            node: None,
            members: Quantifier::Any,
            instances: Quantifier::Any,
        };
        let mut seen = Vec::new();
        while let [word, value, remaining @ ..] = rest {
            if seen.contains(word) {
                return Err(Failure::Message(format!("'{word}' cannot be used more than once")));
            }
            match *word {
                "on-node" => query.node = Some(value),
                "members" => query.members = Quantifier::parse(value)?,
                "instances" => query.instances = Quantifier::parse(value)?,
                _ => return Err(usage()),
            }
            seen.push(word);
            rest = remaining;
        }
        if rest.is_empty() { Ok(query) } else { Err(usage()) }
    }

    /// Evaluates the query for the result of [`instances`].
    pub fn holds(&self, instances: &[Vec<&Resource>]) -> bool {
        self.instances.holds_for(instances.iter().map(|members| self.holds_for_instance(members)))
    }

    fn holds_for_instance(&self, members: &[&Resource]) -> bool {
        self.members.holds_for(members.iter().map(|member| self.holds_for_primitive(member)))
    }

    fn holds_for_primitive(&self, primitive: &Resource) -> bool {
        let is_on_node = self.node.is_none_or(|name| primitive.nodes.iter().any(|node| node.name == name));
        is_on_node && (self.is_in_state)(primitive)
    }
}

fn state_test(state: &str) -> Result<StateTest, Failure> {
    match STATES.iter().find(|(name, _)| name.eq_ignore_ascii_case(state)) {
        Some((_, test)) => Ok(*test),
        None => {
            let allowed = messages::quoted(STATES.iter().map(|(name, _)| *name));
            Err(Failure::Message(format!("'{state}' is not a valid state value, use {allowed}")))
        }
    }
}
