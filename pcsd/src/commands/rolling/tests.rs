//! Tests of the decisions in planned work, on simulated clusters of three nodes.

use super::follow::Progress;
use super::reboot::{History, order};
use super::records::{self, DRAIN, Drain, REASONS, Reason};
use super::rehearsal::plan;
use super::view::View;
use super::{drain, now, returning, standby};
use rhapsody_cib::Cib;
use rhapsody_readiness::{Evidence, ResourceProblem, Scope, Site, outlook, proofs};
use rhapsody_rest::rolling::{RebootStep, RollingReboot};
use std::time::Duration;

const WEB: &str = "<primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/>";
const DB: &str = "<clone id='db-clone'><meta_attributes id='dm'><nvpair id='dp' name='promotable' value='true'/>\
    </meta_attributes><primitive id='db' class='ocf' provider='pacemaker' type='Stateful'><operations>\
    <op id='du' name='monitor' interval='7s'/><op id='dq' name='monitor' interval='5s' role='Promoted'/>\
    </operations></primitive></clone>";
const WEB_WITH_DB: &str =
    "<rsc_colocation id='c' rsc='web' with-rsc='db-clone' with-rsc-role='Promoted' score='INFINITY'/>";

fn site() -> Site {
    Site::new(now(), None)
}

fn location(resource: &str, node: &str, score: &str) -> String {
    format!("<rsc_location id='{resource}-{node}' rsc='{resource}' node='{node}' score='{score}'/>")
}

/// Builds a settled cluster. The agent of `db` prefers n1, and so does `web` if nothing else decides.
fn cluster(resources: &str, constraints: &str) -> View {
    let mut cib = Cib::parse(&format!(
        "<cib validate-with='pacemaker-3.9' epoch='1' admin_epoch='0' num_updates='0'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='f' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/></nodes>\
         <resources>{resources}</resources><constraints>{constraints}</constraints><rsc_defaults>\
         <meta_attributes id='d'><nvpair id='s' name='resource-stickiness' value='10'/></meta_attributes>\
         </rsc_defaults></configuration><status/></cib>"
    ))
    .unwrap();
    for (node, score) in [("n1", "1001"), ("n2", "1000"), ("n3", "990")] {
        records::set(&mut cib, node, "master-db", score);
    }
    View::new(outlook(&cib, &site()).cib)
}

fn edited(view: &View, edit: impl FnOnce(&mut Cib)) -> View {
    let mut cib = view.cib.clone();
    edit(&mut cib);
    View::new(cib)
}

fn settled(view: &View, edit: impl FnOnce(&mut Cib)) -> View {
    View::new(outlook(&edited(view, edit).cib, &site()).cib)
}

fn with(view: &View, node: &str, name: &str, value: &str) -> View {
    settled(view, |cib| records::set(cib, node, name, value))
}

fn drained(view: &View, node: &str, force: bool) -> View {
    let record = drain::check(view, &site(), node, force).unwrap();
    settled(view, |cib| drain::begin(cib, node, &record))
}

fn offline(view: &View, node: &str) -> View {
    edited(view, |cib| {
        let state = cib.node_state(node).unwrap();
        for (name, value) in
            [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")]
        {
            cib.set_attr(state, name, value);
        }
    })
}

fn refusal(view: &View, node: &str, force: bool) -> String {
    drain::check(view, &site(), node, force).unwrap_err().reason
}

#[test]
fn a_drain_is_refused_if_a_service_or_the_quorum_would_be_lost() {
    let pinned = cluster(WEB, &(location("web", "n2", "-INFINITY") + &location("web", "n3", "-INFINITY")));
    assert!(refusal(&pinned, "n1", false).starts_with("web would stay down"));
    assert!(drain::check(&pinned, &site(), "n2", false).is_ok());
    assert!(matches!(drain::progress(&drained(&pinned, "n1", true), "n1"), Progress::Stuck(_)));

    let accepted = edited(&pinned, |cib| {
        let set = rhapsody_cib::ids::find(cib, "o").unwrap();
        rhapsody_cib::nvpair::set(cib, set, &rhapsody_readiness::acknowledged::property("web"), "local disk");
    });
    assert_eq!(drain::progress(&drained(&accepted, "n1", false), "n1"), Progress::Reached(Duration::ZERO));

    let healthy = cluster(WEB, "");
    assert!(refusal(&offline(&healthy, "n3"), "n1", true).contains("no quorum"));
    assert!(refusal(&with(&healthy, "n1", "maintenance", "on"), "n1", true).contains("in maintenance"));
}

#[test]
fn a_standby_or_maintenance_is_not_taken_for_a_drain() {
    let in_standby = with(&cluster(WEB, ""), "n3", "standby", "on");
    assert!(refusal(&in_standby, "n3", false).contains("in standby already"));
    assert!(drain::check(&in_standby, &site(), "n3", true).is_ok());
    let in_maintenance = with(&cluster(WEB, ""), "n3", "maintenance", "on");
    assert!(matches!(returning::progress(&in_maintenance, "n3"), Progress::Failed(_)));
}

#[test]
fn a_failed_start_refutes_the_proof_on_that_node() {
    let proved = with(&cluster(WEB, ""), "n2", "rhapsody-proved-web", &proofs::value(1, "same"));
    assert!(super::rehearsal::proofs::refuted(&proved, "n2").is_empty());
    let failed = with(&proved, "n2", "fail-count-web#start_0", "INFINITY");
    assert_eq!(super::rehearsal::proofs::refuted(&failed, "n2"), ["rhapsody-proved-web"]);
}

#[test]
fn a_node_is_out_from_its_drain_until_its_return() {
    let view = drained(&cluster(WEB, ""), "n1", false);
    assert_eq!(view.other_node_out("n2", true).unwrap(), "n1 is being drained");
    assert_eq!(view.other_node_out("n1", false), None);
    // Any tool may end the standby.
    assert_eq!(with(&view, "n1", "standby", "off").other_node_out("n2", true).unwrap(), "n1 is returning");

    let plain = with(&cluster(WEB, ""), "n3", "standby", "on");
    assert_eq!(plain.other_node_out("n1", false).unwrap(), "n3 is in standby");
    assert_eq!(plain.other_node_out("n1", true), None);
}

#[test]
fn a_return_waits_for_the_instance_and_then_for_a_fresh_score() {
    let in_standby = with(&drained(&cluster(DB, ""), "n1", false), "n1", "master-db", "-1000");
    let lifted = edited(&in_standby, |cib| returning::end_standby(cib, "n1"));
    assert_eq!(returning::progress(&lifted, "n1"), Progress::Waiting("db does not run on it".to_owned()));
    for score in ["-1000", "1"] {
        let progress = returning::progress(&with(&lifted, "n1", "master-db", score), "n1");
        assert_eq!(progress, Progress::Waiting("the replica of db has not caught up".to_owned()));
    }
    let caught_up = with(&lifted, "n1", "master-db", "980");
    assert_eq!(returning::progress(&caught_up, "n1"), Progress::Reached(Duration::from_secs(8)));
}

#[test]
fn a_replica_that_had_no_score_needs_none_to_return() {
    let asynchronous = with(&cluster(DB, ""), "n3", "master-db", "-INFINITY");
    let back = with(&drained(&asynchronous, "n3", false), "n3", "standby", "");
    assert!(matches!(returning::progress(&back, "n3"), Progress::Reached(_)));
}

#[test]
fn the_node_with_the_services_reboots_last() {
    let steps = |view: &View, last| {
        let nodes = ["n1", "n2", "n3"].map(str::to_owned).into();
        let plan = order::plan(view, &site(), nodes, last, false).unwrap();
        plan.iter().map(|step| format!("{}: {}", step.node, step.moves.join(", "))).collect::<Vec<_>>()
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
fn other_nodes_stop_a_reboot_whose_node_is_lost_or_late_or_whose_state_was_restored() {
    let (view, mut run) = (offline(&cluster(WEB, ""), "n2"), RollingReboot::default());
    (run.nodes, run.timeout_s, run.epoch) = (vec!["n2".to_owned()], 60, 8);
    let mut failure = |step, seen_epoch, now| {
        run.step = step;
        History::without_reboot(seen_epoch).failure(&run, &view, "n1", now).unwrap_or_default()
    };
    assert_eq!(failure(RebootStep::Drain, 7, 0), "n2 has left the cluster");
    assert_eq!(failure(RebootStep::Reboot, 7, 60), "");
    assert_eq!(failure(RebootStep::Reboot, 7, 600), "n2 was not back within 60 s");
    assert_eq!(failure(RebootStep::Command, 7, 600), "");
    assert!(failure(RebootStep::Reboot, 20, 0).contains("restored"));
}

fn rehearsal(view: &View, site: &Site) -> Vec<String> {
    let line = |planned: rhapsody_rest::rolling::RehearsedMove| {
        format!(
            "{} {} {:?} {}",
            planned.resource,
            planned.to,
            planned.with,
            planned.reason.unwrap_or_default()
        )
    };
    plan::all(view, site, &[]).into_iter().map(line).collect()
}

#[test]
fn a_rehearsal_moves_colocated_resources_once_and_promotes_no_replica_without_a_score() {
    let view = cluster(&format!("{DB}{WEB}"), WEB_WITH_DB);
    assert_eq!(rehearsal(&view, &site()), ["db-clone n2 [\"web\"] ", "db-clone n3 [\"web\"] "]);
    for lagging in rehearsal(&with(&view, "n3", "master-db", "-1"), &site()).iter().skip(1) {
        assert!(lagging.contains("n3") && !lagging.ends_with(' '), "{lagging}");
    }
    let mut finding = rhapsody_readiness::warning("replica-behind@db@n2", "it lags", "");
    finding.acknowledged = Some("known".to_owned());
    let planned = plan::single_move(&view, &site(), &[finding], "db-clone", "n2").unwrap();
    assert_eq!(planned.report.reason.as_deref(), Some("it lags"));
}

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
    assert_eq!(rehearsal(&view, &site()), ["web n2 [] "]);
    let missing = ResourceProblem::Missing { text: "no program".to_owned(), fix: String::new() };
    assert_eq!(rehearsal(&view, &probed(&view, missing)), ["web n2 [] web fails to start on n2: no program"]);
}

#[test]
fn a_proof_replaces_the_unknown_while_its_fingerprint_holds() {
    let view = cluster(WEB, &location("web", "n3", "-INFINITY"));
    let view = with(&view, "n2", "rhapsody-proved-web", &proofs::value(1_800_000_000, "same"));
    let report = |fingerprint: &str| {
        let mut site = probed(&view, ResourceProblem::Unknown { text: "it hangs".to_owned() });
        site.evidence.as_mut().unwrap().definitions.insert(proofs::key("web", "n2"), fingerprint.to_owned());
        rhapsody_readiness::text::report(&rhapsody_readiness::check(&view.cib, &site, Scope::All)).join("\n")
    };
    let [same, other] = ["same", "other"].map(report);
    assert!(same.contains("web: proved on n2 on 2027-01-1") && !same.contains("it hangs"), "{same}");
    assert!(!other.contains("proved on") && other.contains("it hangs"), "{other}");
}

#[test]
fn a_reason_ends_with_its_time_or_with_its_standby() {
    let reason =
        Reason { by: "ann".to_owned(), since: 10, reason: Some("new disks".to_owned()), until: Some(100) };
    let mut cib = cluster(WEB, "").cib;
    for (node, standby) in [("n1", "on"), ("n2", "off")] {
        records::set(&mut cib, node, "standby", standby);
        records::write(&mut cib, node, REASONS[0].1, &reason);
    }
    let [shown] = &records::warnings(&cib)[..] else { panic!("one node is in standby") };
    assert!(
        shown.text.starts_with("n1 is in standby (by ann since 19") && shown.text.ends_with(": new disks)")
    );
    assert_eq!(standby::due(&cib), Some(0));
    standby::expire(&mut cib, 99);
    assert_eq!((standby::due(&cib), records::is_on(&cib, "n1", "standby")), (Some(100), true));

    let mut drained = cib.clone();
    drain::begin(&mut drained, "n1", &Drain::default());
    [&mut cib, &mut drained].into_iter().for_each(|cib| standby::expire(cib, 100));
    assert_eq!([&cib, &drained].map(|cib| records::is_on(cib, "n1", "standby")), [false, true]);
}

#[test]
fn no_text_in_an_end_or_a_record_causes_a_panic() {
    assert_eq!(standby::end("2h", 1000), Ok(8200));
    let view = cluster(WEB, "");
    let pieces = ["", "2", "h", "-", "1.5", " ", ":", "P", "2030-01-31", "99999999999999999999", "é", "\n"];
    for text in pieces.iter().flat_map(|a| pieces.map(|b| pieces.map(|c| format!("{a}{b}{c}")))).flatten() {
        assert!(standby::end(&text, 1000).map_or(true, |end| end > 1000), "{text:?}");
    }
    let extreme =
        format!(r#"{{"since":{0},"until":{0},"done":{1},"nodes":["n1"],"new":1}}"#, i64::MIN, u64::MAX);
    for value in ["", "{", "[]", "null", "{}", &extreme] {
        for name in [DRAIN, records::REBOOT, records::REHEARSAL, REASONS[0].1] {
            let recorded = edited(&view, |cib| records::set(cib, "n1", name, value));
            assert!(records::warnings(&recorded.cib).len() <= 1);
        }
    }
}
