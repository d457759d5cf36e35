//! The alert programs `webhook` and `mail`.
//!
//! The engine calls them for every event, as it calls any alert, and they ignore those calls unless `events=all`.
//! pcsd calls them with the kinds `failover`, `service`, `readiness`, `maintenance`, `fencing-loop`, `volume` and `test`.

mod chat;
pub mod mail;
mod proxy;
mod refusal;
mod retry;
pub mod webhook;

use crate::to_string_lossy;
use retry::Failed;
use std::collections::BTreeMap;
use std::process::ExitCode;
use std::time::Duration;

/// The timeout for sending. It is shorter than an alert's default timeout, so that the reason for a failure is
/// reported.
const SEND_TIMEOUT: Duration = Duration::from_secs(20);

/// A message that is older than this says so, because it describes the cluster as it was.
const LATE_S: u64 = 10;

/// Sends one alert.
pub type Program = fn(&Alert) -> Result<(), Failed>;

/// The environment variables of one call.
pub struct Alert(BTreeMap<String, String>);

impl Alert {
    /// A variable, such as one of the alert's options. An empty one counts as absent.
    fn option(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// The variable `CRM_alert_NAME`; empty if it is not set.
    fn event_field(&self, name: &str) -> &str {
        self.option(&format!("CRM_alert_{name}")).unwrap_or_default()
    }

    fn recipient(&self) -> Result<&str, String> {
        self.option("CRM_alert_recipient").ok_or_else(|| "the alert has no recipient".to_owned())
    }

    /// Whether the alert is to be sent: pcsd's always are, and the engine's only with `events=all`.
    fn is_selected(&self) -> bool {
        matches!(
            self.event_field("kind"),
            "failover" | "service" | "readiness" | "maintenance" | "fencing-loop" | "volume" | "test"
        ) || self.option("events").is_some_and(|events| events.eq_ignore_ascii_case("all"))
    }

    /// The message for a human reader.
    fn text(&self) -> String {
        self.text_at(rhapsody_host::unix_seconds())
    }

    fn text_at(&self, now_s: u64) -> String {
        let text = self.event_text();
        let age = match self.event_field("timestamp_epoch").parse().map(|time_s| now_s.saturating_sub(time_s))
        {
            Err(_) | Ok(..=LATE_S) => return text,
            Ok(seconds @ ..120) => format!("{seconds} s"),
            Ok(seconds) => format!("{} min", seconds / 60),
        };
        format!("{}. This message is {age} late.", text.trim_end_matches('.'))
    }

    fn event_text(&self) -> String {
        let node = self.event_field("node");
        let description = self.event_field("desc");
        match self.event_field("kind") {
            "node" => format!("Node {node}: {description}"),
            "resource" => {
                let (task, resource) = (self.event_field("task"), self.event_field("rsc"));
                format!("{task} of {resource} on {node}: {description}")
            }
            "attribute" => {
                let (name, value) = (self.event_field("attribute_name"), self.event_field("attribute_value"));
                format!("Attribute {name} of {node} is {value}")
            }
            _ => description.to_owned(),
        }
    }

    #[cfg(test)]
    fn from_pairs(variables: &[(&str, &str)]) -> Alert {
        Alert(variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect())
    }
}

/// Reads the alert from the environment, and passes it to `send` if its kind is selected.
pub fn main(send: Program) -> ExitCode {
    let variables = std::env::vars_os().map(|(name, value)| (to_string_lossy(name), to_string_lossy(value)));
    let alert = Alert(variables.collect());
    let result = match alert.event_field("kind") {
        "" => Err("this is an alert program, which the cluster runs; see 'rhapsody alert --help'"
            .to_owned()
            .into()),
        _ if alert.is_selected() => send(&alert),
        _ => Ok(()),
    };
    let Err(Failed { reason, retry_after }) = result else { return ExitCode::SUCCESS };
    eprintln!("{reason}");
    let Some(delay) = retry_after else { return ExitCode::FAILURE };
    println!("{}", delay.as_secs());
    ExitCode::from(retry::EXIT_TEMPORARY)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn single_events_are_sent_only_on_request() {
        assert!(Alert::from_pairs(&[("CRM_alert_kind", "failover")]).is_selected());
        assert!(!Alert::from_pairs(&[("CRM_alert_kind", "node")]).is_selected());
        assert!(Alert::from_pairs(&[("CRM_alert_kind", "node"), ("events", "all")]).is_selected());
    }

    #[test]
    fn a_message_that_was_held_back_tells_its_age() {
        let variables = [("CRM_alert_desc", "shop is down."), ("CRM_alert_timestamp_epoch", "1000")];
        let text_at = |now_s| Alert::from_pairs(&variables).text_at(now_s);
        assert_eq!([text_at(5), text_at(1005)], ["shop is down."; 2]);
        assert_eq!(text_at(1031), "shop is down. This message is 31 s late.");
        assert_eq!(text_at(1300), "shop is down. This message is 5 min late.");
    }
}
