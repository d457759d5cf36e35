//! Failures are detected by events. With `create`, the monitors' interval is longer than any test, so they cannot be
//! the cause.

use rhapsody_tests::{Cluster, can_run_live, has};

fn node_with(name: &str, resources: &[&str]) -> Cluster {
    let c = Cluster::boot_with(name, 1, &["--systemd", "--cluster"]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource defaults update early-monitor=auto");
    resources.iter().for_each(|resource| create(&c, resource));
    c
}

fn create(c: &Cluster, resource: &str) {
    c.ok("n1", &format!("rhapsody resource create {resource} op monitor interval=1h --wait=60"));
}

/// Causes a fault, and waits for the log of the event and of the restart.
fn recovers(c: &Cluster, resource: &str, fault: &str, event: &str) {
    c.ok("n1", fault);
    let lines =
        [&*format!("monitor of {resource} ran early: {event}"), &format!("Resource {resource} started")];
    c.shows("n1", "rhapsody log", &lines);
    c.ok("n1", "rhapsody status wait 60");
}

fn recovers_from_a_kill(c: &Cluster, resource: &str, program: &str) {
    // Sleep longer than the interval between two scans for processes.
    let pid = c.ok("n1", &format!("sleep 0.3; pgrep -ox {program}"));
    let pid = pid.trim();
    recovers(c, resource, &format!("kill -KILL {pid} $(pgrep -P {pid})"), &format!("process {pid} "));
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_process_an_address_and_a_unit_are_watched() {
    if !(can_run_live() && has("redis-server") && has("nginx")) {
        return;
    }
    let c = node_with(
        "events",
        &["web systemd:nginx", "vip ocf:rhapsody:IPaddr2 ip=10.77.0.100", "db ocf:heartbeat:redis"],
    );
    recovers_from_a_kill(&c, "db", "redis-server");
    recovers(&c, "vip", "ip address del 10.77.0.100/24 dev eth0", "address 10.77.0.100 was removed");
    recovers(&c, "web", "systemctl kill -s KILL nginx", "nginx.service changed");
    // A later, unrelated transition must not be logged as the recovery.
    c.ok("n1", "rhapsody property set maintenance-mode=true && rhapsody status wait 60");
    let log = c.ok("n1", "rhapsody log");
    assert!(!log.contains("Fail-over is complete"), "{log}");
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn watches_follow_probes_restarts_and_maintenance() {
        if !(can_run_live() && has("redis-server") && has("nginx")) {
            return;
        }
        let c = node_with("events-long", &[]);
        c.ok("n1", "ln -sf /lib/systemd/system/redis-server.service /etc/systemd/system/redis.service");
        c.ok("n1", "systemctl daemon-reload && nginx");
        create(&c, "db systemd:redis");
        create(&c, "web ocf:heartbeat:nginx");
        recovers_from_a_kill(&c, "web", "nginx");

        // A new node process would take the monitor after the restart for the regular one, which begins a new interval.
        c.shows("n1", "sleep 1; pgrep -f 'heartbeat/[n]ginx' || echo idle", &["idle"]);
        c.ok("n1", "kill -KILL $(pgrep -f 'rhapsody-core [n]ode')");
        c.shows("n1", "rhapsody log", &["ran early", "The cluster starts on this node", "is the DC"]);
        c.ok("n1", "rhapsody status wait 60");
        // The new node process watches the service too, and knows of the earlier restart in this interval.
        // The workers end first. One that outlived its master would be watched next, and cause another monitor.
        c.ok(
            "n1",
            "pid=$(pgrep -ox nginx) && kill -STOP $pid && pkill -9 -P $pid && sleep 1 && kill -9 $pid",
        );
        c.shows("n1", "rhapsody log", &["it was restarted in this interval already"]);
        // The unit's name is an alias.
        recovers(
            &c,
            "db",
            "systemctl daemon-reexec && systemctl kill -s KILL redis",
            "redis.service changed",
        );

        c.ok("n1", "ip link add v0 type veth peer name v1 && ip link set v0 up && ip link set v1 up");
        create(&c, "link ocf:heartbeat:ethmonitor interface=v0 link_status_only=true repeat_count=1");
        for (state, value) in [("down", "value=\"0\""), ("up", "value=\"1\"")] {
            c.ok("n1", &format!("ip link set v1 {state}"));
            c.shows("n1", "attrd_updater -Q -n ethmonitor-v0", &[value]);
        }

        c.ok("n1", "rhapsody resource restart web && rhapsody property set maintenance-mode=true");
        c.ok("n1", "rhapsody status wait 60 && nginx -s stop && systemctl stop redis && sleep 1");
        assert_eq!(c.ok("n1", "rhapsody log").matches("ran early").count(), 3);
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn the_regular_monitor_counts_a_crash_and_waits_for_a_slow_restart() {
        if !can_run_live() {
            return;
        }
        let c = node_with("events-count", &[]);
        let unit =
            "[Service]\nExecStartPre=/bin/sh -c '! rm /run/hang || sleep 25'\nExecStart=/bin/sleep infinity";
        c.ok("n1", &format!("echo \"{unit}\" >/etc/systemd/system/app.service && systemctl daemon-reload"));
        c.ok(
            "n1",
            "rhapsody resource create app systemd:app op monitor interval=15s start timeout=200s --wait=60",
        );

        c.ok("n1", "sleep 2 && systemctl kill -s KILL app");
        c.shows("n1", "cibadmin -Q", &["#crashed-app"]);
        c.shows("n1", "rhapsody log", &["it is restarted in place", "Resource app started"]);
        let pid = c.ok("n1", "systemctl show -P MainPID app");
        c.shows("n1", "crm_mon -1 -f", &["fail-count=1", "Failed Resource Actions", "restarted in place"]);
        c.ok("n1", "rhapsody status wait 60");
        assert_eq!(c.ok("n1", "systemctl show -P MainPID app"), pid, "it was restarted again");
        let log = c.ok("n1", "rhapsody log");
        assert!(!log.contains("fail-over"), "{log}");

        c.ok("n1", "touch /run/hang && systemctl kill -s KILL app");
        c.shows("n1", "rhapsody status", &["Starting n1"]);
        c.ok("n1", "sleep 16 && test $(systemctl show -P ActiveState app) = activating");
        c.shows("n1", "crm_mon -1 -f", &["Started n1", "fail-count=2"]);
        c.ok("n1", "rhapsody status wait 60 && systemctl is-active app && ! cibadmin -Q | grep crashed-app");
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn a_clean_stop_is_left_alone_and_a_second_copy_is_stopped() {
        if !(can_run_live() && has("nginx")) {
            return;
        }
        let c = Cluster::boot_with("events-stray", 2, &["--systemd", "--cluster"]);
        c.ok("n1", "rhapsody property set stonith-enabled=false");
        create(&c, "web systemd:nginx");
        // Wait until the check that follows each start is over.
        c.ok("n1", "sleep 3 && systemctl is-active nginx && systemctl stop nginx && sleep 1");
        c.ok("n1", "! systemctl is-active nginx && systemctl start nginx");
        let pid = c.ok("n1", "systemctl show -P MainPID nginx");

        c.ok("n2", "systemctl start nginx");
        c.shows("n2", "rhapsody log", &["second copy of web"]);
        c.shows("n2", "systemctl show -P ActiveState nginx", &["inactive"]);
        c.ok("n1", "rhapsody status wait 60");
        assert_eq!(c.ok("n1", "systemctl show -P MainPID nginx"), pid);

        c.ok("n1", "rhapsody property set maintenance-mode=true && rhapsody status wait 60");
        c.ok("n2", "systemctl start nginx && sleep 1 && systemctl is-active nginx");
        c.ok("n1", "rhapsody property set maintenance-mode=false && rhapsody status wait 60");
        let states = ["n1", "n2"].map(|node| c.ok(node, "systemctl show -P ActiveState nginx"));
        assert_eq!(states.iter().filter(|state| state.trim() == "active").count(), 1);
    }
}
