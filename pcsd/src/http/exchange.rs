//! The request and response types of the handlers for pcs's routes, independent of the HTTP library.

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

    pub fn json(value: &impl serde::Serialize) -> Self {
        Self::json_with(200, value)
    }

    pub fn json_with(status: u16, value: &impl serde::Serialize) -> Self {
        match serde_json::to_vec(value) {
            Ok(bytes) => Self::new(status, JSON, bytes),
            Err(error) => Self::new(500, HTML, format!("cannot encode the answer: {error}")),
        }
    }

    /// JSON with the HTML content type, as v0 sends it.
    pub fn v0(value: &Value) -> Self {
        Self::new(200, HTML, value.to_string())
    }

    /// An error in the format of v2.
    pub fn v2_error(status: u16, message: Option<&str>) -> Self {
        Self::json_with(
            status,
            &json!({"http_code": status, "http_error": reason(status), "error_message": message}),
        )
    }
}

fn reason(status: u16) -> &'static str {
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
    /// Returns the arguments of the query and the body. Those of the body take precedence.
    pub fn form(&self) -> Form {
        let mut pairs = Vec::new();
        if let Ok(body) = std::str::from_utf8(&self.body) {
            decode_into(body, &mut pairs);
        }
        decode_into(&self.query, &mut pairs);
        Form(pairs)
    }

    /// Returns a binary argument of the body.
    pub fn form_bytes(&self, name: &str) -> Option<Vec<u8>> {
        let mut parts = self.body.split(|byte| *byte == b'&');
        parts.find_map(|part| Some(decode_bytes(part.strip_prefix(name.as_bytes())?.strip_prefix(b"=")?)))
    }
}

/// Decoded `name=value&...`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Form(Vec<(String, String)>);

impl Form {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    /// Parses a JSON argument. The error is a v0 response.
    pub fn json(&self, name: &str) -> Result<Value, Reply> {
        let text =
            self.get(name).ok_or_else(|| Reply::refused(format!("Missing mandatory parameter '{name}'")))?;
        serde_json::from_str(text)
            .map_err(|error| Reply::refused(format!("Parameter '{name}' is not valid JSON: {error}")))
    }
}

fn decode_into(text: &str, pairs: &mut Vec<(String, String)>) {
    pairs.extend(form_urlencoded::parse(text.as_bytes()).into_owned());
}

/// Decodes a form value to bytes. `form_urlencoded` decodes only to text.
fn decode_bytes(bytes: &[u8]) -> Vec<u8> {
    let parts =
        bytes.split(|byte| *byte == b'+').map(|part| percent_encoding::percent_decode(part).collect());
    parts.collect::<Vec<Vec<u8>>>().join(&b' ')
}

/// Encodes form pairs for a peer.
pub fn encode(pairs: &[(&str, &str)]) -> String {
    let pairs: Vec<(&str, &[u8])> = pairs.iter().map(|(name, value)| (*name, value.as_bytes())).collect();
    encode_bytes(&pairs)
}

/// Like [`encode`], for binary values.
pub fn encode_bytes(pairs: &[(&str, &[u8])]) -> String {
    let mut out = String::new();
    for (name, value) in pairs {
        if !out.is_empty() {
            out.push('&');
        }
        out.extend(form_urlencoded::byte_serialize(name.as_bytes()));
        out.push('=');
        out.extend(form_urlencoded::byte_serialize(value));
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn forms_are_decoded_and_encoded() {
        let mut pairs = Vec::new();
        decode_into("a=1+2&b=%7B%22x%22%3A1%7D&&c&d=%zz%4&é=%C3%A9&%=%", &mut pairs);
        let form = Form(pairs);
        assert_eq!(form.get("a"), Some("1 2"));
        assert_eq!(form.json("b").unwrap(), json!({"x": 1}));
        assert_eq!((form.get("c"), form.get("d")), (Some(""), Some("%zz%4")));
        assert_eq!((form.get("é"), form.get("%")), (Some("é"), Some("%")));
        assert_eq!(form.json("none").unwrap_err().status, 400);
        assert_eq!(form.json("a").unwrap_err().status, 400);

        let text = "a b&c=d%/é\n+\"";
        let mut back = Vec::new();
        decode_into(&encode(&[("k", text), ("l", "")]), &mut back);
        assert_eq!(back, [("k".to_owned(), text.to_owned()), ("l".to_owned(), String::new())]);

        let bytes: Vec<u8> = (0..=255).collect();
        let sent = encode_bytes(&[("all", &bytes)]);
        assert_eq!(decode_bytes(sent.strip_prefix("all=").unwrap().as_bytes()), bytes);
    }
}
