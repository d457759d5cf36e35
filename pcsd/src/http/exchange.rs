//! The request and response types of the handlers for pcs's routes, independent of the HTTP library.
//!
//! "v0" is pcs's oldest API, the routes below `/remote`. "v2" is `/api/v2`.

use super::form::{Form, binary_parameter};
use crate::app::App;
use crate::auth::User;
use axum::body::Bytes;
use serde_json::{Value, json};
use std::sync::Arc;

/// An authenticated and authorized request.
pub struct Call {
    pub app: Arc<App>,
    pub user: User,
    /// The client's address, or `unix` for the local socket.
    pub peer: Arc<str>,
    pub path: String,
    pub content_type: Option<String>,
    pub query: String,
    pub body: Bytes,
    /// Only `/v1` honours that header.
    pub has_idempotency_key: bool,
    /// The token that authenticated the client.
    pub token: Option<String>,
    /// Closed when the client has gone away.
    pub connected: tokio::sync::watch::Receiver<()>,
}

/// A response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    pub status: u16,
    pub content_type: &'static str,
    pub body: Bytes,
}

pub const HTML: &str = "text/html;charset=utf-8";
pub const JSON: &str = "application/json";

impl Reply {
    pub fn new(status: u16, content_type: &'static str, body: impl Into<Bytes>) -> Self {
        Reply { status, content_type, body: body.into() }
    }

    /// Plain text as v0 sends it.
    pub fn text(text: impl Into<Bytes>) -> Self {
        Self::new(200, HTML, text)
    }

    /// Status 400 with a readable message, which is how v0 reports errors.
    pub fn refused(text: impl Into<Bytes>) -> Self {
        Self::new(400, HTML, text)
    }

    /// JSON with status 200.
    pub fn json(value: &impl serde::Serialize) -> Self {
        Self::json_with(200, value)
    }

    /// JSON with the given status.
    pub fn json_with(status: u16, value: &impl serde::Serialize) -> Self {
        match serde_json::to_vec(value) {
            Ok(bytes) => Self::new(status, JSON, bytes),
            Err(error) => Self::new(500, HTML, format!("cannot encode the response: {error}")),
        }
    }

    /// JSON with the HTML content type, as v0 sends it.
    pub fn v0(value: &Value) -> Self {
        Self::new(200, HTML, value.to_string())
    }

    /// An error in the format of v2.
    pub fn v2_error(status: u16, message: Option<&str>) -> Self {
        let body =
            json!({"http_code": status, "http_error": reason_phrase(status), "error_message": message});
        Self::json_with(status, &body)
    }
}

/// The phrase of each error status that pcsd sends.
fn reason_phrase(status: u16) -> &'static str {
    match status {
        400 => "Bad Request",
        401 => "Unauthorized",
        403 => "Forbidden",
        404 => "Not Found",
        405 => "Method Not Allowed",
        408 => "Request Timeout",
        413 => "Content Too Large",
        429 => "Too Many Requests",
        503 => "Service Unavailable",
        _ => "Internal Server Error",
    }
}

impl Call {
    /// Returns the parameters of the query and the body. Those of the body take precedence.
    pub fn form(&self) -> Form {
        let mut form = Form::default();
        if let Ok(body) = std::str::from_utf8(&self.body) {
            form.append(body);
        }
        form.append(&self.query);
        form
    }

    /// Returns a binary parameter of the body.
    pub fn form_bytes(&self, name: &str) -> Option<Vec<u8>> {
        binary_parameter(&self.body, name)
    }
}
