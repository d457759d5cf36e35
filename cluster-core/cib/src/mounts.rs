//! The file systems on DRBD's mirrors, and whether they are tied to the promoted copy.
//!
//! The CIB does not say which device a mirror has. So a file system belongs to the mirror that its device names, or else
//! to those to which constraints relate it.

use crate::known_agents::Fact;
use crate::ties::{self, Tie, Ties};
use crate::{boolean, nvpair};
use rhapsody_xml::{Document, Element};
use std::collections::{HashMap, HashSet};
use std::path::PathBuf;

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
    std::iter::once(primitive).chain(
        doc.attr(primitive, "template")
            .into_iter()
            .filter_map(move |id| doc.child_with(ties::section(doc, "resources")?, "template", "id", id)),
    )
}

/// The primitives with this type of agent.
fn of_agent(doc: &Document, name: &str) -> Vec<Element> {
    ties::primitives(doc).filter(|&primitive| agent(doc, primitive) == name).collect()
}

/// All `Filesystem` resources, in the order of the CIB.
pub fn filesystems(doc: &Document) -> Vec<Element> {
    of_agent(doc, "Filesystem")
}

/// Where a primitive mounts, if it is a `Filesystem` or a mount unit.
pub fn point(doc: &Document, primitive: Element) -> Option<PathBuf> {
    match agent(doc, primitive) {
        "Filesystem" => parameter(doc, primitive, "directory").map(PathBuf::from),
        unit => point_of_unit(unit).map(PathBuf::from),
    }
}

/// The name of a mount unit is its path, with `-` for a slash and `\xNN` for each byte that a name cannot have.
pub fn point_of_unit(unit: &str) -> Option<String> {
    let escaped = format!("/{}", unit.strip_suffix(".mount")?.trim_matches('-').replace('-', "/"));
    let mut parts = escaped.split("\\x");
    let mut path = Vec::from(parts.next()?);
    for part in parts {
        let (byte, rest) = part.split_at_checked(2)?;
        path.push(u8::from_str_radix(byte, 16).ok()?);
        path.extend(rest.bytes());
    }
    String::from_utf8(path).ok()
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
    on_mirrors(doc).into_iter().find(|(it, _)| *it == mirror).map(|(_, found)| found).unwrap_or_default()
}

/// Each mirror with the file systems on it, both in the order of the CIB.
pub fn on_mirrors(doc: &Document) -> Vec<(Element, Vec<Element>)> {
    let mirrors = mirrors(doc);
    if mirrors.is_empty() {
        return Vec::new();
    }
    let loose = Ties::new(doc, Tie::Loose);
    let mut by_name: HashMap<&str, Vec<Element>> = HashMap::new();
    let mut unnamed = HashSet::new();
    for filesystem in filesystems(doc) {
        match named_mirror(doc, filesystem) {
            Some(name) => by_name.entry(name).or_default().push(filesystem),
            None => _ = unnamed.insert(filesystem),
        }
    }
    let reached = |mirror: Element, passes: &dyn Fn(&str) -> bool| -> Vec<Element> {
        let states = loose.dependents((mirror, false), |primitive| passes(agent(doc, primitive))).into_iter();
        states.filter(|(it, is_promoted)| !is_promoted && unnamed.contains(it)).map(|(it, _)| it).collect()
    };
    let near = Vec::from_iter(
        mirrors.iter().map(|&mirror| reached(mirror, &|agent| Fact::IsLayer.holds_for(agent))),
    );
    // The service of one mirror may well start before the file system of another.
    let near_any: HashSet<Element> = near.iter().flatten().copied().collect();
    let strays: HashSet<Element> =
        unnamed.difference(&near_any).copied().filter(|&it| has_drbd_device(doc, it)).collect();
    let complete = |(mirror, mut found): (Element, Vec<Element>)| {
        found.retain(|&filesystem| has_block_device(doc, filesystem));
        found.extend(
            parameter(doc, mirror, "drbd_resource").and_then(|name| by_name.get(name)).into_iter().flatten(),
        );
        if !strays.is_empty() {
            found.extend(
                reached(mirror, &|agent| agent != "drbd").into_iter().filter(|it| strays.contains(it)),
            );
        }
        doc.sort(&mut found);
        (mirror, found)
    };
    mirrors.into_iter().zip(near).map(complete).collect()
}

/// The file systems on any mirror, also on one that the cluster does not run.
pub fn mirrored(doc: &Document) -> Vec<Element> {
    let mut found = filesystems(doc);
    let related: HashSet<Element> = on_mirrors(doc).into_iter().flat_map(|(_, related)| related).collect();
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
    let all = on_mirrors(doc);
    let promotable =
        Vec::from_iter(all.iter().map(|(mirror, _)| *mirror).filter(|&it| is_promotable(doc, it)));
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
    for (mirror, related) in all.iter().filter(|(mirror, _)| is_promotable(doc, *mirror)) {
        add(Some(*mirror), related.clone());
    }
    let related: HashSet<&Element> = all.iter().flat_map(|(_, related)| related).collect();
    let strays = filesystems(doc).into_iter().filter(|it| !related.contains(it));
    for filesystem in strays.filter(|&it| has_drbd_device(doc, it) && named_mirror(doc, it).is_none()) {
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
    let mut pairs = pairs(doc);
    let ordered = || pairs.iter().filter(|it| it.is_ordered);
    let tied: HashSet<Element> = ordered().filter(|it| it.is_colocated).map(|it| it.filesystem).collect();
    let awaited: HashSet<Option<Element>> = ordered().map(|it| it.mirror).collect();
    let mut seen = HashSet::new();
    pairs.retain(|it| {
        !(tied.contains(&it.filesystem) && awaited.contains(&it.mirror)) && seen.insert(it.filesystem)
    });
    pairs
}

/// The file systems that have both ties to the promoted copy of a mirror.
pub fn tied(doc: &Document) -> Vec<Element> {
    pairs(doc).into_iter().filter(|it| it.is_colocated && it.is_ordered).map(|it| it.filesystem).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_mount_unit_has_its_path_in_its_name() {
        for (unit, point) in [
            ("srv-data.mount", Some("/srv/data")),
            (r"srv-my\x20b\xc3\xbcro\x2da.mount", Some("/srv/my büro-a")),
            ("-.mount", Some("/")),
            (r"srv\xé.mount", None),
            ("srv-data.service", None),
        ] {
            assert_eq!(super::point_of_unit(unit).as_deref(), point, "{unit}");
        }
    }
}
