//! Fencing by the lab's watchdogs, with and without shared disks.

use rhapsody_tests::{Cluster, can_run_live, has};
use std::process::Command;
use std::time::Duration;

/// Longer than a lease and the default timeout.
const RESET_TIME: Duration = Duration::from_secs(8);
const ENABLE: &str = "rhapsody stonith sbd enable --no-watchdog-validation";
const START: &str = "rhapsody cluster start --all --wait=60";

fn set_up(name: &str, lab_options: &[&str]) -> Cluster {
    let c = Cluster::boot_for_loss(name, 3, lab_options);
    c.authenticate();
    c.set_up(name, &[]);
    c
}

fn run_service_on_n3(c: &Cluster) {
    c.ok(
        "n1",
        "rhapsody resource create app ocf:rhapsody:Dummy && rhapsody constraint location app prefers n3",
    );
    c.see("n1", "app runs on n3", 30, |view| view.running("app") == ["n3"]);
}

fn signal(c: &Cluster, node: &str, signal: &str, pid_file: &str) {
    c.ok(node, &format!("read pid rest < /run/rhapsody/{pid_file} && kill -{signal} $pid"));
}

fn powered(c: &Cluster) -> [bool; 3] {
    ["n1", "n2", "n3"].map(|node| c.on(node, "true").code == 0)
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_hung_core_resets_its_node_but_a_crash_or_an_upgrade_does_not() {
    if !can_run_live() {
        return;
    }
    // Without systemd, pcsd would restart a detached core at once.
    let c = set_up("watchdog", &["--watchdog", "--systemd"]);
    c.refused("n1", &format!("{ENABLE} SBD_WATCHDOG_TIMEOUT=1"), &["SBD_WATCHDOG_TIMEOUT=2"]);
    c.ok("n1", &format!("{ENABLE} watchdog=/dev/missing"));
    c.refused("n1", "rhapsody cluster start", &["cannot arm the watchdog", "/dev/missing"]);
    c.ok("n1", &format!("{ENABLE} watchdog=/dev/watchdog && {START}"));
    c.shows("n1", "rhapsody stonith sbd status", &["n3: YES | YES | YES"]);
    c.ok("n1", "read pid rest < /run/rhapsody/watchdog/pid && grep -E 'VmLck:.*[1-9]' /proc/$pid/status");
    c.refused("n1", "crm_attribute -n stonith-watchdog-timeout -v 4", &["use 12s"]);
    c.ok("n1", "rhapsody property set stonith-watchdog-timeout=-1");
    c.refused("n1", "rhapsody property set no-quorum-policy=ignore", &["both sides"]);
    c.refused("n1", "rhapsody cluster config update totem token=9000", &["SBD_WATCHDOG_TIMEOUT=10"]);
    c.ok("n1", &format!("{ENABLE} SBD_WATCHDOG_TIMEOUT=10"));
    c.refused("n1", "rhapsody cluster config update totem token=9000", &["restart the cluster on n1"]);
    c.ok("n1", &format!("{ENABLE} SBD_WATCHDOG_TIMEOUT=5"));
    c.ok("n1", "crm_attribute -n stonith-watchdog-timeout -G -q | grep -x -- -1");
    run_service_on_n3(&c);

    c.ok("n1", "rhapsody resource unmanage app");
    c.refused("n1", "rhapsody cluster stop n3", &["would reset 'n3'", "'app'"]);
    c.ok("n1", "rhapsody resource manage app");

    c.ok("n3", "rhapsody-core detach");
    signal(&c, "n1", "KILL", "watchdog/pid");
    signal(&c, "n2", "KILL", "node.pid");
    std::thread::sleep(RESET_TIME);
    assert_eq!(powered(&c), [true; 3]);
    c.ok("n3", "rhapsody cluster start --wait=60");

    signal(&c, "n3", "STOP", "node.pid");
    // Neither the feeder's death nor a program that waits for the device may postpone the reset.
    c.ok("n3", "grep -q '^watchdog /dev/watchdog fuse' /proc/mounts");
    signal(&c, "n3", "KILL", "watchdog/pid");
    c.refused("n3", "sleep 1.5; printf . > /dev/watchdog || exit 1", &["busy"]);
    c.started_elsewhere("n1", "app", "n3");
    assert_eq!(powered(&c), [true, true, false]);

    c.must(&["boot", "n3"]);
    c.ok("n3", "rhapsody cluster start --wait=60");
    c.ok("n1", "rhapsody stonith create watchdog fence_watchdog pcmk_host_list=n1");
    c.refused("n3", "rhapsody stonith fence n2", &["no device can fence it"]);
    c.ok("n3", "rhapsody stonith fence n1");
    c.ok("n2", "rhapsody cluster stop --force");
    std::thread::sleep(RESET_TIME);
    assert_eq!(powered(&c), [false, true, true]);
}

/// A loop device that every node sees under the given name.
struct SharedDisk(String);

impl SharedDisk {
    fn new(c: &Cluster, name: &str) -> SharedDisk {
        let image = tempfile::NamedTempFile::new().unwrap();
        image.as_file().set_len(4 << 20).unwrap();
        let attached = Command::new("losetup").args(["--find", "--show"]).arg(image.path()).output().unwrap();
        let disk = SharedDisk(String::from_utf8(attached.stdout).unwrap().trim().to_owned());
        let number =
            std::fs::read_to_string(disk.0.replace("/dev", "/sys/block") + "/dev").unwrap().replace(':', " ");
        for node in c.nodes() {
            c.ok(node, &format!("mount -o remount,bind,dev /dev && mknod /dev/{name} b {number}"));
        }
        disk
    }
}

impl Drop for SharedDisk {
    fn drop(&mut self) {
        let _ = Command::new("losetup").args(["-d", &self.0]).status();
    }
}

#[test]
#[ignore = "takes long: make test-long"]
fn two_of_three_disks_fence_without_the_sbd_package() {
    if !can_run_live() || !has("losetup") {
        return;
    }
    let c = set_up("sbd-disks", &["--watchdog"]);
    let _disks = ["a", "b", "c"].map(|name| SharedDisk::new(&c, name));
    for node in c.nodes() {
        c.ok(node, "test ! -e /usr/sbin/sbd || mount --bind /dev/null /usr/sbin/sbd");
        c.write(node, "/etc/default/sbd", "SBD_DEVICE=\"/dev/a;/dev/b;/dev/c\"\n");
    }
    c.ok("n1", "rhapsody stonith sbd device setup device=/dev/a device=/dev/b device=/dev/c --force");
    c.ok("n1", &format!("{ENABLE} && {START}"));
    c.refused("n1", "rhapsody stonith create pill fence_sbd devices=/dev/a", &["would fence nothing"]);
    c.ok("n1", "rhapsody stonith create pill external/sbd");
    run_service_on_n3(&c);

    let erase = |disk: &str| c.ok("n1", &format!("dd if=/dev/zero of=/dev/{disk} count=1 oflag=direct"));
    erase("a");
    c.shows("n1", "rhapsody status", &["n3 cannot read these sbd disks: /dev/a"]);
    c.must(&["partition", "n3", "/", "n1,n2"]);
    c.started_elsewhere("n1", "app", "n3");
    assert_eq!(powered(&c), [true, true, false]);
    c.shows("n1", "rhapsody stonith sbd status --full", &["n3 reset", "Timeout (msgwait) : 10"]);

    erase("b");
    std::thread::sleep(RESET_TIME + Duration::from_secs(2));
    assert_eq!(powered(&c), [true, true, false], "quorum makes up for the disks");
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_start_waits_for_a_late_disk_and_names_it() {
    if !can_run_live() || !has("losetup") {
        return;
    }
    for options in [&["--watchdog"][..], &["--watchdog", "--systemd"]] {
        let c = set_up("late-disk", options);
        let _disk = SharedDisk::new(&c, "a");
        c.ok("n1", "rhapsody stonith sbd device setup device=/dev/a --force");
        c.ok("n1", &format!("{ENABLE} device=/dev/a && mv /dev/a /dev/away"));
        c.refused("n2", "rhapsody cluster start n1 --wait=10", &["still waits for /dev/a"]);
        c.ok("n1", "timeout 20 rhapsody cluster stop --force && ! rhapsody-core status");
        c.ok("n1", "test ! -e /run/rhapsody/watchdog/state");
        c.ok("n1", "(sleep 15; mv /dev/away /dev/a) & rhapsody cluster start");
        c.shows("n1", "rhapsody stonith sbd status", &["n1: YES | YES | YES"]);
    }
}
