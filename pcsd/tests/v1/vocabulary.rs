//! The API takes the words and values of a cluster file, and returns that file.

use super::*;
use crate::fake_core::FakeCore;

const FILE: &str = r#"
[nodes.n1]
standby = "on"
attributes.rack = 1

[fence_devices.power]
agent = "fence_absent"
parameters.password = "swordfish"

[resources.a]
agent = "ocf:absent:A"
default_operations = false
operations = [{ name = "monitor", interval = 10, enabled = true }]

[resources.b]
agent = "ocf:absent:B"

[alerts.mail]
path = "/bin/true"
recipients = [{ id = "pager", value = 112, meta.timeout = 5 }]

[[fencing_levels]]
level = 2
node_attribute = "rack=1"
devices = ["power"]

[[constraints]]
id = "near"
type = "location"
resource = "a"
node = "n1"
score = 10

[[constraints]]
id = "chain"
type = "order"
sets = [{ ids = ["a", "b"], options.sequential = true }]
options.symmetrical = false
"#;

async fn export(api: &Api) -> String {
    let response = api.request("GET /v1/config").header("accept", "application/toml").send().await.unwrap();
    let content_type = response.headers()["content-type"].clone();
    let text = response.text().await.unwrap();
    assert_eq!(content_type, "application/toml", "{text}");
    text
}

#[tokio::test]
async fn the_objects_of_a_file_give_the_same_cluster_as_the_file() {
    let (file, mut exports) = (toml::from_str::<Value>(FILE).unwrap(), Vec::new());
    let objects = [
        ("nodes/n1", &file["nodes"]["n1"]),
        ("fence-devices/power", &file["fence_devices"]["power"]),
        ("resources/a", &file["resources"]["a"]),
        ("resources/b", &file["resources"]["b"]),
        ("alerts/mail", &file["alerts"]["mail"]),
        ("fencing-levels/l", &file["fencing_levels"][0]),
        ("constraints/near", &file["constraints"][0]),
        ("constraints/chain", &file["constraints"][1]),
    ];
    for requests in [&objects[..], &[("config", &file)]] {
        let pcsd = Pcsd::start();
        let core = FakeCore::start(&pcsd.root);
        let api = Api::superuser(&pcsd).await;
        for (path, spec) in requests {
            for changed in [true, false] {
                let outcome = api.send(&format!("PUT /v1/{path}?force=true"), (*spec).clone()).await.1;
                assert!(outcome["changed"] == changed && outcome["status"].is_null(), "{path}: {outcome}");
            }
        }
        let text = export(&api).await;
        assert!(text.contains("score = 10") && !text.contains("swordfish"), "{text}");
        assert_eq!(export(&api.new_token("reader", "read", "1h").await).await, text);
        let put = api.request("PUT /v1/config?force=true").header("content-type", "application/toml");
        let (status, outcome) = answer(put.body(text.clone())).await;
        assert!(
            status == 200 && outcome["changed"] == false && core.cib().contains("swordfish"),
            "{outcome}"
        );
        exports.push(text);
    }
    assert_eq!(exports[0], exports[1]);
}

#[tokio::test]
async fn contradictions_and_typos_are_refused() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let (api, before) = (Api::superuser(&pcsd).await, core.cib());
    for (line, body, named) in [
        ("PUT /v1/fencing-levels/l", json!({"level": 1, "index": 2}), "/level contradicts"),
        ("PUT /v1/fencing-levels/l", json!({"level": 1, "node_attribute": "rack"}), "NAME=VALUE"),
        ("PUT /v1/constraints/c", json!({"type": "order", "id": "d"}), "/id"),
        ("PUT /v1/nodes/n1", json!({"standby": "perhaps"}), "/standby"),
        ("PUT /v1/config", json!({"resources": {"a": {"agnet": "x"}}}), "agnet"),
        ("POST /v1/nodes/n1/standby", json!({"until": "whenever"}), "whenever"),
        ("POST /v1/nodes/n1/standby", json!({"all": true}), "/all"),
    ] {
        let (status, problem) = api.send(line, body).await;
        assert!(status == 422 && problem["detail"].as_str().unwrap().contains(named), "{line}: {problem}");
    }
    assert_eq!(core.cib(), before);
}

#[tokio::test]
async fn standby_and_maintenance_take_a_reason_and_an_end() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let api = Api::superuser(&pcsd).await;
    for mode in ["standby", "maintenance"] {
        let (line, body) =
            (format!("POST /v1/nodes/n1/{mode}"), json!({"reason": "new disk", "until": "2h"}));
        let preview = api.send(&format!("{line}?dry_run=true"), body.clone()).await.1;
        assert!(preview["changed"] == true && !core.cib().contains(mode), "{preview}");
        assert_eq!(api.send(&line, body).await.0, 200);
        let node = api.call("GET /v1/nodes/n1").await.1["spec"].take();
        let record = node["attributes"][format!("rhapsody-{mode}")].as_str().unwrap();
        let record: Value = serde_json::from_str(record).unwrap();
        assert!(node[mode] == true && record["reason"] == "new disk", "{node}");
        assert_eq!(record["until"].as_i64().unwrap() - record["since"].as_i64().unwrap(), 7200);
    }
}
