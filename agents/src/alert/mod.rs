//! The alert programs `webhook` and `mail`.
//!
//! The engine calls them for every event, as it calls any alert, and they ignore those calls unless `events=all`.
//! pcsd calls them with the kinds `failover`, `readiness` and `test`.

pub mod mail;
pub mod webhook;

use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

/// The timeout for sending. It is shorter than an alert's default timeout, so that the reason for a failure is
/// reported.
const SEND_TIMEOUT: Duration = Duration::from_secs(20);

/// The environment variables of one call.
pub struct Alert(BTreeMap<String, String>);

impl Alert {
    fn option(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    fn event_field(&self, name: &str) -> &str {
        self.option(&format!("CRM_alert_{name}")).unwrap_or_default()
    }

    fn recipient(&self) -> Result<&str, String> {
        let recipient = Some(self.event_field("recipient")).filter(|value| !value.is_empty());
        recipient.ok_or_else(|| "the alert has no recipient".to_owned())
    }

    fn is_selected(&self) -> bool {
        matches!(self.event_field("kind"), "failover" | "readiness" | "test")
            || self.option("events") == Some("all")
    }

    fn text(&self) -> String {
        let [node, description] = ["node", "desc"].map(|name| self.event_field(name));
        match self.event_field("kind") {
            "node" => format!("Node {node}: {description}"),
            "resource" => format!(
                "{} of {} on {node}: {description}",
                self.event_field("task"),
                self.event_field("rsc")
            ),
            "attribute" => {
                format!(
                    "Attribute {} of {node} is {}",
                    self.event_field("attribute_name"),
                    self.event_field("attribute_value")
                )
            }
            _ => description.to_owned(),
        }
    }

    #[cfg(test)]
    fn of(variables: &[(&str, &str)]) -> Alert {
        Alert(variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect())
    }
}

/// Reads the alert from the environment, and passes it to `send` if its kind is selected.
pub fn main(send: fn(&Alert) -> Result<(), String>) -> ExitCode {
    let variables = std::env::vars_os().map(|(name, value)| (crate::lossy(name), crate::lossy(value)));
    let alert = Alert(variables.collect());
    let sent = match alert.event_field("kind") {
        "" => Err("this is an alert program, which the cluster runs; see 'rhapsody alert --help'".to_owned()),
        _ if alert.is_selected() => send(&alert),
        _ => Ok(()),
    };
    sent.inspect_err(|reason| eprintln!("{reason}")).map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

#[test]
fn single_events_are_sent_only_on_request() {
    assert!(Alert::of(&[("CRM_alert_kind", "failover")]).is_selected());
    assert!(!Alert::of(&[("CRM_alert_kind", "node")]).is_selected());
    assert!(Alert::of(&[("CRM_alert_kind", "node"), ("events", "all")]).is_selected());
}
