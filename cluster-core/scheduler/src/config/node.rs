//! Nodes: members, remote nodes and guest nodes.

use super::{ResourceIdx, Settings};
use crate::{Input, Issue};
use rhapsody_xml::Element;
use smol_str::SmolStr;
use std::cmp::Ordering;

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
        let (name, id) = (name.into(), id.into());
        Node {
            name,
            id,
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

/// The entries of `<nodes>`.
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
    fn split_number(text: &[u8]) -> (&[u8], &[u8]) {
        text.split_at(text.iter().take_while(|c| c.is_ascii_digit()).count())
    }
    fn magnitude(digits: &[u8]) -> (usize, &[u8], usize) {
        let significant = &digits[digits.iter().take_while(|&&c| c == b'0').count()..];
        (significant.len(), significant, digits.len())
    }
    let (mut a, mut b) = (a.as_bytes(), b.as_bytes());
    while let (Some(x), Some(y)) = (a.first(), b.first()) {
        let order;
        if x.is_ascii_digit() && y.is_ascii_digit() {
            let (left, right) = (split_number(a), split_number(b));
            order = magnitude(left.0).cmp(&magnitude(right.0));
            (a, b) = (left.1, right.1);
        } else {
            order = x.to_ascii_lowercase().cmp(&y.to_ascii_lowercase());
            (a, b) = (&a[1..], &b[1..]);
        }
        if order.is_ne() {
            return order;
        }
    }
    a.len().cmp(&b.len())
}
