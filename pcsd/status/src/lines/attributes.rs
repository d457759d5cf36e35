//! The "Node Attributes" section.

use super::{Line, TitledList, nodes};
use crate::show::{Section, Show};
use crate::types::{Attribute, Status};

/// A node's connectivity, according to the attribute of a ping resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Connectivity {
    Full,
    /// The value is below this expected one.
    Degraded(i64),
    Lost,
}

impl Attribute {
    /// Returns `None` unless a ping resource on the node sets this attribute.
    pub(crate) fn connectivity(&self) -> Option<Connectivity> {
        let expected = self.expected?;
        Some(match self.value.trim().parse::<i64>().unwrap_or(0) {
            ..=0 => Connectivity::Lost,
            value if value < expected => Connectivity::Degraded(expected),
            _ => Connectivity::Full,
        })
    }
}

pub(crate) fn section(status: &Status, show: &Show) -> Option<TitledList> {
    let headings = status.node_attributes.iter().filter_map(|node| {
        let shown = node.attributes.iter().filter(|attribute| is_shown(attribute, show));
        nodes::heading(status, &node.node, shown.map(attribute_line).collect(), show)
    });
    TitledList::unless_empty("Node Attributes", headings.collect())
}

/// A dead link counts as a failure, so it is shown with the failures even if attributes are not.
fn is_shown(attribute: &Attribute, show: &Show) -> bool {
    show.sections.has(Section::Attributes) || (attribute.is_dead_link && show.sections.has(Section::Failures))
}

fn attribute_line(attribute: &Attribute) -> Line {
    let text = format!("{:<32}\t: {:<10}", attribute.name, attribute.value);
    Line::new(match attribute.connectivity() {
        Some(Connectivity::Lost) => format!("{text}\t: Connectivity is lost"),
        Some(Connectivity::Degraded(expected)) => {
            format!("{text}\t: Connectivity is degraded (Expected={expected})")
        }
        Some(Connectivity::Full) | None => text,
    })
}
