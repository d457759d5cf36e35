//! pcsd starts on the files that earlier releases wrote (`tests/fixtures`), and refuses those of later ones.

mod openapi;

use crate::common::*;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::{Value, json};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../tests/fixtures").join(name)
}

/// Creates a root directory with the files of a fixture. Returns it and the port that its settings name.
fn install(name: &str) -> (TempDir, u16) {
    let (root, port) = (new_root(), free_port());
    assert!(
        Command::new("cp")
            .arg("-r")
            .arg(fixture(name).join("var"))
            .arg(root.path())
            .status()
            .unwrap()
            .success()
    );
    // The tokens of format 1 would expire as the fixture ages.
    let lifetimes = if name == "format-0" { "" } else { "[tokens]\nuser_hours = 0\nhost_hours = 1000000\n" };
    let settings = format!("port = {port}\naddresses = ['127.0.0.1']\n{lifetimes}");
    fs::write(root.path().join("etc/rhapsody/pcsd.toml"), settings).unwrap();
    (root, port)
}

fn read_json(path: PathBuf) -> Value {
    serde_json::from_slice(&fs::read(path).unwrap()).unwrap()
}

/// Makes all tokens years old.
pub fn age_tokens(path: PathBuf) {
    use sha2::Digest;
    let mut file = read_json(path.clone());
    for token in file["tokens"].as_array_mut().unwrap() {
        token["created"] = json!(1_000_000);
    }
    file["sha256"] = json!(hex::encode(sha2::Sha256::digest(file["tokens"].to_string())));
    fs::write(path, file.to_string()).unwrap();
}

#[tokio::test]
async fn files_of_every_release_are_opened() {
    for name in
        ["format-0", "format-1", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0"]
    {
        let (root, port) = install(name);
        let own = root.path().join("var/lib/rhapsody/pcsd");
        if name == "format-0" {
            age_tokens(own.join("tokens.json"));
        }
        let mut pcsd = Pcsd::run(root, port);
        let token = |user: &str| fs::read_to_string(fixture(name).join(format!("{user}.token"))).unwrap();
        let host =
            read_json(own.join("known-hosts"))["known_hosts"]["n1"]["token"].as_str().unwrap().to_owned();
        for (token, code) in [(&token("joe"), 200), (&host, 200), (&token("eve"), 401)] {
            assert_eq!(pcsd.get(token, "/remote/check_auth").await.0, code, "{name}");
        }
        let checkpoints = pcsd.run_command(&token("joe"), "rhapsody.config.checkpoints", json!({})).await;
        assert_eq!(checkpoints["task_finish_type"], "SUCCESS", "{checkpoints}");
        let change = pcsd.run_command(&token("joe"), "rhapsody.stonith.history_cleanup", json!({})).await;
        assert_eq!(codes(&change), ["NOT_AUTHORIZED"]);
        assert_eq!(pcsd.login("joe", "secret").await.len(), 64);
        assert_eq!(read_json(own.join("tokens.json"))["format_version"], 1);
        let hosts = pcsd.run_command(&host, "rhapsody.host.list", json!({})).await;
        assert!(hosts["result"].to_string().contains("10.77.0.13"), "{hosts}");

        let tarball = BASE64_STANDARD.encode(fs::read(fixture(name).join("backup.tar.bz2")).unwrap());
        let restored = pcsd
            .run_command(&host, "rhapsody.config.restore", json!({"tarball": tarball, "local": true}))
            .await;
        assert_eq!(restored["task_finish_type"], "SUCCESS", "{restored}");

        // A migrated token ends with the password, like any other.
        pcsd.terminate();
        set_password(&pcsd.root, "joe", "another");
        pcsd.start_again();
        assert_eq!(pcsd.get(&token("joe"), "/remote/check_auth").await.0, 401);
    }
}

#[tokio::test]
async fn api_tokens_of_every_release_stay_valid_or_revoked() {
    for name in [
        "c8ab2d3",
        "0.3.0-witness",
        "0.4.0-witness",
        "0.5.0-witness",
        "0.6.0-witness",
        "0.7.0-witness",
        "0.8.0-witness",
        "0.9.0-witness",
    ] {
        check_api_tokens(&fixture(name)).await;
    }
}

async fn check_api_tokens(fixture: &Path) {
    let (root, port) = install("format-1");
    let mut tokens = read_json(fixture.join("var/lib/rhapsody/api-tokens.json"));
    // They would expire as the fixture ages. A record that is edited cannot keep its checksum.
    let in_an_hour = rhapsody_host::unix_seconds() + 3600;
    for record in tokens["records"].as_array_mut().unwrap() {
        if record["token"]["expires_at"].as_u64().unwrap() < in_an_hour {
            record["token"]["expires_at"] = json!(in_an_hour);
            record.as_object_mut().unwrap().remove("checksum");
        }
    }
    fs::write(root.path().join("var/lib/rhapsody/api-tokens.json"), tokens.to_string()).unwrap();
    let pcsd = Pcsd::run(root, port);
    let limited = fixture.join("limited.token").exists().then_some(("limited", 403));
    for (name, status) in [("valid", 200), ("revoked", 401)].into_iter().chain(limited) {
        let token = fs::read_to_string(fixture.join(format!("{name}.token"))).unwrap();
        let response = client().get(pcsd.url("/v1/tokens")).bearer_auth(token.trim()).send().await.unwrap();
        assert_eq!(response.status(), status, "{name}");
    }
}

#[tokio::test]
async fn newer_formats_are_refused_and_left_untouched() {
    const NEWER: &str = r#"{"format_version":9}"#;
    let (root, port) = install("format-1");
    let state = root.path().join("var/lib/rhapsody");
    for (name, text, args) in [
        ("format", "9", &[][..]),
        ("pcsd/tokens.json", NEWER, &[]),
        ("pcsd/users.json", NEWER, &["passwd", "--lock", "joe"]),
    ] {
        let original = fs::read(state.join(name)).unwrap_or_default();
        fs::write(state.join(name), text).unwrap();
        let output = Command::new("timeout")
            .args(["20", PROGRAM])
            .args(args)
            .env("RHAPSODY_ROOT", root.path())
            .output();
        let error = String::from_utf8(output.unwrap().stderr).unwrap();
        assert!(error.contains("has format 9"), "{name}: {error}");
        assert_eq!(fs::read_to_string(state.join(name)).unwrap(), text);
        fs::write(state.join(name), original).unwrap();
    }
    set_password(root.path(), "hacluster", PASSWORD);
    let pcsd = Pcsd::run(root, port);
    let token = pcsd.token().await;
    let cib = format!("<!-- rhapsody {NEWER} -->\n<cib/>");
    for (name, text, command) in [
        ("pcsd/known-hosts", NEWER, "rhapsody.host.list"),
        ("pcsd/pcs_settings.conf", NEWER, "rhapsody.permissions.list"),
        ("cib/999.xml", &cib, "rhapsody.config.backup"),
    ] {
        fs::write(state.join(name), text).unwrap();
        let answer = pcsd.run_command(&token, command, json!({})).await;
        assert!(answer["reports"].to_string().contains("has format 9"), "{name}: {answer}");
        assert_eq!(fs::read_to_string(state.join(name)).unwrap(), text);
    }
}

#[tokio::test]
async fn the_logged_commands_of_a_release_are_read() {
    let (root, port) = install("0.4.0");
    let hosts = read_json(root.path().join("var/lib/rhapsody/pcsd/known-hosts"));
    let token = hosts["known_hosts"]["n1"]["token"].as_str().unwrap();
    // The journal has some commands too.
    fs::remove_file(root.path().join("var/log/rhapsody/journal.jsonl")).unwrap();
    let pcsd = Pcsd::run(root, port);
    let events = pcsd.run_command(token, "rhapsody.log", json!({"from": 0, "to": u32::MAX})).await;
    assert!(events["result"].to_string().contains("/etc/site.conf"), "{events}");
}
