//! Finds the disks that two `Filesystem` resources can mount on different nodes, which destroys an ordinary file system.

use crate::constraints::Location;
use crate::ties::{self, Companies, Tie, Ties};
use crate::{Cib, Element, bans, disabled, mounts, nvpair};
use std::collections::{BTreeMap, BTreeSet};

/// The types that are made to be mounted on several nodes.
const SHARED_TYPES: [&str; 6] = ["gfs", "gfs2", "ocfs2", "cvfs", "gpfs", "vxfs"];

/// The ways in which `mount` takes an identifier of a disk, each with its directory in `/dev/disk`.
const IDENTIFIERS: [(&str, &str); 8] = [
    ("UUID=", "by-uuid"),
    ("--uuid", "by-uuid"),
    ("-U", "by-uuid"),
    ("LABEL=", "by-label"),
    ("--label", "by-label"),
    ("-L", "by-label"),
    ("PARTUUID=", "by-partuuid"),
    ("PARTLABEL=", "by-partlabel"),
];

/// The ids of the enabled file systems on each disk, if nothing keeps them all on one node.
pub fn find(cib: &Cib) -> BTreeMap<String, Vec<&str>> {
    find_with_aliases(cib, &BTreeMap::new())
}

/// The file systems that only one node may mount, each with its block device.
pub fn exclusive_disks(cib: &Cib) -> impl Iterator<Item = (Element, String)> {
    mounts::filesystems(cib).into_iter().filter_map(|it| Some((it, exclusive_disk(cib, it)?)))
}

/// Whether the node may have another disk under the file system's device name.
pub fn may_be_local_on(cib: &Cib, filesystem: Element, disk: &str, node: &str) -> bool {
    !names_one_disk(disk) && bans::lasting_on(cib, &[filesystem], node)[0].iter().any(is_for_hardware)
}

/// The ban of a move is no statement about the hardware.
fn is_for_hardware(ban: &Location) -> bool {
    !ban.id().starts_with("cli-")
}

/// As [`find`], where a node has shown that some names stand for the disk of another name.
pub fn find_with_aliases<'a>(
    cib: &'a Cib,
    aliases: &BTreeMap<String, String>,
) -> BTreeMap<String, Vec<&'a str>> {
    let mut by_disk: BTreeMap<String, Vec<Element>> = BTreeMap::new();
    for (filesystem, disk) in exclusive_disks(cib) {
        by_disk.entry(aliases.get(&disk).cloned().unwrap_or(disk)).or_default().push(filesystem);
    }
    by_disk.retain(|_, filesystems| filesystems.len() > 1);
    if by_disk.is_empty() {
        return BTreeMap::new();
    }
    let disabled = disabled::primitives(cib);
    let companies = Companies::new(&Ties::new(cib, Tie::With));
    by_disk.retain(|disk, filesystems| {
        filesystems.retain(|it| !disabled.contains(it));
        filesystems.len() > 1
            && !companies.share_node(&Vec::from_iter(filesystems.iter().map(|&it| (it, false))))
            && !filesystems.iter().all(|&it| has_option(cib, it, "ro"))
            && (names_one_disk(disk) || !are_pinned(cib, filesystems))
    });
    let ids =
        |filesystems: Vec<Element>| filesystems.into_iter().filter_map(|it| cib.attr(it, "id")).collect();
    by_disk.into_iter().map(|(disk, filesystems)| (disk, ids(filesystems))).collect()
}

/// Whether the name means the same disk on every node. Each node can have a `/dev/sdb` or a label of its own.
fn names_one_disk(device: &str) -> bool {
    let starts = ["disk/by-uuid/", "disk/by-partuuid/", "disk/by-id/", "mapper/mpath", "mapper/3", "drbd"];
    device.strip_prefix("/dev/").is_some_and(|name| starts.iter().any(|start| name.starts_with(start)))
}

/// Whether bans leave each file system one node, and each another. That is how a site mounts the nodes' own disks.
fn are_pinned(cib: &Cib, filesystems: &[Element]) -> bool {
    let nodes = cib.nodes().into_iter().flat_map(|all| cib.children_named(all, "node"));
    let mut pinned = BTreeSet::new();
    let is_own = |node| {
        let bans = bans::lasting_on(cib, filesystems, node);
        let is_allowed = |index: &usize| !bans[*index].iter().any(is_for_hardware);
        match Vec::from_iter((0..filesystems.len()).filter(is_allowed))[..] {
            [] => true,
            [only] => pinned.insert(only),
            _ => false,
        }
    };
    nodes.filter_map(|node| cib.attr(node, "uname")).all(is_own) && pinned.len() == filesystems.len()
}

/// The block device of a file system that only one node may mount.
///
/// A clone is meant to run on several nodes, and a rule can give each node another device. So those have none.
fn exclusive_disk(cib: &Cib, filesystem: Element) -> Option<String> {
    let kind = mounts::parameter(cib, filesystem, "fstype").unwrap_or_default();
    let is_shared = SHARED_TYPES.contains(&kind) && !has_option(cib, filesystem, "lockproto=lock_nolock");
    let is_bind = kind == "none" || ["bind", "rbind"].iter().any(|it| has_option(cib, filesystem, it));
    let has_rules =
        nvpair::have_rules(cib, &Vec::from_iter(cib.children_named(filesystem, "instance_attributes")));
    if is_shared || is_bind || has_rules || ties::is_cloned(cib, filesystem) {
        return None;
    }
    usual_name(mounts::parameter(cib, filesystem, "device")?)
}

fn has_option(cib: &Cib, filesystem: Element, option: &str) -> bool {
    mounts::parameter(cib, filesystem, "options")
        .is_some_and(|all| all.split(',').any(|it| it.trim() == option))
}

/// One name for the spellings of a block device that can be matched without asking a node.
pub fn usual_name(device: &str) -> Option<String> {
    let device = device.trim();
    if let Some((name, directory)) =
        IDENTIFIERS.iter().find_map(|(start, it)| Some((device.strip_prefix(start)?, it)))
    {
        return Some(format!("/dev/disk/{directory}/{}", name.trim_matches([' ', '=', '"', '\''])));
    }
    let parts = Vec::from_iter(device.strip_prefix('/')?.split('/').filter(|it| !matches!(*it, "" | ".")));
    match parts[..] {
        // The device mapper joins a volume group and its volume with a hyphen, and doubles those within the names.
        ["dev", "mapper", name] => {
            let names = Vec::from_iter(name.split("--").map(|it| it.replace('-', "/"))).join("-");
            Some(if names.matches('/').count() == 1 {
                format!("/dev/{names}")
            } else {
                format!("/dev/mapper/{name}")
            })
        }
        ["dev", _, ..] => Some(format!("/{}", parts.join("/"))),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn pairs(kind: &str, words: &str) -> String {
        let pairs = words.split_whitespace().filter_map(|it| it.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!("<{kind}_attributes>{pairs}</{kind}_attributes>")
    }

    fn filesystem(id: &str, words: &str) -> String {
        format!(
            "<primitive id='{id}' type='Filesystem'>{}{}</primitive>",
            pairs("instance", words),
            pairs("meta", words)
        )
    }

    fn is_found(resources: &str, constraints: &str) -> bool {
        let text = format!(
            "<cib><configuration><nodes><node uname='n1'/><node uname='n2'/></nodes><resources>{resources}</resources><constraints>{constraints}</constraints>\
             </configuration></cib>"
        );
        !find(&Cib::parse(&text).unwrap()).is_empty()
    }

    #[test]
    fn only_one_block_device_that_is_written_from_one_node_counts() {
        for (a, b, expected) in [
            ("device=/dev/sdb", "device=/dev//sdb/", true),
            ("device=/dev/sdb", "device=/dev/sdc", false),
            ("device=/dev/my-vg/lv", "device=/dev/mapper/my--vg-lv", true),
            ("device=UUID=1-2", "device=/dev/disk/by-uuid/1-2", true),
            ("device=-Ldata", "device=LABEL=data", true),
            ("device=-Udata", "device=LABEL=data", false),
            ("device=nas:/share", "device=nas:/share", false),
            ("device=tmpfs", "device=tmpfs", false),
            ("device=/dev/shm options=bind", "device=/dev/shm options=rw,bind", false),
            ("device=/dev/sdb fstype=gfs2", "device=/dev/sdb fstype=gfs2", false),
            ("device=/dev/sdb fstype=gfs2 options=lockproto=lock_nolock", "device=/dev/sdb", true),
            ("device=/dev/sdb options=ro", "device=/dev/sdb options=noatime,ro", false),
            ("device=/dev/sdb options=ro", "device=/dev/sdb options=errors=remount-ro", true),
            ("device=/dev/sdb", "device=/dev/sdb target-role=Stopped", false),
        ] {
            assert_eq!(is_found(&(filesystem("a", a) + &filesystem("b", b)), ""), expected, "{a}; {b}");
        }
    }

    #[test]
    fn mounts_that_are_pinned_to_their_own_nodes_have_local_disks() {
        let ban = |id: &str, rsc: &str, node: &str| {
            format!("<rsc_location id='{id}' rsc='{rsc}' node='{node}' score='-INFINITY'/>")
        };
        let pinned = ban("x", "a", "n2") + &ban("y", "b", "n1");
        for (device, constraints, expected) in [
            ("device=/dev/sdb", pinned.clone(), false),
            ("device=UUID=1-2", pinned.clone(), true),
            ("device=/dev/drbd0", pinned, true),
            ("device=/dev/sdb", ban("x", "a", "n2"), true),
            ("device=/dev/sdb", ban("x", "a", "n2") + &ban("cli-ban-b-on-n1", "b", "n1"), true),
        ] {
            let both = filesystem("a", device) + &filesystem("b", device);
            assert_eq!(is_found(&both, &constraints), expected, "{device} {constraints}");
        }
    }

    #[test]
    fn two_mounts_are_safe_only_if_they_must_share_a_node() {
        let both = filesystem("a", "device=/dev/sdb") + &filesystem("b", "device=/dev/sdb");
        assert!(!is_found(&format!("<group id='g'>{both}</group>"), ""));
        let with = |rsc: &str, rest: &str| format!("<rsc_colocation rsc='{rsc}' {rest} score='INFINITY'/>");
        let follow = |rest: &str| with("a", rest) + &with("b", rest);
        let clone = |meta: &str| format!("<clone id='x'>{}<primitive id='y'/></clone>", pairs("meta", meta));
        let (single, promoted) = ("<primitive id='x'/>".to_owned(), "with-rsc='x' with-rsc-role='Promoted'");
        for (other, constraints, expected) in [
            (&single, with("a", "with-rsc='b'"), false),
            (&single, with("a", "with-rsc='b'").replace("INFINITY", "500"), true),
            (&single, follow("with-rsc='x'"), false),
            (&single, with("x", "with-rsc='a'") + &with("x", "with-rsc='b'"), true),
            (&clone(""), follow("with-rsc='x'"), true),
            (&clone("promotable=true"), follow(promoted), false),
            (&clone("promotable=true promoted-max=2"), follow(promoted), true),
        ] {
            assert_eq!(is_found(&(both.clone() + other), &constraints), expected, "{other}{constraints}");
        }
    }
}
