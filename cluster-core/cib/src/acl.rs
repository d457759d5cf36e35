//! Access control lists: which elements of a CIB a user may see and change, as Pacemaker judges it.
//!
//! Permissions mark the elements that they name. An element follows the nearest mark at itself or
//! above it; of several marks at one element `deny` counts before `write`, and `write` before
//! `read`. Without any mark there is no access. All of this holds only while the property
//! `enable-acl` is on, and never for root and hacluster.

use crate::{Cib, boolean};
use rhapsody_xml::xpath::{Xpath, path_of};
use rhapsody_xml::{Document, Element};
use rustc_hash::FxHashMap;
use thiserror::Error;

/// For whom something is done.
#[derive(Debug, Clone, Copy)]
pub struct Who<'a> {
    pub user: &'a str,
    pub groups: &'a [String],
}

#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("Permission denied: the ACLs do not let user '{user}' change {path}")]
pub struct Denied {
    pub user: String,
    pub path: String,
}

/// In the order in which they count.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Read,
    Write,
    Deny,
}

/// What the cluster itself writes at the root; it is no change of anybody's.
pub(crate) const KEPT_BY_THE_CLUSTER: &[&str] = &[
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

/// Whether ACLs decide what this user may do.
pub fn concern(cib: &Cib, user: &str) -> bool {
    !matches!(user, "" | "root" | "hacluster") && enabled(cib)
}

/// Whether `enable-acl` is on at any time. Access is also checked where there is no clock, so a rule never opens it.
pub fn enabled(cib: &Cib) -> bool {
    crate::ClusterOptions::possible_values(cib, "enable-acl").into_iter().any(boolean::is_true)
}

/// What a user sees; `None` when that is nothing. Of elements that only lead to visible ones there
/// are names and ids.
pub fn visible(cib: &Cib, who: Who) -> Option<Document> {
    visible_by(cib, cib, who)
}

/// What a user sees of a CIB by the ACLs of another one: of today, where it is an earlier one.
pub fn visible_by(acls: &Cib, cib: &Cib, who: Who) -> Option<Document> {
    let marks = Marks::of(cib, &permissions(acls, who));
    let mut doc = cib.document().clone();
    let root = doc.root();
    keep(&mut doc, root, &marks.marked, None).then_some(doc)
}

fn keep(doc: &mut Document, e: Element, marked: &FxHashMap<Element, Mark>, above: Option<Mark>) -> bool {
    let mark = marked.get(&e).copied().or(above);
    let children: Vec<Element> = doc.children(e).collect();
    let mut leads_on = false;
    for child in children {
        match keep(doc, child, marked, mark) {
            true => leads_on = true,
            false => doc.remove(child),
        }
    }
    if matches!(mark, Some(Mark::Read | Mark::Write)) {
        return true;
    }
    if leads_on {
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
    leads_on
}

/// Whether a user may make `new` of `old`. The ACLs of `old` decide, so that nobody gives himself
/// what he needs.
pub fn check(old: &Cib, new: &Cib, who: Who) -> Result<(), Denied> {
    let permissions = permissions(old, who);
    let judge =
        Judge { old: Marks::of(old, &permissions), new: Marks::of(new, &permissions), user: who.user };
    let at_root = |doc| -> Vec<(&str, &str)> {
        let all = attributes(doc, doc.root());
        all.into_iter().filter(|(name, _)| !KEPT_BY_THE_CLUSTER.contains(name)).collect()
    };
    let mut changed = at_root(old.document()) != at_root(new.document());
    if changed {
        judge.may_write(&judge.new, new.root())?;
    }
    match (old.configuration(), new.configuration()) {
        (Some(before), Some(after)) => changed |= judge.compare(before, after)?,
        _ => judge.may_write(&judge.new, new.root())?,
    }
    // A new version without a change is work for all nodes, and nobody's business but a writer's.
    if changed { Ok(()) } else { judge.may_write(&judge.new, new.root()) }
}

/// Whether a user may change the section that a path names (`/cib/status`).
pub fn may_write(cib: &Cib, who: Who, path: &str) -> Result<(), Denied> {
    let marks = Marks::of(cib, &permissions(cib, who));
    let found = Xpath::parse(path).map(|path| path.select(cib)).unwrap_or_default();
    let allowed = !found.is_empty() && found.iter().all(|e| marks.at(*e) == Some(Mark::Write));
    if allowed { Ok(()) } else { Err(Denied { user: who.user.to_owned(), path: path.to_owned() }) }
}

/// Marks and the paths of what they mark, of all roles of the user and his groups.
fn permissions(cib: &Cib, who: Who) -> Vec<(Mark, String)> {
    let Some(section) = cib.acls() else { return Vec::new() };
    let is_his = |e: &Element| {
        let name = cib.attr(*e, "name").or_else(|| cib.attr(*e, "id"));
        match cib.name(*e) {
            "acl_target" => name == Some(who.user),
            "acl_group" => who.groups.iter().any(|group| name == Some(group)),
            _ => false,
        }
    };
    let roles = cib.children(section).filter(is_his).flat_map(|e| cib.children_named(e, "role"));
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
            let of = |name: &str| cib.attr(permission, name);
            let path = match (of("xpath"), of("reference"), of("object-type"), of("attribute")) {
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
    fn of(doc: &'a Document, permissions: &[(Mark, String)]) -> Marks<'a> {
        let mut marked = FxHashMap::default();
        for (mark, path) in permissions {
            let found = match Xpath::parse(path) {
                Ok(path) => path.select(doc),
                // What is denied by a path that is not understood could be anything.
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

struct Judge<'a> {
    old: Marks<'a>,
    new: Marks<'a>,
    user: &'a str,
}

impl Judge<'_> {
    fn may_write(&self, marks: &Marks, e: Element) -> Result<(), Denied> {
        match marks.at(e) {
            Some(Mark::Write) => Ok(()),
            _ => Err(Denied { user: self.user.to_owned(), path: path_of(marks.doc, e) }),
        }
    }

    /// Whether anything differs at an element or below it; all of that must be his to change.
    fn compare(&self, before: Element, after: Element) -> Result<bool, Denied> {
        let (old, new) = (self.old.doc, self.new.doc);
        let text = |doc: &Document, e| if doc.has_text(e) { doc.text(e) } else { String::new() };
        let mut itself =
            attributes(old, before) != attributes(new, after) || text(old, before) != text(new, after);
        let mut below = false;
        let mut there: FxHashMap<Key, (usize, Element)> =
            keyed(old, before).enumerate().map(|(at, (key, e))| (key, (at, e))).collect();
        let mut last = 0;
        for (key, e) in keyed(new, after) {
            match there.remove(&key) {
                Some((at, was)) => {
                    // Another order may be another meaning.
                    itself |= at < last;
                    last = last.max(at);
                    below |= self.compare(was, e)?;
                }
                None => {
                    self.may_make(e)?;
                    below = true;
                }
            }
        }
        let mut gone: Vec<Element> = there.into_values().map(|(_, e)| e).collect();
        gone.sort();
        for e in gone {
            self.may_write(&self.old, e)?;
            below = true;
        }
        if itself {
            self.may_write(&self.new, after)?;
        }
        Ok(itself || below)
    }

    /// Elements that have nothing but an id only hold others, and come along with what he may make
    /// in them.
    fn may_make(&self, e: Element) -> Result<(), Denied> {
        let doc = self.new.doc;
        let mut holds = false;
        for child in doc.children(e) {
            self.may_make(child)?;
            holds = true;
        }
        let bare = doc.attrs(e).all(|(name, _)| name == "id");
        if holds && bare { Ok(()) } else { self.may_write(&self.new, e) }
    }
}

fn attributes(doc: &Document, e: Element) -> Vec<(&str, &str)> {
    let mut attributes: Vec<_> = doc.attrs(e).collect();
    attributes.sort_unstable();
    attributes
}

/// Name, id, and how many of the same are in front of it.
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
