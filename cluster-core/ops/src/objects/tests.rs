//! Tests of PUT and PATCH on the objects of a configuration.

use super::*;
use crate::table::{OBJECT_PATCH, OBJECT_PUT};
use crate::{Call, Env, Outcome};
use rhapsody_agents_catalog::NoAgents;

fn run(call: Call<Request, Written>, cib: &mut Cib, kind: Kind, id: &str, spec: &Value) -> Outcome {
    // The tests have no agents, so resources must be forced.
    let flags = if matches!(kind, Kind::Resource | Kind::FenceDevice) { vec!["FORCE"] } else { vec![] };
    let request = Request { kind, id: id.to_owned(), spec: spec.clone(), force_flags: flags.into() };
    let env = Env { agents: &NoAgents, now: 0, live: true, nodes: Vec::new() };
    crate::run(call.name, call.params(&request), cib, &env)
}

fn cluster() -> Cib {
    let primitives =
        ["a", "b", "c", "d"].map(|id| format!("<primitive id='{id}' class='ocf' provider='t' type='D'/>"));
    let text = format!(
        "<cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config/>
         <nodes><node id='1' uname='n1'/></nodes><resources>{}</resources><constraints/></configuration><status/></cib>",
        primitives.concat()
    );
    Cib::parse(&text).unwrap()
}

#[test]
fn put_reaches_the_spec_and_is_idempotent() {
    let monitor = |interval| json!([{"name": "monitor", "interval": interval}]);
    let sets = json!([{"ids": ["a", "b"], "options": {"sequential": "false"}}]);
    let steps = [
        (
            Kind::Resource,
            "r",
            json!({"agent": "ocf:t:D", "parameters": {"x": "1", "y": "2"}, "description": "<'>"}),
        ),
        (
            Kind::Resource,
            "r",
            json!({"agent": "ocf:t:D", "parameters": {"y": "3"}, "operations": monitor("5s"), "description": null}),
        ),
        (
            Kind::Resource,
            "r",
            json!({"agent": "ocf:t:D", "meta": {"priority": "1"}, "utilization": {"cpu": "2"}}),
        ),
        (Kind::FenceDevice, "f", json!({"agent": "fence_x", "operations": monitor("9s")})),
        (
            Kind::Constraint,
            "k",
            json!({"type": "location", "resource": "a", "node": "n1", "role": "Started"}),
        ),
        (Kind::Constraint, "l", json!({"type": "colocation", "resource": "a", "with": "r"})),
        (
            Kind::Constraint,
            "k",
            json!({"type": "location", "resource_pattern": "^a", "rule": "x eq y", "score": "5"}),
        ),
        (
            Kind::Constraint,
            "k",
            json!({"type": "order", "first": "a", "then": "b", "options": {"kind": "Optional"}}),
        ),
        (Kind::Constraint, "k", json!({"type": "order", "sets": sets})),
        (Kind::Constraint, "k", json!({"type": "ticket", "ticket": "t", "resource": "a"})),
        (Kind::Group, "g", json!({"members": ["a", "b"], "meta": {"priority": "1"}})),
        (Kind::Group, "g", json!({"members": ["c", "b", "a"], "meta": {}})),
        (Kind::Group, "g", json!({"members": ["d"]})),
        (Kind::Clone, "gc", json!({"resource": "g", "meta": {"clone-max": "2"}})),
        (Kind::Clone, "gc", json!({"resource": "g", "meta": {"notify": "true"}})),
        (Kind::Node, "n1", json!({"standby": true, "attributes": {"rack": "1"}})),
        (Kind::Node, "n1", json!({"standby": false, "attributes": {}, "utilization": {"cpu": "8"}})),
        (Kind::Property, "batch-limit", json!({"value": "4"})),
        (Kind::Properties, "", json!({"maintenance-mode": "true"})),
    ];
    let cib = &mut cluster();
    for (kind, id, spec) in steps {
        let is_new = kind.find(cib, id).is_none();
        let first = run(OBJECT_PUT, cib, kind, id, &spec);
        assert!(first.changed && first.result["created"] == is_new, "{spec}: {first:?}");
        let read = kind.get(cib, id).unwrap();
        spec.as_object().unwrap().iter().for_each(|(name, value)| assert_eq!(&read[name], value, "{spec}"));
        for same in [&spec, &read] {
            let again = run(OBJECT_PUT, cib, kind, id, same);
            assert!(again.done && !again.changed, "{same}: {again:?}");
        }
    }
    assert_eq!(Kind::Constraint.elements(cib)[0].0, "k");
    assert_eq!(Kind::Property.get(cib, "batch-limit"), None);
}

#[test]
fn patch_changes_only_the_given_fields() {
    let cib = &mut cluster();
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"parameters": {"x": "1", "y": "2"}}));
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"parameters": {"x": null, "z": "3"}}));
    let spec = Kind::Resource.get(cib, "a").unwrap();
    assert_eq!((&spec["parameters"], &spec["operations"]), (&json!({"y": "2", "z": "3"}), &json!([])));
    assert!(!run(OBJECT_PATCH, cib, Kind::Resource, "absent", &json!({"agent": "ocf:t:D"})).done);
}

#[test]
fn bad_specs_are_refused_with_their_cause() {
    for (kind, id, spec, cause) in [
        (Kind::Resource, "a", json!({"agent": "ocf:t:Other"}), "ocf:t:D"),
        (Kind::Resource, "r", json!({"agent": "ocf:t:D", "operations": [{}]}), "'name'"),
        (Kind::Resource, "a", json!({"agent": "ocf:t:D", "operations": [{}]}), "'name'"),
        (Kind::FenceDevice, "a", json!({"agent": "fence_x"}), "already exists"),
        (Kind::Group, "g", json!({"members": ["a", "ghost"]}), "ghost"),
        (Kind::Group, "g", json!({"members": ["a", "a"]}), "'a'"),
        (Kind::Constraint, "k", json!({"type": "order", "first": "a"}), "'then'"),
        (Kind::Constraint, "k", json!({"type": "order", "first": "a", "then": "b", "node": "n1"}), "'node'"),
        (Kind::Node, "n1", json!({"attributes": {"standby": "on"}}), "'standby'"),
        (Kind::Property, "dc-version", json!({"value": "1"}), "dc-version"),
    ] {
        let outcome = run(OBJECT_PUT, &mut cluster(), kind, id, &spec);
        let is_named =
            outcome.reports.iter().any(|report| report.is_error() && report.message.message.contains(cause));
        assert!(!outcome.done && is_named, "{spec}: {outcome:?}");
    }
}

#[test]
fn a_changed_operation_keeps_its_nested_sets_and_adds_no_defaults() {
    let cib = &mut cluster();
    let stop = |timeout| json!({"operations": [{"name": "stop", "interval": "0s", "timeout": timeout}]});
    assert!(run(OBJECT_PATCH, cib, Kind::Resource, "a", &stop("5")).changed);
    let op = cib.by_id("a-stop-interval-0s").unwrap();
    crate::nvset::update(cib, op, "meta_attributes", &[("on-fail".to_owned(), "block".to_owned())]);
    assert!(run(OBJECT_PATCH, cib, Kind::Resource, "a", &stop("9")).changed);
    assert_eq!(Kind::Resource.get(cib, "a").unwrap()["operations"], stop("9")["operations"]);
    let op = cib.by_id("a-stop-interval-0s").unwrap();
    assert_eq!(crate::nvset::value(cib, op, "meta_attributes", "on-fail"), Some("block"));
}

#[test]
fn the_spec_of_a_ban_or_move_with_a_lifetime_can_be_changed() {
    use crate::table::{RESOURCE_BAN, RESOURCE_MOVE};
    for (call, id) in [(RESOURCE_BAN, "cli-ban-a-on-n1"), (RESOURCE_MOVE, "cli-prefer-a")] {
        let mut cib = cluster();
        let env = Env { agents: &NoAgents, now: 0, live: false, nodes: Vec::new() };
        let request = json!({"resource_id": "a", "node": "n1", "lifetime": "PT1H"});
        assert!(crate::run(call.name, request, &mut cib, &env).done);
        let mut spec = Kind::Constraint.get(&cib, id).unwrap();
        spec["score"] = "-100".into();
        let outcome = run(OBJECT_PUT, &mut cib, Kind::Constraint, id, &spec);
        assert!(outcome.done, "{spec}: {:?}", outcome.reports);
        assert_eq!(Kind::Constraint.get(&cib, id).unwrap(), spec);
        assert_eq!(crate::resource::move_constraints::find(&cib, Some("a"), Some("n1")).len(), 1);
    }
}
