//! Tests our commands on Debian's Corosync and Pacemaker, and the switch between the engines.

use rhapsody_tests::{Cluster, Outage, Visitor, can_run_live, has};
use std::time::Duration;

const VIP: &str = "10.77.0.100";
/// The log of the agents' actions, which all nodes share.
const ACTIONS: &str = "/run/rhapsody-lab/actions";

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_pacemaker_cluster_fails_over_and_switches_there_and_back() {
    let Some(c) = pacemaker_cluster("engine", &[]) else { return };
    commands_work_without_pcsd(&c);
    c.ok("n1", "cd /var/log/corosync && mv corosync.log old && corosync-cfgtool -L && test -e corosync.log");
    c.ok("n1", "head -c 64 /dev/urandom > /run/short");
    c.refused("n1", "rhapsody cluster authkey corosync /run/short", &["128 to 4096 bytes", "--force"]);

    let holder = c.started_elsewhere("n1", "web", "");
    let survivor = c.other_than(&[&holder]);
    c.must(&["crash", &holder]);
    c.see(&survivor, "it has failed over, and the node is back", 180, |v| {
        v.running("web") == [survivor.as_str()] && v.all_online(2)
    });
    c.shows(&survivor, "rhapsody stonith history", &[&format!("reboot of {holder} successful")]);
    c.shows(&survivor, "rhapsody log", &["is lost", "was fenced", "Resource web started"]);

    c.ok("n1", "rhapsody resource bundle create box container podman image=none network control-port=3121 --disabled");
    c.ok("n1", "rhapsody resource create inside ocf:heartbeat:Dummy bundle box");
    c.refused("n1", "rhapsody cluster engine switch embedded", &["'box'", "bundles"]);
    c.ok("n1", "rhapsody resource delete box");
    round_trips(&c, 1);

    // In the switch, the embedded core left resources running on this node. That record must not block its removal.
    c.ok(&holder, &format!("rhapsody cluster node remove {survivor}"));
    c.ok(&holder, &format!("rhapsody cluster node add {survivor} --start --wait=180"));
    c.ok(&survivor, "systemctl is-active pacemaker");
}

/// Two nodes with fencing, an address and nginx. The agents of the provider `logged` record what they change.
fn pacemaker_cluster(name: &str, more: &[&str]) -> Option<Cluster> {
    if !(can_run_live() && has("pacemakerd") && has("nginx")) {
        return None;
    }
    let c = Cluster::boot_with(name, 2, &["--systemd"]);
    let agent = format!(
        "#!/bin/sh\ncase $1 in monitor|meta-data|validate-all) ;; *) echo $OCF_RESOURCE_INSTANCE $1 >> {ACTIONS} ;; esac\n\
         exec /usr/lib/ocf/resource.d/heartbeat/${{0##*/}} \"$@\"\n"
    );
    for node in c.nodes() {
        c.write(node, "/tmp/agent", &agent);
        c.ok(
            node,
            "for a in IPaddr2 redis Dummy; do install -D /tmp/agent /usr/lib/ocf/resource.d/logged/$a; done",
        );
        c.ok(node, "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab && mkdir -p /var/log/nginx /etc/redis");
        c.write(
            node,
            "/etc/redis/redis.conf",
            "protected-mode no\ndir /var/lib/redis\nrepl-diskless-sync-delay 0\n",
        );
    }
    c.authenticate();
    c.set_up("site", &["totem token=5000 --engine pacemaker --enable --start --wait=180"]);
    let commands = [
        // Pacemaker waits this long for a DC at every start.
        "property set dc-deadtime=5s",
        "stonith create fence fence_rhapsody_lab pcmk_host_list=n1,n2",
        "resource defaults update resource-stickiness=100",
        &format!("resource create vip ocf:logged:IPaddr2 ip={VIP} cidr_netmask=24 --group www"),
        "resource create web systemd:nginx --group www",
    ];
    c.write("n1", "/tmp/commands", [&commands, more].concat().join("\n"));
    c.ok("n1", "rhapsody batch --wait=180 < /tmp/commands");
    c.see("n1", "nginx runs", 120, |v| v.running("web").len() == 1);
    Some(c)
}

/// Runs the commands once over IPC, and once through Pacemaker's tools, as is needed for Pacemaker 3.
fn commands_work_without_pcsd(c: &Cluster) {
    c.ok("n2", "systemctl stop rhapsody-pcsd");
    for ipc in ["yes", "no"] {
        let rhapsody = |words: &str| c.ok("n2", &format!("RHAPSODY_PACEMAKER_IPC={ipc} rhapsody {words}"));
        c.write("n2", ACTIONS, "");
        rhapsody(&format!("resource create ipc-{ipc} ocf:logged:Dummy --wait=120"));
        assert!(rhapsody("status").contains(&format!("ipc-{ipc}")));
        rhapsody(&format!("resource restart ipc-{ipc}"));
        assert!(!c.ok("n1", "/usr/sbin/cibadmin -Q").contains("target-role"));
        rhapsody(&format!("resource delete ipc-{ipc}"));
        assert_eq!(c.ok("n2", &format!("cut -d' ' -f2 {ACTIONS} | xargs")), "start stop start stop\n");
    }
    c.ok("n2", "systemctl start rhapsody-pcsd");
}

fn round_trips(c: &Cluster, count: usize) {
    c.ok("n1", "rhapsody tools attrd_updater -N n2 -n storage -U ready && rhapsody tools crm_ticket --force -g -t site");
    c.ok("n1", "rhapsody tools crm_resource --wait --timeout 120s");
    let holder = c.started_elsewhere("n1", "web", "");
    let nginx = |property: &str| c.ok(&holder, &format!("systemctl show -P {property} nginx"));
    let invocation = nginx("InvocationID");
    c.write("n1", ACTIONS, "");
    let visitor = Visitor::start(c, format!("{VIP}:80").parse().unwrap(), Duration::from_secs(2));
    let legs = [
        ("n1", "embedded", "inactive active disabled enabled\n", "rhapsody-resources.target"),
        ("n2", "pacemaker", "active inactive enabled disabled\n", "pacemaker.service"),
    ];
    for (from, engine, units, ordered_before) in legs.repeat(count) {
        c.ok(from, &format!("rhapsody cluster engine switch {engine}"));
        for node in c.nodes() {
            assert_eq!(c.ok(node, "rhapsody cluster engine").trim(), engine);
            assert_eq!(
                c.ok(
                    node,
                    "for v in active enabled; do systemctl is-$v corosync rhapsody-core; done | xargs"
                ),
                units
            );
        }
        assert!(!c.ok("n1", "rhapsody cluster cib").contains("maintenance-mode"));
        c.shows("n1", "rhapsody status --full", &["storage", "ready", "site", "granted"]);
        assert!(nginx("Before").contains(ordered_before), "{engine}");
        assert_eq!(nginx("InvocationID"), invocation, "{engine}");
        assert_eq!(c.ok("n1", &format!("cat {ACTIONS}")), "", "{engine}");
    }
    assert_eq!(visitor.finish(), Outage::default());
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn ten_round_trips_disturb_no_service() {
        let redis = [
            "resource create db ocf:logged:redis op monitor interval=10s role=Promoted monitor interval=11s role=Unpromoted promotable notify=true",
            "constraint colocation add www with Promoted db-clone",
        ];
        let Some(c) = has("redis-server").then(|| pacemaker_cluster("engines", &redis)).flatten() else {
            return;
        };
        let client = format!("redis-cli -h {VIP}");
        c.shows("client", &format!("{client} info replication"), &["role:master", "state=online"]);
        // The writer exits at its first error.
        let mut writer =
            c.spawn("client", &format!("exec {client} -e -r -1 -i 0.05 incr counter > /dev/null"));
        round_trips(&c, 10);
        assert!(writer.try_wait().unwrap().is_none(), "a write to Redis has failed");
        writer.kill().and_then(|()| writer.wait()).unwrap();
    }
}
