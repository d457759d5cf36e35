//! An older copy of the configuration replaces neither DRBD's bars, nor the agents' records, nor later changes.

use rhapsody_tests::{Cluster, can_run_live, until};
use std::time::Duration;

const BAR: &str = "drbd-fence-by-handler-r0-db-clone";
const RECORD: &str = "crm_attribute --type crm_config --set-name redis_replication --name db_REPL_INFO";
const LAST_CHECKPOINT: &str =
    "rhapsody config checkpoint list | sed -n 's/^checkpoint \\([0-9]*\\):.*/\\1/p' | tail -1";

/// The cluster is in maintenance, so its resources need no agents.
fn cluster(name: &str, count: usize) -> Cluster {
    let c = Cluster::start(name, count, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false maintenance-mode=true");
    c.ok("n1", "rhapsody resource create db ocf:rhapsody:Dummy promotable --force");
    c.ok("n1", &format!("{RECORD} --update n1"));
    c
}

/// What DRBD's handler and Redis's agent write on `node` when it goes on alone.
fn go_on_alone(c: &Cluster, node: &str) {
    let bar = format!(
        "<rsc_location id='{BAR}' rsc='db-clone'><rule id='{BAR}-rule' role='Master' score='-INFINITY'>\
         <expression id='{BAR}-expr' attribute='#uname' operation='ne' value='n2'/></rule></rsc_location>"
    );
    c.ok(node, &format!("cibadmin -C -o constraints -X \"{bar}\" && {RECORD} --update n2"));
}

/// Whether the bar exists, and the record's value.
fn state(c: &Cluster) -> (bool, String) {
    let record = c.ok("n1", &format!("{RECORD} --query --quiet"));
    (c.ok("n1", "cibadmin -Q -o constraints").contains(BAR), record.trim().to_owned())
}

#[test]
#[ignore = "needs namespaces: make test-long"]
fn every_replacement_keeps_the_bar_and_the_record() {
    if !can_run_live() {
        return;
    }
    let c = cluster("replaced", 2);
    let number = c.ok("n1", LAST_CHECKPOINT).trim().to_owned();
    c.ok(
        "n1",
        "cd /run && rhapsody cluster cib old.xml && crm configure show > old.crm && crm_shadow -b -c old",
    );
    go_on_alone(&c, "n1");
    for command in [
        &format!("rhapsody config checkpoint restore {number}"),
        "rhapsody cluster cib-push old.xml --force",
        "rhapsody cluster cib-push old.xml --config",
        "rhapsody cluster cib now.xml && rhapsody cluster cib-push old.xml diff-against=now.xml",
        "EDITOR='cp old.xml' rhapsody cluster edit",
        "EDITOR='sed -i /REPL_INFO/d' rhapsody cluster edit scope=crm_config",
        "cibadmin --replace --scope configuration --xml-file old.xml",
        "cibadmin --replace --xml-text '<constraints/>'",
        "cibadmin -Q > now.xml; crm_diff --no-version -o now.xml -n old.xml | cibadmin --patch --xml-pipe",
        "crm_shadow --commit old --force",
        "crm --force configure load replace old.crm",
        "crm --force configure load push old.crm",
        "crm --force configure load update old.crm",
        "crm --force configure filter 'sed s/REPL_INFO=n2/REPL_INFO=n1/'",
    ] {
        let said = c.ok("n1", &format!("cd /run && {{ {command}; }} 2>&1"));
        assert!(said.contains("Kept as the cluster has it"), "{command}: {said}");
        assert_eq!(state(&c), (true, "n2".to_owned()), "{command}");
    }
    let only_the_bar = format!(
        "cd /run && cibadmin -Q > now.xml && cp now.xml new.xml && rhapsody -f new.xml constraint delete {BAR}; \
         crm_diff --no-version -o now.xml -n new.xml | cibadmin --patch --xml-pipe && \
         rhapsody cluster cib-push new.xml diff-against=now.xml"
    );
    c.ok("n1", &only_the_bar);
    assert_eq!(state(&c), (true, "n2".to_owned()));
    c.ok("n1", &format!("cibadmin -D -X \"<rsc_location id='{BAR}'/>\""));
    assert_eq!(state(&c), (false, "n2".to_owned()));
    c.ok("n1", &format!("rhapsody config checkpoint restore {number} --data-restored"));
    assert_eq!(state(&c), (false, "n1".to_owned()));
}

#[test]
#[ignore = "needs namespaces: make test-long"]
fn only_a_push_that_is_a_restore_ends_the_memory_of_the_last_primary() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("forgotten", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    c.ok("n1", "rhapsody resource create db ocf:heartbeat:Stateful promotable --disabled");
    let is_remembered = || c.ok("n1", "rhapsody status wait && cibadmin -Q").contains("#last-promoted-db");
    for restore in [
        &format!("rhapsody config checkpoint restore $({LAST_CHECKPOINT})"),
        "rhapsody cluster cib-push /run/now.xml --config --data-restored",
    ] {
        c.ok("n1", "rhapsody resource enable db-clone --wait && rhapsody status wait");
        c.ok("n1", "rhapsody resource disable db-clone --wait && rhapsody property set cluster-delay=$$s");
        c.ok("n1", "rhapsody cluster cib /run/now.xml && rhapsody cluster cib-push /run/now.xml --config");
        assert!(is_remembered(), "before {restore}");
        c.ok("n1", restore);
        until(restore, Duration::from_secs(30), || {
            if is_remembered() { Err("it stays".to_owned()) } else { Ok(()) }
        });
    }
}

#[test]
#[ignore = "needs namespaces: make test-long"]
fn a_restore_on_a_stale_node_keeps_the_newest_bar_and_record() {
    if !can_run_live() {
        return;
    }
    let c = cluster("restored", 2);
    c.ok("n1", "rhapsody config backup /run/old && rhapsody cluster stop n1 --force");
    go_on_alone(&c, "n2");
    let restore = |option: &str| {
        c.ok("n1", "rhapsody cluster stop --all");
        let said = c.ok("n1", &format!("rhapsody config restore /run/old.tar.bz2 {option} 2>&1"));
        c.ok("n1", "rhapsody cluster start --all --wait");
        said
    };
    assert!(restore("--force").contains(BAR));
    assert_eq!(state(&c), (true, "n2".to_owned()));
    restore("--data-restored");
    assert_eq!(state(&c), (false, "n1".to_owned()));
}

#[test]
#[ignore = "needs namespaces: make test-long"]
fn an_empty_cluster_takes_the_bar_of_a_backup_but_no_record() {
    if !can_run_live() {
        return;
    }
    let c = cluster("emptied", 2);
    go_on_alone(&c, "n2");
    c.ok("n2", "rhapsody config backup /run/old && rhapsody cluster destroy --all --yes");
    c.refused("n2", "rhapsody config restore /run/old.tar.bz2", &["--data-restored", "db_REPL_INFO"]);
    c.ok("n2", "rhapsody config restore /run/old.tar.bz2 --force && rhapsody cluster start --all --wait");
    let restored = c.ok("n1", "cibadmin -Q");
    assert!(restored.contains(BAR) && !restored.contains("db_REPL_INFO"), "{restored}");
}

#[test]
#[ignore = "needs namespaces: make test-long"]
fn a_push_is_refused_only_if_it_undoes_the_change_of_another() {
    if !can_run_live() {
        return;
    }
    let c = cluster("pushed", 2);
    let run = |command: &str| c.ok("n1", &format!("cd /run && {command}"));
    let create =
        |file: &str, id: &str| run(&format!("rhapsody -f {file} resource create {id} ocf:rhapsody:Dummy"));
    run("rhapsody cluster cib saved.xml && cp saved.xml mine.xml && cp saved.xml theirs.xml");
    create("mine.xml", "first");
    create("theirs.xml", "other");
    go_on_alone(&c, "n1");
    run("rhapsody cluster cib-push mine.xml");
    create("mine.xml", "second");
    run("rhapsody -f mine.xml resource delete first && rhapsody cluster cib-push mine.xml --config");

    for push in [
        "rhapsody cluster cib-push theirs.xml",
        "rhapsody cluster cib-push theirs.xml --config",
        "rhapsody cluster cib-push theirs.xml --config --dry-run",
        "rhapsody cluster cib-push theirs.xml scope=resources",
        "cibadmin --replace --scope resources --xml-file theirs.xml",
    ] {
        let output = c.on("n1", &format!("cd /run && {push}"));
        let said = output.all();
        assert!(
            output.code != 0 && said.contains("resource second") && said.contains("--force"),
            "{push}: {said}"
        );
    }
    run("rhapsody cluster cib-push theirs.xml scope=constraints");
    run("rhapsody cluster cib-push saved.xml --config && ! rhapsody resource config second");
    run("rhapsody cluster cib-push mine.xml --config && rhapsody resource config second");
    run("rhapsody cluster cib-push theirs.xml --config --force && ! rhapsody resource config second");
}
