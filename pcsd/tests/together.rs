//! Concurrent changes, from different nodes, of the files that all nodes share.

use crate::common::*;
use crate::fake_core::FakeCore;
use rhapsody_reports::core::CoreError;
use serde_json::{Value, json};

const CONF: &str = "etc/corosync/corosync.conf";
const PERMISSIONS: &str = "var/lib/rhapsody/pcsd/pcs_settings.conf";

fn read(host: &Pcsd, path: &str) -> String {
    std::fs::read_to_string(host.root.join(path)).unwrap_or_default()
}

/// Runs two commands at once, on the first two hosts. Returns whether each succeeded.
async fn both(hosts: &[Pcsd], tokens: &[String], one: (&str, Value), two: (&str, Value)) -> [bool; 2] {
    let (one, two) = tokio::join!(
        hosts[0].run_command(&tokens[0], one.0, one.1),
        hosts[1].run_command(&tokens[1], two.0, two.1),
    );
    [one, two].map(|answer| answer["task_finish_type"] == "SUCCESS")
}

pub async fn cluster() -> (Vec<Pcsd>, Vec<String>) {
    let (hosts, token) = three().await;
    let answer = hosts[0].run_command(&token, "cluster.setup", three_nodes(json!({}))).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
    let mut tokens = vec![token];
    for host in &hosts[1..] {
        tokens.push(host.token().await);
    }
    (hosts, tokens)
}

#[tokio::test]
async fn two_changes_of_corosync_conf_are_both_kept() {
    let (hosts, tokens) = cluster().await;
    for round in 0..10 {
        let (one, two) = (format!("{}", 10_000 + round), format!("{}", 20_000 + round));
        let done = both(
            &hosts,
            &tokens,
            (
                "rhapsody.quorum.update",
                json!({"quorum_options": {"last_man_standing": "1", "last_man_standing_window": one}}),
            ),
            ("rhapsody.cluster.config_update", json!({"totem_options": {"token": two}})),
        )
        .await;
        assert_eq!(done, [true, true]);
        let conf = read(&hosts[0], CONF);
        assert!(conf.contains(&one) && conf.contains(&two), "round {round}: {conf}");
        assert!(hosts.iter().all(|host| read(host, CONF) == conf), "round {round}");
    }
}

#[tokio::test]
async fn a_concurrent_change_does_not_undo_a_revoked_permission() {
    let (hosts, tokens) = cluster().await;
    let set = |name: &str, allow: &[&str]| {
        ("rhapsody.permissions.set", json!({"type": "user", "name": name, "allow": allow}))
    };
    for round in 0..10 {
        let ann = format!("ann{round}");
        hosts[0].run_command(&tokens[0], "rhapsody.permissions.set", set("joe", &["full"]).1).await;
        assert!(read(&hosts[2], PERMISSIONS).contains("joe"));
        assert_eq!(both(&hosts, &tokens, set("joe", &[]), set(&ann, &["read"])).await, [true, true]);
        let list = read(&hosts[0], PERMISSIONS);
        assert!(!list.contains("joe") && list.contains(&ann), "round {round}: {list}");
        assert!(hosts.iter().all(|host| read(host, PERMISSIONS) == list), "round {round}");
    }
}

#[tokio::test]
async fn concurrent_node_removals_leave_consistent_files() {
    let (hosts, tokens) = cluster().await;
    let remove = |name: &str| ("cluster.remove_nodes", json!({"node_list": [name]}));
    let done = both(&hosts, &tokens, remove("n3"), remove("n1")).await;
    // The second command sees the result of the first: either n1 is not a node any more, or only n2 is left.
    let left: Vec<String> = hosts.iter().map(|host| read(host, CONF)).collect();
    assert!(left[2].is_empty() || left[0].is_empty());
    assert!(!left[1].is_empty());
    let names: Vec<bool> =
        ["n1", "n2", "n3"].iter().map(|name| left[1].contains(&format!("name: {name}"))).collect();
    let have: Vec<bool> = left.iter().map(|conf| !conf.is_empty()).collect();
    assert_eq!(names, have, "{done:?}: exactly the nodes of the file have it");
    assert!(left.iter().all(|conf| conf.is_empty() || *conf == left[1]));
}

#[tokio::test]
async fn a_lock_timeout_names_the_holder_and_changes_nothing() {
    let (hosts, tokens) = cluster().await;
    let lease = |what: Value| json!({"id": "0", "what": what});
    // A command on a host that only the third node can reach holds the lock.
    let other = "'cluster add nodes' of root on n9";
    let answer = hosts[2].run_command(&tokens[2], "rhapsody.cluster.turn", lease(json!(other))).await;
    assert_eq!((&answer["task_finish_type"], &answer["result"]), (&json!("SUCCESS"), &Value::Null));
    let conf = read(&hosts[0], CONF);
    let mut update = json!({
        "command_name": "rhapsody.quorum.update",
        "params": {"quorum_options": {"wait_for_all": "1"}},
        "options": {"request_timeout": 1},
    });
    let refused = hosts[0].post_json(&tokens[0], "/api/v2/task/run", &update.to_string()).await.1;
    assert_eq!(codes(&refused), ["ANOTHER_CHANGE_IN_PROGRESS"]);
    assert!(refused["reports"][0]["message"]["message"].as_str().unwrap().contains(other), "{refused}");
    assert!(hosts.iter().all(|host| read(host, CONF) == conf));
    hosts[2].run_command(&tokens[2], "rhapsody.cluster.turn", lease(Value::Null)).await;
    // The short timeout also applies to the nodes' answers, which take longer on a busy machine.
    update["options"] = json!({});
    let done = hosts[0].post_json(&tokens[0], "/api/v2/task/run", &update.to_string()).await.1;
    assert_eq!(done["task_finish_type"], "SUCCESS", "{done}");
}

#[tokio::test]
async fn a_newer_or_another_file_is_not_overwritten() {
    let (hosts, tokens) = cluster().await;
    let update = ("rhapsody.quorum.update", json!({"quorum_options": {"wait_for_all": "1"}}));
    let conf = read(&hosts[0], CONF);
    // First a manual edit on one node, then a change that this node has missed.
    let edited = conf.replace("totem {", "totem {\n    token_retransmits_before_loss_const: 7");
    let newer = edited.replace("totem {", "totem {\n    config_version: 9");
    for there in [edited, newer] {
        std::fs::write(hosts[1].root.join(CONF), &there).unwrap();
        let answer = hosts[0].run_command(&tokens[0], update.0, update.1.clone()).await;
        assert_eq!(codes(&answer), ["COROSYNC_CONFIG_DIFFERS"], "{answer:#}");
        assert_eq!((read(&hosts[0], CONF), read(&hosts[1], CONF)), (conf.clone(), there));
    }
    // `cluster sync` resolves the difference, as the error suggests.
    hosts[1].run_command(&tokens[1], "rhapsody.cluster.sync", json!({})).await;
    let answer = hosts[0].run_command(&tokens[0], update.0, update.1).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
    let conf = read(&hosts[0], CONF);
    assert!(conf.contains("loss_const: 7") && conf.contains("wait_for_all: 1"), "{conf}");
    assert!(hosts.iter().all(|host| read(host, CONF) == conf));

    // With `if_newer` a node refuses a file that is not newer. Without it, the node accepts any.
    let older = conf.replace("wait_for_all: 1", "wait_for_all: 0");
    for (form, status) in [
        (&[("corosync_conf", older.as_str()), ("if_newer", "1")][..], 400),
        (&[("corosync_conf", older.as_str())][..], 200),
    ] {
        assert_eq!(hosts[1].post(&tokens[1], "/remote/set_corosync_conf", form).await.0, status);
    }
}

#[tokio::test]
async fn a_node_that_was_off_takes_over_the_permissions() {
    let (mut hosts, tokens) = cluster().await;
    let set = |allow: &[&str]| json!({"type": "user", "name": "joe", "allow": allow});
    hosts[0].run_command(&tokens[0], "rhapsody.permissions.set", set(&["full"])).await;
    let mut off = hosts.pop().unwrap();
    off.terminate();
    assert!(read(&off, PERMISSIONS).contains("joe"));
    let answer = hosts[0].run_command(&tokens[0], "rhapsody.permissions.set", set(&[])).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
    off.start_again();
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(10);
    while read(&off, PERMISSIONS).contains("joe") {
        assert!(std::time::Instant::now() < deadline, "{}", off.log());
        tokio::time::sleep(std::time::Duration::from_millis(50)).await;
    }
}

#[tokio::test]
async fn the_other_nodes_restore_damaged_permissions_and_known_hosts() {
    const KNOWN_HOSTS: &str = "var/lib/rhapsody/pcsd/known-hosts";
    let (mut hosts, tokens) = cluster().await;
    hosts[1].terminate();
    for path in [PERMISSIONS, KNOWN_HOSTS] {
        std::fs::write(hosts[1].root.join(path), "{").unwrap();
    }
    hosts[1].start_again();
    // A start makes a node exchange at once.
    hosts[0].terminate();
    hosts[0].start_again();
    until(async || {
        read(&hosts[1], KNOWN_HOSTS).contains("cert_sha256")
            && read(&hosts[1], PERMISSIONS).contains("haclient")
    })
    .await;
    for (host, token) in hosts.iter().zip(&tokens) {
        let list = host.run_command(token, "rhapsody.permissions.list", json!({})).await;
        assert_eq!(list["result"]["permissions"][0]["name"], "haclient", "{list}");
    }
}

#[tokio::test]
async fn a_file_that_the_cluster_refuses_is_not_there_at_the_next_start() {
    let (mut hosts, tokens) = cluster().await;
    let core = FakeCore::start(&hosts[0].root);
    let answer = |error: CoreError| core.state.lock().unwrap().reload_fails = Some(error);
    answer(CoreError::Refused { text: "n3 was lost with resources and is not fenced".into() });
    let conf = read(&hosts[0], CONF);
    let token = json!({"totem_options": {"token": "5000"}});
    let link = json!({"node_addr_map": {"n1": "127.0.1.1", "n2": "127.0.1.2", "n3": "127.0.1.3"}});
    for (name, params) in
        [("rhapsody.cluster.config_update", token.clone()), ("rhapsody.cluster.link_add", link)]
    {
        let refused = hosts[0].run_command(&tokens[0], name, params).await;
        assert_eq!(codes(&refused).last(), Some(&"COROSYNC_CONFIG_RELOAD_NOT_POSSIBLE"), "{refused:#}");
        assert!(refused.to_string().contains("nothing was changed"), "{refused:#}");
        assert!(hosts.iter().all(|host| read(host, CONF) == conf), "{name}");
    }

    // Remove a node that does not respond, while the cluster refuses the reload.
    let off = hosts.pop().unwrap();
    let remove = json!({"node_list": ["n3"], "force_flags": ["SKIP_OFFLINE_NODES", "FORCE"]});
    drop(off);
    let refused = hosts[0].run_command(&tokens[0], "cluster.remove_nodes", remove).await;
    assert_eq!(refused["task_finish_type"], "FAIL");
    assert!(refused.to_string().contains("nothing was changed"), "{refused:#}");
    assert!(hosts.iter().all(|host| read(host, CONF) == conf));

    // A node that responds is erased only after the reload.
    let remove = json!({"node_list": ["n2"], "force_flags": ["SKIP_OFFLINE_NODES", "FORCE"]});
    let refused = hosts[0].run_command(&tokens[0], "cluster.remove_nodes", remove).await;
    assert!(refused.to_string().contains("nothing was changed"), "{refused:#}");
    assert!(hosts.iter().all(|host| read(host, CONF) == conf));

    // After a timeout it is unknown whether the cluster has reloaded the file.
    answer(CoreError::Timeout);
    let mut skip = token;
    skip["skip_offline"] = json!(true);
    let unknown = hosts[0].run_command(&tokens[0], "rhapsody.cluster.config_update", skip).await;
    assert!(unknown.to_string().contains("otherwise it is taken at the next start"), "{unknown:#}");
    assert!(read(&hosts[0], CONF).contains("token: 5000"));
}

#[tokio::test]
async fn the_removal_of_a_node_waits_for_the_view_without_it() {
    let (hosts, tokens) = cluster().await;
    let core = FakeCore::start(&hosts[0].root);
    core.state.lock().unwrap().reloads_without_view = 3;
    let remove = json!({"node_list": ["n3"], "force_flags": ["FORCE"]});
    let removed = hosts[0].run_command(&tokens[0], "cluster.remove_nodes", remove).await;
    assert_eq!(removed["task_finish_type"], "SUCCESS", "{removed:#}");
    assert_eq!(core.state.lock().unwrap().reloads_without_view, 0);
    assert!(hosts[..2].iter().all(|host| !read(host, CONF).contains("name: n3")));
}

#[tokio::test]
async fn an_interrupted_removal_erases_nothing_until_it_is_repeated() {
    let (mut hosts, tokens) = cluster().await;
    let core = FakeCore::start(&hosts[0].root);
    core.state.lock().unwrap().reload_fails = Some(CoreError::Timeout);
    let remove = json!({"node_list": ["n3"], "force_flags": ["FORCE"]});
    let halted = hosts[0].run_command(&tokens[0], "cluster.remove_nodes", remove).await;
    assert_eq!(codes(&halted).last(), Some(&"PROCEDURE_UNFINISHED"), "{halted:#}");
    core.state.lock().unwrap().reload_fails = None;
    hosts[1].terminate();
    hosts[1].start_again();

    // The cluster does not run on n2.
    let status = hosts[1].run_command(&tokens[1], "rhapsody.status", json!({})).await;
    assert!(status.to_string().contains("run 'rhapsody cluster node remove n3' to finish it"), "{status:#}");
    let refused = hosts[1].run_command(&tokens[1], "rhapsody.cluster.authkey", json!({})).await;
    assert_eq!(codes(&refused), ["PROCEDURE_CONFLICT"], "{refused:#}");
    assert!(read(&hosts[2], CONF).contains("name: n3") && !read(&hosts[1], CONF).contains("name: n3"));

    let removed =
        hosts[1].run_command(&tokens[1], "cluster.remove_nodes", json!({"node_list": ["n3"]})).await;
    assert_eq!(removed["task_finish_type"], "SUCCESS", "{removed:#}");
    assert_eq!(read(&hosts[2], CONF), "");
    let changed = hosts[0].run_command(&tokens[0], "rhapsody.cluster.authkey", json!({})).await;
    assert_eq!(changed["task_finish_type"], "SUCCESS", "{changed:#}");
}

#[tokio::test]
async fn a_damaged_key_is_not_given_to_a_new_node() {
    const KEY: &str = "etc/corosync/authkey";
    let (hosts, token) = three().await;
    let mut two_nodes = three_nodes(json!({}));
    let third = two_nodes["nodes"].as_array_mut().unwrap().pop();
    let answer = hosts[0].run_command(&token, "cluster.setup", two_nodes).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer:#}");
    rhapsody_host::files::write_whole(&hosts[0].root.join(KEY), b"cut", 0o400).unwrap();
    let add = json!({"nodes": [third], "force_flags": ["FORCE"]});
    let refused = hosts[0].run_command(&token, "cluster.add_nodes", add).await;
    assert!(refused.to_string().contains("a key cannot have 3 bytes"), "{refused:#}");
    assert!(!hosts[2].root.join(KEY).exists() && !read(&hosts[1], CONF).contains("name: n3"));
}

#[tokio::test]
async fn a_key_that_one_node_cannot_store_is_taken_back() {
    const KEY: &str = "etc/corosync/authkey";
    let (hosts, tokens) = cluster().await;
    let key_of = |host: &Pcsd| std::fs::read(host.root.join(KEY)).unwrap();
    let old = key_of(&hosts[0]);
    std::fs::remove_file(hosts[2].root.join(KEY)).unwrap();
    std::fs::create_dir(hosts[2].root.join(KEY)).unwrap();
    let refused = hosts[0].run_command(&tokens[0], "rhapsody.cluster.authkey", json!({})).await;
    assert!(refused.to_string().contains("have the old one again"), "{refused:#}");
    assert!(!codes(&refused).contains(&"PROCEDURE_UNFINISHED"), "{refused:#}");
    assert!(hosts[..2].iter().all(|host| key_of(host) == old));
}

#[tokio::test]
async fn one_of_three_changes_corosync_conf_only_with_quorum() {
    let (mut hosts, tokens) = cluster().await;
    hosts.truncate(1);
    let conf = read(&hosts[0], CONF);
    let token = json!({"totem_options": {"token": "5000"}, "skip_offline": true});
    let refused = hosts[0].run_command(&tokens[0], "rhapsody.cluster.config_update", token.clone()).await;
    assert_eq!(codes(&refused).last(), Some(&"COROSYNC_CONFIG_TOO_FEW_NODES"), "{refused:#}");
    assert_eq!(read(&hosts[0], CONF), conf);

    let _core = FakeCore::start(&hosts[0].root);
    let done = hosts[0].run_command(&tokens[0], "rhapsody.cluster.config_update", token).await;
    assert_eq!(done["task_finish_type"], "SUCCESS", "{done:#}");
}

#[tokio::test]
async fn a_value_that_no_node_would_take_is_sent_to_none() {
    let (hosts, tokens) = cluster().await;
    let conf = read(&hosts[0], CONF);
    for flags in [false, true] {
        let wrong = json!({"totem_options": {"token": "1"}, "skip_offline": flags});
        let answer = hosts[0].run_command(&tokens[0], "rhapsody.cluster.config_update", wrong).await;
        assert_eq!(answer["task_finish_type"], "FAIL", "{answer:#}");
        assert!(
            answer["reports"]
                .as_array()
                .unwrap()
                .iter()
                .all(|report| report["severity"]["force_code"].is_null())
        );
        assert!(hosts.iter().all(|host| read(host, CONF) == conf));
    }
}
