//! Tests of PUT and PATCH on the objects of a configuration.

use super::*;
use crate::table::{OBJECT_PATCH, OBJECT_PUT, RESOURCE_BAN, RESOURCE_MOVE};
use crate::{Call, Env, Outcome};
use rhapsody_agents_catalog::NoAgents;

fn run(call: Call<Request, Written>, cib: &mut Cib, kind: Kind, id: &str, spec: &Value) -> Outcome {
    // The tests have no agents, so resources must be forced.
    let flags = if matches!(kind, Kind::Resource | Kind::FenceDevice) { vec!["FORCE"] } else { vec![] };
    let request = Request { kind, id: id.to_owned(), spec: spec.clone(), force_flags: flags.into() };
    let env = Env { agents: &NoAgents, now: 0, live: true, nodes: Vec::new() };
    crate::run(call.name, call.params(&request), cib, &env)
}

/// A CIB with the node `n1` and the resources `a`, `b`, `c` and `d`.
fn cluster() -> Cib {
    let text = "
        <cib validate-with='pacemaker-3.9' admin_epoch='0' epoch='1' num_updates='0'>
          <configuration>
            <crm_config/>
            <nodes><node id='1' uname='n1'/></nodes>
            <resources>
              <primitive id='a' class='ocf' provider='t' type='D'/>
              <primitive id='b' class='ocf' provider='t' type='D'/>
              <primitive id='c' class='ocf' provider='t' type='D'/>
              <primitive id='d' class='ocf' provider='t' type='D'/>
            </resources>
            <constraints/>
          </configuration>
          <status/>
        </cib>";
    Cib::parse(text.trim_start()).unwrap()
}

/// Checks that a PUT changes the object to match `spec`, and that a second PUT changes nothing, whether it has the
/// same spec or the one that was read back.
#[track_caller]
fn check_put(cib: &mut Cib, kind: Kind, id: &str, spec: Value) {
    let is_new = kind.find(cib, id).is_none();
    let first = run(OBJECT_PUT, cib, kind, id, &spec);
    assert!(first.changed && first.result["created"] == is_new, "{spec}: {first:?}");
    let read_back = kind.get(cib, id).unwrap();
    for (name, value) in spec.as_object().unwrap() {
        assert_eq!(&read_back[name], value, "{spec}");
    }
    for equivalent in [&spec, &read_back] {
        let second = run(OBJECT_PUT, cib, kind, id, equivalent);
        assert!(second.done && !second.changed, "{equivalent}: {second:?}");
    }
}

#[test]
fn put_creates_and_updates_a_resource() {
    let cib = &mut cluster();
    let monitor = json!([{"name": "monitor", "interval": "5s"}]);
    for spec in [
        json!({"agent": "ocf:t:D", "parameters": {"x": "1", "y": "2"}, "description": "<'>"}),
        json!({"agent": "ocf:t:D", "parameters": {"y": "3"}, "operations": monitor, "description": null}),
        json!({"agent": "ocf:t:D", "meta": {"priority": "1"}, "utilization": {"cpu": "2"}}),
    ] {
        check_put(cib, Kind::Resource, "r", spec);
    }
}

#[test]
fn put_creates_a_fence_device() {
    let spec = json!({"agent": "fence_x", "operations": [{"name": "monitor", "interval": "9s"}]});
    check_put(&mut cluster(), Kind::FenceDevice, "f", spec);
}

#[test]
fn put_replaces_a_constraint_in_its_position() {
    let cib = &mut cluster();
    let location = json!({"type": "location", "resource": "a", "node": "n1", "role": "Started"});
    check_put(cib, Kind::Constraint, "k", location);
    check_put(cib, Kind::Constraint, "l", json!({"type": "colocation", "resource": "a", "with": "c"}));
    for spec in [
        json!({"type": "location", "resource_pattern": "^a", "rule": "x eq y", "score": "5"}),
        json!({"type": "order", "first": "a", "then": "b", "options": {"kind": "Optional"}}),
        json!({"type": "order", "sets": [{"ids": ["a", "b"], "options": {"sequential": "false"}}]}),
        json!({"type": "ticket", "ticket": "t", "resource": "a"}),
    ] {
        check_put(cib, Kind::Constraint, "k", spec);
    }
    let (first_id, _) = Kind::Constraint.elements(cib)[0];
    assert_eq!(first_id, "k");
}

#[test]
fn put_adds_reorders_and_replaces_group_members_even_with_constraints() {
    let cib = &mut cluster();
    check_put(cib, Kind::Constraint, "k", json!({"type": "ticket", "ticket": "t", "resource": "a"}));
    check_put(cib, Kind::Group, "g", json!({"members": ["a", "b"], "meta": {"priority": "1"}}));
    check_put(cib, Kind::Group, "g", json!({"members": ["c", "b", "a"], "meta": {}}));
    check_put(cib, Kind::Group, "g", json!({"members": ["d"]}));
}

#[test]
fn put_clones_a_group_and_replaces_the_meta_attributes() {
    let cib = &mut cluster();
    check_put(cib, Kind::Group, "g", json!({"members": ["d"]}));
    check_put(cib, Kind::Clone, "gc", json!({"resource": "g", "meta": {"clone-max": "2"}}));
    check_put(cib, Kind::Clone, "gc", json!({"resource": "g", "meta": {"notify": "true"}}));
}

#[test]
fn put_sets_and_clears_the_attributes_of_a_node() {
    let cib = &mut cluster();
    check_put(cib, Kind::Node, "n1", json!({"standby": true, "attributes": {"rack": "1"}}));
    check_put(
        cib,
        Kind::Node,
        "n1",
        json!({"standby": false, "attributes": {}, "utilization": {"cpu": "8"}}),
    );
}

#[test]
fn put_of_all_properties_removes_the_unlisted_ones() {
    let cib = &mut cluster();
    check_put(cib, Kind::Property, "batch-limit", json!({"value": "4"}));
    check_put(cib, Kind::Properties, "", json!({"maintenance-mode": "true"}));
    assert_eq!(Kind::Property.get(cib, "batch-limit"), None);
}

#[test]
fn patch_changes_only_the_given_fields() {
    let cib = &mut cluster();
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"parameters": {"x": "1", "y": "2"}}));
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"parameters": {"x": null, "z": "3"}}));
    let spec = Kind::Resource.get(cib, "a").unwrap();
    assert_eq!((&spec["parameters"], &spec["operations"]), (&json!({"y": "2", "z": "3"}), &json!([])));
}

#[test]
fn patch_does_not_create_an_object() {
    assert!(!run(OBJECT_PATCH, &mut cluster(), Kind::Resource, "absent", &json!({"agent": "ocf:t:D"})).done);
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

#[test]
fn put_keeps_the_state_of_operators_unless_it_names_it() {
    let cib = &mut cluster();
    check_put(cib, Kind::Group, "g", json!({"members": ["b"]}));
    let (agent, out) = ("ocf:t:D", json!({"is-managed": "false", "maintenance": "true"}));
    let node = json!({"standby": true, "maintenance": true, "attributes": {"rhapsody-drain": "{}", "master-a": "5"}});
    for (kind, id, with_state, without, warnings) in [
        (Kind::Node, "n1", node, json!({}), 2),
        (Kind::Resource, "a", json!({"agent": agent, "meta": out}), json!({"agent": agent}), 2),
        (Kind::Group, "g", json!({"members": ["b"], "meta": out}), json!({"members": ["b"], "meta": {}}), 2),
        (Kind::Properties, "", json!({"maintenance-mode": "true"}), json!({}), 1),
    ] {
        assert!(run(OBJECT_PUT, cib, kind, id, &with_state).changed);
        let outcome = run(OBJECT_PUT, cib, kind, id, &without);
        let kept = outcome.reports.iter().filter(|report| report.message.code == "OPERATOR_STATE_KEPT");
        assert!(outcome.done && !outcome.changed && kept.count() == warnings, "{id}: {outcome:?}");
    }
    // Existing clients enable a resource by a PUT without its role.
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"meta": {"target-role": "Stopped"}}));
    run(OBJECT_PUT, cib, Kind::Resource, "a", &json!({"agent": agent}));
    run(OBJECT_PATCH, cib, Kind::Resource, "a", &json!({"meta": {"maintenance": null}}));
    assert_eq!(Kind::Resource.get(cib, "a").unwrap()["meta"], json!({"is-managed": "false"}));
}
