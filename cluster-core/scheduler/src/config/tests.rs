//! Tests of reading the configuration. Quoted titles are sections of Pacemaker Explained.

use super::*;
use crate::Input;
use rhapsody_xml::Document;

/// The word `DUMMY` in the XML of a test stands for these attributes.
const DUMMY: &str = "class='ocf' provider='heartbeat' type='Dummy'";

/// A CIB with the nodes `n10` and `n2`.
fn document(resources: &str, other_sections: &str) -> Document {
    let text = format!(
        "<cib><configuration><nodes><node id='1' uname='n10'/><node id='2' uname='n2'/></nodes>
         <resources>{resources}</resources>{other_sections}</configuration></cib>"
    );
    Document::parse(&text.replace("DUMMY", DUMMY)).unwrap()
}

fn read_config(resources: &str, other_sections: &str) -> Config {
    Config::read(&Input::new(&document(resources, other_sections), 0))
}

/// A `<meta_attributes>` set, from pairs such as `a=1 b=2`.
fn meta(pairs: &str) -> String {
    let nvpairs = pairs.split(' ').map(|pair| {
        let (name, value) = pair.split_once('=').unwrap();
        format!("<nvpair name='{name}' value='{value}'/>")
    });
    format!("<meta_attributes>{}</meta_attributes>", nvpairs.collect::<String>())
}

fn ids(config: &Config) -> Vec<&str> {
    config.resources.iter().map(|rsc| rsc.id.as_str()).collect()
}

/// Asserts that exactly one element is reported, that its id is `bad`, and that the message contains `expected`.
#[track_caller]
fn assert_reported(mut config: Config, expected: &str) {
    config.issues.retain(|issue| issue.id.is_some());
    let [issue] = config.issues.as_slice() else { panic!("{:?}", config.issues) };
    assert_eq!(issue.id.as_deref(), Some("bad"));
    assert!(issue.text.contains("'bad'") && issue.text.contains(expected), "{}", issue.text);
}

#[test]
fn nodes_are_in_natural_order() {
    let config = read_config("", "");
    assert_eq!((config.node("N2"), config.node("n10")), (Some(NodeIdx(0)), Some(NodeIdx(1))));
}

/// "Resource Meta-Attributes", "Reusing Resource Definitions".
#[test]
fn own_values_win_over_template_parent_and_defaults() {
    let resources = format!(
        "<template id='t' DUMMY>{}</template>
         <group id='g'>{}<primitive id='a' template='t'>{}</primitive></group>",
        meta("w=template x=template"),
        meta("w=group x=group y=group"),
        meta("w=own"),
    );
    let defaults =
        format!("<rsc_defaults>{}</rsc_defaults>", meta("w=default x=default y=default z=default"));
    let config = read_config(&resources, &defaults);
    let primitive = &config[config.resource("a").unwrap()];
    let values = ["w", "x", "y", "z"].map(|name| primitive.meta(name).unwrap());
    assert_eq!(values, ["own", "template", "group", "default"]);
    assert_eq!(config.listed_under("t").unwrap(), ["a"]);
}

/// "Clone Options".
#[test]
fn a_clone_has_one_instance_for_each_node() {
    let config = read_config("<clone id='c'><group id='g'><primitive id='a' DUMMY/></group></clone>", "");
    assert_eq!(ids(&config), ["c", "g:0", "a:0", "g:1", "a:1"]);
}

/// "Bundle Network Properties".
#[test]
fn a_bundle_expands_to_implicit_resources_and_a_reserved_node() {
    let bundle = "<bundle id='b'>
        <podman image='i'/><network ip-range-start='10.0.0.1'/><primitive id='a' DUMMY/>
    </bundle>";
    let config = read_config(bundle, "");
    assert_eq!(ids(&config), ["b", "b-ip-10.0.0.1", "b-podman-0", "b-0", "b-clone", "a:0"]);
    assert_eq!(config[config.node("b-0").unwrap()].reserved_for, config.resource("a:0"));
}

/// "Guest Nodes".
#[test]
fn remote_node_defines_a_guest_and_its_connection() {
    let config =
        read_config(&format!("<primitive id='vm' DUMMY>{}</primitive>", meta("remote-node=inside")), "");
    let node = &config[config.node("inside").unwrap()];
    assert_eq!((node.kind, node.container), (NodeKind::Guest, config.resource("vm")));
    assert_eq!(node.connection, config.resource("inside"));
}

/// One primitive with two monitors, and a default timeout of one minute.
fn monitored_primitive() -> Document {
    document(
        "<primitive id='a' DUMMY><operations>
           <op id='slow' name='monitor' interval='1h' interval-origin='1970-01-01 00:10:00Z' timeout='7s'/>
           <op id='fast' name='monitor' interval='10s' timeout='5s' role='Promoted' on-fail='block'/>
         </operations></primitive>",
        &format!("<op_defaults>{}</op_defaults>", meta("timeout=1min")),
    )
}

/// The meta-attributes of an operation of [`monitored_primitive`] at 1970-01-01 00:01:00Z.
fn operation_meta(name: &str, interval_ms: u64) -> Values {
    let doc = monitored_primitive();
    let input = Input::new(&doc, 60);
    Config::read(&input).operation_meta(&input, ResourceIdx(0), name, interval_ms, None)
}

/// "Operation Properties".
#[test]
fn an_operation_without_an_entry_has_the_default_timeout() {
    assert_eq!(operation_meta("start", 0)["timeout"], "60000");
}

#[test]
fn a_probe_has_the_timeout_of_the_most_frequent_monitor() {
    assert_eq!(operation_meta("monitor", 0)["timeout"], "5000");
}

/// "Specifying When Recurring Actions are Performed".
#[test]
fn a_monitor_is_delayed_until_its_interval_origin() {
    let nine_minutes_ms = "540000";
    assert_eq!(operation_meta("monitor", 3_600_000)["start-delay"], nine_minutes_ms);
}

/// "Operation Properties".
#[test]
fn the_default_on_fail_depends_on_the_operation() {
    let doc = monitored_primitive();
    let input = Input::new(&doc, 60);
    let config = Config::read(&input);
    let on_fail = |name| config.on_fail(&input, ResourceIdx(0), name, 0);
    assert_eq!(on_fail("start"), OnFail::Restart);
    assert_eq!(on_fail("stop"), OnFail::Fence);
    assert_eq!(on_fail("demote"), OnFail::Block, "a demote follows the monitor of the promoted role");
}

#[test]
fn fencing_needs_a_device() {
    assert!(read_config("", "").issues[0].text.starts_with("No resource will start"));
    assert_eq!(read_config("<primitive id='f' class='stonith' type='fence_dummy'/>", "").issues, []);
}

#[test]
fn an_unusable_resource_is_reported() {
    for (resources, expected) in [
        ("<primitive id='bad' template='missing'/>", "no template 'missing'"),
        ("<primitive id='bad' class='ocf'/>", "no type"),
        ("<primitive id='bad' DUMMY/><primitive id='bad' DUMMY/>", "the same id"),
        ("<clone id='bad'/>", "no primitive or group"),
        ("<bundle id='bad'/>", "neither a docker nor a podman"),
        ("<bundle id='bad'><docker/><network ip-range-start='x'/></bundle>", "not an IPv4 address"),
    ] {
        assert_reported(read_config(resources, ""), expected);
    }
}

#[test]
fn an_invalid_limit_of_a_clone_is_reported() {
    for (option, expected) in [
        ("clone-max=99999", "not 99999"),
        ("clone-max=-1", "clone-max=0: '-1'"),
        ("clone-min=many", "clone-min=0: 'many'"),
    ] {
        let clone = format!("<clone id='bad'>{}<primitive id='a' DUMMY/></clone>", meta(option));
        assert_reported(read_config(&clone, ""), expected);
    }
}

#[test]
fn an_invalid_meta_attribute_of_a_primitive_is_reported() {
    for (option, expected) in [
        ("container=bad", "container"),
        ("remote-node=n2", "member of the cluster"),
        ("target-role=Promoted", "only for promotable clones"),
    ] {
        let primitive = format!("<primitive id='bad' DUMMY>{}</primitive>", meta(option));
        assert_reported(read_config(&primitive, ""), expected);
    }
}

#[test]
fn an_on_fail_that_does_not_suit_its_operation_is_reported() {
    let primitive = "<primitive id='a' DUMMY>
        <operations><op id='bad' name='start' on-fail='demote'/></operations>
    </primitive>";
    assert_reported(read_config(primitive, ""), "'demote' is not valid");
}

#[test]
fn a_ticket_constraint_on_an_unknown_resource_is_reported() {
    let constraints = "<constraints><rsc_ticket id='bad' ticket='t' rsc='a'/></constraints>";
    assert_reported(read_config("", constraints), "no resource 'a'");
}
