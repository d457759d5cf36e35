//! Tests which work a command waits for.

use super::clusters::*;
use crate::drain::unsteady_elsewhere;
use crate::view::View;
use crate::{Awaited, Settling, Work};
use rhapsody_cib::Cib;
use std::collections::BTreeSet;

const JOB: &str = "<primitive id='job' class='ocf' provider='heartbeat' type='Dummy'/>";

/// `web` runs on n1, and `job` on n2.
fn pair(constraints: &str) -> View {
    cluster(
        &[WEB, JOB].concat(),
        &[&location("web", "n1", "5"), &location("job", "n2", "5"), constraints].concat(),
    )
}

fn ban(cib: &mut Cib, id: &str, node: &str) {
    let section = cib.constraints_mut();
    let ban = cib.append(section, "rsc_location");
    for (name, value) in [("id", &*format!("ban-{id}")), ("rsc", id), ("node", node), ("score", "-INFINITY")]
    {
        cib.set_attr(ban, name, value);
    }
}

fn with_failures(view: &View, count: u32, at: i64) -> View {
    edited(view, |cib| {
        set_transient(cib, "n2", "fail-count-job#monitor_1000", &count.to_string());
        set_transient(cib, "n2", "last-failure-job#monitor_1000", &at.to_string());
    })
}

fn only(id: &str) -> Awaited {
    Awaited::Only([id.to_owned()].into())
}

#[test]
fn a_wait_concerns_only_its_own_services() {
    let (quiet, all) = (pair(""), || Awaited::AllBut(BTreeSet::new()));
    let moving = edited(&quiet, |cib| ban(cib, "job", "n2"));
    for (view, awaited, expected) in [
        (&quiet, all(), Work::None),
        (&moving, all(), Work::Awaited),
        (&moving, only("job"), Work::Awaited),
        (&moving, only("web"), Work::OnlyOthers),
        (&moving, Awaited::On("n2".to_owned()), Work::Awaited),
        (&moving, Awaited::On("n1".to_owned()), Work::OnlyOthers),
        (&moving, Awaited::AllBut(["job".to_owned()].into()), Work::OnlyOthers),
    ] {
        assert_eq!(Settling::new(awaited).examine(view), expected);
    }
}

#[test]
fn a_service_that_starts_after_an_awaited_one_is_awaited_too() {
    let quiet = pair("<rsc_order id='o' first='web' then='job'/>");
    let web_is_back = edited(&quiet, |cib| ban(cib, "job", "n2"));
    assert_eq!(Settling::new(only("web")).examine(&web_is_back), Work::Awaited);
    let web_moves = edited(&quiet, |cib| ban(cib, "web", "n1"));
    assert_eq!(Settling::new(only("web")).examine(&web_moves), Work::Awaited);
}

#[test]
fn a_service_is_given_up_at_its_second_recent_failure() {
    let moving = edited(&pair(""), |cib| ban(cib, "job", "n2"));
    for (first_at, last_count, is_given_up) in [(NOW, 7, false), (NOW, 8, true), (1, 8, false), (1, 9, true)]
    {
        let mut settling = Settling::new(only("job"));
        assert_eq!(settling.examine(&with_failures(&moving, 7, first_at)), Work::Awaited);
        let work = settling.examine(&with_failures(&moving, last_count, NOW));
        assert_eq!((work == Work::OnlyOthers, settling.looping.contains("job")), (is_given_up, is_given_up));
    }
}

#[test]
fn a_drain_overlooks_only_the_failing_services_that_it_does_not_touch() {
    for (constraints, node, is_overlooked) in
        [("", "n1", true), ("", "n2", false), ("<rsc_order id='o' first='web' then='job'/>", "n1", false)]
    {
        let view = with_failures(&pair(constraints), 1, NOW);
        assert_eq!(unsteady_elsewhere(&view, node).contains("job"), is_overlooked, "{constraints} {node}");
    }
}
