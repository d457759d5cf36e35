//! Turns one of our patches into a compare-and-swap for Pacemaker: a patchset that names the version which it applies
//! to, and leaves the attributes alone that Pacemaker maintains.

use super::cib_client::{Header, config_version};
use super::installation::MajorVersion;
use rhapsody_cib::Version;
use rhapsody_reports::core::ConfigVersion;
use rhapsody_xml::{Document, Element};

/// Attributes of `/cib` that an administrator sets. Pacemaker maintains the others.
const SETTABLE: [&str; 4] = ["admin_epoch", "validate-with", "remote-tls-port", "remote-clear-port"];

/// A patch that is ready to be sent.
pub struct Adapted {
    pub patch: Document,
    /// The version of the configuration after the patch.
    pub target: ConfigVersion,
}

/// Adapts a patch to the CIB that has this header. Returns `None` if the patch changes nothing; it must not be sent
/// then, because Pacemaker would still raise the epoch.
pub fn adapt(text: &str, header: &Header, pacemaker: MajorVersion) -> Result<Option<Adapted>, String> {
    if text.is_empty() {
        return Ok(None);
    }
    let original = Document::parse(text).map_err(|error| error.to_string())?;
    let mut patch = Document::new("diff");
    let root = patch.root();
    patch.set_attr(root, "format", "2");
    let source = header.version();
    let mut target = Version::new(source.admin_epoch, source.epoch + 1, 0);
    for change in original.children_named(original.root(), "change") {
        if !modifies_root(&original, change) {
            patch.copy_from(root, usize::MAX, &original, change);
        } else if let Some(new_header) = changed_header(&original, change, header) {
            target.admin_epoch = new_header.version().admin_epoch;
            append_root_change(&mut patch, &new_header.root);
        }
    }
    if patch.children(root).next().is_none() {
        return Ok(None);
    }
    insert_versions(&mut patch, source, target, pacemaker);
    Ok(Some(Adapted { patch, target: config_version(target) }))
}

fn modifies_root(patch: &Document, change: Element) -> bool {
    patch.attr(change, "operation") == Some("modify") && patch.attr(change, "path") == Some("/cib")
}

/// Applies the [`SETTABLE`] attributes of a change to the current header; `None` if the change has none. Pacemaker
/// replaces all attributes of a modified element, so those that it maintains must be the current ones.
fn changed_header(patch: &Document, change: Element, header: &Header) -> Option<Header> {
    let mut changed = None;
    for attribute in patch.children(patch.child(change, "change-list")?) {
        let Some(name) = patch.attr(attribute, "name").filter(|name| SETTABLE.contains(name)) else {
            continue;
        };
        let document = changed.get_or_insert_with(|| header.root.clone());
        match patch.attr(attribute, "value") {
            Some(value) => document.set_attr(document.root(), name, value),
            None => _ = document.remove_attr(document.root(), name),
        }
    }
    changed.map(|root| Header { root, generation: header.generation })
}

/// Appends a change that gives `/cib` the attributes of `new_root`.
fn append_root_change(patch: &mut Document, new_root: &Document) {
    let root = patch.root();
    let change = patch.append(root, "change");
    patch.set_attr(change, "operation", "modify");
    patch.set_attr(change, "path", "/cib");
    let result = patch.append(change, "change-result");
    patch.copy_from(result, 0, new_root, new_root.root());
}

fn insert_versions(patch: &mut Document, source: Version, target: Version, pacemaker: MajorVersion) {
    let root = patch.root();
    let versions = patch.insert(root, 0, "version");
    for (name, version) in [("source", source), ("target", target)] {
        let element = patch.append(versions, name);
        patch.set_attr(element, "admin_epoch", &version.admin_epoch.to_string());
        patch.set_attr(element, "epoch", &version.epoch.to_string());
        // Without `num_updates`, a concurrent status update causes no conflict. But Pacemaker 3.0.2 requires it.
        if pacemaker == MajorVersion::V3 {
            patch.set_attr(element, "num_updates", &version.num_updates.to_string());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Adapts the patch that adds these root attributes and this configuration. Since the patch was made, the status
    /// has been updated and the DC has changed.
    fn adapted(attributes: &str, configuration: &str, pacemaker: MajorVersion) -> Option<String> {
        let parse = |text: &str| Document::parse(text).unwrap();
        let old = parse("<cib epoch='5' dc-uuid='1'><configuration/></cib>");
        let new = parse(&format!(
            "<cib epoch='6' dc-uuid='1' {attributes}><configuration>{configuration}</configuration></cib>"
        ));
        let header = Header { root: parse("<cib epoch='5' num_updates='9' dc-uuid='2'/>"), generation: 0 };
        let patch = rhapsody_cib::patch::diff(&old, &new).unwrap();
        adapt(&patch, &header, pacemaker).unwrap().map(|adapted| adapted.patch.to_xml())
    }

    #[test]
    fn a_new_epoch_alone_is_not_sent() {
        assert_eq!(adapted("", "", MajorVersion::V2), None);
    }

    #[test]
    fn only_pacemaker_3_gets_num_updates() {
        let for_v2 = adapted("", "<tags/>", MajorVersion::V2).unwrap();
        assert!(for_v2.contains(r#"<source admin_epoch="0" epoch="5"/>"#), "{for_v2}");
        assert!(!for_v2.contains("modify"), "{for_v2}");
        let for_v3 = adapted("", "<tags/>", MajorVersion::V3).unwrap();
        assert!(for_v3.contains(r#"epoch="5" num_updates="9""#), "{for_v3}");
    }

    #[test]
    fn a_change_of_the_root_keeps_the_current_dc() {
        let patch = adapted("validate-with='pacemaker-3.9'", "", MajorVersion::V2).unwrap();
        let root = r#"<cib epoch="5" num_updates="9" dc-uuid="2" validate-with="pacemaker-3.9"/>"#;
        assert!(patch.contains(root), "{patch}");
    }
}
