//! Every route that changes something can be repeated, or says that it needs an `Idempotency-Key`.

use super::*;
use crate::fake_core::FakeCore;

/// Requests for a stopped cluster of three hosts, for a new host, and for a fake core.
const STOPPED: &str = include_str!("repeat_stopped.txt");
const SETUP: &str = include_str!("repeat_setup.txt");
const RUNNING: &str = include_str!("repeat_running.txt");
/// Requests that need a real cluster. The live tests send them.
const LIVE: &str = include_str!("../../../tests/tests/live/repeat.txt");
/// The only routes outside `/v1/commands` that need a key.
const NEED_A_KEY: [&str; 15] = [
    "move_resource",
    "move_group",
    "move_clone",
    "restart_resource",
    "restart_group",
    "restart_clone",
    "ban_resource",
    "ban_group",
    "ban_clone",
    "fence_node",
    "create_volume",
    "attach_disk",
    "promote_copy",
    "adopt_volume",
    "abandon_volume",
];

/// Each line is `METHOD PATH BODY`. A path without a slash is a command's name. A line with `$` is a shell command.
fn requests(text: &str) -> impl Iterator<Item = (&str, String, &str)> {
    text.lines().filter(|line| !line.is_empty() && !line.starts_with(['#', '$'])).map(|line| {
        let mut words = line.splitn(3, ' ');
        let (method, path) = (words.next().unwrap(), words.next().unwrap());
        let path = if path.starts_with('/') { path.to_owned() } else { format!("/v1/commands/{path}") };
        (method, path, words.next().unwrap_or("{}"))
    })
}

fn is_instance_of(template: &str, path: &str) -> bool {
    let (template, path) = (template.split('/'), path.split('?').next().unwrap().split('/'));
    template.clone().count() == path.clone().count()
        && template.zip(path).all(|(expected, found)| expected == found || expected == "{id}")
}

#[tokio::test]
async fn every_change_is_tested_or_says_that_it_needs_a_key() {
    let pcsd = Pcsd::start();
    let document = Api::superuser(&pcsd).await.call("GET /v1/openapi.json").await.1;
    let mut untested = Vec::new();
    for (template, methods) in document["paths"].as_object().unwrap() {
        for (method, operation) in methods.as_object().unwrap().iter().filter(|(method, _)| *method != "get")
        {
            let (name, command) =
                (operation["operationId"].as_str().unwrap(), template.strip_prefix("/v1/commands/"));
            let is_read = command
                .and_then(rhapsody_requests::declaration)
                .is_some_and(|command| command.effect == rhapsody_requests::Effect::Read);
            // These leave the cluster as it is.
            if is_read
                || name.starts_with("diagnose_")
                || name.starts_with("logs_")
                || ["login", "pcs_login", "cancel_task"].contains(&name)
            {
                continue;
            }
            assert!(operation["parameters"].to_string().contains("Idempotency-Key"), "{name} takes no key");
            let is_idempotent = operation["x-idempotent"].as_bool().unwrap();
            assert!(
                is_idempotent || command.is_some() || NEED_A_KEY.contains(&name),
                "{name} needs `idempotent` in its row and a `fulfilled` function, or a place in NEED_A_KEY"
            );
            let mut tested = [STOPPED, SETUP, RUNNING, LIVE].into_iter().flat_map(requests);
            if is_idempotent
                && !tested.any(|(verb, path, _)| {
                    verb.eq_ignore_ascii_case(method) && is_instance_of(template, &path)
                })
            {
                untested.push(format!("{} {template}", method.to_uppercase()));
            }
        }
    }
    assert!(
        untested.is_empty(),
        "add a request to pcsd/tests/v1/repeat_running.txt or repeat_stopped.txt, or to tests/tests/live/repeat.txt, \
         for {untested:#?}; or declare the command `not_idempotent`"
    );
}

/// Sends each request with a key, again with that key, and again without. `state` is what a repetition must not change.
/// It also replaces `STATE` in a body.
async fn repeat_each(api: &Api, text: &str, state: impl Fn() -> String) {
    let mut faults = Vec::new();
    for (number, (method, path, body)) in requests(text).enumerate() {
        let body = body.replace("STATE", json!(state()).to_string().trim_matches('"'));
        let request = || {
            api.request(&format!("{method} {path}"))
                .header("content-type", "application/json")
                .body(body.clone())
        };
        let with_key = || answer(request().header("idempotency-key", number));
        let first = with_key().await;
        let after_first = state();
        let (replayed, second) = (with_key().await, answer(request()).await);
        if first.0 >= 300 || first.1["changed"] != true {
            faults.push(format!("{method} {path} changes nothing: {}", first.1));
        } else if replayed != first {
            faults.push(format!("{method} {path} has another answer for the same key: {}", replayed.1));
        } else if second.0 >= 500 || second.1["changed"] != false || state() != after_first {
            faults.push(format!("{method} {path} cannot be repeated: {}", second.1));
        }
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[tokio::test]
async fn a_repetition_changes_nothing_in_a_running_cluster() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let outdated = crate::fake_core::CIB.replace("pacemaker-3.9", "pacemaker-3.5");
    core.state.lock().unwrap().cib = rhapsody_cib::Cib::parse(&outdated).unwrap();
    repeat_each(&Api::superuser(&pcsd).await, RUNNING, || core.cib()).await;
}

#[tokio::test]
async fn a_repetition_changes_nothing_in_a_stopped_cluster() {
    let hosts = [(); 3].map(|()| Pcsd::start());
    std::fs::write(hosts[0].root.join("etc/web.conf"), "to be copied").unwrap();
    let mut text = STOPPED.replace("PASSWORD", PASSWORD);
    for (number, host) in (1..).zip(&hosts) {
        text = text.replace(&format!("PORT{number}"), &host.port.to_string());
    }
    let conf =
        || std::fs::read_to_string(hosts[0].root.join("etc/corosync/corosync.conf")).unwrap_or_default();
    repeat_each(&Api::superuser(&hosts[0]).await, &text, conf).await;
}

#[tokio::test]
async fn plain_routes_form_a_cluster_and_a_repetition_changes_nothing() {
    let pcsd = Pcsd::start();
    let text = SETUP.replace("PASSWORD", PASSWORD).replace("PORT", &pcsd.port.to_string());
    let conf = || std::fs::read_to_string(pcsd.root.join("etc/corosync/corosync.conf")).unwrap_or_default();
    let api = Api::superuser(&pcsd).await;
    let advice = async || api.call("POST /v1/commands/rhapsody.status").await.1["detail"].to_string();
    assert!(advice().await.contains("'rhapsody cluster setup'"));
    repeat_each(&api, &text, conf).await;
    assert!(advice().await.contains("'rhapsody cluster start'"));
    let (status, answer) = api.call("POST /v1/cluster/stop?wait=5").await;
    assert_eq!(status, 200, "a stopped node has nothing to wait for: {answer}");
}
