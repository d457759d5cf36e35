//! Tests of whether a change has taken effect, on small CIBs with a given history.

use super::*;

const GROUP: &str = "<group id='g'>A B</group>";
const CLONE: &str = "<clone id='g'>A</clone>";

fn meta(name: &str, value: &str) -> String {
    format!(
        "<meta_attributes id='m-{name}'><nvpair id='p-{name}' name='{name}' value='{value}'/></meta_attributes>"
    )
}

/// Builds a CIB with two nodes. `A` and `B` in `resources` stand for primitives, and `history` has entries such as
/// `n1 a start 0`.
fn cib(resources: &str, history: &[&str]) -> Cib {
    const AGENT: &str = "class='ocf' provider='heartbeat' type='Dummy'";
    let resources = resources.replace(">A", &format!("><primitive id='a' {AGENT}/>"));
    let resources = resources.replace(" B<", &format!("<primitive id='b' {AGENT}/><"));
    let state = |node: &str| {
        let record = |entry: &&str| {
            let [_, id, task, rc] = entry.split(' ').collect::<Vec<_>>()[..] else { panic!("{entry}") };
            format!(
                "<lrm_resource id='{id}' {AGENT}><lrm_rsc_op id='{id}_last_0' operation_key='{id}_{task}_0' \
                 operation='{task}' call-id='2' interval='0' op-status='0' rc-code='{rc}' exit-reason='no disk' \
                 transition-key='1:1:0:x'/></lrm_resource>"
            )
        };
        let records: String = history.iter().filter(|entry| entry.starts_with(node)).map(record).collect();
        format!(
            "<node_state id='{node}' uname='{node}' in_ccm='true' crmd='online' join='member' expected='member'>\
             <lrm><lrm_resources>{records}</lrm_resources></lrm></node_state>"
        )
    };
    Cib::parse(&format!(
        "<cib have-quorum='1' dc-uuid='n1'><configuration><crm_config><cluster_property_set id='o'>\
         <nvpair id='o-s' name='stonith-enabled' value='false'/></cluster_property_set></crm_config>\
         <op_defaults>{}</op_defaults><nodes><node id='n1' uname='n1'/><node id='n2' uname='n2'/></nodes>\
         <resources>{resources}</resources><constraints/></configuration><status>{}{}</status></cib>",
        meta("on-fail", "block"),
        state("n1"),
        state("n2")
    ))
    .unwrap()
}

fn first_reason(expectation: &Expectation, now: &Cib) -> Option<String> {
    expectation.evaluate(now).0.into_iter().find_map(|finding| finding.reason)
}

fn reason(wish: Wish, resources: &str, before: &[&str], now: &[&str]) -> Option<String> {
    first_reason(&Expectation::of_resource("g", wish, &cib(resources, before)), &cib(resources, now))
}

#[test]
fn a_group_runs_when_all_enabled_members_do() {
    assert_eq!(reason(Wish::Running, GROUP, &[], &["n1 a start 0", "n1 b start 0"]), None);
    let failed = reason(Wish::Running, GROUP, &[], &["n1 a start 0", "n1 b start 1"]).unwrap();
    assert!(failed.starts_with("start of 'b' failed on n1 (") && failed.ends_with(": no disk)"), "{failed}");
    let stopped = reason(Wish::Running, GROUP, &[], &["n1 a start 0"]).unwrap();
    assert!(stopped.starts_with("'b' is stopped"), "{stopped}");
    let disabled =
        format!("<primitive id='d' class='lsb' type='d'>{}</primitive>", meta("target-role", "Stopped"));
    assert_eq!(
        reason(Wish::Running, &format!("<group id='g'>A{disabled} B</group>"), &[], &["n1 a start 0"]),
        None
    );
    assert!(reason(Wish::Stopped, GROUP, &[], &["n1 a start 0"]).is_some());
}

#[test]
fn a_clone_may_lack_an_instance_unless_it_failed_to_start() {
    assert_eq!(reason(Wish::Running, CLONE, &[], &["n1 a start 0"]), None);
    assert!(reason(Wish::Running, CLONE, &[], &["n1 a start 0", "n2 a start 1"]).unwrap().contains("on n2"));
}

#[test]
fn a_promotable_clone_needs_its_promoted_instance() {
    let promotable = |more: &str| format!("<clone id='g'>A{}{more}</clone>", meta("promotable", "true"));
    let (unpromoted, on_n1) = (["n1 a start 0", "n2 a start 0"], ["n1 a promote 0", "n2 a start 0"]);
    assert!(
        reason(Wish::Running, &promotable(""), &[], &unpromoted)
            .unwrap()
            .starts_with("no instance is promoted")
    );
    assert_eq!(reason(Wish::Running, &promotable(""), &[], &on_n1), None);
    assert_eq!(
        reason(Wish::Running, &promotable(&meta("target-role", "Unpromoted")), &[], &unpromoted),
        None
    );
    let to_n2 = || Wish::Moved { to: Some("n2".to_owned()), promoted: true };
    assert!(reason(to_n2(), &promotable(""), &on_n1, &on_n1).is_some());
    assert_eq!(reason(to_n2(), &promotable(""), &on_n1, &["n1 a start 0", "n2 a promote 0"]), None);
}

#[test]
fn a_move_needs_every_member_that_ran() {
    let (on_n1, to_n2) =
        (["n1 a start 0", "n1 b start 0"], || Wish::Moved { to: Some("n2".to_owned()), promoted: false });
    assert!(reason(to_n2(), GROUP, &on_n1, &["n2 a start 0"]).is_some());
    assert_eq!(reason(to_n2(), GROUP, &on_n1, &["n2 a start 0", "n2 b start 0"]), None);
    assert_eq!(reason(to_n2(), GROUP, &["n1 a start 0"], &["n2 a start 0"]), None);
    let (both, from_n1) =
        (["n1 a start 0", "n2 a start 0"], || Wish::Banned { from: Some("n1".to_owned()), promoted: false });
    assert!(reason(from_n1(), CLONE, &both, &both).is_some());
    assert_eq!(reason(from_n1(), CLONE, &both, &["n2 a start 0"]), None);
}

#[test]
fn an_update_must_not_stop_a_running_resource() {
    assert!(reason(Wish::Any, CLONE, &["n1 a start 0"], &[]).is_some());
    assert_eq!(reason(Wish::Any, CLONE, &[], &[]), None);
}

#[test]
fn a_pushed_configuration_checks_only_added_or_changed_resources() {
    let (old, resources) = (cib(CLONE, &["n1 a start 1"]), format!("{CLONE}<group id='h'> B</group>"));
    let expectation = Expectation::of_difference(&old, &cib(&resources, &[]));
    assert_eq!(first_reason(&expectation, &cib(&resources, &["n1 a start 1", "n1 b start 0"])), None);
    assert!(first_reason(&expectation, &cib(&resources, &["n1 a start 1"])).is_some());
}

#[test]
fn a_repeated_cluster_file_still_reports_a_failed_resource() {
    let (failed, running) = (cib(CLONE, &["n1 a start 1"]), cib(CLONE, &["n1 a start 0"]));
    assert!(first_reason(&Expectation::of_configuration(&failed, &failed), &failed).is_some());
    assert_eq!(first_reason(&Expectation::of_configuration(&failed, &failed), &running), None);
}
