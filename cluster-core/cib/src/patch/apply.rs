//! Applies a patch to a CIB. All paths are resolved before the first edit, so that a patch that does not fit changes
//! nothing.

use super::{PatchError, SHOWN_VALUE_CHARS_MAX};
use rhapsody_xml::{Document, Element, xpath};
use rustc_hash::FxHashSet;

enum Edit {
    Delete(Element),
    /// The element to modify, and the element of the patch that has its new attributes.
    Modify(Element, Element),
}

/// A node that is created or moved, with its final position among the parent's elements and comments.
struct Placement {
    position: usize,
    parent: Element,
    /// An element of the CIB to move, or a node of the patch to copy.
    source: Source,
}

enum Source {
    Moved(Element),
    Created(Element),
}

pub(super) fn apply(patch: &Document, doc: &mut Document) -> Result<(), PatchError> {
    let (edits, mut placements) = resolve_changes(patch, doc)?;
    // Park moved elements at the end of their parent, so that positions count only the nodes that stay.
    for placement in &placements {
        if let Source::Moved(e) = placement.source {
            doc.move_before(e, placement.parent, None);
        }
    }
    for edit in edits {
        match edit {
            Edit::Delete(e) => doc.remove(e),
            Edit::Modify(e, result) => set_attrs(doc, e, patch, result),
        }
    }
    // Sort by parent, then by position, so that all preceding siblings are final when a position is filled.
    placements.sort_by_key(|p| (p.parent, p.position));
    // The parent, position and next node after the previous placement, so that each parent's children are walked once.
    let mut cursor: Option<(Element, usize, Option<Element>)> = None;
    for placement in placements {
        let Placement { position, parent, source } = placement;
        let (mut index, mut at) = match cursor {
            Some((p, index, at)) if p == parent => (index, at),
            _ => (0, doc.nodes(parent).next()),
        };
        while index < position
            && let Some(here) = at
        {
            index += usize::from(has_position(doc, here));
            at = doc.next_node(here);
        }
        match source {
            Source::Moved(e) => {
                if at == Some(e) {
                    at = doc.next_node(e);
                } else {
                    doc.move_before(e, parent, at);
                }
            }
            Source::Created(e) => {
                doc.copy_before(parent, at, patch, e);
            }
        }
        cursor = Some((parent, index + 1, at));
    }
    Ok(())
}

/// Whether a node counts in positions. Only elements and comments do.
fn has_position(doc: &Document, e: Element) -> bool {
    doc.is_element(e) || doc.comment(e).is_some()
}

/// Finds the target of each change, without editing the document.
fn resolve_changes(patch: &Document, doc: &Document) -> Result<(Vec<Edit>, Vec<Placement>), PatchError> {
    let format_error = |text: &str| PatchError::Format(text.to_owned());
    let mut edits = Vec::new();
    let mut placements = Vec::new();
    let mut deleted: FxHashSet<Element> = FxHashSet::default();
    let mut moved: FxHashSet<Element> = FxHashSet::default();
    for change in patch.children_named(patch.root(), "change") {
        let path = patch.attr(change, "path").ok_or_else(|| format_error("a change without a path"))?;
        let position = patch.attr(change, "position").map(str::parse::<usize>);
        let position = position.transpose().map_err(|_| format_error("a position that is no number"))?;
        let operation = patch.attr(change, "operation").unwrap_or("");
        let found = find_by_path(doc, path, position.filter(|_| operation == "delete"), &deleted);
        let missing = || PatchError::NoMatch(path.to_owned());
        match operation {
            "delete" => {
                // Deleting a missing element is not an error.
                if let Some(e) = found {
                    if e == doc.root() {
                        return Err(format_error("the root element cannot be deleted"));
                    }
                    deleted.insert(e);
                    edits.push(Edit::Delete(e));
                }
            }
            "modify" => {
                let result = patch.child(change, "change-result").and_then(|r| patch.children(r).next());
                let result = result.ok_or_else(|| format_error("a modification without its result"))?;
                edits.push(Edit::Modify(found.ok_or_else(missing)?, result));
            }
            "create" => {
                let source =
                    patch.nodes(change).next().ok_or_else(|| format_error("a creation of nothing"))?;
                let parent = found.ok_or_else(missing)?;
                let position = position.unwrap_or(usize::MAX);
                placements.push(Placement { position, parent, source: Source::Created(source) });
            }
            "move" => {
                let e = found.ok_or_else(missing)?;
                let parent = doc.parent(e).ok_or_else(|| format_error("the root element cannot be moved"))?;
                let position = position.ok_or_else(|| format_error("a move without a position"))?;
                if moved.insert(e) {
                    placements.push(Placement { position, parent, source: Source::Moved(e) });
                }
            }
            other => {
                let other: String = other.chars().take(SHOWN_VALUE_CHARS_MAX).collect();
                return Err(PatchError::Format(format!("the operation `{other}` is not known")));
            }
        }
    }
    // Drop the edits within a deleted subtree.
    let is_deleted = |e: Element| {
        let mut at = Some(e);
        while let Some(x) = at {
            if deleted.contains(&x) {
                return true;
            }
            at = doc.parent(x);
        }
        false
    };
    if !deleted.is_empty() {
        let is_below_deleted = |e: Element| doc.parent(e).is_some_and(is_deleted);
        edits.retain(|edit| match edit {
            Edit::Delete(e) => !is_below_deleted(*e),
            Edit::Modify(e, _) => !is_deleted(*e),
        });
        placements.retain(|p| match p.source {
            Source::Moved(e) => !is_deleted(e),
            Source::Created(_) => !is_deleted(p.parent),
        });
    }
    Ok((edits, placements))
}

/// The first element at the path that is not deleted; with a position, the comment there.
fn find_by_path(
    doc: &Document,
    path: &str,
    comment: Option<usize>,
    deleted: &FxHashSet<Element>,
) -> Option<Element> {
    if let (Some(parent), Some(position)) = (path.strip_suffix("/comment"), comment) {
        let parent = find_by_path(doc, parent, None, deleted)?;
        let mut remaining = doc.nodes(parent).filter(|n| has_position(doc, *n) && !deleted.contains(n));
        return remaining.nth(position).filter(|n| doc.comment(*n).is_some());
    }
    match simple_steps(path) {
        Some(steps) => {
            let (first, rest) = steps.split_first()?;
            let matches_step = |e: Element, (name, id): &(&str, Option<&str>)| {
                doc.name(e) == *name
                    && id.is_none_or(|id| doc.attr(e, "id") == Some(id))
                    && !deleted.contains(&e)
            };
            let mut at = Some(doc.root()).filter(|r| matches_step(*r, first))?;
            for step in rest {
                at = doc.children(at).find(|c| matches_step(*c, step))?;
            }
            Some(at)
        }
        None => {
            // Patches are applied on a node's event loop, so only cheap paths that strictly descend are allowed.
            let found = xpath::Xpath::parse(path).ok().filter(xpath::Xpath::only_descends)?.select(doc);
            found.into_iter().find(|e| !deleted.contains(e))
        }
    }
}

/// Parses a path of the form `/cib/a[@id='x']/b`, the only form that `diff` writes. Other paths are left to the XPath
/// engine.
fn simple_steps(path: &str) -> Option<Vec<(&str, Option<&str>)>> {
    let mut steps = Vec::new();
    let mut rest = path;
    while !rest.is_empty() {
        rest = rest.strip_prefix('/')?;
        let end = rest.find(['/', '[']).unwrap_or(rest.len());
        let name = &rest[..end];
        if name.is_empty() || name.contains(['*', '@', '(', ' ', '|']) {
            return None;
        }
        rest = &rest[end..];
        let mut id = None;
        if let Some(predicate) = rest.strip_prefix("[@id='") {
            let end = predicate.find("']")?;
            id = Some(&predicate[..end]);
            rest = &predicate[end + 2..];
        } else if rest.starts_with('[') {
            return None;
        }
        steps.push((name, id));
    }
    (!steps.is_empty()).then_some(steps)
}

/// Makes the attributes of `e` those of `result`, in that order.
fn set_attrs(doc: &mut Document, e: Element, patch: &Document, result: Element) {
    let removed: Vec<String> =
        doc.attrs(e).filter(|(n, _)| !patch.has_attr(result, n)).map(|(n, _)| n.to_owned()).collect();
    for name in removed {
        doc.remove_attr(e, &name);
    }
    for (name, value) in patch.attrs(result) {
        doc.set_attr(e, name, value);
    }
    // The order differs, and it affects digests, so write all attributes again.
    if !doc.attrs(e).eq(patch.attrs(result)) {
        let all: Vec<String> = doc.attrs(e).map(|(n, _)| n.to_owned()).collect();
        for name in all {
            doc.remove_attr(e, &name);
        }
        for (name, value) in patch.attrs(result) {
            doc.set_attr(e, name, value);
        }
    }
}
