//! `resource relations`: the orders and the containment relations of a resource, as a tree.
//!
//! Levels of resources and of relations alternate. The tree is built breadth-first, so that an item that can be
//! reached in several ways is expanded nearest to the root. Everywhere else it is only named.

use super::tree;
use crate::sections;
use crate::work::{Stop, Work};
use rhapsody_api::messages;
use rhapsody_xml::{Document, Element};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, HashSet, VecDeque};

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub resource_id: String,
}

/// The kind of a tree node. Siblings are shown in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Resource,
    Inner,
    Outer,
    Order,
    OrderSet,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "RelationNode")]
pub struct Node {
    pub kind: Kind,
    pub id: String,
    /// For a resource, its agent, or `group`, `clone` or `bundle`.
    pub resource: Option<String>,
    /// For a relation, the lines that describe it.
    pub details: Vec<String>,
    /// The node is expanded at another place in the tree.
    pub elsewhere: bool,
    pub members: Vec<Node>,
}

pub fn run(work: &mut Work<'_>, request: Request) -> Result<Node, Stop> {
    let id = &request.resource_id;
    let doc = &work.cib;
    let Some(root) = tree::find(doc, id) else {
        return work.stop(messages::id_not_found(id, &["primitive"]));
    };
    if tree::is_stonith(doc, root) {
        return work.stop(messages::resource_does_not_accept_stonith(None));
    }
    Ok(build_tree(doc, root))
}

/// A node of the tree under construction. Its parent and children are indices into one list.
struct PendingNode {
    kind: Kind,
    element: Element,
    parent: Option<usize>,
    elsewhere: bool,
    children: Vec<usize>,
}

fn build_tree(doc: &Document, root: Element) -> Node {
    let mut nodes = vec![PendingNode {
        kind: Kind::Resource,
        element: root,
        parent: None,
        elsewhere: false,
        children: vec![],
    }];
    let mut expanded: HashSet<(Kind, Element)> = HashSet::new();
    let mut queue = VecDeque::from([0]);
    while let Some(index) = queue.pop_front() {
        if !expanded.insert((nodes[index].kind, nodes[index].element)) {
            nodes[index].elsewhere = true;
            continue;
        }
        for (kind, element) in neighbours(doc, &nodes, index) {
            let child = nodes.len();
            nodes[index].children.push(child);
            queue.push_back(child);
            nodes.push(PendingNode {
                kind,
                element,
                parent: Some(index),
                elsewhere: false,
                children: vec![],
            });
        }
    }
    to_output_node(doc, &nodes, 0)
}

/// The neighbours of a node, except those through which it was reached.
fn neighbours(doc: &Document, nodes: &[PendingNode], index: usize) -> Vec<(Kind, Element)> {
    let node = &nodes[index];
    let ancestors: Vec<(Kind, Element)> = std::iter::successors(node.parent, |parent| nodes[*parent].parent)
        .map(|above| (nodes[above].kind, nodes[above].element))
        .collect();
    if node.kind != Kind::Resource {
        let members = members(doc, node.kind, node.element).into_iter();
        return members
            .map(|member| (Kind::Resource, member))
            .filter(|member| !ancestors.contains(member))
            .collect();
    }
    let resource = node.element;
    let mut found: Vec<(Kind, Element)> = orders_of(doc, resource);
    if doc.name(resource) != "primitive" {
        // A container that was reached from its only member has no other member to show.
        let reached_from_member = node.parent.is_some_and(|parent| nodes[parent].kind == Kind::Outer);
        if !reached_from_member || tree::members(doc, resource).len() > 1 {
            found.push((Kind::Inner, resource));
        }
    }
    let reached_from_container = node.parent.is_some_and(|parent| nodes[parent].kind == Kind::Inner);
    if let Some(outer) = tree::parent(doc, resource).filter(|_| !reached_from_container) {
        found.push((Kind::Outer, outer));
    }
    found.into_iter().filter(|relation| ancestors.first() != Some(relation)).collect()
}

/// The resources that a relation connects.
fn members(doc: &Document, kind: Kind, relation: Element) -> Vec<Element> {
    let named =
        |element: Element, attribute: &str| doc.attr(element, attribute).and_then(|id| tree::find(doc, id));
    // Members of sets are sorted by id, which decides where an item is expanded among equally near places.
    match kind {
        Kind::Resource => Vec::new(),
        Kind::Inner => tree::members(doc, relation),
        Kind::Outer => vec![relation],
        Kind::Order => ["first", "then"].iter().filter_map(|side| named(relation, side)).collect(),
        Kind::OrderSet => {
            let members = doc.descendants(relation).filter(|element| doc.name(*element) == "resource_ref");
            let mut members: Vec<Element> = members.filter_map(|member| named(member, "id")).collect();
            members.sort_by_key(|member| tree::id(doc, *member));
            members
        }
    }
}

fn orders_of(doc: &Document, resource: Element) -> Vec<(Kind, Element)> {
    let Some(section) = sections::get(doc, "constraints") else { return Vec::new() };
    doc.children_named(section, "rsc_order")
        .map(|order| match doc.child(order, "resource_set") {
            Some(_) => (Kind::OrderSet, order),
            None => (Kind::Order, order),
        })
        .filter(|(kind, order)| members(doc, *kind, *order).contains(&resource))
        .collect()
}

/// Converts the node at `index` and its descendants, with siblings sorted.
fn to_output_node(doc: &Document, nodes: &[PendingNode], index: usize) -> Node {
    let node = &nodes[index];
    let mut members: Vec<Node> =
        node.children.iter().map(|child| to_output_node(doc, nodes, *child)).collect();
    members.sort_by(|left, right| (left.kind, &left.id).cmp(&(right.kind, &right.id)));
    let resource = (node.kind == Kind::Resource).then(|| match doc.name(node.element) {
        "primitive" => tree::agent_of(doc, node.element),
        "master" => "clone".to_owned(),
        other => other.to_owned(),
    });
    Node {
        kind: node.kind,
        id: tree::id(doc, node.element),
        resource,
        details: if node.elsewhere { Vec::new() } else { details(doc, node.kind, node.element) },
        elsewhere: node.elsewhere,
        members,
    }
}

fn details(doc: &Document, kind: Kind, relation: Element) -> Vec<String> {
    let attribute = |name: &str, default: &str| doc.attr(relation, name).unwrap_or(default).to_owned();
    match kind {
        Kind::Resource | Kind::Outer => Vec::new(),
        Kind::Inner => {
            let members: Vec<String> =
                tree::members(doc, relation).into_iter().map(|member| tree::id(doc, member)).collect();
            if members.len() > 1 { vec![format!("members: {}", members.join(" "))] } else { Vec::new() }
        }
        Kind::Order => {
            let first_action = attribute("first-action", "start");
            let mut lines = vec![format!(
                "{first_action} {} then {} {}",
                attribute("first", ""),
                attribute("then-action", &first_action),
                attribute("then", "")
            )];
            let shown_attributes = ["id", "first", "first-action", "then", "then-action"];
            lines.extend(Some(options(doc, relation, &shown_attributes)).filter(|line| !line.is_empty()));
            lines
        }
        Kind::OrderSet => {
            let line = options(doc, relation, &["id"]);
            let mut lines: Vec<String> = Some(line).filter(|line| !line.is_empty()).into_iter().collect();
            for set in doc.children_named(relation, "resource_set") {
                let ids: Vec<&str> = doc
                    .children_named(set, "resource_ref")
                    .filter_map(|member| doc.attr(member, "id"))
                    .collect();
                let options = options(doc, set, &["id"]);
                let options = if options.is_empty() { options } else { format!(" ({options})") };
                lines.push(format!("   set {}{options}", ids.join(" ")));
            }
            lines
        }
    }
}

/// Formats the attributes, sorted by name and except those in `without`. Booleans are shown as `true` and `false`.
fn options(doc: &Document, element: Element, without: &[&str]) -> String {
    let all: BTreeSet<(&str, &str)> =
        doc.attrs(element).filter(|(name, _)| !without.contains(name)).collect();
    let shown = all.into_iter().map(|(name, value)| match (name, value) {
        ("require-all" | "sequential" | "symmetrical", "0") => format!("{name}=false"),
        ("require-all" | "sequential" | "symmetrical", "1") => format!("{name}=true"),
        _ => format!("{name}={value}"),
    });
    shown.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn relations(resources: &str, constraints: &str, root: &str) -> Node {
        let doc = Document::parse(&format!(
            "<cib><configuration><resources>{resources}</resources><constraints>{constraints}</constraints>\
             </configuration></cib>"
        ))
        .unwrap();
        build_tree(&doc, tree::find(&doc, root).unwrap())
    }

    fn shape(node: &Node) -> String {
        let members: Vec<String> = node.members.iter().map(shape).collect();
        let kind = match node.kind {
            Kind::Resource => "",
            Kind::Inner => "in ",
            Kind::Outer => "out ",
            Kind::Order => "order ",
            Kind::OrderSet => "set ",
        };
        let mark = if node.elsewhere { "*" } else { "" };
        if members.is_empty() {
            format!("{kind}{}{mark}", node.id)
        } else {
            format!("{kind}{}{mark}[{}]", node.id, members.join(" "))
        }
    }

    const DUMMY: &str = "class='ocf' provider='x' type='D'";

    #[test]
    fn a_cycle_of_orders_is_expanded_once() {
        let resources =
            format!("<primitive id='a' {DUMMY}/><primitive id='b' {DUMMY}/><primitive id='c' {DUMMY}/>");
        let ring = "<rsc_order id='1' first='a' then='b'/><rsc_order id='2' first='b' then='c'/>\
                    <rsc_order id='3' first='c' then='a' kind='Optional'/>";
        let found = relations(&resources, ring, "a");
        assert_eq!(shape(&found), "a[order 1[b[order 2[c*]]] order 3[c[order 2*]]]");
        assert_eq!(found.members[1].details, ["start c then start a", "kind=Optional"]);
    }

    #[test]
    fn a_clone_reached_from_its_member_has_no_inner_relation() {
        let resources = format!(
            "<clone id='c'><group id='g'><primitive id='a' {DUMMY}/><primitive id='b' {DUMMY}/></group></clone>"
        );
        assert_eq!(shape(&relations(&resources, "", "a")), "a[out g[g[in g[b] out c[c]]]]");
        assert_eq!(shape(&relations(&resources, "", "c")), "c[in c[g[in g[a b]]]]");
    }

    #[test]
    fn missing_set_members_are_named_but_not_followed() {
        let resources = format!("<primitive id='a' {DUMMY}/>");
        let set = "<rsc_order id='s'><resource_set id='x' sequential='0'><resource_ref id='gone'/>\
                   <resource_ref id='a'/></resource_set></rsc_order>";
        let found = relations(&resources, set, "a");
        assert_eq!(shape(&found), "a[set s]");
        assert_eq!(found.members[0].details, ["   set gone a (sequential=false)"]);
    }
}
