//! Summarises a patch of the configuration in one line, for the journal.

use rhapsody_cib::{Document, Element};
use std::collections::BTreeSet;

/// The number of changes that are named. The rest is only counted.
const NAMED_MAX: usize = 5;
/// A longer patch does not fit in a line, and parsing it would delay the event loop.
const PATCH_BYTES_MAX: usize = 64 << 10;

/// Describes an XML patchset, such as `primitive d made, rsc_location l removed`.
pub fn summarize(patch: &str) -> String {
    if patch.len() > PATCH_BYTES_MAX {
        return "many changes".to_owned();
    }
    let Ok(doc) = Document::parse(patch) else { return "nothing that is understood".to_owned() };
    let changes = || doc.children_named(doc.root(), "change");
    let creations = changes().filter(|change| doc.attr(*change, "operation") == Some("create"));
    let created: BTreeSet<String> =
        creations.flat_map(|change| doc.descendants(change)).map(|element| label(&doc, element)).collect();
    let descriptions: Vec<String> =
        changes().filter_map(|change| describe_change(&doc, change, &created)).collect();
    match descriptions.len() {
        0 => "a new version".to_owned(),
        count if count > NAMED_MAX => {
            format!("{}, and {} more", descriptions[..NAMED_MAX].join(", "), count - NAMED_MAX)
        }
        _ => descriptions.join(", "),
    }
}

/// Names an element by its tag and id: `primitive d`.
fn label(doc: &Document, element: Element) -> String {
    format!("{} {}", doc.name(element), doc.attr(element, "id").unwrap_or_default()).trim_end().to_owned()
}

/// Turns a segment of a path into the same form as [`label`]: `primitive[@id='d']` becomes `primitive d`.
fn segment_label(segment: &str) -> String {
    segment.replace("[@id='", " ").replace("']", "")
}

/// Describes one change. `created` has all elements that the patch creates: a resource that moves into a group is
/// deleted and created again.
fn describe_change(doc: &Document, change: Element, created: &BTreeSet<String>) -> Option<String> {
    let path = doc.attr(change, "path")?;
    // Every patch changes the version in the root element.
    if path == "/cib" {
        return None;
    }
    let last_segment = path.rsplit('/').next()?;
    let target = segment_label(last_segment);
    let target_has_id = target != last_segment;
    Some(match doc.attr(change, "operation")? {
        // The target of a creation is the parent. It identifies a child that has no id of its own.
        "create" => match doc.children(change).next()? {
            child if !doc.has_attr(child, "id") && target_has_id => {
                format!("{} of {target} made", doc.name(child))
            }
            child => format!("{} made", label(doc, child)),
        },
        "delete" if created.contains(&target) => format!("{target} moved"),
        "delete" => format!("{target} removed"),
        "move" => format!("{target} moved"),
        _ => format!("{} changed", describe_nvpair(doc, change, path).unwrap_or(target)),
    })
}

/// Names a changed nvpair by its name and owner, because its id means little. The value is omitted, as it may be a
/// password.
fn describe_nvpair(doc: &Document, change: Element, path: &str) -> Option<String> {
    let pair =
        doc.children(doc.child(change, "change-result")?).find(|element| doc.name(*element) == "nvpair")?;
    // The path ends with the owner, the set of attributes, and the nvpair.
    let owner = segment_label(path.rsplit('/').nth(2)?);
    Some(format!("{} of {owner}", doc.attr(pair, "name")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_is_summarized() {
        let patch = r#"<diff format="2"><change operation="modify" path="/cib"/>
            <change operation="create" path="/cib/configuration/resources" position="0">
                <primitive id="d"/></change>
            <change operation="delete" path="/cib/configuration/constraints/rsc_location[@id='l']"/>
            <change operation="modify" path="/cib/configuration/crm_config"/></diff>"#;
        assert_eq!(summarize(patch), "primitive d made, rsc_location l removed, crm_config changed");
    }

    #[test]
    fn a_patch_without_changes_is_a_new_version() {
        assert_eq!(summarize("<diff/>"), "a new version");
    }

    #[test]
    fn further_changes_are_only_counted() {
        let changes = "<change operation='delete' path='/cib/x'/>".repeat(NAMED_MAX + 7);
        let summary = summarize(&format!("<diff>{changes}</diff>"));
        assert!(summary.ends_with(", and 7 more"), "{summary}");
    }

    #[test]
    fn a_changed_attribute_is_named_without_its_value() {
        let patch = r#"<diff><change operation="modify"
            path="/cib/nodes/node[@id='1']/instance_attributes[@id='nodes-1']/nvpair[@id='x']">
            <change-result><nvpair id="x" name="master-db" value="5"/></change-result></change></diff>"#;
        assert_eq!(summarize(patch), "master-db of node 1 changed");
    }

    #[test]
    fn a_grouped_resource_counts_as_moved_and_a_child_names_its_owner() {
        let patch = r#"<diff><change operation="delete" path="/cib/resources/primitive[@id='a']"/>
            <change operation="create" path="/cib/resources">
                <group id="g"><primitive id="a"/></group></change>
            <change operation="create" path="/cib/resources/primitive[@id='b']">
                <operations/></change></diff>"#;
        assert_eq!(summarize(patch), "primitive a moved, group g made, operations of primitive b made");
    }
}
