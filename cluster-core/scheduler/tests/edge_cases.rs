//! Edge cases of orders and histories: scheduling always terminates, and reports what it cannot do.

use rhapsody_cib::Cib;
use rhapsody_scheduler::simulate::{Request, read_cib, simulate};
use rhapsody_scheduler::{Options, Outcome, schedule};

fn plan(constraints: &str) -> usize {
    let node = |n: u32| {
        format!(
            "<node_state id='{n}' uname='n{n}' in_ccm='true' crmd='online' join='member' expected='member'/>"
        )
    };
    let clone = |id: &str| {
        format!(
            "<clone id='{id}-clone'><meta_attributes id='{id}-m'><nvpair id='{id}-i' name='interleave' value='true'/>\
             </meta_attributes><primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/></clone>"
        )
    };
    let cib = Cib::parse(&format!(
        "<cib have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
         <resources>{}{}{}</resources><constraints>{constraints}</constraints></configuration>\
         <status>{}{}</status></cib>",
        clone("a"),
        clone("b"),
        clone("c"),
        node(1),
        node(2)
    ))
    .unwrap();
    schedule(&cib, &Options { now: 1_790_000_000, ..Options::default() }).transition.actions.len()
}

#[test]
fn an_interleaved_instance_without_a_partner_is_scheduled() {
    let actions = plan(
        "<rsc_location id='l' rsc='a-clone' node='n2' score='-INFINITY'/>\
         <rsc_order id='o' first='a-clone' then='b-clone'/>",
    );
    assert!(actions > 0);
}

#[test]
fn a_cycle_of_orders_terminates() {
    let actions = plan(
        "<rsc_order id='o1' first='a-clone' then='b-clone'/><rsc_order id='o2' first='b-clone' then='c-clone'/>\
         <rsc_order id='o3' first='c-clone' then='a-clone'/><rsc_colocation id='k' rsc='a-clone' with-rsc='c-clone' score='INFINITY'/>",
    );
    assert!(actions > 0);
}

#[test]
fn a_simulation_reports_a_cycle_as_stuck() {
    let stuck = |order: &str| {
        let primitive =
            |id: &str| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>");
        let cib = format!(
            "<cib have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config>\
             <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/></cluster_property_set>\
             </crm_config><nodes><node id='1' uname='n1'/></nodes><resources>{}{}</resources>\
             <constraints><rsc_order id='o1' first='a' then='b'/>{order}</constraints></configuration><status>\
             <node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'/></status></cib>",
            primitive("a"),
            primitive("b")
        );
        let request = Request { now: 1_790_000_000, simulate: true, ..Request::default() };
        simulate(&read_cib(cib).unwrap(), &request, &mut ()).unwrap().is_stuck
    };
    assert!(!stuck(""));
    assert!(stuck("<rsc_order id='o2' first='b' then='a'/>"));
}

/// Schedules a cluster of one node without fencing.
fn outcome(resources: &str, constraints: &str, history: &str) -> Outcome {
    let cib = Cib::parse(&format!(
        "<cib have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'><configuration><crm_config>\
         <cluster_property_set id='o'><nvpair id='o1' name='stonith-enabled' value='false'/></cluster_property_set>\
         </crm_config><nodes><node id='1' uname='n1'/></nodes><resources>{resources}</resources>\
         <constraints>{constraints}</constraints></configuration><status><node_state id='1' uname='n1' \
         in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources>{history}\
         </lrm_resources></lrm></node_state></status></cib>"
    ))
    .unwrap();
    schedule(&cib, &Options { now: 1_790_000_000, ..Options::default() })
}

fn primitives(ids: impl IntoIterator<Item = impl std::fmt::Display>) -> String {
    ids.into_iter()
        .map(|id| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>"))
        .collect()
}

fn keys(outcome: &Outcome) -> Vec<&str> {
    outcome.transition.actions.iter().map(|action| action.key.as_str()).collect()
}

#[test]
fn a_cycle_is_reported_with_its_constraints() {
    let orders = "<rsc_order id='ab' first='a' then='b'/><rsc_order id='ba' first='b' then='a'/>\
                  <rsc_order id='bc' first='b' then='c'/>";
    let issues = outcome(&primitives(["a", "b", "c"]), orders, "").issues;
    assert_eq!(issues.len(), 1, "{issues:?}");
    assert!(issues[0].text.ends_with("order constraints 'ab', 'ba'"), "{}", issues[0].text);
}

#[test]
fn an_invalid_order_is_named_and_left_out() {
    for (order, problem) in [
        ("<rsc_order id='bad' first='a' then='gone'/>", "'gone'"),
        ("<rsc_order id='bad' first='a'/>", "'then'"),
        ("<rsc_order id='bad' first='a' then='b' first-action='jump'/>", "'jump'"),
        (
            "<rsc_order id='bad'><resource_set id='s'><resource_ref id='a'/><resource_ref id='x'/></resource_set></rsc_order>",
            "'x'",
        ),
    ] {
        let outcome = outcome(&primitives(["a", "b"]), order, "");
        let is_named = |text: &str| text.contains("'bad'") && text.contains(problem);
        assert!(outcome.issues.iter().any(|issue| is_named(&issue.text)), "{order}: {:?}", outcome.issues);
        assert!(keys(&outcome).contains(&"b_start_0"), "{order}");
    }
}

#[test]
fn a_long_chain_of_orders_is_followed_to_its_end() {
    const LENGTH: usize = 3000;
    let references: String = (0..LENGTH).map(|n| format!("<resource_ref id='r{n}'/>")).collect();
    let order = format!("<rsc_order id='chain'><resource_set id='s'>{references}</resource_set></rsc_order>");
    let resources = primitives((0..LENGTH).map(|n| format!("r{n}")));
    let starts = |constraints: &str| {
        keys(&outcome(&resources, constraints, "")).iter().filter(|key| key.ends_with("_start_0")).count()
    };
    assert_eq!(starts(&order), LENGTH);
    assert_eq!(starts(&format!("{order}<rsc_location id='l' rsc='r1' node='n1' score='-INFINITY'/>")), 1);
}

/// Pacemaker Explained, "Mandatory Ordering": a resource stops only after all that is ordered after it.
#[test]
fn a_blocked_stop_holds_back_every_stop_before_it() {
    let history = |id: &str, task: &str, rc: i32| {
        format!(
            "<lrm_resource id='{id}' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='{id}_last_0' \
             operation='{task}' interval='0' call-id='2' rc-code='{rc}' op-status='0' transition-key='1:1:0:u' \
             op-digest='f2317cad3d54cec5d7d7aa7d0bf35cf8'/></lrm_resource>"
        )
    };
    let constraints = "<rsc_order id='ab' first='a' then='b'/><rsc_order id='bc' first='b' then='c'/>\
                       <rsc_location id='l' rsc='a' node='n1' score='-INFINITY'/>";
    let plan = |last: String| {
        let histories = history("a", "start", 0) + &history("b", "start", 0) + &last;
        outcome(&primitives(["a", "b", "c"]), constraints, &histories)
    };
    assert_eq!(keys(&plan(history("c", "start", 0))), ["a_stop_0", "b_stop_0", "c_stop_0"]);
    assert_eq!(keys(&plan(history("c", "stop", 1))), [""; 0]);
}

/// Pacemaker Explained, "Mandatory Ordering": `then` waits for the end of `first`, notifications or not.
#[test]
fn a_dependent_waits_for_a_bundle_with_notifications() {
    let bundle = format!(
        "<bundle id='b'><meta_attributes id='m'><nvpair id='n' name='notify' value='true'/></meta_attributes>\
         <podman image='i'/><network control-port='3121'/>{}</bundle>",
        primitives(["inner"])
    );
    let outcome = outcome(&(bundle + &primitives(["a"])), "<rsc_order id='ba' first='b' then='a'/>", "");
    let action = |key| outcome.transition.actions.iter().find(|action| action.key == key).unwrap();
    assert!(action("a_start_0").inputs.contains(&action("b_running_0").id));
}

#[test]
fn a_live_cluster_plans_again_when_a_failed_probe_expires() {
    let source = "<cib have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
        <crm_config/><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='a' class='ocf' \
        provider='heartbeat' type='Dummy'><meta_attributes id='m'><nvpair id='t' name='failure-timeout' value='5s'/>\
        </meta_attributes></primitive></resources><constraints/></configuration><status><node_state id='1' \
        uname='n1' in_ccm='true' crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources>\
        <lrm_resource id='a' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='a_last_failure_0' \
        operation='monitor' interval='0' call-id='1' rc-code='6' op-status='0' transition-key='1:1:7:u' \
        last-rc-change='1000'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>";
    let cib = Cib::parse(source).unwrap();
    let recheck =
        |now| schedule(&cib, &Options { now, live: true, ..Options::default() }).transition.recheck_at;
    assert_eq!((recheck(1002), recheck(1005)), (Some(1005), None));
}

#[test]
fn a_live_cluster_keeps_the_history_of_an_unmanaged_resource_with_another_agent() {
    let source = "<cib have-quorum='1' dc-uuid='1' admin_epoch='0' epoch='1' num_updates='0'><configuration>\
        <crm_config><cluster_property_set id='o'><nvpair id='m' name='maintenance-mode' value='true'/>\
        <nvpair id='s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config><nodes>\
        <node id='1' uname='n1'/></nodes><resources><primitive id='a' class='ocf' provider='pacemaker' type='Dummy'/>\
        </resources><constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' \
        crmd='online' join='member' expected='member'><lrm id='1'><lrm_resources><lrm_resource id='a' class='ocf' \
        provider='heartbeat' type='Dummy'><lrm_rsc_op id='a_last_0' operation='start' interval='0' call-id='1' \
        rc-code='0' op-status='0' transition-key='1:1:0:u'/></lrm_resource></lrm_resources></lrm></node_state>\
        </status></cib>";
    let cib = Cib::parse(source).unwrap();
    let erases = |live| {
        let actions = schedule(&cib, &Options { live, ..Options::default() }).transition.actions;
        actions.iter().any(|action| action.task.contains("delete"))
    };
    assert_eq!((erases(false), erases(true)), (true, false));
}
