//! The node attributes that the rules of fence devices can test, without the status section.

use rhapsody_cib::{Cib, RuleContext, Values, nvpair};

/// The permanent attributes of a node, and the built-in ones that follow from the configuration.
pub(crate) fn node_attributes(cib: &Cib, node: &str, now: i64) -> Values {
    let mut nodes = cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node"));
    let element = nodes.find(|e| cib.attr(*e, "uname") == Some(node));
    let configured = element.map(|e| nvpair::resolve(cib, e, "instance_attributes", &RuleContext::at(now)));
    let mut values = configured.unwrap_or_default();
    values.insert("#uname".into(), node.into());
    values.insert("#kind".into(), "cluster".into());
    if let Some(id) = element.and_then(|e| cib.attr(e, "id")) {
        values.insert("#id".into(), id.into());
    }
    let cluster_name = cib.property("cluster-name");
    if let Some(name) = cluster_name {
        values.insert("#cluster-name".into(), name.into());
    }
    if let Some(name) = values.get("site-name").cloned().or(cluster_name.map(Into::into)) {
        values.insert("#site-name".into(), name);
    }
    values
}
