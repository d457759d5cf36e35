//! `Idempotency-Key`. The fake core counts the fencings that it is asked for.

use super::*;
use crate::fake_core::FakeCore;
use rhapsody_reports::core::Request;

const FENCE: &str = "POST /v1/nodes/n1/fence";

fn fencings(core: &FakeCore) -> usize {
    core.state.lock().unwrap().asked.iter().filter(|request| matches!(request, Request::Fence { .. })).count()
}

async fn keyed(api: &Api, line: &str, key: &str, body: Value) -> (u16, Value) {
    answer(api.request(line).header("idempotency-key", key).json(&body)).await
}

fn code((status, problem): &(u16, Value)) -> (u16, &str) {
    (*status, problem["code"].as_str().unwrap_or_default())
}

/// Three hosts with a fake core each, and a client for each with the same token.
async fn cluster() -> (Vec<Pcsd>, Vec<FakeCore>, Vec<Api>) {
    let (hosts, login) = three().await;
    let set_up = hosts[0].run_command(&login, "cluster.setup", three_nodes(json!({}))).await;
    assert_eq!(set_up["task_finish_type"], "SUCCESS", "{set_up}");
    let api = Api::superuser(&hosts[0]).await.new_token("ci", "full", "1h").await;
    let apis = hosts.iter().map(|host| Api { base: host.url(""), ..api.clone() }).collect();
    let cores = hosts.iter().map(|host| FakeCore::start(&host.root)).collect();
    (hosts, cores, apis)
}

#[tokio::test]
async fn a_key_belongs_to_one_request_of_one_user() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let api = Api::superuser(&pcsd).await;
    for key in ["", "\"\"", &"k".repeat(256)] {
        assert_eq!(keyed(&api, FENCE, key, json!({})).await.0, 400);
    }
    // None of these uses the key up.
    assert_eq!(keyed(&api, "POST /v1/nodes/n9/fence", "k", json!({})).await.0, 404);
    assert_eq!(keyed(&api, FENCE, "k", json!({"action": "melt"})).await.0, 422);
    keyed(&api, "POST /v1/nodes/n1/fence?dry_run=true", "k", json!({})).await;

    let first = keyed(&api, FENCE, "k", json!({})).await;
    assert_eq!((first.0, fencings(&core)), (200, 1), "{}", first.1);
    let again = api.request(FENCE).header("idempotency-key", "\"k\"").send().await.unwrap();
    assert_eq!(again.headers()["idempotent-replayed"], "true");
    for (line, body) in [(FENCE, json!({"action": "off"})), ("POST /v1/nodes/n1/standby", json!({}))] {
        assert_eq!(code(&keyed(&api, line, "k", body).await), (422, "IDEMPOTENCY_KEY_REUSED"));
    }
    assert_eq!(fencings(&core), 1);
    let other = api.new_token("other", "write", "1h").await;
    assert_eq!((keyed(&other, FENCE, "k", json!({})).await.0, fencings(&core)), (200, 2));

    let line = "POST /v1/nodes/n1/fence?async=true";
    let task = keyed(&api, line, "task", json!({})).await.1["id"].take();
    assert_eq!(keyed(&api, line, "task", json!({})).await.1["id"], task);
    let ended = api.call(&format!("GET /v1/tasks/{}?wait=50", task.as_str().unwrap())).await.1;
    assert_eq!((&keyed(&api, line, "task", json!({})).await.1, fencings(&core)), (&ended, 3));

    core.state.lock().unwrap().no_quorum = true;
    assert_eq!(keyed(&api, "POST /v1/nodes/n1/standby", "quorum", json!({})).await.0, 503);
    core.state.lock().unwrap().no_quorum = false;
    assert_eq!(keyed(&api, "POST /v1/nodes/n1/standby", "quorum", json!({})).await.0, 200);
}

#[tokio::test]
async fn a_request_runs_once_across_nodes_disconnections_and_restarts() {
    let (mut hosts, cores, apis) = cluster().await;
    let total = || cores.iter().map(fencings).sum::<usize>();
    let hold = |is_held| cores[0].state.lock().unwrap().holds_fencings = is_held;
    let abandon = async |key: &'static str| {
        let (before, api) = (total(), apis[0].clone());
        let client = tokio::spawn(async move { keyed(&api, FENCE, key, json!({})).await });
        until(async || total() > before).await;
        client.abort();
    };

    hold(true);
    abandon("a").await;
    for api in &apis {
        assert_eq!(code(&keyed(api, FENCE, "a", json!({})).await), (409, "IDEMPOTENCY_KEY_IN_USE"));
    }
    hold(false);
    until(async || keyed(&apis[1], FENCE, "a", json!({})).await.0 == 200).await;
    until(async || keyed(&apis[0], FENCE, "a", json!({})).await.0 == 200).await;

    hold(true);
    abandon("b").await;
    hosts[0].kill();
    hold(false);
    assert_eq!(keyed(&apis[1], FENCE, "a", json!({})).await.0, 200);
    assert_eq!(code(&keyed(&apis[1], FENCE, "b", json!({})).await), (504, "IDEMPOTENCY_OUTCOME_UNKNOWN"));
    // The node that is off learns of this key only when it is used there.
    assert_eq!(keyed(&apis[1], FENCE, "c", json!({})).await.0, 200);
    hosts[0].start_again();
    let restarted = Api { http: client(), ..apis[0].clone() };
    for (key, status) in [("a", 200), ("b", 504), ("c", 200), ("c", 200)] {
        assert_eq!(keyed(&restarted, FENCE, key, json!({})).await.0, status, "{key}");
    }
    assert_eq!(total(), 3);

    for round in 0..5 {
        let (before, key) = (total(), format!("race{round}"));
        let send = |index: usize| keyed(&apis[index], FENCE, &key, json!({}));
        tokio::join!(send(1), send(2), send(1));
        assert_eq!((send(2).await.0, total()), (200, before + 1));
    }
}

#[tokio::test]
async fn a_secret_is_not_stored_and_a_damaged_record_still_counts() {
    let (hosts, _cores, apis) = cluster().await;
    let create = |index: usize| keyed(&apis[index], "POST /v1/tokens", "k", json!({"name": "new"}));
    let first = create(0).await;
    assert_eq!((first.0, &create(0).await), (201, &first));
    assert_eq!(code(&create(1).await), (409, "IDEMPOTENCY_RESULT_WITHHELD"));
    for host in &hosts {
        let mut files = std::fs::read_dir(host.root.join("var/lib/rhapsody/pcsd/requests")).unwrap();
        let path = files.next().unwrap().unwrap().path();
        assert!(
            !std::fs::read_to_string(&path).unwrap().contains(first.1["result"]["secret"].as_str().unwrap())
        );
        std::fs::write(path, "{").unwrap();
    }
    assert_eq!(code(&create(1).await), (504, "IDEMPOTENCY_OUTCOME_UNKNOWN"));
}
