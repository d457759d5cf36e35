//! Looks up and validates ids, and generates new ones as pcs does.

use rhapsody_xml::{Document, Element};
use std::collections::HashSet;

/// Elements whose `id` is a reference to another element or, for an ACL user, the name of an account.
const REFERENCES: &[&str] = &["role", "resource_ref", "obj_ref", "acl_target"];

fn is_reference(doc: &Document, element: Element) -> bool {
    match doc.name(element) {
        // An ACL role is defined directly below <acls>, and referred to anywhere else.
        "role" => doc.parent(element).is_some_and(|parent| doc.name(parent) != "acls"),
        name => REFERENCES.contains(&name),
    }
}

/// All elements that define an id. The status is excluded, because it may still list deleted resources.
fn defined(doc: &Document) -> impl Iterator<Item = (&str, Element)> {
    let configuration = doc.child(doc.root(), "configuration").unwrap_or(doc.root());
    doc.descendants(configuration)
        .filter(|element| !is_reference(doc, *element))
        .filter_map(|element| Some((doc.attr(element, "id")?, element)))
}

/// The element of the configuration with this id. A remote node's `node` element shares the id of its resource; the
/// resource is returned.
pub fn find(doc: &Document, id: &str) -> Option<Element> {
    let configuration = doc.child(doc.root(), "configuration").unwrap_or(doc.root());
    let mut named = doc.with_attr(configuration, "id", id, |element| !is_reference(doc, element));
    let first = named.next()?;
    if doc.name(first) == "node" { named.next().or(Some(first)) } else { Some(first) }
}

/// All ids of the configuration.
pub fn taken(doc: &Document) -> HashSet<String> {
    defined(doc).map(|(id, _)| id.to_owned()).collect()
}

/// Returns `base` if it is unused, otherwise the first unused one of `base-1`, `base-2`, ...
pub fn free(doc: &Document, base: &str) -> String {
    if find(doc, base).is_none() {
        return base.to_owned();
    }
    if !doc.is_indexed() {
        return free_among(&taken(doc), base);
    }
    (1..).map(|n| format!("{base}-{n}")).find(|id| find(doc, id).is_none()).unwrap_or_else(|| base.to_owned())
}

/// As [`free`], but avoids the ids in `taken` instead of those of a document.
pub fn free_among(taken: &HashSet<String>, base: &str) -> String {
    if !taken.contains(base) {
        return base.to_owned();
    }
    (1..).map(|n| format!("{base}-{n}")).find(|id| !taken.contains(id)).unwrap_or_else(|| base.to_owned())
}

fn may_begin(c: char) -> bool {
    c == '_' || c.is_alphabetic()
}

fn may_follow(c: char) -> bool {
    may_begin(c) || c == '-' || c == '.' || c.is_numeric()
}

/// Turns a text into an id. Invalid leading characters are dropped, and later ones become `replacement`.
pub fn sanitized(text: &str, replacement: &str) -> String {
    let mut id = String::new();
    for c in text.chars() {
        let allowed = if id.is_empty() { may_begin(c) } else { may_follow(c) };
        if allowed {
            id.push(c);
        } else if !id.is_empty() {
            id.push_str(replacement);
        }
    }
    id
}

/// Drops the characters that are invalid within an id. The result may begin with a digit.
pub fn sanitized_part(text: &str) -> String {
    text.chars().filter(|c| may_follow(*c)).collect()
}

/// The id of a temporary constraint, which exists only while a command on `node` runs. `usual` is the id that a
/// permanent one would have.
pub fn for_now(usual: &str, epoch: u64, node: &str) -> String {
    format!("{usual}-for-now-{epoch}-by-{}", sanitized_part(node))
}

/// If `id` was made by [`for_now`], returns its node name in [sanitized](sanitized_part) form.
pub fn for_now_by(id: &str) -> Option<&str> {
    let (epoch, node) = id.rsplit_once("-for-now-")?.1.split_once("-by-")?;
    epoch.parse::<u64>().is_ok().then_some(node)
}

/// The first character that makes `text` an invalid id, and whether it is at the start of the text.
pub fn invalid_character(text: &str) -> Option<(char, bool)> {
    let allowed = |(at, c): &(usize, char)| if *at == 0 { may_begin(*c) } else { may_follow(*c) };
    text.chars().enumerate().find(|c| !allowed(c)).map(|(at, c)| (c, at == 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_temporary_constraint_id_names_its_node() {
        let id = for_now("cli-ban-a-on-n1", 7, "stand-by-2");
        assert_eq!(for_now_by(&id), Some("stand-by-2"));
        assert_eq!(for_now_by("away-for-now-asked-by-n1"), None);
    }

    #[test]
    fn references_and_status_define_no_ids() {
        let doc = Document::parse(
            "<cib><configuration><nodes><node id='n'/><node id='t'/></nodes><acls><acl_target id='u'><role id='r'/></acl_target></acls>\
             <tags><tag id='t'><obj_ref id='x'/></tag></tags></configuration>\
             <status><lrm_resource id='x'/></status></cib>",
        )
        .unwrap();
        assert!(find(&doc, "x").is_none() && find(&doc, "r").is_none() && find(&doc, "t").is_some());
        assert!(find(&doc, "u").is_none() && find(&doc, "n").is_some());
        assert_eq!(find(&doc, "t").map(|tag| doc.name(tag)), Some("tag"));
        assert_eq!(free(&doc, "t"), "t-1");
        assert_eq!(free(&doc, "x"), "x");
    }

    #[test]
    fn ids_are_cleaned() {
        assert_eq!(sanitized("1a b#c", ""), "abc");
        assert_eq!(sanitized("a:b", "-"), "a-b");
        assert_eq!(invalid_character("a/b"), Some(('/', false)));
        assert_eq!(invalid_character("1b"), Some(('1', true)));
        assert_eq!(invalid_character("_b.c-1"), None);
    }
}
