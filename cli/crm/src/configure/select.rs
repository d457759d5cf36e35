//! Selects objects by names, patterns, `type:`, `tag:` and `related:`. `and` intersects two selections.

use crate::language::{Kind, glob};
use crate::settings::SECRETS;
use crate::work::{Object, WorkingCopy, name_of, objects};
use rhapsody_cib::Cib;

/// The result of a selection.
pub struct Picked {
    pub objects: Vec<Object>,
    /// Names that match no object.
    pub missing: Vec<String>,
    /// Patterns for the names whose values are masked: the default one, and those given with `obscure:`.
    pub secrets: Vec<String>,
}

/// The sort rank of a kind. Locations, colocations and orders share a rank, so they are sorted by id among each other.
fn sort_rank(kind: Kind) -> u32 {
    match kind {
        Kind::Location | Kind::Colocation | Kind::Order => Kind::Location as u32,
        Kind::Ticket | Kind::Topology => Kind::Ticket as u32,
        kind => kind as u32,
    }
}

pub fn sort(cib: &Cib, objects: &mut [Object]) {
    objects.sort_by_cached_key(|object| {
        let id = cib.attr(object.element, "id").unwrap_or_else(|| name_of(cib, *object));
        (sort_rank(object.kind), id.to_owned())
    });
}

/// Returns the objects that `words` select, or all objects if there is no selector.
pub fn pick(work: &WorkingCopy, words: &[String]) -> Picked {
    let cib = &work.cib;
    let all = objects(cib);
    let mut picked = Picked { objects: Vec::new(), missing: Vec::new(), secrets: vec![SECRETS.to_owned()] };
    let mut has_selector = false;
    let mut intersects = false;
    for word in words {
        if let Some(pattern) = word.strip_prefix("obscure:") {
            picked.secrets.push(pattern.to_owned());
            continue;
        }
        if word == "and" {
            intersects = true;
            continue;
        }
        let matching: Vec<Object> =
            all.iter().copied().filter(|object| is_selected(work, *object, word)).collect();
        let is_pattern = word.contains(':') || word.contains(['*', '?']) || word == "changed";
        if matching.is_empty() && !is_pattern {
            picked.missing.push(word.clone());
        }
        if intersects {
            picked.objects.retain(|object| matching.contains(object));
        } else {
            picked.objects.extend(matching);
        }
        (has_selector, intersects) = (true, false);
    }
    if !has_selector {
        picked.objects = all;
    } else {
        let mut seen = Vec::new();
        picked.objects.retain(|object| {
            let is_first = !seen.contains(object);
            seen.push(*object);
            is_first
        });
    }
    picked
}

fn is_selected(work: &WorkingCopy, object: Object, word: &str) -> bool {
    let cib = &work.cib;
    let name = name_of(cib, object);
    match word.split_once(':') {
        Some(("type", kind)) => Kind::of_command(kind) == Some(object.kind),
        Some(("tag", tag)) => {
            let tags = cib.tags().into_iter().flat_map(|tags| cib.children(tags));
            let mut tags = tags.filter(|e| cib.attr(*e, "id") == Some(tag));
            tags.any(|tag| cib.children(tag).any(|e| cib.attr(e, "id") == Some(name)))
        }
        Some(("related", id)) => name == id || refers_to(cib, object, id),
        _ if word == "changed" => work.is_touched(object.kind, name),
        _ => glob(word, name),
    }
}

/// Whether `object` is a constraint, tag or container that refers to `id`.
fn refers_to(cib: &Cib, object: Object, id: &str) -> bool {
    let e = object.element;
    if object.kind.is_container() {
        return cib
            .children(e)
            .any(|child| crate::language::is_child(cib.name(child)) && cib.attr(child, "id") == Some(id));
    }
    if !object.kind.is_constraint() && object.kind != Kind::Tag {
        return false;
    }
    ["rsc", "with-rsc", "first", "then", "node"].into_iter().any(|name| cib.attr(e, name) == Some(id))
        || cib.descendants(e).any(|inner| {
            matches!(cib.name(inner), "resource_ref" | "obj_ref") && cib.attr(inner, "id") == Some(id)
        })
}
