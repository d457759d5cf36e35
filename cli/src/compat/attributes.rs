//! Finds and sets attributes in a CIB: cluster options, utilization, and permanent and transient node attributes. New
//! elements get the same ids as with Pacemaker's tools.

use super::exit::{Exit, Problem};
use rhapsody_cib::{Cib, Element, Score, nvpair};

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

    /// The element name of the blocks.
    fn kind(&self) -> &'static str {
        match self {
            Location::Options("crm_config") => "cluster_property_set",
            Location::Options(_) => "meta_attributes",
            Location::Node { utilization: true, .. } => "utilization",
            _ => "instance_attributes",
        }
    }

    /// The element that holds the blocks.
    fn parent(&self, cib: &Cib) -> Option<Element> {
        match self {
            Location::Options(section) => cib.section(section),
            Location::Node { node, .. } => node_element(cib, node),
            Location::Transient { node } => {
                cib.node_state(node).and_then(|state| cib.child(state, "transient_attributes"))
            }
        }
    }
}

/// Finds a `<node>` by its name.
pub fn node_element(cib: &Cib, name: &str) -> Option<Element> {
    cib.children_named(cib.nodes()?, "node").find(|node| cib.attr(*node, "uname") == Some(name))
}

/// Returns the id of a node. For remote and guest nodes it is the name.
pub fn node_id(cib: &Cib, name: &str) -> Result<String, Problem> {
    let configured = node_element(cib, name).and_then(|node| cib.attr(node, "id"));
    let seen = || cib.node_state(name).and_then(|state| cib.attr(state, "id"));
    configured
        .or_else(seen)
        .map(str::to_owned)
        .ok_or_else(|| Problem::new(Exit::NoSuch, format!("Could not map name={name} to a UUID")))
}

/// An `nvpair` of the CIB.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attribute {
    pub element: Element,
    pub id: String,
    pub name: String,
    pub value: String,
}

/// Returns the attributes whose names match, in document order. `set` limits the search to one block.
pub fn find(
    cib: &Cib,
    location: &Location,
    set: Option<&str>,
    is_match: &dyn Fn(&str) -> bool,
) -> Vec<Attribute> {
    let Some(parent) = location.parent(cib) else { return Vec::new() };
    let blocks = cib.children_named(parent, location.kind());
    let blocks = blocks.filter(|block| set.is_none_or(|set| cib.attr(*block, "id") == Some(set)));
    let pairs = blocks.flat_map(|block| cib.children_named(block, "nvpair"));
    pairs
        .filter_map(|pair| {
            let text = |name: &str| cib.attr(pair, name).unwrap_or_default().to_owned();
            let name = cib.attr(pair, "name")?;
            is_match(name).then(|| Attribute {
                element: pair,
                id: text("id"),
                name: text("name"),
                value: text("value"),
            })
        })
        .collect()
}

/// Evaluates `NAME++` or `NAME+=2` against `old`, where `NAME` is the XML attribute `name`. Returns `None` if `new` is
/// not an increment.
pub fn incremented(old: &str, name: &str, new: &str) -> Option<String> {
    let suffix = new.strip_prefix(name)?;
    let amount = if suffix == "++" { 1 } else { suffix.strip_prefix("+=")?.parse::<i64>().ok()? };
    // Versions can exceed the largest score, so they are not clamped.
    if matches!(name, "admin_epoch" | "epoch" | "num_updates") {
        return Some(old.parse::<i64>().ok()?.saturating_add(amount).to_string());
    }
    let old = Score::parse(old).map_or(0, |score| i64::from(score.0));
    Some(Score::clamped(old.saturating_add(amount)).to_string())
}

/// Sets one attribute, and creates its block and the block's parents if they are missing.
pub fn set(
    cib: &mut Cib,
    location: &Location,
    set: Option<&str>,
    name: &str,
    value: &str,
) -> Result<(), Problem> {
    if let Some(existing) = find(cib, location, set, &|n| n == name).first() {
        let incremented = incremented(&existing.value, "value", value);
        cib.set_attr(existing.element, "value", incremented.as_deref().unwrap_or(value));
        return Ok(());
    }
    let (parent, default_set) = match location {
        Location::Options(section) => {
            let id = if *section == "crm_config" {
                "cib-bootstrap-options".to_owned()
            } else {
                format!("{section}-options")
            };
            (cib.section_mut(section), id)
        }
        Location::Node { node, utilization } => {
            let id = node_id(cib, node)?;
            let parent = match node_element(cib, node) {
                Some(element) => element,
                None => {
                    return Err(Problem::new(Exit::NoSuch, format!("Could not map name={node} to a UUID")));
                }
            };
            let suffix = if *utilization { "-utilization" } else { "" };
            (parent, format!("nodes-{id}{suffix}"))
        }
        Location::Transient { node } => {
            let id = node_id(cib, node)?;
            let status = cib.status_mut();
            let state = match cib.node_state(node) {
                Some(state) => state,
                None => {
                    let state = cib.append(status, "node_state");
                    cib.set_attr(state, "id", &id);
                    cib.set_attr(state, "uname", node);
                    state
                }
            };
            let parent = match cib.child(state, "transient_attributes") {
                Some(parent) => parent,
                None => {
                    let parent = cib.append(state, "transient_attributes");
                    cib.set_attr(parent, "id", &id);
                    parent
                }
            };
            (parent, format!("status-{id}"))
        }
    };
    let set_id = set.map_or(default_set, str::to_owned);
    let kind = location.kind();
    let block =
        cib.children_named(parent, kind).find(|block| cib.attr(*block, "id") == Some(set_id.as_str()));
    let block = match block {
        Some(block) => block,
        None => {
            let block = cib.append(parent, kind);
            cib.set_attr(block, "id", &set_id);
            block
        }
    };
    nvpair::add(cib, block, &name.replace([':', '#'], "."), name, value);
    Ok(())
}
