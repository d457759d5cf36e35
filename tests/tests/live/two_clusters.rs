//! Two clusters on one segment ignore each other, even if one has the other's addresses in its configuration. Its
//! packets have the wrong key, and are dropped and counted.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn strangers_on_the_segment_are_dropped_and_counted() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("strangers", 4);
    for (a, b) in [("n1", "n2"), ("n3", "n4")] {
        let hosts = format!("{a} addr={} {b} addr={}", c.address(a), c.address(b));
        c.ok(a, &format!("rhapsody host auth {hosts} -u hacluster -p rhapsody"));
        c.ok(a, &format!("rhapsody cluster setup linuxha {hosts}"));
        c.ok(a, "rhapsody cluster start --all --wait=60");
    }
    for (a, others) in [("n1", ["n1", "n2"]), ("n3", ["n3", "n4"])] {
        let view = c.see(a, "two nodes each", 30, |v| v.online.len() == 2);
        assert_eq!(view.online, others);
    }

    // Point n3 at n1's address, while it keeps its own key.
    c.ok("n3", "rhapsody cluster stop --force");
    c.ok("n3", &format!("sed -i 's/{}/{}/' /etc/corosync/corosync.conf", c.address("n4"), c.address("n1")));
    c.ok("n3", "rhapsody cluster start");
    rhapsody_tests::until("n1 counts the stranger's packets", std::time::Duration::from_secs(20), || {
        let links = c.ok("n1", "rhapsody status links");
        let dropped = links.lines().filter(|l| l.contains("dropped")).any(|l| {
            let words: Vec<&str> = l.split_whitespace().collect();
            matches!(words[..], [.., "wrong_key" | "unknown_sender", n] if n != "0")
        });
        if dropped { Ok(()) } else { Err(links) }
    });
    // Datagrams that are not valid packets have no effect either.
    c.ok(
        "n3",
        &format!(
            "bash -c 'printf rhapsody > /dev/udp/{}/5405; head -c 1400 /dev/urandom > /dev/udp/{}/5405'",
            c.address("n1"),
            c.address("n1")
        ),
    );
    let view = c.view("n1").expect("status");
    assert_eq!(view.online, ["n1", "n2"]);
    assert!(view.quorate);
}
