//! The alerts of a CIB, and the command that runs one. The core runs them for events, and pcsd for summaries and tests.

use crate::exec::{Command, End};
use crate::local_secrets::PLACEHOLDER;
use crate::surroundings::Surroundings;
use rhapsody_cib::{Cib, Element, RuleContext, duration, nvpair};
use std::collections::BTreeMap;

const TIMEOUT_MS: u64 = 30_000;
/// The default timestamp format, in the syntax of `date`.
const TIMESTAMP_FORMAT: &str = "%H:%M:%S.%06N";

/// Alerts run as this account, as in Pacemaker, or as [`NOBODY`] if it does not exist.
const ACCOUNT: &str = "hacluster";
const NOBODY: &str = "65534";
/// The Pacemaker version that is reported to agents. It is the one that the tools print.
const VERSION: &str = "3.0.2";

/// The kind of an alert, which agents get as `CRM_alert_kind`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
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

    fn select(self) -> Option<&'static str> {
        Some(match self {
            Kind::Node => "select_nodes",
            Kind::Fencing => "select_fencing",
            Kind::Resource => "select_resources",
            Kind::Attribute => "select_attributes",
            Kind::Summary => return None,
        })
    }
}

/// One program, for one recipient.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Target {
    /// The ids of the alert and of the recipient, separated by a space.
    pub id: String,
    pub path: String,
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
        let recipient = self.recipient.clone().map(|value| ("recipient", value));
        for (name, value) in variables.into_iter().chain([("version", VERSION.to_owned())]).chain(recipient) {
            // The second name is that of scripts for ocf:pacemaker:ClusterMon.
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

/// Why a run has failed, without the program's output, which may have secrets.
pub fn failure(end: &End) -> Option<String> {
    Some(match end {
        End::Exited(0) => return None,
        End::Exited(code @ (126 | 127)) => format!("its program cannot be executed (exit status {code})"),
        End::Exited(code) => format!("its program exited with status {code}"),
        End::Signaled(signal) => format!("its program was killed by signal {signal}"),
        End::TimedOut => "its program did not end in time".to_owned(),
        End::Missing(reason) | End::Denied(reason) | End::NotStarted(reason) => reason.clone(),
    })
}

/// Gives a command of setpriv the arguments that run `program` as the account of alerts.
pub fn as_account(mut setpriv: Command, program: &str) -> Command {
    set_account(&mut setpriv, &std::fs::read_to_string(rhapsody_host::system::PASSWD).unwrap_or_default());
    setpriv.arg("--").arg(program)
}

/// Makes setpriv run the agent as the alerts' account from `passwd`, with that account's home.
fn set_account(command: &mut Command, passwd: &str) {
    let entry =
        passwd.lines().map(|line| line.split(':').collect::<Vec<_>>()).find(|entry| entry[0] == ACCOUNT);
    let (name, user, group, home, groups) = match entry.as_deref() {
        Some([name, _, user, group, _, home, ..]) => (*name, *user, *group, *home, "--init-groups"),
        _ => ("nobody", NOBODY, NOBODY, "/", "--clear-groups"),
    };
    command.args = vec![format!("--reuid={user}"), format!("--regid={group}"), groups.to_owned()];
    for (variable, value) in [("HOME", home), ("USER", name), ("LOGNAME", name)] {
        command.env.insert(variable.to_owned(), value.to_owned());
    }
}

/// The targets of an event. `name` is that of the attribute that changed.
pub fn targets(cib: &Cib, kind: Kind, name: Option<&str>, now: i64) -> Vec<Target> {
    let Some(section) = cib.alerts() else { return Vec::new() };
    let mut targets = Vec::new();
    for alert in cib.children_named(section, "alert").filter(|alert| is_selected(cib, *alert, kind, name)) {
        let alert_settings = Settings::default().with(cib, alert, now);
        let recipients: Vec<Element> = cib.children_named(alert, "recipient").collect();
        if recipients.is_empty() {
            targets.extend(alert_settings.clone().target(cib, alert, None));
        }
        for recipient in recipients {
            targets.extend(alert_settings.clone().with(cib, recipient, now).target(
                cib,
                alert,
                Some(recipient),
            ));
        }
    }
    targets
}

/// Whether an alert selects this event. Without a `select` element, it gets everything but attributes.
fn is_selected(cib: &Cib, alert: Element, kind: Kind, name: Option<&str>) -> bool {
    let Some(element) = kind.select() else { return true };
    let Some(select) = cib.child(alert, "select") else { return kind != Kind::Attribute };
    let Some(selected) = cib.child(select, element) else { return false };
    let mut names = cib
        .children_named(selected, "attribute")
        .filter_map(|attribute| cib.attr(attribute, "name"))
        .peekable();
    names.peek().is_none() || names.any(|attribute| Some(attribute) == name)
}

#[derive(Clone, Default)]
struct Settings {
    meta: BTreeMap<String, String>,
    options: BTreeMap<String, String>,
}

impl Settings {
    /// Adds the settings of an element. Those of a recipient are added last, and override those of its alert.
    fn with(mut self, cib: &Cib, element: Element, now: i64) -> Settings {
        let rules = RuleContext::at(now);
        let values_of = |kind: &str| {
            nvpair::resolve(cib, element, kind, &rules).into_iter().map(|(n, v)| (n.into(), v.into()))
        };
        self.meta.extend(values_of("meta_attributes"));
        self.options.extend(values_of("instance_attributes"));
        self
    }

    fn target(self, cib: &Cib, alert: Element, recipient: Option<Element>) -> Option<Target> {
        if self.meta.get("enabled").is_some_and(|text| rhapsody_cib::boolean::parse(text) == Some(false)) {
            return None;
        }
        let text = |element: Element, name: &str| cib.attr(element, name).unwrap_or_default().to_owned();
        let timeout = self.meta.get("timeout").and_then(|text| duration::parse_ms(text));
        Some(Target {
            id: format!(
                "{} {}",
                text(alert, "id"),
                recipient.map(|element| text(element, "id")).unwrap_or_default()
            ),
            path: text(alert, "path"),
            recipient: recipient.map(|element| text(element, "value")),
            timeout_ms: timeout.filter(|ms| *ms > 0).unwrap_or(TIMEOUT_MS),
            timestamp: self
                .meta
                .get("timestamp-format")
                .cloned()
                .unwrap_or_else(|| TIMESTAMP_FORMAT.to_owned()),
            options: self.options,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CIB: &str = r#"<cib><configuration><alerts>
        <alert id="all" path="/x/all"/>
        <alert id="some" path="/x/some"><select><select_nodes/><select_attributes><attribute id="a" name="ping"/></select_attributes></select>
          <meta_attributes id="m"><nvpair id="m1" name="timeout" value="5s"/></meta_attributes>
          <instance_attributes id="i"><nvpair id="i1" name="debug" value="no"/><nvpair id="i2" name="from" value="me"/></instance_attributes>
          <recipient id="r1" value="one"/>
          <recipient id="r2" value="two"><meta_attributes id="n"><nvpair id="n1" name="timestamp-format" value="%s"/></meta_attributes>
            <instance_attributes id="j"><nvpair id="j1" name="debug" value="yes"/></instance_attributes></recipient>
          <recipient id="r3" value="three"><meta_attributes id="o"><nvpair id="o1" name="enabled" value="false"/></meta_attributes></recipient>
        </alert></alerts></configuration></cib>"#;

    #[test]
    fn agents_get_the_home_of_their_account() {
        let root = "root:x:0:0:root:/root:/bin/sh\n";
        let both = format!("{root}hacluster:x:105:109::/var/lib/pacemaker:/bin/false\n");
        for (passwd, expected) in [
            (both.as_str(), ["--reuid=105", "hacluster", "/var/lib/pacemaker"]),
            (root, ["--reuid=65534", "nobody", "/"]),
        ] {
            let mut command = Command::new("setpriv").env("HOME", "/root");
            set_account(&mut command, passwd);
            assert_eq!([&command.args[0], &command.env["USER"], &command.env["HOME"]], expected);
        }
    }

    #[test]
    fn alerts_are_selected_by_kind_and_called_for_each_recipient() {
        let cib = Cib::parse(CIB).unwrap();
        let ids =
            |kind, name| -> Vec<String> { targets(&cib, kind, name, 0).into_iter().map(|t| t.id).collect() };
        assert_eq!(ids(Kind::Resource, None), ["all "]);
        assert_eq!(ids(Kind::Node, None), ["all ", "some r1", "some r2"]);
        assert_eq!(ids(Kind::Attribute, Some("ping")), ["some r1", "some r2"]);
        assert_eq!(ids(Kind::Attribute, Some("other")), [""; 0]);
        let found = targets(&cib, Kind::Node, None, 0);
        assert_eq!(
            (found[0].timeout_ms, found[0].timestamp.as_str(), &found[0].recipient),
            (30_000, TIMESTAMP_FORMAT, &None)
        );
        let two = &found[2];
        assert_eq!(
            (two.timeout_ms, two.timestamp.as_str(), two.recipient.as_deref()),
            (5_000, "%s", Some("two"))
        );
        assert_eq!((two.options["debug"].as_str(), two.options["from"].as_str()), ("yes", "me"));
        assert_eq!(found[1].options["debug"], "no");
    }
}
