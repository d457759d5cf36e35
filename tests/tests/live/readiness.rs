//! Tests `cluster check` with its probes, and that the status and dry runs show the same result.

use rhapsody_tests::{Cluster, can_run_live, until};
use std::time::Duration;

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_spare_that_cannot_start_the_service_is_found() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("readiness", 2, &[]);
    c.on_each(|node| drop(c.ok(node, "mkdir /run/app")));
    c.ok("n1", "rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2'");
    c.ok("n1", "rhapsody resource create svc ocf:heartbeat:Dummy state=/run/app/svc --disabled");
    c.ok("n1", "rhapsody constraint location svc prefers n1=100");
    c.ok("n1", "rhapsody resource enable svc --wait=120");
    c.shows("n2", "rhapsody status", &["The next failover is not proven"]);
    let ready = c.ok("n1", "rhapsody cluster check");
    until("the verdict reaches the other node's status", Duration::from_secs(30), || {
        let status = c.ok("n2", "rhapsody status");
        if status.contains("not proven") { Err(format!("{status}{ready}")) } else { Ok(()) }
    });
    assert!(ready.contains("svc starts on n2") && !ready.contains("Not checked"), "{ready}");
    let dry_run = c.ok("n1", "rhapsody resource ban svc n2 --dry-run");
    assert!(dry_run.contains("If n1 fails, svc stays down (n2: banned by"), "{dry_run}");

    c.ok("n2", "rmdir /run/app");
    let found = c.on("n1", "rhapsody cluster check");
    assert!(found.code == 2 && found.stdout.contains("n2: its agent's validation fails"), "{}", found.all());
    c.shows("n2", "rhapsody status", &["If n1 fails, svc stays down"]);
    assert!(!c.ok("n2", "crm_mon -1").contains("fail"), "a probe is no failure, and crm_mon does not change");

    c.refused("n1", "rhapsody cluster check acknowledge other 'a test'", &["svc@n1"]);
    c.ok("n1", "rhapsody cluster check acknowledge svc 'a test'");
    assert!(c.ok("n1", "rhapsody cluster check --no-probes").contains("(acknowledged: a test)"));
    c.refused("n1", "rhapsody cluster check --fail n9", &["'n9' is not a node"]);
}

#[test]
#[ignore = "waits a minute; make recovery runs it"]
fn the_exit_reason_of_a_successful_monitor_is_recorded_at_a_limited_rate() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("reason", 1, &[]);
    let agent = "#!/bin/sh\n[ $1 = monitor -a -e /run/lags ] && echo ocf-exit-reason:it lags by $$ >&2\n\
                 exec /usr/lib/ocf/resource.d/heartbeat/Dummy $1\n";
    c.write("n1", "/run/agent", agent);
    c.ok("n1", "install -D /run/agent /usr/lib/ocf/resource.d/site/Dummy");
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create svc ocf:site:Dummy op monitor interval=1s --wait=60");
    c.ok("n1", "touch /run/lags");
    c.shows("n1", "rhapsody cluster check --no-probes", &["succeeds, but has said: it lags"]);
    let recorded = || c.ok("n1", "cibadmin -Q | grep -o 'it lags by [0-9]*' || true");
    let first = recorded();
    c.ok("n1", "sleep 3; rm /run/lags; sleep 3");
    assert_eq!(recorded(), first, "neither another text nor its end is recorded so soon");
    until("the reason is gone", Duration::from_secs(90), || {
        Some(recorded()).filter(|it| !it.is_empty()).map_or(Ok(()), Err)
    });
    assert!(!c.ok("n1", "crm_mon -1").contains("Failed"));
}
