//! Tests of the operations that create health checks.

use super::lookup::{operation, ordered_after};
use super::service::STICKINESS;
use super::{not_awaited, of_service};
use crate::resource::tree;
use crate::work::Env;
use crate::{ids, nvset, sections};
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
use rhapsody_cib::Cib;
use serde_json::{Value, json};
use std::sync::Arc;

/// A catalog in which every agent exists, with the parameters `port`, `fail_open`, `leader` and `ip`.
struct AnyAgent;

impl Agents for AnyAgent {
    fn installed(&self) -> Vec<AgentName> {
        Vec::new()
    }

    fn standards(&self) -> Vec<String> {
        Vec::new()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let text = "<resource-agent name='a'><parameters>\
                    <parameter name='port'><content type='string'/></parameter>\
                    <parameter name='fail_open'><content type='boolean'/></parameter>\
                    <parameter name='leader'><content type='boolean'/></parameter>\
                    <parameter name='ip'><content type='string'/></parameter></parameters>\
                    <actions><action name='start' timeout='100s'/><action name='monitor'/></actions></resource-agent>";
        Ok(Arc::new(Metadata::parse(name, text).unwrap()))
    }

    fn validate(&self, _: &AgentName, _: &[(String, String)]) -> Validation {
        Validation::Valid
    }
}

/// A CIB of systemd units: the group `g` of `web` and `cache`, `mail` ordered after that group, and the clone `c` of
/// `proxy`.
fn cib() -> Cib {
    let unit = |id: &str| format!("<primitive id='{id}' class='systemd' type='{id}'/>");
    let [web, cache, mail, proxy] = ["web", "cache", "mail", "proxy"].map(unit);
    Cib::parse(&format!(
        "<cib epoch='1' num_updates='0' admin_epoch='0' validate-with='pacemaker-3.9'>\
         <configuration><crm_config/><nodes/>\
         <resources><group id='g'>{web}{cache}</group>{mail}<clone id='c'>{proxy}</clone></resources>\
         <constraints><rsc_order id='o' first='g' then='mail'/></constraints></configuration><status/></cib>"
    ))
    .unwrap()
}

/// Runs an operation, and returns its first error, if any.
fn run(cib: &mut Cib, command: &str, params: Value) -> Option<String> {
    let outcome =
        crate::run(command, params, cib, &Env { agents: &AnyAgent, now: 0, live: true, nodes: Vec::new() });
    outcome.reports.into_iter().find(|report| report.is_error()).map(|report| report.message.message)
}

/// Runs `rhapsody.resource.VERB` for the resource `id`, and returns its first error, if any.
fn run_verb(cib: &mut Cib, verb: &str, id: &str, options: Value) -> Option<String> {
    run(cib, &format!("rhapsody.resource.{verb}"), json!({"resource_id": id, "options": options}))
}

#[test]
fn dependents_of_a_service_wait_for_its_check() {
    let mut cib = cib();
    for (id, waiting) in [("web", "cache"), ("cache", "mail")] {
        assert_eq!(run_verb(&mut cib, "check_add", id, json!({"port": "80"})), None);
        assert_eq!(ordered_after(&cib, of_service(&cib, id)[0]), [waiting]);
    }
    assert!(not_awaited(&cib).is_empty());
}

#[test]
fn a_dependent_that_is_added_later_does_not_wait_for_the_check() {
    let mut cib = cib();
    for id in ["web", "cache"] {
        assert_eq!(run_verb(&mut cib, "check_add", id, json!({"port": "80"})), None);
    }
    run(&mut cib, "rhapsody.constraint.order_add", json!({"first": "web", "then": "mail"}));
    assert_eq!(not_awaited(&cib), [("web-check".to_owned(), "mail".to_owned())]);
}

#[test]
fn a_check_that_could_not_work_is_refused() {
    for (verb, id, options, expected) in [
        ("check_add", "proxy", json!({"port": "80"}), "instance of a clone"),
        ("check_add", "g", json!({"port": "80"}), "name the member"),
        ("check_add", "web", json!({"prot": "80"}), "prot"),
        ("check_steer", "web", json!({"port": "80", "weight": "-20"}), "weight"),
        ("check_steer", "web", json!({"port": "80", "leader": "ture"}), "true or false"),
        ("check_steer", "web", json!({"port": "80", "leader": "true", "weight": "5"}), "not the leader"),
        ("check_steer", "web", json!({"port": "80", "leader": "true", "fail_open": "1"}), "not the leader"),
        ("create_service", "shop", json!({"port": "80"}), "unit"),
        ("create_service", "g", json!({"unit": "shop"}), "already exists"),
    ] {
        let error = run_verb(&mut cib(), verb, id, options).unwrap_or_default();
        assert!(error.contains(expected), "{verb} {id}: {error}");
    }
}

#[test]
fn deletion_removes_checks_and_their_constraints() {
    let mut cib = cib();
    let service = json!({"unit": "shop", "address": "192.0.2.1", "port": "80"});
    assert_eq!(run_verb(&mut cib, "create_service", "shop", service), None);
    assert_eq!(run_verb(&mut cib, "check_steer", "web", json!({"port": "80"})), None);
    assert!(
        ["shop-check", "web-check-ban", "web-check-bonus"].iter().all(|id| ids::find(&cib, id).is_some())
    );
    assert_eq!(run(&mut cib, "cib.remove_elements", json!({"ids": ["shop", "web-check"]})), None);
    assert!(!cib.to_xml().contains("check"), "{}", cib.to_xml());
}

#[test]
fn a_service_is_sticky_unless_the_cluster_has_a_default() {
    let mut cib = cib();
    let create_and_read_stickiness = |cib: &mut Cib, id: &str| {
        assert_eq!(run_verb(cib, "create_service", id, json!({"unit": id})), None);
        nvset::value(cib, tree::find(cib, id).unwrap(), "meta_attributes", STICKINESS).map(str::to_owned)
    };
    assert_eq!(create_and_read_stickiness(&mut cib, "first").as_deref(), Some("100"));
    let mut on_rhel = cib.clone();
    rhapsody_cib::default_stickiness::add(&mut on_rhel);
    assert_eq!(create_and_read_stickiness(&mut on_rhel, "second").as_deref(), Some("100"));
    let defaults = sections::make(&mut cib, "rsc_defaults");
    nvset::update(&mut cib, defaults, "meta_attributes", &[(STICKINESS.to_owned(), "1".to_owned())]);
    assert_eq!(create_and_read_stickiness(&mut cib, "second"), None);
}

#[test]
fn a_unit_that_has_a_resource_gets_no_second_one() {
    let error = run_verb(&mut cib(), "create_service", "other", json!({"unit": "mail.service"})).unwrap();
    assert!(error.contains("'mail'"), "{error}");
}

fn value(cib: &Cib, id: &str, kind: &str, name: &str) -> Option<String> {
    nvset::value(cib, tree::find(cib, id).unwrap(), kind, name).map(str::to_owned)
}

fn operation_option(cib: &Cib, id: &str, name: &str, option: &str) -> String {
    cib.attr(operation(cib, tree::find(cib, id).unwrap(), name).unwrap(), option).unwrap().to_owned()
}

#[test]
fn a_new_service_fails_open_and_is_retried_but_steering_does_not_change() {
    let mut cib = cib();
    assert_eq!(run_verb(&mut cib, "create_service", "shop", json!({"unit": "shop", "port": "80"})), None);
    assert_eq!(run_verb(&mut cib, "check_add", "web", json!({"port": "80", "fail_open": "false"})), None);
    assert_eq!(run_verb(&mut cib, "check_steer", "mail", json!({"port": "80"})), None);
    let fail_open = ["shop-check", "web-check", "mail-check"]
        .map(|id| value(&cib, id, "instance_attributes", "fail_open"));
    assert_eq!(fail_open, [Some("true".to_owned()), Some("false".to_owned()), None]);
    assert_eq!(value(&cib, "shop", "meta_attributes", "retry-start").unwrap(), "true");
    assert_eq!(value(&cib, "shop", "meta_attributes", "early-monitor").unwrap(), "auto");
    assert_eq!(operation_option(&cib, "shop-check", "start", "timeout"), "62s");
}

#[test]
fn the_same_check_is_added_once_and_another_one_beside_it() {
    for (verb, first, other) in [
        ("check_add", json!({"port": "80", "start_timeout": "90s"}), json!({"port": "81"})),
        ("check_add", json!({"port": "80", "id": "x"}), json!({"port": "80", "interval": "1s"})),
        ("check_steer", json!({"port": "80"}), json!({"port": "80", "weight": "5"})),
        ("check_steer", json!({"port": "80", "leader": "true"}), json!({"port": "80"})),
        ("check_steer", json!({"port": "80", "weight": "5"}), json!({"port": "80"})),
    ] {
        let mut cib = cib();
        assert_eq!(run_verb(&mut cib, verb, "web", first.clone()), None);
        let once = cib.to_xml();
        assert_eq!(run_verb(&mut cib, verb, "web", first), None);
        assert_eq!(cib.to_xml(), once);
        assert_eq!(run_verb(&mut cib, verb, "web", other), None);
        assert_eq!(cib.to_xml().matches("Check\"").count(), 2);
    }
}

#[test]
fn an_update_of_a_service_changes_its_check() {
    let mut cib = cib();
    let update = |cib: &mut Cib, id: &str, options: Value| {
        run(cib, "rhapsody.resource.update", json!({"resource_id": id, "instance_attributes": options}))
    };
    assert_eq!(run_verb(&mut cib, "create_service", "shop", json!({"unit": "shop", "port": "80"})), None);
    assert_eq!(
        update(&mut cib, "shop", json!({"port": "81", "interval": "3s", "start_timeout": "5min"})),
        None
    );
    assert_eq!(value(&cib, "shop-check", "instance_attributes", "port").unwrap(), "81");
    assert_eq!(operation_option(&cib, "shop-check", "monitor", "interval"), "3s");
    assert_eq!(operation_option(&cib, "shop-check", "monitor", "timeout"), "30s");
    assert_eq!(operation_option(&cib, "shop-check", "start", "timeout"), "302s");
    assert_eq!(operation_option(&cib, "shop-unit", "start", "timeout"), "5min");

    assert!(update(&mut cib, "shop", json!({"start_timeout": "soon"})).unwrap().contains("start_timeout"));
    assert!(update(&mut cib, "g", json!({"port": "81"})).is_some());
    assert_eq!(run_verb(&mut cib, "check_add", "shop-unit", json!({"port": "82"})), None);
    assert!(
        update(&mut cib, "shop", json!({"port": "83"}))
            .unwrap()
            .contains("name one of shop-unit, shop-check")
    );
}

#[test]
fn only_a_check_of_a_leader_bans_a_node_without_a_result() {
    for leader in [false, true] {
        let mut cib = cib();
        let options = json!({"port": "80", "leader": leader.to_string()});
        assert_eq!(run_verb(&mut cib, "check_steer", "web", options), None);
        assert_eq!(cib.to_xml().contains("not_defined"), leader);
    }
}
