//! Creates and applies patches as Pacemaker's tools do. This adds their treatment of versions, digests and the order
//! of attributes to [`rhapsody_cib::patch`].

pub mod text;

use super::attributes::VERSION_ATTRIBUTES;
use super::xml::add;
use rhapsody_cib::{Cib, Document, Element, digest, patch, xpath};
use std::cmp::Ordering;

/// Whether an attribute that has only moved within its element counts as changed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AttributeOrder {
    Significant,
    Ignored,
}

/// Applies a patch. If the patch has a digest, the result must match it. After an error, `cib` may have been modified
/// and should be discarded.
pub fn apply(cib: &mut Cib, patch_text: &str) -> Result<(), String> {
    let patchset = Document::parse(patch_text).map_err(|error| error.to_string())?;
    let version = cib.version();
    patch::apply(cib, patch_text).map_err(|error| error.to_string())?;
    // The version changes only if one of the patch's changes sets it.
    if !patchset.children_named(patchset.root(), "change").any(|change| sets_version(&patchset, change)) {
        cib.set_version(version);
    }
    match patchset.attr(patchset.root(), "digest") {
        Some(digest) if digest != digest::cib_digest(cib) => Err("the result has another digest".to_owned()),
        _ => Ok(()),
    }
}

fn sets_version(patchset: &Document, change: Element) -> bool {
    let has_version = |e: Element| VERSION_ATTRIBUTES.iter().any(|name| patchset.attr(e, name).is_some());
    patchset.attr(change, "path") == Some("/cib") && patchset.descendants(change).any(has_version)
}

/// Returns the patch from `old` to `new`, or `None` if nothing differs.
pub fn difference(old: &Document, new: &Document, order: AttributeOrder) -> Option<Document> {
    let mut patchset = Document::parse(&patch::diff(old, new)?).ok()?;
    for change in patchset.children_named(patchset.root(), "change").collect::<Vec<_>>() {
        if patchset.attr(change, "operation") == Some("modify") {
            rebuild_modification(&mut patchset, change, old, order);
        }
    }
    let has_changes = patchset.child(patchset.root(), "change").is_some();
    has_changes.then_some(patchset)
}

/// Rebuilds the `change-list` of a `modify` change, and removes the change if no attribute is left in it. If the
/// modified element cannot be found in `old` or in the change, the list of [`patch::diff`] stays, which is also valid.
fn rebuild_modification(patchset: &mut Document, change: Element, old: &Document, order: AttributeOrder) {
    let path = patchset.attr(change, "path").unwrap_or_default();
    let before = xpath::select(old, path).ok().and_then(|selected| selected.first().copied());
    let after = patchset.child(change, "change-result").and_then(|result| patchset.children(result).next());
    let list = patchset.child(change, "change-list");
    let (Some(before), Some(after), Some(list)) = (before, after, list) else { return };

    let (before, after) = (attributes(old, before), attributes(patchset, after));
    let AttributeChanges { set, unset } = changed_attributes(&before, &after, order);
    if set.is_empty() && unset.is_empty() {
        patchset.remove(change);
        return;
    }
    patchset.clear(list);
    for Attribute { name, value } in set {
        add(patchset, list, "change-attr", &[("name", name), ("operation", "set"), ("value", value)]);
    }
    for name in unset {
        add(patchset, list, "change-attr", &[("name", name), ("operation", "unset")]);
    }
}

#[derive(PartialEq, Eq)]
struct Attribute {
    name: String,
    value: String,
}

fn attributes(doc: &Document, element: Element) -> Vec<Attribute> {
    doc.attrs(element)
        .map(|(name, value)| Attribute { name: name.to_owned(), value: value.to_owned() })
        .collect()
}

struct AttributeChanges<'a> {
    /// The attributes that are new, have a new value, or have moved, in their new order.
    set: Vec<&'a Attribute>,
    /// The names of the removed attributes.
    unset: Vec<&'a str>,
}

/// Compares the attributes of an element before and after a change.
fn changed_attributes<'a>(
    before: &'a [Attribute],
    after: &'a [Attribute],
    order: AttributeOrder,
) -> AttributeChanges<'a> {
    let moved = match order {
        AttributeOrder::Significant => moved_attributes(before, after),
        AttributeOrder::Ignored => Vec::new(),
    };
    let set = after.iter().filter(|new| !before.contains(new) || moved.contains(new)).collect();
    let removed = before.iter().filter(|old| after.iter().all(|new| new.name != old.name));
    AttributeChanges { set, unset: removed.map(|old| old.name.as_str()).collect() }
}

/// Returns the attributes that have kept their value but changed their position.
///
/// Comparing plain indices would report every attribute behind an inserted or removed one. Instead, each attribute
/// that is found to have moved is no longer counted in the list in which it stands further back. That brings the two
/// lists closer into line for the attributes that follow. For example, from `a b c` to `a x b c`, `b` has moved from 1
/// to 2. Without it in the second list, `c` is at 2 in both, and is not reported.
fn moved_attributes<'a>(before: &'a [Attribute], after: &[Attribute]) -> Vec<&'a Attribute> {
    let mut moved = Vec::new();
    let mut counts_in_before = vec![true; before.len()];
    let mut counts_in_after = vec![true; after.len()];
    for (old_index, attribute) in before.iter().enumerate() {
        let Some(new_index) = after.iter().position(|new| new == attribute) else { continue };
        let old_position = counted_position(&counts_in_before, old_index);
        let new_position = counted_position(&counts_in_after, new_index);
        match old_position.cmp(&new_position) {
            Ordering::Equal => continue,
            Ordering::Greater => counts_in_before[old_index] = false,
            Ordering::Less => counts_in_after[new_index] = false,
        }
        moved.push(attribute);
    }
    moved
}

/// Returns the number of attributes before `index` that are still counted.
fn counted_position(is_counted: &[bool], index: usize) -> usize {
    is_counted[..index].iter().filter(|is_counted| **is_counted).count()
}

#[cfg(test)]
mod tests {
    use super::AttributeOrder::{Ignored, Significant};
    use super::*;

    fn parse(text: &str) -> Vec<Attribute> {
        let pairs = text.split_whitespace().filter_map(|word| word.split_once('='));
        pairs.map(|(name, value)| Attribute { name: name.to_owned(), value: value.to_owned() }).collect()
    }

    /// Returns `+NAME` for each attribute that is set, and `-NAME` for each that is removed.
    fn summary(before: &str, after: &str, order: AttributeOrder) -> String {
        let (before, after) = (parse(before), parse(after));
        let AttributeChanges { set, unset } = changed_attributes(&before, &after, order);
        let set = set.iter().map(|attribute| format!("+{}", attribute.name));
        set.chain(unset.iter().map(|name| format!("-{name}"))).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn swapped_attributes_are_changes_only_if_order_is_significant() {
        let (old, new) = ("id=a name=n value=v", "id=a value=v name=n");
        assert_eq!(summary(old, new, Significant), "+value +name");
        assert_eq!(summary(old, new, Ignored), "");
    }

    #[test]
    fn an_inserted_attribute_moves_the_next_one() {
        let (old, new) = ("class=c id=a provider=p type=t", "class=c id=a description=y provider=p type=t");
        assert_eq!(summary(old, new, Significant), "+description +provider");
        assert_eq!(summary(old, new, Ignored), "+description");
    }

    #[test]
    fn a_removed_attribute_moves_the_next_one() {
        let (old, new) = ("id=a interval=5 timeout=1 name=n", "id=a interval=5 name=n");
        assert_eq!(summary(old, new, Significant), "+name -timeout");
    }
}
