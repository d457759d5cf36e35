use super::samples::{AFTER_SPLIT, BEFORE_SPLIT};
use crate::commands::volume::adopt::{DiskCopy, Files, Verdict, compare, layout, objections, with_volume};
use crate::commands::volume::space::nearly_full;
use rhapsody_cib::Cib;
use rhapsody_inspect::drbd::config::Config;
use rhapsody_inspect::drbd::metadata::Metadata;
use rhapsody_ops::volume;
use rhapsody_procedures::volume::{Disk, Facts, Signature, Stage};
use rhapsody_requests::volume::VolumeSpace;

const NEW: &str = "0000000000000004:0000000000000000:0000000000000000:0000000000000000:0:0:0:0:0:0:0";
const UNRELATED: &str = "1111111111111110:0000000000000000:2222222222222220:0000000000000004:1:1:0:0:0:0:0";

fn inconsistent(line: &str) -> String {
    line.replace(":1:1:", ":0:0:")
}

fn copies(lines: [&str; 2], stage: Stage) -> [DiskCopy; 2] {
    [("n1", lines[0]), ("n2", lines[1])].map(|(node, line)| {
        let stamp =
            super::record(8).target(node).unwrap().stamp.at(if node == "n2" { stage } else { Stage::Sealed });
        let mut signatures = vec![Signature::new("drbd", &format!("{stamp:x}"))];
        signatures.extend((line != NEW).then(|| Signature::new("xfs", "uuid")));
        DiskCopy { node: node.to_owned(), metadata: Metadata::parse(line).unwrap(), signatures }
    })
}

fn verdict(first: &str, second: &str, is_second_stale: bool) -> Verdict {
    Verdict { nodes: [first.to_owned(), second.to_owned()], is_second_stale, fstype: "xfs".to_owned() }
}

#[test]
fn only_a_stale_copy_is_barred() {
    let (half, ahead) = (inconsistent(BEFORE_SPLIT), AFTER_SPLIT[0]);
    let rows = [
        ([BEFORE_SPLIT, BEFORE_SPLIT], verdict("n1", "n2", false)),
        // The lowest bit differs on a node that was primary.
        ([BEFORE_SPLIT, &BEFORE_SPLIT.replace("9E:", "9F:")], verdict("n1", "n2", false)),
        ([ahead, BEFORE_SPLIT], verdict("n1", "n2", true)),
        ([BEFORE_SPLIT, ahead], verdict("n2", "n1", true)),
        ([NEW, UNRELATED], verdict("n2", "n1", true)),
        ([&half, ahead], verdict("n2", "n1", true)),
        ([&half, BEFORE_SPLIT], verdict("n2", "n1", true)),
        ([BEFORE_SPLIT, &half], verdict("n1", "n2", true)),
    ];
    for (lines, expected) in rows {
        let found = compare("data", copies(lines, Stage::Sealed)).unwrap();
        assert_eq!(found, expected, "{lines:?}");
        let cib = with_volume(&Cib::empty(), "data", "/dev/drbd3", "/srv/data", &found).unwrap();
        let mirror = volume::find(&cib, "data").unwrap();
        assert_eq!(mirror.unbarred_node(&cib), found.is_second_stale.then_some(&*found.nodes[0]));
        assert_eq!(volume::parameter(&cib, mirror.filesystem(&cib).unwrap(), "fstype").unwrap(), "xfs");
    }
}

#[test]
fn copies_without_one_whole_newest_file_system_are_refused() {
    let (half, half_ahead) = (inconsistent(BEFORE_SPLIT), inconsistent(AFTER_SPLIT[0]));
    let rows = [
        (AFTER_SPLIT, Stage::Sealed, "have diverged"),
        ([BEFORE_SPLIT, UNRELATED], Stage::Sealed, "have diverged"),
        ([NEW, NEW], Stage::Prepared, "has not ended"),
        ([BEFORE_SPLIT, NEW], Stage::Prepared, "has not ended"),
        ([NEW, BEFORE_SPLIT], Stage::Formatting, "has not ended"),
        ([&half, &half], Stage::Sealed, "Inconsistent"),
        ([&half_ahead, BEFORE_SPLIT], Stage::Sealed, "n1 has the newest data, but is Inconsistent"),
    ];
    for (lines, stage, refusal) in rows {
        let reason = compare("data", copies(lines, stage)).unwrap_err();
        assert!(reason.contains(refusal) && !reason.contains("wipefs"), "{lines:?}: {reason}");
    }
    for kinds in [&[][..], &["LVM2_member"], &["ext4", "xfs"]] {
        let mut both = copies([AFTER_SPLIT[0], BEFORE_SPLIT], Stage::Sealed);
        both[0].signatures.splice(1.., kinds.iter().map(|kind| Signature::new(kind, "uuid")));
        assert!(compare("data", both).unwrap_err().contains("neither ext4 nor xfs"));
    }
}

#[test]
fn both_nodes_must_answer_with_the_same_file() {
    let text = super::record(8).file();
    let file = |text: &str| Ok(Config::parse(text).unwrap().resources.remove("data"));
    let with = |second, online: &[&str]| {
        let files: Files =
            vec![("n3".into(), Err("is older".into())), ("n1".into(), file(&text)), ("n2".into(), second)];
        layout("data", &files, online)
    };
    let (disks, minor) = with(file(&text), &["n1", "n2", "n3"]).unwrap();
    assert_eq!(
        (disks.map(|(node, disk)| node + &disk), minor),
        (["n1/dev/vg/1", "n2/dev/vg/2"].map(String::from), 3)
    );
    assert!(with(file(&text), &["n1"]).unwrap_err().contains("both nodes must answer"));
    let rows = [
        (Ok(None), "n2 lacks /etc/drbd.d/data.res"),
        (Err("no response".to_owned()), "no response"),
        (file(&text.replace("vg/2", "vg/9")), "differs"),
    ];
    for (second, refusal) in rows {
        assert!(with(second, &["n1", "n2"]).unwrap_err().contains(refusal), "{refusal}");
    }
    assert!(layout("data", &vec![("n1".into(), Ok(None))], &["n1"]).unwrap_err().contains("no node"));
}

#[test]
fn what_is_in_use_is_not_adopted() {
    let mut disk = Disk::default();
    assert!(objections("data", "/dev/x", &Facts::new(Ok(disk.clone()), Ok(8), Vec::new())).is_empty());
    (disk.uses, disk.flaws) = (vec!["is mounted".into()], vec!["is named in /etc/fstab".into()]);
    let mut facts = Facts::new(Ok(disk), Ok(8), vec!["/srv/data has files".into()]);
    facts.is_up = true;
    assert_eq!(objections("data", "/dev/x", &facts).len(), 4);

    let refusal = |name, device, mount| {
        with_volume(&super::cib(), name, device, mount, &verdict("n1", "n2", false)).err().unwrap()
    };
    assert!(refusal("other", "/dev/drbd3", "/srv/other").contains("data-fs uses /dev/drbd3"));
    assert!(refusal("other", "/dev/drbd4", "/srv/data/below").contains("overlaps"));
    assert!(refusal("data", "/dev/drbd4", "/srv/other").contains("is taken"));
}

#[test]
fn a_volume_is_nearly_full_by_its_space_or_its_inodes_and_that_blocks_nothing() {
    let found = |used, available, inodes| {
        let mut space = VolumeSpace::default();
        (space.used_bytes, space.available_bytes, space.used_inodes_percent) = (used, available, inodes);
        nearly_full("data", &space)
    };
    assert!(found(89, 11, 89).is_none() && found(0, 0, 0).is_none());
    assert!(found(1, 99, 95).unwrap().text.contains("95% of its inodes"));
    let full = found(u64::MAX, 0, 0).unwrap();
    assert!(full.text.contains("100% of its space") && full.kind.row().traits.is_empty());
}
