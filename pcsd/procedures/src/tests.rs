//! Tests of the decisions in planned work, on simulated clusters of three nodes.

pub mod clusters;
mod failures;
mod gaps;
mod gate;
mod ownership;
mod settling;

use super::consent::Consent;
use super::follow::Progress;
use super::reboot::{continuity, order, supervisor};
use super::records::{self, DRAIN, STANDBY_REASON};
use super::rehearsal::clients::{self, Clients, Listener};
use super::rehearsal::plan;
use super::view::View;
use super::{drain, reason, returning};
use clusters::*;
use rhapsody_readiness::{Evidence, ResourceProblem, Scope, Site};
use rhapsody_requests::rolling::{RebootStep, RehearsedMove, RollingReboot};
use std::time::Duration;

/// The two values of `force`.
pub(crate) const FORCED: bool = true;
pub(crate) const UNFORCED: bool = false;

pub fn drained(view: &View, node: &str, force: bool) -> View {
    let mut record = drain::check(view, &site(), node, force).unwrap();
    let request = drain::Request { node: node.to_owned(), force, ..drain::Request::default() };
    record.start = Some(drain::describe_start(view, &site(), &request, &record));
    settled(view, |cib| drain::begin(cib, node, &record))
}

fn return_progress(view: &View, node: &str) -> Progress {
    returning::progress(view, node, &returning::banned_clones(view, node))
}

fn refusal(view: &View, node: &str, force: bool) -> String {
    drain::check(view, &site(), node, force).unwrap_err().reason
}

/// A cluster in which `web` may run only on n1.
fn web_pinned_to_n1() -> View {
    cluster(WEB, &(location("web", "n2", "-INFINITY") + &location("web", "n3", "-INFINITY")))
}

#[test]
fn a_drain_is_refused_if_a_service_would_be_lost() {
    let pinned = web_pinned_to_n1();
    assert!(refusal(&pinned, "n1", UNFORCED).starts_with("web would stay down"));
    assert!(drain::check(&pinned, &site(), "n2", UNFORCED).is_ok());
}

const EDGE: &str = "<primitive id='edge' class='ocf' provider='pacemaker' type='remote'/>";

#[test]
fn a_remote_node_is_drained_and_returns() {
    let resources = format!("{EDGE}{WEB}");
    let before = cluster(&resources, &location("web", "edge", "100"));
    let view = drained(&before, "edge", UNFORCED);
    assert!(before.is_active_on("web", "edge") && !view.is_active_on("web", "edge"));
    assert!(matches!(drain::progress(&view, "edge"), Progress::Reached(_)));
    let back = settled(&view, |cib| returning::end_standby(cib, "edge"));
    assert!(
        back.is_active_on("web", "edge") && matches!(return_progress(&back, "edge"), Progress::Reached(_))
    );

    let pinned = cluster(&resources, &["n1", "n2", "n3"].map(|it| location("web", it, "-INFINITY")).concat());
    assert!(refusal(&pinned, "edge", UNFORCED).starts_with("web would stay down"));
}

#[test]
fn a_holder_is_drained_only_if_its_connections_can_move() {
    let view = drained(&cluster(EDGE, &location("edge", "n1", "100")), "n1", UNFORCED);
    assert!(view.is_online("edge") && !view.is_active_on("edge", "n1"));
    let pinned = cluster(EDGE, &["n2", "n3"].map(|it| location("edge", it, "-INFINITY")).concat());
    assert!(refusal(&pinned, "n1", UNFORCED).ends_with("the connection to edge"));
    assert!(matches!(drain::progress(&drained(&pinned, "n1", FORCED), "n1"), Progress::Reached(_)));
}

#[test]
fn a_leader_that_another_program_elects_is_taken_out_only_with_force() {
    let check = "<clone id='checks'><primitive id='c' class='ocf' provider='rhapsody' type='NodeCheck'>\
        <instance_attributes id='i'><nvpair id='l' name='leader' value='true'/></instance_attributes></primitive></clone>";
    let led = |check: &str| settled(&cluster(check, ""), |cib| set_transient(cib, "n1", "passes-c", "1"));
    let (view, ordinary) = (led(check), led(&check.replace("true", "false")));
    assert!(refusal(&view, "n1", UNFORCED).starts_with("it is the leader that c follows"));
    for (view, node, force) in [(&view, "n1", FORCED), (&view, "n2", UNFORCED), (&ordinary, "n1", UNFORCED)] {
        assert!(drain::check(view, &site(), node, force).is_ok());
    }
    assert_eq!([&view, &ordinary].map(|view| crate::reboot::outside_leader(view).is_some()), [true, false]);
    let nodes = view.members().map(str::to_owned).collect();
    assert_eq!(order::plan(&view, &site(), nodes, None, FORCED).unwrap().steps[2].node, "n1");
}

#[test]
fn a_forced_drain_accepts_the_predicted_loss_and_no_other() {
    assert_eq!(
        drain::progress(&drained(&web_pinned_to_n1(), "n1", FORCED), "n1"),
        Progress::Reached(Duration::ZERO)
    );
    let surprised = with_attribute(&drained(&cluster(WEB, ""), "n1", FORCED), "n2", "standby", "on");
    assert!(matches!(
        drain::progress(&with_attribute(&surprised, "n3", "standby", "on"), "n1"),
        Progress::Stuck(_)
    ));
}

#[test]
fn a_node_with_a_standby_until_its_reboot_has_not_returned() {
    let in_standby = edited(&cluster(WEB, ""), |cib| set_transient(cib, "n3", "standby", "on"));
    assert!(matches!(return_progress(&in_standby, "n3"), Progress::Stuck(_)));
}

#[test]
fn a_drain_may_stop_a_service_whose_loss_is_acknowledged() {
    let accepted = edited(&web_pinned_to_n1(), |cib| {
        let set = rhapsody_cib::ids::find(cib, "options").unwrap();
        rhapsody_cib::nvpair::set(cib, set, &rhapsody_readiness::acknowledged::property("web"), "local disk");
    });
    assert_eq!(drain::progress(&drained(&accepted, "n1", UNFORCED), "n1"), Progress::Reached(Duration::ZERO));
}

#[test]
fn even_a_forced_drain_is_refused_if_it_loses_quorum_or_the_node_is_in_maintenance() {
    let healthy = cluster(WEB, "");
    assert!(refusal(&offline(&healthy, "n3"), "n1", FORCED).contains("no quorum"));
    let in_maintenance = with_attribute(&healthy, "n1", "maintenance", "on");
    assert!(refusal(&in_maintenance, "n1", FORCED).contains("in maintenance"));
}

#[test]
fn a_node_in_standby_is_drained_only_with_force() {
    let in_standby = with_attribute(&cluster(WEB, ""), "n3", "standby", "on");
    assert!(refusal(&in_standby, "n3", UNFORCED).contains("in standby already"));
    assert!(drain::check(&in_standby, &site(), "n3", FORCED).is_ok());
}

#[test]
fn the_return_of_a_node_in_maintenance_fails() {
    let in_maintenance = with_attribute(&cluster(WEB, ""), "n3", "maintenance", "on");
    assert!(matches!(return_progress(&in_maintenance, "n3"), Progress::Failed(_)));
}

#[test]
fn another_node_in_standby_blocks_a_drain_unless_it_is_accepted() {
    let plain = with_attribute(&cluster(WEB, ""), "n3", "standby", "on");
    let (none, standby) = (Consent::default(), Consent { standby: true, ..Consent::default() });
    let blocker = plain.other_node_out("n1", UNFORCED, none).unwrap();
    assert_eq!(blocker, "n3 is in standby (--accept-standby accepts that)");
    assert_eq!(plain.other_node_out("n1", FORCED, none), None);
    assert_eq!(plain.other_node_out("n1", UNFORCED, standby), None);
    for other in [offline(&plain, "n3"), with_attribute(&plain, "n2", "maintenance", "on")] {
        assert!(other.other_node_out("n1", UNFORCED, standby).is_some(), "the flag accepts nothing else");
    }
}

#[test]
fn a_return_waits_for_the_instance_and_then_for_a_fresh_score() {
    let in_standby = with_attribute(&drained(&cluster(DB, ""), "n1", UNFORCED), "n1", "master-db", "-1000");
    let lifted = edited(&in_standby, |cib| returning::end_standby(cib, "n1"));
    assert_eq!(return_progress(&lifted, "n1"), Progress::Waiting("db does not run on it".to_owned()));
    for score in ["-1000", "1"] {
        let progress = return_progress(&with_attribute(&lifted, "n1", "master-db", score), "n1");
        assert_eq!(progress, Progress::Waiting("the replica of db has not caught up".to_owned()));
    }
    let caught_up = with_attribute(&lifted, "n1", "master-db", "980");
    // The score must hold for one monitor interval and one second more.
    assert_eq!(return_progress(&caught_up, "n1"), Progress::Reached(Duration::from_secs(8)));
}

#[test]
fn a_return_does_not_wait_for_an_hourly_monitor() {
    let hourly = DB.replace("</operations>", "<op id='dh' name='monitor' interval='1h'/></operations>");
    let only_hourly = DB.replace("'7s'", "'1h'").replace("'5s'", "'61min'");
    for (db, seconds) in [(hourly, 8), (only_hourly, 0)] {
        let back = with_attribute(&drained(&cluster(&db, ""), "n3", UNFORCED), "n3", "standby", "");
        assert_eq!(return_progress(&back, "n3"), Progress::Reached(Duration::from_secs(seconds)));
    }
}

#[test]
fn a_return_does_not_wait_for_a_banned_clone_but_for_one_that_a_sick_node_lacks() {
    let needs_link = "<rsc_location id='link' rsc='db-clone'><rule id='r' score='-INFINITY'>\
                      <expression id='e' attribute='link' operation='eq' value='down'/></rule></rsc_location>";
    let out = drained(&cluster(DB, needs_link), "n3", UNFORCED);
    let back = |edit: fn(&mut rhapsody_cib::Cib)| {
        return_progress(&with_attribute(&edited(&out, edit), "n3", "standby", ""), "n3")
    };
    assert_eq!(back(|cib| records::set(cib, "n3", "link", "down")), Progress::Reached(Duration::ZERO));
    let sick = back(|cib| set_transient(cib, "n3", "link", "down"));
    assert_eq!(sick, Progress::Waiting("db does not run on it".to_owned()));
}

#[test]
fn a_reboot_stops_once_no_node_has_its_mark() {
    let mut run = RollingReboot::default();
    (run.nodes, run.mark) = (vec!["n1".to_owned()], Some(7));
    let reason = |run: &RollingReboot, mark: &str| {
        let view = edited(&cluster(WEB, ""), |cib| set_transient(cib, "n3", continuity::ATTRIBUTE, mark));
        supervisor::reason_to_stop(run, &view, "n1", Duration::ZERO)
    };
    assert_eq!(reason(&run, "7"), None);
    assert_eq!(reason(&run, "6").unwrap(), "the whole cluster was stopped");
    run.mark = None;
    assert_eq!(reason(&run, "6"), None, "the last release sets no mark");
}

#[test]
fn a_return_waits_for_the_dampened_attribute_of_a_ping() {
    let dampen = "<nvpair id='d' name='dampen' value='40'/>";
    for (agent, pair, seconds) in [("ping", "", 6), ("ping", dampen, 41), ("Dummy", dampen, 0)] {
        let clone = format!(
            "<clone id='gateways'><primitive id='gateway' class='ocf' provider='pacemaker' type='{agent}'>\
             <instance_attributes id='p'>{pair}</instance_attributes></primitive></clone>"
        );
        let back = with_attribute(&drained(&cluster(&clone, ""), "n3", UNFORCED), "n3", "standby", "");
        assert_eq!(return_progress(&back, "n3"), Progress::Reached(Duration::from_secs(seconds)));
    }
}

#[test]
fn a_replica_that_had_no_score_needs_none_to_return() {
    let asynchronous = with_attribute(&cluster(DB, ""), "n3", "master-db", "-INFINITY");
    let back = with_attribute(&drained(&asynchronous, "n3", UNFORCED), "n3", "standby", "");
    assert!(matches!(return_progress(&back, "n3"), Progress::Reached(_)));
}

#[test]
fn the_node_with_the_services_reboots_last() {
    let steps = |view: &View, last| {
        let nodes = ["n1", "n2", "n3"].map(str::to_owned).into();
        let plan = order::plan(view, &site(), nodes, last, UNFORCED).unwrap();
        plan.steps.iter().map(|step| format!("{}: {}", step.node, step.moves.join(", "))).collect::<Vec<_>>()
    };
    let database = cluster(&format!("{DB}{WEB}"), WEB_WITH_DB);
    assert_eq!(steps(&database, None), ["n2: ", "n3: ", "n1: db-clone is promoted on n2, web moves to n2"]);
    assert_eq!(
        steps(&database, Some("n3")),
        ["n2: ", "n1: db-clone is promoted on n2, web moves to n2", "n3: "]
    );
    let prefers_n1 = cluster(WEB, &location("web", "n1", "50"));
    assert_eq!(steps(&prefers_n1, None)[2], "n1: web moves to n2, then web moves to n1");
}

#[test]
fn a_service_runs_on_an_updated_node_before_the_last_old_one_is_patched() {
    for preferred in ["n1", "n2", "n3"] {
        for last in [None, Some("n1"), Some("n2"), Some("n3")] {
            let (view, nodes) =
                (cluster(WEB, &location("web", preferred, "50")), ["n1", "n2", "n3"].map(str::to_owned));
            let steps = order::plan(&view, &site(), nodes.into(), last, UNFORCED).unwrap().steps;
            // The moves that begin with "then" come after a node's reboot.
            let mut host = preferred;
            for text in steps[..2].iter().flat_map(|step| &step.moves).chain(steps[2].moves.first()) {
                host = text.rsplit(' ').next().unwrap();
            }
            assert_ne!(host, steps[2].node, "{steps:?}");
        }
    }
}

#[test]
fn other_nodes_stop_a_reboot_whose_node_is_lost_or_late() {
    let view = offline(&cluster(WEB, ""), "n2");
    let reason_after = |step, here, elapsed_s| {
        let run = RollingReboot {
            nodes: vec!["n2".to_owned()],
            step,
            timeout_s: 60,
            boot: Some("before".to_owned()),
            ..Default::default()
        };
        supervisor::reason_to_stop(&run, &view, here, Duration::from_secs(elapsed_s))
    };
    assert_eq!(reason_after(RebootStep::Drain, "n1", 0).unwrap(), "n2 has left the cluster");
    assert_eq!(reason_after(RebootStep::Reboot, "n1", 60), None);
    assert_eq!(reason_after(RebootStep::Reboot, "n1", 600).unwrap(), "n2 was not back within 60 s");
    assert_eq!(reason_after(RebootStep::Command, "n1", 600), None);
    assert_eq!(reason_after(RebootStep::Drain, "n2", 120), None, "the watch does not count");
    assert!(reason_after(RebootStep::Drain, "n2", 600).is_some());
}

/// One line for each planned move, such as `db-clone to n2, with web, skipped: REASON`.
fn planned_moves(view: &View, site: &Site) -> Vec<String> {
    let describe = |planned: RehearsedMove| {
        let others: String = planned.with.iter().map(|id| format!(", with {id}")).collect();
        let reason = planned.reason.map(|reason| format!(", skipped: {reason}")).unwrap_or_default();
        format!("{} to {}{others}{reason}", planned.resource, planned.to)
    };
    plan::all_moves(view, site, &[], UNFORCED, &|| false)
        .unwrap()
        .into_iter()
        .map(|planned| describe(planned.report))
        .collect()
}

#[test]
fn a_rehearsal_moves_colocated_resources_once() {
    let view = cluster(&format!("{DB}{WEB}"), WEB_WITH_DB);
    assert_eq!(planned_moves(&view, &site()), ["db-clone to n2, with web", "db-clone to n3, with web"]);
}

#[test]
fn a_long_plan_has_the_moves_that_are_planned_singly_and_ends_when_it_is_abandoned() {
    let others = String::from_iter((0..20).map(|i| WEB.replace("'web", &format!("'r{i}"))));
    let view = cluster(
        &format!("{DB}{WEB}{others}"),
        &(WEB_WITH_DB.to_owned() + &location("r1", "n3", "-INFINITY")),
    );
    let moves = plan::all_moves(&view, &site(), &[], UNFORCED, &|| false).unwrap();
    assert!(moves.len() > 20);
    for planned in moves {
        let RehearsedMove { resource, to, .. } = &planned.report;
        let single = plan::single_move(&view, &site(), &[], resource, to, UNFORCED).unwrap();
        assert_eq!(format!("{:?}", planned.report), format!("{:?}", single.report));
        assert_eq!((planned.homes, planned.arrivals), (single.homes, single.arrivals));
    }
    assert!(plan::all_moves(&view, &site(), &[], UNFORCED, &|| true).is_none());
}

#[test]
fn only_a_forced_rehearsal_demotes_a_primary_that_cannot_become_a_replica() {
    let pgsql = DB.replace("'pacemaker' type='Stateful'", "'heartbeat' type='pgsql'");
    let view = cluster(&format!("{pgsql}{WEB}"), WEB_WITH_DB);
    let reason = |id, force| plan::single_move(&view, &site(), &[], id, "n2", force).unwrap().report.reason;
    assert!(reason("db-clone", UNFORCED).unwrap().starts_with("db would stay stopped on n1"));
    assert!(reason("web", UNFORCED).is_some(), "its move would take the primary along");
    assert_eq!(reason("db-clone", FORCED), None);
}

#[test]
fn a_rehearsal_promotes_no_replica_without_a_score() {
    let view = with_attribute(&cluster(&format!("{DB}{WEB}"), WEB_WITH_DB), "n3", "master-db", "-1");
    // The first move is the one to n2.
    for planned in planned_moves(&view, &site()).iter().skip(1) {
        assert!(planned.contains("n3") && planned.contains("skipped: "), "{planned}");
    }
}

#[test]
fn a_rehearsal_promotes_no_lagging_replica_even_if_the_lag_is_acknowledged() {
    let view = cluster(&format!("{DB}{WEB}"), WEB_WITH_DB);
    let mut finding = rhapsody_reports::conditions::Kind::ReplicaBehind.says("it lags").of("db").on("n2");
    finding.acknowledged = Some("known".to_owned());
    let planned = plan::single_move(&view, &site(), &[finding], "db-clone", "n2", UNFORCED).unwrap();
    assert_eq!(planned.report.reason.as_deref(), Some("it lags"));
}

/// A site whose probes have found this problem with `web` on n2.
fn probed(view: &View, problem: ResourceProblem) -> Site {
    let mut evidence =
        Evidence { definitions: rhapsody_readiness::definitions(&view.cib), ..Evidence::default() };
    evidence.nodes = ["n1", "n2", "n3"].map(|node| (node.to_owned(), Default::default())).into();
    evidence.nodes.get_mut("n2").unwrap().resources.insert("web".to_owned(), problem);
    let mut site = site();
    site.evidence = Some(evidence);
    site
}

#[test]
fn a_rehearsal_leaves_out_a_banned_node_and_skips_a_start_that_would_fail() {
    let view = cluster(WEB, &location("web", "n3", "-INFINITY"));
    assert_eq!(planned_moves(&view, &site()), ["web to n2"]);
    let missing = ResourceProblem::Missing {
        reason: rhapsody_reports::conditions::Kind::StartFails.says("no program"),
    };
    assert_eq!(
        planned_moves(&view, &probed(&view, missing)),
        ["web to n2, skipped: web fails to start on n2: no program"]
    );
}

#[test]
fn a_proof_replaces_an_inconclusive_probe() {
    let view = cluster(WEB, &location("web", "n3", "-INFINITY"));
    let report = |standing| {
        let mut site = probed(&view, ResourceProblem::unknown("it hangs"));
        site.standings.entry("n2".to_owned()).or_default().extend(standing);
        rhapsody_readiness::text::report(&rhapsody_readiness::check(&view.cib, &site, Scope::All), false)
            .join("\n")
    };
    let [proved, other] = [Some(("web".to_owned(), Ok(1_800_000_000))), None].map(report);
    assert!(proved.contains("web starts on n2") && !proved.contains("it hangs"), "{proved}");
    assert!(other.contains("it hangs"), "{other}");
}

#[test]
fn a_rehearsal_connects_to_the_ports_at_the_address_that_moves_and_lists_the_rest() {
    let vip = "<primitive id='vip' class='ocf' provider='heartbeat' type='IPaddr2'><instance_attributes id='a'>\
               <nvpair id='ip' name='ip' value='192.0.2.7'/></instance_attributes></primitive>";
    let view = cluster(&format!("<group id='g'>{vip}{}</group>", WEB.replace("Dummy", "nginx")), "");
    let port = |is_tcp, address: &str, number| Listener::new(is_tcp, address.parse().unwrap(), number);
    let plan = |ports: Vec<Listener>| {
        let moved = ["vip", "web"].map(str::to_owned).into();
        let planned = Clients::plan(&view, &moved, "n2", &[("web".to_owned(), ports)].into());
        (planned.targets.iter().map(clients::describe).collect::<Vec<_>>(), Vec::from_iter(planned.untested))
    };
    let (targets, untested) = plan(vec![
        port(true, "0.0.0.0", 80),
        port(true, "127.0.0.1", 81),
        port(true, "192.0.2.1", 82),
        port(false, "0.0.0.0", 53),
    ]);
    assert_eq!(targets, ["192.0.2.7:80"]);
    assert_eq!(
        untested,
        [
            "the TCP port 82 of web, which has no address that moves",
            "the UDP port 53 of web",
            "the answers of web, for lack of a health check"
        ]
    );
    assert_eq!(plan(Vec::new()).0, ["192.0.2.7"]);
}

#[test]
fn any_end_time_is_refused_or_in_the_future() {
    assert_eq!(reason::parse_end("2h", 1000), Ok(8200));
    let pieces = ["", "2", "h", "-", "1.5", " ", ":", "P", "2030-01-31", "99999999999999999999", "é", "\n"];
    for text in pieces.iter().flat_map(|a| pieces.map(|b| pieces.map(|c| format!("{a}{b}{c}")))).flatten() {
        assert!(reason::parse_end(&text, 1000).map_or(true, |end| end > 1000), "{text:?}");
    }
}

#[test]
fn a_malformed_record_causes_no_panic() {
    let view = cluster(WEB, "");
    let extreme =
        format!(r#"{{"since":{0},"until":{0},"done":{1},"nodes":["n1"],"new":1}}"#, i64::MIN, u64::MAX);
    for value in ["", "{", "[]", "null", "{}", &extreme] {
        for name in [DRAIN, records::REBOOT, records::REHEARSAL, STANDBY_REASON] {
            let recorded = edited(&view, |cib| records::set(cib, "n1", name, value));
            assert!(records::warnings(&recorded.cib).len() <= 1);
        }
    }
}
