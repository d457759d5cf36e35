//! Duties that panic or hang, and the exchanges of a quiet cluster. Only a debug build can plant a fault.
#![cfg(debug_assertions)]

use crate::common::*;
use crate::fake_core::{CIB, FakeCore};
use crate::together::cluster;
use rhapsody_reports::core::Request;
use serde_json::json;

async fn status(pcsd: &Pcsd, token: &str, full: bool) -> String {
    let answer = pcsd.run_command(token, "rhapsody.status", json!({"full": full})).await;
    answer["result"]["text"].as_str().unwrap_or_else(|| panic!("{answer}")).to_owned()
}

/// The name of each duty, and whether its last step has succeeded.
async fn results(pcsd: &Pcsd, token: &str) -> Vec<(String, bool)> {
    let scrape = client().get(pcsd.url("/metrics")).bearer_auth(token).send().await.unwrap();
    let metrics = scrape.text().await.unwrap();
    metrics
        .lines()
        .filter_map(|line| line.strip_prefix("rhapsody_duty_last_success{duty=\"")?.split_once("\"} "))
        .map(|(name, value)| (name.to_owned(), value.parse() == Ok(1.0_f64)))
        .collect()
}

#[tokio::test]
async fn sound_duties_get_one_line_which_names_those_that_are_off() {
    let pcsd = Pcsd::start();
    let (_core, token) = (FakeCore::start(&pcsd.root), pcsd.token().await);
    until(async || status(&pcsd, &token, true).await.contains("\nDuties (this node): no errors\n\n")).await;
    let request = json!({"options": {"sync_thread_disable": ""}});
    pcsd.run_command(&token, rhapsody_requests::UPDATE_SYNC_OPTIONS.name, request).await;
    until(async || status(&pcsd, &token, true).await.contains("sync-hosts are off\n\n")).await;
}

async fn each_duty_has(fault: &str) {
    let mut pcsd = Pcsd::start();
    let (core, token) = (FakeCore::start(&pcsd.root), pcsd.token().await);
    until(async || results(&pcsd, &token).await.iter().filter(|(_, is_ok)| *is_ok).count() > 21).await;
    assert!(!status(&pcsd, &token, false).await.to_lowercase().contains("dut"));
    std::fs::create_dir_all(pcsd.root.join("var/lib/pcsd")).unwrap();
    until(async || pcsd.root.join("var/lib/pcsd/pcsd.key").exists()).await;
    for (name, _) in results(&pcsd, &token).await {
        pcsd.restart_with_fault(&format!("{name}:{fault}"));
        println!("{name}");
        until(async || pcsd.log().contains(&format!("the duty {name} has"))).await;
        let warning = format!("The duty {name} of rhapsody-pcsd keeps failing");
        until(async || status(&pcsd, &token, false).await.contains(&warning)).await;
        until(async || status(&pcsd, &token, true).await.contains(&format!("  {name}: failed"))).await;
        until(async || results(&pcsd, &token).await.iter().all(|(other, is_ok)| *is_ok == (*other != name)))
            .await;
        let scrape = client().get(pcsd.url("/metrics")).bearer_auth(&token).send().await.unwrap();
        let metrics = scrape.text().await.unwrap();
        assert!(metrics.contains(&format!("rhapsody_duty_failing{{duty=\"{name}\"}} 1")), "{metrics}");

        // Another duty still does its work.
        if name == "observe" || name == "mirror-files" {
            core.state.lock().unwrap().asked.clear();
            core.state.lock().unwrap().event += 1;
            let is_start_state = |request: &Request| matches!(request, Request::GetAttribute { .. });
            until(async || core.state.lock().unwrap().asked.iter().any(is_start_state)).await;
        } else {
            let copy = pcsd.root.join("var/lib/pcsd/pcsd.crt");
            let ours = pcsd.root.join("var/lib/rhapsody/pcsd/pcsd.crt");
            let changed = std::fs::read_to_string(&ours).unwrap() + "\n";
            rhapsody_host::files::write_volatile(&ours, changed.as_bytes(), 0o600).unwrap();
            until(async || std::fs::read_to_string(&copy).is_ok_and(|text| text == changed)).await;
        }
        if fault == "hang" {
            let threads = std::fs::read_dir(format!("/proc/{}/task", pcsd.pid())).unwrap().flatten();
            let names = threads.filter_map(|thread| std::fs::read_to_string(thread.path().join("comm")).ok());
            assert_eq!(names.filter(|thread| name.starts_with(thread.trim())).count(), 1, "{name} runs once");
        }
    }
}

#[tokio::test]
async fn a_duty_that_panics_is_named_and_the_others_go_on() {
    each_duty_has("panic").await;
}

#[tokio::test]
async fn a_duty_that_hangs_is_named_and_the_others_go_on() {
    each_duty_has("hang").await;
}

#[tokio::test]
async fn other_nodes_name_a_failing_duty_and_fetch_what_it_would_have_sent() {
    const TOKENS: &str = "var/lib/rhapsody/api-tokens.json";
    let (mut hosts, tokens) = cluster().await;
    for (number, host) in (1..).zip(&hosts) {
        std::fs::write(host.root.join("run/rhapsody/node-name"), format!("n{number}")).unwrap();
    }
    let _core = FakeCore::start(&hosts[0].root);
    hosts[1].restart_with_fault("sync-tokens:hang");
    until(async || {
        status(&hosts[0], &tokens[0], false)
            .await
            .contains("sync-tokens of rhapsody-pcsd keeps failing on n2")
    })
    .await;

    // The others have no tokens, and so no reason for an exchange but the digest.
    let token = json!({"name": "late", "scope": "read", "created_by": "root", "created_at": 1, "expires_at": u32::MAX});
    let file = json!({"format_version": 1, "records": [{"sha256": "ab", "revoked": true, "token": token}]});
    rhapsody_host::files::write_whole(&hosts[1].root.join(TOKENS), file.to_string().as_bytes(), 0o600)
        .unwrap();
    until(async || {
        std::fs::read_to_string(hosts[2].root.join(TOKENS)).is_ok_and(|text| text.contains("late"))
    })
    .await;
}

/// The DC's own duty hangs, so it has a verdict only if it has been asked for the prediction of equal inputs.
#[tokio::test]
async fn a_node_of_a_large_cluster_asks_the_dc_and_predicts_for_itself_once_that_is_dead() {
    let (mut hosts, tokens) = cluster().await;
    let set_cib = |core: &FakeCore, epoch: &str| {
        let padding = format!(r#"<node description="{}" "#, "x".repeat(300 << 10));
        let text = CIB.replace("<node ", &padding).replace(r#" epoch="5""#, &format!(r#" epoch="{epoch}""#));
        core.state.lock().unwrap().cib = rhapsody_cib::Cib::parse(&text).unwrap();
    };
    let mut cores = Vec::new();
    for (number, host) in (1..).zip(&mut hosts[..2]) {
        host.kill();
        std::fs::write(host.root.join("run/rhapsody/node-name"), format!("n{number}")).unwrap();
        let core = FakeCore::start(&host.root);
        core.state.lock().unwrap().local = format!("n{number}");
        set_cib(&core, "6");
        cores.push(core);
        host.start_again();
    }
    hosts[0].restart_with_fault("check-readiness:hang");
    let has_verdict = async |index: usize| {
        let scrape = client().get(hosts[index].url("/metrics")).bearer_auth(&tokens[index]).send().await;
        scrape.unwrap().text().await.unwrap().contains("\nrhapsody_ready ")
    };
    until(async || has_verdict(1).await).await;
    until(async || {
        // At first, the nodes may not have exchanged their findings yet. A new version makes n2 ask again.
        cores[1].state.lock().unwrap().event += 1;
        has_verdict(0).await
    })
    .await;

    hosts[0].kill();
    set_cib(&cores[1], "7");
    until(async || {
        let answer =
            hosts[1].run_command(&tokens[1], "rhapsody.cluster.check", json!({"cached": true})).await;
        assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
        !answer["result"]["unchecked"].to_string().contains("latest changes")
    })
    .await;
    until(async || hosts[1].log().contains("because n1 gave no prediction")).await;
}

#[test]
fn files_are_mirrored_without_inotify() {
    use rhapsody_test_support::old_kernel;
    old_kernel::run(&[old_kernel::SYS_inotify_init1], || {
        tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
            let pcsd = Pcsd::start();
            pcsd.token().await;
            let [ours, copy] =
                ["rhapsody/pcsd", "pcsd"].map(|name| pcsd.root.join(format!("var/lib/{name}/pcsd.crt")));
            std::fs::create_dir_all(copy.parent().unwrap()).unwrap();
            let changed = std::fs::read_to_string(&ours).unwrap() + "\n";
            rhapsody_host::files::write_volatile(&ours, changed.as_bytes(), 0o600).unwrap();
            until(async || std::fs::read_to_string(&copy).is_ok_and(|text| text == changed)).await;
        });
    });
}
