//! Revocations, and permissions that follow from what a change touches.

use super::*;
use crate::fake_core::FakeCore;

#[tokio::test]
async fn a_revocation_reaches_a_node_without_tokens_and_the_status_names_one_that_missed_it() {
    let (mut hosts, login) = three().await;
    hosts[0].run_command(&login, "cluster.setup", three_nodes(json!({}))).await;
    let admin = Api::superuser(&hosts[0]).await;
    let on_n2 = Api { base: hosts[1].url(""), ..admin.new_token("first", "write", "1h").await };
    admin.new_token("second", "write", "1h").await;
    hosts[1].run_command(&hosts[1].token().await, "rhapsody.pcsd.deauth", json!({})).await;
    assert_eq!(on_n2.call("GET /v1/tokens").await.0, 200);
    assert_eq!(admin.call("DELETE /v1/tokens/first").await.0, 200);
    assert_eq!(on_n2.call("GET /v1/tokens").await.0, 401);

    let _core = FakeCore::start(&hosts[0].root);
    hosts[2].terminate();
    for _ in 0..2 {
        let (_, problem) = admin.call("DELETE /v1/tokens/second").await;
        assert!(problem["detail"].as_str().unwrap().contains("may still be valid on 'n3';"), "{problem}");
    }
    let status = async || admin.send("POST /v1/commands/rhapsody.status", json!({})).await.1.to_string();
    until(async || status().await.contains("token 'second' may still be valid on n3;")).await;
    assert!(!status().await.contains("'first'"));
    hosts[2].start_again();
    admin.call("DELETE /v1/tokens/second").await;
    until(async || !status().await.contains("TOKEN_REVOCATION_PENDING")).await;
}

#[tokio::test]
async fn a_write_token_changes_neither_acls_nor_sbd_by_any_route() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let admin = Api::superuser(&pcsd).await;
    let role =
        json!({"role_id": "r", "permission_info_list": [["deny", "xpath", "//nvpair"]], "description": ""});
    assert_eq!(admin.send("POST /v1/commands/acl.create_role", role).await.0, 200);
    let (writer, before) = (admin.new_token("ci", "write", "1h").await, core.cib());
    let version = core.state.lock().unwrap().cib.version();
    let patch = r#"<diff format="2"><change operation="delete" path="/cib/configuration/&#97;cls"/></diff>"#;
    let base = json!({"admin_epoch": version.admin_epoch, "epoch": version.epoch});
    let apply = json!({"request": {"do": "apply", "patch": patch, "base": base, "force": false}});
    for (line, body) in [
        ("POST /v1/commands/cib.remove_elements", json!({"ids": ["r"]})),
        ("POST /v1/commands/cib.remove_elements?dry_run=true", json!({"ids": ["r"]})),
        ("PATCH /v1/properties", json!({"enable-acl": "true"})),
        ("POST /v1/commands/rhapsody.core.request", apply),
        ("POST /v1/commands/sbd.set_node_sbd_config_text", json!({"config": "SBD_OPTS=x"})),
    ] {
        let (status, problem) = writer.send(line, body).await;
        assert_eq!(status, 403, "{line}: {problem}");
    }
    assert_eq!(pcsd.post(&writer.token, "/remote/set_sbd_config", &[("config", "SBD_OPTS=x")]).await.0, 403);
    assert_eq!(core.cib(), before);
    assert_eq!(writer.send("PATCH /v1/properties", json!({"batch-limit": "3"})).await.0, 200);
    until(async || pcsd.log().contains("hacluster: 'token create ci scope=write")).await;
}
