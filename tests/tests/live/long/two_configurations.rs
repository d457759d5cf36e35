//! Follows the advice that a node gives when `cib.xml` and its store disagree.

use rhapsody_tests::{Cluster, can_run_live, has};

const COPY: &str = "/var/lib/pacemaker/cib/cib.xml";
const STOP: &str = "rhapsody cluster stop --all";
const START: &str = "rhapsody cluster start --all --wait=120";

/// The quoted command of `text` that has this beginning.
fn advice<'a>(text: &'a str, beginning: &str) -> &'a str {
    text.split('\'')
        .find(|part| part.starts_with(beginning))
        .unwrap_or_else(|| panic!("no '{beginning}' in {text}"))
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_stopped_cluster_is_changed_and_a_lost_store_is_restored() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("unused", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false && rhapsody cluster stop n2");
    c.ok("n1", &format!("rhapsody resource create app ocf:rhapsody:Dummy && {STOP}"));
    let edit = "property set maintenance-mode=true";
    let refusal = c.refused("n1", &format!("rhapsody -f {COPY} {edit}"), &["--force"]).all();
    let change = format!(
        "cd /run && cp {COPY} FILE && rhapsody -f FILE {edit} && {}",
        advice(&refusal, "rhapsody config")
    );
    c.refused("n2", &change, &["n1 has a newer configuration"]);
    c.ok("n1", &format!("{change} && {START}"));
    c.shows("n2", "rhapsody config", &["app", "maintenance-mode=true"]);
    assert!(!c.ok("n1", "rhapsody status").contains("cib.xml"));

    c.ok("n1", STOP);
    c.on_each(|node| drop(c.ok(node, "rm -r /var/lib/rhapsody/cib")));
    c.ok("n1", START);
    c.shows("n1", "rhapsody status", &["n1 has not used", "cib-push"]);
    c.shows("n1", "rhapsody log", &["ago", "cib.xml.ignored"]);
    let status = c.ok("n1", "rhapsody status");
    c.shows("n1", advice(&status, "rhapsody config"), &["+ Resource: app"]);
    c.ok("n1", advice(&status, "rhapsody cluster cib-push"));
    c.shows("n1", "rhapsody status | grep cib.xml || rhapsody resource config", &["Resource: app"]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn the_node_that_stopped_first_replaces_nothing_newer() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("outdated", 2, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false && rhapsody cluster stop n1");
    c.ok("n2", "rhapsody resource create invoices ocf:rhapsody:Dummy");
    let backup = "rhapsody config backup | tar xjO cib.xml | grep invoices";
    c.ok("n1", backup);
    c.ok("n2", STOP);
    c.ok("n1", backup);
    let removal = "rhapsody cluster node remove n2";
    c.refused("n1", removal, &["only on 'n2'", "--force"]);
    // n1 now runs without quorum, and waits for n2.
    c.ok("n1", "rhapsody cluster start");
    c.refused("n1", removal, &["only on 'n2'"]);
    c.ok("n1", backup);

    c.must(&["crash", "n2"]);
    let nightly = "rhapsody config backup /run/nightly --request-timeout=2";
    c.refused("n1", nightly, &["n2 does not answer", "--skip-offline"]);
    c.ok("n1", &format!("{nightly} --skip-offline"));
    c.refused("n1", &format!("{nightly} --force"), &["n2 does not answer"]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn an_edited_file_is_applied_or_discarded_before_a_typed_start() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("edited", 2, &[]);
    c.ok("n1", &format!("rhapsody property set stonith-enabled=false batch-limit=11 && {STOP}"));
    let edit = |old: u32, new: u32| format!("sed -i '/batch-limit/s/\"{old}\"/\"{new}\"/' {COPY}");
    c.ok("n2", &edit(11, 22));
    c.refused("n2", "rhapsody cluster start", &["was changed", "--force"]);
    let refusal = c.refused("n1", START, &["n2", "was changed", "--force"]).all();
    // The restore needs all nodes stopped, so it also shows that n1 was not started.
    c.ok("n2", advice(&refusal, "rhapsody config"));
    c.ok("n1", START);
    c.shows("n1", "rhapsody property config", &["batch-limit=22"]);

    c.ok("n1", STOP);
    c.ok("n2", &edit(22, 33));
    c.ok("n1", &format!("{START} --force"));
    c.shows("n2", "rhapsody property config", &["batch-limit=22"]);

    // The Ansible role ha_cluster does this to a stopped cluster.
    c.ok("n1", STOP);
    let timeouts = "fencing-watchdog-timeout=0 stonith-watchdog-timeout=0";
    c.ok("n1", &format!("pcs --force -f {COPY} -- property set {timeouts} && rm {COPY}.sig && {START}"));
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_takeover_after_a_trial_keeps_the_chosen_configuration() {
    if !(can_run_live() && has("pacemakerd")) {
        return;
    }
    let c = Cluster::boot_with("trial", 2, &["--systemd"]);
    c.authenticate();
    c.set_up("site", &["totem token=5000 --start --wait=120"]);
    c.ok("n1", "rhapsody property set stonith-enabled=false dc-deadtime=5s");
    c.ok("n1", "rhapsody resource create retired ocf:heartbeat:Dummy --wait=60 && rhapsody cluster engine switch pacemaker");
    c.ok("n1", &format!("rhapsody resource delete retired && rhapsody resource create current ocf:heartbeat:Dummy --wait=60 && {STOP}"));
    let files =
        "var/lib/rhapsody/cib var/lib/rhapsody/engine var/lib/rhapsody/incarnation var/lib/pacemaker/cib";
    // The package rhapsody-pacemaker brings this link.
    let take_over =
        format!("ln -sf ../bin/rhapsody /usr/sbin/pacemakerd && tar -C / --posix -cf /run/files {files}");
    c.on_each(|node| drop(c.ok(node, &format!("{take_over} && systemctl restart rhapsody-pcsd"))));
    c.shows("n1", "rhapsody pcsd status", &["n1: Online", "n2: Online"]);
    for (choice, kept, dropped) in [("mv ", "current", "retired"), ("rm ", "retired", "current")] {
        c.on_each(|node| {
            let refusal = c.refused(node, "rhapsody cluster start", &["Pacemaker has run"]).all();
            c.ok(node, advice(&refusal, choice));
        });
        c.ok("n1", START);
        let resources = c.ok("n2", "rhapsody resource config");
        assert!(resources.contains(kept) && !resources.contains(dropped), "{resources}");
        c.ok("n1", STOP);
        c.on_each(|node| drop(c.ok(node, &format!("cd / && rm -rf {files} && tar -xf /run/files"))));
    }
}
