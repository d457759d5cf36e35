//! Tests the commands that act on running resources: move, ban, clear, restart, relocate, disable --safe, cleanup,
//! refresh, failcount and the debug commands. None may leave temporary changes in the configuration.

use rhapsody_tests::{Cluster, can_run_live};

fn runs_on(c: &Cluster, resource: &str, node: &str) {
    c.see("n1", &format!("{resource} runs on {node}"), 30, |v| v.running(resource) == [node.to_owned()]);
}

fn constraints(c: &Cluster) -> String {
    c.ok("n1", "rhapsody constraint --full")
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn resources_are_moved_restarted_and_asked_about() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("moving", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    for name in ["a", "b", "lone"] {
        c.ok("n1", &format!("rhapsody resource create {name} ocf:rhapsody:Dummy op monitor interval=5s"));
    }
    c.ok("n1", "rhapsody constraint colocation add b with a");
    c.ok("n1", "rhapsody resource defaults update resource-stickiness=100");
    c.ok("n1", "rhapsody status wait 30");
    let from = c.started_elsewhere("n1", "a", "");
    let to = c.other_than(&[&from]);
    let clean = constraints(&c);

    // `move` moves the resource and leaves no constraint behind.
    let moved = c.on("n1", &format!("rhapsody resource move a {to}"));
    assert_eq!(moved.code, 0, "{}", moved.all());
    assert!(moved.stderr.contains(&format!("resource 'a' is running on node '{to}'")), "{}", moved.stderr);
    runs_on(&c, "a", &to);
    runs_on(&c, "b", &to);
    assert_eq!(constraints(&c), clean);
    c.refused("n1", &format!("rhapsody resource move a {to}"), &["already running", &to]);
    c.refused("n1", &format!("rhapsody resource move a {from} --strict"), &["affects resources", "'b'"]);
    c.refused("n1", "rhapsody resource move gone", &["'gone' does not exist"]);
    c.refused("n1", "rhapsody resource move b --strict", &["affects resources", "'a'"]);

    // A resource that would move straight back is not moved at all.
    c.ok("n1", &format!("rhapsody constraint location lone prefers {to}=1000"));
    c.ok("n1", "rhapsody status wait 30");
    runs_on(&c, "lone", &to);
    c.refused("n1", "rhapsody resource move lone", &["would move back", "move-with-constraint"]);
    runs_on(&c, "lone", &to);
    assert!(!constraints(&c).contains("cli-"), "{}", constraints(&c));

    // `ban` adds a constraint, and `clear` removes it.
    c.ok("n1", &format!("rhapsody resource ban lone {to} --wait=30"));
    runs_on(&c, "lone", &from);
    assert!(constraints(&c).contains(&format!("cli-ban-lone-on-{to}")));
    c.ok("n1", "rhapsody resource clear lone --wait=30");
    runs_on(&c, "lone", &to);

    // `relocate` moves the resource to its preferred node, despite its stickiness.
    c.ok("n1", "rhapsody resource meta lone resource-stickiness=5000");
    c.ok("n1", &format!("rhapsody resource move-with-constraint lone {from} --wait=30"));
    c.ok("n1", "rhapsody resource clear lone --wait=30");
    runs_on(&c, "lone", &from);
    let plan = c.ok("n1", "rhapsody resource relocate dry-run lone");
    assert_eq!(plan, format!("lone: {from} -> {to}\n"));
    c.ok("n1", "rhapsody resource relocate run lone");
    runs_on(&c, "lone", &to);
    assert!(!constraints(&c).contains("pcs-relocate"), "{}", constraints(&c));

    // `restart` leaves the configuration unchanged.
    let config = c.ok("n1", "rhapsody resource config");
    let restarted = c.on("n1", "rhapsody resource restart a");
    assert_eq!(restarted.code, 0, "{}", restarted.all());
    assert!(restarted.stderr.contains("a successfully restarted"), "{}", restarted.stderr);
    assert_eq!(c.ok("n1", "rhapsody resource config"), config);
    c.refused("n1", &format!("rhapsody resource restart a {to}"), &["clone or bundle"]);
    let at = c.started_elsewhere("n1", "a", "");
    let other = c.other_than(&[&at]);

    // `disable --safe` refuses if another resource would stop.
    c.refused("n1", "rhapsody resource disable --safe a", &["'b'", "other resources"]);
    let brief = c.refused("n1", "rhapsody resource safe-disable a --brief", &["'b'"]);
    assert_eq!(brief.stderr.lines().count(), 1, "{}", brief.stderr);
    assert_eq!(c.ok("n1", "rhapsody resource disable --simulate --brief a"), "b\n");
    runs_on(&c, "a", &at);
    c.ok("n1", "rhapsody resource disable --safe b --wait=30");
    c.see("n1", "b is stopped", 10, |v| v.running("b").is_empty());
    c.refused("n1", "rhapsody resource restart b", &["not running"]);
    c.refused("n1", "rhapsody resource move b", &["stopped resource"]);
    c.ok("n1", "rhapsody resource enable b --wait=30");
    runs_on(&c, "b", &at);

    // The debug commands run the agent on the local node. The resulting failure is counted, shown and cleaned up.
    let debug = c.ok(&at, "rhapsody resource debug-monitor a");
    assert!(debug.contains("Operation force-check for a (ocf:rhapsody:Dummy) returned 0 (OK)"), "{debug}");
    assert_eq!(c.on(&other, "rhapsody resource debug-monitor a").code, 7);
    assert_eq!(c.ok("n1", "rhapsody resource failcount show a"), "No failcounts for resource 'a'\n");
    c.ok(&at, "rhapsody resource debug-stop a");
    rhapsody_tests::until("the failure is counted", std::time::Duration::from_secs(20), || {
        let shown = c.ok("n1", "rhapsody resource failcount show a");
        if shown == format!("Failcounts for resource 'a'\n  {at}: 1\n") { Ok(()) } else { Err(shown) }
    });
    c.ok("n1", "rhapsody resource cleanup a");
    rhapsody_tests::until("the failure is forgotten", std::time::Duration::from_secs(10), || {
        let shown = c.ok("n1", "rhapsody resource failcount show a");
        if shown.starts_with("No failcounts") { Ok(()) } else { Err(shown) }
    });
    c.ok("n1", "rhapsody resource refresh a");
    runs_on(&c, "a", &at);
}

#[test]
#[ignore = "needs root with namespaces, and Pacemaker's agents: make test-system"]
fn a_switchover_keeps_its_constraint_only_if_the_new_scores_would_undo_it() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("switchover", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok(
        "n1",
        "rhapsody resource create db ocf:pacemaker:Stateful state=/run/db op monitor interval=1s role=Promoted \
         op monitor interval=2s role=Unpromoted promotable --wait=60",
    );
    let is_promoted_on = |node: &str| {
        c.ok("n1", "rhapsody status wait 60");
        c.ok("n1", "rhapsody resource status").contains(&format!("* Promoted: [ {node} ]"))
    };
    let (first, second) = if is_promoted_on("n1") { ("n1", "n2") } else { ("n2", "n1") };
    let clean = constraints(&c);

    // The agent gives 10 to whichever node is promoted, and 5 to the other.
    c.ok("n1", "rhapsody resource move db-clone --promoted");
    assert!(is_promoted_on(second));
    assert_eq!(constraints(&c), clean);

    // The agent sets its score only when the role changes, so this one lasts.
    c.ok(first, "crm_attribute --name master-db --update=-1 --lifetime reboot");
    for target in [first, ""] {
        let command = format!("rhapsody resource move db-clone {target} --promoted");
        c.refused("n1", &command, &["promotion score -1", "may lack data"]);
    }
    c.ok(first, "crm_attribute --name master-db --update 5 --lifetime reboot");

    // No score that the agent gives outweighs this constraint, so nothing is moved.
    c.ok("n1", &format!("rhapsody constraint location db-clone rule id=r constraint-id=l role=Promoted score=50 '#uname' eq {second}"));
    c.refused("n1", "rhapsody resource move db-clone --promoted", &["would move back"]);
    assert!(is_promoted_on(second));

    // A primary whose score was high enough, but the agent gives the next one less.
    c.ok(second, "crm_attribute --name master-db --update 100 --lifetime reboot");
    let kept = ["'cli-prefer-db-clone' is kept", "resource clear db-clone"];
    c.refused("n1", "rhapsody resource move db-clone --promoted", &kept);
    assert!(!constraints(&c).contains("cli-ban"), "{}", constraints(&c));
    assert!(is_promoted_on(first));
    assert!(!constraints(&c).contains("for-now"), "{}", constraints(&c));
    c.ok("n1", "rhapsody resource clear db-clone");
    assert!(is_promoted_on(second));
}

#[test]
#[ignore = "needs root with namespaces, and Pacemaker's agents: make test-system"]
fn a_switchover_ends_when_its_promotion_fails_or_its_constraint_is_cleared() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("unpromotable", 2, &[]);
    let agent = "#!/bin/sh\n\
                 if [ $1 = promote ]; then\n\
                 [ ! -e /run/broken ] || exit 1\n\
                 while [ -e /run/slow ]; do sleep 0.1; done\n\
                 fi\n\
                 exec /usr/lib/ocf/resource.d/pacemaker/Stateful $1\n";
    for node in ["n1", "n2"] {
        // The nodes share the machine's /usr.
        c.ok(node, "cp -a /usr/lib/ocf /run && mount -t tmpfs none /usr/lib/ocf && cp -a /run/ocf /usr/lib");
        c.ok(node, &format!("printf '{agent}' | install -D /dev/stdin /usr/lib/ocf/resource.d/moving/db"));
    }
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create db ocf:moving:db state=/run/db promotable --wait=60");
    let is_promoted_on = |node: &str| {
        c.ok("n1", "rhapsody status wait 60");
        c.ok("n1", "rhapsody resource status").contains(&format!("* Promoted: [ {node} ]"))
    };
    let (first, second) = if is_promoted_on("n1") { ("n1", "n2") } else { ("n2", "n1") };
    // With equal scores, the cluster might go on trying the broken node.
    c.ok(
        "n1",
        &format!("rhapsody constraint location db-clone rule role=Promoted score=1 '#uname' eq {first}"),
    );
    let clean = constraints(&c);
    let switchover = format!("rhapsody resource move db-clone {second} --promoted --wait=60");

    c.ok(second, "touch /run/broken");
    c.refused("n1", &switchover, &[&format!("the promotion of 'db' failed on node '{second}'")]);
    assert_eq!(constraints(&c), clean);
    assert!(is_promoted_on(first));

    c.ok(second, "mv /run/broken /run/slow; rhapsody resource cleanup db");
    assert!(is_promoted_on(first));
    c.ok("n1", &format!("({switchover}; echo ended) >/run/move.log 2>&1 </dev/null &"));
    c.ok("n1", "timeout 60 sh -c 'until rhapsody constraint --full | grep -q for-now; do sleep 0.1; done'");
    c.ok("n1", "rhapsody resource clear db-clone");
    assert_eq!(constraints(&c), clean);
    c.ok(second, "rm /run/slow");
    c.ok("n1", "timeout 60 sh -c 'until grep -q ended /run/move.log; do sleep 0.1; done'");
    assert!(c.ok("n1", "cat /run/move.log").contains("has been removed"));
}
