//! Tests of the verdicts and warnings of `stonith test`, on a simulated two-node cluster.

use super::*;
use rhapsody_api::core::{Quorum, QuorumMember};
use rhapsody_rest::fencing::ProbeResult::{self, Failed, NotListed, Off, On, Reachable};
use rhapsody_watchdog::Announcement;

fn pairs(text: &str) -> String {
    let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
    pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect()
}

/// Two nodes and the device `f`, which takes 300 ms to answer each query with `result`.
fn two_nodes(device: &str, properties: &str, sections: &str, result: ProbeResult) -> Facts {
    let cib = format!(
        "<cib><configuration><crm_config><cluster_property_set id='o'>{}</cluster_property_set></crm_config>\
         <resources><primitive id='f' class='stonith' type='{}'><instance_attributes id='i'>{}\
         </instance_attributes></primitive></resources>{sections}</configuration></cib>",
        pairs(properties),
        device.split(' ').next().unwrap(),
        pairs(device)
    );
    let nodes = vec!["n1".to_owned(), "n2".to_owned()];
    let mut facts = Facts::new(Cib::parse(&cib).unwrap(), conf("two_node"), nodes.clone(), nodes.clone());
    for from in &nodes {
        for target in probe::request_for(&facts, from, &nodes).targets.into_values().flatten() {
            let (device, from, result) = ("f".to_owned(), from.clone(), result.clone());
            facts.probes.push(DeviceProbe { device, target, from, result, elapsed_ms: 300, msgwait_s: None });
        }
    }
    facts
}

fn conf(option: &str) -> Conf {
    let nodes =
        [1, 2].map(|id| format!("node {{\nnodeid: {id}\nname: n{id}\nring0_addr: n{id}\n}}\n")).concat();
    Conf::parse(&format!(
        "nodelist {{\n{nodes}}}\nquorum {{\nprovider: corosync_votequorum\n{option}: 1\n}}\n"
    ))
    .unwrap()
}

fn quorum(quorum: u32) -> Quorum {
    let members =
        [1, 2].map(|id| QuorumMember { id, name: format!("n{id}"), votes: 1, local: id == 1 }).into();
    Quorum {
        quorate: true,
        expected_votes: 2,
        highest_expected: 2,
        total_votes: 2,
        quorum,
        flags: vec![],
        view: 1,
        members,
    }
}

#[track_caller]
fn check(facts: &Facts, can_be_fenced: bool, detail: &str) {
    let tested = verdict::of_node(facts, "n2");
    let shown = serde_json::to_string(&tested).unwrap();
    assert!(tested.can_be_fenced == can_be_fenced && shown.contains(detail), "{shown}");
}

#[test]
fn a_device_must_report_the_right_machine_from_another_node() {
    check(&two_nodes("x pcmk_host_map=n1:1;n2:2", "", "", On), true, "'2' is on, asked from n1 (");
    check(&two_nodes("x", "", "", Reachable), true, "no status");
    check(&two_nodes("x", "", "", Off), false, "although n2 is running");
    check(&two_nodes("x", "", "", NotListed), false, "does not list n2");
    check(&two_nodes("x", "", "", Failed("no route".into())), false, "from n1: no route");
    check(&two_nodes("x", "stonith-enabled=false", "", On), false, "is on");
    check(&two_nodes("x pcmk_host_list=n1", "", "", On), false, "[]");
    check(&two_nodes("x pcmk_host_map=n1:1;n2:1", "", "", On), false, "wrong machine");
    check(&two_nodes("x pcmk_host_list=n1,n2 plug=1", "", "", On), false, "wrong machine");
    let ban = "<constraints><rsc_location rsc='f' node='n1' score='-INFINITY'/></constraints>";
    check(&two_nodes("x", "", ban, On), false, "no other online node");
}

#[test]
fn one_level_with_all_of_its_devices_is_needed() {
    for (second, works) in [("f", true), ("gone", false)] {
        let levels = format!(
            "<fencing-topology><fencing-level target='n2' index='1' devices='f,gone'/>\
             <fencing-level target='n2' index='2' devices='{second}'/></fencing-topology>"
        );
        check(&two_nodes("x", "", &levels, On), works, "does not exist");
    }
}

#[test]
fn a_watchdog_or_disk_counts_only_if_the_target_uses_it() {
    let arm = |facts: &mut Facts, disks: &[&str], slot: &str| {
        let armed = Announcement { timeout_s: 5, disks: disks.len(), slot: slot.into() };
        let disks = disks.iter().map(|disk| (*disk).into()).collect();
        facts.watchdogs.insert("n2".into(), sbd::Watchdog { armed, disks });
    };
    let mut facts = two_nodes("x pcmk_host_list=n1", "stonith-watchdog-timeout=20", "", On);
    check(&facts, false, "no armed watchdog");
    arm(&mut facts, &[], "n2");
    check(&facts, false, "two_node");
    facts.conf = conf("auto_tie_breaker");
    check(&facts, true, "wait 20.0 s");

    let mut facts = two_nodes("fence_sbd devices=/dev/a", "", "", On);
    for (disk, slot, works, detail) in [
        ("/dev/b", "n2", false, "does not read"),
        ("/dev/a", "b", false, "slot 'b'"),
        ("/dev/a", "n2", true, "is on"),
    ] {
        arm(&mut facts, &[disk], slot);
        check(&facts, works, detail);
    }
}

#[test]
fn races_and_short_timeouts_are_warned_of() {
    for (device, external_daemons, want) in [
        ("x", false, None),
        ("x", true, Some("Fence race")),
        ("x pcmk_delay_base=5s", true, Some("Fence race")),
        ("x pcmk_delay_max=5s", false, Some("Fence race")),
        ("x pcmk_delay_base=n1:5s", true, None),
        ("x pcmk_reboot_timeout=1s", false, Some("pcmk_reboot_timeout=4s")),
        ("x power_wait=60", false, Some("its timeout is 60 s")),
    ] {
        let facts = Facts { external_daemons, ..two_nodes(device, "", "", On) };
        let found = risks::all(&facts, &quorum(1), &[verdict::of_node(&facts, "n2")]);
        assert_eq!(found.len(), want.iter().len(), "{device}: {found:?}");
        assert!(want.is_none_or(|text| found[0].message.contains(text)), "{device}: {found:?}");
    }
}

#[test]
fn a_tie_keeps_quorum_only_with_the_tie_breaker() {
    let kept = |option| ["n1", "n2"].map(|lost| reboot::keeps_quorum(&conf(option), &quorum(2), lost));
    assert_eq!((kept("wait_for_all"), kept("auto_tie_breaker")), ([false, false], [false, true]));
}
