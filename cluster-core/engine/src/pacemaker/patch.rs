//! Turns one of our patches into a compare-and-swap for Pacemaker.

use super::cib_client::{Header, config_version};
use rhapsody_api::core::ConfigVersion;
use rhapsody_xml::{Document, Element};

/// Attributes of `/cib` that an administrator sets. Pacemaker maintains the others.
const SETTABLE: [&str; 4] = ["admin_epoch", "validate-with", "remote-tls-port", "remote-clear-port"];

/// The patch to send to a CIB with this header, and the version that it leads to. `None` if the patch changes
/// nothing, because Pacemaker would still raise the epoch.
pub fn adapt(
    text: &str,
    header: &Header,
    is_version_2: bool,
) -> Result<Option<(Document, ConfigVersion)>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    let ours = Document::parse(text).map_err(|error| error.to_string())?;
    let mut patch = Document::new("diff");
    let root = patch.root();
    patch.set_attr(root, "format", "2");
    let source = config_version(header.version());
    let mut target = ConfigVersion { epoch: source.epoch + 1, ..source };
    for change in ours.children_named(ours.root(), "change") {
        let path = ours.attr(change, "path").unwrap_or_default();
        if (ours.attr(change, "operation"), path) != (Some("modify"), "/cib") {
            patch.copy_from(root, usize::MAX, &ours, change);
        } else if let Some(result) = changed_header(&ours, change, header) {
            target.admin_epoch = result.version().admin_epoch;
            let change = patch.append(root, "change");
            patch.set_attr(change, "operation", "modify");
            patch.set_attr(change, "path", "/cib");
            let parent = patch.append(change, "change-result");
            patch.copy_from(parent, 0, &result.root, result.root.root());
        }
    }
    if patch.children(root).next().is_none() {
        return Ok(None);
    }
    let versions = patch.insert(root, 0, "version");
    for (name, version, num_updates) in
        [("source", source, header.version().num_updates), ("target", target, 0)]
    {
        let element = patch.append(versions, name);
        patch.set_attr(element, "admin_epoch", &version.admin_epoch.to_string());
        patch.set_attr(element, "epoch", &version.epoch.to_string());
        // Without `num_updates`, a concurrent status update causes no conflict. But Pacemaker 3.0.2 requires it.
        if !is_version_2 {
            patch.set_attr(element, "num_updates", &num_updates.to_string());
        }
    }
    Ok(Some((patch, target)))
}

/// Pacemaker replaces all attributes of a modified element, so those that it maintains must be the current ones.
fn changed_header(patch: &Document, change: Element, header: &Header) -> Option<Header> {
    let mut result = None;
    for attribute in patch.children(patch.child(change, "change-list")?) {
        let Some(name) = patch.attr(attribute, "name").filter(|name| SETTABLE.contains(name)) else {
            continue;
        };
        let root = result.get_or_insert_with(|| header.root.clone());
        match patch.attr(attribute, "value") {
            Some(value) => root.set_attr(root.root(), name, value),
            None => _ = root.remove_attr(root.root(), name),
        }
    }
    result.map(|root| Header { root, ..*header })
}

/// The properties that a patch sets by a name that older Pacemakers lack, each with its former name.
pub fn renamed_properties(text: &str) -> Vec<(String, &'static str)> {
    let Ok(patch) = Document::parse(text) else { return Vec::new() };
    let mut properties = Vec::new();
    for change in patch.children_named(patch.root(), "change") {
        let path = patch.attr(change, "path").unwrap_or_default();
        for pair in patch.descendants(change).filter(|element| patch.name(*element) == "nvpair") {
            let is_property = path.contains("/crm_config")
                || patch.parent(pair).is_some_and(|set| patch.name(set) == "cluster_property_set");
            let name = patch.attr(pair, "name").unwrap_or_default();
            properties
                .extend(former_name(name).filter(|_| is_property).map(|former| (name.to_owned(), former)));
        }
    }
    properties
}

/// Pacemaker 2's name of a property, if it differs from `name`.
pub fn former_name(name: &str) -> Option<&'static str> {
    rhapsody_options::property(name)?.former_name.filter(|former| *former != name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn adapted(attributes: &str, configuration: &str, is_version_2: bool) -> Result<Option<String>, String> {
        let parse = |text: &str| Document::parse(text).unwrap();
        let old = parse("<cib epoch='5' dc-uuid='1'><configuration/></cib>");
        let new = parse(&format!(
            "<cib epoch='6' dc-uuid='1' {attributes}><configuration>{configuration}</configuration></cib>"
        ));
        let header = Header { root: parse("<cib epoch='5' num_updates='9' dc-uuid='2'/>"), generation: 0 };
        let patch = adapt(&rhapsody_cib::patch::diff(&old, &new).unwrap(), &header, is_version_2)?;
        Ok(patch.map(|(patch, _)| patch.to_xml()))
    }

    #[test]
    fn a_new_epoch_alone_is_not_sent() {
        assert_eq!(adapted("", "", true), Ok(None));
    }

    #[test]
    fn only_pacemaker_3_gets_num_updates() {
        let [two, three] = [true, false].map(|is_2| adapted("", "<tags/>", is_2).unwrap().unwrap());
        assert!(two.contains(r#"<source admin_epoch="0" epoch="5"/>"#) && !two.contains("modify"), "{two}");
        assert!(three.contains(r#"epoch="5" num_updates="9""#), "{three}");
    }

    #[test]
    fn a_change_of_the_root_keeps_the_current_dc() {
        let patch = adapted("validate-with='pacemaker-3.9'", "", true).unwrap().unwrap();
        assert!(
            patch.contains(r#"<cib epoch="5" num_updates="9" dc-uuid="2" validate-with="pacemaker-3.9"/>"#),
            "{patch}"
        );
    }

    #[test]
    fn newer_property_names_are_found() {
        let set = "<crm_config><cluster_property_set><nvpair name='fencing-enabled'/></cluster_property_set></crm_config>";
        let patch = adapted("", set, false).unwrap().unwrap();
        assert_eq!(renamed_properties(&patch), [("fencing-enabled".to_owned(), "stonith-enabled")]);
    }
}
