use super::samples::{AFTER_SPLIT, BEFORE_SPLIT, DUMP_8};
use crate::commands::volume::attach::judge;
use crate::commands::volume::diagnosis::{Diagnosis, diagnose, obstacle_to_removal};
use crate::commands::volume::survey::Reading;
use rhapsody_inspect::drbd::config::Config;
use rhapsody_inspect::drbd::state::{Generations, State};
use rhapsody_ops::volume;
use rhapsody_procedures::volume::Reply;
use rhapsody_reports::conditions::Kind;
use rhapsody_requests::volume::VolumeState;

type Edit<T> = fn(&mut T);

const PRIMARY: &str = "Primary UpToDate Connected UpToDate";
const SECONDARY: &str = "Secondary UpToDate Connected UpToDate";

/// `words` are the role and the disk, and then the connection, the peer's disk and a percentage if there are any.
pub fn reading(host: &str, words: &str) -> Reading {
    let words: Vec<&str> = words.split(' ').collect();
    let mut status = format!("data role:{}\n  volume:0 disk:{}\n      size:1024\n", words[0], words[1]);
    if let [_, _, connection, disk, percent @ ..] = &words[..] {
        status += &format!(
            "  peer connection:{connection}\n    volume:0 peer-disk:{disk} done:{}",
            percent.concat()
        );
    }
    let (config, state) = (Ok(config(DUMP_8)), State::parse(&status).map(Some));
    Reading {
        host: host.to_owned(),
        config,
        state,
        generations: Vec::new(),
        serial: None,
        sector_bytes: None,
        version: Some(8),
        defects: Default::default(),
    }
}

fn config(dump: &str) -> Option<rhapsody_inspect::drbd::config::Resource> {
    Config::parse(dump).unwrap().resources.remove("data")
}

fn pair(first: &str, second: &str) -> Vec<Reply<Reading>> {
    vec![Ok(reading("n1", first)), Ok(reading("n2", second))]
}

pub fn judged(readings: Vec<Reply<Reading>>, is_barred: bool) -> Diagnosis {
    let mut cib = super::cib();
    let mirror = volume::find(&cib, "data").unwrap();
    let bar = mirror.bars(&cib).next().unwrap().element();
    if !is_barred {
        cib.remove(bar);
    }
    let nodes = ["n1", "n2", "n3"];
    diagnose(
        &cib,
        &mirror,
        &nodes,
        &nodes.map(str::to_owned).into_iter().zip(readings).collect(),
        &Default::default(),
    )
}

fn summary(diagnosis: &Diagnosis) -> (VolumeState, Vec<(Kind, &str)>) {
    (diagnosis.volume.state, diagnosis.conditions.iter().map(|it| (it.kind, it.node())).collect())
}

#[test]
fn each_state_of_the_copies_names_the_node_that_is_behind() {
    use VolumeState::*;
    let rows = [
        (
            "Primary UpToDate Connected Inconsistent 41.9",
            "Secondary Inconsistent Connected UpToDate 41.9",
            Resyncing,
            "at 41%",
        ),
        (
            "Primary UpToDate Connecting Outdated",
            "Secondary UpToDate Connecting DUnknown",
            Degraded,
            "repair the network",
        ),
        (
            "Primary UpToDate",
            "Secondary UpToDate Connecting DUnknown",
            Degraded,
            "'drbdadm connect data' on n1",
        ),
        (
            "Primary UpToDate Connected Diskless",
            "Secondary Diskless Connected UpToDate",
            Degraded,
            "volume attach data n2",
        ),
        // The secondary has not noticed yet.
        ("Primary UpToDate Connecting DUnknown", SECONDARY, Degraded, "in the view of its primary"),
    ];
    for (first, second, state, words) in rows {
        let diagnosis = judged(pair(first, second), true);
        assert_eq!(summary(&diagnosis), (state, vec![(Kind::MirrorDegraded, "n2")]), "{first}, {second}");
        assert!(diagnosis.volume.problems[0].contains(words), "{:?}", diagnosis.volume.problems);
    }
    let alone = judged(vec![Ok(reading("n1", "Primary UpToDate Connecting Outdated"))], true);
    assert_eq!(summary(&alone), (Degraded, vec![(Kind::MirrorDegraded, "n2")]));
    let healthy = judged(pair(PRIMARY, SECONDARY), false);
    assert_eq!((summary(&healthy), healthy.volume.mount.as_deref()), ((Mirrored, vec![]), Some("/srv/data")));
    assert_eq!(summary(&judged(Vec::new(), true)), (Stopped, vec![]));
}

#[test]
fn what_cannot_be_read_is_not_sound() {
    let silent = judged(vec![Ok(reading("n1", PRIMARY)), Err("no response".to_owned())], true);
    assert_eq!(summary(&silent), (VolumeState::Unknown, vec![(Kind::MirrorUnknown, "n2")]));
    let broken = Reading { config: Err("parse error".to_owned()), ..reading("n2", SECONDARY) };
    assert_eq!(
        summary(&judged(vec![Ok(reading("n1", PRIMARY)), Ok(broken)], false)).1,
        [(Kind::MirrorUnknown, "n2")]
    );
}

#[test]
fn the_configuration_is_judged_while_the_link_is_up() {
    let rows = [
        (DUMP_8.replace("fence-peer  ", "#"), "n2", Kind::MirrorUnfenced),
        (DUMP_8.replace("  C;", " B;"), "n2", Kind::MirrorDiscards),
        (DUMP_8.to_owned(), "n2.example.com", Kind::MirrorName),
    ];
    for (dump, host, kind) in rows {
        let second = Reading { config: Ok(config(&dump)), ..reading(host, SECONDARY) };
        let diagnosis = judged(vec![Ok(reading("n1", PRIMARY)), Ok(second)], false);
        assert_eq!(summary(&diagnosis), (VolumeState::Mirrored, vec![(kind, "n2")]));
    }
}

#[test]
fn the_file_of_a_stopped_mirror_is_judged_only_on_its_hosts() {
    let (cib, nodes) = (super::cib(), ["n1", "n2", "n3"]);
    let idle = nodes.map(|node| {
        let config = if node == "n2" {
            Err("no drbdadm".to_owned())
        } else {
            Ok(config(&DUMP_8.replace("fence-peer  ", "#")))
        };
        (node.to_owned(), Ok(Reading { config, state: Ok(None), ..reading(node, SECONDARY) }))
    });
    let diagnosis =
        diagnose(&cib, &volume::find(&cib, "data").unwrap(), &nodes, &Default::default(), &idle.into());
    assert_eq!(summary(&diagnosis), (VolumeState::Stopped, vec![(Kind::MirrorUnfenced, "n1")]));
}

#[test]
fn a_constraint_may_be_deleted_only_on_the_word_of_a_primary() {
    for (first, is_advised) in [(PRIMARY, true), (SECONDARY, false)] {
        let diagnosis = judged(pair(first, SECONDARY), true);
        assert_eq!(summary(&diagnosis).1, [(Kind::MirrorBarred, "")]);
        assert_eq!(diagnosis.volume.problems[0].contains("constraint delete"), is_advised);
    }
}

#[test]
fn a_split_brain_has_both_choices_and_a_disconnection_has_none() {
    let with = |generations: [&str; 2]| {
        let mut readings = pair("Primary UpToDate", "Secondary UpToDate");
        for (reading, line) in readings.iter_mut().flatten().zip(generations) {
            reading.generations = vec![Generations::parse(line).unwrap()];
        }
        judged(readings, true)
    };
    assert_eq!(summary(&with([AFTER_SPLIT[0], BEFORE_SPLIT])).1, [(Kind::MirrorDegraded, "n2")]);
    let split = with(AFTER_SPLIT);
    assert_eq!(summary(&split), (VolumeState::Split, vec![(Kind::MirrorSplit, "n1")]));
    let (keeps_n1, keeps_n2) = split.volume.problems[0].split_once("keep the data of n2").unwrap();
    assert!(
        keeps_n1.contains("discard all that n2 has written")
            && keeps_n1.contains("--discard-my-data data' on n2")
    );
    assert!(
        keeps_n2.contains("ban data-drbd-clone n1 --promoted")
            && keeps_n2.contains("--discard-my-data data' on n1")
    );
}

#[test]
fn a_node_may_leave_only_if_one_with_all_data_stays() {
    let tied = ["n1", "n2"].map(str::to_owned);
    let may_leave = |readings, node: &str| {
        obstacle_to_removal(&judged(readings, false).volume, &tied, &[node.to_owned()]).is_none()
    };
    let cut = || pair("Primary UpToDate Connecting Outdated", "Secondary UpToDate Connecting DUnknown");
    assert!(
        may_leave(pair(PRIMARY, SECONDARY), "n1") && may_leave(cut(), "n2") && may_leave(Vec::new(), "n3")
    );
    assert!(!may_leave(cut(), "n1") && !may_leave(Vec::new(), "n1"));
}

#[test]
fn only_a_promoted_node_is_a_source_and_only_for_a_node_without_a_disk() {
    let mirror = volume::find(&super::cib(), "data").unwrap();
    let (lost, down) =
        (reading("n2", "Secondary Diskless"), Reading { state: Ok(None), ..reading("n2", SECONDARY) });
    let unknown = Reading { state: Err("no response".to_owned()), ..lost.clone() };
    let rows = [
        ("Primary UpToDate", &lost, true),
        ("Primary UpToDate", &down, true),
        ("Primary UpToDate", &unknown, false),
        ("Primary UpToDate", &reading("n2", "Secondary Inconsistent"), false),
        ("Secondary UpToDate", &lost, false),
        ("Primary Diskless", &lost, false),
    ];
    for (source, target, is_allowed) in rows {
        assert_eq!(
            judge(&mirror, "n1", &reading("n1", source), "n2", target).is_ok(),
            is_allowed,
            "{source}, {target:?}"
        );
    }
}

#[test]
fn protection_that_cannot_work_is_named_with_the_lines_for_the_version() {
    let edits: [(Edit<Reading>, Kind, &str); 5] = [
        (|it| it.defects.of_programs = vec!["it is absent".into()], Kind::MirrorUnfenced, "'disk { fencing"),
        (
            |it| (it.defects.lacks_unfencing, it.version) = (true, Some(9)),
            Kind::MirrorUnfenced,
            "'net { fencing",
        ),
        (
            |it| (it.defects.lacks_unfencing, it.version) = (true, None),
            Kind::MirrorUnfenced,
            "for DRBD 8.4, or",
        ),
        (
            |it| it.defects.missing_tools = ["cibadmin".into()].into(),
            Kind::MirrorTools,
            "PATH=/run/rhapsody/sbin",
        ),
        (
            |it| it.config = Ok(config(&format!("common {{ options {{ quorum majority; }} }} {DUMP_8}"))),
            Kind::MirrorQuorum,
            "quorum off",
        ),
    ];
    for (edit, kind, words) in edits {
        let mut second = reading("n2", SECONDARY);
        edit(&mut second);
        let diagnosis = judged(vec![Ok(reading("n1", PRIMARY)), Ok(second)], false);
        assert_eq!(summary(&diagnosis), (VolumeState::Mirrored, vec![(kind, "n2")]));
        assert!(diagnosis.volume.problems[0].contains(words), "{:?}", diagnosis.volume.problems);
    }
}

#[test]
fn connected_copies_can_differ_be_suspended_or_lack_quorum() {
    let rows: [(usize, Edit<State>, &str, &str); 4] = [
        (0, |it| it.peers[0].out_of_sync_bytes = 4 << 20, "n2", "differs from its peer in 4.0 MiB"),
        (1, |it| it.peers[0].out_of_sync_bytes = 4096, "n2", "drbdadm connect data' on n2"),
        (0, |it| it.own.suspended = Some("user".into()), "n1", "has suspended all writes (user)"),
        (1, |it| it.own.lacks_quorum = true, "n2", "lacks DRBD's quorum"),
    ];
    for (index, edit, node, words) in rows {
        let mut readings = pair(PRIMARY, SECONDARY);
        edit(readings[index].as_mut().unwrap().state.as_mut().unwrap().as_mut().unwrap());
        let diagnosis = judged(readings, false);
        assert_eq!(summary(&diagnosis), (VolumeState::Degraded, vec![(Kind::MirrorDegraded, node)]));
        assert!(diagnosis.volume.problems[0].contains(words), "{:?}", diagnosis.volume.problems);
    }
}

#[test]
fn each_command_quotes_drbds_name() {
    let cib = super::cib();
    let mut mirror = volume::find(&cib, "data").unwrap();
    mirror.name = "a;b".to_owned();
    let mut split = pair("Primary UpToDate", "Secondary UpToDate");
    for (reading, line) in split.iter_mut().flatten().zip(AFTER_SPLIT) {
        reading.generations = vec![Generations::parse(line).unwrap()];
    }
    let with_config =
        |config| vec![Ok(Reading { config, ..reading("n1", PRIMARY) }), Err("no response".to_owned())];
    let situations = [
        split,
        pair("Primary UpToDate", "Secondary UpToDate"),
        pair("Primary UpToDate Connected Diskless", "Secondary Diskless Connected UpToDate"),
        with_config(Ok(None)),
        with_config(Ok(config(&DUMP_8.replace("fence-peer  ", "#")))),
    ];
    for readings in situations {
        let readings = ["n1", "n2"].map(str::to_owned).into_iter().zip(readings).collect();
        let conditions = diagnose(&cib, &mirror, &["n1", "n2"], &readings, &Default::default()).conditions;
        let advice: String = conditions.iter().flat_map(|it| &it.fix).map(ToString::to_string).collect();
        assert!(advice.contains(" 'a;b'") && !advice.contains(" a;b"), "{advice}");
    }
}

#[test]
fn the_heading_has_each_mount_point_of_the_mirror_and_none_of_another() {
    let minor = config(DUMP_8).unwrap().hosts[0].volumes[0].minor.unwrap();
    let files = [
        ("a", format!("/dev/drbd{minor}")),
        ("b", "/dev/drbd77".to_owned()),
        ("c", "/dev/drbd/by-res/data/1".to_owned()),
    ];
    let files = files.map(|(id, device)| {
        format!(
            "<primitive id='{id}' class='ocf' type='Filesystem'><instance_attributes>
             <nvpair name='device' value='{device}'/><nvpair name='directory' value='/{id}'/>
             </instance_attributes></primitive>"
        )
    });
    let cib = rhapsody_cib::Cib::parse(&format!(
        "<cib><configuration><resources><master id='m'><primitive id='d' class='ocf' type='drbd'>
         <instance_attributes><nvpair name='drbd_resource' value='data'/></instance_attributes></primitive></master>
         <group id='g'>{}</group></resources><constraints><rsc_colocation rsc='g' with-rsc='m' score='INFINITY'/>
         </constraints></configuration></cib>",
        files.concat()
    ))
    .unwrap();
    let readings = [("n1".to_owned(), Ok(reading("n1", PRIMARY)))].into();
    let found = diagnose(&cib, &volume::find(&cib, "data").unwrap(), &["n1"], &readings, &Default::default());
    assert!(found.volume.heading().starts_with("data on /a, /c: "), "{}", found.volume.heading());
}
