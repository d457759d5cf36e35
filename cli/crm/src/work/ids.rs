//! Generates missing ids from an element's parent and content.

use rhapsody_cib::{Cib, ids};
use rhapsody_xml::{Document, Element};
use std::collections::{HashMap, HashSet, VecDeque};

/// The elements that need a generated id. Resources and constraints always get theirs from the user.
const TAGS_WITH_GENERATED_ID: &[&str] = &[
    "instance_attributes",
    "meta_attributes",
    "utilization",
    "nvpair",
    "rule",
    "expression",
    "date_expression",
    "rsc_expression",
    "op_expression",
    "duration",
    "date_spec",
    "op",
    "recipient",
    "resource_set",
    "acl_permission",
    "port-mapping",
    "storage-mapping",
    "attribute",
    "fencing-level",
];

/// Generates the missing ids of `top` and its descendants. `prefix` is used where no ancestor supplies an id.
pub fn fill(cib: &mut Cib, top: Element, prefix: &str) {
    let mut todo = vec![(top, prefix.to_owned())];
    let mut free_ids = FreeIds::default();
    while let Some((e, prefix)) = todo.pop() {
        let tag = cib.name(e).to_owned();
        if TAGS_WITH_GENERATED_ID.contains(&tag.as_str())
            && !cib.has_attr(e, "id")
            && !cib.has_attr(e, "id-ref")
        {
            let id = free_ids.take(id_stem(cib, e, &tag, &prefix), &tag, cib);
            cib.set_attr(e, "id", &id);
        }
        let own_id = cib.attr(e, "id").filter(|_| e != top || tag != "node").map(str::to_owned);
        let prefix = own_id.unwrap_or(prefix);
        let children: Vec<Element> = cib.children(e).collect();
        todo.extend(children.into_iter().rev().map(|child| (child, prefix.clone())));
    }
}

/// Returns the preferred id of `e`, to which a number is appended if it is taken.
fn id_stem(doc: &Document, e: Element, tag: &str, prefix: &str) -> String {
    // The temporary `x` keeps a leading digit, which is invalid only at the start of an id.
    let sanitized = |name: &str| {
        ids::sanitized(&format!("x{}", doc.attr(e, name).unwrap_or_default()), "_")[1..].to_owned()
    };
    match tag {
        "nvpair" => format!("{prefix}-{}", sanitized("name")),
        "op" => format!("{prefix}-{}-{}", sanitized("name"), sanitized("interval")),
        "expression" | "date_expression" | "rsc_expression" | "op_expression" => {
            format!("{prefix}-expression")
        }
        "instance_attributes" | "meta_attributes" | "utilization" | "rule" | "duration" | "date_spec" => {
            format!("{prefix}-{tag}")
        }
        "recipient" => format!("{prefix}-recipient"),
        "fencing-level" => "fencing".to_owned(),
        _ => prefix.to_owned(),
    }
}

/// Finds ids for the parts of one object, in a time that is linear in their number.
#[derive(Default)]
struct FreeIds {
    /// For each stem, the first number that has not been tried.
    next: HashMap<String, u64>,
    searches: usize,
    /// An index of the ids in use, built after `SEARCHES_MAX` searches.
    taken: Option<HashSet<String>>,
}

impl FreeIds {
    /// For a small object, searching the document is cheaper than indexing it.
    const SEARCHES_MAX: usize = 64;

    /// Returns `stem` if it is free, and otherwise appends a number from 0. Recipients are always numbered, from 1.
    fn take(&mut self, stem: String, tag: &str, doc: &Document) -> String {
        if tag != "recipient" && self.claim(&stem, doc) {
            return stem;
        }
        let first = self.next.get(&stem).copied().unwrap_or(u64::from(tag == "recipient"));
        // The search terminates, because the document has finitely many ids.
        let mut numbered = (first..).map(|n| (n, format!("{stem}-{n}")));
        let (number, id) = numbered.find(|(_, id)| self.claim(id, doc)).unwrap_or_default();
        self.next.insert(stem, number + 1);
        id
    }

    /// Returns whether `id` is free. If so, the caller must use it.
    fn claim(&mut self, id: &str, doc: &Document) -> bool {
        self.searches += 1;
        if self.searches <= Self::SEARCHES_MAX {
            return ids::find(doc, id).is_none();
        }
        self.taken.get_or_insert_with(|| ids::taken(doc)).insert(id.to_owned())
    }
}

/// The key that identifies an element across two versions of its object.
fn key(doc: &Document, e: Element) -> String {
    let attr = |name: &str| doc.attr(e, name).unwrap_or_default();
    match doc.name(e) {
        "nvpair" => attr("name").to_owned(),
        "op" => format!("{} {}", attr("name"), attr("interval")),
        "fencing-level" => format!("{} {}", attr("target"), attr("index")),
        _ => String::new(),
    }
}

/// Gives each element of `new` that has no id the id of the matching element of `old`, which is about to be removed.
pub fn inherit(cib: &mut Cib, old: Element, new: Element) {
    let mut todo = vec![(old, new)];
    while let Some((old, new)) = todo.pop() {
        let mut old_children: HashMap<_, VecDeque<Element>> = HashMap::new();
        for other in cib.children(old) {
            old_children.entry((cib.name(other).to_owned(), key(cib, other))).or_default().push_back(other);
        }
        let new_children: Vec<Element> = cib.children(new).collect();
        for child in new_children {
            let same = old_children.get_mut(&(cib.name(child).to_owned(), key(cib, child)));
            let Some(other) = same.and_then(VecDeque::pop_front) else { continue };
            let id = cib.attr(other, "id").map(str::to_owned);
            if let Some(id) = id.filter(|_| !cib.has_attr(child, "id") && !cib.has_attr(child, "id-ref")) {
                // The document must never contain an id twice, even briefly.
                cib.remove_attr(other, "id");
                cib.set_attr(child, "id", &id);
            }
            todo.push((other, child));
        }
    }
}

#[test]
fn each_id_takes_a_constant_number_of_searches() {
    let mut doc = Document::parse("<rule id='e-500'/>").unwrap();
    let mut free_ids = FreeIds::default();
    for _ in 0..1000 {
        let id = free_ids.take("e".to_owned(), "expression", &doc);
        let expression = doc.append(doc.root(), "expression");
        doc.set_attr(expression, "id", &id);
    }
    assert_eq!((free_ids.searches, free_ids.next["e"]), (2000, 1000));
}
