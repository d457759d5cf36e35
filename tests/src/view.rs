//! A summary of a cluster's status for assertions, parsed from `rhapsody status xml`.

use rhapsody_xml::{Document, Element};
use std::collections::BTreeMap;

/// The state of the nodes, and where each resource is active.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct View {
    /// The name of the DC, if there is one.
    pub dc: Option<String>,
    pub quorate: bool,
    /// Sorted by name, like `offline`.
    pub online: Vec<String>,
    /// Includes nodes that are pending or unclean.
    pub offline: Vec<String>,
    /// Instances by resource id (`redis` for `redis:0`), each as `(role, node)`.
    pub active: BTreeMap<String, Vec<(String, String)>>,
    pub failed_actions: usize,
}

impl View {
    /// Parses the XML of `rhapsody status xml` or `crm_mon`.
    pub fn read(xml: &str) -> Result<View, String> {
        let doc = Document::parse(xml).map_err(|error| format!("{error}\n{xml}"))?;
        let mut view = View::default();
        for element in doc.descendants(doc.root()) {
            let attr = |name: &str| doc.attr(element, name).unwrap_or_default();
            match doc.name(element) {
                "current_dc" if attr("present") == "true" => {
                    view.dc = Some(attr("name").to_owned());
                    view.quorate = attr("with_quorum") == "true";
                }
                // A resource has `node` children too.
                "node" if doc.parent(element).is_some_and(|parent| doc.name(parent) == "nodes") => {
                    view.add_node(&doc, element);
                }
                // A resource that is still starting does not count as active.
                "resource" if attr("role") == "Starting" => {}
                "resource" if attr("active") == "true" && attr("pending").is_empty() => {
                    view.add_instances(&doc, element);
                }
                "failure" => view.failed_actions += 1,
                _ => {}
            }
        }
        view.online.sort();
        view.offline.sort();
        Ok(view)
    }

    fn add_node(&mut self, doc: &Document, node: Element) {
        let is = |flag: &str| doc.attr(node, flag) == Some("true");
        let is_online = is("online") && !is("pending") && !is("unclean");
        let nodes = if is_online { &mut self.online } else { &mut self.offline };
        nodes.push(doc.attr(node, "name").unwrap_or_default().to_owned());
    }

    fn add_instances(&mut self, doc: &Document, resource: Element) {
        let id = doc.attr(resource, "id").unwrap_or_default();
        let id = id.split(':').next().unwrap_or(id).to_owned();
        let role = doc.attr(resource, "role").unwrap_or_default().to_owned();
        for node in doc.children_named(resource, "node") {
            let name = doc.attr(node, "name").unwrap_or_default().to_owned();
            self.active.entry(id.clone()).or_default().push((role.clone(), name));
        }
    }

    /// The nodes where a resource is active.
    pub fn running(&self, resource: &str) -> Vec<String> {
        self.active.get(resource).into_iter().flatten().map(|(_, node)| node.clone()).collect()
    }

    /// The nodes where a resource is active in a role (`Promoted`, `Unpromoted`, `Started`).
    pub fn in_role(&self, resource: &str, role: &str) -> Vec<String> {
        let active = self.active.get(resource).into_iter().flatten();
        active.filter(|(actual, _)| actual == role).map(|(_, node)| node.clone()).collect()
    }

    /// Whether exactly `count` nodes exist, all are online, and there is a DC.
    pub fn all_online(&self, count: usize) -> bool {
        self.online.len() == count && self.offline.is_empty() && self.dc.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STATUS: &str = r#"<pacemaker-result>
        <summary><current_dc present="true" name="n1" with_quorum="true"/></summary>
        <nodes>
          <node name="n2" online="true"/><node name="n1" online="true"/><node name="n3" online="false"/>
        </nodes>
        <resources>
          <clone><resource id="r:0" active="true" role="Promoted"><node name="n2"/></resource></clone>
          <resource id="web" active="true" role="Starting"><node name="n1"/></resource>
          <resource id="vip" active="false"/>
        </resources>
      </pacemaker-result>"#;

    #[test]
    fn reads_the_dc_and_the_nodes() {
        let view = View::read(STATUS).expect("well formed");
        assert_eq!(view.dc.as_deref(), Some("n1"));
        assert_eq!(view.online, ["n1", "n2"]);
        assert_eq!(view.offline, ["n3"]);
    }

    #[test]
    fn lists_an_instance_under_the_id_of_its_primitive() {
        let view = View::read(STATUS).expect("well formed");
        assert_eq!(view.in_role("r", "Promoted"), ["n2"]);
    }

    #[test]
    fn stopped_and_starting_resources_are_not_running() {
        let view = View::read(STATUS).expect("well formed");
        assert!(view.running("vip").is_empty());
        assert!(view.running("web").is_empty());
    }
}
