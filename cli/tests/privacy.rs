//! What other users of the machine can see of a command.

use crate::json::Site;
use rhapsody_test_support::Wait;
use std::os::unix::fs::PermissionsExt;
use std::process::Stdio;
use std::time::Duration;

#[test]
fn a_new_copy_of_the_configuration_is_private_and_an_existing_file_keeps_its_mode() {
    let site = Site::new();
    let output = site.run(
        "set -e; umask 022; ln -s rhapsody cibadmin; echo old > old; echo old > redirected-old
         rhapsody -f built resource create a ocf:test:Service --force
         for file in saved old; do rhapsody -f cib.xml cluster cib $file; done
         for file in redirected redirected-old; do rhapsody -f built config export > $file; done
         rhapsody -f built config --output-format json > snapshot
         rhapsody -f built resource config --output-format cmd > commands
         CIB_file=built rhapsody crm configure show xml > shown
         CIB_file=cib.xml cibadmin --query > queried",
    );
    assert!(output.status.success(), "{output:?}");
    let file = |name: &str| site.0.path().join(name).metadata().unwrap();
    let mode = |name: &str| file(name).permissions().mode() & 0o777;
    assert_eq!(["built", "saved", "old", "redirected-old"].map(mode), [0o600, 0o600, 0o644, 0o644]);
    if file("queried").created().is_ok() {
        assert_eq!(["redirected", "queried", "snapshot", "commands", "shown"].map(mode), [0o600; 5]);
    }
}

#[test]
fn the_process_list_has_no_password() {
    let site = Site::new();
    // The command waits for the user's name.
    let mut child = site.shell("exec rhapsody host auth n1 -p Sesame").stdin(Stdio::piped()).spawn().unwrap();
    Wait::new(Duration::from_secs(60), 10).until_true("hidden arguments", || {
        let listed = std::fs::read_to_string(format!("/proc/{}/cmdline", child.id())).unwrap();
        listed.trim_end_matches('\0') == "rhapsody\0host\0auth"
    });
    assert!(!child.wait().unwrap().success());
}
