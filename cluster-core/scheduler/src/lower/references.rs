//! Resolves the ids, roles and scores in constraints (Pacemaker Explained, "Using Templates in Constraints", "Using
//! Tags in Constraints and Resource Sets").

use crate::config::{Config, ResourceIdx, Role};
use crate::{Cluster, Input, Issue};
use rhapsody_cib::constraints::{Constraint, ResourceSet};
use rhapsody_xml::Element;

/// Finds a resource by id. The id of a clone's primitive selects the clone, if a history is recorded under that id.
pub fn resource(cluster: &Cluster, id: &str) -> Option<ResourceIdx> {
    let config = &cluster.config;
    if let Some(rsc) = config.resource(id) {
        return Some(rsc);
    }
    let top = config.outermost(config.resource_or_instance(id)?);
    let is_recorded_under_id = |primitive: ResourceIdx| {
        !config[primitive].unique && cluster.observed[primitive].history_id.as_deref() == Some(id)
    };
    config.primitives_of(top).any(is_recorded_under_id).then_some(top)
}

/// Resolves the id of a resource, tag or template. The error is the unknown id.
pub fn resources<'a>(cluster: &'a Cluster, id: &'a str) -> Result<Vec<ResourceIdx>, &'a str> {
    if let Some(rsc) = resource(cluster, id) {
        return Ok(vec![rsc]);
    }
    let listed = cluster.config.listed_under(id).ok_or(id)?;
    listed.iter().map(|id| resource(cluster, id).ok_or(id.as_str())).collect()
}

/// A `<resource_set>` with its tags and templates expanded.
#[derive(Debug)]
pub struct Set {
    pub element: Element,
    pub members: Vec<ResourceIdx>,
}

impl Set {
    /// The set's options.
    pub(crate) fn view<'a>(&self, input: &Input<'a>) -> ResourceSet<'a> {
        ResourceSet::new(input.doc, self.element)
    }
}

/// The sets of a constraint. The error is the reason for ignoring the constraint.
pub fn sets(input: &Input, cluster: &Cluster, constraint: Element) -> Result<Vec<Set>, String> {
    let sets = Constraint::new(input.doc, constraint).into_iter().flat_map(Constraint::sets);
    sets.map(|set| read_set(cluster, set)).collect()
}

fn read_set(cluster: &Cluster, set: ResourceSet<'_>) -> Result<Set, String> {
    let set = set.resolved().map_err(|id| format!("no resource set '{id}'"))?;
    let mut members = Vec::new();
    for id in set.members() {
        members.extend(resources(cluster, id).map_err(unknown)?);
    }
    Ok(Set { element: set.element(), members })
}

/// Parses the score of a constraint, set or rule. The error is the reason for ignoring the constraint.
pub(super) fn score(config: &Config, text: &str) -> Result<i32, String> {
    config.settings.score(text).ok_or_else(|| format!("'{text}' is not a score"))
}

/// The reason for ignoring a constraint that names an unknown resource.
pub fn unknown(id: &str) -> String {
    format!("no resource '{id}'")
}

/// The error for a constraint that is ignored.
pub fn ignored(constraint: &str, reason: &str) -> Issue {
    Issue::error(constraint, format!("Ignoring constraint '{constraint}': {reason}"))
}

/// The role that a constraint is limited to; `Started` limits nothing.
pub fn role(text: Option<&str>) -> Option<Role> {
    limiting(text.and_then(Role::parse))
}

/// As [`role`], for one that is already parsed.
pub(super) fn limiting(role: Option<Role>) -> Option<Role> {
    role.filter(|role| matches!(role, Role::Promoted | Role::Unpromoted))
}
