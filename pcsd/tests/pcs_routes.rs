//! pcs's `/api/v1`, and the `/remote` routes for permissions, booth and the auxiliary daemons.

use crate::common::*;
use crate::fake_core::FakeCore;
use serde_json::{Value, json};

async fn v1(pcsd: &Pcsd, token: &str, name: &str, params: Value) -> Value {
    let (status, answer) = pcsd.post_json(token, &format!("/api/v1/{name}/v1"), &params.to_string()).await;
    assert_eq!(status, 200, "{name}");
    answer
}

async fn remote(pcsd: &Pcsd, token: &str, name: &str, form: &[(&str, &str)]) -> Value {
    let (status, text) = pcsd.post(token, &format!("/remote/{name}"), form).await;
    assert_eq!(status, 200, "{name}: {text}");
    serde_json::from_str(&text).unwrap_or(Value::String(text))
}

#[tokio::test]
async fn api_v1_runs_commands_and_status_shows_their_effect() {
    let pcsd = Pcsd::start();
    let (core, token) = (FakeCore::start(&pcsd.root), pcsd.token().await);
    let device =
        json!({"stonith_id": "f", "stonith_agent_name": "none", "group_id": "g", "allow_absent_agent": true});
    let level = |level: &str, kind: &str, target: Value| json!({"level": level, "target_type": kind, "target_value": target, "devices": ["f"], "force_device": true});
    for (name, params, status) in [
        ("stonith-create-in-group", device, "success"),
        ("fencing-topology-add-level", level("1", "node", json!("n1")), "success"),
        ("fencing-topology-add-level", level("2", "attribute", json!(["rack", "1"])), "success"),
        ("fencing-topology-add-level", level("3", "node", json!("n9")), "error"),
        ("fencing-topology-add-level", level("3", "attribute", json!("rack")), "error"),
        ("fencing-topology-remove-levels-by-params", json!({"target_value": "n1"}), "error"),
        ("fencing-topology-remove-levels-by-params", json!({"level": "2"}), "success"),
        ("node-standby-unstandby", json!({"standby": true, "node_names": ["n1"]}), "success"),
        ("cluster-property-remove-name", json!({}), "error"),
        ("resource-enable", json!([]), "input_error"),
        ("rhapsody-status", json!({}), "unknown_cmd"),
    ] {
        let answer = v1(&pcsd, &token, name, params).await;
        assert_eq!(answer["status"], status, "{name}: {answer}");
    }
    assert_eq!(
        pcsd.post_json("wrong", "/api/v1/resource-enable/v1", "{}").await,
        (401, json!({"notauthorized": "true"}))
    );

    remote(&pcsd, &token, "set_stonith_watchdog_timeout_to_zero", &[]).await;
    let status = remote(&pcsd, &token, "status", &[("version", "2")]).await;
    assert_eq!(status["cluster_settings"], json!({"stonith-watchdog-timeout": "0"}));
    assert_eq!(status["fence_levels"], json!({"n1": [{"level": "1", "devices": "f"}]}));
    assert_eq!(status["pacemaker_standby"], json!(["n1"]));
    assert_eq!(status["resource_list"][0]["members"][0]["parent_id"], "g");
    remote(&pcsd, &token, "remove_stonith_watchdog_timeout", &[]).await;
    assert!(!core.cib().contains("watchdog"));

    let agent =
        v1(&pcsd, &token, "resource-agent-describe-agent", json!({"agent_name": "ocf:heartbeat:Dummy"}))
            .await;
    assert_eq!(
        [&agent["data"]["provider"], &agent["data"]["default_actions"][0]["name"]],
        ["heartbeat", "start"]
    );
    let name = json!({"standard": "ocf", "provider": "heartbeat", "type": "Dummy"});
    let agent = v1(&pcsd, &token, "resource-agent-get-agent-metadata", json!({"agent_name": name})).await;
    assert_eq!(agent["data"]["name"], name);
    let form = [("resource_agent", "ocf:heartbeat:Dummy")];
    assert_eq!(remote(&pcsd, &token, "get_resource_agent_metadata", &form).await["type"], "Dummy");
    let form = [("fence_agent", "stonith:fence_none")];
    let (status, text) = pcsd.post(&token, "/remote/get_fence_agent_metadata", &form).await;
    assert!(status == 400 && text.contains("fence_none"), "{status} {text}");
}

#[tokio::test]
async fn permissions_are_replaced_and_then_apply() {
    let pcsd = Pcsd::start();
    set_password(&pcsd.root, "joe", PASSWORD);
    let (token, joe) = (pcsd.token().await, pcsd.login("joe", PASSWORD).await);
    for (level, status) in [("full", 400), ("all", 400), ("read", 200), ("write", 403)] {
        let data = json!({"permissions": {"0": {"type": "user", "name": "joe", "allow": {level: "1", "grant": "0"}}}});
        let answer = pcsd.post(&joe, "/remote/set_permissions", &[("json_data", &data.to_string())]).await;
        assert_eq!(answer.0, status, "{level}: {}", answer.1);
    }
    let listed = remote(&pcsd, &token, "get_permissions", &[]).await;
    assert_eq!(listed["users_permissions"], json!([{"type": "user", "name": "joe", "allow": ["read"]}]));
    assert_eq!(v1(&pcsd, &joe, "sbd-disable-sbd", json!({})).await["status"], "not_authorized");
    for (command, status) in [(r#"["host", "deauth"]"#, "access_denied"), (r#"["resource"]"#, "bad_command")]
    {
        assert!(
            pcsd.post(&joe, "/run_pcs", &[("command", command), ("options", r#"["--request-timeout", 5]"#)])
                .await
                .1
                .contains(status),
            "{command}"
        );
    }
    for (seconds, status) in [("soon", 400), ("60", 200)] {
        assert_eq!(
            pcsd.post(&token, "/remote/set_sync_options", &[("sync_thread_pause", seconds)]).await.0,
            status
        );
    }
}

#[tokio::test]
async fn booth_files_are_replaced_only_on_request() {
    let pcsd = Pcsd::start();
    let token = pcsd.token().await;
    let files =
        |name: &str, data: &str| json!([{"name": name, "data": data, "is_authfile": true}]).to_string();
    let stored = || std::fs::read_to_string(pcsd.root.join("etc/booth/key")).unwrap();
    let first = json!({"k": {"type": "booth_authfile", "name": "key", "data": "eA=="}}).to_string();
    remote(&pcsd, &token, "put_file", &[("data_json", &first)]).await;
    let second = files("key", "eQ==");
    let answer = remote(&pcsd, &token, "booth_save_files", &[("data_json", &second)]).await;
    assert_eq!((answer, stored()), (json!({"existing": ["key"], "saved": [], "failed": {}}), "x".into()));
    remote(&pcsd, &token, "booth_save_files", &[("data_json", &second), ("rewrite_existing", "1")]).await;
    assert_eq!(stored(), "y");
    assert_eq!(
        pcsd.post(&token, "/remote/booth_save_files", &[("data_json", &files("../key", ""))]).await.0,
        400
    );
}

#[tokio::test]
async fn missing_daemons_can_be_turned_off_but_not_on() {
    let pcsd = Pcsd::start();
    let token = pcsd.token().await;
    for (command, params, expected) in [
        ("rhapsody.qdevice.destroy", json!({}), &[][..]),
        ("qdevice.client_net_destroy", json!({}), &[]),
        ("rhapsody.qdevice.control", json!({"action": "start"}), &["QDEVICE_NOT_INITIALIZED"]),
        ("rhapsody.cluster.node_add_remote", json!({"node_name": "far"}), &["CLUSTER_REQUEST_FAILED"]),
        (
            "scsi.unfence_node",
            json!({"node": "n1", "original_devices": [], "updated_devices": ["/a"]}),
            &["STONITH_UNFENCING_FAILED"],
        ),
    ] {
        assert_eq!(codes(&pcsd.run_command(&token, command, params).await), expected, "{command}");
    }
    assert_eq!(
        remote(&pcsd, &token, "qdevice_client_enable", &[]).await,
        "corosync is not enabled, skipping"
    );
    assert_eq!(remote(&pcsd, &token, "qdevice_client_start", &[]).await, "corosync is not running, skipping");
    assert_eq!(remote(&pcsd, &token, "qdevice_client_stop", &[]).await, "corosync-qdevice stopped");

    let action = |service: &str, command: &str| json!({"type": "service_command", "service": service, "command": command});
    let data = json!({"a": action("pacemaker_remote", "start"), "b": action("pacemaker_remote", "stop")})
        .to_string();
    let answer = remote(&pcsd, &token, "manage_services", &[("data_json", &data)]).await;
    assert_eq!([&answer["actions"]["a"]["code"], &answer["actions"]["b"]["code"]], ["fail", "success"]);
    let other = json!({"a": action("other", "stop")}).to_string();
    assert_eq!(pcsd.post(&token, "/remote/manage_services", &[("data_json", &other)]).await.0, 400);
}
