//! Converts edits of transient node attributes in the status section into requests. crmsh makes such edits for
//! `standby NODE reboot`.

use rhapsody_cib::{Cib, Element};
use rhapsody_engine::node_state;
use rhapsody_reports::core::Request;
use std::collections::BTreeMap;

const SECTION: &str = "transient_attributes";

/// A node's transient attributes, by name.
type Values<'a> = BTreeMap<&'a str, &'a str>;

/// Returns a request for each attribute that differs in `new`, and resets the attributes of `new` to those of `old`.
///
/// If the two CIBs have different versions, nothing is returned or reset. `new` then comes from elsewhere, such as a
/// saved file, so its attributes may differ because they are out of date, and not because the user has edited them.
pub fn take_changes(old: &Cib, new: &mut Cib) -> Vec<Request> {
    let mut requests = Vec::new();
    let (old_version, new_version) = (old.version(), new.version());
    if new_version.num_updates != old_version.num_updates || new_version.base() != old_version.base() {
        return requests;
    }
    for (node, old_state) in node_state::all(old) {
        let Some(new_state) = new.node_state(node) else { continue };
        let old_values: Values = node_state::attributes(old, old_state).collect();
        let new_values: Values = node_state::attributes(new, new_state).collect();
        if old_values != new_values {
            requests.extend(requests_for_node(node, &old_values, &new_values));
            restore_section(old, old_state, new, new_state);
        }
    }
    requests
}

fn requests_for_node<'a>(node: &str, old: &Values<'a>, new: &Values<'a>) -> Vec<Request> {
    let removed = old.keys().filter(|name| !new.contains_key(*name)).map(|name| (*name, None));
    let set = new
        .iter()
        .filter(|(name, value)| old.get(*name) != Some(*value))
        .map(|(name, value)| (*name, Some(*value)));
    removed
        .chain(set)
        // Names that begin with `#` are internal to the engine.
        .filter(|(name, _)| !name.starts_with('#'))
        .map(|(name, value)| Request::SetAttribute {
            node: Some(node.to_owned()),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            dampen_ms: None,
        })
        .collect()
}

/// Replaces the transient attributes of the `node_state` element `new_state` with those of `old_state`.
fn restore_section(old: &Cib, old_state: Element, new: &mut Cib, new_state: Element) {
    for section in new.children_named(new_state, SECTION).collect::<Vec<_>>() {
        new.remove(section);
    }
    if let Some(section) = old.child(old_state, SECTION) {
        new.copy_from(new_state, old.position(section), old, section);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_attributes_become_requests_and_leave_no_patch() {
        let cib = |pairs: &str| {
            let text = format!(
                "<cib><configuration/><status><node_state id='1' uname='n1'><transient_attributes id='1'>\
                 <instance_attributes id='s'>{pairs}</instance_attributes></transient_attributes>\
                 <lrm id='1'/></node_state></status></cib>"
            );
            Cib::parse(&text).unwrap()
        };
        let old = cib("<nvpair id='a' name='a' value='1'/><nvpair id='b' name='b' value='1'/>");
        let mut new = cib("<nvpair id='b' name='b' value='1'/><nvpair id='c' name='standby' value='on'/>");
        let set = |name: &str, value: Option<&str>| Request::SetAttribute {
            node: Some("n1".to_owned()),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            dampen_ms: None,
        };
        assert_eq!(take_changes(&old, &mut new), [set("a", None), set("standby", Some("on"))]);
        assert_eq!(rhapsody_cib::patch::diff(&old, &new), None);
    }
}
