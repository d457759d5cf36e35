//! Tests on systemd machines, where the core and the services are units. A planned reboot causes only a short outage,
//! and no fencing.

use rhapsody_tests::{Cluster, can_run_live, has, until};
use std::time::Duration;

const NODES: [&str; 3] = ["n1", "n2", "n3"];

fn boot(name: &str) -> Cluster {
    Cluster::boot_with(name, 3, &["--systemd", "--cluster"])
}

/// Installs a service, as an administrator does.
fn service(c: &Cluster, node: &str, name: &str, lines: &str) {
    c.write(node, &format!("/etc/systemd/system/{name}.service"), format!("[Service]\n{lines}"));
    c.ok(node, "systemctl daemon-reload");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_planned_reboot_moves_services_first_without_fencing() {
    if !can_run_live() {
        return;
    }
    let c = boot("reboot");
    c.ok("n1", "systemctl is-active rhapsody-core && systemctl is-enabled rhapsody-core");
    // The service takes longer to stop than logind waits by default.
    for node in NODES {
        service(&c, node, "work", "ExecStart=/bin/sleep infinity\nExecStop=/bin/sleep 6\n");
    }
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3'");
    c.ok("n1", "rhapsody resource defaults update resource-stickiness=100");
    c.ok("n1", "rhapsody resource create vip ocf:heartbeat:IPaddr2 ip=10.77.0.100 --group g --disabled");
    c.ok("n1", "rhapsody resource create work systemd:work --group g");
    c.ok("n1", "rhapsody constraint location g prefers n2=10");
    c.ok("n1", "rhapsody resource enable vip");
    c.see("n1", "the group runs on n2", 30, |v| v.running("work") == ["n2"]);
    // This unit takes the network down at shutdown, without waiting for any other unit.
    let cable =
        "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\nExecStop=/sbin/ip link set eth0 down\n";
    service(&c, "n2", "cable", cable);
    c.ok("n2", "systemctl start cable");

    c.on("n2", "systemctl reboot");
    c.started_elsewhere("n1", "work", "n2");
    c.see("n1", "n2 is back", 60, |v| v.all_online(3));
    assert_ne!(c.view("n1").expect("status").running("work"), ["n2"], "it has moved back");
    for node in ["n1", "n3"] {
        let fencings = c.on(node, "grep -h '\"fence' /var/log/rhapsody/journal.jsonl");
        assert!(
            !fencings.stdout.contains("\"target\":\"n2\"") && !fencings.stdout.contains("n2 is fenced"),
            "{}",
            fencings.stdout
        );
    }
    c.ok("client", "ping -c1 -w30 10.77.0.100");

    // In a forced reboot systemd stops no units, and would wait 90 s for the core to exit.
    let holder = c.started_elsewhere("n2", "work", "n2");
    c.on(&holder, "systemctl reboot --force");
    c.see("n2", "it is taken over", 45, |v| v.running("work") == ["n2"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_socket_is_stopped_at_a_shutdown_that_does_not_ask_logind() {
    if !can_run_live() {
        return;
    }
    let c = boot("socket");
    for node in NODES {
        c.write(node, "/etc/systemd/system/door.socket", "[Socket]\nListenStream=7777\n");
        service(&c, node, "door", "ExecStart=/bin/sleep infinity\n");
    }
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create door systemd:door.socket --disabled");
    c.ok("n1", "rhapsody constraint location door prefers n2=10 && rhapsody resource enable door");
    c.see("n1", "it runs on n2", 30, |v| v.running("door") == ["n2"]);
    c.on("n2", "systemctl start --no-block --job-mode=replace-irreversibly poweroff.target");
    c.started_elsewhere("n1", "door", "n2");
    c.shows("n1", "rhapsody log", &["Resource door stopped on n2"]);

    // The stop also works while the socket is still starting, when the shutdown replaces its start job.
    c.write(
        "n3",
        "/etc/systemd/system/gate.socket",
        "[Socket]\nListenStream=7778\nExecStartPost=/bin/sleep 2\n",
    );
    service(&c, "n3", "gate", "ExecStart=/bin/sleep infinity\n");
    c.ok("n1", "rhapsody resource create gate systemd:gate.socket --disabled --force");
    c.ok("n1", "rhapsody constraint location gate prefers n3 && rhapsody resource enable gate");
    let starting = "until systemctl is-active gate.socket | grep -q activating; do sleep 0.02; done";
    let poweroff = "systemctl start --no-block --job-mode=replace-irreversibly poweroff.target";
    c.on("n3", &format!("timeout 30 sh -c '{starting}'; {poweroff}"));
    c.shows("n1", "rhapsody log", &["Resource gate stopped on n3"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn the_cluster_controls_the_units_that_it_manages() {
    if !can_run_live() {
        return;
    }
    let c = boot("units");
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    for node in NODES {
        service(&c, node, "work", "ExecStart=/bin/sleep infinity\nExecReload=/bin/sleep 7\nRestart=always\n");
    }
    service(&c, "n2", "work", "ExecStart=/bin/sh -c \"sleep 0.5; false\"\nRestart=always\nRestartSec=5\n");
    c.ok("n1", "rhapsody resource create work systemd:work op monitor interval=1s timeout=5s --disabled");
    c.ok("n1", "rhapsody constraint location work prefers n2=10");
    c.ok("n1", "rhapsody resource enable work");
    // The service cannot stay up on n2, so it moves, and n2's systemd must not restart it.
    let holder = c.started_elsewhere("n1", "work", "n2");
    let on_n2 = c.on("n2", "systemctl is-active work").stdout;
    assert!(matches!(on_n2.trim(), "inactive" | "failed"), "{on_n2}");

    // systemd and D-Bus are briefly unavailable several times, which must not affect the service.
    let pid = c.ok(&holder, "systemctl show -P MainPID work");
    let failures = c.view("n1").expect("status").failed_actions;
    for _ in 0..6 {
        c.ok(&holder, "systemctl daemon-reexec; systemctl restart dbus; systemctl daemon-reload");
    }
    // A reload is not a failure either, even if it outlasts the monitor's timeout. The reload job is queued at first,
    // so that a monitor sees it before it has begun.
    service(&c, &holder, "gate", "Type=oneshot\nExecStart=/bin/sleep 2\n[Unit]\nBefore=work.service\n");
    c.ok(&holder, "systemctl start --no-block gate && systemctl reload work");
    assert_eq!(c.ok(&holder, "systemctl show -P MainPID work"), pid, "it was started again");
    let view = c.view("n1").expect("status");
    assert_eq!((view.running("work"), view.failed_actions), (vec![holder.clone()], failures));

    // The cluster also takes over a unit that was running before it became a resource.
    service(
        &c,
        "n1",
        "early",
        "ExecStart=/bin/sleep infinity\nRestart=always\n[Unit]\nAfter=multi-user.target\n",
    );
    c.ok(
        "n1",
        "systemctl start early && rhapsody resource create early systemd:early meta resource-stickiness=100",
    );
    c.shows("n1", "systemctl show -p Restart -p ActiveState early", &["Restart=no", "=active"]);
    // The unit is now ordered before the core. If the core were ordered before that target, a shutdown would have a
    // cycle.
    c.ok("n1", "! systemctl show -P After multi-user.target | grep rhapsody-core");
    // systemd's own restart policy returns if the resource is deleted while the unit runs.
    c.ok("n1", "rhapsody status wait 30 && rhapsody property set maintenance-mode=true");
    c.ok("n1", "rhapsody resource delete early --force && rhapsody tools crm_resource --refresh -r early");
    c.ok("n1", "rhapsody property set maintenance-mode=false");
    c.shows("n1", "systemctl show -p Restart -p ActiveState early", &["Restart=always", "=active"]);
    c.ok("n1", "systemctl stop early");

    // A unit that exits cleanly soon after its start also fails the start, from the second attempt on.
    service(&c, "n1", "brief", "ExecStart=/bin/sleep 0.5\n");
    c.ok("n1", "rhapsody-core unit start brief 9000");
    c.ok("n1", "timeout 20 sh -c 'while rhapsody-core unit monitor brief 9000; do sleep 0.1; done'");
    c.ok("n1", "rhapsody-core unit stop brief 9000");
    c.refused("n1", "rhapsody-core unit start brief 9000", &["did not start"]);
    c.ok("n1", "rhapsody-core unit stop brief 9000");

    // A unit that is started while it is stopping is stopped again.
    service(&c, "n1", "slow", "ExecStart=/bin/sleep infinity\nExecStop=/bin/sleep 1\n");
    let stops = "timeout 20 sh -c 'while systemctl is-active slow; do sleep 0.05; done'";
    c.ok("n1", "systemctl start slow");
    c.ok("n1", &format!("({stops}; systemctl start slow) & rhapsody-core unit stop slow 20000"));

    // A unit whose process survives systemd's stop does not count as stopped.
    service(
        &c,
        "n1",
        "stuck",
        "ExecStart=/bin/sleep infinity\nKillSignal=CONT\nSendSIGKILL=no\nFinalKillSignal=CONT\nTimeoutStopSec=200ms\n",
    );
    c.ok("n1", "systemctl start stuck && systemctl stop stuck; systemctl is-failed stuck");
    c.refused("n1", "rhapsody-core unit monitor stuck 5000", &["runs on"]);
    c.ok("n1", "! timeout 2 rhapsody-core unit stop stuck 5000");
    c.ok("n1", "kill -9 $(systemctl show -P ExecMainPID stuck) && rhapsody-core unit stop stuck 5000");

    // A failed ExecStop fails the stop if only ExecStop could have undone the unit. A unit whose processes are gone
    // counts as stopped, however they ended.
    let oneshot = "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n";
    let forking = "Type=forking\nExecStart=/bin/sh -c 'sleep 60 & sleep 60 &'\n";
    for (name, lines, stops) in [
        ("hangs", format!("{oneshot}ExecStop=/bin/sleep 60\nTimeoutStopSec=200ms\n"), false),
        ("spared", format!("{forking}ExecStop=/bin/false\nKillMode=process\n"), false),
        ("killed", format!("{forking}ExecStop=/bin/false\n"), true),
        ("afterwards", format!("{oneshot}ExecStop=/bin/true\nExecStopPost=/bin/false\n"), true),
        ("undone", format!("{oneshot}ExecStop=/bin/true\n"), true),
    ] {
        service(&c, "n1", name, &lines);
        c.ok("n1", &format!("systemctl start {name}"));
        let stop = format!("rhapsody-core unit stop {name} 9000");
        if !stops {
            c.refused("n1", &stop, &["ExecStop"]);
        }
        // A repeated stop succeeds, as after a cleanup, by which the operator confirms that the failure is dealt with.
        c.ok("n1", &stop);
    }

    // The stop waits for a main process that systemd leaves alone, and for the parts of a unit.
    service(&c, "n1", "unkilled", "ExecStart=/bin/sleep 1.51\nKillMode=none\n");
    c.ok(
        "n1",
        "systemctl start unkilled && rhapsody-core unit stop unkilled 9000 && ! pgrep -xf '/bin/sleep 1.51'",
    );
    service(
        &c,
        "n1",
        "part",
        "ExecStart=/bin/sleep infinity\nExecStop=/bin/sleep 1\n[Unit]\nPartOf=whole.service\nBefore=whole.service\n",
    );
    service(&c, "n1", "whole", &format!("{oneshot}[Unit]\nWants=part.service\n"));
    c.ok("n1", "systemctl start whole && rhapsody-core unit stop whole 9000");
    c.ok("n1", "test $(systemctl show -P ActiveState part) = inactive");

    // systemd does not restart the unit, even with `RestartForceExitStatus`.
    service(&c, "n1", "forced", "ExecStart=/bin/sleep infinity\nRestartForceExitStatus=SIGKILL\n");
    c.ok("n1", "rhapsody-core unit start forced 9000 && systemctl daemon-reload");
    c.ok("n1", "systemctl kill --signal=KILL forced");
    c.shows("n1", "systemctl show -p ActiveState -p NRestarts forced", &["NRestarts=0", "=failed"]);

    // The cluster restarts a killed service, and stopping the core stops the service too.
    c.ok(&holder, "systemctl kill --signal=KILL work");
    until("another process of the service", Duration::from_secs(20), || {
        let now = c.ok(&holder, "systemctl show -P MainPID work");
        if now != pid && now.trim() != "0" { Ok(()) } else { Err(now) }
    });
    c.ok(&holder, "timeout 30 systemctl stop rhapsody-core && ! systemctl is-active work");
    if has("corosync") {
        c.ok(
            &holder,
            "/usr/sbin/corosync && timeout 10 sh -c 'until ss -lnu | grep -q :5405; do sleep 0.1; done'",
        );
        c.refused(&holder, "timeout 30 rhapsody cluster start", &["is Corosync running?"]);
        c.ok(
            &holder,
            "pkill -9 -x corosync && timeout 10 sh -c 'while ss -lnu | grep -q :5405; do sleep 0.1; done'",
        );
    }
    c.ok(&holder, "timeout 30 rhapsody cluster start --wait=30");
    c.ok(&holder, "timeout 30 rhapsody cluster disable && ! systemctl is-enabled rhapsody-core");

    // A unit that outlives the cluster gets its own restart policy back.
    let holder = c.started_elsewhere("n1", "work", "n2");
    c.ok(&holder, "rhapsody status wait 30 && rhapsody property set maintenance-mode=true");
    c.ok(&holder, "rhapsody cluster destroy --all --yes");
    c.shows(&holder, "systemctl show -p Restart -p ActiveState work", &["Restart=always", "=active"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_core_that_is_killed_does_not_wait_for_the_units_that_it_started() {
    if !can_run_live() {
        return;
    }
    let c = boot("killed");
    c.ok("n1", "rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list='n1 n2 n3' --wait=30");
    for node in NODES {
        service(&c, node, "slow", "Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sleep 20\n");
    }
    c.ok("n1", "rhapsody resource create slow systemd:slow op start timeout=60s");
    let holder = until("the unit is on its way", Duration::from_secs(20), || {
        let is_activating = |n: &&str| c.on(n, "systemctl is-active slow").stdout.trim() == "activating";
        NODES.into_iter().find(is_activating).ok_or_else(|| "nowhere".to_owned())
    });
    let boot_time = c.ok(holder, "cat /proc/1/stat | cut -d' ' -f22");
    c.ok(holder, "systemctl kill --signal=KILL rhapsody-core");
    until("the core is back before the unit is up", Duration::from_secs(15), || {
        let status = c.on(holder, "rhapsody-core status && systemctl is-active slow || true");
        if status.stdout.ends_with("activating\n") { Ok(()) } else { Err(status.all()) }
    });
    c.see("n1", "it runs where it was begun", 60, |v| v.all_online(3) && v.running("slow") == [holder]);
    assert_eq!(c.ok(holder, "cat /proc/1/stat | cut -d' ' -f22"), boot_time, "the node was fenced");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn an_upgrade_leaves_services_running_and_starts_none_elsewhere() {
    if !can_run_live() {
        return;
    }
    let c = boot("detach");
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    for node in NODES {
        service(&c, node, "work", "ExecStart=/bin/sleep infinity\n");
    }
    c.ok("n1", "rhapsody resource create work systemd:work op monitor interval=1s");
    let holder = c.started_elsewhere("n1", "work", "");
    let observer = c.other_than(&[&holder]);
    let pid = c.ok(&holder, "systemctl show -P MainPID work");
    c.ok(&holder, "rhapsody-core detach && ! rhapsody-core status");
    c.ok(&holder, "ss -Hlunp 'sport = :5405' | grep rhapsody-core");
    until("the others go on without it", Duration::from_secs(20), || {
        let last = "grep -o '\"members\":[^]]*' /var/log/rhapsody/journal.jsonl | tail -n 1";
        let journal = c.ok(&observer, last);
        if journal.contains(&format!("\"{holder}\"")) { Err(journal) } else { Ok(()) }
    });
    c.ok(&observer, "rhapsody status wait 30");
    let status = c.ok(&observer, "rhapsody status");
    assert!(status.contains(&format!("Node {holder}: maintenance")), "{status}");
    for node in NODES.iter().filter(|node| **node != holder) {
        assert_ne!(c.on(node, "systemctl is-active work").code, 0, "it runs on {node} as well");
    }
    c.ok(&holder, "systemctl start rhapsody-core");
    until("it is back", Duration::from_secs(20), || {
        let status = c.ok(&observer, "rhapsody status");
        if status.contains("maintenance") { Err(status) } else { Ok(()) }
    });
    c.ok(&observer, "rhapsody status wait 30");
    assert_eq!(c.view(&observer).expect("status").running("work"), std::slice::from_ref(&holder));
    assert_eq!(c.ok(&holder, "systemctl show -P MainPID work"), pid, "it was started again");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn start_and_stop_return_promptly_while_corosync_runs() {
    if !can_run_live() || !has("corosync") {
        return;
    }
    let c = Cluster::boot("corosync", 2);
    c.authenticate();
    c.set_up("linuxha", &[]);
    c.ok("n1", "corosync");
    until("Corosync has its port", Duration::from_secs(10), || {
        let sockets = c.ok("n1", "ss -lnu");
        if sockets.contains(":5405") { Ok(()) } else { Err(sockets) }
    });
    c.refused("n1", "timeout 5 rhapsody cluster start", &["5405", "is Corosync running?"]);
    c.ok("n1", "timeout 5 rhapsody cluster stop --force");
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_changed_unit_is_read_before_its_start_and_an_unchanged_one_is_not() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot_with("unit-change", 1, &["--systemd"]);
    let lines = |text: &str| format!("Type=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /run/{text}\n");
    service(&c, "n1", "orders", &lines("old"));
    // systemd keeps a unit in memory while another one names it.
    service(&c, "n1", "exporter", "ExecStart=/bin/sleep infinity\n[Unit]\nAfter=orders.service\n");
    let cycle = "rhapsody-core unit start orders 60000 && rhapsody-core unit stop orders 60000";
    c.ok(
        "n1",
        &format!("systemctl start exporter && {cycle} && {cycle} && test ! -e /run/rhapsody/units-read"),
    );

    // The file arrives with an older time, as from an undo.
    c.ok("n1", "sleep 2; systemctl daemon-reload; sleep 0.1");
    c.write("n1", "/etc/systemd/system/orders.service", format!("[Service]\n{}", lines("new")));
    c.ok(
        "n1",
        &format!("touch -d 2020-01-01 /etc/systemd/system/orders.service && {cycle} && test -e /run/new"),
    );
}
