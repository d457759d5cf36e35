//! Selects the alerts of a CIB for an event, and builds the commands that run their agents. The core runs alerts for
//! events, and pcsd for summaries and tests.

use crate::alert_retries::{CALLER_RETRIES, EXIT_TEMPORARY};
use crate::exec::{Command, End, Finished};
use crate::local_secrets::PLACEHOLDER;
use crate::surroundings::Surroundings;
use rhapsody_cib::{Cib, Element, RuleContext, duration, nvpair, secrets};
use std::collections::BTreeMap;
use std::path::Path;

pub use crate::alert_account::as_account;
pub use crate::alert_retries::Retries;

const WEBHOOK: &str = "/usr/lib/rhapsody/alerts/webhook";
const MAIL: &str = "/usr/lib/rhapsody/alerts/mail";
/// The longest reason for a failure, which becomes a node attribute.
const REASON_CHARS_MAX: usize = 200;

const DEFAULT_TIMEOUT_MS: u64 = 30_000;
/// In the syntax of `date`.
const DEFAULT_TIMESTAMP_FORMAT: &str = "%H:%M:%S.%06N";
/// The value of `CRM_alert_version`: the Pacemaker version that our low-level tools print too.
const PACEMAKER_VERSION: &str = "3.0.2";

// The exit codes of setpriv if it cannot execute the agent.
const EXIT_NOT_EXECUTABLE: i32 = 126;
const EXIT_NOT_FOUND: i32 = 127;

/// The kind of an alert, which agents get as `CRM_alert_kind`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Node,
    Fencing,
    Resource,
    Attribute,
    /// Not an event of the engine, so an alert's `select` does not apply.
    Summary,
}

impl Kind {
    /// The value of `CRM_alert_kind`.
    pub fn word(self) -> &'static str {
        match self {
            Kind::Node => "node",
            Kind::Fencing => "fencing",
            Kind::Resource => "resource",
            Kind::Attribute => "attribute",
            Kind::Summary => "summary",
        }
    }

    /// The child of an alert's `select` element that enables this kind.
    fn select_element(self) -> Option<&'static str> {
        Some(match self {
            Kind::Node => "select_nodes",
            Kind::Fencing => "select_fencing",
            Kind::Resource => "select_resources",
            Kind::Attribute => "select_attributes",
            Kind::Summary => return None,
        })
    }
}

/// One run of an alert agent: an alert combined with one of its recipients, or the alert alone if it has none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Target {
    /// The ids of the alert and of the recipient, separated by a space.
    pub id: String,
    /// The path of the alert agent.
    pub path: String,
    /// The recipient's `value`, such as a mail address.
    pub recipient: Option<String>,
    pub timeout_ms: u64,
    /// The `timestamp-format`, in the syntax of `date`.
    pub timestamp: String,
    /// The instance attributes, which the agent gets as environment variables.
    pub options: BTreeMap<String, String>,
}

impl Target {
    /// The id of the alert.
    pub fn alert(&self) -> &str {
        self.id.split(' ').next().unwrap_or_default()
    }

    /// Whether the program is one of Rhapsody's.
    pub fn is_built_in(&self) -> bool {
        self.is_webhook() || Path::new(&self.path) == Path::new(MAIL)
    }

    pub(crate) fn is_webhook(&self) -> bool {
        Path::new(&self.path) == Path::new(WEBHOOK)
    }

    /// Like [`failure`], with the reason that the program has stated. Every reader of the CIB sees it, so it is taken
    /// only from Rhapsody's programs, which print no secrets.
    pub fn stated_failure(&self, run: &Finished) -> Option<String> {
        let has_reason = self.is_built_in() && matches!(run.end, End::Exited(1 | EXIT_TEMPORARY));
        let last_line = run.stderr.lines().next_back().filter(|_| has_reason);
        let stated = last_line.map(|line| secrets::scrub_given(line.to_owned(), &self.options));
        let reason = stated.or_else(|| failure(&run.end))?;
        Some(reason.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect())
    }

    /// Builds the agent's command. `variables` are the `CRM_alert_*` variables without that prefix. Options that are
    /// local secrets are left out.
    pub fn command<'a>(
        &self,
        surroundings: &Surroundings,
        variables: impl IntoIterator<Item = (&'a str, String)>,
    ) -> Command {
        let mut command = Command::new("/usr/bin/setpriv").timeout_ms(self.timeout_ms);
        surroundings.give(&mut command);
        let mut command = as_account(command, &self.path);
        command.env.extend(self.options.clone().into_iter().filter(|(_, value)| value != PLACEHOLDER));
        if self.is_webhook() {
            command.env.insert(CALLER_RETRIES.to_owned(), "true".to_owned());
        }
        let recipient = self.recipient.clone().map(|value| ("recipient", value));
        let version = ("version", PACEMAKER_VERSION.to_owned());
        for (name, value) in variables.into_iter().chain([version]).chain(recipient) {
            // Scripts that were written for ocf:pacemaker:ClusterMon expect the prefix `CRM_notify_`.
            command.env.insert(format!("CRM_notify_{name}"), value.clone());
            command.env.insert(format!("CRM_alert_{name}"), value);
        }
        command
    }
}

/// Extracts the recipient's id from the id of a [`Target`], or the alert's id if it has no recipient.
pub fn subject(target: &str) -> &str {
    target.split_whitespace().next_back().unwrap_or_default()
}

/// The reason why an agent's run failed, or `None` if it succeeded. The agent's output is left out, because it may
/// have secrets.
pub fn failure(end: &End) -> Option<String> {
    Some(match end {
        End::Exited(0) => return None,
        End::Exited(code @ (EXIT_NOT_EXECUTABLE | EXIT_NOT_FOUND)) => {
            format!("its program cannot be executed (exit status {code})")
        }
        End::Exited(code) => format!("its program exited with status {code}"),
        End::Signaled(signal) => format!("its program was killed by signal {signal}"),
        End::TimedOut => "its program did not end in time".to_owned(),
        End::Missing(reason) | End::Denied(reason) | End::NotStarted(reason) => reason.clone(),
    })
}

/// The enabled targets of an event. `name` is the node attribute that changed, for [`Kind::Attribute`]. Rules are
/// evaluated at `now`, in seconds since 1970.
pub fn targets(cib: &Cib, kind: Kind, name: Option<&str>, now: i64) -> Vec<Target> {
    let Some(section) = cib.alerts() else { return Vec::new() };
    let mut targets = Vec::new();
    for alert in cib.children_named(section, "alert").filter(|alert| is_selected(cib, *alert, kind, name)) {
        let alert_settings = Settings::default().overridden_by(cib, alert, now);
        if cib.child(alert, "recipient").is_none() {
            targets.extend(alert_settings.into_target(cib, alert, None));
            continue;
        }
        for recipient in cib.children_named(alert, "recipient") {
            let settings = alert_settings.clone().overridden_by(cib, recipient, now);
            targets.extend(settings.into_target(cib, alert, Some(recipient)));
        }
    }
    targets
}

/// Whether an alert selects this event. Without a `select` element, it gets everything but attributes.
fn is_selected(cib: &Cib, alert: Element, kind: Kind, attribute: Option<&str>) -> bool {
    let Some(element_name) = kind.select_element() else { return true };
    let Some(select) = cib.child(alert, "select") else { return kind != Kind::Attribute };
    let Some(filter) = cib.child(select, element_name) else { return false };
    // A filter that lists no attributes accepts all events of its kind.
    let mut names =
        cib.children_named(filter, "attribute").filter_map(|listed| cib.attr(listed, "name")).peekable();
    names.peek().is_none() || names.any(|name| Some(name) == attribute)
}

/// The meta attributes and instance attributes of an alert or a recipient.
#[derive(Clone, Default)]
struct Settings {
    meta: BTreeMap<String, String>,
    options: BTreeMap<String, String>,
}

impl Settings {
    /// Adds the settings of an element, which replace earlier ones of the same name.
    fn overridden_by(mut self, cib: &Cib, element: Element, now: i64) -> Settings {
        let rules = RuleContext::at(now);
        let values_of = |set: &str| {
            nvpair::resolve(cib, element, set, &rules)
                .into_iter()
                .map(|(name, value)| (name.into(), value.into()))
        };
        self.meta.extend(values_of("meta_attributes"));
        self.options.extend(values_of("instance_attributes"));
        self
    }

    /// The target with these settings, or `None` if they disable it. A `timeout` that is invalid or zero is replaced by
    /// the default, so that the alert is still sent.
    fn into_target(self, cib: &Cib, alert: Element, recipient: Option<Element>) -> Option<Target> {
        if self.meta.get("enabled").is_some_and(|text| rhapsody_cib::boolean::parse(text) == Some(false)) {
            return None;
        }
        let attr = |element: Element, name: &str| cib.attr(element, name).unwrap_or_default().to_owned();
        let recipient_id = recipient.map(|recipient| attr(recipient, "id")).unwrap_or_default();
        let timeout_ms = self.meta.get("timeout").and_then(|text| duration::parse_ms(text));
        let timestamp = self.meta.get("timestamp-format").map_or(DEFAULT_TIMESTAMP_FORMAT, String::as_str);
        Some(Target {
            id: format!("{} {recipient_id}", attr(alert, "id")),
            path: attr(alert, "path"),
            recipient: recipient.map(|recipient| attr(recipient, "value")),
            timeout_ms: timeout_ms.filter(|ms| *ms > 0).unwrap_or(DEFAULT_TIMEOUT_MS),
            timestamp: timestamp.to_owned(),
            options: self.options,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration><alerts>
        <alert id="plain" path="/x/plain"/>
        <alert id="filtered" path="/x/filtered">
          <select>
            <select_nodes/>
            <select_attributes><attribute id="a" name="ping"/></select_attributes>
          </select>
          <meta_attributes id="m"><nvpair id="m1" name="timeout" value="5s"/></meta_attributes>
          <instance_attributes id="i">
            <nvpair id="i1" name="debug" value="no"/>
            <nvpair id="i2" name="from" value="me"/>
          </instance_attributes>
          <recipient id="inherits" value="one"/>
          <recipient id="overrides" value="two">
            <meta_attributes id="n"><nvpair id="n1" name="timestamp-format" value="%s"/></meta_attributes>
            <instance_attributes id="j"><nvpair id="j1" name="debug" value="yes"/></instance_attributes>
          </recipient>
          <recipient id="disabled" value="three">
            <meta_attributes id="o"><nvpair id="o1" name="enabled" value="false"/></meta_attributes>
          </recipient>
        </alert></alerts></configuration></cib>"#;

    fn target_ids(kind: Kind, attribute: Option<&str>) -> Vec<String> {
        targets(&Cib::parse(CIB).unwrap(), kind, attribute, 0).into_iter().map(|target| target.id).collect()
    }

    fn node_target(id: &str) -> Target {
        targets(&Cib::parse(CIB).unwrap(), Kind::Node, None, 0)
            .into_iter()
            .find(|target| target.id == id)
            .unwrap()
    }

    #[test]
    fn alerts_are_selected_by_kind_and_called_for_each_recipient() {
        assert_eq!(target_ids(Kind::Resource, None), ["plain "]);
        assert_eq!(target_ids(Kind::Node, None), ["plain ", "filtered inherits", "filtered overrides"]);
        assert_eq!(target_ids(Kind::Attribute, Some("ping")), ["filtered inherits", "filtered overrides"]);
        assert!(target_ids(Kind::Attribute, Some("other")).is_empty());
    }

    #[test]
    fn an_alert_without_settings_gets_the_defaults() {
        let target = node_target("plain ");
        assert_eq!(target.timeout_ms, 30_000);
        assert_eq!(target.timestamp, DEFAULT_TIMESTAMP_FORMAT);
        assert_eq!(target.recipient, None);
    }

    #[test]
    fn a_recipient_inherits_the_settings_that_it_does_not_override() {
        assert_eq!(node_target("filtered inherits").options["debug"], "no");
        let target = node_target("filtered overrides");
        assert_eq!(target.recipient.as_deref(), Some("two"));
        assert_eq!((target.timestamp.as_str(), target.options["debug"].as_str()), ("%s", "yes"));
        assert_eq!((target.timeout_ms, target.options["from"].as_str()), (5_000, "me"));
    }
}
