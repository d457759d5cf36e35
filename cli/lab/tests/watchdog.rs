//! `lab up --watchdog`, in both kinds of nodes.

use std::time::Duration;

use crate::common::{lab_with, new_name, program, run, until};
use rhapsody_lab::Options;

/// Sets a timeout of 2 s (`WDIOC_SETTIMEOUT`), and closes the device without disarming it.
const ARM: &str =
    r#"perl -e 'open(W, ">", "/dev/watchdog") && ioctl(W, 0xc0045706, $t = pack("i", 2)) or die $!'"#;

fn check(systemd: bool) {
    if std::fs::File::open("/dev/fuse").is_err() {
        rhapsody_test_support::skipped("the lab's watchdog needs /dev/fuse");
        return;
    }
    let options =
        Options { program: Some(program()), systemd, watchdog: true, ..Options::bare(&new_name(), 3) };
    let Some(lab) = lab_with("the lab's watchdog", options) else { return };
    // A real watchdog is not a regular file.
    let arm = |node, then| run(&lab, node, &format!("test -f /dev/watchdog && {ARM} && {then}"));
    let state = |node| lab.state().unwrap().node(node).unwrap().clone();
    arm("n3", "true");
    lab.pause_with_watchdog("n3").unwrap();
    arm("n2", "printf V > /dev/watchdog");
    arm("n1", "true");
    until("the watchdog of n1", || state("n1").watchdog_expired);
    std::thread::sleep(Duration::from_millis(200));
    assert_eq!(["n1", "n2", "n3"].map(|node| state(node).is_on()), [false, true, true]);

    lab.resume("n3").unwrap();
    lab.boot("n1").unwrap();
    assert!(!state("n1").watchdog_expired);
    arm("n1", "true");
    lab.pause("n1").unwrap();
    until("the watchdogs of n1 and n3", || !state("n1").is_on() && !state("n3").is_on());
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn watchdog_cuts_the_power_of_a_plain_node() {
    check(false);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn watchdog_cuts_the_power_of_a_systemd_node() {
    check(true);
}
