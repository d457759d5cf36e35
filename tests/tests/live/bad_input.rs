//! Invalid commands and a full disk produce an error with exit code 1, and change nothing.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn refusals_help_and_change_nothing() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("bad", 3);
    // Errors before a cluster exists.
    c.refused("n1", "rhapsody resorce create a Dummy", &["Error", "resource"]);
    c.refused("n1", "rhapsody status", &["Error"]);
    c.refused("n1", &format!("rhapsody host auth {} -u hacluster -p wrong", c.hosts()), &["Error", "n1"]);
    c.refused(
        "n1",
        "rhapsody host auth n9 addr=10.77.0.99 -u hacluster -p rhapsody --request-timeout=2",
        &["Error", "n9"],
    );
    c.refused("n1", &format!("rhapsody cluster setup linuxha {}", c.hosts()), &["Error", "host auth"]);

    c.authenticate();
    c.set_up("linuxha", &[]);
    c.ok("n1", "rhapsody cluster start --all --wait=60");
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.refused("n1", &format!("rhapsody cluster setup other {}", c.hosts()), &["Error", "--force"]);

    let before = c.ok("n2", "rhapsody cluster cib --config");
    c.refused("n1", "rhapsody resource create", &["Usage"]);
    c.refused("n1", "rhapsody resource create x ocf:heartbeat:NoSuchAgent", &["Error", "NoSuchAgent"]);
    c.refused("n1", "rhapsody node standby n9", &["Error", "n9"]);
    c.refused("n1", "rhapsody property set no-such-property=1", &["Error", "no-such-property"]);
    c.write("n1", "/tmp/not-a-cib.xml", "<cib><configuration>");
    c.refused("n1", "rhapsody cluster cib-push /tmp/not-a-cib.xml", &["Error"]);
    c.write("n1", "/tmp/other.xml", "<html/>");
    c.refused("n1", "rhapsody cluster cib-push /tmp/other.xml", &["Error"]);
    let dangling = "<constraints><rsc_location id='l' rsc='ghost' node='n1' score='1'/></constraints>";
    c.write("n1", "/tmp/dangling.xml", dangling);
    c.refused("n1", "rhapsody cluster cib-push /tmp/dangling.xml scope=constraints", &["Error", "`ghost`"]);
    c.refused("n1", "rhapsody-pcsd", &["2224"]);
    assert_eq!(c.ok("n2", "rhapsody cluster cib --config"), before);

    // A copy that has missed a change cannot be pushed, even though both usually fall within the same second.
    let lines = "rhapsody node attribute n1 a=1 && rhapsody cluster cib /tmp/copy.xml && rhapsody node attribute n1 b=1";
    c.ok("n1", lines);
    c.ok("n1", "rhapsody -f /tmp/copy.xml node attribute n1 c=1");
    c.refused("n1", "rhapsody cluster cib-push /tmp/copy.xml", &["Error", "undoes changes", "node n1"]);
    c.ok("n1", "rm /tmp/copy.xml");

    // A node without its authkey does not start.
    c.ok("n3", "rhapsody cluster stop");
    c.refused("n1", "rhapsody cluster stop n2", &["loss of the quorum", "--force"]);
    c.ok("n3", "mv /etc/corosync/authkey /etc/corosync/authkey.away");
    c.refused("n3", "rhapsody cluster start", &["Error", "authkey"]);
    c.ok("n3", "mv /etc/corosync/authkey.away /etc/corosync/authkey");
    c.ok("n3", "rhapsody cluster start --wait=30");
    c.see("n1", "three online", 30, |v| v.all_online(3));

    // Without quorum, n1 refuses changes.
    c.must(&["partition", "n1", "/", "n2,n3"]);
    c.see("n1", "n1 is alone", 20, |v| !v.quorate);
    c.refused("n1", "rhapsody property set maintenance-mode=true", &["Error", "quorum"]);
    let forced = c.ok("n1", "! rhapsody node attribute n1 rack=a --force 2>&1");
    assert!(forced.contains("quorum") && !forced.contains("--force"), "{forced}");
    c.must(&["heal"]);
    c.see("n1", "three online again", 30, |v| v.all_online(3) && v.quorate);
    assert!(!c.ok("n1", "rhapsody cluster cib --config").contains("maintenance-mode"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_full_disk_refuses_changes_and_nothing_else() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("full", 2);
    // Put the CIB of both nodes on a small file system, which is filled once the cluster runs.
    for node in ["n1", "n2"] {
        c.ok(
            node,
            "mkdir -p /var/lib/rhapsody/cib && mount -t tmpfs -o size=256k tmpfs /var/lib/rhapsody/cib",
        );
    }
    c.authenticate();
    c.set_up("linuxha", &[]);
    c.ok("n1", "rhapsody cluster start --all --wait=60");
    c.ok("n1", "rhapsody property set stonith-enabled=false no-quorum-policy=ignore");
    for delay in 61..66 {
        c.ok("n1", &format!("rhapsody property set cluster-delay={delay}s"));
    }
    for node in ["n1", "n2"] {
        c.on(node, "dd if=/dev/zero of=/var/lib/rhapsody/cib/filler bs=4k 2>/dev/null");
    }
    let view = c.see("n1", "both online", 20, |v| v.all_online(2));
    // Deleting old versions makes room for a small change, but not for a large one.
    c.ok("n1", "rhapsody property set stop-all-resources=false");
    c.refused(
        "n1",
        "rhapsody node attribute n1 note=$(head -c 30000 /dev/zero | tr '\\0' a)",
        &["Error", "disk"],
    );
    let after = c.view("n1").expect("status still answers");
    assert_eq!(after.online, view.online);
    assert!(!c.ok("n1", "rhapsody cluster cib --config").contains("note"));
    // The warning ends after a few seconds, because the present configuration still fits.
    assert!(c.ok("n1", "rhapsody log").contains("No space left"));
    for node in ["n1", "n2"] {
        c.ok(node, "rm -f /var/lib/rhapsody/cib/filler");
    }
    c.ok("n1", "rhapsody cluster stop --all");
    c.ok("n1", "rhapsody cluster start --all --wait=60");
    let cib = c.ok("n1", "rhapsody cluster cib --config");
    assert!(cib.contains("stop-all-resources") && !cib.contains("note"), "{cib}");
}
