//! Nodes: members, remote nodes and guest nodes.

use super::ResourceIdx;
use rhapsody_xml::Element;
use smol_str::SmolStr;
use std::cmp::Ordering;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NodeKind {
    Member,
    Remote,
    /// A remote node inside a resource: a virtual machine, or a replica of a bundle.
    Guest,
}

#[derive(Debug, Clone)]
pub struct Node {
    pub name: SmolStr,
    pub id: SmolStr,
    pub kind: NodeKind,
    /// Its entry in `<nodes>`, which a remote node need not have.
    pub element: Option<Element>,
    /// The `score` of that entry: every resource's first preference for the node.
    pub score: i32,
    /// The `ocf:pacemaker:remote` unit through which a remote or guest node is reached.
    pub connection: Option<ResourceIdx>,
    /// The unit that a guest node is inside of.
    pub container: Option<ResourceIdx>,
    /// For the node of a bundle's replica: the one instance that runs on it. Nothing else may.
    pub reserved_for: Option<ResourceIdx>,
}

impl Node {
    /// A remote or a guest node.
    pub fn is_remote(&self) -> bool {
        self.kind != NodeKind::Member
    }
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
