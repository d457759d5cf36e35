//! A cluster that is configured on its first node, and secrets that reach the other one later.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
#[ignore = "needs root with namespaces: make test-system"]
fn a_node_that_was_off_gets_the_first_configuration_and_its_secrets() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::boot("secrets", 2);
    c.authenticate();
    c.set_up("site", &[]);
    c.ok("n1", "rhapsody cluster start --wait=60");
    c.shows("n1", "rhapsody status", &["Online: [ n1 ]"]);
    let warning = c.ok("n1", "rhapsody property set stonith-enabled=false 2>&1");
    assert!(warning.contains("no quorum yet"), "{warning}");
    c.ok("n1", "rhapsody node attribute n2 rack=2 && rhapsody resource create app ocf:heartbeat:Dummy clone");

    c.must(&["crash", "n2"]);
    c.ok("n1", "echo /run/tiger | rhapsody tools cibsecret set app state");
    c.refused("n1", "rhapsody tools cibsecret set nosuch state x", &["nosuch"]);
    c.must(&["boot", "n2"]);
    c.shows("n2", "rhapsody tools crm resource secret app show state", &["/run/tiger"]);
    c.ok("n2", "rhapsody cluster start --wait=60");
    c.see("n2", "the clone runs", 60, |v| v.running("app").len() == 2);
    c.ok("n2", "test -e /run/tiger && rhapsody tools cibsecret check app state");
    assert!(!c.ok("n2", "rhapsody cluster cib").contains("tiger"));
    c.shows("n2", "rhapsody resource config app --show-secrets", &["state=/run/tiger"]);
    c.shows("n1", "rhapsody config backup | tar -tj", &["secrets/app/state"]);

    c.ok("n2", "rhapsody tools cibsecret delete app state");
    c.ok("n1", "! test -e /run/tiger && ! test -e /var/lib/pacemaker/lrm/secrets/app/state");
    c.ok("n1", "rhapsody resource update app state=lrm://");
    c.shows("n1", "rhapsody status", &["The secret 'state' of 'app' is missing on n1"]);
}

mod long {
    use super::*;

    #[test]
    #[ignore = "takes long: make test-long"]
    fn a_secret_follows_a_renamed_resource_and_leaves_removed_nodes() {
        if !can_run_live() {
            return;
        }
        let c = Cluster::start("secret-moves", 4, &[]);
        let expect = |node: &str, files: &str| {
            let list = "echo [$(cd /var/lib/pacemaker/lrm/secrets && find . -name state)]";
            c.shows(node, list, &[&format!("[{files}]")]);
        };
        c.ok("n1", "rhapsody property set stonith-enabled=false");
        c.ok("n1", "rhapsody resource create db ocf:heartbeat:Dummy --disabled");
        c.ok(
        "n1",
        "rhapsody tools cibsecret set db state /run/tiger && rhapsody tools crm configure rename db store",
    );
        expect("n2", "./store/state");
        c.ok(
            "n1",
            "rhapsody constraint location store prefers n2 && rhapsody resource enable store --wait=60",
        );
        c.ok("n2", "test -e /run/tiger");

        c.ok("n1", "rhapsody cluster node remove n4");
        expect("n4", "");
        c.ok("n1", "rhapsody cluster stop n3");
        c.must(&["crash", "n3"]);
        c.ok("n1", "rhapsody cluster node remove n3 --skip-offline --force");
        c.must(&["boot", "n3"]);
        expect("n3", "");
        expect("n1", "./store/state");
    }

    #[test]
    #[ignore = "takes long: make test-long"]
    fn a_refresh_in_maintenance_names_the_parameters_that_it_adopts() {
        if !can_run_live() {
            return;
        }
        let c = Cluster::start("adoption", 1, &[]);
        c.ok("n1", "rhapsody property set stonith-enabled=false");
        c.ok("n1", "rhapsody resource create db ocf:rhapsody:Dummy state=/run/db fake=tiger --wait=60");
        c.ok("n1", "rhapsody property set maintenance-mode=true");
        assert!(!c.ok("n1", "rhapsody resource refresh db 2>&1").contains("Warning"));
        c.ok("n1", "rhapsody status wait && rhapsody resource update db fake=lion");
        let said = c.ok("n1", "rhapsody resource refresh db 2>&1");
        assert!(said.contains("other values for fake.") && !said.contains("lion"), "{said}");
        c.shows("n1", "rhapsody log", &["probe of db on n1 adopts its changed parameters: fake"]);
    }
}
