//! Conditional requests, health checks, the header of stale reads, and tasks on other nodes.

use super::*;
use crate::fake_core::{CIB, FakeCore};
use rhapsody_cib::Cib;

/// A node on which `db` runs, and has failed once.
async fn start() -> (Pcsd, FakeCore, Api) {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let primitive = r#"<resources><primitive id="db" class="ocf" provider="absent" type="Db">
        <instance_attributes id="i"><nvpair id="p" name="password" value="swordfish"/></instance_attributes>
        </primitive></resources>"#;
    let history = r#"expected="member"><lrm id="1"><lrm_resources><lrm_resource id="db" class="ocf" provider="absent" type="Db">
        <lrm_rsc_op id="db_last_failure_0" operation_key="db_monitor_1000" operation="monitor" on_node="n1" call-id="1"
          rc-code="1" op-status="0" interval="1000" transition-key="1:1:0:u" exit-reason="no disk" rhapsody-stderr="bad swordfish"/>
        <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" on_node="n1" call-id="3"
          rc-code="0" op-status="0" interval="0" transition-key="2:2:0:u"/>
        </lrm_resource></lrm_resources></lrm></node_state>"#;
    let cib = CIB.replace("<resources/>", primitive).replace(r#"expected="member"/>"#, history);
    core.state.lock().unwrap().cib = Cib::parse(&cib).unwrap();
    let api = Api::superuser(&pcsd).await;
    (pcsd, core, api)
}

impl Api {
    async fn conditional(&self, line: &str, headers: &[(&str, &str)], body: Value) -> u16 {
        let request =
            headers.iter().fold(self.request(line), |request, (name, value)| request.header(*name, *value));
        answer(if body.is_null() { request } else { request.json(&body) }).await.0
    }

    async fn header(&self, line: &str, name: &str) -> Option<String> {
        let response = self.request(line).send().await.unwrap();
        response.headers().get(name).map(|value| value.to_str().unwrap().to_owned())
    }
}

#[tokio::test]
async fn a_read_is_not_modified_until_its_status_changes() {
    let (_pcsd, core, api) = start().await;
    let get = async |path: &str, headers: &[(&str, &str)]| {
        api.conditional(&format!("GET /v1/{path}"), headers, Value::Null).await
    };
    for (name, value, status) in [
        ("if-none-match", "\"0.5\"", 304),
        ("if-none-match", "\"0.1\", W/\"0.5\"", 304),
        ("if-none-match", "*", 304),
        ("if-none-match", "\"0.4\"", 200),
        ("if-match", "\"0.5\"", 200),
        ("if-match", "W/\"0.5\"", 412),
    ] {
        assert_eq!(get("properties", &[(name, value)]).await, status, "{name}: {value}");
    }
    assert_eq!(get("properties", &[("if-none-match", "\"0.1\""), ("if-none-match", "\"0.5\"")]).await, 304);
    assert_eq!(get("properties", &[("if-none-match", "*"), ("if-match", "\"0.1\"")]).await, 412);
    assert_eq!(get("resources/absent", &[("if-match", "*")]).await, 404);

    let etag = api.header("GET /v1/nodes/n1", "etag").await.unwrap();
    assert_eq!(get("nodes/n1", &[("if-none-match", etag.as_str())]).await, 304);
    let offline = Cib::parse(&core.cib().replace("crmd=\"online\"", "crmd=\"offline\"")).unwrap();
    {
        let mut state = core.state.lock().unwrap();
        (state.cib, state.event) = (offline, state.event + 1);
    }
    assert_eq!(get("nodes/n1", &[("if-none-match", etag.as_str())]).await, 200);
    let patch = json!({"attributes": {"rack": "1"}});
    assert_eq!(api.conditional("PATCH /v1/nodes/n1", &[("if-match", etag.as_str())], patch).await, 200);
}

#[tokio::test]
async fn of_concurrent_creations_only_one_succeeds() {
    let (_pcsd, core, api) = start().await;
    let path = "/v1/properties/batch-limit";
    let create = |value: u8| {
        answer(
            api.request(&format!("PUT {path}"))
                .header("if-none-match", "*")
                .json(&json!({"value": value.to_string()})),
        )
    };
    let racing: tokio::task::JoinSet<_> = (1..=6).map(create).collect();
    let mut statuses: Vec<u16> = racing.join_all().await.into_iter().map(|(status, _)| status).collect();
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 412, 412, 412, 412, 412]);

    let (before, put, value) = (core.cib(), format!("PUT {path}"), json!({"value": "9"}));
    for header in [("if-none-match", "W/\"0.6\""), ("if-match", "W/\"0.6\""), ("if-match", "")] {
        assert_eq!(api.conditional(&put, &[header], value.clone()).await, 412, "{header:?}");
    }
    assert_eq!(api.conditional(&format!("DELETE {path}"), &[("if-none-match", "*")], Value::Null).await, 412);
    assert_eq!(core.cib(), before);
    let lines = [("if-match", "\"0.1\""), ("if-match", "\"0.6\""), ("if-none-match", "\"0.5\"")];
    assert_eq!(api.conditional(&put, &lines, value).await, 200);
}

#[tokio::test]
async fn without_quorum_nothing_is_healthy_and_reads_are_stale() {
    let (_pcsd, core, api) = start().await;
    for (no_quorum, status) in [(false, 200), (true, 503)] {
        {
            let mut state = core.state.lock().unwrap();
            (state.no_quorum, state.event) = (no_quorum, state.event + 1);
        }
        for line in
            ["GET /v1/resources/db/health", "OPTIONS /v1/resources/db/health", "HEAD /health", "OPTIONS /"]
        {
            assert_eq!(api.call(line).await.0, status, "{line}");
        }
        for line in ["GET /v1/resources", "GET /v1/config", "GET /v1/resources/db/why"] {
            assert_eq!(api.header(line, "rhapsody-stale").await.is_some(), no_quorum, "{line}");
        }
    }
}

#[tokio::test]
async fn a_failure_has_its_reason_without_secrets() {
    let (_pcsd, _core, api) = start().await;
    let reader = api.new_token("reader", "read", "1h").await;
    let resource = reader.call("GET /v1/resources/db").await.1;
    assert_eq!(resource["status"]["failures"][0]["exit_reason"], "no disk", "{resource}");
    let why = reader.call("GET /v1/resources/db/why").await.1;
    assert_eq!(
        (&why[0]["assigned"], &why[0]["agent_stderr"][0]["lines"]),
        (&json!("n1"), &json!(["bad ****"])),
        "{why}"
    );
    assert_eq!(reader.call("GET /v1/resources/absent/why").await.0, 404);
}

#[tokio::test]
async fn events_and_metrics_suit_nginx_and_promtool() {
    let (_pcsd, _core, api) = start().await;
    assert_eq!(api.header("GET /v1/events", "x-accel-buffering").await.as_deref(), Some("no"));
    for (accept, family) in [("*/*", "responses_total"), ("application/openmetrics-text", "responses")] {
        let text = answer(api.request("GET /metrics").header("accept", accept)).await.1.to_string();
        for expected in
            [format!("# HELP rhapsody_api_{family} "), format!("# TYPE rhapsody_api_{family} counter")]
        {
            assert!(text.contains(&expected), "{expected}: {text}");
        }
    }
}

#[tokio::test]
async fn a_task_is_read_and_cancelled_on_any_node() {
    let (mut hosts, login) = three().await;
    let set_up = hosts[0].run_command(&login, "cluster.setup", three_nodes(json!({}))).await;
    assert_eq!(set_up["task_finish_type"], "SUCCESS", "{set_up}");
    let admin = Api::superuser(&hosts[0]).await;
    let owner = admin.new_token("owner", "full", "1h").await;
    let other = Api { base: hosts[1].url(""), ..admin.new_token("other", "full", "1h").await };
    let started = owner.send("POST /v1/tokens?async=true", json!({"name": "made"})).await.1;
    let path = format!("/v1/tasks/{}", started["id"].as_str().unwrap());

    let elsewhere = Api { base: hosts[1].url(""), ..owner };
    let (status, task) = elsewhere.call(&format!("GET {path}?wait=50")).await;
    assert!(status == 200 && task["state"] == "succeeded" && task["outcome"]["changed"] == true, "{task}");
    assert_eq!(elsewhere.call(&format!("DELETE {path}")).await, (200, task));
    assert_eq!(other.call(&format!("GET {path}")).await.0, 404);

    hosts[0].terminate();
    let (status, problem) = elsewhere.call(&format!("GET {path}")).await;
    assert!(status == 404 && problem["detail"].as_str().unwrap().contains("n1"), "{problem}");
}

#[tokio::test]
async fn a_refusal_that_leaves_a_body_unread_announces_the_end_of_the_connection() {
    let pcsd = Pcsd::start();
    let client = crate::common::client();
    for path in ["/v1/commands/resource.create", "/api/v2/task/run"] {
        let response = client.post(pcsd.url(path)).body("{}").send().await.unwrap();
        assert_eq!(response.status(), 401);
        assert_eq!(response.headers()["connection"], "close");
    }
    let response = client.get(pcsd.url("/v1/cluster")).send().await.unwrap();
    assert_eq!((response.status().as_u16(), response.headers().get("connection")), (401, None));
}
