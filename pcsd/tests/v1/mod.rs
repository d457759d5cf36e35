//! The `/v1` API of a real pcsd. Tests that need a running cluster are among the live tests.

mod access;
mod changes;
mod config;
mod http;
mod idempotency;
mod items;
mod limited;
mod log;
mod repeat;
mod reuse;
mod security;
mod vocabulary;

use crate::common::*;
use serde_json::{Value, json};

/// A client with one token.
#[derive(Clone)]
struct Api {
    http: reqwest::Client,
    base: String,
    token: String,
}

impl Api {
    async fn superuser(pcsd: &Pcsd) -> Api {
        Api { http: client(), base: pcsd.url(""), token: pcsd.token().await }
    }

    async fn new_token(&self, name: &str, scope: &str, expires: &str) -> Api {
        let (status, created) =
            self.send("POST /v1/tokens", json!({"name": name, "scope": scope, "expires": expires})).await;
        assert_eq!(status, 201, "{created}");
        Api { token: created["result"]["secret"].as_str().unwrap().to_owned(), ..self.clone() }
    }

    /// Builds a request. `line` is the method and the path.
    fn request(&self, line: &str) -> reqwest::RequestBuilder {
        let (method, path) = line.split_once(' ').unwrap();
        self.http.request(method.parse().unwrap(), format!("{}{path}", self.base)).bearer_auth(&self.token)
    }

    async fn call(&self, line: &str) -> (u16, Value) {
        answer(self.request(line)).await
    }

    async fn send(&self, line: &str, body: Value) -> (u16, Value) {
        answer(self.request(line).json(&body)).await
    }
}

async fn answer(request: reqwest::RequestBuilder) -> (u16, Value) {
    let response = request.send().await.unwrap();
    if response.status().is_client_error() {
        assert_eq!(response.headers()["content-type"], "application/problem+json");
    }
    let (status, text) = (response.status().as_u16(), response.text().await.unwrap());
    (status, serde_json::from_str(&text).unwrap_or(Value::String(text)))
}
