//! Tests of systemd nodes: services, reboots, power-offs and the installed units.

use std::path::Path;
use std::time::{Duration, Instant};

use crate::common::{lab_with, new_name, nothing_left, program, run, until};
use rhapsody_lab::{Lab, Options};

fn systemd_lab(test: &str, nodes: u8, bare: bool) -> Option<Lab> {
    let options = Options::new(&new_name(), nodes);
    lab_with(test, Options { program: Some(program()), systemd: true, bare, ..options })
}

/// Reboots a node with `systemctl`, and waits until it is up again. No command may enter the node while it shuts down:
/// systemd is not notified when such a process exits, and would wait ten seconds for it.
fn reboot(lab: &Lab, node: &str) {
    let init = || lab.state().unwrap().node(node).unwrap().init;
    let before = init();
    let _ = lab.exec(node, &["systemctl", "reboot"]);
    until("the next boot", || init().is_some_and(|now| now.is_alive() && Some(now) != before));
    until("the end of the boot", || {
        lab.exec(node, &["systemctl", "is-system-running", "--wait"]).is_ok_and(|out| out.status.success())
    });
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_node_is_a_whole_machine() {
    let Some(lab) = systemd_lab("a_node_is_a_whole_machine", 2, true) else {
        return;
    };
    assert_eq!(
        run(&lab, "n1", "cat /proc/1/comm; hostname; systemctl is-system-running"),
        "systemd\nn1\nrunning"
    );
    let programs = program().parent().unwrap().parent().unwrap().display().to_string();
    assert_eq!(run(&lab, "client", "echo ${PATH%%:*}"), programs);
    run(&lab, "n1", "ping -c1 -W2 n2 && ping -c1 -W2 10.77.0.250");
    // D-Bus, the journal and an administrator's own service work.
    run(&lab, "n1", "busctl --system call org.freedesktop.DBus / org.freedesktop.DBus GetId");
    let unit = "[Service]\\nExecStart=/bin/sh -c \"echo I work; exec sleep 1000\"\\n[Install]\\nWantedBy=multi-user.target\\n";
    run(
        &lab,
        "n1",
        &format!("printf '{unit}' > /etc/systemd/system/work.service && systemctl enable --now work"),
    );
    until("the journal", || run(&lab, "n1", "journalctl -u work").contains("I work"));
    assert!(!Path::new("/etc/systemd/system/work.service").exists());

    // After a reboot, the disk is intact and enabled services run again.
    let boot_id = "cat /proc/sys/kernel/random/boot_id";
    let before = run(&lab, "n1", &format!("{boot_id}; touch /root/kept /run/lost /tmp/lost"));
    reboot(&lab, "n1");
    assert_ne!(run(&lab, "n1", boot_id), before);
    run(&lab, "n1", "systemctl is-active work && test -e /root/kept");
    run(&lab, "n1", "! test -e /run/lost && ! test -e /tmp/lost");
    run(&lab, "n2", "! test -e /root/kept && ping -c1 -W2 n1");

    // The node powers itself off, and `boot` starts it again.
    let _ = lab.exec("n1", &["systemctl", "poweroff"]);
    until("the power-off", || lab.state().unwrap().node("n1").unwrap().init.is_none());
    lab.boot("n1").unwrap();
    run(&lab, "n1", "systemctl is-active work");

    // A power cut is immediate, and the node stays off.
    let began = Instant::now();
    lab.crash("n1").unwrap();
    assert!(began.elapsed() < Duration::from_secs(5), "{:?}", began.elapsed());
    assert!(!lab.state().unwrap().node("n1").unwrap().is_on());
    let (name, directory, disks) =
        (lab.name().to_owned(), lab.folder().to_owned(), lab.state().unwrap().disks);
    drop(lab);
    nothing_left(&name, &directory, &disks);
    let groups = std::fs::read_to_string("/proc/mounts").unwrap();
    let root = groups.lines().find(|l| l.split(' ').nth(2) == Some("cgroup2")).unwrap().split(' ').nth(1);
    assert!(!Path::new(root.unwrap()).join("rhapsody-lab").join(name).exists());
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn our_units_are_installed() {
    let Some(lab) = systemd_lab("our_units_are_installed", 1, false) else {
        return;
    };
    assert_eq!(
        run(&lab, "n1", "systemctl is-enabled rhapsody-pcsd; systemctl is-enabled rhapsody-core || true"),
        "enabled\ndisabled"
    );
    assert!(run(&lab, "n1", "systemctl cat rhapsody-core").contains("ExecStart=/usr/sbin/rhapsody-core"));
    run(&lab, "n1", "test -s /etc/pam.d/rhapsody && getent shadow hacluster | grep -q '^hacluster:[$]'");
}
