//! `cluster check` with its probes, and the same answer in the status and in dry runs.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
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
    let ready = c.ok("n1", "rhapsody cluster check");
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
