//! When an object is read from an earlier view. The fake core changes the CIB without its version, so an old value in
//! a response shows that the view was reused.

use super::*;
use crate::fake_core::{CIB, FakeCore};
use rhapsody_cib::Cib;
use std::time::Duration;

const DB: &str = "GET /v1/resources/db";

fn set_cib(core: &FakeCore, mark: &str, meta: &str) {
    let resources = format!(
        r#"<resources><primitive id="db" class="ocf" provider="absent" type="Db"><instance_attributes id="i">
        <nvpair id="m" name="mark" value="{mark}"/><nvpair id="p" name="password" value="swordfish"/>
        </instance_attributes>{meta}</primitive></resources>"#
    );
    core.state.lock().unwrap().cib = Cib::parse(&CIB.replace("<resources/>", &resources)).unwrap();
}

/// A pcsd whose view has the mark `first` and is over a second old, while the core has `second`.
async fn with_old_view() -> (Pcsd, FakeCore, Api) {
    let pcsd = Pcsd::start();
    let api = Api::superuser(&pcsd).await;
    let core = FakeCore::start(&pcsd.root);
    set_cib(&core, "first", "");
    assert!(shows(&api, DB, "first").await);
    set_cib(&core, "second", "");
    tokio::time::sleep(Duration::from_millis(1100)).await;
    (pcsd, core, api)
}

async fn shows(api: &Api, line: &str, text: &str) -> bool {
    api.call(line).await.1.to_string().contains(text)
}

#[tokio::test]
async fn objects_are_reused_until_the_version_changes() {
    let (_pcsd, core, api) = with_old_view().await;
    assert!(shows(&api, DB, "first").await && shows(&api, "GET /v1/resources", "first").await);
    core.state.lock().unwrap().event += 1;
    assert!(shows(&api, DB, "second").await);
}

#[tokio::test]
async fn health_checks_and_the_whole_cluster_take_no_old_view() {
    for line in ["GET /health", "GET /v1/resources/db/health", "GET /v1/cluster", "GET /metrics"] {
        let (_pcsd, _core, api) = with_old_view().await;
        api.call(line).await;
        assert!(shows(&api, DB, "second").await, "{line}");
    }
}

#[tokio::test]
async fn a_lost_quorum_ends_the_reuse() {
    let (_pcsd, core, api) = with_old_view().await;
    core.state.lock().unwrap().no_quorum = true;
    let response = api.request(DB).send().await.unwrap();
    assert_eq!(response.headers()["rhapsody-stale"], "no-quorum");
    assert!(response.text().await.unwrap().contains("second"));
}

#[tokio::test]
async fn a_restarted_core_with_the_same_version_ends_the_reuse() {
    let (_pcsd, core, api) = with_old_view().await;
    core.disconnect();
    until(async || api.call(DB).await.0 == 200).await;
    assert!(shows(&api, DB, "second").await);
}

#[tokio::test]
async fn a_view_is_reused_only_with_the_present_permissions() {
    let (pcsd, _core, admin) = with_old_view().await;
    set_password(&pcsd.root, "ann", "ann");
    let ann = Api { token: pcsd.login("ann", "ann").await, ..admin.clone() };
    let no_default = json!({"type": "group", "name": "haclient", "allow": []});
    pcsd.run_command(&admin.token, "rhapsody.permissions.set", no_default).await;
    for (allow, status, sees) in
        [(json!(["write"]), 200, true), (json!(["read"]), 200, false), (json!([]), 403, false)]
    {
        let entry = json!({"type": "user", "name": "ann", "allow": allow});
        pcsd.run_command(&admin.token, "rhapsody.permissions.set", entry).await;
        let (actual, body) = ann.call(DB).await;
        assert_eq!((actual, body.to_string().contains("swordfish")), (status, sees), "{allow}");
    }
}

#[tokio::test]
async fn the_view_of_another_user_is_not_reused_under_acls() {
    let (pcsd, core, admin) = with_old_view().await;
    set_password(&pcsd.root, "ann", "ann");
    let entry = json!({"type": "user", "name": "ann", "allow": ["write"]});
    pcsd.run_command(&admin.token, "rhapsody.permissions.set", entry).await;
    let ann = Api { token: pcsd.login("ann", "ann").await, ..admin.clone() };
    let on = r#"<crm_config><cluster_property_set id="o"><nvpair id="a" name="enable-acl" value="true"/>
        </cluster_property_set></crm_config>"#;
    let cib = Cib::parse(&core.cib().replace("<crm_config/>", on)).unwrap();
    core.state.lock().unwrap().cib = cib;
    core.state.lock().unwrap().event += 1;
    assert_eq!(admin.call(DB).await.0, 200);
    tokio::time::sleep(Duration::from_millis(1100)).await;
    assert_eq!(ann.call(DB).await.0, 403);
}

#[tokio::test]
async fn a_date_in_a_rule_ends_the_reuse() {
    let (_pcsd, core, api) = with_old_view().await;
    let start = jiff::Timestamp::from_second(jiff::Timestamp::now().as_second() + 2).unwrap();
    let meta = format!(
        r#"<meta_attributes id="t"><rule id="r" score="1"><date_expression id="d" operation="gt" start="{start}"/></rule>
        <nvpair id="u" name="is-managed" value="false"/></meta_attributes>"#
    );
    set_cib(&core, "third", &meta);
    core.state.lock().unwrap().event += 1;
    assert!(shows(&api, DB, "third").await);
    // The first request comes just before the rule passes, and the second just after.
    let until = |ms| (start + Duration::from_millis(ms)).duration_since(jiff::Timestamp::now()).try_into();
    tokio::time::sleep(until(700).unwrap_or_default()).await;
    api.call(DB).await;
    tokio::time::sleep(until(1050).unwrap_or_default()).await;
    assert_eq!(api.call(DB).await.1["status"]["instances"][0]["managed"], false);
}
