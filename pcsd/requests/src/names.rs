//! The names of the objects in a CIB, for completion. They are a small part of it.

use rhapsody_cib::{Cib, Element};
use rhapsody_ops::resource::tree;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most kinds in one request. Each takes a pass over the CIB.
pub const KINDS_MAX: usize = 16;

/// Asks for the names of some kinds of objects.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NamesOf {
    /// `resources`, `nodes`, `stonith`, `groups`, `tags`, `constraints`, or the name of an element.
    pub kinds: BTreeSet<String>,
    /// The id of a primitive whose agent is wanted.
    pub agent_of: Option<String>,
}

impl NamesOf {
    pub fn new(kinds: &[Kind<'_>], agent_of: Option<&str>) -> NamesOf {
        NamesOf {
            kinds: kinds.iter().map(|kind| kind.argument()).collect(),
            agent_of: agent_of.map(str::to_owned),
        }
    }
}

/// The names that the caller may see.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ObjectNames")]
pub struct Names {
    /// By kind.
    pub names: BTreeMap<String, BTreeSet<String>>,
    pub agent: Option<String>,
}

impl Names {
    pub fn of(cib: &Cib, request: &NamesOf) -> Names {
        let of_kind = |kind: &String| (kind.clone(), names(cib, Kind::from_argument(kind)));
        Names {
            names: request.kinds.iter().map(of_kind).collect(),
            agent: request.agent_of.as_ref().and_then(|id| agent(cib, id)),
        }
    }
}

fn agent(cib: &Cib, id: &str) -> Option<String> {
    let primitive = tree::find(cib, id).filter(|element| cib.attr(*element, "type").is_some())?;
    let parts = ["class", "provider", "type"].into_iter().filter_map(|name| cib.attr(primitive, name));
    Some(Vec::from_iter(parts).join(":"))
}

/// A kind of object in the CIB.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind<'a> {
    Node,
    Tag,
    Constraint,
    Group,
    FenceDevice,
    /// Any resource that is not a fence device.
    Resource,
    /// Any element of the configuration with this name, such as `alert`.
    Element(&'a str),
}

impl<'a> Kind<'a> {
    /// Parses the argument of `completion names`. Any other word than the documented ones is an element name.
    pub fn from_argument(word: &'a str) -> Self {
        match word {
            "nodes" => Kind::Node,
            "tags" => Kind::Tag,
            "constraints" => Kind::Constraint,
            "groups" => Kind::Group,
            "stonith" => Kind::FenceDevice,
            "resources" => Kind::Resource,
            name => Kind::Element(name),
        }
    }

    /// The inverse of [`Kind::from_argument`].
    pub fn argument(self) -> String {
        match self {
            Kind::FenceDevice | Kind::Element(_) => self.label().to_owned(),
            _ => format!("{}s", self.label()),
        }
    }

    /// Returns the word that the shell shows next to a candidate of this kind.
    pub fn label(self) -> &'a str {
        match self {
            Kind::Node => "node",
            Kind::Tag => "tag",
            Kind::Constraint => "constraint",
            Kind::Group => "group",
            Kind::FenceDevice => "stonith",
            Kind::Resource => "resource",
            Kind::Element(name) => name,
        }
    }
}

/// Returns the names of all objects of a kind: the `uname` of a node, and the `id` of anything else.
pub fn names(cib: &Cib, kind: Kind<'_>) -> BTreeSet<String> {
    let elements: Vec<Element> = match kind {
        Kind::Node => {
            cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node")).collect()
        }
        Kind::Tag => section_children(cib, "tags"),
        Kind::Constraint => section_children(cib, "constraints"),
        Kind::Group => select(cib, cib.resources(), |e| cib.name(e) == "group"),
        Kind::FenceDevice => select(cib, cib.resources(), |e| is_fence_device(cib, e)),
        Kind::Resource => select(cib, cib.resources(), |e| is_resource(cib, e) && !is_fence_device(cib, e)),
        Kind::Element(name) => select(cib, cib.configuration(), |e| cib.name(e) == name),
    };
    let name_attribute = if kind == Kind::Node { "uname" } else { "id" };
    elements.into_iter().filter_map(|e| cib.attr(e, name_attribute)).map(str::to_owned).collect()
}

fn section_children(cib: &Cib, section_name: &str) -> Vec<Element> {
    let sections = cib.descendants(cib.root()).filter(|e| cib.name(*e) == section_name);
    sections.flat_map(|section| cib.children(section)).collect()
}

/// Returns the matching elements at any depth of `section`.
fn select(cib: &Cib, section: Option<Element>, is_match: impl Fn(Element) -> bool) -> Vec<Element> {
    section.into_iter().flat_map(|section| cib.descendants(section)).filter(|e| is_match(*e)).collect()
}

fn is_resource(cib: &Cib, element: Element) -> bool {
    matches!(cib.name(element), "primitive" | "group" | "clone" | "master" | "bundle")
}

fn is_fence_device(cib: &Cib, element: Element) -> bool {
    cib.name(element) == "primitive" && cib.attr(element, "class") == Some("stonith")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_filtered_by_kind() {
        let cib = Cib::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
             <primitive id='fence' class='stonith'/><primitive id='vip' class='ocf' provider='p' type='T'/>
             <group id='g'><primitive id='a' class='ocf'/></group></resources></configuration></cib>",
        )
        .unwrap();
        let names_of = |kind| Vec::from_iter(names(&cib, Kind::from_argument(kind))).join(" ");
        assert_eq!(names_of("nodes"), "n1");
        assert_eq!(names_of("resources"), "a g vip");
        assert_eq!(names_of("stonith"), "fence");
        assert_eq!(names_of("groups"), "g");

        let found = Names::of(&cib, &NamesOf::new(&[Kind::Node, Kind::FenceDevice], Some("vip")));
        let expected =
            serde_json::json!({"names": {"nodes": ["n1"], "stonith": ["fence"]}, "agent": "ocf:p:T"});
        assert_eq!(serde_json::json!(found), expected);
    }
}
