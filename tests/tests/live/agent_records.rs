//! The attributes that a running operation writes need no disk. Those of a daemon that it has left behind do.

use rhapsody_tests::{Cluster, can_run_live, until};
use std::time::Duration;

const AGENT: &str = r#"#!/bin/sh
write() { [ -e /run/$1 ] && rm /run/$1 && { crm_attribute -n by-$1 -v 1; echo $? > /run/$1.code; }; }
case $1 in
start) touch /run/writer; setsid -f "$0" daemon > /dev/null 2>&1 ;;
daemon) while [ -e /run/writer ]; do write daemon; sleep 0.2; done ;;
stop) rm -f /run/writer ;;
monitor) [ -e /run/writer ] || exit 7; write monitor ;;
meta-data) echo '<resource-agent name="writer"><parameters/>
  <actions><action name="monitor" timeout="60s" interval="1s"/></actions></resource-agent>' ;;
esac
exit 0
"#;

fn wait_for(c: &Cluster, node: &str, script: &str) {
    until(script, Duration::from_secs(90), || {
        let output = c.on(node, script);
        if output.code == 0 { Ok(()) } else { Err(output.all()) }
    });
}

#[test]
#[ignore = "needs namespaces: make test-system"]
fn read_only_disks_refuse_a_daemons_write_and_keep_an_operations() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("records", 2, &[]);
    c.on_each(|node| {
        let install = "install -D /dev/stdin /usr/lib/ocf/resource.d/records/writer";
        c.ok(node, &format!("mount -t tmpfs none /usr/lib/ocf && {install} <<'END'\n{AGENT}END"));
    });
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create writer ocf:records:writer op monitor interval=1s clone --wait");
    c.on_each(|node| drop(c.ok(node, "mount -o bind,ro /var/lib/rhapsody/cib /var/lib/rhapsody/cib")));

    c.ok("n2", "touch /run/daemon /run/monitor");
    wait_for(&c, "n2", "test -s /run/daemon.code && test -s /run/monitor.code");
    c.ok("n2", "grep -qx 0 /run/monitor.code && ! grep -qx 0 /run/daemon.code");
    c.ok("n1", "crm_attribute -G -n by-monitor && ! crm_attribute -G -n by-daemon");
    wait_for(&c, "n1", "rhapsody status | grep 'configuration is not stored'");
    c.ok("n1", "rhapsody config backup /run/backup && tar xOf /run/backup.tar.bz2 cib.xml | grep by-monitor");

    let stop = c.ok("n1", "rhapsody cluster stop --all 2>&1");
    assert!(stop.contains("this stop can lose"), "{stop}");
    c.ok("n1", "grep -rq 'without having stored .* by-monitor' /var/log/rhapsody");
}
