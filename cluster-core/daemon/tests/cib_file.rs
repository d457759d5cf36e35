//! Tests `/var/lib/pacemaker/cib/cib.xml` on real cores: the copy, a prepared file, and the reset of a wiped node.

use crate::support::{Cluster, TOKEN_MS, until};
use rhapsody_host::{Paths, cib_copy, files, reset};
use rhapsody_protocol::{Request, Response};
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::process::{Command, Output};

/// The property by which the tests tell configurations apart.
const MARK: &str = "cluster-delay";
const RESOURCE: &str = r#"<primitive id="r" class="ocf" provider="test" type="absent"/>"#;

fn paths(cluster: &Cluster, node: usize) -> Paths {
    Paths::below(cluster.root(node))
}

fn core(cluster: &Cluster, node: usize, words: &[&str]) -> Output {
    let mut command = Command::new("timeout");
    command.args(["30", env!("CARGO_BIN_EXE_rhapsody-core")]).args(words);
    command.env("RHAPSODY_ROOT", cluster.root(node)).output().unwrap()
}

fn stop(cluster: &Cluster, node: usize) {
    assert!(core(cluster, node, &["stop"]).status.success());
}

fn prepare(cluster: &Cluster, node: usize, epoch: u64, resources: &str) {
    let xml = format!(
        r#"<cib admin_epoch="9" epoch="{epoch}" num_updates="0" validate-with="pacemaker-3.1"><configuration><crm_config>
        <cluster_property_set id="cib-bootstrap-options"><nvpair id="m" name="{MARK}" value="{epoch}"/>
        </cluster_property_set></crm_config><nodes/><resources>{resources}</resources><constraints/></configuration></cib>"#
    );
    files::write_volatile(&cib_copy::path(&paths(cluster, node)), xml.as_bytes(), 0o644).unwrap();
}

fn delete_copy(cluster: &Cluster, node: usize) {
    fs::remove_file(cib_copy::path(&paths(cluster, node))).unwrap();
}

fn await_members(cluster: &Cluster, node: usize, count: usize) {
    until(|| match cluster.try_request(node, Request::Members) {
        Ok(Response::Members { members, .. }) if members.iter().filter(|m| m.online).count() == count => {
            Some(())
        }
        _ => None,
    });
}

/// The mark, once a quorum has used the configuration and the node has copied it.
fn mark(cluster: &Cluster, node: usize) -> String {
    until(|| cluster.try_request(node, Request::Members).ok());
    until(|| cib_copy::read(&paths(cluster, node)).unwrap().filter(|text| text.contains("cluster-name")));
    let cib = until(|| Some(cluster.cib(node)).filter(|cib| cib.property("cluster-name").is_some()));
    cib.property(MARK).unwrap_or_default().to_owned()
}

/// A cluster that has the mark 61 in all copies.
fn running(number: u8, nodes: usize) -> Cluster {
    let mut cluster = Cluster::new(number, nodes, TOKEN_MS);
    (1..=nodes).for_each(|node| cluster.start(node));
    await_members(&cluster, 1, nodes);
    until(|| cluster.set_property(1, MARK, "61").ok());
    for node in 1..=nodes {
        until(|| cib_copy::read(&paths(&cluster, node)).unwrap().filter(|text| text.contains(MARK)));
    }
    cluster
}

fn await_warning(cluster: &Cluster, is_expected: bool) {
    await_members(cluster, 1, 1);
    until(|| (cluster.cib(1).to_xml().contains("cib.xml.ignored") == is_expected).then_some(()));
}

fn rename(paths: &Paths) {
    let conf = fs::read_to_string(paths.corosync_conf()).unwrap();
    fs::write(paths.corosync_conf(), conf.replace("cluster_name: ", "cluster_name: new")).unwrap();
    fs::File::open(paths.corosync_conf()).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
}

#[test]
fn a_wiped_node_starts_empty_and_names_what_it_has_set_aside() {
    let mut cluster = running(41, 1);
    let paths = paths(&cluster, 1);
    assert_eq!(cib_copy::path(&paths).metadata().unwrap().mode() & 0o777, 0o600);
    stop(&cluster, 1);
    rename(&paths);
    prepare(&cluster, 1, 70, "");
    let refusal = core(&cluster, 1, &["--node-name", "n1"]);
    assert!(String::from_utf8_lossy(&refusal.stderr).contains("were both replaced"), "{refusal:?}");

    delete_copy(&cluster, 1);
    cluster.start(1);
    assert_eq!(mark(&cluster, 1), "");
    let saved = reset::saved_configuration(&paths).unwrap().display().to_string();
    assert!(fs::read_to_string(&saved).unwrap().contains(MARK));
    until(|| {
        fs::read_to_string(paths.journal()).ok().filter(|log| log.contains(&format!("cib-push {saved}")))
    });
    until(|| cluster.cib(1).to_xml().contains(&saved).then_some(()));
    fs::remove_dir_all(paths.before_reset()).unwrap();
    until(|| (!cluster.cib(1).to_xml().contains(&saved)).then_some(()));
}

#[test]
fn nothing_but_a_wipe_resets_a_node() {
    let mut cluster = running(42, 1);
    let paths = paths(&cluster, 1);
    let mut survives = |what: &str, event: &dyn Fn(&mut Cluster)| {
        event(&mut cluster);
        cluster.start(1);
        assert_eq!(mark(&cluster, 1), "61", "after {what}");
        assert!(!paths.before_reset().exists(), "after {what}");
    };
    survives("a new key and a rename", &|cluster| {
        stop(cluster, 1);
        fs::write(paths.corosync_authkey(), [7; 128]).unwrap();
        rename(&paths);
    });
    survives("a damaged copy", &|cluster| {
        stop(cluster, 1);
        fs::write(cib_copy::path(&paths), "<cib").unwrap();
    });
    survives("another file", &|cluster| {
        stop(cluster, 1);
        prepare(cluster, 1, 70, RESOURCE);
    });
    survives("a deletion before the stop", &|cluster| {
        // The status names the other file, which the last start has not used.
        until(|| cluster.cib(1).to_xml().contains("cib.xml.ignored.2").then_some(()));
        delete_copy(cluster, 1);
        stop(cluster, 1);
    });
    survives("an upgrade from a release without copies", &|cluster| {
        stop(cluster, 1);
        fs::remove_file(paths.stop_record()).unwrap();
        delete_copy(cluster, 1);
    });
    survives("a detach", &|cluster| {
        assert!(core(cluster, 1, &["detach"]).status.success());
        delete_copy(cluster, 1);
    });
    survives("a power cut", &|cluster| {
        cluster.crash(1);
        delete_copy(cluster, 1);
    });
}

#[test]
fn the_old_configuration_starts_neither_after_pacemaker_nor_after_a_wipe_of_a_running_node() {
    let mut cluster = running(49, 1);
    let paths = paths(&cluster, 1);
    let refusal =
        |cluster: &Cluster| String::from_utf8(core(cluster, 1, &["--node-name", "n1"]).stderr).unwrap();
    stop(&cluster, 1);
    prepare(&cluster, 1, 70, RESOURCE);
    fs::write(paths.pacemaker_cib().join("cib.xml.sig"), "a digest").unwrap();
    assert!(refusal(&cluster).contains("Pacemaker has run"));
    fs::remove_file(paths.stop_record()).unwrap();
    assert!(refusal(&cluster).contains("Pacemaker has run"));
    fs::remove_file(paths.pacemaker_cib().join("cib.xml.sig")).unwrap();
    cluster.start(1);
    assert_eq!(mark(&cluster, 1), "61");
    await_warning(&cluster, true);

    let wiped =
        [paths.corosync_conf(), paths.corosync_authkey()].map(|path| (fs::read(&path).unwrap(), path));
    wiped.iter().for_each(|(_, path)| fs::remove_file(path).unwrap());
    stop(&cluster, 1);
    wiped.iter().for_each(|(bytes, path)| files::write_volatile(path, bytes, 0o600).unwrap());
    assert!(refusal(&cluster).contains("deleted before the last stop"));
    delete_copy(&cluster, 1);
    cluster.start(1);
    assert_eq!(mark(&cluster, 1), "");
}

#[test]
fn a_wiped_node_takes_the_configuration_of_its_peers() {
    let mut cluster = running(43, 3);
    stop(&cluster, 1);
    delete_copy(&cluster, 1);
    cluster.start(1);
    assert_eq!(mark(&cluster, 1), "61");
    assert!(paths(&cluster, 1).before_reset().exists());
}

#[test]
fn a_first_start_takes_a_valid_prepared_file_but_not_our_copy() {
    let mut cluster = Cluster::new(44, 1, TOKEN_MS);
    for (resources, expected) in
        [(Some(""), "70"), (Some(RESOURCE), "70"), (None, ""), (Some("<primitive/>"), "")]
    {
        cluster.crash(1);
        let _ = fs::remove_dir_all(paths(&cluster, 1).state());
        if let Some(resources) = resources {
            prepare(&cluster, 1, 70, resources);
        }
        cluster.start(1);
        assert_eq!(mark(&cluster, 1), expected, "{resources:?}");
    }
    until(|| cluster.cib(1).to_xml().contains("#unusable-cib-file").then_some(()));
}

#[test]
fn the_newest_prepared_file_wins() {
    let mut cluster = Cluster::new(45, 3, TOKEN_MS);
    prepare(&cluster, 2, 70, RESOURCE);
    prepare(&cluster, 3, 80, RESOURCE);
    (1..=2).for_each(|node| cluster.start(node));
    await_members(&cluster, 1, 2);
    cluster.start(3);
    (1..=3).for_each(|node| assert_eq!(mark(&cluster, node), "80"));
}

#[test]
fn prepared_files_on_most_nodes_lose_to_a_cluster_that_has_run() {
    let mut cluster = running(46, 3);
    (1..=3).for_each(|node| cluster.crash(node));
    for node in 1..=2 {
        fs::remove_dir_all(paths(&cluster, node).state()).unwrap();
        prepare(&cluster, node, 70, RESOURCE);
        cluster.start(node);
    }
    await_members(&cluster, 1, 2);
    cluster.start(3);
    (1..=3).for_each(|node| assert_eq!(mark(&cluster, node), "61"));
    until(|| (cluster.cib(3).to_xml().matches("cib.xml.ignored").count() == 2).then_some(()));
}

#[test]
fn an_unused_file_is_reported_until_it_is_applied_or_deleted_but_a_lagging_copy_is_not() {
    let mut cluster = running(83, 1);
    let paths = paths(&cluster, 1);
    let (copy, kept) = (cib_copy::path(&paths), paths.pacemaker_cib().join("cib.xml.ignored"));
    let old = fs::read_to_string(&copy).unwrap();
    until(|| cluster.set_property(1, MARK, "62").ok());
    cluster.crash(1);
    fs::write(&copy, &old).unwrap();
    cluster.start(1);
    assert_eq!(mark(&cluster, 1), "62");
    assert!(!kept.exists());

    // After a clean stop, someone has put that file back. The warning outlasts a restart.
    stop(&cluster, 1);
    fs::write(&copy, &old).unwrap();
    cluster.start(1);
    until(|| fs::read_to_string(paths.journal()).ok().filter(|log| log.contains("checkpoint diff")));
    stop(&cluster, 1);
    cluster.start(1);
    await_warning(&cluster, true);
    until(|| cluster.set_property(1, MARK, "61").ok());
    await_warning(&cluster, false);
    fs::remove_file(&kept).unwrap();

    let edit = || fs::write(&copy, old.replace("value=\"61\"", "value=\"63\"")).unwrap();
    let lose_store = || fs::remove_dir_all(paths.state()).unwrap();
    for event in [&edit as &dyn Fn(), &lose_store] {
        cluster.crash(1);
        event();
        cluster.start(1);
        await_warning(&cluster, true);
        fs::remove_file(&kept).unwrap();
        await_warning(&cluster, false);
    }
}

#[test]
fn the_default_stickiness_wins_over_an_empty_peer_and_loses_to_any_prepared_file() {
    for (number, resources) in [(91, None), (92, Some("")), (93, Some(RESOURCE))] {
        let mut cluster = Cluster::new(number, 2, TOKEN_MS);
        files::write_volatile(&paths(&cluster, 1).default_stickiness(), b"", 0o600).unwrap();
        if let Some(resources) = resources {
            prepare(&cluster, 2, 70, resources);
        }
        (1..=2).for_each(|node| cluster.start(node));
        assert_eq!(mark(&cluster, 1), resources.map_or("", |_| "70"));
        assert_eq!(cluster.cib(1).to_xml().contains("resource-stickiness"), resources.is_none());
        assert!(!paths(&cluster, 1).cib().join("loser-1.xml").exists());
    }
}
