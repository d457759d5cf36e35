//! Applies a patch to a CIB. All paths are resolved before the first edit, so that a patch that does not fit changes
//! nothing.

use super::path::{find_comment, find_element};
use super::{PatchError, SHOWN_VALUE_CHARS_MAX, has_position};
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashSet;

pub(super) fn apply(patch: &Document, doc: &mut Document) -> Result<(), PatchError> {
    let mut changes = Changes::default();
    for change in patch.children_named(patch.root(), "change") {
        changes.resolve(patch, change, doc)?;
    }
    changes.drop_within_deleted(doc);
    // Park moved elements at the end of their parent, so that positions count only the nodes that stay.
    for placement in &changes.placements {
        if let Source::Moved(e) = placement.source {
            doc.move_before(e, placement.parent, None);
        }
    }
    for edit in changes.edits {
        match edit {
            Edit::Delete(e) => doc.remove(e),
            Edit::Modify { target, result } => replace_attributes(doc, target, patch, result),
        }
    }
    place_nodes(patch, doc, changes.placements);
    Ok(())
}

/// The changes of a patch, with their paths resolved to nodes of the CIB.
#[derive(Default)]
struct Changes {
    edits: Vec<Edit>,
    placements: Vec<Placement>,
    deleted: FxHashSet<Element>,
    moved: FxHashSet<Element>,
}

enum Edit {
    Delete(Element),
    /// Gives `target` the attributes of `result`, which is an element of the patch.
    Modify {
        target: Element,
        result: Element,
    },
}

/// A node that is created or moved, with its final position among the parent's elements and comments.
struct Placement {
    position: usize,
    parent: Element,
    source: Source,
}

enum Source {
    /// An element of the CIB to move.
    Moved(Element),
    /// A node of the patch to copy.
    Created(Element),
}

impl Changes {
    /// Adds one `<change>` of the patch, without editing the document.
    fn resolve(&mut self, patch: &Document, change: Element, doc: &Document) -> Result<(), PatchError> {
        let path = patch.attr(change, "path").ok_or_else(|| malformed("a change without a path"))?;
        let position = patch.attr(change, "position").map(str::parse::<usize>);
        let position = position.transpose().map_err(|_| malformed("a position that is no number"))?;
        match patch.attr(change, "operation").unwrap_or("") {
            "delete" => self.resolve_deletion(doc, path, position)?,
            "modify" => {
                let result = patch.child(change, "change-result").and_then(|e| patch.children(e).next());
                let result = result.ok_or_else(|| malformed("a modification without its result"))?;
                let target = self.require_element(doc, path)?;
                self.edits.push(Edit::Modify { target, result });
            }
            "create" => {
                let node = patch.nodes(change).next().ok_or_else(|| malformed("a creation of nothing"))?;
                let parent = self.require_element(doc, path)?;
                // Without a position, the node is appended.
                let position = position.unwrap_or(usize::MAX);
                self.placements.push(Placement { position, parent, source: Source::Created(node) });
            }
            "move" => {
                let e = self.require_element(doc, path)?;
                let parent = doc.parent(e).ok_or_else(|| malformed("the root element cannot be moved"))?;
                let position = position.ok_or_else(|| malformed("a move without a position"))?;
                // An element has one final position, so only its first move counts.
                if self.moved.insert(e) {
                    self.placements.push(Placement { position, parent, source: Source::Moved(e) });
                }
            }
            other => {
                let other: String = other.chars().take(SHOWN_VALUE_CHARS_MAX).collect();
                return Err(PatchError::Format(format!("the operation `{other}` is not known")));
            }
        }
        Ok(())
    }

    fn resolve_deletion(
        &mut self,
        doc: &Document,
        path: &str,
        position: Option<usize>,
    ) -> Result<(), PatchError> {
        let target = match (path.strip_suffix("/comment"), position) {
            (Some(parent_path), Some(position)) => find_comment(doc, parent_path, position, &self.deleted),
            _ => find_element(doc, path, &self.deleted),
        };
        // Deleting a missing node is not an error.
        let Some(target) = target else { return Ok(()) };
        if target == doc.root() {
            return Err(malformed("the root element cannot be deleted"));
        }
        self.deleted.insert(target);
        self.edits.push(Edit::Delete(target));
        Ok(())
    }

    fn require_element(&self, doc: &Document, path: &str) -> Result<Element, PatchError> {
        find_element(doc, path, &self.deleted).ok_or_else(|| PatchError::NoMatch(path.to_owned()))
    }

    /// Drops the changes within subtrees that the patch deletes.
    fn drop_within_deleted(&mut self, doc: &Document) {
        let deleted = &self.deleted;
        if deleted.is_empty() {
            return;
        }
        let is_within_deleted =
            |e: Element| std::iter::successors(Some(e), |e| doc.parent(*e)).any(|e| deleted.contains(&e));
        self.edits.retain(|edit| match *edit {
            Edit::Delete(e) => !doc.parent(e).is_some_and(is_within_deleted),
            Edit::Modify { target, .. } => !is_within_deleted(target),
        });
        self.placements.retain(|placement| match placement.source {
            Source::Moved(e) => !is_within_deleted(e),
            Source::Created(_) => !is_within_deleted(placement.parent),
        });
    }
}

fn malformed(reason: &str) -> PatchError {
    PatchError::Format(reason.to_owned())
}

/// Puts the created and moved nodes at their final positions.
fn place_nodes(patch: &Document, doc: &mut Document, mut placements: Vec<Placement>) {
    // In this order, all preceding siblings are final when a position is filled, and one cursor can walk each
    // parent's children once.
    placements.sort_by_key(|placement| (placement.parent, placement.position));
    let mut previous: Option<Cursor> = None;
    for Placement { position, parent, source } in placements {
        let mut cursor = match previous {
            Some(cursor) if cursor.parent == parent => cursor,
            _ => Cursor { parent, position: 0, next: doc.nodes(parent).next() },
        };
        cursor.advance_to(doc, position);
        match source {
            // The element is in its place already.
            Source::Moved(e) if cursor.next == Some(e) => cursor.next = doc.next_node(e),
            Source::Moved(e) => doc.move_before(e, parent, cursor.next),
            Source::Created(node) => _ = doc.copy_before(parent, cursor.next, patch, node),
        }
        cursor.position += 1;
        previous = Some(cursor);
    }
}

/// A point of insertion among the children of `parent`.
#[derive(Clone, Copy)]
struct Cursor {
    parent: Element,
    position: usize,
    /// The node behind the cursor; `None` at the end.
    next: Option<Element>,
}

impl Cursor {
    fn advance_to(&mut self, doc: &Document, position: usize) {
        while self.position < position
            && let Some(node) = self.next
        {
            self.position += usize::from(has_position(doc, node));
            self.next = doc.next_node(node);
        }
    }
}

/// Makes the attributes of `target` those of `result`, in that order.
fn replace_attributes(doc: &mut Document, target: Element, patch: &Document, result: Element) {
    remove_attributes(doc, target, |name| !patch.has_attr(result, name));
    for (name, value) in patch.attrs(result) {
        doc.set_attr(target, name, value);
    }
    // The order affects digests, so if it differs, all attributes are written again.
    if !doc.attrs(target).eq(patch.attrs(result)) {
        remove_attributes(doc, target, |_| true);
        for (name, value) in patch.attrs(result) {
            doc.set_attr(target, name, value);
        }
    }
}

fn remove_attributes(doc: &mut Document, e: Element, should_remove: impl Fn(&str) -> bool) {
    let names = doc.attrs(e).map(|(name, _)| name);
    let names: Vec<String> = names.filter(|name| should_remove(name)).map(str::to_owned).collect();
    for name in names {
        doc.remove_attr(e, &name);
    }
}
