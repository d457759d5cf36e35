//! `cluster copy` among three daemons, each with its own root directory.

mod random_trees;

use crate::common::*;
use crate::fake_core::{CIB, FakeCore};
use rhapsody_cib::Cib;
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

const DIRECTORY: &str = "/etc/web";
const FILE: &str = "/etc/web/web.conf";

struct Cluster {
    hosts: Vec<Pcsd>,
    token: String,
}

fn mode(path: &Path) -> u32 {
    path.metadata().unwrap().permissions().mode() & 0o7777
}

impl Cluster {
    /// All nodes have [`FILE`] with "old", and the first has then changed it to "new".
    async fn start() -> Cluster {
        let (hosts, token) = three().await;
        let answer = hosts[0].run_command(&token, "cluster.setup", three_nodes(json!({}))).await;
        assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
        let cluster = Cluster { hosts, token };
        for n in 0..3 {
            cluster.write(n, "/run/rhapsody/node-name", &format!("n{}", n + 1), 0);
            cluster.write(n, FILE, "old", 1);
        }
        cluster.write(0, FILE, "new", 2);
        cluster
    }

    fn at(&self, n: usize, path: &str) -> PathBuf {
        self.hosts[n].root.join(&path[1..])
    }

    fn write(&self, n: usize, path: &str, text: &str, second: u64) {
        let path = self.at(n, path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        let time = SystemTime::UNIX_EPOCH + Duration::from_secs(second);
        fs::File::open(path).unwrap().set_modified(time).unwrap();
    }

    /// The file on each node, with "-" for none.
    fn read(&self, path: &str) -> [String; 3] {
        [0, 1, 2].map(|n| fs::read_to_string(self.at(n, path)).unwrap_or("-".to_owned()))
    }

    async fn send(&self, path: &str, mut request: Value) -> Value {
        request["paths"] = json!([path]);
        self.hosts[0].run_command(&self.token, "rhapsody.cluster.copy", request).await
    }

    async fn succeeds(&self, path: &str, request: Value) -> Value {
        let answer = self.send(path, request).await;
        assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
        answer["result"].clone()
    }

    async fn fails(&self, path: &str, request: Value, reason: &str) {
        let answer = self.send(path, request).await;
        assert!(answer["task_finish_type"] == "FAIL" && answer.to_string().contains(reason), "{answer:#}");
    }

    /// The status of the first node, which needs a core there.
    async fn status(&self) -> String {
        self.hosts[0].run_command(&self.token, "rhapsody.status", json!({})).await.to_string()
    }
}

fn force() -> Value {
    json!({"force_flags": ["FORCE"]})
}

fn undo() -> Value {
    json!({"undo": true})
}

#[tokio::test]
async fn a_directory_is_copied_twice_and_then_taken_back_on_all_nodes() {
    let cluster = Cluster::start().await;
    cluster.write(0, "/etc/web/keys/key", "top secret", 2);
    fs::set_permissions(cluster.at(0, "/etc/web/keys/key"), fs::Permissions::from_mode(0o400)).unwrap();
    fs::set_permissions(cluster.at(0, "/etc/web/keys"), fs::Permissions::from_mode(0o710)).unwrap();
    symlink("/etc/corosync/authkey", cluster.at(0, "/etc/web/link")).unwrap();
    let _socket = std::os::unix::net::UnixListener::bind(cluster.at(0, "/etc/web/socket")).unwrap();
    cluster.write(1, "/etc/web/extra", "extra", 1);

    let request = json!({"paths": [DIRECTORY]});
    let plan = cluster.hosts[0].run_command(&cluster.token, "rhapsody.cluster.copy_plan", request).await;
    assert_eq!(codes(&plan), ["COPY_LEAVES_DIFFERENCE"], "{plan:#}");
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
    cluster.fails(DIRECTORY, json!({"plan": "another"}), "changed since the plan").await;
    let copied = cluster.succeeds(DIRECTORY, json!({"plan": plan["result"]["plan"]})).await;
    assert_eq!(copied["changes"].as_array().unwrap().len(), 8);
    assert_eq!(cluster.read("/etc/web/keys/key"), ["top secret"; 3]);
    assert_eq!(
        [mode(&cluster.at(2, "/etc/web/keys")), mode(&cluster.at(2, "/etc/web/keys/key"))],
        [0o710, 0o400]
    );
    assert_eq!(cluster.at(2, "/etc/web/link").read_link().unwrap(), Path::new("/etc/corosync/authkey"));
    assert_eq!(cluster.read("/etc/web/extra"), ["-", "extra", "-"]);
    assert_eq!(cluster.succeeds(DIRECTORY, json!({})).await["changed"], false);

    // The source is changed only for a file that is named.
    let answer = cluster.send(DIRECTORY, undo()).await;
    assert!(answer.to_string().contains(&format!("run 'rhapsody cluster copy undo {FILE}'")), "{answer:#}");
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
    let undone = cluster.succeeds(FILE, undo()).await;
    assert_eq!(cluster.read(FILE), ["old"; 3]);
    assert_eq!(cluster.read("/etc/web/keys/key"), ["top secret", "-", "-"]);
    assert_eq!(cluster.at(2, DIRECTORY).read_dir().unwrap().count(), 1);
    let kept = Path::new(undone["changes"][0]["kept_as"].as_str().unwrap());
    assert_eq!(
        (fs::read_to_string(kept).unwrap(), mode(kept), mode(kept.parent().unwrap())),
        ("new".into(), 0o600, 0o700)
    );
    assert_eq!(cluster.succeeds(DIRECTORY, undo()).await["changed"], false);
    assert!(!format!("{plan}{copied}{}", cluster.hosts[1].log()).contains("top secret"));

    cluster.succeeds(DIRECTORY, json!({"delete": true})).await;
    assert_eq!(cluster.read("/etc/web/extra"), ["-"; 3]);
    cluster.succeeds(DIRECTORY, undo()).await;
    assert_eq!(cluster.read("/etc/web/extra"), ["-", "extra", "-"]);
}

#[tokio::test]
async fn a_newer_an_edited_or_a_nodes_own_file_is_replaced_only_by_force() {
    let cluster = Cluster::start().await;
    cluster.write(2, FILE, "old", 3);
    cluster.fails(FILE, json!({}), "is newer than on n1").await;
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
    cluster.write(2, FILE, "old", 1);
    cluster.succeeds(FILE, json!({})).await;

    // Only the digest shows this edit.
    cluster.write(1, FILE, "edit", 1);
    cluster.fails(FILE, json!({}), "was edited since the last copy").await;
    cluster.fails(FILE, undo(), "was edited since the copy").await;
    assert_eq!(cluster.read(FILE), ["new", "edit", "new"]);
    let forced = cluster.succeeds(FILE, force()).await;
    let kept = forced["changes"][0]["kept_as"].as_str().unwrap();
    assert_eq!(cluster.read(&kept[kept.rfind("/var/lib/").unwrap()..]), ["-", "edit", "-"]);
    cluster.write(0, FILE, "later", 4);
    cluster.fails(FILE, undo(), "was edited since the copy").await;
    cluster.succeeds(FILE, json!({"undo": true, "force_flags": ["FORCE"]})).await;
    assert_eq!(cluster.read(FILE), ["old"; 3]);

    for (path, ours, theirs, reason) in [
        ("/etc/a.cnf", "port = 1", "server_id = 2", "which would be lost"),
        ("/etc/b.cnf", "name n1", "port 1", "id of n1"),
        ("/etc/machine-id", "1", "2", "describes one machine"),
    ] {
        cluster.write(0, path, ours, 2);
        cluster.write(1, path, theirs, 1);
        cluster.fails(path, json!({"to": ["n2"]}), reason).await;
        cluster.succeeds(path, json!({"to": ["n2"], "force_flags": ["FORCE"]})).await;
        cluster.succeeds(path, json!({"to": ["n1", "n2"], "undo": true})).await;
        assert_eq!(cluster.read(path), [ours, theirs, "-"]);
    }
}

#[tokio::test]
async fn no_force_reaches_the_clusters_state_or_storage_or_follows_a_link() {
    let cluster = Cluster::start().await;
    let mount = r#"<resources><primitive id="fs" class="ocf" provider="heartbeat" type="Filesystem">
        <instance_attributes id="a"><nvpair id="d" name="directory" value="/srv/data"/></instance_attributes>
        </primitive></resources>"#;
    let core = FakeCore::start(&cluster.hosts[1].root);
    core.state.lock().unwrap().cib = Cib::parse(&CIB.replace("<resources/>", mount)).unwrap();
    for path in ["/srv/data/file", "/etc/linked/authkey", "/etc/kind", "/etc/fifo", "/opt/new/file"] {
        cluster.write(0, path, "text", 2);
    }
    symlink("corosync", cluster.at(2, "/etc/linked")).unwrap();
    symlink("corosync", cluster.at(0, "/etc/source")).unwrap();
    cluster.write(2, "/etc/kind/inside", "text", 1);
    rustix::fs::mkfifoat(rustix::fs::CWD, cluster.at(2, "/etc/fifo"), rustix::fs::Mode::RWXU).unwrap();
    cluster.write(0, "/etc/large", &"x".repeat((4 << 20) + 1), 2);
    for (path, reason) in [
        ("/etc/corosync/corosync.conf", "the cluster's own state"),
        ("/var/lib", "the cluster's own state"),
        ("/etc/web/../corosync", "without '..'"),
        ("/srv/data/file", "storage that the cluster manages"),
        ("/srv", "storage that the cluster manages"),
        ("/etc/linked/authkey", "/etc/linked is a link"),
        ("/etc/source/authkey", "/etc/source is a link"),
        ("/etc/linked", "is a link, and cannot become a directory"),
        ("/etc/kind", "is a directory, and cannot become a file"),
        ("/etc/fifo", "is a special file"),
        ("/etc/large", "at most 4 MiB"),
        ("/etc/misspelt", "does not exist"),
        ("/opt/new/file", "/opt/new does not exist"),
    ] {
        cluster.fails(path, force(), reason).await;
    }
    cluster.fails(FILE, json!({"to": ["n4"]}), "is not a node").await;
    cluster.fails(FILE, undo(), "has no previous version").await;
    assert_eq!(cluster.read("/etc/kind"), ["text", "-", "-"]);

    // A link at the path itself is replaced, and comes back.
    let key = fs::read(cluster.at(2, "/etc/corosync/authkey")).unwrap();
    fs::remove_file(cluster.at(2, FILE)).unwrap();
    symlink("../corosync/authkey", cluster.at(2, FILE)).unwrap();
    cluster.succeeds(FILE, force()).await;
    assert_eq!(cluster.read(FILE), ["new"; 3]);
    cluster.succeeds(FILE, undo()).await;
    assert!(cluster.at(2, FILE).is_symlink());
    assert_eq!(fs::read(cluster.at(2, "/etc/corosync/authkey")).unwrap(), key);
}

#[tokio::test]
async fn a_node_that_was_away_is_named_until_it_gets_the_copy() {
    let mut cluster = Cluster::start().await;
    let _core = FakeCore::start(&cluster.hosts[0].root);
    cluster.hosts[2].terminate();
    cluster.fails(FILE, json!({}), "SKIP_OFFLINE_NODES").await;
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
    let copied = cluster.succeeds(FILE, json!({"force_flags": ["SKIP_OFFLINE_NODES"]})).await;
    assert_eq!(copied["away"], json!(["n3"]));
    cluster.hosts[2].start_again();

    let command = "rhapsody cluster copy /etc/web/web.conf --from n1 --to n3";
    assert!(cluster.status().await.contains(&format!("is not finished on n3; run '{command}'")));
    let check = cluster.hosts[0].run_command(&cluster.token, "rhapsody.cluster.check", json!({})).await;
    assert!(check.to_string().contains(command), "{check:#}");
    assert_eq!(cluster.read(FILE), ["new", "new", "old"]);
    // It blocks no other change of the nodes' files.
    let conf = cluster.hosts[0].run_command(&cluster.token, "rhapsody.cluster.sync", json!({})).await;
    assert!(!codes(&conf).contains(&"PROCEDURE_CONFLICT"), "{conf:#}");

    cluster.succeeds(FILE, json!({"to": ["n3"]})).await;
    until(async || !cluster.status().await.contains("is not finished")).await;
    cluster.succeeds(FILE, undo()).await;
    assert_eq!(cluster.read(FILE), ["old"; 3]);
}

#[tokio::test]
async fn no_node_renames_if_one_cannot_stage() {
    let cluster = Cluster::start().await;
    let _core = FakeCore::start(&cluster.hosts[0].root);
    // The store cannot be created, whoever runs the test.
    let store = cluster.at(2, "/var/lib/rhapsody/copies");
    symlink("nowhere", &store).unwrap();
    cluster.fails(FILE, json!({}), "no file was changed on any node").await;
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
    assert_eq!(cluster.at(1, "/var/lib/rhapsody/copies").read_dir().unwrap().count(), 1);
    assert!(cluster.status().await.contains("is not finished on n2, n3"));

    fs::remove_file(store).unwrap();
    cluster.succeeds(FILE, json!({})).await;
    assert_eq!(cluster.read(FILE), ["new"; 3]);
}

#[tokio::test]
async fn an_undo_after_a_failed_copy_takes_back_the_one_before_only_by_force() {
    let cluster = Cluster::start().await;
    cluster.succeeds(DIRECTORY, json!({})).await;
    let (store, aside) = (cluster.at(2, "/var/lib/rhapsody/copies"), cluster.at(2, "/var/lib/aside"));
    fs::rename(&store, &aside).unwrap();
    symlink("nowhere", &store).unwrap();
    cluster.write(0, "/etc/web/more", "more", 3);
    cluster.fails(DIRECTORY, json!({}), "no file was changed on any node").await;
    fs::remove_file(&store).unwrap();
    fs::rename(aside, store).unwrap();

    cluster.fails(DIRECTORY, undo(), "takes back the one before").await;
    assert_eq!(cluster.read(FILE), ["new"; 3]);
    cluster.succeeds(DIRECTORY, json!({"undo": true, "force_flags": ["FORCE"]})).await;
    assert_eq!(cluster.read(FILE), ["new", "old", "old"]);
}

#[tokio::test]
async fn an_edit_that_an_undo_has_brought_back_is_protected_again() {
    let cluster = Cluster::start().await;
    cluster.succeeds(FILE, json!({})).await;
    cluster.write(1, FILE, "hotfix", 1);
    cluster.write(0, FILE, "newer", 3);
    cluster.succeeds(FILE, force()).await;
    cluster.succeeds(FILE, undo()).await;
    cluster.fails(FILE, json!({}), "was edited since the last copy").await;
    assert_eq!(cluster.read(FILE), ["newer", "hotfix", "new"]);
}

#[tokio::test]
async fn a_file_that_is_open_for_writing_on_any_node_stops_a_copy_and_an_undo() {
    const DATA: &str = "/etc/web/data/rows";
    let cluster = Cluster::start().await;
    for (n, mut request) in [(0, force()), (2, json!({"undo": true, "force_flags": ["FORCE"]}))] {
        cluster.write(n, DATA, "rows", 1);
        let _reader = fs::File::open(cluster.at(n, FILE)).unwrap();
        let _writer = fs::File::options().append(true).open(cluster.at(n, DATA)).unwrap();
        let before = cluster.read(FILE);
        cluster.fails(DIRECTORY, request.clone(), &format!("{DATA} is open for writing")).await;
        cluster.fails(DIRECTORY, request.clone(), " /etc/web --exclude /etc/web/data'").await;
        assert_eq!(cluster.read(FILE), before);
        request["exclude"] = json!(["/etc/web/data"]);
        assert_eq!(cluster.succeeds(DIRECTORY, request).await["changed"], true);
    }
    assert_eq!(cluster.read(DATA), ["rows", "-", "rows"]);
    cluster.fails(DIRECTORY, json!({"exclude": ["/etc/other"]}), "is not below a named path").await;
}

#[tokio::test]
async fn a_link_is_copied_only_with_a_target_that_differs() {
    let cluster = Cluster::start().await;
    for n in 0..3 {
        cluster.write(n, "/etc/archive/1", "one", 1);
        symlink("web/web.conf", cluster.at(n, "/etc/enabled")).unwrap();
    }
    cluster
        .fails("/etc/enabled", json!({}), &format!("run 'rhapsody cluster copy /etc/enabled {FILE}'"))
        .await;
    cluster.write(0, "/etc/archive/2", "two", 2);
    symlink("../archive/2", cluster.at(0, "/etc/web/live")).unwrap();
    let advice = "would be missing; run 'rhapsody cluster copy /etc/archive/2 /etc/web'";
    cluster.fails(DIRECTORY, json!({}), advice).await;
    let request = json!({"paths": ["/etc/archive/2", DIRECTORY]});
    cluster.hosts[0].run_command(&cluster.token, "rhapsody.cluster.copy", request).await;
    assert_eq!(cluster.read("/etc/web/live"), ["two"; 3]);

    symlink("archive", cluster.at(0, "/etc/current")).unwrap();
    cluster.write(1, "/etc/archive/1", "other", 1);
    cluster.fails("/etc/current", json!({}), "leads to /etc/archive, which would differ from n1").await;
}

#[tokio::test]
async fn a_file_does_not_leave_the_protection_of_its_directory() {
    let cluster = Cluster::start().await;
    let chmod =
        |n, path, mode| fs::set_permissions(cluster.at(n, path), fs::Permissions::from_mode(mode)).unwrap();
    chmod(0, FILE, 0o644);
    [0o700, 0o700, 0o755].into_iter().enumerate().for_each(|(n, mode)| chmod(n, DIRECTORY, mode));
    cluster.fails(FILE, force(), "would be readable by more users").await;
    cluster.succeeds(FILE, json!({"to": ["n2"]})).await;
    cluster.succeeds(DIRECTORY, json!({})).await;
}

#[tokio::test]
async fn an_undo_opens_no_directory_of_the_source_and_breaks_no_copied_link() {
    let cluster = Cluster::start().await;
    for (n, mode) in [(0, 0o700), (1, 0o755), (2, 0o755)] {
        fs::set_permissions(cluster.at(n, DIRECTORY), fs::Permissions::from_mode(mode)).unwrap();
    }
    cluster.succeeds(DIRECTORY, json!({})).await;
    cluster.succeeds(DIRECTORY, undo()).await;
    assert_eq!([0, 1].map(|n| mode(&cluster.at(n, DIRECTORY))), [0o700, 0o755]);

    cluster.write(0, "/etc/second", "two", 2);
    symlink("second", cluster.at(0, "/etc/current")).unwrap();
    for path in ["/etc/second", "/etc/current"] {
        cluster.succeeds(path, json!({})).await;
    }
    cluster.fails("/etc/second", undo(), "/etc/current leads to /etc/second").await;
    assert_eq!(cluster.read("/etc/current"), ["two"; 3]);
}
