//! `--wait` reports the final state of resources, and fails if it is not the requested one. Also tests dry runs of
//! actions, the restart of clones, `shutdown-lock`, and that manually run agents find the cluster's tools.

use rhapsody_tests::{Cluster, can_run_live};

/// Asserts that the command succeeds and prints `what` to stderr.
fn reports(c: &Cluster, command: &str, what: &str) {
    let out = c.on("n1", &format!("rhapsody {command}"));
    assert_eq!(out.code, 0, "{command}: {}", out.all());
    assert!(out.stderr.contains(what), "{command}: {}", out.stderr);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn waiting_tells_what_became_of_a_resource() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("awaited", 3, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");

    reports(&c, "resource create a ocf:rhapsody:Dummy --wait=20", "(timeout: 20 seconds)...");
    reports(&c, "resource disable a --wait", "resource 'a' is not running on any node");
    reports(&c, "resource disable a --safe --wait", "resource 'a' is not running on any node");
    reports(&c, "resource create off ocf:rhapsody:Dummy --disabled --wait", "'off' is not running");
    reports(&c, "resource create many ocf:rhapsody:Dummy clone --wait", "running on nodes 'n1', 'n2', 'n3'");
    reports(&c, "tag create both a off", "");
    reports(&c, "resource enable both --wait", "resource 'a' is running on node 'n");
    reports(&c, "resource group add g a off --wait", "resource 'g' is running on node 'n");

    // If the requested state is not reached, the exit code is 1 and the change remains.
    for node in ["n1", "n2", "n3"] {
        c.ok("n1", &format!("rhapsody resource ban many-clone {node}"));
    }
    c.refused("n1", "rhapsody resource enable many --wait", &["'many' is not running on any node"]);
    reports(&c, "resource clear many-clone --wait", "'many-clone' is running on nodes 'n1', 'n2', 'n3'");

    a_member_that_cannot_start_fails_the_wait(&c);
    actions_have_a_dry_run(&c);

    // Restart one node's instance of a clone, and then all instances.
    reports(&c, "resource restart many-clone n2", "many-clone successfully restarted");
    reports(&c, "resource restart many", "successfully restarted");
    c.see("n1", "many runs everywhere again", 10, |v| v.running("many").len() == 3);

    a_node_that_is_shut_down_keeps_its_resource(&c);
    if std::path::Path::new("/usr/lib/ocf/resource.d/pacemaker/Stateful").exists() {
        a_manually_run_agent_finds_the_tools(&c);
    }
}

fn a_member_that_cannot_start_fails_the_wait(c: &Cluster) {
    let create = "resource create broken ocf:rhapsody:Dummy state=/no/such/directory --group pair";
    c.ok("n1", "rhapsody resource create first ocf:rhapsody:Dummy --group pair --wait=20");
    c.refused(
        "n1",
        &format!("echo '{create}' | rhapsody batch --wait=30"),
        &["'broken' is not running", "of 'broken' failed on n"],
    );
    c.refused(
        "n1",
        "rhapsody resource enable pair --wait=30",
        &["of 'broken' failed on n", "resource cleanup"],
    );
    c.refused(
        "n1",
        "rhapsody resource restart broken",
        &["cannot be restarted", "'rhapsody resource cleanup pair'"],
    );
    c.shows("n1", "rhapsody resource cleanup broken --dry-run", &["Transition Summary:"]);
    c.shows("n1", "rhapsody status", &["Failed Resource Actions"]);
    c.ok("n1", "printf 'resource delete broken\\nresource delete first\\n' | rhapsody batch --wait=30");
}

fn actions_have_a_dry_run(c: &Cluster) {
    let state = || c.ok("n1", "rhapsody cluster cib scope=configuration");
    let (before, home) = (state(), c.view("n1").expect("status").running("a").remove(0));
    let other = c.other_than(&[&home]);
    c.shows("n1", "rhapsody resource restart g --dry-run", &[&format!("* Stop a ( {home} )")]);
    c.shows("n1", "rhapsody resource restart many-clone n2 --dry-run", &["* Stop many:", "( n2 )"]);
    c.shows("n1", &format!("rhapsody stonith fence {home} --dry-run"), &["Transition Summary:", " a ( "]);
    c.refused("n1", "rhapsody resource restart nothing --dry-run", &["'nothing' does not exist"]);
    assert_eq!(state(), before);
    c.ok("n1", "rhapsody resource meta g resource-stickiness=100 --wait=20");
    c.shows(
        "n1",
        &format!("rhapsody resource move g {other} --dry-run"),
        &[&format!("* Move a ( {home} -> {other} )")],
    );
    assert_eq!(c.view("n1").expect("status").running("a"), [home]);
}

fn a_node_that_is_shut_down_keeps_its_resource(c: &Cluster) {
    c.ok("n1", "rhapsody property set shutdown-lock=true");
    c.ok("n1", "rhapsody resource move-with-constraint g n3 --wait=20");
    c.ok("n1", "rhapsody resource clear g");
    c.ok("n1", "rhapsody resource meta g resource-stickiness=100");
    c.ok("n1", "rhapsody status wait 20");
    c.ok("n3", "rhapsody cluster stop");
    c.see("n1", "n3 has left", 20, |v| !v.all_online(3));
    c.ok("n1", "rhapsody status wait 20");
    let status = c.ok("n1", "rhapsody status --full");
    assert!(status.contains("(LOCKED)"), "{status}");
    c.see("n1", "a is kept for n3", 10, |v| v.running("a").is_empty());
    c.ok("n3", "rhapsody cluster start --wait=30");
    c.see("n1", "a is back on n3", 20, |v| v.running("a") == ["n3"]);
    // A refresh clears the lock.
    c.ok("n3", "rhapsody cluster stop");
    c.see("n1", "n3 has left", 20, |v| !v.all_online(3) && v.running("a").is_empty());
    c.ok("n1", "rhapsody resource refresh g node=n3");
    c.see("n1", "a is free", 20, |v| v.running("a").len() == 1);
    c.ok("n3", "rhapsody cluster start --wait=30");
    c.ok("n1", "rhapsody resource move-with-constraint g n3 --wait=20 && rhapsody resource clear g");
    // With `shutdown-lock=false`, the resource moves to another node.
    c.ok("n1", "rhapsody property set shutdown-lock=false");
    c.ok("n3", "rhapsody cluster stop");
    c.see("n1", "a runs elsewhere", 20, |v| v.running("a").len() == 1 && v.running("a") != ["n3"]);
    c.ok("n3", "rhapsody cluster start --wait=30");
}

fn a_manually_run_agent_finds_the_tools(c: &Cluster) {
    let made = "rhapsody resource create state ocf:pacemaker:Stateful promotable --wait=20";
    let made = c.on("n1", made);
    assert_eq!(made.code, 0, "{}", made.all());
    assert!(made.stderr.contains("resource 'state' is promoted on node 'n"), "{}", made.stderr);
    assert!(made.stderr.contains("; unpromoted on nodes 'n"), "{}", made.stderr);
    let promoted = c.view("n1").expect("status").in_role("state", "Promoted");
    let [at] = promoted.as_slice() else { panic!("{promoted:?}") };
    let debug = c.on(at, "rhapsody resource debug-promote state");
    assert!(debug.stdout.contains("force-promote for state (ocf:pacemaker:Stateful) returned 0 (OK)"));
    // The agent sets its promotion score with crm_attribute. Pacemaker's crm_attribute could not connect to this
    // cluster.
    assert!(!debug.stdout.contains("Could not connect"), "{}", debug.all());
    let scores = c.ok("n1", "rhapsody status --full");
    assert!(scores.contains("master-state"), "{scores}");
}
