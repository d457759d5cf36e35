//! `stonith test` against the lab's power switch and watchdogs.

use rhapsody_tests::{Cluster, can_run_live, has};

fn check(c: &Cluster, engine: &str) {
    c.authenticate();
    c.set_up("site", &["--engine", engine, "--start --enable --wait=180"]);
    c.refused("n1", "rhapsody stonith test", &["'n1'", "'n2'", "no enabled fence device"]);
    c.refused("n1", "rhapsody stonith test n9", &["n9"]);

    c.ok("n1", "rhapsody stonith create switch fence_rhapsody_lab pcmk_host_map='n1:n1;n2:typo' --wait=120");
    let test = if engine == "embedded" { "rhapsody stonith test" } else { "rhapsody stonith test --force" };
    if engine != "embedded" {
        assert!(
            c.refused("n1", "rhapsody stonith test", &["'n2'"]).stdout.contains("unknown: a query could")
        );
    }
    let out = c.refused("n1", test, &["'n2'"]).stdout;
    assert!(out.contains("'n1' is on, asked from n2") && out.contains("no node typo"), "{out}");

    c.ok("n1", "rhapsody stonith update switch pcmk_host_map='n1:n1;n2:n2' --wait=120");
    c.ok("n2", "touch /run/same-boot");
    let out = c.on("n1", test);
    assert_eq!(out.code, 0, "{}", out.all());
    assert!(engine == "embedded" || out.stderr.contains("Fence race"), "{}", out.all());
    c.refused("n1", "rhapsody stonith test --really", &["name of the node"]);
    c.refused("n1", "rhapsody stonith test n1 --really", &["this node"]);
    c.ok("n2", "test -e /run/same-boot");

    let out = c.ok("n1", &format!("{test} n2 --really --wait=120 --output-format=json"));
    let node = &serde_json::from_str::<serde_json::Value>(&out).unwrap()[0];
    assert!(node["fenced_after_ms"].as_u64().unwrap() <= node["rejoined_after_ms"].as_u64().unwrap());
    c.ok("n2", "test ! -e /run/same-boot && rhapsody status");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_wrong_port_is_found_and_only_really_fences() {
    if can_run_live() {
        check(&Cluster::boot_for_loss("fence-test", 2, &[]), "embedded");
    }
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_witness_and_watchdogs_pass_the_test_and_survive_a_split() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot_for_loss("fence-test-watchdog", 3, &["--systemd", "--watchdog"]);
    c.authenticate();
    c.ok("n3", "rhapsody qdevice setup model net --start");
    for command in [
        "cluster setup site n1 n2",
        "quorum device add model net host=n3 algorithm=ffsplit",
        "stonith sbd enable watchdog=/dev/watchdog --no-watchdog-validation",
        "cluster start --all --wait=120",
        "property set stonith-watchdog-timeout=-1",
        "resource create service ocf:rhapsody:Dummy",
        "constraint location service prefers n1=100",
    ] {
        c.ok("n1", &format!("rhapsody {command}"));
    }
    c.see("n2", "the service runs on n1", 60, |view| view.running("service") == ["n1"]);
    c.shows("n2", "rhapsody quorum status", &["Total votes: 3"]);
    assert_eq!(c.ok("n1", "rhapsody stonith test").matches("watchdog: ok: armed").count(), 2);

    c.must(&["partition", "n1 / n2,n3"]);
    assert_eq!(c.started_elsewhere("n2", "service", "n1"), "n2");
    assert_ne!(c.on("n1", "true").code, 0, "n1 still has power");
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn the_same_on_pacemaker() {
        if can_run_live() && has("pacemakerd") {
            let c = Cluster::boot_for_loss("fence-test-pacemaker", 2, &["--systemd"]);
            c.on_each(|node| drop(c.ok(node, "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab")));
            // Pacemaker exits on a node that is back before its own fencing is confirmed.
            c.ok("n2", "mkdir -p /etc/systemd/system/corosync.service.d");
            c.write(
                "n2",
                "/etc/systemd/system/corosync.service.d/slow.conf",
                "[Service]\nExecStartPre=sleep 10\n",
            );
            check(&c, "pacemaker");
        }
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn really_fails_unless_the_node_reboots_and_returns() {
        if !can_run_live() {
            return;
        }
        let c = Cluster::boot_for_loss("fence-test-really", 3, &["--cluster"]);
        c.ok("n1", "rhapsody stonith create switch fence_rhapsody_lab pcmk_reboot_action=status --wait");
        c.refused("n1", "rhapsody stonith test n3 --really --wait=60", &["did not reboot"]);
        c.ok("n1", "rhapsody cluster start n3 --wait=60");
        c.shows("n2", "rhapsody cluster check --no-probes || true", &["n3 kept running after its fencing"]);
        c.ok("n1", "rhapsody stonith update switch pcmk_reboot_action=off --wait");
        c.refused("n1", "rhapsody stonith test n3 --really --wait=2", &["not rejoined within 2 s"]);
        c.refused("n1", "rhapsody stonith test n2 --really", &["no quorum without n2"]);
        // Neither the changed device nor the silence of n3 proves anything, but its new boot does.
        c.shows("n2", "rhapsody cluster check || true", &["not-switched@n3@switch", "Not ready"]);
        c.must(&["boot", "n3"]);
        c.shows("n2", "rhapsody cluster check || true", &["n3: last switched"]);
        c.ok("n2", "! rhapsody cluster check | grep not-switched");
    }
}
