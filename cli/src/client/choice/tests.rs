use super::*;
use crate::client::LiveError;
use rhapsody_cib::{Cib, Version};
use rhapsody_node::membership::view::ViewId;
use rhapsody_node::replica::config::{Configuration, PersistentState};
use serde_json::{Value, json};

/// The answers of n1, n2 and so on. `null` is a silent host.
fn survey(hosts: &[Value]) -> Survey {
    let mut survey = Survey::default();
    for (number, fields) in (1..).zip(hosts) {
        let host = format!("n{number}");
        if fields.is_null() {
            survey.missing.push((host.clone(), LiveError::Silent { host }));
        } else {
            let summary = with(json!({"cluster_name": "web", "is_complete": true}), fields.clone());
            survey.answers.push(Answer { host, summary: serde_json::from_value(summary).unwrap() });
        }
    }
    survey
}

fn with(mut base: Value, fields: Value) -> Value {
    base.as_object_mut().unwrap().extend(fields.as_object().unwrap().clone());
    base
}

fn quorate(members: &[u32]) -> Value {
    json!({"quorate": true, "view": [7, members]})
}

fn stopped(epoch: u64, digest: &str) -> Value {
    json!({"stored": {"Ok": {"version": [0, epoch], "digest": digest}}})
}

#[track_caller]
fn assert_outcome(hosts: &[Value], need: Need, expected: &str) {
    let outcome = match choose(&survey(hosts), need) {
        Ok(choice) => format!("uses {}. {}", choice.answer.host, choice.notes.concat()),
        Err(reason) => format!("refused: {reason}"),
    };
    assert!(outcome.starts_with(expected), "{outcome}");
}

#[test]
fn without_one_quorum_only_views_and_starts_are_served() {
    let minority = || json!({"quorate": false});
    assert_outcome(&[minority(), quorate(&[2, 3]), Value::Null], Need::Cluster, "uses n2");
    for hosts in [
        [minority(), Value::Null],
        [minority(), stopped(9, "a")],
        [stopped(1, "a"), Value::Null],
        [stopped(1, "a"), json!({"is_stalled": true})],
        [quorate(&[1]), quorate(&[2])],
    ] {
        assert_outcome(&hosts, Need::Cluster, "refused");
        assert_outcome(&hosts, Need::View, "uses n1. Warning: this is");
        assert_outcome(&hosts, Need::Nodes, "uses n1");
    }
}

#[test]
fn nodes_come_from_the_newest_corosync_conf() {
    let hosts = [json!({"quorate": false, "conf_version": 1}), json!({"conf_version": 2}), Value::Null];
    assert_outcome(&hosts, Need::Nodes, "uses n2. Warning: n3 does not answer");
}

#[test]
fn stopped_hosts_are_ranked_or_must_agree() {
    let older = |digest| with(stopped(0, digest), json!({"is_complete": false}));
    let newer_conf = || json!({"conf_version": 2, "conf_digest": "new"});
    for (hosts, expected) in [
        ([stopped(1, "a"), stopped(2, "b")], "uses n2"),
        ([stopped(0, ""), stopped(0, "")], "uses n1"),
        ([json!({"cluster_name": null}), stopped(1, "a")], "uses n2"),
        ([stopped(2, "a"), stopped(2, "b")], "refused"),
        ([stopped(2, "a"), older("a")], "uses n1"),
        ([stopped(2, "a"), older("b")], "refused"),
        ([stopped(2, "a"), json!({"stored": {"Err": "unreadable"}})], "refused"),
        ([stopped(2, "a"), with(stopped(2, "a"), newer_conf())], "uses n2"),
        ([stopped(2, "a"), with(stopped(1, "b"), newer_conf())], "refused"),
        ([stopped(1, "a"), with(stopped(2, "b"), json!({"nodes": ["n1", "n2", "n3"]}))], "uses n2. Warning"),
    ] {
        assert_outcome(&hosts, Need::Cluster, expected);
    }
}

#[test]
fn a_backup_through_a_short_list_leaves_the_other_nodes_to_the_host() {
    let host = with(stopped(1, "a"), json!({"nodes": ["n1", "n2", "n3"]}));
    assert_eq!(choose(&survey(&[host.clone(), host]), Need::Backup).unwrap().notes, [""; 0]);
}

#[test]
fn an_acknowledged_copy_outranks_a_higher_version_that_was_made_alone() {
    let view = |counter| ViewId { counter, proposer: 1 };
    let copy = |epoch: u64, made_in, quorate_in| {
        let mut cib = Cib::empty();
        let base = Configuration::new(cib.clone(), view(1), None);
        let section = cib.configuration_mut();
        cib.set_attr(section, "test", &epoch.to_string());
        cib.set_version(Version::new(0, epoch, 0));
        let it = Configuration::new(cib, view(made_in), Some(&base.lineage));
        let document = it.document(&PersistentState { since: view(quorate_in), ..Default::default() });
        let mut host = stopped(epoch, &it.stamp.digest);
        host["stored"]["Ok"]["history"] = String::from_utf8(document.meta).unwrap().into();
        host
    };
    assert_outcome(&[copy(9, 3, 1), copy(5, 2, 2)], Need::Cluster, "uses n2");
    assert_outcome(&[copy(5, 2, 2), copy(9, 3, 1)], Need::Cluster, "uses n1");
    // The engines have no common order.
    assert_outcome(&[copy(5, 2, 2), stopped(9, "a")], Need::Cluster, "refused");
}
