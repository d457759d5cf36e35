//! A client that was generated from the OpenAPI document of the last release keeps working.

use serde_json::{Value, json};
use std::collections::BTreeSet;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Direction {
    Request,
    Response,
}

struct Comparison<'a> {
    old: &'a Value,
    new: &'a Value,
    seen: BTreeSet<(Direction, &'a str, &'a str)>,
    breaks: BTreeSet<String>,
}

fn fields(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn resolve<'a>(document: &'a Value, value: &'a Value) -> &'a Value {
    value["$ref"].as_str().map_or(value, |path| document.pointer(&path[1..]).unwrap())
}

fn types(schema: &Value) -> BTreeSet<&str> {
    items(&schema["type"]).iter().chain([&schema["type"]]).filter_map(Value::as_str).collect()
}

impl<'a> Comparison<'a> {
    fn require(&mut self, holds: bool, at: &str, what: &str) {
        if !holds {
            self.breaks.insert(format!("{at}: {what}"));
        }
    }

    fn operation(&mut self, at: &str, old: &'a Value, new: &'a Value) {
        self.require(old["operationId"] == new["operationId"], at, "is gone, or has another id");
        let parameters = |document: &'a Value, operation: &'a Value| -> BTreeSet<&str> {
            items(&operation["parameters"])
                .iter()
                .filter_map(|it| resolve(document, it)["name"].as_str())
                .collect()
        };
        self.require(
            parameters(self.old, old).is_subset(&parameters(self.new, new)),
            at,
            "lacks a parameter",
        );
        self.bodies(Direction::Request, at, &old["requestBody"], &new["requestBody"]);
        for (status, response) in fields(&old["responses"]) {
            self.bodies(Direction::Response, &format!("{at} {status}"), response, &new["responses"][status]);
        }
    }

    fn bodies(&mut self, direction: Direction, at: &str, old: &'a Value, new: &'a Value) {
        for (media_type, old) in fields(&resolve(self.old, old)["content"]) {
            let new = &resolve(self.new, new)["content"][media_type];
            self.require(!new.is_null(), at, &format!("lacks {media_type}"));
            self.schemas(direction, at, &old["schema"], &new["schema"]);
        }
    }

    /// A request may accept more than before, and a response may promise more.
    fn schemas(&mut self, direction: Direction, at: &str, old: &'a Value, new: &'a Value) {
        let names = old["$ref"].as_str().zip(new["$ref"].as_str());
        if names.is_some_and(|(old, new)| !self.seen.insert((direction, old, new))) {
            return;
        }
        let (old, new) = (resolve(self.old, old), resolve(self.new, new));
        let (sent, expected) = if direction == Direction::Request { (old, new) } else { (new, old) };
        let fits = types(expected).is_empty() || types(sent).is_subset(&types(expected));
        self.require(fits, at, "has another type");
        for name in items(&expected["required"]) {
            self.require(items(&sent["required"]).contains(name), at, &format!("{name} may be missing"));
        }
        for value in items(&old["enum"]).iter().filter(|_| new["enum"].is_array()) {
            self.require(items(&new["enum"]).contains(value), at, &format!("lacks the value {value}"));
        }
        for (name, field) in fields(&old["properties"]) {
            self.require(!new["properties"][name].is_null(), at, &format!("lacks {name}"));
            self.schemas(direction, &format!("{at}.{name}"), field, &new["properties"][name]);
        }
        for key in ["items", "additionalProperties"].into_iter().filter(|key| old[key].is_object()) {
            self.schemas(direction, at, &old[key], &new[key]);
        }
        for key in ["anyOf", "oneOf", "allOf"] {
            self.require(items(&old[key]).len() <= items(&new[key]).len(), at, "lacks an alternative");
            for (old, new) in items(&old[key]).iter().zip(items(&new[key])) {
                self.schemas(direction, at, old, new);
            }
        }
    }
}

fn breaks(old: &Value, new: &Value) -> BTreeSet<String> {
    let mut comparison = Comparison { old, new, seen: BTreeSet::new(), breaks: BTreeSet::new() };
    for (path, methods) in fields(&old["paths"]) {
        for (method, operation) in fields(methods) {
            comparison.operation(&format!("{method} {path}"), operation, &new["paths"][path][method]);
        }
    }
    comparison.breaks
}

#[tokio::test]
async fn the_document_offers_all_that_the_last_release_did() {
    let old = super::read_json(super::fixture("0.9.0").join("openapi.json"));
    let pcsd = crate::common::Pcsd::start();
    let served = crate::common::client().get(pcsd.url("/openapi.json")).send().await.unwrap();
    let mut new: Value = serde_json::from_str(&served.text().await.unwrap()).unwrap();
    assert_eq!(breaks(&old, &new), BTreeSet::new());

    // A generated client has a class for each schema.
    for (name, schema) in fields(&old["components"]["schemas"]) {
        for (field, _) in fields(&schema["properties"]) {
            assert!(!new["components"]["schemas"][name]["properties"][field].is_null(), "{name}.{field}");
        }
    }

    new["components"]["schemas"]["Cluster"]["properties"]["local_node"] = json!({"type": "integer"});
    new["paths"]["/v1/resources"] = json!({});
    let found = breaks(&old, &new);
    assert!(found.contains("get /v1/cluster 200.local_node: has another type"), "{found:#?}");
    assert!(found.contains("get /v1/resources: is gone, or has another id"), "{found:#?}");
}
