//! Words a server's refusal of a message. Every reader of the CIB sees the result, and servers like to repeat the
//! address of the request, so its secret parts are taken out.

use super::Alert;
use serde_json::Value;
use std::io::Read;
use ureq::Body;
use ureq::http::{Response, Uri};

const BODY_BYTES_MAX: u64 = 64 << 10;
const REASON_CHARS_MAX: usize = 160;
/// Where the chats and common frameworks put the reason in a JSON body.
const REASON_FIELDS: [&str; 5] = ["/message", "/error/message", "/error", "/detail", "/description"];
/// The parts of the chats' addresses that are the same for everyone, and also occur in their reasons.
const PUBLIC_PARTS: [&str; 8] =
    ["api", "hook", "hooks", "webhook", "webhooks", "services", "workflows", "true"];
/// Shorter parts would match almost everywhere.
const SECRET_BYTES_MIN: usize = 3;

pub fn describe(response: &mut Response<Body>, url: &Uri, alert: &Alert) -> String {
    let status = format!("HTTP status {}", response.status().as_u16());
    let mut body = Vec::new();
    // A body that breaks off may end in a part of a secret, which would not be recognised.
    if response.body_mut().as_reader().take(BODY_BYTES_MAX).read_to_end(&mut body).is_err() {
        return status;
    }
    let reason = reason(&String::from_utf8_lossy(&body), secrets(url, alert));
    if reason.is_empty() { status } else { format!("{status}: {reason}") }
}

/// The parts of the address, and the token.
fn secrets<'a>(url: &'a Uri, alert: &'a Alert) -> Vec<&'a str> {
    let account = url.authority().and_then(|authority| authority.as_str().rsplit_once('@'));
    let password = account.and_then(|(account, _)| Some(account.split_once(':')?.1));
    let values = url.query().unwrap_or_default().split('&').filter_map(|pair| pair.splitn(2, '=').last());
    let parts = url.path().split('/').chain(values).filter(|part| !PUBLIC_PARTS.contains(part));
    parts.chain(password).chain(alert.option("token")).filter(|part| part.len() >= SECRET_BYTES_MIN).collect()
}

/// Turns a body of JSON, HTML or plain text into one short line.
fn reason(body: &str, mut secrets: Vec<&str>) -> String {
    let json: Value = serde_json::from_str(body).unwrap_or_default();
    let stated = REASON_FIELDS.iter().find_map(|field| json.pointer(field)?.as_str());
    let mut text = match stated {
        Some(text) => text.to_owned(),
        None if body.trim_start().starts_with('<') => page_text(body),
        None => body.to_owned(),
    };
    // The longest come first, because one secret may contain another.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    for secret in secrets {
        text = text.replace(secret, "****");
    }
    let words = text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ").chars().take(REASON_CHARS_MAX).collect()
}

/// The text of an HTML page's body.
fn page_text(html: &str) -> String {
    let body = html.find("<body").map_or(html, |start| &html[start..]);
    body.split('<').filter_map(|tag| Some(tag.split_once('>')?.1)).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_is_one_line_without_secrets() {
        let url = "https://joe:pw1@chat/api/webhooks/123/abc?sig=xyz".parse().unwrap();
        let alert = Alert::from_pairs(&[("token", "t0ken")]);
        for (body, expected) in [
            ("no_service", "no_service"),
            (r#"{"message": "Unknown Webhook", "code": 10015}"#, "Unknown Webhook"),
            (r#"{"error": {"code": "X", "message": "Bad sig xyz"}}"#, "Bad sig ****"),
            ("<html><head><style>a{}</style></head><body><h1>502</h1>\nBad</body>", "502 Bad"),
            ("no %2Fwebhooks%2F123%2Fabc\x1b\npw1 t0ken", "no %2Fwebhooks%2F****%2F**** **** ****"),
        ] {
            assert_eq!(reason(body, secrets(&url, &alert)), expected);
        }
        assert_eq!(reason(&"é".repeat(999), Vec::new()).chars().count(), REASON_CHARS_MAX);
    }
}
