//! Tests that the commands which wait for a service end beside a crash loop and a slow start, on both engines.

use rhapsody_tests::{Cluster, NEIGHBOUR_AGENT, can_run_live};

/// Far below the slow start, and far above the time that any of these commands needs.
const LIMIT: &str = "timeout 120 rhapsody";

fn commands_end_beside(c: &Cluster, neighbours: &[&str]) {
    c.on_each(|node| c.install_agent(node, "test/neighbour", NEIGHBOUR_AGENT));
    for command in [
        "property set stonith-enabled=false",
        "resource defaults update resource-stickiness=100",
        "resource create shop ocf:test:neighbour --disabled",
        "resource create cache ocf:test:neighbour delay=2 --disabled",
        "constraint location shop prefers n1=50",
        "constraint colocation add cache with shop",
        "constraint order shop then cache",
        "resource create web ocf:test:neighbour clone",
        "resource create looping ocf:test:neighbour delay=1 crashes=yes --disabled",
        "resource create slow ocf:test:neighbour delay=500 --disabled",
        "constraint location looping avoids n2",
        "constraint location slow avoids n2",
        "resource enable shop cache --wait=120",
        &format!("resource enable {}", neighbours.join(" ")),
    ] {
        c.ok("n1", &format!("rhapsody {command}"));
    }
    c.see("n1", "the neighbour has failed", 60, |view| view.failed_actions > 0);
    let constraints = c.ok("n1", "rhapsody constraint --full");

    for command in ["resource restart web-clone n1", "resource restart shop"] {
        c.ok("n1", &format!("{LIMIT} {command}"));
        c.ok(
            "n1",
            "test -e /run/neighbour.shop && test -e /run/neighbour.cache && test -e /run/neighbour.web",
        );
    }
    c.ok("n1", &format!("{LIMIT} resource move shop"));
    c.ok("n2", "test -e /run/neighbour.shop && test -e /run/neighbour.cache");
    assert_eq!(c.ok("n1", "rhapsody constraint --full"), constraints);

    c.ok("n1", &format!("{LIMIT} node drain n2 --watch 2s"));
    c.ok("n1", "test -e /run/neighbour.shop && test -e /run/neighbour.cache");
    c.ok("n1", &format!("{LIMIT} node return n2"));
    c.refused("n1", "rhapsody status wait 2", &["did not settle"]);
}

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn commands_wait_only_for_their_own_services() {
    if can_run_live() {
        commands_end_beside(&Cluster::start("neighbours", 2, &[]), &["looping", "slow"]);
    }
}

mod long {
    use super::*;

    /// Pacemaker itself starts no transition beside a slow start.
    #[test]
    #[ignore = "takes long: make test-long"]
    fn commands_end_beside_a_crash_loop_on_pacemaker() {
        if can_run_live() && rhapsody_tests::has("pacemakerd") {
            let c = Cluster::boot_with("neighbours-pacemaker", 2, &["--systemd"]);
            c.authenticate();
            c.ok("n1", "rhapsody cluster setup busy n1 n2 --engine pacemaker --start --wait=180");
            commands_end_beside(&c, &["looping"]);
        }
    }
}
