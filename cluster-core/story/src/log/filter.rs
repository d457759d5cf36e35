//! Selects the lines of the log that concern a node or a resource.

use super::merge::Entry;
use rhapsody_cib::Cib;
use rhapsody_protocol::{Event, EventData, Topic};

pub struct Filter {
    node: Option<String>,
    /// The named resource, and the primitives in it.
    resources: Option<Vec<String>>,
}

impl Filter {
    pub fn new(node: Option<&str>, resource: Option<&str>, cib: Option<&Cib>) -> Filter {
        // Events name primitives, so those in a group or clone are added. If that lookup fails, only the id
        // is used, because the log must also work while the cluster is down, and for removed resources.
        let resources = resource.map(|id| {
            let members = cib.and_then(|cib| primitives_in(cib, id)).unwrap_or_default();
            [members, vec![id.to_owned()]].concat()
        });
        Filter { node: node.map(str::to_owned), resources }
    }

    /// The names of which an accepted event has one; `None` if all events are accepted.
    pub fn names(&self) -> Option<Vec<String>> {
        self.resources.clone().or_else(|| Some(vec![self.node.clone()?]))
    }

    pub fn accepts(&self, entry: &Entry<'_>) -> bool {
        let matches_resource = self
            .resources
            .as_ref()
            .is_none_or(|ids| ids.iter().any(|id| is_about(entry, entry.event.resource(), id)));
        let matches_node = self
            .node
            .as_deref()
            .is_none_or(|node| node == entry.node || is_about(entry, entry.event.node(), node));
        matches_resource && matches_node
    }
}

/// Returns the ids of the primitives in a resource.
fn primitives_in(cib: &Cib, id: &str) -> Option<Vec<String>> {
    let resource = cib.descendants(cib.resources()?).find(|element| cib.attr(*element, "id") == Some(id))?;
    let primitives = cib.descendants(resource).filter(|element| cib.name(*element) == "primitive");
    Some(primitives.filter_map(|element| cib.attr(element, "id")).map(str::to_owned).collect())
}

/// Returns whether the entry concerns the node or resource `name`. `subject` is the node or resource that the
/// event's fields name, if any. For an event with several subjects, the words of the line are searched instead.
fn is_about(entry: &Entry<'_>, subject: Option<&str>, name: &str) -> bool {
    match subject {
        // `web:1` is an instance of `web`.
        Some(subject) => subject == name || subject.split(':').next() == Some(name),
        None if has_several_subjects(entry.event) => entry
            .line
            .text
            .split([' ', '\'', '=', '(', ')', ','])
            .any(|word| word.trim_end_matches('.') == name),
        None => false,
    }
}

/// Returns whether each line of the event names its own nodes or resources.
fn has_several_subjects(event: &Event) -> bool {
    let data = event.data();
    matches!(data, EventData::ViewInstalled { .. })
        || matches!(data.topic(), Topic::Audit | Topic::Transition)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Story;
    use crate::log::test_event;
    use serde_json::json;

    #[test]
    fn the_node_filter_shows_the_loss_of_that_node() {
        let lost = test_event(0, "view_installed", json!({"members": ["n1"], "before": ["n1", "n2", "n3"]}));
        let filter = Filter { node: Some("n2".into()), resources: None };
        let lines = Story::default().tell(&lost);
        let entries = lines.into_iter().map(|line| Entry { node: "n1", event: &lost, line });
        let shown: String =
            entries.filter(|entry| filter.accepts(entry)).map(|entry| entry.line.text).collect();
        assert!(shown.contains("Node n2 is lost.") && !shown.contains("n3"), "{shown}");
    }
}
