//! Access control lists: which elements of a CIB a user may see and change, by Pacemaker's rules.
//!
//! Permissions mark the elements that they select. An element gets the mark of itself or of its nearest marked
//! ancestor. If one element has several marks, `deny` overrides `write`, and `write` overrides `read`. Without a mark
//! there is no access. ACLs apply only while the property `enable-acl` is on, and never to root and hacluster.

use crate::{Cib, boolean};
use rhapsody_xml::xpath::{Xpath, path_of};
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashMap;
use thiserror::Error;

/// The user, with groups, on whose behalf the CIB is accessed.
#[derive(Debug, Clone, Copy)]
pub struct Who<'a> {
    pub user: &'a str,
    pub groups: &'a [String],
}

/// A change that the ACLs forbid, with the XPath of the element.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("Permission denied: the ACLs do not let user '{user}' change {path}")]
pub struct Denied {
    pub user: String,
    pub path: String,
}

/// The variants are in ascending order of precedence.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Read,
    Write,
    Deny,
}

/// Attributes of the root element that the cluster writes itself. They do not count as a user's change.
pub(crate) const CLUSTER_MANAGED_ATTRIBUTES: &[&str] = &[
    "epoch",
    "num_updates",
    "cib-last-written",
    "update-origin",
    "update-client",
    "update-user",
    "have-quorum",
    "dc-uuid",
    "execution-date",
];

/// Whether ACLs apply to this user.
pub fn concern(cib: &Cib, user: &str) -> bool {
    !matches!(user, "" | "root" | "hacluster") && enabled(cib)
}

/// Whether `enable-acl` is on at any time. Access is also checked by code that has no clock, so a date rule never
/// disables ACLs.
pub fn enabled(cib: &Cib) -> bool {
    crate::ClusterOptions::possible_values(cib, "enable-acl").into_iter().any(boolean::is_true)
}

/// Returns the part of the CIB that a user may read, or `None` if there is none. Unreadable ancestors of readable
/// elements keep only their names and ids.
pub fn visible(cib: &Cib, who: Who) -> Option<Document> {
    visible_by(cib, cib, who)
}

/// As [`visible`], but with the ACLs of the CIB `acls`. This applies the current ACLs to an earlier CIB.
pub fn visible_by(acls: &Cib, cib: &Cib, who: Who) -> Option<Document> {
    let marks = Marks::new(cib, &permissions(acls, who));
    let mut doc = cib.document().clone();
    let root = doc.root();
    retain_visible(&mut doc, root, &marks.marked, None).then_some(doc)
}

/// Removes what the user may not read below `e`. Returns whether `e` itself stays.
fn retain_visible(
    doc: &mut Document,
    e: Element,
    marked: &FxHashMap<Element, Mark>,
    inherited: Option<Mark>,
) -> bool {
    let mark = marked.get(&e).copied().or(inherited);
    let children: Vec<Element> = doc.children(e).collect();
    let mut has_visible_child = false;
    for child in children {
        if retain_visible(doc, child, marked, mark) {
            has_visible_child = true;
        } else {
            doc.remove(child);
        }
    }
    if matches!(mark, Some(Mark::Read | Mark::Write)) {
        return true;
    }
    if has_visible_child {
        let hidden: Vec<String> =
            doc.attrs(e).map(|(name, _)| name.to_owned()).filter(|name| name != "id").collect();
        for name in hidden {
            doc.remove_attr(e, &name);
        }
        let comments: Vec<Element> = doc.nodes(e).filter(|node| !doc.is_element(*node)).collect();
        for comment in comments {
            doc.remove(comment);
        }
    }
    has_visible_child
}

/// Checks that a user may change `old` into `new`. The ACLs of `old` decide, so that a change cannot grant the
/// permissions that it needs.
pub fn check(old: &Cib, new: &Cib, who: Who) -> Result<(), Denied> {
    let permissions = permissions(old, who);
    let checker = ChangeChecker {
        old: Marks::new(old, &permissions),
        new: Marks::new(new, &permissions),
        user: who.user,
    };
    let root_attributes = |doc| -> Vec<(&str, &str)> {
        let all = attributes(doc, doc.root());
        all.into_iter().filter(|(name, _)| !CLUSTER_MANAGED_ATTRIBUTES.contains(name)).collect()
    };
    let mut changed = root_attributes(old.document()) != root_attributes(new.document());
    if changed {
        checker.may_write(&checker.new, new.root())?;
    }
    match (old.configuration(), new.configuration()) {
        (Some(before), Some(after)) => changed |= checker.compare(before, after)?,
        _ => checker.may_write(&checker.new, new.root())?,
    }
    // An empty change still creates a new version on all nodes, so it requires write access to the root.
    if changed { Ok(()) } else { checker.may_write(&checker.new, new.root()) }
}

/// Whether a user may change the section that a path names (`/cib/status`).
pub fn may_write(cib: &Cib, who: Who, path: &str) -> Result<(), Denied> {
    let marks = Marks::new(cib, &permissions(cib, who));
    let found = Xpath::parse(path).map(|path| path.select(cib)).unwrap_or_default();
    let allowed = !found.is_empty() && found.iter().all(|e| marks.at(*e) == Some(Mark::Write));
    if allowed { Ok(()) } else { Err(Denied { user: who.user.to_owned(), path: path.to_owned() }) }
}

/// Returns the mark and the XPath of each permission in the roles of the user and of the user's groups.
fn permissions(cib: &Cib, who: Who) -> Vec<(Mark, String)> {
    let Some(section) = cib.acls() else { return Vec::new() };
    let is_assigned = |e: &Element| {
        let name = cib.attr(*e, "name").or_else(|| cib.attr(*e, "id"));
        match cib.name(*e) {
            "acl_target" => name == Some(who.user),
            "acl_group" => who.groups.iter().any(|group| name == Some(group)),
            _ => false,
        }
    };
    let roles = cib.children(section).filter(is_assigned).flat_map(|e| cib.children_named(e, "role"));
    let ids: Vec<&str> = roles.filter_map(|role| cib.attr(role, "id")).collect();
    let mut found = Vec::new();
    for role in cib.children_named(section, "acl_role") {
        if !cib.attr(role, "id").is_some_and(|id| ids.contains(&id)) {
            continue;
        }
        for permission in cib.children_named(role, "acl_permission") {
            let mark = match cib.attr(permission, "kind") {
                Some("read") => Mark::Read,
                Some("write") => Mark::Write,
                _ => Mark::Deny,
            };
            let get = |name: &str| cib.attr(permission, name);
            let path = match (get("xpath"), get("reference"), get("object-type"), get("attribute")) {
                (Some(path), ..) => path.to_owned(),
                (_, Some(id), ..) => format!("//*[@id='{id}']"),
                (_, _, Some(name), Some(attribute)) => format!("//{name}[@{attribute}]"),
                (_, _, Some(name), None) => format!("//{name}"),
                _ => continue,
            };
            found.push((mark, path));
        }
    }
    found
}

/// The marks in one document.
struct Marks<'a> {
    doc: &'a Document,
    marked: FxHashMap<Element, Mark>,
}

impl<'a> Marks<'a> {
    fn new(doc: &'a Document, permissions: &[(Mark, String)]) -> Marks<'a> {
        let mut marked = FxHashMap::default();
        for (mark, path) in permissions {
            let found = match Xpath::parse(path) {
                Ok(path) => path.select(doc),
                // A denial with an unparsable path could mean any element, so it applies to all.
                Err(_) if *mark == Mark::Deny => doc.descendants(doc.root()).collect(),
                Err(_) => Vec::new(),
            };
            for e in found {
                let at = marked.entry(e).or_insert(*mark);
                *at = (*at).max(*mark);
            }
        }
        Marks { doc, marked }
    }

    /// The mark of the element, or of its nearest marked ancestor.
    fn at(&self, e: Element) -> Option<Mark> {
        let mut here = Some(e);
        while let Some(e) = here {
            if let Some(mark) = self.marked.get(&e) {
                return Some(*mark);
            }
            here = self.doc.parent(e);
        }
        None
    }
}

struct ChangeChecker<'a> {
    old: Marks<'a>,
    new: Marks<'a>,
    user: &'a str,
}

impl ChangeChecker<'_> {
    fn may_write(&self, marks: &Marks, e: Element) -> Result<(), Denied> {
        match marks.at(e) {
            Some(Mark::Write) => Ok(()),
            _ => Err(Denied { user: self.user.to_owned(), path: path_of(marks.doc, e) }),
        }
    }

    /// Returns whether the element or a descendant differs. Fails if the user may not make one of these changes.
    fn compare(&self, before: Element, after: Element) -> Result<bool, Denied> {
        let (old, new) = (self.old.doc, self.new.doc);
        let text = |doc: &Document, e| if doc.has_text(e) { doc.text(e) } else { String::new() };
        let mut element_changed =
            attributes(old, before) != attributes(new, after) || text(old, before) != text(new, after);
        let mut descendant_changed = false;
        let mut old_children: FxHashMap<Key, (usize, Element)> =
            keyed(old, before).enumerate().map(|(at, (key, e))| (key, (at, e))).collect();
        let mut last_position = 0;
        for (key, e) in keyed(new, after) {
            match old_children.remove(&key) {
                Some((at, old_child)) => {
                    // The order of children can be significant, so a reordering is a change of the parent.
                    element_changed |= at < last_position;
                    last_position = last_position.max(at);
                    descendant_changed |= self.compare(old_child, e)?;
                }
                None => {
                    self.may_create(e)?;
                    descendant_changed = true;
                }
            }
        }
        let mut removed: Vec<Element> = old_children.into_values().map(|(_, e)| e).collect();
        removed.sort();
        for e in removed {
            self.may_write(&self.old, e)?;
            descendant_changed = true;
        }
        if element_changed {
            self.may_write(&self.new, after)?;
        }
        Ok(element_changed || descendant_changed)
    }

    /// Checks the creation of an element. One that has children and no attribute but an id is only a container, and
    /// is allowed if the user may create its children.
    fn may_create(&self, e: Element) -> Result<(), Denied> {
        let doc = self.new.doc;
        let mut has_children = false;
        for child in doc.children(e) {
            self.may_create(child)?;
            has_children = true;
        }
        let has_only_id = doc.attrs(e).all(|(name, _)| name == "id");
        if has_children && has_only_id { Ok(()) } else { self.may_write(&self.new, e) }
    }
}

fn attributes(doc: &Document, e: Element) -> Vec<(&str, &str)> {
    let mut attributes: Vec<_> = doc.attrs(e).collect();
    attributes.sort_unstable();
    attributes
}

/// The element name, the id, and the number of the occurrence among siblings that share both.
type Key<'a> = (&'a str, &'a str, usize);

fn keyed<'a>(doc: &'a Document, parent: Element) -> impl Iterator<Item = (Key<'a>, Element)> {
    let mut seen: FxHashMap<(&str, &str), usize> = FxHashMap::default();
    doc.children(parent).map(move |e| {
        let (name, id) = (doc.name(e), doc.attr(e, "id").unwrap_or_default());
        let count = seen.entry((name, id)).or_default();
        *count += 1;
        ((name, id, *count), e)
    })
}

#[cfg(test)]
mod tests;
