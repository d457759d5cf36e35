//! Finds the disks that two `Filesystem` resources can mount on different nodes, which destroys an ordinary file system.

use crate::ties::{self, Companies, Tie, Ties};
use crate::{Cib, Element, disabled, mounts, nvpair};
use std::collections::BTreeMap;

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
    let mut by_disk: BTreeMap<String, Vec<Element>> = BTreeMap::new();
    for filesystem in mounts::filesystems(cib) {
        if let Some(disk) = exclusive_disk(cib, filesystem) {
            by_disk.entry(disk).or_default().push(filesystem);
        }
    }
    by_disk.retain(|_, filesystems| filesystems.len() > 1);
    if by_disk.is_empty() {
        return BTreeMap::new();
    }
    let disabled = disabled::primitives(cib);
    let companies = Companies::new(&Ties::new(cib, Tie::With));
    by_disk.retain(|_, filesystems| {
        filesystems.retain(|it| !disabled.contains(it));
        filesystems.len() > 1
            && !companies.share_node(&Vec::from_iter(filesystems.iter().map(|&it| (it, false))))
            && !filesystems.iter().all(|&it| has_option(cib, it, "ro"))
    });
    let ids =
        |filesystems: Vec<Element>| filesystems.into_iter().filter_map(|it| cib.attr(it, "id")).collect();
    by_disk.into_iter().map(|(disk, filesystems)| (disk, ids(filesystems))).collect()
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
fn usual_name(device: &str) -> Option<String> {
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
            "<cib><configuration><resources>{resources}</resources><constraints>{constraints}</constraints>\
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
