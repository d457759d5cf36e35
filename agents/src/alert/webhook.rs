//! Posts an alert as JSON to the recipient's URL.

use super::{Alert, SEND_TIMEOUT};
use crate::http::{self, Trust};
use crate::ocf::is_true;
use serde_json::{Value, json};

pub fn send(alert: &Alert) -> Result<(), String> {
    // Recipients are visible to all readers of the configuration, but options with secret names are masked. So the
    // secret part of a URL is a separate option.
    let secret_path = alert.option("secret_path").unwrap_or_default();
    let url = http::parse_url(&format!("{}{secret_path}", alert.recipient()?))?;
    let trust = Trust::new(alert.option("ca_file"), alert.option("insecure").is_some_and(is_true));
    let client = http::client(&url, &trust, ureq::Proxy::try_from_env(), SEND_TIMEOUT)?;
    let mut request = client.post(&url).content_type("application/json");
    if let Some(token) = alert.option("token") {
        request = request.header("Authorization", format!("Bearer {token}"));
    }
    let response =
        request.send(body(alert).to_string()).map_err(|error| http::describe_error(error, SEND_TIMEOUT))?;
    let status = response.status();
    if status.is_success() { Ok(()) } else { Err(format!("HTTP status {}", status.as_u16())) }
}

fn body(alert: &Alert) -> Value {
    if alert.option("text_only").is_some_and(is_true) {
        return json!({"text": alert.text()});
    }
    json!({
        "text": alert.text(),
        "kind": alert.event_field("kind"),
        "node": alert.event_field("node"),
        "time": alert.event_field("timestamp_epoch").parse::<u64>().ok(),
        "details": serde_json::from_str::<Value>(alert.event_field("details")).ok(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_body_has_a_text_and_the_details() {
        let variables = [
            ("CRM_alert_kind", "failover"),
            ("CRM_alert_desc", "\"n1\""),
            ("CRM_alert_details", "{\"a\":1}"),
        ];
        let sent = body(&Alert::from_pairs(&variables));
        assert_eq!(sent["text"], json!("\"n1\""));
        assert_eq!(sent["details"]["a"], json!(1));
    }
}
