//! Kills each daemon with SIGKILL, on the DC and on other nodes, also during a start. No resource stops or is started
//! twice, and the status is correct again within seconds.

use rhapsody_tests::{Cluster, can_run_live};

/// An agent whose start takes three seconds and which counts its calls.
const SLOW: &str = r#"#!/bin/sh
# OCF agent for tests: slow to start, counts starts and stops
state="/run/slow-$OCF_RESOURCE_INSTANCE"
case "$1" in
start) echo start >> /run/slow-calls; [ -e "$state" ] && exit 0; sleep 3; : > "$state"; exit 0 ;;
stop) echo stop >> /run/slow-calls; while [ -e /run/slow-held ]; do sleep 0.1; done; rm -f "$state"; exit 0 ;;
monitor) [ -e "$state" ] && exit 0; exit 7 ;;
meta-data) cat <<META
<?xml version="1.0"?>
<resource-agent name="Slow" version="1.0"><version>1.1</version><longdesc lang="en">Test agent</longdesc>
<shortdesc lang="en">Test agent</shortdesc><parameters/>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/><action name="meta-data" timeout="5s"/></actions>
</resource-agent>
META
exit 0 ;;
*) exit 3 ;;
esac
"#;

fn install_agent() -> std::path::PathBuf {
    let directory = std::path::PathBuf::from("/usr/lib/ocf/resource.d/rhapsody-slow");
    std::fs::create_dir_all(&directory).expect("root may write agents");
    std::fs::write(directory.join("Slow"), SLOW).expect("agent");
    std::fs::set_permissions(directory.join("Slow"), std::os::unix::fs::PermissionsExt::from_mode(0o755))
        .expect("mode");
    directory
}

/// Checks that an interrupted move or deletion leaves nothing behind, and that unsafe removals of a node are refused.
fn commands_cut_short_leave_nothing(c: &Cluster) {
    let holder = c.started_elsewhere("n1", "slow", "");
    let other = c.other_than(&[&holder]);
    c.ok(&holder, "rhapsody resource meta slow resource-stickiness=100");
    c.ok(&holder, "rhapsody status wait 30");
    let state = || c.ok(&other, "rhapsody tools crmadmin -q -S");
    assert_eq!(state().trim(), "S_IDLE");
    let bans = || c.ok(&other, "rhapsody constraint --full").matches("-for-now-").count();
    let limit = std::time::Duration::from_secs(20);
    std::thread::scope(|scope| {
        let moving = scope.spawn(|| c.on(&holder, "rhapsody resource move slow"));
        let begins = || match bans() {
            1 => Ok(()),
            _ if moving.is_finished() => Err("it has ended".to_owned()),
            _ => Err("no ban yet".to_owned()),
        };
        rhapsody_tests::until("the move begins", limit, begins);
        c.ok(&other, &format!("rhapsody resource ban slow {holder}"));
        c.ok(&other, "rhapsody cluster cib > /run/while-it-moves.xml");
        kill(c, &holder, "pcsd");
        assert_eq!(state().trim(), "S_TRANSITION_ENGINE");
        let moved = moving.join().expect("an answer");
        assert_eq!(moved.code, 1, "{}", moved.all());
    });
    rhapsody_tests::until("its ban is gone", limit, || (bans() == 0).then_some(()).ok_or("it stays".into()));
    c.ok(&other, "rhapsody cluster cib-push /run/while-it-moves.xml --config");
    assert_eq!(bans(), 0, "no copy brings it back");
    // The ban that the operator added during the move is still there.
    c.ok(&other, &format!("rhapsody constraint delete cli-ban-slow-on-{holder}"));

    // An interrupted deletion is not completed later.
    let holder = c.started_elsewhere(&other, "slow", "");
    c.ok(&holder, "rhapsody status wait 30 && rm /run/slow-calls && touch /run/slow-held");
    let stops = "timeout 20 sh -c 'until [ -e /run/slow-calls ]; do sleep 0.1; done'";
    c.ok(&holder, &format!("rhapsody resource delete slow & {stops}; kill $!; wait; rm /run/slow-held"));
    c.ok(&holder, "rhapsody status wait 30");
    c.see(&other, "it runs again", 20, |v| v.running("slow").len() == 1);

    // A node that leaves resources running cannot be removed, because they would then run twice.
    let holder = c.started_elsewhere(&other, "slow", "");
    let other = c.other_than(&[&holder]);
    c.ok(&other, &format!("rhapsody node maintenance {holder}"));
    c.refused(&other, &format!("rhapsody cluster node remove {holder}"), &["'slow'", "in maintenance"]);
    c.ok(&holder, "rhapsody cluster stop --force");
    let delete = format!("rhapsody tools cibadmin --delete --xpath '//nodes/node[@uname=\"{holder}\"]'");
    c.refused(&other, &delete, &["was left running"]);
    // The removal is also refused when the other nodes are stopped and have no status for that node.
    c.ok(&other, "rhapsody cluster stop --all");
    c.refused(&other, &format!("rhapsody cluster node remove {holder}"), &["in maintenance", "--force"]);
}

/// The pid of a daemon in the node's pid namespace. `daemon` is `pcsd`, `executor` or `node`.
fn pid(c: &Cluster, node: &str, daemon: &str) -> String {
    let find = match daemon {
        "pcsd" => "pgrep -x rhapsody-pcsd | head -n 1",
        // The node process has `node` in its command line. The other `rhapsody-core` is the executor.
        "node" => "pgrep -f 'rhapsody-core node' | head -n 1",
        _ => {
            "for p in $(pgrep -x rhapsody-core); do tr '\\0' ' ' < /proc/$p/cmdline | grep -q 'rhapsody-core node' || echo $p; done | head -n 1"
        }
    };
    let found = c.ok(node, find).trim().to_owned();
    assert!(!found.is_empty(), "no {daemon} on {node}");
    found
}

fn kill(c: &Cluster, node: &str, daemon: &str) {
    let victim = pid(c, node, daemon);
    c.ok(node, &format!("kill -9 {victim}"));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn no_daemon_takes_a_resource_with_it() {
    if !can_run_live() {
        return;
    }
    let directory = install_agent();
    let c = Cluster::start("killed", 3, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create slow ocf:rhapsody-slow:Slow --wait=30");
    let view = c.see("n1", "slow runs", 30, |v| v.running("slow").len() == 1);
    let holder = view.running("slow")[0].clone();
    let dc = view.dc.expect("a DC");
    let calls = c.ok(&holder, "cat /run/slow-calls");

    let mut nodes = vec![holder.clone(), dc.clone(), c.other_than(&[&holder, &dc])];
    nodes.dedup();
    for node in &nodes {
        for daemon in ["pcsd", "node", "executor"] {
            kill(&c, node, daemon);
            let observer = c.other_than(&[node.as_str()]);
            c.see(&observer, &format!("all is well after {daemon} of {node} died"), 5, |v| {
                v.all_online(3) && v.running("slow") == std::slice::from_ref(&holder)
            });
            assert_eq!(c.ok(&holder, "cat /run/slow-calls"), calls, "after {daemon} of {node} died");
        }
    }

    // Kill the node process or the executor during a start that takes three seconds.
    for daemon in ["node", "executor"] {
        c.ok("n1", "rhapsody resource disable slow --wait=30");
        for n in c.nodes() {
            c.ok(n, "rm -f /run/slow-calls");
        }
        c.ok("n1", "rhapsody resource enable slow");
        let starting = rhapsody_tests::until("the start begins", std::time::Duration::from_secs(10), || {
            let began = |n: &&String| c.on(n, "cat /run/slow-calls").stdout.contains("start");
            c.nodes().iter().find(began).cloned().ok_or_else(|| "no start yet".to_owned())
        });
        kill(&c, &starting, daemon);
        let observer = c.other_than(&[&starting]);
        c.see(&observer, &format!("slow runs after {daemon} died during its start"), 20, |v| {
            v.all_online(3) && v.running("slow") == std::slice::from_ref(&starting)
        });
        let mut starts = 0;
        for n in c.nodes() {
            starts += c.on(n, "cat /run/slow-calls").stdout.matches("start").count();
        }
        assert_eq!(starts, 1, "started once although {daemon} died");
    }
    commands_cut_short_leave_nothing(&c);
    let _ = std::fs::remove_dir_all(directory);
}
