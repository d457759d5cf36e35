//! A change of the configuration in a few words, for the journal.

use rhapsody_cib::{Document, Element};
use std::collections::BTreeSet;

/// So many changes are named.
const NAMED_MAX: usize = 5;
/// A longer patch changes too much for a line, and for the loop.
const PATCH_BYTES_MAX: usize = 64 << 10;

pub fn told(patch: &str) -> String {
    if patch.len() > PATCH_BYTES_MAX {
        return "many changes".to_owned();
    }
    let Ok(doc) = Document::parse(patch) else { return "nothing that is understood".to_owned() };
    let changes = || doc.children_named(doc.root(), "change");
    let made = changes().filter(|change| doc.attr(*change, "operation") == Some("create"));
    let made: BTreeSet<String> =
        made.flat_map(|change| doc.descendants(change)).map(|e| called(&doc, e)).collect();
    let all: Vec<String> = changes().filter_map(|change| one(&doc, change, &made)).collect();
    match all.len() {
        0 => "a new version".to_owned(),
        count if count > NAMED_MAX => {
            format!("{}, and {} more", all[..NAMED_MAX].join(", "), count - NAMED_MAX)
        }
        _ => all.join(", "),
    }
}

fn called(doc: &Document, e: Element) -> String {
    format!("{} {}", doc.name(e), doc.attr(e, "id").unwrap_or_default()).trim_end().to_owned()
}

/// `made`: all that the patch makes. What goes into a group is deleted, and made again in there.
fn one(doc: &Document, change: Element, made: &BTreeSet<String>) -> Option<String> {
    let path = doc.attr(change, "path")?;
    let last = path.rsplit('/').next().filter(|_| path != "/cib")?;
    let named = last.replace("[@id='", " ").replace("']", "");
    Some(match doc.attr(change, "operation")? {
        "create" => match doc.children(change).next()? {
            part if !doc.has_attr(part, "id") && named != last => {
                format!("{} of {named} made", doc.name(part))
            }
            new => format!("{} made", called(doc, new)),
        },
        "delete" if made.contains(&named) => format!("{named} moved"),
        "delete" => format!("{named} removed"),
        "move" => format!("{named} moved"),
        _ => format!("{} changed", attribute(doc, change, path).unwrap_or(named)),
    })
}

/// A changed pair by its name and its owner, because its id means little. The value may be a password.
fn attribute(doc: &Document, change: Element, path: &str) -> Option<String> {
    let pair = doc.children(doc.child(change, "change-result")?).find(|e| doc.name(*e) == "nvpair")?;
    let owner = path.rsplit('/').nth(2)?.replace("[@id='", " ").replace("']", "");
    Some(format!("{} of {owner}", doc.attr(pair, "name")?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patch_in_words() {
        let patch = r#"<diff format="2"><change operation="modify" path="/cib"/>
            <change operation="create" path="/cib/configuration/resources" position="0"><primitive id="d"/></change>
            <change operation="delete" path="/cib/configuration/constraints/rsc_location[@id='l']"/>
            <change operation="modify" path="/cib/configuration/crm_config"/></diff>"#;
        assert_eq!(told(patch), "primitive d made, rsc_location l removed, crm_config changed");
        assert_eq!(told("<diff/>"), "a new version");
        let many =
            patch.replace("</diff>", &("<change operation='delete' path='/cib/x'/>".repeat(9) + "</diff>"));
        assert!(told(&many).ends_with(", and 7 more"), "{}", told(&many));
    }

    #[test]
    fn a_changed_attribute_is_named_without_its_value() {
        let patch = r#"<diff><change operation="modify"
            path="/cib/nodes/node[@id='1']/instance_attributes[@id='nodes-1']/nvpair[@id='x']">
            <change-result><nvpair id="x" name="master-db" value="5"/></change-result></change></diff>"#;
        assert_eq!(told(patch), "master-db of node 1 changed");
    }

    #[test]
    fn what_is_grouped_is_not_removed_and_a_part_names_its_owner() {
        let patch = r#"<diff><change operation="delete" path="/cib/resources/primitive[@id='a']"/>
            <change operation="create" path="/cib/resources"><group id="g"><primitive id="a"/></group></change>
            <change operation="create" path="/cib/resources/primitive[@id='b']"><operations/></change></diff>"#;
        assert_eq!(told(patch), "primitive a moved, group g made, operations of primitive b made");
    }
}
