//! Commands report their outcome truthfully, and leave no stale resources or state behind.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn empty_changes_are_refused_without_quorum() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("cut-off", 3, &["totem token=1000"]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    let policy = "rhapsody tools crm_attribute -n no-quorum-policy -v";
    for (risky, safe) in [
        ("rhapsody property set no-quorum-policy=ignore", "rhapsody property set no-quorum-policy=stop"),
        (&format!("{policy} ignore"), &format!("{policy} stop")),
    ] {
        let warns = |command| c.on("n1", command).stderr.contains("is not safe");
        assert!(warns(risky) && !warns(safe), "{risky}");
    }
    c.must(&["partition", "n3", "/", "n1,n2"]);
    c.see("n3", "it is alone", 20, |v| v.online == ["n3"]);
    for command in ["rhapsody node unstandby n3", "rhapsody crm node online n3", &format!("{policy} stop")] {
        let out = c.on("n3", command);
        assert!(out.code != 0 && out.all().contains("quorum"), "{command}: {}", out.all());
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_stop_that_is_cut_short_is_no_success() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("cut-short", 1, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok(
        "n1",
        "rhapsody resource create slow ocf:heartbeat:Delay startdelay=0 mondelay=0 stopdelay=4 --wait=30",
    );
    std::thread::scope(|scope| {
        scope.spawn(|| c.refused("n1", "rhapsody cluster stop --force", &["may still be running"]));
        c.shows("n1", "rhapsody status", &["Stopping"]);
        c.ok("n1", "rhapsody cluster kill");
    });
    c.ok("n1", "rhapsody cluster stop --force");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_stop_that_is_repeated_does_not_undo_a_later_start() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("stop-again", 1, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok(
        "n1",
        "rhapsody resource create slow ocf:heartbeat:Delay startdelay=0 mondelay=0 stopdelay=6 --wait=30",
    );
    std::thread::scope(|scope| {
        scope.spawn(|| c.ok("n1", "rhapsody cluster stop n1 --request-timeout=4"));
        c.shows("n1", "rhapsody status", &["Stopping"]);
        c.ok("n1", "rhapsody cluster start");
    });
    c.see("n1", "it runs again", 30, |view| view.running("slow") == ["n1"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn changed_and_deleted_resources_are_cleaned_up_and_cause_alerts() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("nothing-left", 1, &[]);
    c.write(
        "n1",
        "/var/lib/told.sh",
        "#!/bin/sh\nsleep 0.2\nprintf '%s %s, ' $CRM_alert_task $CRM_alert_rsc >> /run/told\n",
    );
    c.ok("n1", "chmod 755 /var/lib/told.sh && install -m 666 /dev/null /run/told && mkdir /run/state");
    c.ok("n1", "rhapsody property set stonith-enabled=false && rhapsody alert create path=/var/lib/told.sh");
    for id in ["a", "b"] {
        c.ok(
            "n1",
            &format!(
                "rhapsody resource create {id} ocf:heartbeat:Dummy state=/run/state/{id} --group g --wait=30"
            ),
        );
    }
    c.ok("n1", "rhapsody resource update b state=/run/state/new --wait=30");
    assert_eq!(c.ok("n1", "ls /run/state"), "a\nnew\n");
    c.ok("n1", "rhapsody resource delete g");
    assert_eq!(c.ok("n1", "ls /run/state"), "");
    c.shows("n1", "cat /run/told", &["stop b, stop a"]);
    assert_eq!(
        c.ok("n1", "find /var/log/rhapsody -maxdepth 0 -perm /o+rx"),
        "",
        "the log directory is world-readable"
    );
    c.shows("n1", "rhapsody log", &["root"]);
    c.ok(
        "n1",
        "rhapsody resource create last ocf:heartbeat:Dummy --wait=30 && rhapsody cluster stop --force",
    );
    c.shows("n1", "cat /run/told", &["stop last"]);
}
