//! Nodes: members, remote nodes and guest nodes.

use super::{Config, ResourceIdx, Settings};
use crate::{Input, Issue};
use rhapsody_xml::Element;
use smol_str::SmolStr;
use std::cmp::Ordering;

/// How a node takes part in the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeKind {
    /// A full cluster node.
    Member,
    /// A Pacemaker Remote node, reached through an `ocf:pacemaker:remote` resource.
    Remote,
    /// A remote node inside a resource: a virtual machine, or a replica of a bundle.
    Guest,
}

/// The configuration of a node.
#[derive(Debug, Clone)]
pub struct Node {
    pub name: SmolStr,
    pub id: SmolStr,
    pub kind: NodeKind,
    /// Its entry in `<nodes>`, which a remote node need not have.
    pub element: Option<Element>,
    /// The `score` of that entry: every resource's initial score for the node.
    pub score: i32,
    /// `type="ping"`: it counts for quorum, but nothing runs or is probed on it.
    pub is_quorum_only: bool,
    /// The node is known only from the history of its deleted connection.
    pub is_removed: bool,
    /// The `ocf:pacemaker:remote` primitive through which a remote or guest node is reached.
    pub connection: Option<ResourceIdx>,
    /// The primitive that a guest node is inside of.
    pub container: Option<ResourceIdx>,
    /// For the node of a bundle's replica: the one instance that runs on it. Nothing else may.
    pub reserved_for: Option<ResourceIdx>,
}

impl Node {
    /// A remote or a guest node.
    pub fn is_remote(&self) -> bool {
        self.kind != NodeKind::Member
    }

    pub(super) fn new(name: &str, id: &str, kind: NodeKind) -> Node {
        Node {
            name: name.into(),
            id: id.into(),
            kind,
            element: None,
            score: 0,
            is_quorum_only: false,
            is_removed: false,
            connection: None,
            container: None,
            reserved_for: None,
        }
    }
}

impl Config {
    /// Puts the nodes into their final order and indexes them by name. No [`super::NodeIdx`] is valid before this.
    pub(super) fn number_nodes(&mut self) {
        self.nodes.sort_by(|a, b| natural_cmp(&a.name, &b.name));
        for node in self.node_indices() {
            let name = self[node].name.to_ascii_lowercase();
            self.node_by_name.entry(name.into()).or_insert(node);
        }
    }
}

/// Reads the entries of `<nodes>`.
pub(super) fn read(input: &Input, settings: &Settings, issues: &mut Vec<Issue>) -> Vec<Node> {
    let doc = input.doc;
    let mut nodes: Vec<Node> = Vec::new();
    for element in input.entries("nodes").filter(|&e| doc.name(e) == "node") {
        let Some(id) = doc.attr(element, "id") else {
            issues.push(Issue::error("nodes", "A node without an id is ignored".to_owned()));
            continue;
        };
        let name = doc.attr(element, "uname").unwrap_or(id);
        if nodes.iter().any(|node| node.name.eq_ignore_ascii_case(name)) {
            issues.push(Issue::warning(id, format!("More than one node entry has the name '{name}'")));
        }
        let kind = match doc.attr(element, "type") {
            Some("remote") => NodeKind::Remote,
            _ => NodeKind::Member,
        };
        let score = doc.attr(element, "score").and_then(|text| settings.score(text)).unwrap_or(0);
        let is_quorum_only = doc.attr(element, "type") == Some("ping");
        nodes.push(Node { element: Some(element), score, is_quorum_only, ..Node::new(name, id, kind) });
    }
    nodes
}

/// Compares names without regard to case, and runs of digits as numbers: `n2` comes before `n10`.
pub fn natural_cmp(a: &str, b: &str) -> Ordering {
    let (mut left, mut right) = (a.as_bytes(), b.as_bytes());
    while let (Some(left_byte), Some(right_byte)) = (left.first(), right.first()) {
        let order = if left_byte.is_ascii_digit() && right_byte.is_ascii_digit() {
            compare_numbers(take_digits(&mut left), take_digits(&mut right))
        } else {
            (left, right) = (&left[1..], &right[1..]);
            left_byte.to_ascii_lowercase().cmp(&right_byte.to_ascii_lowercase())
        };
        if order.is_ne() {
            return order;
        }
    }
    left.len().cmp(&right.len())
}

/// Removes the leading digits from `text` and returns them.
fn take_digits<'a>(text: &mut &'a [u8]) -> &'a [u8] {
    let (digits, rest) = text.split_at(text.iter().take_while(|byte| byte.is_ascii_digit()).count());
    *text = rest;
    digits
}

/// Compares decimal numbers of any length. Of two equal ones, that with fewer leading zeros comes first.
fn compare_numbers(a: &[u8], b: &[u8]) -> Ordering {
    let (left, right) = (without_leading_zeros(a), without_leading_zeros(b));
    left.len().cmp(&right.len()).then(left.cmp(right)).then(a.len().cmp(&b.len()))
}

fn without_leading_zeros(digits: &[u8]) -> &[u8] {
    &digits[digits.iter().take_while(|&&digit| digit == b'0').count()..]
}
