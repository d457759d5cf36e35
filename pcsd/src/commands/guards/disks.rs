//! Refuses a new `Filesystem` whose disk a node mounts at boot, or another resource mounts under another name.

use super::checks::online_cluster_nodes;
use crate::commands::calls::{CLUSTER_SURVEY_PART, expecting};
use crate::commands::rolling::survey::Request;
use crate::commands::volume::examination::table;
use crate::run::{Ctx, Done, on_nodes, stop_unless};
use rhapsody_cib::{Cib, double_mounts};
use rhapsody_host::Paths;
use rhapsody_ops::guards::Change;
use rhapsody_reports::{Message, Report, messages};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::time::Duration;

const NODE_TIMEOUT: Duration = Duration::from_secs(8);
/// The types in fstab whose source is no disk, and may be a path on a mount that hangs.
const WITHOUT_DISK: [&str; 6] = ["none", "bind", "nfs", "nfs4", "cifs", "tmpfs"];

/// What a node knows of the disks that it was asked about.
#[derive(Default, Serialize, Deserialize)]
pub struct Disks {
    /// The names that `/etc/fstab` mounts at boot, each with its mount point.
    at_boot: BTreeMap<String, String>,
    /// The names that stand for the same device as an earlier name, each with that name.
    aliases: BTreeMap<String, String>,
}

pub async fn before_change(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    let added = Change::new(old, new, rhapsody_host::unix_seconds() as i64).added_disks();
    if added.is_empty() || rhapsody_fencing::nodes::members(new).len() < 2 {
        return Ok(());
    }
    let request = Request::Disks(double_mounts::exclusive_disks(new).map(|(_, disk)| disk).collect());
    let nodes = online_cluster_nodes(&ctx.app, old);
    let mut found = Vec::new();
    for (node, response) in
        on_nodes::run(ctx, &nodes, expecting(CLUSTER_SURVEY_PART), request, NODE_TIMEOUT).await
    {
        let response: Result<Result<Disks, String>, _> = response;
        match response.map_err(|error| error.to_string()).flatten() {
            Ok(disks) => found.extend(findings(new, &added, &node, &disks)),
            Err(reason) => ctx.warning(messages::disk_not_examined(&node, &reason)),
        }
    }
    found.dedup();
    let is_accepted = forced || found.is_empty();
    ctx.report_all(found.into_iter().map(|finding| Report::unless_forced(forced, finding)).collect());
    stop_unless(is_accepted)
}

fn findings(cib: &Cib, added: &[(&str, String)], node: &str, disks: &Disks) -> Vec<Message> {
    let is_added = |id: &&str| added.iter().any(|(added, _)| added == id);
    let mut found = Vec::new();
    for (filesystem, disk) in double_mounts::exclusive_disks(cib) {
        if let Some(id) = cib.attr(filesystem, "id").filter(is_added)
            && let Some(point) = disks.at_boot.get(&disk)
            && !double_mounts::may_be_local_on(cib, filesystem, &disk, node)
        {
            found.push(messages::disk_mounted_at_boot(id, &disk, node, point));
        }
    }
    // The guard of the configuration reports the mounts that have one name.
    let known = double_mounts::find(cib);
    for (disk, ids) in double_mounts::find_with_aliases(cib, &disks.aliases) {
        if ids.iter().any(is_added) && known.get(&disk) != Some(&ids) {
            found.push(messages::disk_has_two_names(&disk, &ids));
        }
    }
    found
}

/// Blocks, because it looks at files.
pub fn examine(paths: &Paths, names: BTreeSet<String>) -> Result<Disks, String> {
    let number = |name: &str| {
        let metadata = paths.at(name).metadata().ok()?;
        metadata.file_type().is_block_device().then(|| metadata.rdev())
    };
    let mut at_boot = Vec::new();
    for fields in table(paths, "/etc/fstab")? {
        let [source, point, rest @ ..] = &fields[..] else { continue };
        let has_option = |name| rest.get(1).is_some_and(|all| all.split(',').any(|it| it == name));
        let is_mounted = !has_option("noauto") || has_option("x-systemd.automount");
        let has_disk =
            !rest.first().is_some_and(|kind| WITHOUT_DISK.contains(&kind.as_str())) && !has_option("bind");
        if is_mounted && has_disk {
            let name = double_mounts::usual_name(source).unwrap_or_else(|| source.clone());
            at_boot.push((name.starts_with('/').then(|| number(&name)).flatten(), name, point.clone()));
        }
    }
    let (mut disks, mut first_names) = (Disks::default(), BTreeMap::new());
    for name in names.into_iter().filter(|name| name.starts_with("/dev/")) {
        let device = number(&name);
        let entry = at_boot
            .iter()
            .find(|(other, source, _)| *source == name || (device.is_some() && *other == device));
        disks.at_boot.extend(entry.map(|(.., point)| (name.clone(), point.clone())));
        let first = device.map(|device| first_names.entry(device).or_insert_with(|| name.clone()).clone());
        disks.aliases.extend(first.filter(|first| *first != name).map(|first| (name, first)));
    }
    Ok(disks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_entry_that_a_boot_mounts_counts() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        for (fstab, expected) in [
            ("UUID=\"1-2\" /srv ext4 defaults 0 0\r\n", true),
            ("/dev/disk/by-uuid/1-2\t/srv", true),
            ("UUID=1-2 /srv ext4 noauto,x-systemd.automount", true),
            ("UUID=1-2 /srv ext4 rw,noauto", false),
            (" # UUID=1-2 /srv ext4 defaults\nUUID=1-3 / ext4 defaults\n", false),
        ] {
            rhapsody_host::files::write_volatile(&paths.at("/etc/fstab"), fstab.as_bytes(), 0o600).unwrap();
            let disks = examine(&paths, ["/dev/disk/by-uuid/1-2".to_owned()].into()).unwrap();
            assert_eq!(!disks.at_boot.is_empty(), expected, "{fstab}");
        }
    }

    #[test]
    fn a_node_shows_a_mount_at_boot_and_a_second_name_but_may_have_a_disk_of_its_own() {
        let filesystem = |id: &str| {
            format!(
                "<primitive id='{id}' type='Filesystem'><instance_attributes>\
                 <nvpair name='device' value='/dev/{id}'/></instance_attributes></primitive>"
            )
        };
        let cib = Cib::parse(&format!(
            "<cib><configuration><nodes><node uname='n1'/><node uname='n2'/></nodes><resources>{}{}</resources>\
             <constraints><rsc_location id='l' rsc='b' node='n2' score='-INFINITY'/></constraints></configuration></cib>",
            filesystem("a"),
            filesystem("b")
        ))
        .unwrap();
        let of_b = |value: &str| BTreeMap::from([("/dev/b".to_owned(), value.to_owned())]);
        let at_boot = Disks { at_boot: of_b("/srv"), ..Disks::default() };
        let alias = Disks { aliases: of_b("/dev/a"), ..Disks::default() };
        let count = |node, disks| findings(&cib, &[("b", "/dev/b".to_owned())], node, disks).len();
        assert_eq!([count("n1", &at_boot), count("n2", &at_boot), count("n1", &alias)], [1, 0, 1]);
    }
}
