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
    assert!(c.ok("n2", "rhapsody cluster check --no-probes").contains("Not proven"));
    assert!(!c.ok("n2", "rhapsody status").contains("proven"), "that is no warning");
    let ready = c.ok("n1", "rhapsody cluster check");
    c.shows("n2", "rhapsody cluster check --no-probes", &["Ready for an orderly move."]);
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
#[ignore = "needs root with namespaces: make test-system"]
fn the_status_names_a_closed_port_and_the_cause_of_a_refused_start() {
    if !can_run_live() || !rhapsody_tests::has("nft") {
        return;
    }
    let c = Cluster::boot("apart", 2);
    c.refused("n1", "rhapsody status", &["'rhapsody cluster setup'"]);
    c.authenticate();
    c.ok("n1", "rhapsody cluster setup web n1 n2");
    assert!(!c.ok("n1", "rhapsody cluster start --wait=60 2>&1").contains("UDP"), "it is alone on purpose");

    c.ok("n2", "cp /etc/corosync/corosync.conf /run/conf && echo '}' >> /etc/corosync/corosync.conf");
    // At a boot, nobody sees this error.
    c.refused("n2", "rhapsody-core", &["corosync.conf"]);
    c.refused("n2", "rhapsody status", &["its start has failed", "corosync.conf"]);
    c.ok("n2", "cp /run/conf /etc/corosync/corosync.conf");

    let chain = "add table inet t; add chain inet t in { type filter hook input priority 0; }";
    c.ok("n2", &format!("nft '{chain}; add rule inet t in udp dport 5405 drop'"));
    assert!(c.ok("n2", "rhapsody cluster start --wait=60 2>&1").contains("UDP port 5405"));
    c.shows("n1", "rhapsody status", &["[PACKETS_LOST]", "firewall"]);
    c.ok("n2", "nft delete table inet t");
    c.shows("n1", "rhapsody status", &["Online: [ n1 n2 ]"]);
    assert!(!c.ok("n1", "rhapsody status").contains("PACKETS_LOST"));

    c.ok("n2", "rhapsody cluster stop --force");
    c.refused("n1", "rhapsody --host n2 status", &["start it with 'rhapsody --host n2 cluster start'"]);
}

/// Two nodes with a web server and its address on n1. The server needs the module `/etc/app/pricing.py`.
fn web_server(name: &str) -> Cluster {
    let c = Cluster::start(name, 2, &[]);
    let agent = r#"#!/bin/sh
case $1 in
  start) setsid python3 -B /etc/app/serve.py /etc/app > /dev/null 2>&1 & echo $! > /run/app.pid
    while kill -0 $!; do grep -q ':1F90 .* 0A ' /proc/net/tcp && exit 0; sleep 0.1; done; exit 1 ;;
  stop) kill $(cat /run/app.pid); rm -f /run/app.pid; exit 0 ;;
  monitor) kill -0 $(cat /run/app.pid) && exit 0 || exit 7 ;;
  meta-data) echo '<resource-agent name="app"><parameters/><actions><action name="monitor" timeout="20s"/></actions></resource-agent>' ;;
esac
"#;
    let server = "import http.server as h, pricing\nh.HTTPServer(('', 8080), h.SimpleHTTPRequestHandler).serve_forever()\n";
    c.on_each(|node| {
        c.install_agent(node, "site/app", agent);
        c.ok(node, "mkdir -p /etc/app; touch /etc/app/pricing.py");
        c.write(node, "/etc/app/serve.py", server);
    });
    c.ok("n1", "rhapsody stonith create power fence_rhapsody_lab pcmk_host_list='n1 n2'");
    c.ok("n1", "rhapsody resource create vip ocf:rhapsody:IPaddr2 ip=10.77.0.100 cidr_netmask=24 --group site --disabled");
    c.ok("n1", "rhapsody resource create app ocf:site:app op monitor interval=2s --group site");
    c.ok("n1", "rhapsody constraint location site prefers n1=100");
    c.ok("n1", "rhapsody resource enable vip --wait=120");
    c
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn only_the_fencing_of_a_running_node_tests_its_device() {
        if !can_run_live() {
            return;
        }
        let c = Cluster::start("switched", 3, &["totem token=1000"]);
        // The fencing does not wait for the answer of n1's pcsd, and the lab's switch can be faster than that.
        let device = "power fence_rhapsody_lab pcmk_host_list='n1 n2 n3' pcmk_delay_base=2s";
        c.ok("n2", &format!("rhapsody stonith create {device} --wait=60"));
        c.ok("n2", "rhapsody stonith fence n1");
        c.shows("n3", "rhapsody cluster check || true", &["n1: last switched", "n2, n3: no tested fencing"]);
        let record = || c.ok("n2", "cat /var/lib/rhapsody/pcsd/takeovers.json");
        let first = record();
        c.must(&["crash", "n1"]);
        c.ok("n2", "rhapsody stonith fence n1 --off; rhapsody stonith test n3; rhapsody stonith history cleanup; sleep 5");
        assert_eq!(record(), first);
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn only_a_run_proves_a_spare_and_a_change_or_a_failure_ends_the_proof() {
        if !can_run_live() {
            return;
        }
        let c = web_server("proofs");
        let says = |words: &[&str]| c.shows("n1", "rhapsody cluster check", words);
        let fails = |reason: &str| {
            let report = c.on("n1", "rhapsody cluster rehearse --yes --watch 1s");
            assert!(report.code == 2 && report.stdout.contains(reason), "{}", report.all());
        };
        says(&["Not proven", "site has not been tested on n2 yet"]);

        c.ok("n2", "rm /etc/app/pricing.py");
        fails("FAILED: the start of app failed on n2");
        c.ok("n2", "touch /etc/app/pricing.py; rhapsody resource cleanup; rhapsody status wait");
        says(&["the start of app failed on n2", "Not proven"]);

        c.ok("n1", "rhapsody resource ban site n1 --wait=120");
        let epoch = || c.ok("n1", "cibadmin -Q | head -n 1 | grep -oE ' (epoch|num_updates)=.[0-9]+'");
        let before = epoch();
        until("n2 has recorded the run", Duration::from_secs(120), || {
            let records = c.ok("n2", "cat /var/lib/rhapsody/pcsd/service-runs.json");
            if records.contains("\"proved_ms\":null") || !records.contains("serve.py") {
                Err(records)
            } else {
                Ok(())
            }
        });
        assert_eq!(epoch(), before);
        c.ok("n1", "rhapsody resource clear site --wait=120");
        says(&["site: last ran on n2", "Ready for an orderly move."]);

        c.ok("n1", "sleep 3; echo 'RATE = 19' > /etc/app/pricing.py");
        says(&["pricing.py has changed on n1 since app started", "Not proven"]);
        c.refused("n1", "rhapsody cluster rehearse", &["pricing.py has changed", "may not come back"]);
        c.ok("n1", "rhapsody resource restart app");
        says(&["pricing.py differs between n1 and n2", "Not proven"]);
        // Of two rehearsals that begin together, one is refused, and does not disturb the other.
        let rehearse = |node| c.on(node, "rhapsody cluster rehearse --yes --watch 5s").all();
        let report = std::thread::scope(|scope| {
            let other = scope.spawn(|| rehearse("n2"));
            rehearse("n1") + &other.join().unwrap()
        });
        assert!(report.contains("Result: passed") && !report.contains("does not run"), "{report}");
        assert!(report.contains("Tested from another node: http://10.77.0.100:8080/"), "{report}");
        says(&["pricing.py differs between n1 and n2", "Not proven"]);
        c.ok("n2", "echo 'RATE = 19' > /etc/app/pricing.py");
        says(&["(1 changed file since)", "Ready for an orderly move."]);

        c.ok("n2", "nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }'");
        c.ok("n2", "nft add rule ip t c ip daddr 10.77.0.100 drop");
        fails("http://10.77.0.100:8080/ on n2 does not answer n1");
        says(&["its rehearsal has failed", "Not proven"]);
        c.ok("n2", "ip address add 10.77.0.100/24 dev eth0");
        says(&["The address 10.77.0.100 of vip is on n2 too"]);
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn the_exit_reason_of_a_successful_monitor_is_recorded_at_a_limited_rate() {
        if !can_run_live() {
            return;
        }
        let c = Cluster::start("reason", 1, &[]);
        let agent = "#!/bin/sh\n[ $1 = monitor -a -e /run/lags ] && echo ocf-exit-reason:it lags by $$ >&2\n\
                     exec /usr/lib/ocf/resource.d/heartbeat/Dummy $1\n";
        c.install_agent("n1", "site/Dummy", agent);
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
}
