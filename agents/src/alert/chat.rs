//! Builds a webhook's request in the form that its receiver needs.
//!
//! A message quotes the output of agents and servers. It is escaped, so that it can neither format nor mention anyone.

use super::Alert;
use crate::http;
use crate::ocf::is_true;
use serde_json::{Value, json};
use ureq::http::Uri;

/// Discord refuses a longer `content`.
const DISCORD_CHARS_MAX: usize = 2000;
/// The length of the key in the address of a Mattermost webhook.
const MATTERMOST_KEY_CHARS: usize = 26;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Format {
    Json,
    Slack,
    Mattermost,
    Discord,
    Teams,
    /// It refuses fields that it does not know.
    GoogleChat,
}

impl Format {
    fn parse(name: &str) -> Result<Format, String> {
        match name.to_ascii_lowercase().as_str() {
            "json" => Ok(Format::Json),
            "slack" => Ok(Format::Slack),
            "mattermost" => Ok(Format::Mattermost),
            "discord" => Ok(Format::Discord),
            "teams" => Ok(Format::Teams),
            _ => Err("format must be json, slack, mattermost, discord or teams".to_owned()),
        }
    }

    /// Recognises a chat by the path of its address, because the hosts vary by region and installation.
    fn of_address(url: &Uri) -> Format {
        let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
        let parts: Vec<&str> = url.path().split('/').filter(|part| !part.is_empty()).collect();
        match parts[..] {
            ["services", team, bot, _] if team.starts_with('T') && bot.starts_with('B') => Format::Slack,
            [.., "hooks", key] if key.len() == MATTERMOST_KEY_CHARS => Format::Mattermost,
            ["api", .., "webhooks", id, _] if is_number(id) => Format::Discord,
            [.., "workflows", _, "triggers", _, "paths", "invoke"] => Format::Teams,
            ["v1", "spaces", _, "messages"] => Format::GoogleChat,
            _ => Format::Json,
        }
    }

    /// The fields that carry the text.
    fn fields(self, text: &str) -> Value {
        match self {
            Format::Json => json!({"text": text}),
            Format::Slack => json!({"text": with_entities(text), "mrkdwn": false}),
            // Mattermost has no switch for mentions, but a zero-width space ends one.
            Format::Mattermost => {
                json!({"text": without_markdown(&with_entities(text)).replace('@', "@\u{200b}")})
            }
            Format::Discord => {
                let content = shortened(without_markdown(text), DISCORD_CHARS_MAX);
                json!({"content": content, "allowed_mentions": {"parse": []}})
            }
            Format::Teams => adaptive_card(text),
            Format::GoogleChat => json!({"text": text.replace('<', "<\u{200b}")}),
        }
    }
}

pub struct Request {
    pub url: Uri,
    pub body: Value,
}

impl Request {
    /// Without the option `format`, a chat's fields are added to the general ones. The receiver may be a program that
    /// needs those, and only has a similar address.
    pub fn new(alert: &Alert, url: Uri) -> Result<Request, String> {
        let chosen = alert.option("format").map(Format::parse).transpose()?;
        let format = chosen.unwrap_or_else(|| Format::of_address(&url));
        let is_general = matches!(chosen, None | Some(Format::Json)) && format != Format::GoogleChat;
        let mut body = if is_general { general_fields(alert) } else { json!({}) };
        for (name, value) in format.fields(&alert.text()).as_object().into_iter().flatten() {
            body[name] = value.clone();
        }
        Ok(Request { url: if format == Format::Discord { with_confirmation(url)? } else { url }, body })
    }
}

fn general_fields(alert: &Alert) -> Value {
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

/// A workflow of Teams accepts any JSON, but posts only a card.
fn adaptive_card(text: &str) -> Value {
    let block = json!({"type": "TextBlock", "text": text.replace("](", "]\u{200b}("), "wrap": true});
    let card = json!({
        "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
        "type": "AdaptiveCard",
        "version": "1.2",
        "body": [block],
    });
    let attachment = json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card});
    json!({"type": "message", "attachments": [attachment]})
}

/// Without `wait=true`, Discord reports no error for a message that it has not saved.
fn with_confirmation(url: Uri) -> Result<Uri, String> {
    match url.query() {
        Some(query) if query.split('&').any(|pair| pair.starts_with("wait=")) => Ok(url),
        Some(_) => http::parse_url(&format!("{url}&wait=true")),
        None => http::parse_url(&format!("{url}?wait=true")),
    }
}

/// Slack and Mattermost read `<...>` as a link or a mention.
fn with_entities(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

fn without_markdown(text: &str) -> String {
    text.chars().flat_map(|c| r"\*_~`|[<".contains(c).then_some('\\').into_iter().chain([c])).collect()
}

/// Cuts a text to a length in UTF-16, which is never less than its number of characters.
fn shortened(text: String, length_max: usize) -> String {
    if text.encode_utf16().count() <= length_max {
        return text;
    }
    let mut length = 0;
    let fits = |c: &char| {
        length += c.len_utf16();
        length < length_max
    };
    text.chars().take_while(fits).chain(['…']).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(url: &str, format: &str, text: &str) -> Result<Request, String> {
        let variables = [
            ("CRM_alert_kind", "failover"),
            ("CRM_alert_desc", text),
            ("CRM_alert_details", "{\"a\":1}"),
            ("format", format),
        ];
        Request::new(&Alert::from_pairs(&variables), url.parse().unwrap())
    }

    #[test]
    fn the_body_has_a_text_and_the_details() {
        let sent = request("http://h/hook", "", "\"n1\" <a_b>").unwrap().body;
        assert_eq!(sent["text"], json!("\"n1\" <a_b>"));
        assert_eq!(sent["details"]["a"], json!(1));
    }

    #[test]
    fn chats_are_recognised_by_their_addresses() {
        for (path, format) in [
            ("/services/T01/B02/key", Format::Slack),
            ("/chat/hooks/abcdefghijklmnopqrstuvwxyz", Format::Mattermost),
            ("/api/webhooks/123/key?thread_id=4", Format::Discord),
            ("/api/v10/webhooks/123/key", Format::Discord),
            ("/api/webhooks/123/key/slack", Format::Json),
            ("/workflows/1f/triggers/manual/paths/invoke?sig=key", Format::Teams),
            ("/powerautomate/automations/direct/workflows/1f/triggers/manual/paths/invoke/", Format::Teams),
            ("/hooks/key", Format::Json),
        ] {
            assert_eq!(Format::of_address(&format!("https://h{path}").parse().unwrap()), format, "{path}");
        }
    }

    #[test]
    fn a_workflow_gets_a_card_and_keeps_the_general_fields() {
        let body = request("https://h/workflows/1/triggers/manual/paths/invoke", "", "down").unwrap().body;
        assert_eq!([&body["type"], &body["text"], &body["kind"]], ["message", "down", "failover"]);
        assert_eq!(body["attachments"][0]["content"]["body"][0]["text"], "down");
    }

    #[test]
    fn google_chat_gets_only_a_text() {
        let body = request("https://h/v1/spaces/A1/messages?key=k", "", "<users/all>").unwrap().body;
        assert_eq!(body, json!({"text": "<\u{200b}users/all>"}));
    }

    #[test]
    fn a_text_neither_formats_nor_mentions() {
        let body = |format| request("http://h/", format, "<!here> @all *a* & b").unwrap().body;
        assert_eq!(body("slack"), json!({"text": "&lt;!here&gt; @all *a* &amp; b", "mrkdwn": false}));
        assert_eq!(body("mattermost"), json!({"text": "&lt;!here&gt; @\u{200b}all \\*a\\* &amp; b"}));
        let discord = json!({"content": "\\<!here> @all \\*a\\* & b", "allowed_mentions": {"parse": []}});
        assert_eq!(body("discord"), discord);
        assert!(request("http://h/", "irc", "").is_err());
    }

    #[test]
    fn discord_gets_a_short_text_and_must_confirm_it() {
        let Request { url, body } =
            request("https://h/api/webhooks/1/k?thread_id=4", "", &"😀".repeat(1500)).unwrap();
        assert_eq!(url, "https://h/api/webhooks/1/k?thread_id=4&wait=true");
        assert_eq!(body["content"].as_str().unwrap().encode_utf16().count(), 1999);
    }
}
