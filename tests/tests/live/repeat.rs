//! The repeated requests of `/v1` that need a real cluster. `pcsd/tests/v1/repeat.rs` has the others.

use rhapsody_tests::{Cluster, can_run_live, has};
use serde_json::Value;

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_repeated_request_changes_nothing() {
    if !can_run_live() || !has("curl") {
        return;
    }
    let c = Cluster::boot_with("repeat", 3, &["--cluster", "--token", "3000"]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    let token = c.ok("n1", "rhapsody token create test scope=full");
    let send = |node: &str, line: &str, options: &str| -> Value {
        let mut words = line.splitn(3, ' ');
        let (method, path, body) =
            (words.next().unwrap(), words.next().unwrap(), words.next().unwrap_or("{}"));
        let path = if path.starts_with('/') { path.to_owned() } else { format!("/v1/commands/{path}") };
        let curl = format!(
            "curl -sSk -m 120 --oauth2-bearer {} {options} -X {method} --json '{body}'",
            token.trim()
        );
        serde_json::from_str(&c.ok(node, &format!("{curl} 'https://{node}:2224{path}'"))).unwrap()
    };
    let configuration = || c.ok("n1", "rhapsody cluster cib scope=configuration");

    for line in include_str!("repeat.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(command) = line.strip_prefix("$ ") {
            c.ok("n1", command);
            continue;
        }
        let first = send("n1", line, "");
        assert!(first["status"].is_null() && first["changed"] == true, "{line}: {first}");
        let before = configuration();
        let second = send("n1", line, "");
        let problem = if line.starts_with("DELETE") { Value::from(404) } else { Value::Null };
        assert!(second["status"] == problem && second["changed"] == false, "{line}: {second}");
        assert_eq!(configuration(), before, "{line}");
    }

    let restart = |node| send(node, "POST /v1/resources/app/restart", "-H 'Idempotency-Key: deploy-7'");
    let starts = || c.ok("n1", "rhapsody cluster cib | grep -o 'id=\"app_last_0\"[^>]*' | sort");
    let (before, first) = (starts(), restart("n1"));
    let after = starts();
    assert!(first["changed"] == true && after != before, "{first}");
    assert_eq!((restart("n2"), starts()), (first, after));
}
