//! Checks that the real Corosync, if it is installed, accepts the files that we build and refuses those that we
//! refuse.

use rhapsody_conf::{Conf, Found, Node, Setup, SetupNode, Severity};
use std::process::Command;

/// Returns `None` if Corosync is not installed.
fn corosync_accepts(text: &str) -> Option<bool> {
    let dir = tempfile::tempdir().ok()?;
    let (file, key) = (dir.path().join("corosync.conf"), dir.path().join("authkey"));
    std::fs::write(&key, [7u8; 256]).ok()?;
    let text = text.replace("version: 2\n", &format!("version: 2\nkeyfile: {}\n", key.display()));
    std::fs::write(&file, text).ok()?;
    let output = Command::new("corosync").arg("-t").arg("-c").arg(&file).output();
    match output {
        Ok(output) => Some(output.status.success()),
        Err(_) => {
            rhapsody_test_support::missing("corosync is not installed");
            None
        }
    }
}

fn setup(nodes: usize) -> Setup {
    let node = |n: usize| SetupNode {
        name: format!("node{n}"),
        addresses: vec![format!("127.0.0.{n}"), format!("127.0.1.{n}")],
    };
    Setup {
        cluster_name: "linuxha".into(),
        nodes: (1..=nodes).map(node).collect(),
        short_token: true,
        ..Setup::default()
    }
}

#[test]
#[ignore = "needs Corosync: make test-system"]
fn corosync_accepts_what_setup_builds() {
    for nodes in [1, 2, 3] {
        let text = setup(nodes).build().to_text();
        if let Some(accepted) = corosync_accepts(&text) {
            assert!(accepted, "{text}");
        }
    }
}

#[test]
#[ignore = "needs Corosync: make test-system"]
fn corosync_accepts_a_discovered_nodelist() {
    let old = "totem {\n version: 2\n secauth: on\n rrp_mode: none\n interface {\n  ringnumber: 0\n  \
        bindnetaddr: 127.0.0.0\n  mcastaddr: 239.255.1.1\n  mcastport: 5407\n }\n}\namf {\n mode: disabled\n}\n";
    let mut found = Found::default();
    for id in [1, 2] {
        let addresses = vec![(0, format!("127.0.0.{id}"))];
        found.stand(Node { id, name: format!("node{id}"), addresses, votes: 1 });
    }
    let mut conf = Conf::parse(old).unwrap().with_found(&found);
    conf.succeed(conf.config_version());
    if let Some(accepted) = corosync_accepts(&conf.to_text()) {
        assert!(accepted, "{}", conf.to_text());
    }
}

#[test]
#[ignore = "needs Corosync: make test-system"]
fn corosync_refuses_what_check_refuses() {
    let good = setup(2).build().to_text();
    for (from, to) in [
        ("nodeid: 2", "nodeid: 1"),
        ("token: 2150", "token: abc"),
        ("token: 2150", "token: 5"),
        ("transport: knet", "transport: rdma"),
        ("crypto_hash: sha256", "crypto_hash: none"),
        ("version: 2", "version: 3"),
        ("}\n\nquorum", "\n\nquorum"),
        ("totem {", "totem { x"),
    ] {
        let bad = good.replace(from, to);
        let refused = match Conf::parse(&bad) {
            Err(_) => true,
            Ok(conf) => conf.check().iter().any(|p| p.severity == Severity::Error),
        };
        assert!(refused, "we accept {to:?}");
        if let Some(accepted) = corosync_accepts(&bad) {
            assert!(!accepted, "corosync accepts {to:?}");
        }
    }
}
