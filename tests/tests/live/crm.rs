//! Tests crm on a running cluster, with the commands that guides use.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_cluster_is_run_in_crms_language() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("crm", 2, &[]);
    c.ok("n1", "rhapsody crm configure property stonith-enabled=false");
    let script = "configure\\nprimitive vip ocf:heartbeat:Dummy op monitor interval=10s timeout=20s on-fail=restart\\n\
                  primitive web ocf:heartbeat:Dummy\\ngroup webservice vip web\\nexit\\n";
    c.ok("n1", &format!("printf '{script}' | rhapsody crm -w"));
    let there = c.started_elsewhere("n1", "web", "");
    let status = c.ok("n2", "rhapsody crm status");
    assert!(
        status.contains("Online: [ n1 n2 ]") && status.contains("Resource Group: webservice"),
        "{status}"
    );

    c.ok("n1", &format!("rhapsody crm node standby {there}"));
    c.started_elsewhere("n1", "web", &there);
    c.ok("n1", &format!("rhapsody crm node online {there}"));

    // A concurrent change made while a working copy is open is preserved.
    let program = "rhapsody property set cluster-recheck-interval=7min >&2; sed s/10s/11s/";
    c.ok("n1", &format!("rhapsody crm configure filter '{program}' vip"));
    let shown = c.ok("n2", "rhapsody crm configure show");
    assert!(shown.contains("interval=11s") && shown.contains("cluster-recheck-interval=7min"), "{shown}");

    // The DC stores the inputs of transitions, so one of the two nodes has to fetch them.
    for node in ["n1", "n2"] {
        let last = c.ok(node, "rhapsody crm history transition");
        assert!(last.contains("Executing Cluster Transition:"), "{last}");
        let kept = c.ok(node, "rhapsody crm history peinputs");
        assert!(kept.contains("/pe-input-1.bz2"), "{kept}");
        assert!(c.ok(node, "rhapsody crm history show -1").contains("group webservice"));
    }

    let refused = c.on("n1", "rhapsody crm configure delete web");
    assert_eq!(refused.code, 1);
    assert!(refused.stderr.contains("web is running"), "{}", refused.stderr);
    c.ok("n1", "rhapsody crm -w resource stop webservice");
    c.see("n1", "the group is stopped", 20, |v| v.running("vip").is_empty() && v.running("web").is_empty());
    c.ok("n1", "rhapsody crm configure delete webservice vip web");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_cluster_begins_with_one_host_and_others_join_it() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("crm-join", 3);
    c.ok("n1", "rhapsody crm cluster init -y -n web -i 10.77.0.11");
    c.ok("n1", "rhapsody crm configure primitive a ocf:heartbeat:Dummy");
    let refused = c.on("n2", "rhapsody crm cluster join -y -c n1 -p wrong");
    assert!(refused.code == 1 && refused.stderr.contains("password is incorrect"), "{}", refused.stderr);
    c.ok("n2", "rhapsody crm cluster join -y -c n1 -p rhapsody");
    // A host can join through any member. Without `-p`, it prompts for the password.
    c.ok("n3", "echo rhapsody | rhapsody crm cluster join -y -c 10.77.0.12");
    let status = c.ok("n3", "rhapsody crm status");
    assert!(status.contains("Online: [ n1 n2 n3 ]"), "{status}");
    c.see("n3", "the resource goes on", 20, |v| v.running("a") == ["n1"]);
    // n1 can reach all nodes, including the one that joined through n2.
    assert_eq!(c.ok("n1", "rhapsody pcsd status").matches("Online").count(), 3);
    assert_eq!(c.on("n3", "rhapsody crm cluster join -y -c n1 -p rhapsody").code, 1);
}
