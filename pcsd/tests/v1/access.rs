//! Tokens, and the limits of requests.

use super::*;
use crate::fake_core::FakeCore;
use std::io::{Read, Write};
use std::sync::Arc;
use std::time::{Duration, Instant};

#[tokio::test]
async fn every_route_refuses_expired_revoked_and_under_scoped_tokens() {
    let pcsd = Pcsd::start();
    let admin = Api::superuser(&pcsd).await;
    let expired = admin.new_token("expired", "full", "1s").await;
    let revoked = admin.new_token("revoked", "full", "1h").await;
    assert_eq!(revoked.call("DELETE /v1/tokens/revoked").await.0, 200);
    let mut scoped = Vec::new();
    for scope in ["read", "write", "full"] {
        scoped.push(admin.new_token(scope, scope, "1h").await);
    }
    let deadline = Instant::now() + Duration::from_secs(60);
    while expired.call("GET /v1/tasks").await.0 == 200 {
        assert!(Instant::now() < deadline, "the token does not expire");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let (document, mut public) = (admin.call("GET /v1/openapi.json").await.1, Vec::new());
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap() {
            let lowest_scope = match operation["x-permission"].as_str() {
                None => {
                    public.push(path);
                    continue;
                }
                Some("read") => 0,
                Some("write") => 1,
                Some("grant" | "full") => 2,
                Some(_) => 3,
            };
            let may_be_for_readers =
                method == "get" || path.starts_with("/v1/commands/") || path.starts_with("/v1/tasks");
            assert!(lowest_scope > 0 || may_be_for_readers, "{method} {path}");
            // The unknown parameter stops an authorised request before it does anything.
            let line = format!("{} {}?unknown=1", method.to_uppercase(), path.replace("{id}", "x"));
            for invalid in [&expired, &revoked] {
                assert_eq!(invalid.call(&line).await.0, 401, "{line}");
            }
            for (scope, api) in scoped.iter().enumerate() {
                assert_eq!(api.call(&line).await.0, if scope < lowest_scope { 403 } else { 400 }, "{line}");
            }
        }
    }
    assert_eq!(
        public,
        [
            "/v1/login",
            "/health",
            "/v1/resources/{id}/health",
            "/v1/openapi.json",
            "/openapi.json",
            "/docs",
            "/remote/auth"
        ]
    );
    assert_eq!(scoped[2].send("POST /v1/commands/rhapsody.token.sync", json!({"records": []})).await.0, 403);
    for (api, status) in [(&expired, 401), (&revoked, 401), (&scoped[1], 403)] {
        let request = api.request("GET /remote/get_configs").header("cookie", "CIB_user=hacluster");
        assert_eq!(request.send().await.unwrap().status(), status);
    }
}

#[tokio::test]
async fn a_login_gives_a_token_only_for_the_right_password() {
    let pcsd = Pcsd::start();
    let anonymous = Api { http: client(), base: pcsd.url(""), token: String::new() };
    let log_in =
        |password| anonymous.send("POST /v1/login", json!({"username": "hacluster", "password": password}));
    let (status, problem) = log_in(json!("wrong")).await;
    assert_eq!((status, &problem["code"]), (401, &json!("INCORRECT_CREDENTIALS")));
    assert_eq!(log_in(json!(null)).await.0, 422);
    let token = log_in(json!(PASSWORD)).await.1["token"].as_str().unwrap().to_owned();
    assert_eq!(Api { token, ..anonymous.clone() }.call("GET /v1/tokens").await.0, 200);
}

#[tokio::test]
async fn internal_commands_are_served_but_not_described() {
    let pcsd = Pcsd::start();
    let admin = Api::superuser(&pcsd).await;
    let document = admin.call("GET /v1/openapi.json").await.1;
    let internal =
        rhapsody_requests::COMMANDS.iter().map(|row| row.signature).chain(rhapsody_ops::signatures());
    for command in internal.filter(|command| rhapsody_requests::declaration(command.name).unwrap().internal) {
        let path = format!("/v1/commands/{}", command.name);
        assert!(document["paths"].get(&path).is_none(), "{path}");
        // The unknown parameter stops the request once its route is found.
        assert_eq!(admin.call(&format!("POST {path}?unknown=1")).await.0, 400, "{path}");
    }
}

#[tokio::test]
async fn tokens_outlive_their_node_and_a_node_that_was_off_learns_of_revocations() {
    let (mut hosts, login) = three().await;
    let set_up = hosts[0].run_command(&login, "cluster.setup", three_nodes(json!({}))).await;
    assert_eq!(set_up["task_finish_type"], "SUCCESS", "{set_up}");
    let admin = Api::superuser(&hosts[0]).await;
    let old = Api { base: hosts[2].url(""), ..admin.new_token("old", "read", "1h").await };
    assert_eq!(old.call("GET /v1/tokens/old").await.1["scope"], "read");
    assert_eq!(admin.send("POST /v1/tokens", json!({"name": "old"})).await.0, 409);

    hosts[2].terminate();
    let new = Api { base: hosts[2].url(""), http: client(), ..admin.new_token("new", "read", "1h").await };
    let (status, problem) = admin.call("DELETE /v1/tokens/old").await;
    assert_eq!((status, &problem["code"]), (424, &json!("TOKEN_REVOCATION_FAILED")), "{problem}");
    assert_eq!(problem["reports"][0]["context"]["node"], "n3");
    hosts[0].terminate();
    hosts[2].start_again();
    assert_eq!(Api { http: client(), ..old }.call("GET /v1/tokens").await.0, 401);
    assert_eq!(new.call("GET /v1/tokens").await.0, 200);
}

fn connect(pcsd: &Pcsd) -> impl Read + Write + use<> {
    let socket = std::net::TcpStream::connect(("127.0.0.1", pcsd.port)).unwrap();
    socket.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
    socket.set_write_timeout(Some(Duration::from_secs(60))).unwrap();
    let tls = Arc::new(rhapsody_tls::tls_config(None).unwrap().0);
    let connection = rustls::ClientConnection::new(tls, "localhost".try_into().unwrap()).unwrap();
    rustls::StreamOwned::new(connection, socket)
}

/// Sends the head of a request with a long body and a wrong token, and reads the refusal.
fn refused_before_its_body(pcsd: &Pcsd, path: &str) -> impl Write + use<> {
    let mut socket = connect(pcsd);
    let headers = "host: n\r\nauthorization: Bearer wrong\r\ncontent-length: 4000000\r\n";
    socket.write_all(format!("POST {path} HTTP/1.1\r\n{headers}\r\n").as_bytes()).unwrap();
    let mut response = String::new();
    socket.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 401"), "{path}: {response}");
    socket
}

#[test]
fn a_refused_client_can_finish_sending_its_body() {
    let pcsd = Pcsd::start();
    for path in ["/v1/tokens", "/remote/put_file", "/api/v2/task/run"] {
        refused_before_its_body(&pcsd, path).write_all(&vec![b' '; 4_000_000]).expect(path);
    }
}

#[test]
fn a_refused_client_that_keeps_sending_is_disconnected() {
    let pcsd = Pcsd::start();
    let mut socket = refused_before_its_body(&pcsd, "/v1/tokens");
    let is_disconnected = (0..600).any(|_| {
        std::thread::sleep(Duration::from_millis(100));
        socket.write_all(b" ").and_then(|()| socket.flush()).is_err()
    });
    assert!(is_disconnected);
}

#[tokio::test]
async fn oversized_and_slow_requests_change_nothing() {
    let pcsd = Pcsd::start_with("[limits]\nbody_bytes = 1000\nbody_seconds = 1\nheader_seconds = 2\n");
    let core = FakeCore::start(&pcsd.root);
    let (before, token) = (core.cib(), pcsd.token().await);
    let chunk = format!("transfer-encoding: chunked\r\n\r\n800\r\n{}", " ".repeat(2048));
    for (rest, status) in [
        ("content-length: 1001\r\n\r\n", Some("413")),
        (&chunk, Some("413")),
        ("content-length: 99\r\n\r\n{\"batch-limit\": \"1\"}", Some("408")),
        (&format!("{}\r\n", "x: y\r\n".repeat(200)), Some("431")),
        ("content-len", None),
    ] {
        let mut socket = connect(&pcsd);
        let head = "PUT /v1/properties HTTP/1.1\r\nhost: n\r\ncontent-type: application/json\r\n";
        socket.write_all(format!("{head}authorization: Bearer {token}\r\n{rest}").as_bytes()).unwrap();
        let mut response = String::new();
        let end = socket.read_to_string(&mut response).map_err(|error| error.kind());
        assert_ne!(end, Err(std::io::ErrorKind::WouldBlock), "the connection stays open");
        assert_eq!(response.split(' ').nth(1), status, "{response}");
    }
    assert_eq!(core.cib(), before);
}

#[tokio::test]
async fn listeners_leave_room_for_requests_and_monitoring_answers_without_a_cluster() {
    let pcsd = Pcsd::start_with("[limits]\nconnections_per_address = 4\n");
    let admin = Api::superuser(&pcsd).await;
    let mut listeners = Vec::new();
    for _ in 0..10 {
        listeners.push(admin.request("GET /v1/events").send().await.unwrap());
    }
    let reader = admin.new_token("prometheus", "read", "1h").await;
    let (status, metrics) = reader.call("GET /metrics").await;
    for line in
        ["rhapsody_cluster_up 0", "rhapsody_api_event_listeners 10", "responses_total{code=\"201\"} 1"]
    {
        assert!(status == 200 && metrics.as_str().unwrap().contains(line), "{metrics}");
    }
    assert_eq!(reader.call("GET /health").await, (503, json!({"healthy": false})));
    assert_eq!(reader.call("GET /v1/cluster").await.1["code"], "CLUSTER_NOT_RUNNING");
    assert!(reader.call("GET /docs").await.1.as_str().unwrap().contains("/v1/resources/{id}/move"));
}
