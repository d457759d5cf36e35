//! Follows the failure of a service through a retry, as the problems and the check report it.

use super::super::plan;
use super::*;
use crate::tests::clusters::{NOW, failed_shop, site};
use rhapsody_cib::{Element, nvpair, secrets};
use rhapsody_ops::ids;
use rhapsody_readiness::{Scope, check, problems};
use rhapsody_reports::conditions::Kind;

const RETRIED: &str = "<nvpair id='r' name='retry-start' value='true'/>";
const FIRST: i64 = NOW - 100;
const PENDING: (&str, &str) = ("-1", "193");
const SUCCESS: (&str, &str) = ("0", "0");
const ERROR: (&str, &str) = ("0", "1");

fn history(cib: &Cib, node: &str, id: &str) -> Element {
    cib.descendants(cib.node_state(node).unwrap()).find(|it| cib.attr(*it, "id") == Some(id)).unwrap()
}

/// Adds an operation as the newest of a resource's history.
fn add(
    cib: &mut Cib,
    (id, node): (&str, &str),
    (task, interval): (&str, &str),
    result: (&str, &str),
    time: i64,
) {
    let history = history(cib, node, id);
    let name = match (result, interval) {
        (ERROR, _) => format!("{id}_last_failure_0"),
        (_, "0") => format!("{id}_last_0"),
        _ => format!("{id}_{task}_{interval}"),
    };
    let older = cib.children(history).find(|it| cib.attr(*it, "id") == Some(&name));
    let op = older.unwrap_or_else(|| cib.append(history, "lrm_rsc_op"));
    for (name, value) in [
        ("id", name.as_str()),
        ("operation_key", &format!("{id}_{task}_{interval}")),
        ("operation", task),
        ("interval", interval),
        ("call-id", &(time - NOW + 10_000).to_string()),
        ("transition-key", "1:1:0:dc"),
        ("op-status", result.0),
        ("rc-code", result.1),
        ("last-rc-change", &time.to_string()),
        ("exit-reason", if result == ERROR { "no login with hunter2" } else { "" }),
    ] {
        cib.set_attr(op, name, value);
    }
}

fn set(cib: &mut Cib, node: &str, name: &str, value: &str) {
    let attributes = cib.child(cib.node_state(node).unwrap(), "transient_attributes").unwrap();
    let block = nvpair::block_mut(cib, attributes, "instance_attributes");
    nvpair::set(cib, block, name, value);
}

/// The start of `unit` has failed on n1, and 20 s later on n2.
fn failed() -> Cib {
    let mut cib = failed_shop(RETRIED, "", &[("unit#start_0", "n1"), ("unit#start_0", "n2")]);
    for (node, time) in [("n1", FIRST), ("n2", FIRST + 20)] {
        add(&mut cib, ("unit", node), ("start", "0"), ERROR, time);
        add(&mut cib, ("unit", node), ("stop", "0"), SUCCESS, time + 1);
    }
    cib
}

fn due(cib: &Cib) -> Changes {
    changes(cib, NOW, &plan::retries(cib, NOW))
}

/// Stores the records, and clears the failures.
fn retry(mut cib: Cib) -> Cib {
    for (_, record) in due(&cib).missing {
        set(&mut cib, &record.node, &record.name(), &record.value);
    }
    let Changes { missing, ended } = due(&cib);
    assert_eq!((missing, ended), (vec![], vec![]));
    plan::cleared(&cib, &plan::retries(&cib, NOW)[0].clearings)
}

fn start(cib: &mut Cib, id: &str, result: (&str, &str), time: i64) {
    let node = Status::new(cib, NOW).find("address")[0].nodes[0].name.clone();
    add(cib, (id, &node), ("start", "0"), result, time);
}

fn shown(cib: &Cib) -> String {
    problems::lines(&problems::of_cib(cib, NOW, None), &[], true).join("\n")
}

#[test]
fn a_failure_outlasts_its_retry_with_its_reason_and_first_time() {
    let mut cib = retry(failed());
    assert!(Status::new(&cib, NOW).failures.is_empty());
    let cleared = shown(&cib);
    let since = format!("since {}, and the cluster retries", rhapsody_cib::time::format_local(FIRST));
    for part in ["The start of unit failed on n1, n2", "no login with", "unit is down", &since] {
        assert!(cleared.contains(part), "{cleared}");
    }
    start(&mut cib, "unit", PENDING, NOW);
    assert_eq!(shown(&cib), cleared);
    assert!(due(&cib).ended.is_empty());
}

#[test]
fn a_retry_is_not_ready_and_stops_no_planned_work() {
    let checked = check(&retry(failed()), &site(), Scope::Infrastructure);
    let finding = checked.conditions.findings.iter().find(|it| it.id() == "not-running@unit").unwrap();
    assert_eq!((finding.kind, finding.is_error, checked.ready), (Kind::NotYetRunning, false, false));
}

#[test]
fn the_next_failure_keeps_the_first_time() {
    let mut cib = retry(failed());
    for node in ["n1", "n2"] {
        add(&mut cib, ("unit", node), ("start", "0"), ERROR, NOW - 10);
        add(&mut cib, ("unit", node), ("stop", "0"), SUCCESS, NOW - 9);
        set(&mut cib, node, "fail-count-unit#start_0", "INFINITY");
    }
    let cib = retry(cib);
    let [outage] = &retried::all(&cib, &Status::new(&cib, NOW))[..] else { panic!("{}", shown(&cib)) };
    assert_eq!((outage.since, outage.failures[0].last_rc_change), (FIRST, Some(NOW - 10)));
}

#[test]
fn a_failure_before_the_last_run_is_not_the_first() {
    let mut cib = failed();
    add(&mut cib, ("unit", "n2"), ("monitor", "10000"), SUCCESS, FIRST + 5);
    assert_eq!(due(&cib).missing[0].1.read().unwrap().0, FIRST + 20);
}

#[test]
fn a_pending_stop_without_its_failure_is_no_return() {
    let mut cib = retry(failed());
    let check = rhapsody_ops::resource::tree::find(&cib, "check").unwrap();
    cib.remove(check);
    add(&mut cib, ("unit", "n1"), ("stop", "0"), PENDING, NOW);
    assert!(Status::new(&cib, NOW).find("unit")[0].active);
    assert!(due(&cib).ended.is_empty() && shown(&cib).contains("unit is down"), "{}", shown(&cib));
}

#[test]
fn it_ends_when_the_check_passes() {
    let mut cib = retry(failed());
    start(&mut cib, "unit", SUCCESS, NOW - 2);
    let unchecked = shown(&cib);
    assert!(unchecked.contains("has failed since") && !unchecked.contains("retries"), "{unchecked}");
    start(&mut cib, "check", SUCCESS, NOW - 1);
    assert_eq!((shown(&cib).as_str(), due(&cib).ended.len()), ("", 2));
    let node = Status::new(&cib, NOW).find("check")[0].nodes[0].name.clone();
    set(&mut cib, &node, "#check-failing-check", "3/3 no answer");
    assert!(due(&cib).ended.is_empty());
}

#[test]
fn it_ends_when_the_service_is_disabled_or_deleted() {
    let (mut disabled, mut deleted) = (retry(failed()), retry(failed()));
    let meta = ids::find(&disabled, "m").unwrap();
    nvpair::set(&mut disabled, meta, "target-role", "Stopped");
    for id in ["shop", "check"] {
        let element = rhapsody_ops::resource::tree::find(&deleted, id).unwrap();
        deleted.remove(element);
    }
    for cib in [disabled, deleted] {
        assert_eq!((shown(&cib).as_str(), due(&cib).ended.len()), ("", 2));
    }
}

#[test]
fn no_retry_is_promised_for_an_unmanaged_service() {
    let mut cib = retry(failed());
    let meta = ids::find(&cib, "m").unwrap();
    nvpair::set(&mut cib, meta, "is-managed", "false");
    let text = shown(&cib);
    assert!(text.contains("has failed since") && !text.contains("retries"), "{text}");
}

#[test]
fn a_reader_gets_no_secret_from_a_record() {
    let mut cib = retry(failed());
    let unit = rhapsody_ops::resource::tree::find(&cib, "unit").unwrap();
    let parameters = nvpair::block_mut(&mut cib, unit, "instance_attributes");
    nvpair::set(&mut cib, parameters, "password", "hunter2");
    secrets::hide(&mut cib);
    assert!(!cib.to_xml().contains("hunter2") && shown(&cib).contains("no login with ****"));
}

#[test]
fn a_malformed_record_is_ignored_and_removed() {
    let words = ["1", ",", ",", " ", "start", "-", "é", "99999999999999999999"];
    let (mut cib, mut state) = (failed_shop(RETRIED, "", &[("unit#stop_0", "n1")]), 1_usize);
    for length in (1..200).map(|number| 1 + number % 12) {
        let mut word = || {
            state = state.wrapping_mul(1_103_515_245).wrapping_add(12_345);
            words[(state >> 16) % words.len()]
        };
        set(&mut cib, "n1", "#retried-unit", &String::from_iter((0..length).map(|_| word())));
        assert_eq!(changes(&cib, NOW, &[]).ended.len(), 1);
    }
}
