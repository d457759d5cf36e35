//! Finds and sets attributes in a CIB: cluster options, utilization, and permanent and transient node attributes. New
//! elements get the same ids as with Pacemaker's tools.

use super::exit::{Exit, Problem};
use super::xml::add;
use rhapsody_cib::{Cib, Element, Score, nvpair};
use rhapsody_ops::node::configured_name;

/// The attributes of `<cib>` that make up its version.
pub const VERSION_ATTRIBUTES: &[&str] = &["admin_epoch", "epoch", "num_updates"];

/// The beginning of the error for an unknown node, by which [`is_unknown_node`] recognizes it.
const UNKNOWN_NODE_PREFIX: &str = "Could not map name=";

/// The location of a set of attributes in the CIB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Location {
    /// A section of options: `crm_config`, `rsc_defaults` or `op_defaults`.
    Options(&'static str),
    /// Permanent attributes of a node (`nodes`), or its utilization.
    Node { node: String, utilization: bool },
    /// Transient attributes of a node (`status`).
    Transient { node: String },
}

impl Location {
    /// The name that the tools print after `scope=`.
    pub fn scope(&self) -> &'static str {
        match self {
            Location::Options(section) => section,
            Location::Node { .. } => "nodes",
            Location::Transient { .. } => "status",
        }
    }

    /// The name of the elements that contain the `nvpair`s.
    fn set_element_name(&self) -> &'static str {
        match self {
            Location::Options("crm_config") => "cluster_property_set",
            Location::Options(_) => "meta_attributes",
            Location::Node { utilization: true, .. } => "utilization",
            _ => "instance_attributes",
        }
    }

    /// The element that holds the sets.
    fn parent(&self, cib: &Cib) -> Option<Element> {
        match self {
            Location::Options(section) => cib.section(section),
            Location::Node { node, .. } => node_element(cib, node),
            Location::Transient { node } => cib
                .node_state(configured_name(cib, node))
                .and_then(|state| cib.child(state, "transient_attributes")),
        }
    }

    /// Like [`Location::parent`], but creates missing elements. Fails for an unknown node.
    fn ensure_parent(&self, cib: &mut Cib) -> Result<Element, Problem> {
        match self {
            Location::Options(section) => Ok(cib.section_mut(section)),
            Location::Node { node, .. } => node_element(cib, node).ok_or_else(|| unknown_node(node)),
            Location::Transient { node } => ensure_transient_attributes(cib, node),
        }
    }

    /// The id of the set for new attributes if the user names none. Fails for an unknown node.
    fn default_set_id(&self, cib: &Cib) -> Result<String, Problem> {
        Ok(match self {
            Location::Options("crm_config") => "cib-bootstrap-options".to_owned(),
            Location::Options(section) => format!("{section}-options"),
            Location::Node { node, utilization } => {
                let suffix = if *utilization { "-utilization" } else { "" };
                let mut id = format!("nodes-{}{suffix}", node_id(cib, node)?);
                // A node that gets another id keeps the ids of its sets.
                while is_set_of_another_node(cib, node, &id) {
                    id.push_str("-1");
                }
                id
            }
            Location::Transient { node } => format!("status-{}", node_id(cib, node)?),
        })
    }
}

fn is_set_of_another_node(cib: &Cib, name: &str, id: &str) -> bool {
    let name = configured_name(cib, name);
    let nodes = cib.nodes().into_iter().flat_map(|nodes| cib.children_named(nodes, "node"));
    let others = nodes.filter(|node| cib.attr(*node, "uname") != Some(name));
    others.flat_map(|node| cib.descendants(node)).any(|element| cib.attr(element, "id") == Some(id))
}

/// Finds a `<node>` by its name, in any case.
pub fn node_element(cib: &Cib, name: &str) -> Option<Element> {
    let name = configured_name(cib, name);
    cib.children_named(cib.nodes()?, "node").find(|node| cib.attr(*node, "uname") == Some(name))
}

/// Returns the id of a node. For remote and guest nodes it is the name.
pub fn node_id(cib: &Cib, name: &str) -> Result<String, Problem> {
    let configured_id = node_element(cib, name).and_then(|node| cib.attr(node, "id"));
    let id = configured_id.or_else(|| cib.attr(cib.node_state(configured_name(cib, name))?, "id"));
    id.map(str::to_owned).ok_or_else(|| unknown_node(name))
}

fn unknown_node(name: &str) -> Problem {
    Problem::new(Exit::NoSuch, format!("{UNKNOWN_NODE_PREFIX}{name} to a UUID"))
}

/// Returns whether a lookup has failed because of the node, as opposed to a missing attribute. Both errors have the
/// same exit code, so only the text distinguishes them.
pub fn is_unknown_node(problem: &Problem) -> bool {
    problem.text.starts_with(UNKNOWN_NODE_PREFIX)
}

/// Returns the node's `<transient_attributes>`, and creates it and its `<node_state>` if they are missing.
fn ensure_transient_attributes(cib: &mut Cib, node: &str) -> Result<Element, Problem> {
    let node = &configured_name(cib, node).to_owned();
    let id = node_id(cib, node)?;
    let status = cib.status_mut();
    let state = match cib.node_state(node) {
        Some(state) => state,
        None => add(cib, status, "node_state", &[("id", id.as_str()), ("uname", node)]),
    };
    Ok(match cib.child(state, "transient_attributes") {
        Some(attributes) => attributes,
        None => add(cib, state, "transient_attributes", &[("id", id.as_str())]),
    })
}

/// An `nvpair` of the CIB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attribute {
    pub element: Element,
    pub id: String,
    pub name: String,
    pub value: String,
}

/// Returns the attributes whose names match, in document order. `set_id` limits the search to one set.
pub fn find(
    cib: &Cib,
    location: &Location,
    set_id: Option<&str>,
    is_match: &dyn Fn(&str) -> bool,
) -> Vec<Attribute> {
    let Some(parent) = location.parent(cib) else { return Vec::new() };
    cib.children_named(parent, location.set_element_name())
        .filter(|set| set_id.is_none_or(|id| cib.attr(*set, "id") == Some(id)))
        .flat_map(|set| cib.children_named(set, "nvpair"))
        .filter(|pair| cib.attr(*pair, "name").is_some_and(is_match))
        .map(|pair| read_attribute(cib, pair))
        .collect()
}

fn read_attribute(cib: &Cib, element: Element) -> Attribute {
    let text = |name: &str| cib.attr(element, name).unwrap_or_default().to_owned();
    Attribute { element, id: text("id"), name: text("name"), value: text("value") }
}

/// Returns the sum if `new` is an increment of the XML attribute `name`, whose current value is `old`. An increment
/// repeats the attribute's name: `value++` or `value+=2` for the attribute `value`.
///
/// Values are added as scores, and an `old` that is not a score counts as 0. Returns `None` if `new` is not an
/// increment, or if `name` is part of the CIB's version and `old` is not an integer.
pub fn incremented(old: &str, name: &str, new: &str) -> Option<String> {
    let suffix = new.strip_prefix(name)?;
    let amount = if suffix == "++" { 1 } else { suffix.strip_prefix("+=")?.parse::<i64>().ok()? };
    // Versions can exceed the largest score, so they are not clamped.
    if VERSION_ATTRIBUTES.contains(&name) {
        return Some(old.parse::<i64>().ok()?.saturating_add(amount).to_string());
    }
    let old = Score::parse(old).map_or(0, |score| i64::from(score.0));
    Some(Score::clamped(old.saturating_add(amount)).to_string())
}

/// Sets one attribute, and creates its set and the set's parents if they are missing. An existing attribute may be
/// incremented; see [`incremented`].
pub fn set(
    cib: &mut Cib,
    location: &Location,
    set_id: Option<&str>,
    name: &str,
    value: &str,
) -> Result<(), Problem> {
    if let Some(existing) = find(cib, location, set_id, &|other| other == name).first() {
        let sum = incremented(&existing.value, "value", value);
        cib.set_attr(existing.element, "value", sum.as_deref().unwrap_or(value));
        return Ok(());
    }
    let set = ensure_set(cib, location, set_id)?;
    // Names such as `fail-count-db:0#start_0` have characters that an id must not contain.
    let id_suffix = name.replace([':', '#'], ".");
    nvpair::add(cib, set, &id_suffix, name, value);
    Ok(())
}

/// Returns the set `set_id`, or else the location's default set, and creates it if it is missing.
fn ensure_set(cib: &mut Cib, location: &Location, set_id: Option<&str>) -> Result<Element, Problem> {
    let default_id = location.default_set_id(cib)?;
    let id = set_id.unwrap_or(&default_id);
    let parent = location.ensure_parent(cib)?;
    let element_name = location.set_element_name();
    let existing = cib.children_named(parent, element_name).find(|set| cib.attr(*set, "id") == Some(id));
    Ok(existing.unwrap_or_else(|| add(cib, parent, element_name, &[("id", id)])))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_renumbered_node_gets_one_set_with_a_free_id() {
        let mut cib = Cib::empty();
        let nodes = cib.nodes_mut();
        let other = add(&mut cib, nodes, "node", &[("id", "2"), ("uname", "a")]);
        add(&mut cib, other, "instance_attributes", &[("id", "nodes-1")]);
        let node = add(&mut cib, nodes, "node", &[("id", "1"), ("uname", "b")]);
        let location = Location::Node { node: "b".into(), utilization: false };
        for name in ["rack", "room"] {
            assert!(set(&mut cib, &location, None, name, "7").is_ok());
        }
        let sets = cib.children_named(node, "instance_attributes");
        assert_eq!(sets.filter_map(|set| cib.attr(set, "id")).collect::<Vec<_>>(), ["nodes-1-1"]);
    }
}
