//! Each prediction must give the same result for an older form of the CIB as for the form that replaces it.
//!
//! The test is here because pcsd links all predictions.

use super::{Scenario, schedule};
use crate::commands::test_clusters::{NOW, set_transient, site};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_ops::resource::tree;
use rhapsody_procedures::{View, records, retry};
use rhapsody_readiness::{self as readiness, Scope};
use rhapsody_scheduler::simulate::Request;
use rhapsody_scheduler::{Cluster, Input, Options, explain, lower, place, schedule_document, unpack};
use rhapsody_status::{Status, effects, preview, relocation};

/// `web` runs with the primary of `db`, and `lone` by itself. The words in capitals are the places that forms fill.
const TEMPLATE: &str = "<cib validate-with='SCHEMA' epoch='1' admin_epoch='0' num_updates='0'><configuration>\
    <crm_config><cluster_property_set id='options'>FENCING PROPERTY</cluster_property_set></crm_config>\
    <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3' TYPE/></nodes><resources>\
    OPEN<primitive id='db' class='ocf' provider='pacemaker' type='Stateful'/>CLOSE\
    <primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/>\
    <primitive id='lone' class='ocf' provider='heartbeat' type='Dummy'>LONE</primitive></resources><constraints>\
    <rsc_colocation id='with' rsc='web' with-rsc='dbs' with-rsc-role='Master' score='INFINITY'>LIFE</rsc_colocation>\
    <rsc_order id='after' first='dbs' first-action='promote' then='web' then-action='start'/>LOCATION\
    </constraints>DEFAULTS</configuration><status/></cib>";

/// The text of each place that a form leaves open.
const USUAL: [(&str, &str); 10] = [
    ("SCHEMA", "pacemaker-3.9"),
    ("FENCING", "<nvpair id='f' name='stonith-enabled' value='false'/>"),
    ("PROPERTY", ""),
    ("TYPE", ""),
    (
        "OPEN",
        "<clone id='dbs'><meta_attributes id='p'><nvpair id='p1' name='promotable' value='true'/></meta_attributes>",
    ),
    ("CLOSE", "</clone>"),
    ("LONE", ""),
    ("LIFE", ""),
    ("LOCATION", ""),
    ("DEFAULTS", ""),
];

type Form = Vec<(&'static str, String)>;
type Edit = fn(&mut Cib);

fn pair(name: &str, value: &str) -> String {
    format!("<nvpair id='{name}' name='{name}' value='{value}'/>")
}

fn meta(name: &str, value: &str) -> String {
    format!("<meta_attributes id='meta'>{}</meta_attributes>", pair(name, value))
}

fn on_node(id: &str, node: &str) -> String {
    format!("<expression id='{id}' attribute='#uname' operation='eq' value='{node}'/>")
}

/// The name, the older form and the newer form of everything that the upgrade rewrites.
fn forms() -> Vec<(&'static str, Form, Form)> {
    let one = |place, text: &str| vec![(place, text.to_owned())];
    let old = |place, text: &str| vec![("SCHEMA", "pacemaker-2.10".to_owned()), (place, text.to_owned())];
    let property = |name, value| old("PROPERTY", &pair(name, value));
    let default =
        |section, name, value| one("DEFAULTS", &format!("<{section}>{}</{section}>", meta(name, value)));
    let ban = |node: &str| format!("<rule id='r-{node}' score='-INFINITY'>{}</rule>", on_node(node, node));
    let location = |id, inside: &str| format!("<rsc_location id='{id}' rsc='lone'>{inside}</rsc_location>");
    let past = "<rule id='t' score='0'><date_expression id='d' operation='lt' end='2001-01-01'/></rule>";
    let lifetime = format!("<lifetime>{past}</lifetime>");
    let start = |more| format!("<operations><op id='o' name='start' interval='0' {more}/></operations>");
    let ping_ban = "<rsc_location id='ban-all-from-n3' rsc-pattern='.*' node='n3' score='-INFINITY' \
        resource-discovery='never'/>";
    let expired = format!(
        "<rule id='l-lifetime' boolean-op='and' score='-INFINITY'>{}{past}</rule>",
        on_node("l-lifetime-expr", "n2")
    );
    vec![
        ("master", [one("OPEN", "<master id='dbs'>"), one("CLOSE", "</master>")].concat(), Vec::new()),
        (
            "several rules",
            one("LOCATION", &location("l", &(ban("n1") + &ban("n2")))),
            one("LOCATION", &(location("l", &ban("n1")) + &location("l-2", &ban("n2")))),
        ),
        (
            "lifetime of a location",
            one(
                "LOCATION",
                &format!(
                    "<rsc_location id='l' rsc='lone' node='n2' score='-INFINITY'>{lifetime}</rsc_location>"
                ),
            ),
            one("LOCATION", &location("l", &expired)),
        ),
        ("lifetime of a colocation", one("LIFE", &lifetime), Vec::new()),
        (
            "ping node",
            one("TYPE", "type='ping'"),
            [one("TYPE", "type='member'"), one("LOCATION", ping_ban)].concat(),
        ),
        ("obsolete meta attribute", one("LONE", &meta("restart-type", "restart")), Vec::new()),
        ("normal node", old("TYPE", "type='normal'"), one("TYPE", "type='member'")),
        ("renamed property", old("FENCING", &pair("stonith_enabled", "false")), Vec::new()),
        ("dropped property", property("default-migration-threshold", "1"), Vec::new()),
        (
            "default stickiness",
            property("default-resource-stickiness", "500"),
            default("rsc_defaults", "resource-stickiness", "500"),
        ),
        (
            "default timeout",
            property("default-action-timeout", "77s"),
            default("op_defaults", "timeout", "77s"),
        ),
        (
            "unmanaged by default",
            property("is-managed-default", "false"),
            default("rsc_defaults", "is-managed", "false"),
        ),
        (
            "requires",
            old("LONE", &start("requires='nothing'")),
            one("LONE", &(start("") + &meta("requires", "nothing"))),
        ),
        ("isolation", old("LONE", &meta("isolation", "docker")), Vec::new()),
    ]
}

fn configured(form: &Form) -> Cib {
    let places = form.iter().map(|(place, text)| (*place, text.as_str())).chain(USUAL);
    let xml = places.fold(TEMPLATE.to_owned(), |xml, (place, text)| xml.replace(place, text));
    let mut cib = Cib::parse(&xml).unwrap();
    for (node, score) in [("n1", "10"), ("n2", "5"), ("n3", "5")] {
        records::set(&mut cib, node, "master-db", score);
    }
    cib
}

/// The form's configuration with the status of `running`.
fn running(form: &Form, running: &Cib) -> Cib {
    let mut cib = configured(form);
    let (root, empty) = (cib.root(), cib.status().unwrap());
    cib.remove(empty);
    cib.copy_from(root, usize::MAX, running, running.status().unwrap());
    cib.set_attr(root, "have-quorum", "1");
    cib.set_attr(root, "dc-uuid", "1");
    cib
}

fn disable(cib: &mut Cib) {
    let clone = tree::find(cib, "dbs").unwrap();
    let block = nvpair::block_mut(cib, clone, "meta_attributes");
    nvpair::set(cib, block, "target-role", "Stopped");
}

fn prefer_n3(cib: &mut Cib) {
    let section = cib.constraints_mut();
    let location = cib.insert(section, 0, "rsc_location");
    for (name, value) in [("id", "prefer"), ("rsc", "lone"), ("node", "n3"), ("score", "50")] {
        cib.set_attr(location, name, value);
    }
}

const CHANGES: [(&str, Edit); 5] = [
    ("none", |_| {}),
    ("disable", disable),
    ("preference", prefer_n3),
    ("standby", |cib| ["n1", "n2"].into_iter().for_each(|node| set_transient(cib, node, "standby", "on"))),
    ("lost quorum", |cib| {
        let root = cib.root();
        cib.set_attr(root, "have-quorum", "0");
    }),
];

/// The results of all predictions for a change from `before` to `cib`.
fn predictions(before: &Cib, cib: &Cib) -> Vec<(&'static str, String)> {
    let (options, request) =
        (Options { now: NOW, ..Options::default() }, Request { now: NOW, ..Request::default() });
    let effects = effects::of(cib, NOW).unwrap();
    let dry_run = |scenario| format!("{:?}", schedule(before, scenario, NOW));
    let input = Input::new(cib, NOW);
    let cluster = Cluster::read(&input).for_planning();
    let placement = place::place(&input, &cluster, &lower::placement_facts(&input, &cluster), &options);
    let view = View::new(cib.clone(), NOW);
    let outlook = readiness::outlook(cib, &site());
    let probes = readiness::candidates(cib, "n3", NOW).into_iter().map(|it| (it.id, it.meta));
    vec![
        ("transition", format!("{:?}", schedule_document(cib, &options).transition)),
        ("single stages", format!("{placement:?}")),
        ("instances", format!("{:?}", unpack(cib, NOW).instance_counts())),
        ("effects", format!("{:?}\n{}", effects.touched, effects.text)),
        ("state afterwards", Status::new(&Cib::try_from(effects.after).unwrap(), NOW).pcs_nodes_text()),
        ("summary", format!("{:?}", preview::transition_summary(cib, request))),
        ("dry run", dry_run(Scenario::new(cib.clone()))),
        (
            "dry run of a restart",
            dry_run(Scenario { restarted: Some("dbs".into()), ..Scenario::new(cib.clone()) }),
        ),
        (
            "dry run of a fencing",
            dry_run(Scenario { fenced: Some("n1".into()), ..Scenario::new(cib.clone()) }),
        ),
        ("relocation", format!("{:?}", relocation::plan(cib, NOW, &[]))),
        ("why", format!("{:?}", ["dbs", "web", "lone"].map(|id| explain::explain(cib, NOW, id)))),
        (
            "placements",
            format!("{:?}", Vec::from_iter(view.instances().map(|it| (it.id, it.node, it.promoted)))),
        ),
        (
            "retries",
            format!("{:?}", Vec::from_iter(retry::retries(cib, NOW).into_iter().map(|it| it.service))),
        ),
        ("outlook", format!("{:?}", outlook.recoveries)),
        ("check", format!("{:?}", readiness::check(cib, &site(), Scope::All).readiness)),
        ("regressions", format!("{:?}", readiness::regressions(before, cib, &site()))),
        ("probes", format!("{:?}", Vec::from_iter(probes))),
    ]
}

#[test]
fn each_prediction_reads_an_older_form_as_its_newer_one() {
    for (form, older, newer) in forms() {
        assert!(Cib::upgraded_copy(&configured(&older)).is_some(), "{form}: the older form is current");
        assert!(Cib::upgraded_copy(&configured(&newer)).is_none(), "{form}: the newer form is not current");
        let settled = readiness::outlook(&configured(&newer), &site()).cib;
        for (change, edit) in CHANGES {
            let [of_older, of_newer] = [&older, &newer].map(|form| {
                let before = running(form, &settled);
                let mut after = before.clone();
                edit(&mut after);
                predictions(&before, &after)
            });
            for (older, newer) in of_older.into_iter().zip(of_newer) {
                assert_eq!(older, newer, "form: {form}; change: {change}");
            }
        }
    }
}

#[test]
fn disabling_a_master_is_predicted_to_stop_its_dependent() {
    let (_, master, clone) = &forms()[0];
    let mut cib = running(master, &readiness::outlook(&configured(clone), &site()).cib);
    assert!(effects::of(&cib, NOW).unwrap().touched.is_empty());
    disable(&mut cib);
    assert!(effects::of(&cib, NOW).unwrap().touched["web"].loses());
}
