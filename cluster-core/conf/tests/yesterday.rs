//! Tests files in the style of Corosync 1 and 2: node discovery, obsolete sections, comments after values, and
//! everything on one line.

use rhapsody_conf::{Callers, Conf, Found, Node, Severity, Transport, in_force};
use std::net::Ipv4Addr;

/// A file on a single line, as copied from a web page.
const TWO_NODES: &str = "totem { version: 2 crypto_cipher: none crypto_hash: none interface { ringnumber: 0 \
    bindnetaddr: 192.168.0.0 mcastaddr: 239.255.1.1 mcastport: 5405 ttl: 1 } } logging { fileline: off \
    to_logfile: yes logfile: /var/log/cluster/corosync.log to_syslog: yes timestamp: on \
    logger_subsys { subsys: QUORUM debug: off } } quorum { provider: corosync_votequorum expected_votes: 2 \
    two_node: 1 }";

const PLUGIN: &str = "# see the manual page
totem {
    version: 2

    # in ms
    token: 3000
    join: 60
    vsftype: none
    clear_node_high_bit: yes
     secauth: off  #no encryption
     threads: 0
     # nodeid: 1234
     rrp_mode: none

     interface {
        ringnumber: 0
        bindnetaddr: 10.11.8.0  # the network { of this machine }
        mcastaddr: 226.93.2.1  # 組播地址
        mcastport: 5407
    }
}

amf {
    mode: disabled
}

quorum {
    provider: corosync_votequorum
    expected_votes: 1
}

aisexec { user: root
          group: root }

service
{
    ver: 1
    name: pacemaker
}
";

fn found(nodes: &[(u32, &str, &str)]) -> Found {
    let mut found = Found::default();
    for (id, name, address) in nodes {
        let addresses = vec![(0, address.to_string())];
        found.stand(Node { id: *id, name: name.to_string(), addresses, votes: 1 });
    }
    found
}

#[test]
fn discovery_settings_are_read_from_the_interface() {
    for (text, network, group, port) in [
        (TWO_NODES, [192, 168, 0, 0], [239, 255, 1, 1], 5405),
        (PLUGIN, [10, 11, 8, 0], [226, 93, 2, 1], 5407),
    ] {
        let conf = Conf::parse(text).unwrap();
        let searches = conf.searches();
        let [search] = &searches[..] else { panic!("{searches:?}") };
        assert_eq!((search.link, search.port, search.ttl), (0, port, 1));
        assert_eq!((search.network, &search.callers), (network.into(), &Callers::Group(group.into())));
        let errors: Vec<_> = conf.check().into_iter().filter(|p| p.severity == Severity::Error).collect();
        assert_eq!(errors, []);
    }
    let other = |key: &str| {
        let text = TWO_NODES.replace("mcastaddr: 239.255.1.1", key);
        Conf::parse(&text).unwrap().searches().remove(0).callers
    };
    assert_eq!(other("broadcast: yes"), Callers::Broadcast);
    let members = other("member { memberaddr: 192.168.0.1 } member { memberaddr: 192.168.0.2 }");
    assert_eq!(members, Callers::Members(vec![[192, 168, 0, 1].into(), [192, 168, 0, 2].into()]));
}

/// Web pages may have no-break or wide spaces where the author typed ordinary ones.
#[test]
fn layout_does_not_change_the_meaning() {
    let plain = Conf::parse(TWO_NODES).unwrap().canonical();
    for (from, to) in [
        (" ", "\u{a0}"),
        (" ", "\u{3000} "),
        ("{", "{\n"),
        ("}", "}\r\n"),
        (" {", "{"),
        (" }", "}"),
        ("{", "{ # why not\n"),
    ] {
        let text = TWO_NODES.replace(from, to);
        let conf = Conf::parse(&text).unwrap_or_else(|error| panic!("{error}\n{text}"));
        assert_eq!(conf.canonical(), plain, "{text}");
    }
}

#[test]
fn node_ids_are_derived_from_addresses() {
    let address = Ipv4Addr::new(172, 16, 35, 10);
    assert_eq!(Conf::parse(PLUGIN).unwrap().derived_id(address), 739255050);
    assert_eq!(Conf::parse(TWO_NODES).unwrap().derived_id([192, 168, 0, 9].into()), 3232235529);
    let fixed = Conf::parse(&PLUGIN.replace("# nodeid", "nodeid")).unwrap();
    assert_eq!(fixed.derived_id(address), 1234);
}

#[test]
fn ignored_options_are_reported_with_their_lines() {
    let messages: Vec<_> = Conf::parse(PLUGIN).unwrap().check().iter().map(ToString::to_string).collect();
    for (line, what) in [
        (7, "`join`"),
        (8, "`vsftype`"),
        (11, "`threads`"),
        (13, "`rrp_mode`"),
        (23, "`amf`"),
        (32, "`aisexec`"),
        (35, "`service`"),
    ] {
        let line = format!("line {line}: ");
        assert!(
            messages.iter().any(|text| text.contains(&line) && text.contains(what)),
            "{what}: {messages:#?}"
        );
    }
    assert_eq!(messages.len(), 7, "{messages:#?}");
}

#[test]
fn mistakes_are_errors() {
    for (from, to, part) in [
        ("bindnetaddr: 192.168.0.0", "", "no `bindnetaddr`"),
        ("192.168.0.0", "eth0", "`eth0`"),
        ("192.168.0.0", "fd00::", "nodelist"),
        ("239.255.1.1", "192.168.0.255", "no IPv4 multicast address"),
    ] {
        let problems = Conf::parse(&TWO_NODES.replace(from, to)).unwrap().check();
        let is_expected =
            |p: &rhapsody_conf::Problem| p.severity == Severity::Error && p.message.contains(part);
        assert!(problems.iter().any(is_expected), "{to}: {problems:?}");
    }
}

#[test]
fn discovered_nodes_give_a_file_in_the_current_format() {
    let two = found(&[(11, "a", "192.168.0.11"), (12, "b", "192.168.0.12")]);
    let text = in_force(TWO_NODES.to_owned(), Some(&two.to_text()));
    assert_eq!(
        text,
        "totem {
    version: 2
    transport: knet
    crypto_cipher: none
    crypto_hash: none
    config_version: 2
}

nodelist {
    node {
        ring0_addr: 192.168.0.11
        name: a
        nodeid: 11
    }

    node {
        ring0_addr: 192.168.0.12
        name: b
        nodeid: 12
    }
}

logging {
    fileline: off
    to_logfile: yes
    logfile: /var/log/cluster/corosync.log
    to_syslog: yes
    timestamp: on

    logger_subsys {
        subsys: QUORUM
        debug: off
    }
}

quorum {
    provider: corosync_votequorum
    two_node: 1
}
"
    );
    let conf = Conf::parse(&text).unwrap();
    assert_eq!((conf.check(), conf.settings().transport), (vec![], Transport::Knet));
    assert_eq!(in_force(text.clone(), Some(&two.to_text())), text, "an existing nodelist is kept");

    let mut conf = Conf::parse(TWO_NODES).unwrap().with_found(&two);
    assert_eq!(Found::of(&conf), Some(two));
    conf.succeed(conf.config_version());
    assert_eq!((Found::of(&conf), conf.config_version()), (None, 3), "the list is not marked as discovered");

    let plugin = found(&[(1, "a", "10.11.8.1")]);
    let text = in_force(PLUGIN.to_owned(), Some(&plugin.to_text()));
    assert_eq!(Conf::parse(&text).unwrap().check(), [], "what is ignored is left out:\n{text}");
}

#[test]
fn expected_votes_include_all_discovered_nodes() {
    let quorum = |text: &str, names: &[&str]| {
        let nodes: Vec<_> =
            names.iter().enumerate().map(|(at, name)| (at as u32 + 1, *name, *name)).collect();
        let conf = Conf::parse(text).unwrap().with_found(&found(&nodes));
        let quorum = conf.settings().quorum;
        (quorum.expected_votes, quorum.two_node)
    };
    assert_eq!(quorum(TWO_NODES, &["a"]), (2, true));
    assert_eq!(quorum(TWO_NODES, &["a", "b"]), (2, true));
    assert_eq!(quorum(TWO_NODES, &["a", "b", "c"]), (3, false));
    assert_eq!(quorum(PLUGIN, &["a"]), (1, false));
    assert_eq!(quorum(PLUGIN, &["a", "b"]), (2, false));
    let without = PLUGIN.replace("provider: corosync_votequorum", "");
    let conf = Conf::parse(&without).unwrap().with_found(&found(&[(1, "a", "a"), (2, "b", "b")]));
    assert!(
        conf.settings().quorum.provider.is_some(),
        "without a provider, each node would have quorum alone"
    );
    assert!(conf.to_text().contains("mcastport: 5407"));
}
