//! Runs and inspects this node's alert programs, and publishes their failures as node attributes.

use crate::app::{App, agent_surroundings};
use crate::local::cluster_files;
use futures_util::future::join_all;
use rhapsody_agents_run::alerts::{self, Kind, Target};
use rhapsody_agents_run::exec::{self, Command, End, Finished};
use rhapsody_cib::Cib;
use rhapsody_engine::{AttributeUpdate, node_state};
use rhapsody_event_log::notice::{ALERT_FAILED, ALERT_UNSENT, ALERT_UNUSABLE};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

/// Node attributes, by name.
type Attributes = BTreeMap<String, String>;

/// A message for the alert programs.
#[derive(Clone)]
pub struct Message {
    /// The value of `CRM_alert_kind`.
    pub kind: &'static str,
    pub text: String,
    /// The same facts for machines.
    pub details: Value,
    /// It is the same in every attempt, so that a receiver can recognise a duplicate.
    time: jiff::ZonedDateTime,
}

impl Message {
    pub fn new(kind: &'static str, text: String, details: Value) -> Message {
        Message { kind, text, details, time: jiff::ZonedDateTime::now() }
    }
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

/// Runs the targets' programs once, in parallel, and publishes or clears their failures.
pub async fn send(app: &App, cib: &Cib, targets: Vec<Target>, message: &Message) -> Vec<Delivery> {
    let send = |target: Target| async move {
        Some(publish_result(app, cib, &target, &run(app, &target, message).await?).await)
    };
    join_all(targets.into_iter().map(send)).await.into_iter().flatten().collect()
}

/// Runs one alert program. The result is `None` if pcsd is shutting down.
pub async fn run(app: &App, target: &Target, message: &Message) -> Option<Finished> {
    let (paths, target, variables) = (app.paths.clone(), target.clone(), alert_variables(app, message));
    let run = move || exec::run(&target.command(&agent_surroundings(&paths), variables));
    tokio::task::spawn_blocking(run).await.ok()
}

/// Publishes the failure of a run, or clears earlier ones.
pub async fn publish_result(app: &App, cib: &Cib, target: &Target, run: &Finished) -> Delivery {
    let (id, failure) = (alerts::subject(&target.id).to_owned(), target.stated_failure(run));
    let published = local_attributes(app, cib);
    publish(app, &published, format!("{ALERT_UNSENT}{id}"), failure.clone()).await;
    match &failure {
        Some(reason) => tracing::warn!("alert {id}: {reason}"),
        // The program works, so an earlier failure with one of the engine's alerts is cleared too.
        None => publish(app, &published, format!("{ALERT_FAILED}{id}"), None).await,
    }
    Delivery { id, failure }
}

/// The `CRM_alert_*` variables for a message, without that prefix.
fn alert_variables(app: &App, message: &Message) -> Vec<(&'static str, String)> {
    vec![
        ("kind", message.kind.to_owned()),
        ("node", cluster_files::own_name(app)),
        ("desc", message.text.clone()),
        ("details", message.details.to_string()),
        ("timestamp", message.time.strftime("%H:%M:%S.%6f").to_string()),
        ("timestamp_epoch", message.time.timestamp().as_second().to_string()),
    ]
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
