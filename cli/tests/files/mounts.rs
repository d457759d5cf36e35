//! Tests the ties between mirrors, disks, file systems and their services.

use super::{TestDir, run, stderr, stdout};
use std::os::unix::process::CommandExt;

const MIRROR: &str = "resource create drbd ocf:linbit:drbd drbd_resource=data promotable --force";
const FILES: &str =
    "resource create files ocf:heartbeat:Filesystem device=/dev/drbd0 directory=/srv/data --force";
const WITH: &str = "constraint colocation add files with Promoted drbd-clone id=with-mirror";
const AFTER: &str = "constraint order promote drbd-clone then start files id=after-mirror";
const SERVICE: &str = "resource create-service shop unit=shop address=192.0.2.10/24 volume=data --force";
const REFUSAL: &str = "could run without the mount on /srv/data";

fn with(lines: &[&str]) -> TestDir {
    let dir = TestDir::new();
    lines.iter().for_each(|line| drop(stdout(&dir, line)));
    dir
}

fn shop() -> TestDir {
    with(&[MIRROR, FILES, WITH, AFTER, SERVICE])
}

/// Whether the command has succeeded, and its reports.
fn attempt(dir: &TestDir, line: &str, input: &str) -> (bool, String) {
    let output = run(dir, line, input.as_bytes());
    (output.status.success(), stderr(&output))
}

#[test]
fn each_way_to_untie_a_service_needs_force_except_under_the_name_pcs() {
    let dir = shop();
    let sound = dir.text();
    for line in [
        "resource delete files drbd-clone",
        "constraint delete order-files-shop-mandatory",
        "constraint colocation remove shop files",
        "constraint order remove shop",
        "resource ungroup shop",
        "resource group remove shop shop-unit",
        "resource group add other shop-unit",
        "resource update files directory=/srv/other --force",
    ] {
        let unforced = line.trim_end_matches(" --force");
        // Without its agent, an update is refused for that.
        if unforced == line {
            let (is_done, reports) = attempt(&dir, line, "");
            assert!(
                !is_done && reports.contains(REFUSAL) && reports.contains("--force"),
                "{line}: {reports}"
            );
            assert_eq!(dir.text(), sound, "{line}");
        }
        let as_pcs = super::rhapsody(&dir.file(), line).arg0("pcs").output().unwrap();
        assert!(as_pcs.status.success() && stderr(&as_pcs).contains(REFUSAL), "{line}: {}", stderr(&as_pcs));
        std::fs::write(dir.file(), &sound).unwrap();
        let (is_done, reports) = attempt(&dir, &format!("{unforced} --force"), "");
        assert!(is_done && reports.contains(REFUSAL), "{line}: {reports}");
        std::fs::write(dir.file(), &sound).unwrap();
    }
}

#[test]
fn a_change_that_leaves_no_enabled_service_untied_is_made() {
    let renamed = "resource delete files\n\
        resource create new ocf:heartbeat:Filesystem device=/dev/drbd0 directory=/srv/data/ --force\n\
        constraint colocation set new shop\nconstraint order set new shop";
    for (lines, warning) in [
        ("resource group remove shop shop-address", None),
        ("resource delete shop files drbd-clone", None),
        (renamed, None),
        ("resource disable shop\nresource delete files", Some("once enabled")),
        ("resource unclone drbd-clone", Some("'files' lacks its colocation")),
    ] {
        let (is_done, reports) = attempt(&shop(), "batch", lines);
        assert!(is_done, "{lines}: {reports}");
        assert!(
            warning.map_or(!reports.contains("after this change"), |it| reports.contains(it)),
            "{reports}"
        );
    }
}

#[test]
fn an_order_ties_only_a_service_that_shares_the_node_of_the_mount() {
    for (colocation, is_tied) in [
        ("constraint colocation add a with Promoted drbd-clone", true),
        ("constraint colocation add files with a", true),
        ("constraint location a prefers n1", false),
    ] {
        let dir = with(&[MIRROR, FILES, WITH, AFTER, "constraint order files then a", colocation]);
        let (is_done, reports) = attempt(&dir, "resource delete files", "");
        assert_eq!((!is_done, reports.contains(REFUSAL)), (is_tied, is_tied), "{colocation}: {reports}");
    }
}

#[test]
fn a_mount_stays_guarded_after_its_mirror_is_deleted() {
    let dir = shop();
    stdout(&dir, "resource delete drbd-clone");
    assert!(!attempt(&dir, "resource delete files", "").0);
}

#[test]
fn in_a_batch_only_the_command_that_unties_can_force_it() {
    let other = "resource create x ocf:none:None --force";
    assert!(!attempt(&shop(), "batch", &format!("{other}\nresource delete files")).0);
    assert!(!attempt(&shop(), "batch", &format!("resource delete files\n{other}")).0);
    assert!(attempt(&shop(), "batch", "resource delete files --force").0);
    assert!(attempt(&shop(), "batch --force", "resource delete files").0);
}

const LOST: &str = "has lost its mount on /srv/my data";
const RECORD: &str = r#"name="rhapsody-lost-mount""#;

/// A command that creates a file system, which is not refused for its absent agent.
fn filesystem(id: &str, words: &str) -> String {
    format!("resource create {id} ocf:heartbeat:Filesystem {words} --force")
}

#[test]
fn a_shared_a_cloned_and_a_network_mount_are_guarded_for_the_services_that_use_files() {
    let (nfs, disk) = ("device=nas:/data directory=/srv/data", "device=/dev/sdb directory=/srv/data");
    let [cloned, plain] = [filesystem("files", &format!("{nfs} clone")), filesystem("files", disk)];
    let [address, volume] =
        ["IPaddr2", "LVM-activate"].map(|it| format!("resource create x ocf:heartbeat:{it} --force"));
    let [follow, lead] = ["files with x", "a with x"].map(|it| format!("constraint colocation add {it}"));
    let cases: [(&[&str], bool); 6] = [
        (&[&plain, "resource group add g files a"], true),
        (&[&plain, "resource group add g a files"], false),
        (&[&plain, &address, "resource group add g files x"], false),
        (&[&plain, &volume, &follow, &lead, "constraint order files then a"], true),
        (&[&cloned, "constraint order files-clone then a"], true),
        (&[&cloned], false),
    ];
    for (lines, is_refused) in cases {
        let (is_done, reports) = attempt(&with(lines), "resource delete files", "");
        assert_eq!([!is_done, reports.contains(REFUSAL)], [is_refused; 2], "{lines:?}: {reports}");
    }
}

/// The group `g` is disabled, and its member `a` has lost its mount.
fn without_mount() -> TestDir {
    let dir = TestDir::new();
    let files = filesystem("files", "device=/dev/sdb 'directory=/srv/my data'");
    assert!(attempt(&dir, "batch", &format!("{files}\nresource group add g files a")).0);
    stdout(&dir, "resource disable g");
    let (is_done, reports) = attempt(&dir, "resource delete files", "");
    assert!(is_done && reports.contains("once enabled"), "{reports}");
    dir
}

#[test]
fn each_way_to_enable_a_service_that_has_lost_its_mount_is_refused() {
    let dir = without_mount();
    let disabled = dir.text();
    for line in [
        "resource enable g",
        "resource meta g target-role=",
        "resource meta a target-role=Started rhapsody-lost-mount=",
        "resource ungroup g",
    ] {
        for (command, input) in [(line, ""), ("batch", line)] {
            let (is_done, reports) = attempt(&dir, command, input);
            assert!(!is_done && reports.contains(LOST) && reports.contains("--force"), "{line}: {reports}");
            assert_eq!(dir.text(), disabled, "{line}");
        }
    }
    stdout(&dir, "resource enable g --force");
    assert!(!dir.text().contains(RECORD));
    ["resource disable g", "resource enable g"].iter().for_each(|line| drop(stdout(&dir, line)));
}

#[test]
fn the_record_of_a_lost_mount_stays_until_the_service_is_tied_again() {
    let dir = without_mount();
    assert!(attempt(&dir, "resource meta a rhapsody-lost-mount=", "").1.contains("once enabled"));
    let file = stdout(&dir, "config export");
    assert!(attempt(&dir, "apply input --force", &file).0);
    assert!(attempt(&dir, "batch", &filesystem("new", "device=/dev/sdc 'directory=/srv/my data/'")).0);
    stdout(&dir, "constraint colocation add g with new");
    assert!(attempt(&dir, "resource enable g", "").1.contains(LOST));
    stdout(&dir, "constraint order new then g");
    assert!(!dir.text().contains(RECORD));
    stdout(&dir, "resource enable g");
}

#[test]
fn a_batch_records_a_lost_mount_and_a_disabled_service_can_be_taken_apart_in_any_order() {
    let dir =
        with(&[&filesystem("files", "device=/dev/sdb directory=/srv/data"), "resource group add g files a"]);
    assert!(attempt(&dir, "batch", "resource disable a\nresource delete files").0);
    assert!(!attempt(&dir, "resource enable a", "").0);
    stdout(&dir, "resource delete g");
}

#[test]
fn one_disk_gets_a_second_mount_only_on_the_same_node() {
    let [files, more] =
        ["files", "more"].map(|id| filesystem(id, &format!("device=/dev/sdb directory=/srv/{id}")));
    let dir = with(&[&files, &format!("{more} --disabled")]);
    let is_refused = |line| {
        let (is_done, reports) = attempt(&dir, line, "");
        assert!(is_done || reports.contains("could mount /dev/sdb on different nodes"), "{line}: {reports}");
        !is_done
    };
    assert!(is_refused("resource enable more"));
    assert!(!is_refused("constraint colocation add more with files id=together"));
    assert!(!is_refused("resource enable more"));
    assert!(is_refused("constraint delete together"));

    // A cluster with the fault shows it, and can be changed and repaired.
    assert!(!is_refused("constraint delete together --force"));
    assert!(
        String::from_utf8_lossy(&run(&dir, "cluster check", b"").stdout).contains("disk-mounted-twice@files")
    );
    assert!(!is_refused("resource meta more priority=1"));
    assert!(!is_refused("resource group add g files more"));
}

#[test]
fn a_service_waits_for_every_file_system_of_its_volume_and_for_no_other() {
    let dir = with(&[
        MIRROR,
        FILES,
        WITH,
        "resource create logs ocf:heartbeat:Filesystem device=/dev/drbd1 directory=/srv/logs --force",
        "constraint colocation add logs with Promoted drbd-clone",
        "resource create share ocf:heartbeat:Filesystem device=nas:/share directory=/srv/share --force",
        "constraint colocation add share with Promoted drbd-clone",
        SERVICE,
    ]);
    let orders = stdout(&dir, "constraint order");
    let is_awaited = |id| orders.contains(&format!("'{id}' then start resource 'shop'"));
    assert_eq!(["files", "logs", "share"].map(is_awaited), [true, true, false], "{orders}");
}

/// The commands that the check advises for the file systems that are not tied.
fn advice(dir: &TestDir) -> Vec<String> {
    let check: serde_json::Value =
        serde_json::from_slice(&run(dir, "cluster check --json", b"").stdout).unwrap();
    let findings = check["findings"].as_array().unwrap().iter();
    let findings = findings.filter(|it| it["id"].as_str().unwrap().starts_with("mount-not-tied@"));
    let commands = findings.flat_map(|it| it["fix"].as_str().unwrap().split('\'').skip(1).step_by(2));
    commands.map(|line| line.trim_start_matches("rhapsody ").to_owned()).collect()
}

#[test]
fn the_check_names_each_loose_tie_to_a_mirror_and_its_advice_repairs_it() {
    for constraints in [
        &[WITH][..],
        &[AFTER],
        &[],
        &[AFTER, "constraint colocation add files with drbd-clone"],
        &[AFTER, "constraint colocation add Promoted drbd-clone with files"],
        &[AFTER, "constraint colocation add files with Promoted drbd-clone score=100"],
        &[WITH, "constraint order drbd-clone then files"],
        &[WITH, "constraint order promote drbd-clone then start files kind=Optional"],
    ] {
        let dir = with(&[&[MIRROR, FILES], constraints].concat());
        let commands = advice(&dir);
        assert!(!commands.is_empty(), "{constraints:?}");
        commands.iter().for_each(|line| drop(stdout(&dir, line)));
        assert_eq!(advice(&dir), [""; 0], "{constraints:?}");
    }
}

#[test]
fn the_check_accepts_ties_through_a_volume_group_and_through_another_mirror() {
    let dir = with(&[
        MIRROR,
        "resource create second ocf:linbit:drbd drbd_resource=logs promotable --force",
        "constraint colocation add Promoted second-clone with Promoted drbd-clone",
        "resource create lvm ocf:heartbeat:LVM-activate vgname=data --force group store",
        "resource create files ocf:heartbeat:Filesystem device=/dev/data/lv directory=/srv/data --force group store",
        "resource create logs ocf:heartbeat:Filesystem device=/dev/drbd1 directory=/srv/logs --force group store",
        "constraint colocation add store with Promoted drbd-clone",
        "constraint order set drbd-clone second-clone action=promote sequential=false set store action=start",
    ]);
    assert_eq!(advice(&dir), [""; 0]);
}

/// A group with two disks, followed by the export of a directory.
fn file_server(export: &str) -> TestDir {
    with(&[
        &filesystem("old", "device=/dev/sdb directory=/srv/old group g"),
        &filesystem("home", "device=/dev/sdc directory=/srv/home group g"),
        &format!("resource create share ocf:heartbeat:exportfs {export} --force group g"),
    ])
}

#[test]
fn a_mount_can_go_if_the_parameters_name_only_another_one() {
    for (export, is_accepted) in [
        ("directory=/srv/home/all tool=/usr/bin/tool", true),
        ("directory=/srv/home options=log=/srv/old/log", false),
        ("directory=/srv/home root=/srv", false),
        ("directory=/srv/homes", false),
        ("fsid=1", false),
    ] {
        let (is_done, reports) = attempt(&file_server(export), "resource delete old", "");
        assert_eq!(
            [is_done, reports.contains("no longer has the mount")],
            [is_accepted; 2],
            "{export}: {reports}"
        );
    }
    assert!(!attempt(&file_server("directory=/srv/home"), "resource ungroup g", "").0);
}

#[test]
fn a_disabled_service_follows_its_mount_point() {
    let dir = file_server("directory=/srv/home");
    stdout(&dir, "resource disable g");
    stdout(&dir, "resource update home directory=/srv/new --force");
    assert!(!attempt(&dir, "resource enable g", "").0);
    stdout(&dir, "resource update share directory=/srv/new --force");
    assert!(!dir.text().contains(RECORD));
    stdout(&dir, "resource enable g");
}

#[test]
fn a_mount_unit_is_guarded_and_can_be_replaced_by_a_file_system() {
    let dir = with(&["resource create files systemd:srv-data.mount --force", "resource group add g files a"]);
    assert!(attempt(&dir, "resource delete files", "").1.contains(REFUSAL));
    let new = filesystem("new", "device=/dev/sdb directory=/srv/data");
    let (is_done, reports) =
        attempt(&dir, "batch", &format!("resource delete files\n{new}\nresource group add g new --before a"));
    assert!(is_done && !reports.contains(REFUSAL), "{reports}");
}
