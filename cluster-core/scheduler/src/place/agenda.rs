//! Orders the tasks of placement: a resource is placed after its primaries (Pacemaker Explained, "Placing Resources
//! Relative to other Resources"). In a cycle, the resource that is reached last ignores its primary.

use crate::config::{Config, ResourceIdx};
use crate::lower::{AffinityIdx, Facts, Shape};

/// One step of placement.
#[derive(Debug, Clone, Copy)]
pub enum Task {
    /// Report the scores that a collection starts with.
    Report(ResourceIdx),
    /// Add one contribution to the primitive's scores.
    Score(ResourceIdx, Term),
    /// Choose the primitive's node.
    Choose(ResourceIdx),
    /// Place all instances.
    Spread(ResourceIdx),
    /// Choose the instances to promote.
    Promote(ResourceIdx),
}

/// A contribution to a primitive's scores.
#[derive(Debug, Clone, Copy)]
pub enum Term {
    Primary(AffinityIdx),
    Dependents { mandatory: bool },
}

enum Entry {
    Task(Task),
    /// The resource has to be placed before the agenda goes on.
    Place(ResourceIdx),
}

/// Lists all tasks. Resources are placed in the order of `queue`, as far as their primaries allow.
pub fn for_cluster(config: &Config, facts: &Facts, queue: &[ResourceIdx]) -> Vec<Task> {
    let mut tasks = Vec::new();
    let mut begun = vec![false; config.resources.len()];
    // The stack is explicit, because chains of colocations can be arbitrarily long.
    let mut stack: Vec<Entry> = queue.iter().rev().map(|&rsc| Entry::Place(rsc)).collect();
    while let Some(entry) = stack.pop() {
        match entry {
            Entry::Task(task) => tasks.push(task),
            Entry::Place(rsc) => {
                let top = config.outermost(rsc);
                // A member or instance is placed together with its collection.
                let rsc = if begun[top.index()] { rsc } else { top };
                if std::mem::replace(&mut begun[rsc.index()], true) {
                    continue;
                }
                for instance in facts.copies(rsc).into_iter().flat_map(|copies| &copies.instances) {
                    config.subtree(instance.seat).for_each(|descendant| begun[descendant.index()] = true);
                }
                stack.extend(entries(config, facts, rsc).into_iter().rev());
            }
        }
    }
    tasks
}

/// The tasks of one instance, all of whose outside primaries are placed.
pub fn for_instance(config: &Config, facts: &Facts, seat: ResourceIdx) -> Vec<Task> {
    let entries = config.primitives_of(seat).flat_map(|primitive| entries(config, facts, primitive));
    entries.filter_map(|entry| if let Entry::Task(task) = entry { Some(task) } else { None }).collect()
}

fn entries(config: &Config, facts: &Facts, rsc: ResourceIdx) -> Vec<Entry> {
    let item = facts.item(rsc);
    let mut entries = Vec::new();
    match &item.shape {
        // Mandatory colocations come first, so that optional ones cannot make them unsatisfiable.
        Shape::Unit => {
            for mandatory in [true, false] {
                for &index in
                    item.primaries.iter().filter(|&&i| facts.affinity(i).is_mandatory() == mandatory)
                {
                    entries.push(Entry::Place(facts.affinity(index).primary));
                    entries.push(Entry::Task(Task::Score(rsc, Term::Primary(index))));
                }
                if !item.dependents.is_empty() {
                    entries.push(Entry::Task(Task::Score(rsc, Term::Dependents { mandatory })));
                }
            }
            entries.push(Entry::Task(Task::Choose(rsc)));
        }
        Shape::Members(group) => {
            entries.push(Entry::Task(Task::Report(rsc)));
            entries.extend(group.members.iter().map(|&member| Entry::Place(member)));
        }
        Shape::Copies(copies) => {
            let descendants = copies.instances.iter().flat_map(|instance| config.subtree(instance.seat));
            let affinities = item
                .primaries
                .iter()
                .chain(descendants.flat_map(|descendant| &facts.item(descendant).primaries));
            let primaries = affinities.map(|&index| facts.affinity(index).primary);
            entries.extend(primaries.filter(|&primary| config.outermost(primary) != rsc).map(Entry::Place));
            entries.push(Entry::Task(Task::Spread(rsc)));
            entries.extend(copies.attendants.iter().map(|&attendant| Entry::Place(attendant)));
            entries.extend(copies.promotion.as_ref().map(|_| Entry::Task(Task::Promote(rsc))));
        }
    }
    entries
}
