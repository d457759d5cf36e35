//! `cluster check` calls agents only while the cluster does not.

use rhapsody_tests::{Cluster, can_run_live};

/// An agent that fails if two of its calls overlap. Its validation hangs on demand.
const AGENT: &str = r#"#!/bin/sh
[ "$1" != meta-data ] || exec rhapsody-agent ocf:rhapsody:Dummy meta-data
exec 9>/run/agent.lock
flock -n 9 || { touch /run/overlap; exit 1; }
echo "$1 $OCF_CHECK_LEVEL" >>/run/calls
case $1 in
  validate-all) [ ! -e /run/hang ] || sleep 987 ;;
  start) touch /run/started ;;
  stop) rm -f /run/started ;;
  monitor) [ -e /run/started ] || exit 7 ;;
esac
"#;

/// A fence device that allows one login at a time, across all nodes.
const DEVICE: &str = r#"#!/bin/sh
input=$(cat)
case $input in *action=status* | *action=monitor*)
  exec 9>/run/rhapsody-lab/login
  flock -n 9 || { touch /run/rhapsody-lab/overlap; exit 1; }
  sleep 0.5 ;;
esac
echo "$input" | rhapsody-agent fence_rhapsody_lab "$@"
"#;

#[test]
#[ignore = "takes long: make test-long"]
fn probes_take_turns_with_operations_and_leave_maintenance_alone() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot_with("permits", 3, &["--systemd", "--cluster"]);
    for node in c.nodes() {
        for (path, text) in [("/usr/lib/ocf/resource.d/test/locking", AGENT), ("/usr/sbin/fence_one", DEVICE)]
        {
            c.write(node, "/tmp/program", text);
            c.ok(node, &format!("install -D /tmp/program {path}"));
        }
    }
    c.ok("n1", "rhapsody stonith create power fence_one pcmk_host_list=n1,n2,n3 meta power-check=true op monitor interval=1s");
    c.ok("n1", "rhapsody resource create app ocf:test:locking op monitor interval=1h --disabled");
    c.ok("n1", "rhapsody constraint location app prefers n1 && rhapsody resource enable app --wait=60");
    let out = c.ok("n1", "rhapsody stonith test >/dev/null & rhapsody cluster check && wait $!");
    assert!(!out.contains("Not checked"), "{out}");
    c.ok("n2", "grep -x 'validate-all 10' /run/calls");

    c.ok("n1", "touch /run/hang; rhapsody cluster check >/dev/null 2>&1 &");
    c.shows("n1", "pgrep -cfx 'sleep 987'", &["1"]);
    c.ok("n1", "rm /run/hang && rhapsody resource disable app --wait=5");
    c.ok("n1", "! test -e /run/overlap && ! test -e /run/rhapsody-lab/overlap");

    c.ok("n1", "rhapsody resource enable app --wait=60 && rhapsody property set maintenance-mode=true");
    c.ok("n2", "rhapsody status wait 60 && rm /run/calls");
    c.on("n1", "rhapsody cluster check");
    c.ok("n2", "! test -e /run/calls");
}
