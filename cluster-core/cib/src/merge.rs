//! Three-way merge of two concurrent edits of the same CIB.
//!
//! Elements are matched by tag and id, and nvpairs by name. A change that only one side made is taken over. If both
//! sides changed the same thing differently, that is a conflict, and the merge fails.

use crate::acl::CLUSTER_MANAGED_ATTRIBUTES;
use crate::{Cib, ids};
use rhapsody_xml::{Document, Element};
use rustc_hash::{FxHashMap, FxHashSet};

/// At most this many conflicts are reported.
const MAX_CONFLICTS: usize = 10;
/// Sets of nvpairs. If both sides create the same set, its pairs are merged individually.
const NVPAIR_SETS: [&str; 4] =
    ["instance_attributes", "meta_attributes", "utilization", "cluster_property_set"];

/// Applies the changes from `base` to `mine` to a copy of `theirs`. On failure, returns one sentence for each
/// conflict, which describes the other side's change.
pub fn merge(base: &Cib, mine: &Cib, theirs: &Cib) -> Result<Cib, Vec<String>> {
    let mut merger = Merger { base, mine, merged: theirs.clone(), conflicts: Vec::new() };
    merger.merge_element(Some(base.root()), mine.root(), theirs.root());
    if merger.conflicts.is_empty() {
        merger.check_moved_and_deleted(theirs);
    }
    if merger.conflicts.is_empty() {
        // The combination can be invalid: one side may constrain a resource that the other deleted, or both may use
        // one id for different elements.
        let existing_problems: FxHashSet<String> =
            [mine, theirs].iter().flat_map(|cib| cib.problems()).map(|problem| problem.to_string()).collect();
        let found = merger.merged.problems().into_iter().map(|problem| problem.to_string());
        merger.conflicts.extend(found.filter(|problem| !existing_problems.contains(problem)));
    }
    merger.conflicts.truncate(MAX_CONFLICTS);
    if merger.conflicts.is_empty() { Ok(merger.merged) } else { Err(merger.conflicts) }
}

struct Merger<'a> {
    base: &'a Cib,
    mine: &'a Cib,
    /// Starts as a copy of `theirs`, and receives the changes of `mine`.
    merged: Cib,
    conflicts: Vec<String>,
}

/// The tag, the id or name, and the number of the occurrence among siblings that share both.
type Key = (String, String, usize);

fn keyed(doc: &Document, parent: Element) -> Vec<(Key, Element)> {
    let mut seen: FxHashMap<(String, String), usize> = FxHashMap::default();
    let key = |e: Element| {
        let tag = doc.name(e);
        let name = if tag == "nvpair" { doc.attr(e, "name") } else { None };
        (tag.to_owned(), name.or_else(|| doc.attr(e, "id")).unwrap_or_default().to_owned())
    };
    let children = doc.children(parent).map(|e| {
        let (tag, name) = key(e);
        let count = seen.entry((tag.clone(), name.clone())).or_default();
        *count += 1;
        ((tag, name, *count), e)
    });
    children.collect()
}

/// Whether two elements have the same name, attributes in any order, and equal children.
fn is_equal(one: &Document, a: Element, other: &Document, b: Element) -> bool {
    let attributes = |doc: &Document, e: Element| doc.attrs(e).count();
    one.name(a) == other.name(b)
        && attributes(one, a) == attributes(other, b)
        && one.attrs(a).all(|(name, value)| other.attr(b, name) == Some(value))
        && one.children(a).count() == other.children(b).count()
        && one.children(a).zip(other.children(b)).all(|(a, b)| is_equal(one, a, other, b))
}

/// Describes an element for a message, such as `primitive web`. An nvpair is described with its owner.
fn describe(doc: &Document, e: Element) -> String {
    let id = |e: Element| doc.attr(e, "uname").or_else(|| doc.attr(e, "id")).unwrap_or_default();
    match (doc.name(e), doc.attr(e, "name")) {
        ("nvpair", Some(name)) => {
            let is_attribute_set =
                |e: &Element| NVPAIR_SETS.contains(&doc.name(*e)) && doc.name(*e) != "cluster_property_set";
            let list = doc.parent(e);
            let owner = list.filter(is_attribute_set).and_then(|list| doc.parent(list)).or(list);
            format!("{name} of {}", owner.map(id).unwrap_or_default())
        }
        (tag, _) => format!("{tag} {}", id(e)).trim_end().to_owned(),
    }
}

impl Merger<'_> {
    fn conflict(&mut self, text: String) {
        if self.conflicts.len() <= MAX_CONFLICTS {
            self.conflicts.push(text);
        }
    }

    /// Merges the versions of one element. `base` is `None` if both sides created it.
    fn merge_element(&mut self, base: Option<Element>, mine: Element, theirs: Element) {
        if base.is_some_and(|base| is_equal(self.base, base, self.mine, mine)) {
            return;
        }
        self.merge_attributes(base, mine, theirs);
        self.merge_children(base, mine, theirs);
    }

    fn merge_attributes(&mut self, base: Option<Element>, mine: Element, theirs: Element) {
        let old = |name: &str| base.and_then(|base| self.base.attr(base, name));
        let base_attributes = base.into_iter().flat_map(|base| self.base.attrs(base));
        let mut names: Vec<&str> =
            self.mine.attrs(mine).chain(base_attributes).map(|(name, _)| name).collect();
        names.sort_unstable();
        names.dedup();
        if mine == self.mine.root() {
            names.retain(|name| *name != "admin_epoch" && !CLUSTER_MANAGED_ATTRIBUTES.contains(name));
        }
        let changed = names.into_iter().filter(|name| old(name) != self.mine.attr(mine, name));
        let changed: Vec<(&str, Option<&str>)> = changed.map(|name| (name, old(name))).collect();
        for (name, before) in changed {
            let (wanted, current) = (self.mine.attr(mine, name), self.merged.attr(theirs, name));
            if current == wanted {
                continue;
            }
            if current != before {
                let what = describe(self.mine, mine);
                let attribute_suffix =
                    if self.mine.name(mine) == "nvpair" { String::new() } else { format!(" ({name})") };
                let value = current.map_or("removed".to_owned(), |current| format!("now {current}"));
                self.conflict(format!("{what}{attribute_suffix} was changed, too: {value}"));
                continue;
            }
            match wanted {
                Some(wanted) => self.merged.set_attr(theirs, name, wanted),
                None => _ = self.merged.remove_attr(theirs, name),
            }
        }
    }

    /// Merges the children of one element: first those that `mine` has, then its deletions, then its order.
    fn merge_children(&mut self, base: Option<Element>, mine: Element, theirs: Element) {
        let old = base.map(|base| keyed(self.base, base)).unwrap_or_default();
        let new = keyed(self.mine, mine);
        let mut current: FxHashMap<Key, Element> = keyed(&self.merged, theirs).into_iter().collect();
        let base_children: FxHashMap<&Key, Element> = old.iter().map(|(key, e)| (key, *e)).collect();
        let reordered = self.check_reordering(&old, &new, &current);
        let mut previous = None;
        for (i, (key, e)) in new.iter().enumerate() {
            match (base_children.get(key).copied(), current.get(key).copied()) {
                (Some(before), Some(counterpart)) => self.merge_element(Some(before), *e, counterpart),
                (Some(before), None) if is_equal(self.base, before, self.mine, *e) => {}
                (Some(_), None) => {
                    let what = describe(self.mine, *e);
                    self.conflict(format!("{what} was deleted"));
                }
                (None, Some(counterpart)) if is_equal(self.mine, *e, &self.merged, counterpart) => {}
                // Both sides created it. A section, which has no id, or a set of nvpairs can still be merged.
                (None, Some(counterpart)) if key.1.is_empty() || NVPAIR_SETS.contains(&key.0.as_str()) => {
                    self.merge_element(None, *e, counterpart);
                }
                (None, Some(counterpart)) => {
                    let what = describe(&self.merged, counterpart);
                    self.conflict(format!("{what} is there by now, and different"));
                }
                (None, None) => {
                    let next = match previous {
                        Some(previous) => self.merged.next_sibling(previous),
                        None => new[i..].iter().find_map(|(key, _)| current.get(key).copied()),
                    };
                    let copy = self.merged.copy_before(theirs, next, self.mine, *e);
                    current.insert(key.clone(), copy);
                }
            }
            previous = current.get(key).copied().or(previous);
        }
        let kept: FxHashSet<&Key> = new.iter().map(|(key, _)| key).collect();
        for (key, before) in old.iter().filter(|(key, _)| !kept.contains(key)) {
            let Some(counterpart) = current.get(key).copied() else { continue };
            if is_equal(self.base, *before, &self.merged, counterpart) {
                self.merged.remove(counterpart);
            } else {
                let what = describe(self.base, *before);
                self.conflict(format!("{what} was changed, and would be lost"));
            }
        }
        if reordered {
            // Move them, in the new order, in front of the sibling that follows the last of them.
            let ordered: Vec<Element> = new.iter().filter_map(|(key, _)| current.get(key).copied()).collect();
            let last = ordered.iter().copied().max_by_key(|e| self.merged.position(*e));
            let next = last.and_then(|last| self.merged.next_sibling(last));
            ordered.into_iter().for_each(|e| self.merged.move_before(e, theirs, next));
        }
    }

    /// Whether `mine` reordered the children that all three versions have. Records a conflict if `theirs` reordered
    /// them differently.
    fn check_reordering(
        &mut self,
        old: &[(Key, Element)],
        new: &[(Key, Element)],
        current: &FxHashMap<Key, Element>,
    ) -> bool {
        let order = |list: &[(Key, Element)], other: &[(Key, Element)]| -> Vec<Key> {
            let other_keys: FxHashSet<&Key> = other.iter().map(|(key, _)| key).collect();
            let common = list
                .iter()
                .map(|(key, _)| key)
                .filter(|key| other_keys.contains(key) && current.contains_key(*key));
            common.cloned().collect()
        };
        let (before, after) = (order(old, new), order(new, old));
        if before == after {
            return false;
        }
        let mut theirs = before.clone();
        theirs.sort_by_key(|key| current.get(key).map(|e| self.merged.position(*e)));
        if theirs != before && theirs != after {
            let parent = current.values().next().and_then(|e| self.merged.parent(*e));
            let what = parent.map(|parent| describe(&self.merged, parent)).unwrap_or_default();
            self.conflict(format!("the order in {what} was changed, too"));
        }
        true
    }

    /// Records a conflict for each element that one side moved and the other deleted.
    fn check_moved_and_deleted(&mut self, theirs: &Cib) {
        let [base, mine, theirs, merged] =
            [self.base, self.mine, theirs, &self.merged].map(|cib| ids::taken(cib));
        let mut resurrected: Vec<&String> = merged
            .iter()
            .filter(|id| base.contains(*id) && !(mine.contains(*id) && theirs.contains(*id)))
            .collect();
        resurrected.sort();
        for id in resurrected {
            let text = if theirs.contains(id) { "was put somewhere else" } else { "was deleted" };
            self.conflict(format!("{id} {text}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const BASE: &str = "<primitive id='a' class='ocf' provider='x' type='T'>\
        <instance_attributes id='a-i'><nvpair id='a-i-ip' name='ip' value='1'/><nvpair id='a-i-nic' name='nic' value='e'/></instance_attributes>\
        <operations><op id='a-m' name='monitor' interval='10' timeout='20'/></operations></primitive>\
        <primitive id='b' class='ocf' provider='x' type='T'/><primitive id='c' class='ocf' provider='x' type='T'/>";

    fn cib(resources: &str, constraints: &str) -> Cib {
        Cib::parse(&format!(
            "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/><nodes/>\
             <resources>{resources}</resources><constraints>{constraints}</constraints></configuration><status/></cib>"
        ))
        .unwrap()
    }

    /// Each side replaces one text in `BASE`, or appends if that text is empty. Returns the merged resources or the
    /// conflicts.
    fn merged(mine: (&str, &str), theirs: (&str, &str)) -> Result<String, String> {
        let change = |(from, to): (&str, &str)| {
            assert!(from.is_empty() || BASE.contains(from), "{from}");
            if from.is_empty() { cib(&format!("{BASE}{to}"), "") } else { cib(&BASE.replace(from, to), "") }
        };
        let merged = merge(&cib(BASE, ""), &change(mine), &change(theirs))
            .map_err(|conflicts| conflicts.join("; "))?;
        Ok(merged.compact(merged.resources().unwrap()).replace('"', "'"))
    }

    #[test]
    fn independent_changes_are_merged() {
        let all = |text: &str| format!("<resources>{text}</resources>");
        let (ip, nic) = (("value='1'", "value='2'"), ("value='e'", "value='f'"));
        assert_eq!(merged(ip, nic), Ok(all(&BASE.replace(ip.0, ip.1).replace(nic.0, nic.1))));
        assert_eq!(merged(ip, ip), Ok(all(&BASE.replace(ip.0, ip.1))));
        // Different attributes of one element also merge.
        let (interval, timeout) = (("interval='10'", "interval='5'"), ("timeout='20'", "timeout='9'"));
        let both = BASE.replace(interval.0, interval.1).replace(timeout.0, timeout.1);
        assert_eq!(merged(interval, timeout), Ok(all(&both)));
        let b = "<primitive id='b' class='ocf' provider='x' type='T'/>";
        assert_eq!(merged((b, ""), ip), Ok(all(&BASE.replace(b, "").replace(ip.0, ip.1))));
        assert_eq!(merged(ip, (b, "")), Ok(all(&BASE.replace(b, "").replace(ip.0, ip.1))));
        let (d, e) = (b.replace("'b'", "'d'"), b.replace("'b'", "'e'"));
        assert_eq!(merged(("", &d), ("", &e)), Ok(all(&format!("{BASE}{d}{e}"))));
    }

    #[test]
    fn conflicting_changes_are_refused() {
        let b = "<primitive id='b' class='ocf' provider='x' type='T'/>";
        fn conflict(mine: (&str, &str), theirs: (&str, &str)) -> String {
            merged(mine, theirs).unwrap_err()
        }
        assert_eq!(
            conflict(("value='1'", "value='2'"), ("value='1'", "value='3'")),
            "ip of a was changed, too: now 3"
        );
        assert_eq!(
            conflict(("timeout='20'", "timeout='2'"), ("timeout='20'", "timeout='3'")),
            "op a-m (timeout) was changed, too: now 3"
        );
        let new = b.replace("'b'", "'n'");
        let text = "primitive n is there by now, and different";
        assert_eq!(conflict(("", &new), ("", &new.replace("'T'", "'U'"))), text);
        assert_eq!(conflict((b, &b.replace("'T'", "'U'")), (b, "")), "primitive b was deleted");
        assert_eq!(
            conflict((b, ""), (b, &b.replace("'T'", "'U'"))),
            "primitive b was changed, and would be lost"
        );
    }

    #[test]
    fn a_deletion_conflicts_with_a_move_or_a_reference() {
        let b = "<primitive id='b' class='ocf' provider='x' type='T'/>";
        let group = format!("<group id='g'>{b}</group>");
        assert_eq!(merged((b, &group), (b, "")).unwrap_err(), "b was deleted");
        assert_eq!(merged((b, ""), (b, &group)).unwrap_err(), "b was put somewhere else");
        let location = "<rsc_location id='l' rsc='b' node='n' score='1'/>";
        let without = cib(&BASE.replace(b, ""), "");
        let conflicts = merge(&cib(BASE, ""), &cib(BASE, location), &without).unwrap_err();
        assert_eq!(conflicts, ["rsc_location `l`: there is no resource `b`"]);
        let conflicts = merge(&cib(BASE, ""), &without, &cib(BASE, location)).unwrap_err();
        assert_eq!(conflicts, ["rsc_location `l`: there is no resource `b`"]);
    }

    #[test]
    fn only_one_side_may_reorder_children() {
        let group = |members: &str| {
            let members =
                members.chars().map(|c| format!("<primitive id='{c}' class='ocf' provider='x' type='T'/>"));
            cib(&format!("<group id='g'>{}</group>", members.collect::<String>()), "")
        };
        let check = |mine, theirs| {
            let merged = merge(&group("abc"), &group(mine), &group(theirs))
                .map_err(|conflicts| conflicts.join("; "))?;
            let ids =
                merged.descendants(merged.resources().unwrap()).filter(|e| merged.name(*e) == "primitive");
            Ok::<String, String>(ids.filter_map(|e| merged.attr(e, "id")).collect())
        };
        assert_eq!(check("cab", "abc").unwrap(), "cab");
        assert_eq!(check("cab", "abcd").unwrap(), "cabd");
        assert_eq!(check("xabc", "abcd").unwrap(), "xabcd");
        assert_eq!(check("axbc", "ab").unwrap(), "axb");
        assert_eq!(check("cab", "bac").unwrap_err(), "the order in group g was changed, too");
    }
}
