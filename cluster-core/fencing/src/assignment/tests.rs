use super::*;
use crate::agents::Agent;
use crate::coverage::Coverage;
use crate::devices::Check;

const BOARD: &str = "fence_ipmilan ip=192.0.2.1";

/// A cluster of the nodes n1, n2, ... Each device is given as its agent and its parameters, and is called a, b, ...
fn cib(nodes: usize, devices: &[&str], other_sections: &str) -> Cib {
    let nodes: String = (1..=nodes).map(|n| format!("<node id='{n}' uname='n{n}'/>")).collect();
    let primitive = |(id, words): (char, &&str)| {
        let (agent, parameters) = words.split_once(' ').unwrap_or((words, ""));
        let pairs = parameters.split(' ').filter_map(|pair| pair.split_once('='));
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!(
            "<primitive id='{id}' class='stonith' type='{agent}'>\
             <instance_attributes>{pairs}</instance_attributes></primitive>"
        )
    };
    let devices: String = ('a'..).zip(devices).map(primitive).collect();
    let sections = format!("<nodes>{nodes}</nodes><resources>{devices}</resources>{other_sections}");
    Cib::parse(&format!("<cib><configuration>{sections}</configuration></cib>")).unwrap()
}

/// Each device with the nodes that the core would try it for, such as `a:n1 b:`.
fn counts(cib: &Cib) -> String {
    let show = |device: Device| {
        assert_eq!(devices::device(cib, &device.id, "n1", 0).as_ref(), Some(&device));
        let mut nodes = nodes::targets(cib);
        nodes.retain(|node| !device.excludes(node));
        format!("{}:{}", device.id, nodes.join(","))
    };
    devices::devices(cib, "n1", 0).into_iter().map(show).collect::<Vec<_>>().join(" ")
}

fn bans(pairs: &[(&str, &str)]) -> String {
    let ban =
        |(id, node): &(&str, &str)| format!("<rsc_location rsc='{id}' node='{node}' score='-INFINITY'/>");
    format!("<constraints>{}</constraints>", pairs.iter().map(ban).collect::<String>())
}

fn levels(targets: &[&str]) -> String {
    let level = |target: &&str| format!("<fencing-level {target} index='1' devices='a'/>");
    format!("<fencing-topology>{}</fencing-topology>", targets.iter().map(level).collect::<String>())
}

#[test]
fn a_device_for_one_machine_counts_only_for_the_node_that_it_names() {
    for (device, expected) in [
        (BOARD, ""),
        ("fence_ilo4 ipaddr=b pcmk_host_list=N2", "n2"),
        ("fence_ipmilan ip=b pcmk_host_list=n2,n2.example.org", "n2"),
        ("fence_ipmilan ip=b pcmk_host_map=n2:x", "n2"),
        ("fence_ipmilan ip=b pcmk_host_list=n1,n2", ""),
        ("fence_ipmilan ip=b pcmk_host_map=n1:1;n2:2", ""),
        ("fence_ipmilan ip=b pcmk_host_argument=none", ""),
        ("fence_ipmilan ip=b pcmk_host_argument=ipaddr", ""),
        ("fence_ipmilan ip=b port_as_ip=false pcmk_host_check=typo", ""),
        ("external/ipmi ipaddr=b hostname=n3", "n3"),
        ("fence_virsh plug=n3", "n3"),
        ("fence_virsh port=guest", ""),
        ("fence_virsh plug=guest pcmk_host_list=n2", "n2"),
        ("fence_virsh plug=guest pcmk_host_list=n1,n2", ""),
        ("fence_virsh plug=n2 pcmk_host_list=n1,n2,n3", "n2"),
        ("fence_virsh plug=n2 pcmk_host_list=n1", ""),
    ] {
        assert_eq!(counts(&cib(3, &[device], "")), format!("a:{expected}"), "{device}");
    }
}

#[test]
fn a_device_that_may_select_the_machine_is_left_alone() {
    for device in [
        "fence_virsh ip=h",
        "fence_drac5 ip=chassis",
        "fence_virsh plug=dynamic",
        "fence_virsh plug=a pcmk_host_map=n1:a;n2:b;n3:c",
        "fence_virsh plug=a pcmk_host_argument=uuid",
        "fence_ipmilan ip=b port_as_ip=1",
        "fence_ipmilan ip=b pcmk_host_check=none",
        "fence_ipmilan ip=b pcmk_host_check=static-list pcmk_host_list=n1,n2,n3",
        "fence_ipmilan ip=b pcmk_host_argument=target pcmk_host_map=n1:1;n2:2;n3:3",
        "fence_ipmilan pcmk_host_argument=ip pcmk_host_map=n1:a;n2:b;n3:c",
        "apcmastersnmp ipaddr=strip port=161",
    ] {
        let cib = cib(3, &[device], "");
        assert_eq!((counts(&cib).as_str(), all(&cib, 0)), ("a:n1,n2,n3", Vec::new()), "{device}");
    }
}

#[test]
fn a_level_names_the_node_unless_there_is_a_list() {
    let (listed, everyone) = (format!("{BOARD} pcmk_host_list=n1"), "target-pattern='n'");
    for (device, targets, expected) in [
        (BOARD, &["target='n2'"][..], "a:n2"),
        (BOARD, &["target-pattern='3$'"], "a:n3"),
        (BOARD, &["target='n1'", "target='n2'"], "a:"),
        (BOARD, &[everyone], "a:"),
        (&listed, &[everyone], "a:n1"),
    ] {
        assert_eq!(counts(&cib(3, &[device], &levels(targets))), expected, "{device} {targets:?}");
    }
}

#[test]
fn a_named_node_need_not_be_in_the_agents_own_list() {
    let cib = cib(3, &["fence_apc plug=7"], &levels(&["target='n2'"]));
    assert_eq!(devices::devices(&cib, "n1", 0)[0].check("n2", &Agent::default()), Check::Yes);
}

#[test]
fn two_devices_share_a_machine_only_if_all_addressing_parameters_are_equal() {
    for (second, expected) in [
        ("ip=b", "a: b:"),
        ("ipaddr=b password=other delay=15 power_timeout=9 pcmk_delay_base=5s", "a: b:"),
        ("ip=b ipport=623 username=other", "a: b:"),
        ("ip=c", "a:n1 b:n2"),
        ("ip=b ipport=6231", "a:n1 b:n2"),
        ("ip=b target=0x82", "a:n1 b:n2"),
    ] {
        let second = format!("fence_ipmilan {second} pcmk_host_list=n2");
        assert_eq!(
            counts(&cib(3, &["fence_ipmilan ip=b pcmk_host_list=n1", &second], "")),
            expected,
            "{second}"
        );
    }
    let pair = |a: &str, b: &str| counts(&cib(2, &[a, b], ""));
    assert_eq!(pair("external/ipmi ipaddr=b hostname=n1", "external/ipmi ipaddr=b hostname=n2"), "a: b:");
    assert_eq!(pair("fence_idrac ip=b pcmk_host_list=n1", "fence_ipmilan ip=b pcmk_host_list=n2"), "a: b:");
    assert_eq!(pair("fence_apc plug=1 pcmk_host_list=n1", "fence_apc port=1 pcmk_host_list=n2"), "a: b:");
    assert_eq!(pair("fence_apc plug=1 pcmk_host_list=n1", "fence_apc plug=1 pcmk_host_list=n1"), "a:n1 b:n1");
    let secret = |node| format!("fence_ilo ip=lrm:// pcmk_host_list={node}");
    assert_eq!(pair(&secret("n1"), &secret("n2")), "a:n1 b:n2");
}

#[test]
fn in_a_pair_a_ban_names_the_node_until_a_third_is_added() {
    let (boards, own_nodes) = ([BOARD, "fence_ipmilan ip=192.0.2.2"], bans(&[("a", "n1"), ("b", "n2")]));
    let (pair, three) = (cib(2, &boards, &own_nodes), cib(3, &boards, &own_nodes));
    assert_eq!((counts(&pair).as_str(), counts(&three).as_str()), ("a:n1 b:n2", "a: b:"));
    assert!(["n1", "n2"].iter().all(|node| Coverage::new(&pair, 0).can_fence(node)));
    assert!(!Coverage::new(&three, 0).can_fence("n1"));
    assert!(!all(&pair, 0).iter().any(Assigned::needs_the_rule));
    assert_eq!(lost_by_growth(&pair, &three, 0), all(&pair, 0));
    assert_eq!(lost_by_growth(&three, &cib(4, &boards, &own_nodes), 0), []);
}

#[test]
fn a_ban_is_no_name_if_it_is_temporary_or_ambiguous_or_there_is_another() {
    let until = "<constraints><rsc_location rsc='a'><rule score='-INFINITY' boolean-op='and'>\
                 <expression attribute='#uname' operation='eq' value='n1'/>\
                 <date_expression operation='lt' end='2100-01-01'/></rule></rsc_location></constraints>";
    assert_eq!(counts(&cib(2, &[BOARD], until)), "a:");
    assert_eq!(counts(&cib(2, &[BOARD], &bans(&[("a", "n1"), ("a", "n2")]))), "a:");
    assert_eq!(counts(&cib(2, &[BOARD, BOARD], &bans(&[("a", "n1"), ("b", "n2")]))), "a: b:");
    let listed = format!("{BOARD} pcmk_host_list=n2");
    assert_eq!(counts(&cib(2, &[&listed], &bans(&[("a", "n1")]))), "a:n2");
    assert_eq!(counts(&cib(2, &[BOARD, &listed], &bans(&[("a", "n1")]))), "a: b:n2");
}

#[test]
fn a_remote_node_can_be_named() {
    let mut cib = cib(2, &["fence_virsh plug=far"], "");
    let resources = cib.resources().unwrap();
    let connection = cib.append(resources, "primitive");
    for (name, value) in [("id", "far"), ("provider", "pacemaker"), ("type", "remote")] {
        cib.set_attr(connection, name, value);
    }
    assert_eq!(counts(&cib), "a:far");
}

#[test]
fn an_engine_without_the_rule_is_safe_only_with_a_list_or_levels_for_all() {
    let needs_the_rule =
        |device: &str, sections: &str| all(&cib(2, &[device], sections), 0)[0].needs_the_rule();
    let one_level = levels(&["target='n1'"]);
    let both_levels = one_level.replace("</", "<fencing-level target='n2' index='1' devices='b'/></");
    assert!(needs_the_rule(BOARD, "") && needs_the_rule(BOARD, &one_level));
    assert!(needs_the_rule("fence_virsh plug=n1", ""));
    assert!(!needs_the_rule(BOARD, &both_levels));
    assert!(!needs_the_rule("external/ipmi ipaddr=b hostname=n1", ""));
    assert!(!needs_the_rule(&format!("{BOARD} pcmk_host_list=later"), ""));
}

#[test]
fn a_core_applies_the_rule_to_the_devices_that_its_version_knows() {
    let applied = |device: &str| {
        let assigned = all(&cib(2, &[device], ""), 0).remove(0);
        ["0.8.0", "old", "0.9.0", "0.10.1", "1.0.0"].map(|version| assigned.is_applied_by(version))
    };
    assert_eq!(applied(BOARD), [false, false, true, true, true]);
    assert_eq!(applied("fence_mpath key=1"), [false, false, false, true, true]);
}

#[test]
fn a_parameter_that_overrides_the_plug_fixes_the_machine() {
    for (device, expected) in [
        ("fence_scsi key=1 pcmk_host_list=n1,n2", "a:"),
        ("fence_openstack uuid=1 pcmk_host_list=n1", "a:n1"),
        ("fence_mpath pcmk_host_argument=key pcmk_host_map=n1:1;n2:2", "a:n1,n2"),
        ("fence_other key=1 pcmk_host_list=n1,n2", "a:n1,n2"),
        ("fence_drac5 ip=a pcmk_host_list=n1,n2", "a:n1,n2"),
    ] {
        assert_eq!(counts(&cib(2, &[device], "")), expected, "{device}");
    }
}
