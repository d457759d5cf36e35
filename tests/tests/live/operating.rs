//! A two-node cluster from Linux-HA Japan's guide to operations. Checks the output of `crm_mon -fA` and the log when
//! Apache is killed, the gateway becomes unreachable, a link breaks, and a node dies.

use rhapsody_tests::{Cluster, can_run_live, has};

/// The lab's client is the gateway.
const WEB: &str = r#"property no-quorum-policy="ignore" stonith-enabled="false"
rsc_defaults resource-stickiness="INFINITY" migration-threshold="1"
primitive vip ocf:heartbeat:IPaddr2 params ip="10.77.0.100" nic="eth0" cidr_netmask="24"
primitive httpd ocf:heartbeat:apache params configfile="/etc/apache2/apache2.conf" \
    op start timeout="60s" op monitor interval="2s" timeout="60s" on-fail="restart"
group web vip httpd
primitive ping ocf:pacemaker:ping \
    params name="default_ping_set" host_list="10.77.0.250" multiplier="100" dampen="0" attempts="1" timeout="5" \
    op monitor interval="1s" timeout="60s"
clone clone_ping ping
location connected web rule -inf: not_defined default_ping_set or default_ping_set lt 100
"#;

/// The fence devices for node `@`. The first always fails because one of its addresses answers, and the second has no
/// BMC.
const DEVICES: &str = r#"
primitive stonith@-1 stonith:external/stonith-helper \
    params priority="1" hostlist="n@" dead_check_target="10.77.0.1@ 10.77.0.250" standby_wait_time="0"
primitive stonith@-2 stonith:external/ipmi \
    params priority="2" hostname="n@" ipaddr="10.77.0.9@" userid="admin" passwd="x" ipmitool="/bin/false"
primitive stonith@-3 stonith:meatware params priority="3" hostlist="n@"
group grpStonith@ stonith@-1 stonith@-2 stonith@-3
location not-itself@ grpStonith@ rule -inf: #uname eq n@
"#;

/// A long token timeout: without fencing, a node that is merely slow would get the service started twice.
const LONG_TOKEN: &str = "totem token=3000";

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_killed_apache_and_a_lost_gateway_are_shown_and_told() {
    if !can_run_live() || !has("apache2") || !has("ping") || !has("curl") {
        return;
    }
    let c = Cluster::start("operating", 2, &[LONG_TOKEN]);
    c.types("n1", "crm configure load update -", WEB);
    c.shows("n1", "crm_mon -fA -1", &["n1: * default_ping_set : 100", "n2: * default_ping_set : 100"]);
    let first = c.started_elsewhere("n1", "httpd", "");
    let second = c.other_than(&[&first]);
    c.ok(&first, "crm_resource --wait; setsid -f crm_mon -fA -i 1h > /run/watched 2>&1");

    c.ok(&first, "kill -9 $(pidof apache2)");
    c.shows(
        &first,
        "cat /run/watched",
        &[
            &format!("httpd (ocf:heartbeat:apache): Started {second}"),
            "Clone Set: clone_ping [ping]: * Started: [ n1 n2 ]",
            &format!("Migration Summary: * Node: {first}: * httpd: migration-threshold=1 fail-count=1"),
            &format!("Failed Resource Actions: * httpd 2s-interval monitor on {first} returned"),
        ],
    );
    c.shows(
        "n2",
        "rhapsody log --all --full --resource web",
        &[
            &format!("Start fail-over: resource httpd has failed on {first}."),
            &format!("Resource vip stopped on {first}."),
            &format!("Resource httpd tries to start on {second}."),
            &format!("Resource httpd started on {second}. (rc=0"),
            "Fail-over is complete after",
        ],
    );

    c.ok("n1", "crm resource cleanup httpd && crm_resource --wait");
    c.ok(&second, "ip route add unreachable 10.77.0.250");
    c.shows(
        "n1",
        "crm_mon -fA -1",
        &[
            &format!("httpd (ocf:heartbeat:apache): Started {first}"),
            &format!("{second}: * default_ping_set : 0 : Connectivity is lost"),
        ],
    );
    c.shows("client", "curl -sI -m 2 http://10.77.0.100/", &["Server: Apache"]);
    c.shows(
        "n2",
        "rhapsody log --all",
        &[
            &format!("warning: Attribute default_ping_set of node {second} is 0"),
            &format!("Start fail-over: default_ping_set lt 100 on {second}."),
            "Fail-over is complete after",
            &format!("httpd on {first}, vip on {first}."),
        ],
    );
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_dead_link_is_seen_and_a_dead_node_is_left_to_a_person() {
    if !can_run_live() || !has("ping") {
        return;
    }
    let c = Cluster::boot("operating-links", 2);
    for n in 1..=2 {
        // Give the second link its own interface. Its traffic still goes over eth0, the node's only connection.
        c.ok(
            &format!("n{n}"),
            &format!(
                "ip link add eth1 up type bridge && ip address add 10.78.0.{n}/32 dev eth1 && \
             ip route add 10.78.0.0/24 dev eth0"
            ),
        );
    }
    c.authenticate();
    let nodes = "n1 addr=10.77.0.11 addr=10.78.0.1 n2 addr=10.77.0.12 addr=10.78.0.2";
    c.ok("n1", &format!("pcs cluster setup pair {nodes} {LONG_TOKEN} --start --wait=60"));
    c.shows("n1", "crm_mon -A -1", &["n2-eth0 : up * n2-eth1 : up", "n1-eth0 : up * n1-eth1 : up"]);
    c.ok("n2", "ip route add blackhole 10.78.0.1");

    let service = "primitive r ocf:heartbeat:Dummy\nlocation here r 100: n2";
    c.types(
        "n1",
        "crm configure load update -",
        &(DEVICES.replace('@', "1") + &DEVICES.replace('@', "2") + service),
    );
    assert_eq!(
        c.ok("n1", "stonith_admin -l n2"),
        "stonith2-1\nstonith2-2\nstonith2-3\n3 fence devices found\n"
    );
    c.ok("n1", "stonith_admin -Q stonith2-3");
    c.refused("n1", "stonith_admin -Q stonith2-2", &["'monitor' failed"]);
    c.shows("n1", "crm_mon -1", &["r (ocf:heartbeat:Dummy): Started n2", "Node: n1: * n2-eth1 : dead"]);

    c.must(&["crash", "n2"]);
    c.shows(
        "n1",
        "rhapsody log --node n2",
        &["Link 1 to n2 is down", "Node n2 is lost.", "stonith2-1", "stonith2-2"],
    );
    c.shows("n1", "crm_mon -1", &["Started n2 (UNCLEAN)", "Pending Fencing Actions"]);
    c.types("n1", "meatclient -c n2", "y\n");
    c.started_elsewhere("n1", "r", "n2");
}
