//! Builds fragments of a CIB, and finds things in one.

use rhapsody_cib::{Cib, Element};

pub(crate) fn nvpair(id: &str, name: &str, value: &str) -> String {
    format!(r#"<nvpair id="{id}" name="{name}" value="{value}"/>"#)
}

/// A primitive with the agent `ocf:heartbeat:Dummy`. `attribute_sets` and `operations` are XML.
pub(crate) fn dummy(id: &str, attribute_sets: &str, operations: &str) -> String {
    let start_tag = format!(r#"<primitive id="{id}" class="ocf" provider="heartbeat" type="Dummy">"#);
    format!("{start_tag}{attribute_sets}<operations>{operations}</operations></primitive>")
}

pub(crate) fn monitor_every(resource: &str, interval: &str) -> String {
    format!(r#"<op id="{resource}-m" name="monitor" interval="{interval}" timeout="5s"/>"#)
}

pub(crate) fn start_within(resource: &str, timeout: &str) -> String {
    format!(r#"<op id="{resource}-s" name="start" interval="0s" timeout="{timeout}"/>"#)
}

pub(crate) fn stop_within(resource: &str, timeout: &str) -> String {
    format!(r#"<op id="{resource}-p" name="stop" interval="0s" timeout="{timeout}"/>"#)
}

/// Whether a configuration contains a change. Each change of a client adds a cluster property named after its marker.
pub(crate) fn has_marker(configuration: &str, marker: &str) -> bool {
    configuration.contains(&format!(r#"name="{marker}""#))
}

pub(crate) fn find_by_id(cib: &Cib, id: &str) -> Option<Element> {
    cib.descendants(cib.root()).find(|element| cib.attr(*element, "id") == Some(id))
}
