//! Commands on a running cluster, which a fake core simulates.

use crate::common::*;
use crate::fake_core::FakeCore;
use rhapsody_reports::core::Request;
use serde_json::json;

async fn with_core() -> (Pcsd, FakeCore, String) {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let token = pcsd.token().await;
    (pcsd, core, token)
}

fn with_stickiness(cib: &str) -> String {
    cib.replace(
        "<crm_config/>",
        "<crm_config><cluster_property_set id=\"o\"><nvpair id=\"o-m\" name=\"maintenance-mode\" value=\"true\"/></cluster_property_set></crm_config>",
    )
}

#[tokio::test]
async fn a_change_that_may_be_lost_is_forced_beside_an_unfenced_node_but_not_without_quorum() {
    let (pcsd, core, token) = with_core().await;
    let standby = |may_be_lost: bool| {
        let params = json!({"standby": true, "node_names": ["n1"], "may_be_lost": may_be_lost});
        pcsd.run_command(&token, "node.standby_unstandby_list", params)
    };
    core.state.lock().unwrap().no_quorum = true;
    let answer = standby(true).await;
    assert_eq!(codes(&answer), ["NO_QUORUM"]);
    assert!(answer["reports"][0]["severity"]["force_code"].is_null(), "{answer}");
    core.state.lock().unwrap().no_quorum = false;
    core.state.lock().unwrap().has_unfenced_peer = true;
    assert_eq!(codes(&standby(false).await), ["CLUSTER_REQUEST_FAILED"]);
    assert!(!core.cib().contains("standby"));
    let answer = standby(true).await;
    assert!(codes(&answer).contains(&"CHANGED_BESIDE_UNFENCED_NODE"), "{answer}");
    assert!(core.cib().contains("standby"));
}

#[tokio::test]
async fn the_cib_is_read_and_pushed() {
    let (pcsd, core, token) = with_core().await;
    let cib = pcsd.run_command(&token, "rhapsody.cluster.cib", json!({})).await;
    let text = cib["result"].as_str().unwrap();
    assert_eq!(text, core.cib());
    let nodes = pcsd.run_command(&token, "rhapsody.cluster.cib", json!({"scope": "nodes"})).await;
    assert!(nodes["result"].as_str().unwrap().starts_with("<nodes>"), "{nodes}");

    let push = |params: serde_json::Value| pcsd.run_command(&token, "rhapsody.cluster.cib_push", params);
    let answer = push(json!({"cib": with_stickiness(text)})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    let now = core.cib();
    assert!(now.contains("maintenance-mode") && now.contains("epoch=\"6\""), "{now}");
    assert!(now.contains("node_state"), "a push leaves the status unchanged");

    // The CIB that was read at the start is out of date after that push.
    let answer = push(json!({"cib": text})).await;
    assert_eq!(codes(&answer), ["CIB_PUSH_ERROR"]);
    assert_eq!(answer["reports"][0]["severity"]["force_code"], "FORCE");
    let answer = push(json!({"cib": text, "force_flags": ["FORCE"]})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    assert!(!core.cib().contains("maintenance-mode") && core.cib().contains("epoch=\"7\""));

    let answer = push(json!({"cib": with_stickiness(text), "diff_against": text})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    assert!(core.cib().contains("maintenance-mode"));
    let answer = push(json!({"cib": "<crm_config/>", "scope": "crm_config"})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    assert!(!core.cib().contains("maintenance-mode"));

    let before = core.cib();
    for bad in ["", "<cib", "<cib/>", "<html/>", "<nodes/>"] {
        let answer = push(json!({"cib": bad})).await;
        assert_eq!(codes(&answer), ["CIB_PUSH_ERROR"], "{bad}");
    }
    let dangling = "<constraints><rsc_location id='l' rsc='ghost' node='n1' score='1'/></constraints>";
    let answer = push(json!({"cib": dangling, "scope": "constraints"})).await;
    assert_eq!(codes(&answer), ["CIB_PUSH_ERROR"]);
    assert!(answer.to_string().contains("there is no resource `ghost`"), "{answer}");
    assert_eq!(core.cib(), before);

    // An outdated copy is refused even if it has as many changes of its own as the cluster has had meanwhile.
    let written = |at: &str, epoch: u64| {
        let write = format!("cib-last-written='Fri Dec 18 10:00:{at} 2026' update-client='rhapsody#{epoch}'");
        before.replace("<cib ", &format!("<cib {write} "))
    };
    core.state.lock().unwrap().cib = rhapsody_cib::Cib::parse(&written("05", 7)).unwrap();
    core.state.lock().unwrap().event += 1;
    for copy in [written("00", 7), written("05", 6)] {
        assert_eq!(codes(&push(json!({"cib": copy})).await), ["CIB_PUSH_ERROR"]);
    }
    let answer = push(json!({"cib": with_stickiness(&written("05", 7))})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
}

#[tokio::test]
async fn a_change_during_which_the_core_dies_has_an_unknown_outcome() {
    let (pcsd, core, token) = with_core().await;
    core.state.lock().unwrap().dies = true;
    let section = json!({"cib": "<tags/>", "scope": "tags"});
    let answer = pcsd.run_command(&token, "rhapsody.cluster.cib_push", section).await;
    assert_eq!(codes(&answer), ["CLUSTER_OUTCOME_UNKNOWN"], "{answer}");
}

#[tokio::test]
async fn a_stale_change_is_retried_and_a_refusal_is_reported() {
    let (pcsd, core, token) = with_core().await;
    let push = |params: serde_json::Value| pcsd.run_command(&token, "rhapsody.cluster.cib_push", params);
    let section = json!({"cib": "<tags/>", "scope": "tags"});
    core.state.lock().unwrap().stale = 2;
    let answer = push(section.clone()).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    assert!(core.cib().contains("<tags/>"));
    // An empty change is also retried after a concurrent change.
    core.state.lock().unwrap().stale = 1;
    assert_eq!(push(section.clone()).await["task_finish_type"], "SUCCESS");
    assert_eq!(core.state.lock().unwrap().stale, 0);
    core.state.lock().unwrap().stale = 100;
    let answer = push(json!({"cib": "<acls/>", "scope": "acls"})).await;
    assert_eq!(codes(&answer), ["CIB_CHANGED_MEANWHILE"], "the retries are limited");
    assert!(core.state.lock().unwrap().stale > 50);
    core.state.lock().unwrap().stale = 0;

    core.state.lock().unwrap().no_quorum = true;
    let mut section = json!({"cib": "<alerts/>", "scope": "alerts"});
    let answer = push(section.clone()).await;
    assert_eq!(
        (codes(&answer), &answer["reports"][0]["severity"]["force_code"]),
        (vec!["NO_QUORUM"], &json!("FORCE"))
    );
    // Without quorum an empty change fails too, because the local CIB may be out of date.
    let set = |force: &[&str]| json!({"cluster_properties": {"cluster-delay": "9s"}, "force_flags": force});
    let answer = pcsd.run_command(&token, "cluster_property.set_properties", set(&["FORCE"])).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    assert!(codes(&answer).contains(&"CHANGED_WITHOUT_QUORUM"), "{answer}");
    let answer = pcsd.run_command(&token, "cluster_property.set_properties", set(&[])).await;
    assert_eq!(codes(&answer), ["NO_QUORUM"], "{answer}");
    section["force_flags"] = json!(["FORCE"]);
    assert_eq!(push(section).await["task_finish_type"], "SUCCESS");
}

/// Concurrent changes wait for each other instead of failing.
#[tokio::test]
async fn changes_at_the_same_time_are_all_made() {
    let (pcsd, core, token) = with_core().await;
    let pcsd = std::sync::Arc::new(pcsd);
    let mut running = tokio::task::JoinSet::new();
    for n in 0..40 {
        let (pcsd, token) = (pcsd.clone(), token.clone());
        running.spawn(async move {
            let params = json!({"cluster_properties": {format!("x-{n}"): "1"}, "force_flags": ["FORCE"]});
            let answer = pcsd.run_command(&token, "cluster_property.set_properties", params).await;
            assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
        });
    }
    running.join_all().await;
    assert_eq!(core.cib().matches("name=\"x-").count(), 40);
}

#[tokio::test]
async fn requests_reach_the_core() {
    let (pcsd, core, token) = with_core().await;
    for (name, params, code) in [
        ("rhapsody.resource.cleanup", json!({"resource": "vip", "interval": "10s"}), "RESOURCE_CLEANUP_DONE"),
        ("rhapsody.resource.cleanup", json!({"resource": "nothing"}), "ID_NOT_FOUND"),
        ("rhapsody.resource.cleanup", json!({"interval": "often"}), "INVALID_OPTION_VALUE"),
        ("rhapsody.resource.refresh", json!({"node": "n1"}), "RESOURCE_REFRESH_DONE"),
        ("rhapsody.stonith.fence", json!({"node": "n1", "action": "off"}), "NODE_FENCED"),
        ("rhapsody.stonith.confirm", json!({"node": "n1"}), "NODE_CONFIRMED_FENCED"),
        ("rhapsody.core.statistics", json!({}), "CLUSTER_REQUEST_FAILED"),
    ] {
        assert_eq!(codes(&pcsd.run_command(&token, name, params).await), [code], "{name}");
    }
    let wait = pcsd.run_command(&token, "rhapsody.node.wait", json!({"wait_value": 1})).await;
    assert_eq!(wait["task_finish_type"], "SUCCESS");
    core.state.lock().unwrap().busy = true;
    let wait = pcsd.run_command(&token, "cluster.wait_for_pcmk_idle", json!({"wait_value": "1"})).await;
    assert_eq!(codes(&wait), ["WAIT_FOR_IDLE_STARTED", "WAIT_FOR_IDLE_TIMED_OUT"]);
    core.state.lock().unwrap().event = 7;
    let events = pcsd.run_command(&token, "rhapsody.events", json!({"since": 4})).await;
    assert_eq!(
        (events["result"]["events"].as_array().unwrap().len(), &events["result"]["next"]),
        (3, &json!(7))
    );
    let quorum = pcsd.run_command(&token, "rhapsody.quorum.status", json!({})).await;
    assert_eq!(quorum["result"]["quorum"]["expected_votes"], 1);
    let status = pcsd.get(&token, "/remote/pacemaker_node_status").await.1;
    assert!(status.contains(r#""online":true"#) && status.contains(r#""pending":false"#), "{status}");
    let text = format!("{:?}", core.state.lock().unwrap().asked);
    assert!(text.contains("interval_ms: Some(10000)"), "{text}");
}

#[tokio::test]
async fn a_member_is_pending_until_a_quorate_cluster_lists_it() {
    let (pcsd, core, token) = with_core().await;
    for (quorum, is_listed, is_online) in [("1", false, false), ("0", false, true), ("1", true, true)] {
        let mut cib = rhapsody_cib::Cib::parse(crate::fake_core::CIB).unwrap();
        let (root, nodes) = (cib.root(), cib.nodes().unwrap());
        cib.set_attr(root, "have-quorum", quorum);
        if !is_listed {
            cib.clear(nodes);
        }
        core.state.lock().unwrap().cib = cib;
        let text = pcsd.get(&token, "/remote/pacemaker_node_status").await.1;
        let status: serde_json::Value = serde_json::from_str(&text).unwrap();
        assert_eq!(
            (&status["online"], &status["pending"]),
            (&json!(is_online), &json!(!is_online)),
            "{text}"
        );
    }
}

#[tokio::test]
async fn operations_change_the_live_cib() {
    let (pcsd, core, token) = with_core().await;
    let set = |more: serde_json::Value| {
        let mut params = json!({"cluster_properties": {"stonith-enabled": "false"}, "force_flags": []});
        params.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        pcsd.run_command(&token, "cluster_property.set_properties", params)
    };
    let before = core.cib();
    let answer = set(json!({"dry_run": true})).await;
    assert_eq!((&answer["task_finish_type"], core.cib()), (&json!("SUCCESS"), before.clone()), "{answer}");

    // Another client changes the CIB twice meanwhile.
    core.state.lock().unwrap().stale = 2;
    let answer = set(json!({"wait": "5"})).await;
    assert_eq!(answer["task_finish_type"], "SUCCESS", "{answer}");
    let now = core.cib();
    assert!(now.contains(r#"name="stonith-enabled" value="false""#) && now.contains(r#"epoch="8""#), "{now}");
    let version = core.state.lock().unwrap().cib.version();
    set(json!({})).await;
    assert_eq!(core.state.lock().unwrap().cib.version(), version, "nothing to change, nothing sent");

    core.state.lock().unwrap().busy = true;
    let params = json!({"standby": true, "node_names": ["n1"], "wait": 1});
    let answer = pcsd.run_command(&token, "node.standby_unstandby_list", params).await;
    assert_eq!(
        (codes(&answer).pop(), &answer["task_finish_type"]),
        (Some("WAIT_FOR_IDLE_TIMED_OUT"), &json!("FAIL")),
        "{answer}"
    );
    assert!(core.cib().contains(r#"name="standby" value="on""#), "the change stays");

    let before = core.cib();
    let refused = set(json!({"cluster_properties": {"no-such-property": "1"}})).await;
    assert_eq!((&refused["task_finish_type"], core.cib()), (&json!("FAIL"), before), "{refused}");
    let body = r#"{"command_name":"cluster_property.get_properties","params":[],"options":{}}"#;
    assert_eq!(pcsd.post_json(&token, "/api/v2/task/run", body).await.0, 400);
}

#[tokio::test]
async fn the_status_is_cached_until_the_cib_changes() {
    let (pcsd, core, token) = with_core().await;
    let status = || pcsd.run_command(&token, "rhapsody.status", json!({}));
    let first = status().await;
    let text = first["result"]["text"].as_str().unwrap();
    assert!(text.contains("Online: [ n1 ]") && text.contains("corosync: active/disabled"), "{text}");
    assert_eq!(first["result"]["status"]["nodes"][0]["name"], "n1");
    {
        let mut state = core.state.lock().unwrap();
        let offline = state
            .cib
            .to_xml()
            .replace("crmd=\"online\"", "crmd=\"offline\"")
            .replace("num_updates=\"3\"", "num_updates=\"4\"");
        state.cib = rhapsody_cib::Cib::parse(&offline).unwrap();
    }
    let text = status().await["result"]["text"].as_str().unwrap().to_owned();
    assert!(!text.contains("Online: [ n1 ]"), "{text}");
    let xml = pcsd.run_command(&token, "rhapsody.status.xml", json!({})).await;
    assert!(xml["result"].as_str().unwrap().contains("<pacemaker-result"));
    let full =
        pcsd.run_command(&token, "rhapsody.status", json!({"full": true, "hide_inactive": true})).await;
    assert_eq!(full["task_finish_type"], "SUCCESS");
    let data = r#"{"hide_inactive_resources":false,"verbose":false}"#;
    let (status, text) = pcsd.post(&token, "/remote/cluster_status_plaintext", &[("data_json", data)]).await;
    assert!(status == 200 && text.starts_with(r#"{"status":"success""#), "{text}");
    let quorum = pcsd.get(&token, "/remote/get_quorum_info").await.1;
    assert!(quorum.contains("Quorate:          Yes"), "{quorum}");
}

#[tokio::test]
async fn a_stale_stop_request_does_not_stop_a_restarted_core() {
    let (pcsd, core, token) = with_core().await;
    let was_asked = || core.state.lock().unwrap().asked.iter().any(|asked| matches!(asked, Request::Stop));
    // Neither the second half of a stop nor a repetition of a request from before the core's start stops the core.
    for form in [&[("component", "corosync")][..], &[("component", "pacemaker"), ("first_asked", "90000")]] {
        assert_eq!(pcsd.post(&token, "/remote/cluster_stop", form).await, (200, String::new()));
        assert!(!was_asked(), "{form:?}");
    }
    assert_eq!(pcsd.post(&token, "/remote/cluster_stop", &[("component", "qdevice")]).await.0, 400);
    assert!(!was_asked(), "an unknown component stops nothing");
    // The fake core never exits, so only check that it receives the request.
    let form = [("component", "pacemaker"), ("first_asked", "0")];
    let stopping = pcsd.post(&token, "/remote/cluster_stop", &form);
    assert!(tokio::time::timeout(std::time::Duration::from_secs(2), stopping).await.is_err());
    assert!(was_asked());
}

#[tokio::test]
async fn a_start_does_not_overtake_a_stop() {
    // The fake core never exits, and does not show that it is stopping.
    let (pcsd, core, token) = with_core().await;
    let was_asked = || core.state.lock().unwrap().asked.iter().any(|asked| matches!(asked, Request::Stop));
    let starting = async {
        while !was_asked() {
            tokio::task::yield_now().await;
        }
        pcsd.post(&token, "/remote/cluster_start", &[]).await
    };
    tokio::select! {
        answer = pcsd.post(&token, "/remote/cluster_stop", &[]) => panic!("the stop has ended: {answer:?}"),
        early = tokio::time::timeout(std::time::Duration::from_secs(2), starting) => {
            assert!(early.is_err() && was_asked(), "{early:?}");
        }
    }
}

#[tokio::test]
async fn ticket_cleanup_keeps_the_tickets_of_all_booth_instances() {
    let (pcsd, core, token) = with_core().await;
    let states = ["a", "b", "old"].map(|id| format!("<ticket_state id='{id}' granted='true'/>")).concat();
    let cib = core.cib().replace("</status>", &format!("<tickets>{states}</tickets></status>"));
    core.state.lock().unwrap().cib = rhapsody_cib::Cib::parse(&cib).unwrap();
    let finish = async |name, params| pcsd.run_command(&token, name, params).await["task_finish_type"].take();

    assert_eq!(finish("booth.ticket_cleanup_auto", json!({})).await, "FAIL", "without a configuration");
    assert_eq!(finish("booth.ticket_standby", json!({"ticket_name": "typo"})).await, "FAIL");
    let booth = pcsd.root.join("etc/booth");
    std::fs::create_dir_all(&booth).unwrap();
    std::fs::write(booth.join("booth.conf"), "ticket = \"a\"\n").unwrap();
    std::fs::write(booth.join("other.conf"), "ticket = \"b\"\n").unwrap();
    assert_eq!(finish("booth.ticket_cleanup_auto", json!({})).await, "SUCCESS");
    assert_eq!(finish("booth.ticket_standby", json!({"ticket_name": "a"})).await, "SUCCESS");

    let asked = core.state.lock().unwrap().asked.clone();
    let changes = asked.iter().filter_map(|request| match request {
        Request::SetTicket { ticket, values } => Some(json!([ticket, values])),
        _ => None,
    });
    assert_eq!(changes.collect::<Vec<_>>(), [json!(["old", null]), json!(["a", {"standby": "true"}])]);
}

#[tokio::test]
async fn the_quorum_client_does_not_start_without_a_device() {
    let (pcsd, _core, token) = with_core().await;
    let directory = pcsd.root.join("etc/corosync");
    std::fs::create_dir_all(&directory).unwrap();
    for (device, status) in [("", 400), ("device {\nmodel: net\nnet {\nhost: q1\n}\n}\n", 200)] {
        let conf = format!("quorum {{\nprovider: corosync_votequorum\n{device}}}\n");
        std::fs::write(directory.join("corosync.conf"), conf).unwrap();
        assert_eq!(pcsd.post(&token, "/remote/qdevice_client_start", &[]).await.0, status);
    }
}
