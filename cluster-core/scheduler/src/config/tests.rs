//! Tests of reading the configuration. Quoted titles are sections of Pacemaker Explained.

use super::*;
use crate::Input;
use rhapsody_xml::Document;

const DUMMY: &str = "class='ocf' provider='heartbeat' type='Dummy'";

fn document(resources: &str, more: &str) -> Document {
    let text = format!(
        "<cib><configuration><nodes><node id='1' uname='n10'/><node id='2' uname='n2'/></nodes>
         <resources>{resources}</resources>{more}</configuration></cib>"
    );
    Document::parse(&text.replace("DUMMY", DUMMY)).unwrap()
}

fn read(resources: &str, more: &str) -> Config {
    Config::read(&Input::new(&document(resources, more), 0))
}

fn pairs(kind: &str, pairs: &str) -> String {
    let pair = |pair: &str| {
        pair.split_once('=').map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>"))
    };
    format!("<{kind}>{}</{kind}>", pairs.split(' ').filter_map(pair).collect::<String>())
}

fn meta(text: &str) -> String {
    pairs("meta_attributes", text)
}

fn ids(config: &Config) -> Vec<&str> {
    config.resources.iter().map(|rsc| rsc.id.as_str()).collect()
}

#[test]
fn nodes_are_in_natural_order() {
    let config = read("", "");
    assert_eq!((config.node("N2"), config.node("n10")), (Some(NodeIdx(0)), Some(NodeIdx(1))));
}

/// "Resource Meta-Attributes", "Reusing Resource Definitions".
#[test]
fn own_values_win_over_template_parent_and_defaults() {
    let resources = format!(
        "<template id='t' DUMMY>{}</template><group id='g'>{}<primitive id='a' template='t'>{}</primitive></group>",
        meta("w=template x=template"),
        meta("w=group x=group y=group"),
        meta("w=own"),
    );
    let config = read(&resources, &format!("<rsc_defaults>{}</rsc_defaults>", meta("w=d x=d y=d z=d")));
    let a = &config[config.resource("a").unwrap()];
    assert_eq!(["w", "x", "y", "z"].map(|name| a.meta(name).unwrap()), ["own", "template", "group", "d"]);
    assert_eq!(config.listed_under("t").unwrap(), ["a"]);
}

/// "Clone Options", "Bundle Network Properties", "Guest Nodes".
#[test]
fn collections_are_expanded_to_primitives() {
    let clone = read("<clone id='c'><group id='g'><primitive id='a' DUMMY/></group></clone>", "");
    assert_eq!(ids(&clone), ["c", "g:0", "a:0", "g:1", "a:1"]);

    let bundle = "<bundle id='b'><podman image='i'/><network ip-range-start='10.0.0.1'/><primitive id='a' DUMMY/></bundle>";
    let bundle = read(bundle, "");
    assert_eq!(ids(&bundle), ["b", "b-ip-10.0.0.1", "b-podman-0", "b-0", "b-clone", "a:0"]);
    assert_eq!(bundle[bundle.node("b-0").unwrap()].reserved_for, bundle.resource("a:0"));

    let guest = read(&format!("<primitive id='vm' DUMMY>{}</primitive>", meta("remote-node=inside")), "");
    let node = &guest[guest.node("inside").unwrap()];
    assert_eq!((node.kind, node.container), (NodeKind::Guest, guest.resource("vm")));
    assert_eq!(node.connection, guest.resource("inside"));
}

/// "Operation Properties", "Specifying When Recurring Actions are Performed".
#[test]
fn operations_have_their_defaults() {
    let doc = document(
        "<primitive id='a' DUMMY><operations>
           <op id='slow' name='monitor' interval='1h' interval-origin='1970-01-01 00:10:00Z' timeout='7s'/>
           <op id='fast' name='monitor' interval='10s' timeout='5s' role='Promoted' on-fail='block'/>
         </operations></primitive>",
        &format!("<op_defaults>{}</op_defaults>", meta("timeout=1min")),
    );
    let input = Input::new(&doc, 60);
    let (config, a) = (Config::read(&input), ResourceIdx(0));
    let value =
        |name, interval_ms, key: &str| config.operation_meta(&input, a, name, interval_ms, None)[key].clone();
    assert_eq!(value("start", 0, "timeout"), "60000");
    assert_eq!(value("monitor", 0, "timeout"), "5000");
    assert_eq!(value("monitor", 3_600_000, "start-delay"), "540000");
    let on_fail = |name| config.on_fail(&input, a, name, 0);
    assert_eq!(["start", "stop", "demote"].map(on_fail), [OnFail::Restart, OnFail::Fence, OnFail::Block]);
}

#[test]
fn fencing_needs_a_device() {
    assert!(read("", "").issues[0].text.starts_with("No resource will start"));
    assert_eq!(read("<primitive id='f' class='stonith' type='fence_dummy'/>", "").issues, []);
}

#[test]
fn an_invalid_element_is_reported_by_id() {
    let with_meta = |text| format!("<primitive id='bad' DUMMY>{}</primitive>", meta(text));
    let cases = [
        ("<primitive id='bad' template='missing'/>".to_owned(), "", "no template 'missing'"),
        ("<primitive id='bad' class='ocf'/>".to_owned(), "", "no type"),
        ("<primitive id='bad' DUMMY/><primitive id='bad' DUMMY/>".to_owned(), "", "the same id"),
        ("<clone id='bad'/>".to_owned(), "", "no primitive or group"),
        (format!("<clone id='bad'>{}<primitive id='a' DUMMY/></clone>", meta("clone-max=99999")), "", "not 99999"),
        (format!("<clone id='bad'>{}<primitive id='a' DUMMY/></clone>", meta("clone-max=-1")), "", "clone-max=0: '-1'"),
        (format!("<clone id='bad'>{}<primitive id='a' DUMMY/></clone>", meta("clone-min=many")), "", "clone-min=0: 'many'"),
        ("<bundle id='bad'/>".to_owned(), "", "neither a docker nor a podman"),
        ("<bundle id='bad'><docker/><network ip-range-start='x'/></bundle>".to_owned(), "", "no IPv4 address"),
        (with_meta("container=bad"), "", "container"),
        (with_meta("remote-node=n2"), "", "member of the cluster"),
        (with_meta("target-role=Promoted"), "", "only for promotable clones"),
        (
            "<primitive id='a' DUMMY><operations><op id='bad' name='start' on-fail='demote'/></operations></primitive>".to_owned(),
            "",
            "'demote' is not valid",
        ),
        (String::new(), "<constraints><rsc_ticket id='bad' ticket='t' rsc='a'/></constraints>", "no resource 'a'"),
    ];
    for (resources, more, expected) in cases {
        let mut issues = read(&resources, more).issues;
        issues.retain(|issue| issue.id.is_some());
        let [issue] = issues.as_slice() else { panic!("{resources}: {issues:?}") };
        assert_eq!(issue.id.as_deref(), Some("bad"));
        assert!(issue.text.contains("'bad'") && issue.text.contains(expected), "{}", issue.text);
    }
}
