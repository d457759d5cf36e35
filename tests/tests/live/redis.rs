//! Two nodes with a real redis-server under `ocf:heartbeat:redis`, as a promotable clone with notifications, and a
//! virtual IP on the promoted node. Data written through the address survives the loss of that node.

use rhapsody_tests::{Cluster, can_run_live, has};

const VIP: &str = "10.77.0.100";

/// Sends these commands over one connection, and returns the responses.
fn cli(c: &Cluster, node: &str, lines: &str) -> String {
    c.shows(node, &format!("redis-cli -h {VIP} ping"), &["PONG"]);
    c.ok(node, &format!("printf '{lines}\\n' | redis-cli -h {VIP}")).trim().to_owned()
}

/// A cluster whose replica follows, with the nodes of the primary and the replica.
fn pair(name: &str) -> Option<(Cluster, String, String)> {
    if !can_run_live() || !has("redis-server") {
        return None;
    }
    if !std::path::Path::new("/usr/lib/ocf/resource.d/heartbeat/redis").exists() {
        rhapsody_tests::missing("resource-agents is not installed");
        return None;
    }
    let c = Cluster::start(name, 2, &["totem token=1000"]);
    c.ok("n1", "rhapsody property set stonith-enabled=false no-quorum-policy=ignore");
    for node in ["n1", "n2"] {
        c.ok(node, "mkdir -p /run/redis /var/lib/redis /var/log/redis && chown redis /run/redis /var/lib/redis /var/log/redis");
        c.ok(
            node,
            "mkdir -p /run/redis && printf 'bind 0.0.0.0\\nprotected-mode no\\nport 6379\\ndaemonize yes\\nappendonly yes\\ndir /var/lib/redis\\n' > /run/redis/redis.conf && chown redis /run/redis/redis.conf",
        );
    }
    c.ok("n1", &format!("rhapsody resource create vip ocf:heartbeat:IPaddr2 ip={VIP} cidr_netmask=24 op monitor interval=30s"));
    c.ok(
        "n1",
        "rhapsody resource create redis ocf:heartbeat:redis config=/run/redis/redis.conf rundir=/run/redis \
         op start timeout=300s op monitor interval=5s op monitor role=Master interval=3s op monitor role=Slave interval=15s \
         promotable",
    );
    c.ok("n1", "rhapsody constraint colocation add vip with master redis-clone INFINITY");
    c.ok("n1", "rhapsody constraint order promote redis-clone then start vip");

    let view = c.see("n1", "one promoted, one replica, the address with the promoted", 60, |v| {
        v.in_role("redis", "Promoted").len() == 1
            && v.in_role("redis", "Unpromoted").len() == 1
            && v.running("vip") == v.in_role("redis", "Promoted")
    });
    let promoted = view.in_role("redis", "Promoted")[0].clone();
    let replica = c.other_than(&[&promoted]);
    rhapsody_tests::until("the replica follows", std::time::Duration::from_secs(30), || {
        let info = c.on(&replica, "redis-cli info replication").stdout;
        if info.contains("role:slave") && info.contains("master_link_status:up") { Ok(()) } else { Err(info) }
    });
    Some((c, promoted, replica))
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_redis_pair_keeps_its_data_when_the_promoted_node_dies() {
    let Some((c, promoted, replica)) = pair("redis") else { return };
    // `wait` covers only the writes of its own connection.
    assert_eq!(cli(&c, &replica, "set song rhapsody\\nwait 1 20000"), "OK\n1");

    c.must(&["crash", &promoted]);
    c.see(&replica, "the replica was promoted and has the address", 60, |v| {
        v.in_role("redis", "Promoted") == std::slice::from_ref(&replica)
            && v.running("vip") == std::slice::from_ref(&replica)
    });
    assert_eq!(cli(&c, &replica, "get song"), "rhapsody");

    // The former primary comes back as a replica.
    c.must(&["boot", &promoted]);
    c.ok(&promoted, "mkdir -p /run/redis && chown redis /run/redis && printf 'bind 0.0.0.0\\nprotected-mode no\\nport 6379\\ndaemonize yes\\nappendonly yes\\ndir /var/lib/redis\\n' > /run/redis/redis.conf");
    c.ok(&promoted, "rhapsody cluster start");
    c.see(&replica, "the old one is a replica", 60, |v| {
        v.in_role("redis", "Unpromoted") == std::slice::from_ref(&promoted)
            && v.in_role("redis", "Promoted") == std::slice::from_ref(&replica)
    });

    c.ok(&replica, "rhapsody cluster stop --all");
    c.ok(&replica, "rhapsody cluster start --all --wait=60");
    c.see("n1", "promoted again", 60, |v| {
        v.in_role("redis", "Promoted").len() == 1 && v.running("vip").len() == 1
    });
    assert_eq!(cli(&c, "n1", "get song"), "rhapsody");
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn only_a_ban_promotes_a_replica_that_has_lost_its_link() {
        let Some((c, promoted, replica)) = pair("stale") else { return };
        c.ok(&replica, "redis-cli config set masterauth outdated && redis-cli client kill type master");
        for command in [
            format!("rhapsody resource move redis-clone {replica} --promoted"),
            "rhapsody resource move-with-constraint redis-clone --promoted".to_owned(),
            format!("rhapsody resource move-with-constraint vip {replica}"),
            format!("rhapsody constraint location vip prefers {replica}"),
            format!("rhapsody tools crm_resource --move -r redis-clone -N {replica} --promoted"),
        ] {
            // The low-level tools have an exit code of their own.
            c.refused("n1", &format!("{command} || exit 1"), &["would lose data", "--force"]);
        }
        assert!(!c.ok("n1", "rhapsody constraint --full").contains("cli-"));
        c.ok("n1", &format!("rhapsody resource ban redis-clone {promoted} --promoted"));
        c.see("n1", "the replica is promoted", 60, |v| {
            v.in_role("redis", "Promoted") == std::slice::from_ref(&replica)
        });
    }
}
