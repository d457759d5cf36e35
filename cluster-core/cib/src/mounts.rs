//! The file systems on DRBD's mirrors, and whether they are tied to the promoted copy.
//!
//! The CIB does not say which device a mirror has. So a file system belongs to the mirror that its device names, or else
//! to those to which constraints relate it.

use crate::ties::{self, Tie, Ties};
use crate::{boolean, ids, nvpair};
use rhapsody_xml::{Document, Element};
use std::collections::HashSet;

/// The agents that put another block device on a mirror.
const LAYERS: [&str; 3] = ["LVM", "LVM-activate", "crypt"];

/// A file system that is not fully tied to the promoted copy of its mirror.
#[derive(Debug, Clone, Copy)]
pub struct Untied {
    pub filesystem: Element,
    /// The primitive. It is `None` if nothing shows which of several it is.
    pub mirror: Option<Element>,
    pub is_colocated: bool,
    pub is_ordered: bool,
}

/// The type of a primitive's agent, which may be that of its template.
pub fn agent(doc: &Document, primitive: Element) -> &str {
    with_template(doc, primitive).find_map(|it| doc.attr(it, "type")).unwrap_or_default()
}

/// A primitive's parameter, without regard to rules.
pub fn parameter<'a>(doc: &'a Document, primitive: Element, name: &str) -> Option<&'a str> {
    with_template(doc, primitive).find_map(|it| nvpair::value(doc, it, "instance_attributes", name))
}

fn with_template(doc: &Document, primitive: Element) -> impl Iterator<Item = Element> {
    std::iter::once(primitive)
        .chain(doc.attr(primitive, "template").into_iter().filter_map(move |id| ids::find(doc, id)))
}

/// The primitives with this type of agent. Each template is looked up once, because thousands may share it.
fn of_agent(doc: &Document, name: &str) -> Vec<Element> {
    let section = ties::section(doc, "resources").into_iter();
    let templates = section.flat_map(|all| doc.children_named(all, "template"));
    let is_it = |element: Element| doc.attr(element, "type") == Some(name);
    let templates: HashSet<&str> =
        templates.filter(|it| is_it(*it)).filter_map(|it| doc.attr(it, "id")).collect();
    let inherits = |primitive| doc.attr(primitive, "template").is_some_and(|id| templates.contains(id));
    ties::primitives(doc).filter(|&primitive| is_it(primitive) || inherits(primitive)).collect()
}

/// All `Filesystem` resources, in the order of the CIB.
pub fn filesystems(doc: &Document) -> Vec<Element> {
    of_agent(doc, "Filesystem")
}

/// The primitives of DRBD's agent.
pub fn mirrors(doc: &Document) -> Vec<Element> {
    let mut mirrors = of_agent(doc, "drbd");
    mirrors.retain(|&primitive| parameter(doc, primitive, "drbd_resource").is_some());
    mirrors
}

fn device(doc: &Document, filesystem: Element) -> &str {
    parameter(doc, filesystem, "device").unwrap_or_default()
}

fn has_drbd_device(doc: &Document, filesystem: Element) -> bool {
    device(doc, filesystem).starts_with("/dev/drbd")
}

/// DRBD's name of the mirror, if the device has it.
fn named_mirror(doc: &Document, filesystem: Element) -> Option<&str> {
    device(doc, filesystem).strip_prefix("/dev/drbd/by-res/")?.split('/').next()
}

/// Whether it mounts neither a share of the network, nor another directory.
fn has_block_device(doc: &Document, filesystem: Element) -> bool {
    let device = device(doc, filesystem);
    let is_bind = device.starts_with('/') && !device.starts_with("/dev/");
    device.starts_with("/dev/") || !(is_bind || device.contains(':') || device == "tmpfs")
}

/// The file systems on a mirror, in the order of the CIB.
pub fn on_mirror(doc: &Document, mirror: Element) -> Vec<Element> {
    related(doc, &Ties::new(doc, Tie::Loose), mirror)
}

fn related(doc: &Document, loose: &Ties, mirror: Element) -> Vec<Element> {
    let near_to =
        |mirror| loose.dependents((mirror, false), |primitive| LAYERS.contains(&agent(doc, primitive)));
    let near = near_to(mirror);
    // The service of one mirror may well start before the file system of another.
    let of_others: HashSet<_> =
        mirrors(doc).into_iter().filter(|&it| it != mirror).flat_map(near_to).collect();
    let far = loose.dependents((mirror, false), |primitive| agent(doc, primitive) != "drbd");
    let mut found = filesystems(doc);
    found.retain(|&filesystem| match named_mirror(doc, filesystem) {
        Some(name) => parameter(doc, mirror, "drbd_resource") == Some(name),
        None if near.contains(&(filesystem, false)) => has_block_device(doc, filesystem),
        None => {
            let state = (filesystem, false);
            has_drbd_device(doc, filesystem) && far.contains(&state) && !of_others.contains(&state)
        }
    });
    found
}

/// The file systems on any mirror, also on one that the cluster does not run.
pub fn mirrored(doc: &Document) -> Vec<Element> {
    let (mut found, mirrors) = (filesystems(doc), mirrors(doc));
    let loose = (!found.is_empty() && !mirrors.is_empty()).then(|| Ties::new(doc, Tie::Loose));
    let related: HashSet<Element> = loose
        .iter()
        .flat_map(|loose| mirrors.iter().flat_map(|&mirror| related(doc, loose, mirror)))
        .collect();
    found.retain(|&filesystem| has_drbd_device(doc, filesystem) || related.contains(&filesystem));
    found
}

/// Without a promotable clone, DRBD promotes a copy by itself when it is mounted.
pub(crate) fn is_promotable(doc: &Document, mirror: Element) -> bool {
    ties::lineage(doc, mirror).any(|resource| {
        doc.name(resource) == "master"
            || nvpair::value(doc, resource, "meta_attributes", "promotable").is_some_and(boolean::is_true)
    })
}

/// Each file system on a promotable mirror, with its ties to that mirror.
fn pairs(doc: &Document) -> Vec<Untied> {
    let all = mirrors(doc);
    let promotable: Vec<Element> = all.iter().copied().filter(|&mirror| is_promotable(doc, mirror)).collect();
    if promotable.is_empty() {
        return Vec::new();
    }
    let [loose, with, after] = [Tie::Loose, Tie::With, Tie::After].map(|tie| Ties::new(doc, tie));
    let mut found = Vec::new();
    let mut add = |mirror: Option<Element>, filesystems: Vec<Element>| {
        let [with, after] = [&with, &after]
            .map(|ties| mirror.map(|it| ties.dependents((it, true), |_| true)).unwrap_or_default());
        found.extend(filesystems.into_iter().map(|filesystem| {
            let [is_colocated, is_ordered] =
                [&with, &after].map(|states| states.contains(&(filesystem, false)));
            Untied { filesystem, mirror, is_colocated, is_ordered }
        }));
    };
    let mut strays = filesystems(doc);
    for &mirror in &all {
        let related = related(doc, &loose, mirror);
        strays.retain(|filesystem| !related.contains(filesystem));
        if promotable.contains(&mirror) {
            add(Some(mirror), related);
        }
    }
    for filesystem in
        strays.into_iter().filter(|&it| has_drbd_device(doc, it) && named_mirror(doc, it).is_none())
    {
        // The colocation may be the wrong way round.
        let followers = loose.dependents((filesystem, false), |_| true);
        let follower = promotable.iter().find(|&&mirror| followers.contains(&(mirror, false)));
        add(follower.or(promotable.first().filter(|_| all.len() == 1)).copied(), vec![filesystem]);
    }
    found
}

/// The file systems that the cluster may try to mount on a copy that is not promoted.
///
/// A group often has the file systems of several mirrors, and a mirror often follows another. So a file system needs
/// both ties to only one of its mirrors, and each other mirror needs an order before one of its file systems.
pub fn untied(doc: &Document) -> Vec<Untied> {
    let pairs = pairs(doc);
    let mut found: Vec<Untied> = Vec::new();
    for pair in &pairs {
        let is_tied =
            pairs.iter().any(|it| it.filesystem == pair.filesystem && it.is_colocated && it.is_ordered);
        let is_awaited = pairs.iter().any(|it| it.mirror == pair.mirror && it.is_ordered);
        if !(is_tied && is_awaited) && found.iter().all(|it| it.filesystem != pair.filesystem) {
            found.push(*pair);
        }
    }
    found
}

/// The file systems that have both ties to the promoted copy of a mirror.
pub fn tied(doc: &Document) -> Vec<Element> {
    pairs(doc).into_iter().filter(|it| it.is_colocated && it.is_ordered).map(|it| it.filesystem).collect()
}
