//! Converts edits of transient node attributes in the status section into requests. crmsh makes such edits for
//! `standby NODE reboot`.

use rhapsody_api::core::Request;
use rhapsody_cib::{Cib, Element};
use rhapsody_engine::node_state;
use std::collections::BTreeMap;

const SECTION: &str = "transient_attributes";

fn values(cib: &Cib, state: Element) -> BTreeMap<&str, &str> {
    node_state::attributes(cib, state).collect()
}

/// Returns a request for each attribute that differs in `new`, and resets the attributes of `new` to those of `old`.
///
/// This applies only if `new` has the same version as `old`, because a copy from a file must not restore old values.
pub fn take_changes(old: &Cib, new: &mut Cib) -> Vec<Request> {
    let mut requests = Vec::new();
    if new.version().num_updates != old.version().num_updates || new.version().base() != old.version().base()
    {
        return requests;
    }
    for (node, before) in node_state::all(old) {
        let Some(after) = new.node_state(node) else { continue };
        let (old_values, new_values) = (values(old, before), values(new, after));
        let removed =
            old_values.keys().filter(|name| !new_values.contains_key(*name)).map(|name| (*name, None));
        let set = new_values.iter().filter(|(name, value)| old_values.get(*name) != Some(value));
        // Names that begin with `#` are internal to the engine.
        let changes = removed
            .chain(set.map(|(name, value)| (*name, Some(*value))))
            .filter(|(name, _)| !name.starts_with('#'));
        requests.extend(changes.map(|(name, value)| Request::SetAttribute {
            node: Some(node.to_owned()),
            name: name.to_owned(),
            value: value.map(str::to_owned),
            dampen_ms: None,
        }));
        if old_values != new_values {
            for section in new.children_named(after, SECTION).collect::<Vec<_>>() {
                new.remove(section);
            }
            if let Some(section) = old.child(before, SECTION) {
                new.copy_from(after, old.position(section), old, section);
            }
        }
    }
    requests
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn edited_attributes_become_requests_and_leave_no_patch() {
        let cib = |pairs: &str| {
            let text = format!(
                "<cib><configuration/><status><node_state id='1' uname='n1'><transient_attributes id='1'>\
                 <instance_attributes id='s'>{pairs}</instance_attributes></transient_attributes><lrm id='1'/>\
                 </node_state></status></cib>"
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
