//! Runs and inspects this node's alert programs, and publishes their failures as node attributes.

use crate::app::{App, agent_surroundings};
use crate::cluster_files;
use rhapsody_agents_run::alerts::{self, Kind, Target};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::{AttributeUpdate, node_state};
use rhapsody_story::notice::{ALERT_FAILED, ALERT_UNSENT, ALERT_UNUSABLE};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// The longest reason for a failure that is published as a node attribute.
const REASON_CHARS_MAX: usize = 200;
const BUILT_IN_DIRECTORY: &str = "/usr/lib/rhapsody/alerts";
const BUILT_IN_PROGRAMS: [&str; 2] = ["webhook", "mail"];

/// Node attributes, by name.
type Attributes = BTreeMap<String, String>;

/// A message for the alert programs.
pub struct Message {
    /// The value of `CRM_alert_kind`.
    pub kind: &'static str,
    pub text: String,
    /// The same facts for machines.
    pub details: Value,
}

/// The result of sending a message to one recipient.
#[derive(Serialize, Deserialize)]
pub struct Delivery {
    /// The id of the recipient, or of the alert if it has no recipients.
    pub id: String,
    /// The reason, if the program failed.
    pub failure: Option<String>,
}

/// The enabled recipients of one alert, or of all.
pub fn enabled_targets(cib: &Cib, alert: Option<&str>) -> Vec<Target> {
    let mut targets = alerts::targets(cib, Kind::Summary, None, rhapsody_host::unix_seconds() as i64);
    targets.retain(|target| alert.is_none_or(|id| id == target.alert()));
    targets
}

/// Whether the target is one of Rhapsody's alert programs. Only those get summaries, because others might act on an
/// unknown kind of alert.
pub fn is_built_in(target: &Target) -> bool {
    BUILT_IN_PROGRAMS.iter().any(|name| Path::new(&target.path) == Path::new(BUILT_IN_DIRECTORY).join(name))
}

/// Runs the targets' programs in parallel, and publishes or clears their failures.
pub async fn send(app: &App, cib: &Cib, targets: Vec<Target>, message: &Message) -> Vec<Delivery> {
    let variables = alert_variables(app, message);
    let paths = app.paths.clone();
    let run_all = move || {
        let surroundings = agent_surroundings(&paths);
        let run = |target: &Target| run_program(target, &target.command(&surroundings, variables.clone()));
        std::thread::scope(|scope| {
            let running: Vec<_> = targets.iter().map(|target| scope.spawn(|| run(target))).collect();
            running.into_iter().filter_map(|thread| thread.join().ok()).collect()
        })
    };
    let deliveries: Vec<Delivery> = tokio::task::spawn_blocking(run_all).await.unwrap_or_default();
    let published = local_attributes(app, cib);
    for Delivery { id, failure } in &deliveries {
        publish(app, &published, format!("{ALERT_UNSENT}{id}"), failure.clone()).await;
        match failure {
            Some(reason) => tracing::warn!("alert {id}: {reason}"),
            // The program works, so an earlier failure with one of the engine's alerts is cleared too.
            None => publish(app, &published, format!("{ALERT_FAILED}{id}"), None).await,
        }
    }
    deliveries
}

/// The `CRM_alert_*` variables for a message, without that prefix.
fn alert_variables(app: &App, message: &Message) -> Vec<(&'static str, String)> {
    let now = jiff::Zoned::now();
    vec![
        ("kind", message.kind.to_owned()),
        ("node", cluster_files::own_name(app)),
        ("desc", message.text.clone()),
        ("details", message.details.to_string()),
        ("timestamp", now.strftime("%H:%M:%S.%6f").to_string()),
        ("timestamp_epoch", now.timestamp().as_second().to_string()),
    ]
}

/// Runs one alert program. Every reader of the CIB sees the reason for a failure, so stderr is used only from
/// Rhapsody's programs, which print no secrets.
fn run_program(target: &Target, command: &Command) -> Delivery {
    let finished = exec::run(command);
    let has_stated_reason = is_built_in(target) && finished.end == End::Exited(1);
    let last_line = finished.stderr.lines().next_back().filter(|_| has_stated_reason);
    let stated_reason = last_line.map(|line| secrets::scrub_given(line.to_owned(), &target.options));
    let reason = stated_reason.or_else(|| alerts::failure(&finished.end));
    let failure =
        reason.map(|text| text.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect());
    Delivery { id: alerts::subject(&target.id).to_owned(), failure }
}

/// Publishes which programs cannot be executed here, and clears the failures of alerts that are gone or disabled.
/// Returns whether any program cannot be executed.
pub async fn inspect(app: &App, cib: &Cib) -> bool {
    let targets = enabled_targets(cib, None);
    let published = local_attributes(app, cib);
    for name in published.keys() {
        if is_obsolete(name, &targets) {
            publish(app, &published, name.clone(), None).await;
        }
    }
    let program_by_alert: BTreeMap<String, String> =
        targets.iter().map(|target| (target.alert().to_owned(), target.path.clone())).collect();
    let mut any_unusable = false;
    for (alert, path) in program_by_alert {
        let problem =
            tokio::task::spawn_blocking(move || why_not_executable(&path)).await.unwrap_or_default();
        any_unusable |= problem.is_some();
        publish(app, &published, format!("{ALERT_UNUSABLE}{alert}"), problem).await;
    }
    any_unusable
}

/// Whether a node attribute records the failure of an alert or recipient that is not among `targets`.
fn is_obsolete(attribute: &str, targets: &[Target]) -> bool {
    let prefixes = [ALERT_FAILED, ALERT_UNSENT, ALERT_UNUSABLE];
    let Some(id) = prefixes.iter().find_map(|prefix| attribute.strip_prefix(prefix)) else { return false };
    !targets.iter().any(|target| id == target.alert() || id == alerts::subject(&target.id))
}

/// Returns the reason why `hacluster` cannot execute the program. A relative path is not checked.
fn why_not_executable(path: &str) -> Option<String> {
    if !Path::new(path).is_absolute() {
        return None;
    }
    if !Path::new(path).is_file() {
        return Some(format!("there is no file {path}"));
    }
    let test = alerts::as_account(Command::new("setpriv"), "test").arg("-x").arg(path);
    (exec::run(&test).end == End::Exited(1)).then(|| format!("hacluster cannot execute {path}"))
}

/// This node's transient attributes.
fn local_attributes(app: &App, cib: &Cib) -> Attributes {
    let here = cluster_files::own_name(app);
    let local_state = node_state::all(cib).filter(|(name, _)| *name == here);
    let pairs = local_state.flat_map(|(_, state)| node_state::attributes(cib, state));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Sets a node attribute only if its value changes, because each update runs the scheduler.
async fn publish(app: &App, published: &Attributes, name: String, value: Option<String>) {
    if published.get(&name) == value.as_ref() {
        return;
    }
    let update = AttributeUpdate { node: None, name, value, dampen_ms: None };
    if let Err(error) = app.engine().set_attribute(update).await {
        tracing::warn!("cannot publish the state of an alert: {error}");
    }
}
