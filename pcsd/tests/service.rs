//! The daemon as a process: starting, listening, logging in, ending.

use crate::common::*;
use serde_json::json;
use std::process::Command;
use std::time::{Duration, Instant};

/// With these settings, a daemon that waits for a silent client does so for far longer than [`PATIENCE`].
const PATIENT_DAEMON: &str = "[limits]\nheader_seconds = 300\n";
const PATIENCE: Duration = Duration::from_secs(60);
/// Load only adds time, so the fastest of several attempts shows what the daemon itself takes.
const ATTEMPTS_MAX: usize = 20;

fn fails(root: &std::path::Path, words: &[&str]) -> String {
    let output = Command::new(PROGRAM).args(words).env("RHAPSODY_ROOT", root).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let text = String::from_utf8(output.stderr).unwrap();
    assert!(text.lines().any(|line| line.starts_with("Error: ")), "{text}");
    text
}

#[tokio::test]
async fn tokens_authenticate_and_survive_a_restart() {
    let mut pcsd = Pcsd::start_with(PATIENT_DAEMON);
    assert_eq!(pcsd.get("", "/remote/check_auth").await, (401, r#"{"notauthorized":"true"}"#.into()));
    assert_eq!(pcsd.get("wrong", "/remote/check_auth").await.0, 401);
    let token = pcsd.token().await;
    assert_eq!(pcsd.get(&token, "/remote/check_auth").await, (200, r#"{"success":true}"#.into()));
    assert_eq!(pcsd.post(&token, "/remote/check_auth", &[("check_auth_only", "1")]).await.0, 200);
    assert_eq!(pcsd.get(&token, "/remote/nothing").await.0, 404);

    assert!(pcsd.terminate() < PATIENCE);
    pcsd.start_again();
    assert_eq!(pcsd.get(&token, "/remote/check_auth").await.0, 200);
    assert!(!pcsd.log().contains(&token) && !pcsd.log().contains(PASSWORD));
}

#[tokio::test]
async fn every_refused_login_looks_the_same() {
    let mut pcsd = Pcsd::start();
    set_password(&pcsd.root, "ann", "her password");
    set_password(&pcsd.root, "bob", "his password");
    let locked = Command::new(PROGRAM)
        .args(["passwd", "--lock", "bob"])
        .env("RHAPSODY_ROOT", &pcsd.root)
        .status()
        .unwrap();
    assert!(locked.success());
    let logins = [("ann", "wrong"), ("nobody", "wrong"), ("bob", "his password"), ("", "")];
    let mut fastest_ms = [u128::MAX; 4];
    for attempt in 1.. {
        for ((user, password), fastest) in logins.into_iter().zip(&mut fastest_ms) {
            let started = Instant::now();
            assert_eq!(pcsd.login(user, password).await, "", "{user}");
            *fastest = started.elapsed().as_millis().min(*fastest);
        }
        let (least, most) = (fastest_ms.iter().min().unwrap(), fastest_ms.iter().max().unwrap());
        assert!(*least >= 1000, "{fastest_ms:?}");
        if most - least < 300 {
            break;
        }
        assert!(attempt < ATTEMPTS_MAX, "{fastest_ms:?}");
        // The daemon would throttle further logins.
        pcsd.terminate();
        pcsd.start_again();
    }
    let token = pcsd.login("ann", "her password").await;
    assert_eq!(pcsd.get(&token, "/remote/check_host").await.0, 200, "may read");
    assert_eq!(pcsd.get(&token, "/remote/cluster_destroy").await, (403, "Permission denied".into()));
}

#[tokio::test]
async fn bad_settings_and_arguments_are_reported() {
    let pcsd = Pcsd::start();
    let temp = new_root();
    let root = temp.path();
    let settings = root.join("etc/rhapsody/pcsd.toml");
    std::fs::write(&settings, format!("port = {}\naddresses = ['127.0.0.1']", pcsd.port)).unwrap();
    assert!(fails(root, &[]).contains(&format!("port {} of 127.0.0.1 is in use", pcsd.port)));
    std::fs::write(&settings, "prot = 1").unwrap();
    let text = fails(root, &[]);
    assert!(text.contains("pcsd.toml") && text.contains("prot"), "{text}");
    std::fs::write(&settings, "").unwrap();
    std::fs::write(root.join("var/lib/rhapsody/pcsd/pcsd.key"), "no key").unwrap();
    assert!(fails(root, &[]).contains("pcsd.key"));
    assert!(fails(root, &["start"]).contains("unknown arguments: start"));
    assert!(fails(root, &["passwd", "a:b"]).contains("not a user name"));
}

#[tokio::test]
async fn bodies_are_bounded_and_slow_clients_do_not_stop_others() {
    let pcsd = Pcsd::start_with(&format!("{PATIENT_DAEMON}body_bytes = 1000\n"));
    let token = pcsd.token().await;
    let long = "x".repeat(2000);
    assert_eq!(pcsd.post(&token, "/remote/check_auth", &[("a", &long)]).await.0, 413);
    let _idle: Vec<_> =
        (0..50).map(|_| std::net::TcpStream::connect(("127.0.0.1", pcsd.port)).unwrap()).collect();
    let started = Instant::now();
    assert_eq!(pcsd.get(&token, "/remote/check_auth").await.0, 200);
    assert!(started.elapsed() < PATIENCE);
}

#[test]
fn a_connection_without_a_handshake_is_closed() {
    let pcsd = Pcsd::start_with("[limits]\nheader_seconds = 1\n");
    let mut idle = std::net::TcpStream::connect(("127.0.0.1", pcsd.port)).unwrap();
    idle.set_read_timeout(Some(PATIENCE)).unwrap();
    assert_eq!(std::io::Read::read(&mut idle, &mut [0; 1]).unwrap(), 0);
}

#[tokio::test]
async fn api_v2_responds_in_the_format_of_pcs() {
    let pcsd = Pcsd::start();
    let token = pcsd.token().await;
    let run = "/api/v2/task/run";
    let error = |text: &str| json!({"http_code": 400, "http_error": "Bad Request", "error_message": text});
    for (body, text) in [
        ("{", "Malformed JSON data."),
        (r#"{"command_name":"a","params":{}}"#, "Required key \"options\" is missing in request body."),
        (
            r#"{"command_name":"a","params":{},"options":{},"z":1}"#,
            "Request body contains unexpected keys: z.",
        ),
    ] {
        assert_eq!(pcsd.post_json(&token, run, body).await, (400, error(text)));
    }
    let (status, text) = pcsd.post(&token, run, &[("a", "b")]).await;
    assert_eq!(status, 400);
    assert!(text.contains("Request body is missing, has wrong format or wrong/missing headers."));
    assert_eq!(pcsd.get(&token, run).await.0, 405);
    assert_eq!(
        pcsd.post_json("", run, "{}").await,
        (401, json!({"http_code": 401, "http_error": "Unauthorized", "error_message": null}))
    );
    let answer = pcsd.run_command(&token, "no.such", json!({})).await;
    assert_eq!((codes(&answer), &answer["task_finish_type"]), (vec!["COMMAND_UNKNOWN"], &json!("FAIL")));
    let answer = pcsd.run_command(&token, "rhapsody.host.deauth", json!({"hosts": 5})).await;
    assert_eq!(codes(&answer), ["COMMAND_INVALID_PAYLOAD"]);

    let body = json!({"command_name": "rhapsody.host.list", "params": {}, "options": {}}).to_string();
    let (_, created) = pcsd.post_json(&token, "/api/v2/task/create", &body).await;
    let ident = created["task_ident"].as_str().unwrap();
    let deadline = Instant::now() + PATIENCE;
    let result = loop {
        let (status, text) = pcsd.get(&token, &format!("/api/v2/task/result?task_ident={ident}")).await;
        assert_eq!(status, 200);
        let result: serde_json::Value = serde_json::from_str(&text).unwrap();
        if result["state"] == "FINISHED" {
            break result;
        }
        assert!(Instant::now() < deadline);
    };
    assert_eq!((&result["task_finish_type"], &result["result"]), (&json!("SUCCESS"), &json!({})));
    set_password(&pcsd.root, "ann", "her password");
    let other = pcsd.login("ann", "her password").await;
    assert_eq!(pcsd.get(&other, &format!("/api/v2/task/result?task_ident={ident}")).await.0, 404);
    assert_eq!(pcsd.get(&token, "/api/v2/task/result").await.0, 400);
}

#[tokio::test]
async fn hosts_are_authenticated_and_their_certificates_pinned() {
    let (one, mut two) = (Pcsd::start(), Pcsd::start());
    let token = one.token().await;
    let dest = json!([{"addr": "127.0.0.1", "port": two.port}]);
    let hosts = |password: &str| json!({"hosts": {"n2": {"username": "hacluster", "password": password, "dest_list": dest}}});
    let wrong = one.run_command(&token, "auth.auth_hosts", hosts("wrong")).await;
    assert_eq!(codes(&wrong), ["INCORRECT_CREDENTIALS"]);
    assert_eq!(wrong["command"]["params"]["hosts"]["n2"]["password"], "***");
    let right = one.run_command(&token, "auth.auth_hosts", hosts(PASSWORD)).await;
    assert_eq!(codes(&right), ["AUTHORIZATION_SUCCESSFUL"]);
    let list = one.run_command(&token, "rhapsody.host.list", json!({})).await;
    assert_eq!(list["result"]["n2"]["cert_sha256"].as_str().unwrap().len(), 64);
    assert!(list["result"]["n2"].get("token").is_none());
    let nodes = json!({"nodes": ["n2", "n3"]});
    let status = one.run_command(&token, "rhapsody.pcsd.status", nodes.clone()).await;
    assert_eq!(status["result"], json!({"n2": "Online", "n3": "Unable to authenticate"}));

    // Another host at the same address has another certificate.
    two.terminate();
    std::fs::remove_file(two.root.join("var/lib/rhapsody/pcsd/pcsd.key")).unwrap();
    std::fs::remove_file(two.root.join("var/lib/rhapsody/pcsd/pcsd.crt")).unwrap();
    two.start_again();
    let status = one.run_command(&token, "rhapsody.pcsd.status", nodes.clone()).await;
    assert_eq!(status["result"]["n2"], "Unable to authenticate");

    let gone = one.run_command(&token, "rhapsody.host.deauth", json!({"hosts": ["n9"]})).await;
    assert_eq!(codes(&gone), ["HOST_NOT_FOUND"]);
    one.run_command(&token, "rhapsody.host.deauth", json!({"hosts": ["n2"]})).await;
    let list = one.run_command(&token, "rhapsody.host.list", json!({})).await;
    assert_eq!(list["result"], json!({}));
}

#[tokio::test]
async fn a_shutdown_does_not_wait_for_clients() {
    let mut pcsd = Pcsd::start_with(PATIENT_DAEMON);
    let url = pcsd.url("/remote/auth");
    let mut slow = std::net::TcpStream::connect(("127.0.0.1", pcsd.port)).unwrap();
    std::io::Write::write_all(&mut slow, &[22, 3, 1]).unwrap();
    // A refused login takes a second, so it is still pending at the shutdown.
    let refused = tokio::spawn(async move {
        client().post(url).form(&[("username", "joe"), ("password", "wrong")]).send().await
    });
    while !pcsd.root.join("run/rhapsody/pcsd.sock").exists() {
        tokio::task::yield_now().await;
    }
    tokio::time::sleep(Duration::from_millis(200)).await;
    let time = tokio::task::spawn_blocking(move || pcsd.terminate()).await.unwrap();
    assert!(time < PATIENCE, "{time:?}");
    let _ = refused.await;
}

#[tokio::test]
async fn a_hung_host_does_not_hold_up_the_others() {
    let (one, two) = (Pcsd::start(), Pcsd::start());
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let token = one.token().await;
    let made_elsewhere = "0123456789abcdef0123456789abcdef";
    let host =
        |port: u16| json!({"token": made_elsewhere, "dest_list": [{"addr": "127.0.0.1", "port": port}]});
    let accept = json!({"token": made_elsewhere});
    let answer = two.run_command(&two.token().await, "rhapsody.pcsd.accept_token", accept).await;
    assert_eq!(
        (&answer["task_finish_type"], &answer["command"]["params"]["token"]),
        (&json!("SUCCESS"), &json!("***"))
    );
    let port = silent.local_addr().unwrap().port();
    let add = json!({"hosts_to_add": {"two": host(two.port), "silent": host(port)}});
    one.run_command(&token, "auth.known_hosts_change", add).await;
    for attempt in 1.. {
        let started = Instant::now();
        let status =
            one.run_command(&token, "rhapsody.pcsd.status", json!({"nodes": ["silent", "two"]})).await;
        // The status waits for 2 s, and an ordinary request for at least 10 s.
        let time = started.elapsed();
        if status["result"] == json!({"silent": "Offline", "two": "Online"}) && time < Duration::from_secs(4)
        {
            break;
        }
        assert!(attempt < ATTEMPTS_MAX, "after {time:?}: {status}");
    }
    // A known host without a pin gets one at the first connection.
    let list = one.run_command(&token, "rhapsody.host.list", json!({})).await;
    assert!(
        list["result"]["two"]["cert_sha256"].is_string() && list["result"]["silent"]["cert_sha256"].is_null()
    );
    two.run_command(&two.token().await, "rhapsody.pcsd.deauth", json!({})).await;
    let status = one.run_command(&token, "rhapsody.pcsd.status", json!({"nodes": ["two"]})).await;
    assert_eq!(status["result"], json!({"two": "Unable to authenticate"}));
}

#[test]
fn the_owner_of_the_tree_needs_no_token_on_the_local_socket() {
    use std::io::{Read, Write};
    let pcsd = Pcsd::start();
    let socket = pcsd.root.join("run/rhapsody/pcsd.sock");
    let mut stream = std::os::unix::net::UnixStream::connect(&socket).unwrap();
    let body = r#"{"command_name":"rhapsody.host.list","params":{},"options":{}}"#;
    write!(
        stream,
        "POST /api/v2/task/run HTTP/1.1\r\nhost: n\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    assert!(answer.starts_with("HTTP/1.1 200") && answer.contains("SUCCESS"), "{answer}");
    assert!(answer.contains("x-content-type-options: nosniff"), "{answer}");
}
