//! Maps the names in the operation history to configured resources.

pub(crate) mod relations;
pub(crate) mod settings;

use crate::Cib;
use rhapsody_cib::{Element, boolean, nvpair};
use std::collections::BTreeSet;

/// The resource id without its instance number: `web` for `web:3`.
pub(crate) fn base(id: &str) -> &str {
    id.split_once(':').map_or(id, |(base, _)| base)
}

/// All primitives, with their ids.
pub(crate) fn primitives(cib: &Cib) -> impl Iterator<Item = (&str, Element)> {
    let all = cib.resources().into_iter().flat_map(|all| cib.descendants(all));
    all.filter(|e| cib.name(*e) == "primitive").filter_map(|e| Some((cib.attr(e, "id")?, e)))
}

/// The primitive that a history belongs to.
pub(crate) fn primitive(cib: &Cib, history: &str) -> Option<Element> {
    primitives(cib).find(|(id, _)| *id == base(history)).map(|(_, e)| e)
}

/// Whether this history belongs to a configured resource.
pub(crate) fn is_configured(cib: &Cib, history: &str) -> bool {
    // Fast path: most resources are top-level primitives, so the list of all resources is not needed.
    let mut top = cib.resources().into_iter().flat_map(|all| cib.children_named(all, "primitive"));
    top.any(|e| cib.attr(e, "id") == Some(history)) || Selection::all(cib).matches_history(history)
}

/// Whether the scheduler would probe this instance of a unique clone (`web:3`).
pub(crate) fn has_instance(cib: &Cib, history: &str) -> bool {
    let Some((id, number)) = history.split_once(':') else { return true };
    let mut clones = cib.resources().into_iter().flat_map(|all| cib.children(all));
    let clone = clones.find(|e| cib.descendants(*e).any(|inner| cib.attr(inner, "id") == Some(id)));
    let meta = |name| nvpair::value(cib, clone?, "meta_attributes", name);
    let count = |name| meta(name)?.parse::<usize>().ok();
    let is_unique =
        meta("globally-unique").and_then(boolean::parse).unwrap_or(count("clone-node-max") > Some(1));
    let clone_max =
        count("clone-max").unwrap_or_else(|| cib.nodes().map_or(0, |nodes| cib.children(nodes).count()));
    is_unique && number.parse().is_ok_and(|number: usize| number < clone_max)
}

/// The histories that a resource name selects.
#[derive(Debug, Default)]
pub(crate) struct Selection {
    /// Primitives, with all their instances.
    primitives: BTreeSet<String>,
    /// Single instances.
    pub instances: BTreeSet<String>,
    /// Bundles, with their containers, addresses and connections.
    bundles: BTreeSet<String>,
    pub configured: bool,
}

impl Selection {
    /// A group member, or an instance of a clone or bundle, selects its whole parent unless `strict` is set. `None` if
    /// no resource has that name.
    pub fn of(cib: &Cib, name: &str, strict: bool) -> Option<Selection> {
        let section = cib.resources()?;
        let is_resource =
            |e: Element| matches!(cib.name(e), "primitive" | "group" | "clone" | "master" | "bundle");
        let find =
            |id: &str| cib.descendants(section).find(|e| is_resource(*e) && cib.attr(*e, "id") == Some(id));
        let (mut top, number) = match name.split_once(':') {
            Some((id, number)) if find(name).is_none() => (find(id)?, Some(number)),
            _ => (find(name)?, None),
        };
        if !strict {
            while let Some(parent) = cib.parent(top).filter(|parent| is_resource(*parent)) {
                top = parent;
            }
        }
        let ids = |kind: &str| -> BTreeSet<String> {
            let named = cib.descendants(top).filter(|e| cib.name(*e) == kind);
            named.filter_map(|e| cib.attr(e, "id")).map(str::to_owned).collect()
        };
        let mut selection = Selection {
            primitives: ids("primitive"),
            bundles: ids("bundle"),
            configured: true,
            ..Selection::default()
        };
        if let Some(number) = number.filter(|_| strict) {
            let primitives = std::mem::take(&mut selection.primitives);
            selection.instances = primitives.into_iter().map(|id| format!("{id}:{number}")).collect();
        }
        Some(selection)
    }

    /// Selects all configured resources.
    fn all(cib: &Cib) -> Selection {
        let all: Vec<Element> = cib.resources().into_iter().flat_map(|all| cib.descendants(all)).collect();
        let ids = |kind: &str| {
            let named = all.iter().filter(|e| cib.name(**e) == kind);
            named.filter_map(|e| cib.attr(*e, "id")).map(str::to_owned).collect()
        };
        Selection { primitives: ids("primitive"), bundles: ids("bundle"), ..Selection::default() }
    }

    /// Selects the history of a resource that is not configured.
    pub fn removed(name: &str) -> Selection {
        Selection {
            primitives: BTreeSet::from([name.to_owned()]),
            instances: name.contains(':').then(|| name.to_owned()).into_iter().collect(),
            ..Selection::default()
        }
    }

    pub fn matches_history(&self, history: &str) -> bool {
        self.primitives.contains(base(history))
            || self.instances.contains(history)
            || self.bundles.iter().any(|bundle| belongs_to_bundle(bundle, history))
    }
}

/// `web-podman-0`, `web-ip-192.0.2.9` and `web-0` are parts of the bundle `web`.
fn belongs_to_bundle(bundle: &str, id: &str) -> bool {
    let Some(part) = id.strip_prefix(bundle).and_then(|rest| rest.strip_prefix('-')) else { return false };
    let number = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    match part.split_once('-') {
        None => number(part),
        Some(("ip", _)) => true,
        Some(("docker" | "podman" | "rkt", rest)) => number(rest),
        Some(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RESOURCES: &str = "<cib><configuration><resources><group id='g'><primitive id='a'/><primitive id='b'/></group>\
        <clone id='c-clone'><primitive id='c'/></clone><clone id='h-clone'><group id='h'><primitive id='d'/></group></clone>\
        <bundle id='web'><primitive id='inside'/></bundle><primitive id='web-side'/><primitive id='alone'/>\
        </resources></configuration></cib>";
    const HISTORIES: &[&str] = &[
        "a",
        "b",
        "c",
        "c:1",
        "c:2",
        "d:0",
        "d:1",
        "web-podman-0",
        "web-ip-192.0.2.9",
        "web-0",
        "inside:0",
        "web-side",
        "alone",
    ];

    fn check(name: &str, strict: bool, expected: &[&str]) {
        let cib = Cib::parse(RESOURCES).unwrap();
        let selection = Selection::of(&cib, name, strict).unwrap();
        let taken: Vec<&str> = HISTORIES.iter().copied().filter(|id| selection.matches_history(id)).collect();
        assert_eq!(taken, expected, "{name}, strict: {strict}");
    }

    #[test]
    fn member_selects_its_parent_unless_strict() {
        check("a", false, &["a", "b"]);
        check("a", true, &["a"]);
        check("g", true, &["a", "b"]);
        check("c:1", false, &["c", "c:1", "c:2"]);
        check("c:1", true, &["c:1"]);
        check("c", true, &["c", "c:1", "c:2"]);
        check("c-clone", true, &["c", "c:1", "c:2"]);
        check("h:1", true, &["d:1"]);
        check("d", false, &["d:0", "d:1"]);
        check("inside", false, &["web-podman-0", "web-ip-192.0.2.9", "web-0", "inside:0"]);
        check("inside", true, &["inside:0"]);
        check("alone", false, &["alone"]);
    }

    #[test]
    fn deleted_resource_is_selected_by_history() {
        let cib = Cib::parse(RESOURCES).unwrap();
        assert!(
            Selection::of(&cib, "gone", false).is_none() && Selection::of(&cib, "gone:1", true).is_none()
        );
        assert!(
            Selection::removed("gone").matches_history("gone:2") && !Selection::removed("gone").configured
        );
    }
}
