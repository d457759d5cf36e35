//! The choice between namespaces and plain processes.

use std::process::{Command, Output};

use rhapsody_lab::Lab;

use crate::common::{new_name, program};

/// Runs `lab up` for one node after `prefix`, and removes the lab. Returns the output, and the node's address.
fn up(prefix: &[&str], kind: &str) -> (String, Option<String>) {
    let name = new_name();
    let mut command = Command::new("env");
    command.arg(format!("RHAPSODY_LAB_KIND={kind}")).args(prefix).arg(program());
    let Output { stderr, .. } = command.args(["up", "--nodes", "1", "--name", &name]).output().unwrap();
    let address = Lab::open(&name).and_then(|lab| lab.address("n1")).ok();
    let _ = Lab::down(&name);
    (String::from_utf8_lossy(&stderr).into_owned(), address)
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn root_gets_namespaces_unless_it_lacks_a_capability() {
    if !rhapsody_test_support::has_namespaces() {
        return;
    }
    assert_eq!(up(&[], "").1.as_deref(), Some("10.77.0.11"));
    for (bounding_set, cause) in [
        ("--bounding-set=-sys_admin", "cannot make namespaces"),
        ("--bounding-set=-net_admin", "cannot make network interfaces"),
    ] {
        let container = ["setpriv", bounding_set, "--inh-caps=-all"];
        let (stderr, address) = up(&container, "");
        assert!(address.is_some_and(|address| address.starts_with("127.77.")), "{stderr}");
        assert!(stderr.contains(cause) && stderr.contains("cannot show partitions"), "{stderr}");

        let (stderr, address) = up(&container, "namespaces");
        assert_eq!(address, None);
        assert!(stderr.contains(cause) && stderr.contains("privileged"), "{stderr}");
    }
}

#[test]
fn an_unknown_kind_is_refused() {
    let (stderr, address) = up(&[], "process");
    assert_eq!(address, None);
    assert!(stderr.contains("it can be namespaces or processes"), "{stderr}");
}
