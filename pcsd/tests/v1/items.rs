//! Alerts and fencing levels as objects of `/v1`.

use super::*;
use crate::fake_core::FakeCore;

#[tokio::test]
async fn alerts_and_fencing_levels_match_their_specs() {
    let pcsd = Pcsd::start();
    let core = FakeCore::start(&pcsd.root);
    let api = Api::superuser(&pcsd).await;
    assert_eq!(
        api.send("PUT /v1/fence-devices/power?force=true", json!({"agent": "fence_absent"})).await.0,
        201
    );
    let recipient = |value: &str, meta: Value| json!({"value": value, "description": null, "parameters": {}, "meta": meta});
    let alert = |parameters: Value, recipients: Value| json!({"path": "/bin/a", "description": null, "parameters": parameters, "meta": {}, "recipients": recipients});
    for (path, status, spec) in [
        (
            "alerts/a",
            201,
            alert(json!({"x": "1"}), json!([recipient("ann", json!({})), recipient("joe", json!({}))])),
        ),
        (
            "alerts/a",
            200,
            alert(
                json!({"y": "2"}),
                json!([recipient("joe", json!({"timeout": "5s"})), recipient("eve", json!({}))]),
            ),
        ),
        ("fencing-levels/l", 201, json!({"index": 1, "devices": ["power"], "node": "n1"})),
        (
            "fencing-levels/l",
            200,
            json!({"index": 2, "devices": ["power"], "attribute": "rack", "value": "1"}),
        ),
    ] {
        for (status, changed) in [(status, true), (200, false)] {
            let put = api.send(&format!("PUT /v1/{path}"), spec.clone()).await;
            assert_eq!((put.0, &put.1["changed"]), (status, &json!(changed)), "{}", put.1);
        }
        assert_eq!(api.call(&format!("GET /v1/{path}")).await.1["spec"], spec);
    }

    let before = core.cib();
    for (line, body) in [
        ("PATCH /v1/fencing-levels/l", json!({"node": "n1"})),
        ("PATCH /v1/fencing-levels/l", json!({"index": 0})),
        ("PATCH /v1/fencing-levels/l", json!({"devices": []})),
        ("PATCH /v1/fencing-levels/l", json!({"devices": ["absent"]})),
        ("PATCH /v1/alerts/a", json!({"path": ""})),
        ("PUT /v1/alerts/power", json!({"path": "/bin/a"})),
    ] {
        let (status, problem) = api.send(line, body).await;
        assert!(matches!(status, 409 | 422) && core.cib() == before, "{line}: {problem}");
    }
    let create_only =
        api.request("PUT /v1/alerts/a").header("if-none-match", "*").json(&json!({"path": "/bin/b"}));
    assert_eq!(answer(create_only).await.0, 412);
    assert_eq!(api.send("PATCH /v1/fencing-levels/l", json!({"index": 3})).await.0, 200);
    assert_eq!(api.call("GET /v1/fencing-levels").await.1[0]["spec"]["index"], 3);
    for path in ["alerts/a", "fencing-levels/l"] {
        for (method, status) in [("DELETE", 200), ("DELETE", 404), ("GET", 404)] {
            assert_eq!(api.call(&format!("{method} /v1/{path}")).await.0, status, "{method} {path}");
        }
    }
}
