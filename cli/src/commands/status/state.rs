//! `status query resource ID is-state STATE [on-node NODE] [members any|all|none] [instances any|all|none]`: tests the
//! state of a resource's instances.

use crate::commands::usage;
use crate::failure::Failure;
use rhapsody_status::{Entry, Instance, Resource, Status};

/// Returns the primitives of each instance of a resource. A plain primitive has one instance with one member.
pub fn instances<'a>(status: &'a Status, id: &str) -> Vec<Vec<&'a Resource>> {
    let has_id = |resource: &&Resource| resource.id == id || resource.instance == id;
    let mut instances = Vec::new();
    for entry in &status.resources {
        match entry {
            Entry::Resource(resource) => {
                instances.extend(Some(&**resource).filter(has_id).map(|primitive| vec![primitive]))
            }
            Entry::Group(group) if group.id == id => instances.push(group.members.iter().collect()),
            Entry::Group(group) => {
                instances.extend(group.members.iter().filter(has_id).map(|primitive| vec![primitive]))
            }
            Entry::Clone(clone) => {
                for instance in &clone.instances {
                    let members: Vec<&Resource> = match instance {
                        Instance::Resource(resource) => vec![&**resource],
                        Instance::Group(group) => group.members.iter().collect(),
                    };
                    // The id of a cloned group also selects all its instances.
                    if clone.id == id || (clone.child == id && matches!(instance, Instance::Group(_))) {
                        instances.push(members);
                    } else {
                        instances.extend(members.into_iter().filter(has_id).map(|primitive| vec![primitive]));
                    }
                }
            }
            Entry::Bundle(bundle) => {
                for replica in &bundle.replicas {
                    let child = replica.child.as_ref();
                    if bundle.id == id {
                        instances.push(child.or(replica.container.as_ref()).into_iter().collect());
                    } else {
                        instances.extend(child.filter(has_id).map(|primitive| vec![primitive]));
                    }
                }
            }
        }
    }
    instances
}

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

    fn holds_for(self, mut each: impl Iterator<Item = bool>) -> bool {
        match self {
            Quantifier::Any => each.any(|yes| yes),
            Quantifier::All => each.all(|yes| yes),
            Quantifier::None => !each.any(|yes| yes),
        }
    }
}

/// The parsed arguments of `is-state`.
pub struct StateQuery<'a> {
    state: fn(&Resource) -> bool,
    node: Option<&'a str>,
    members: Quantifier,
    instances: Quantifier,
}

impl<'a> StateQuery<'a> {
    pub fn parse(state: &str, mut rest: &[&'a str]) -> Result<StateQuery<'a>, Failure> {
        let mut query = StateQuery {
            state: in_state(state)?,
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

    pub fn holds(&self, instances: &[Vec<&Resource>]) -> bool {
        let is_on_node = |r: &Resource| self.node.is_none_or(|node| r.nodes.iter().any(|n| n.name == node));
        let matches = |r: &&Resource| is_on_node(r) && (self.state)(r);
        self.instances
            .holds_for(instances.iter().map(|members| self.members.holds_for(members.iter().map(matches))))
    }
}

fn in_state(state: &str) -> Result<fn(&Resource) -> bool, Failure> {
    Ok(match state.to_ascii_lowercase().as_str() {
        "started" => |r| r.role == "Started",
        "stopped" => |r| r.role == "Stopped",
        "promoted" => |r| r.role == "Promoted",
        "unpromoted" => |r| r.role == "Unpromoted",
        "active" => |r| r.active,
        "failed" => |r| r.failed,
        "failure_ignored" => |r| r.failure_ignored,
        "blocked" => |r| r.blocked,
        "disabled" => |r| r.disabled,
        "enabled" => |r| !r.disabled,
        "locked_to" => |r| r.locked_to.is_some(),
        "managed" => |r| r.managed,
        "unmanaged" => |r| !r.managed,
        "maintenance" => |r| r.maintenance,
        "orphaned" => |r| r.orphaned,
        "starting" => |r| r.pending == Some("Starting"),
        "stopping" => |r| r.pending == Some("Stopping"),
        "promoting" => |r| r.pending == Some("Promoting"),
        "demoting" => |r| r.pending == Some("Demoting"),
        "migrating" => |r| r.pending == Some("Migrating"),
        "monitoring" => |r| r.pending == Some("Monitoring"),
        "pending" => |r| r.pending.is_some(),
        _ => {
            return Err(Failure::Message(format!(
                "'{state}' is not a valid state value, use 'active', 'blocked', 'demoting', 'disabled', 'enabled', 'failed', \
                 'failure_ignored', 'locked_to', 'maintenance', 'managed', 'migrating', 'monitoring', 'orphaned', 'pending', \
                 'promoted', 'promoting', 'started', 'starting', 'stopped', 'stopping', 'unmanaged', 'unpromoted'"
            )));
        }
    })
}
