//! Runs and inspects this node's alert programs, and publishes their failures as node attributes.

use crate::app::App;
use crate::cluster_files;
use rhapsody_agents_run::alerts::{self, Kind, Target};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::{AttributeUpdate, node_state};
use rhapsody_story::notice::{ALERT_FAILED, ALERT_UNSENT, ALERT_UNUSABLE};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::Path;

const REASON_CHARS_MAX: usize = 200;

/// A message for the alert programs.
pub struct Message {
    pub kind: &'static str,
    pub text: String,
    pub details: Value,
}

/// The result of sending a message to one recipient.
#[derive(Serialize, Deserialize)]
pub struct Sent {
    /// The id of the recipient, or of the alert if it has no recipients.
    pub id: String,
    pub failure: Option<String>,
}

/// The enabled recipients of one alert, or of all.
pub fn selected(cib: &Cib, alert: Option<&str>) -> Vec<Target> {
    let mut targets = alerts::targets(cib, Kind::Summary, None, rhapsody_host::unix_seconds() as i64);
    targets.retain(|target| alert.is_none_or(|id| id == target.alert()));
    targets
}

/// Whether the target is one of Rhapsody's alert programs. Only those get summaries, because others might act on an
/// unknown kind of alert.
pub fn is_ours(target: &Target) -> bool {
    ["webhook", "mail"]
        .iter()
        .any(|name| Path::new(&target.path) == Path::new("/usr/lib/rhapsody/alerts").join(name))
}

/// Runs the targets' programs in parallel, and publishes or clears their failures.
pub async fn send(app: &App, cib: &Cib, targets: Vec<Target>, message: &Message) -> Vec<Sent> {
    let (now, paths) = (jiff::Zoned::now(), app.paths.clone());
    let variables = vec![
        ("kind", message.kind.to_owned()),
        ("node", cluster_files::own_name(app)),
        ("desc", message.text.clone()),
        ("details", message.details.to_string()),
        ("timestamp", now.strftime("%H:%M:%S.%6f").to_string()),
        ("timestamp_epoch", now.timestamp().as_second().to_string()),
    ];
    let run_all = move || {
        let surroundings =
            Surroundings::find(&paths.run(), &paths.log(), paths.at("/run/resource-agents"), paths.root());
        let run = |target: &Target| run(target, &target.command(&surroundings, variables.clone()));
        std::thread::scope(|scope| {
            let running: Vec<_> = targets.iter().map(|target| scope.spawn(|| run(target))).collect();
            running.into_iter().filter_map(|thread| thread.join().ok()).collect()
        })
    };
    let sent: Vec<Sent> = tokio::task::spawn_blocking(run_all).await.unwrap_or_default();
    let published = own_attributes(app, cib);
    for Sent { id, failure } in &sent {
        publish(app, &published, format!("{ALERT_UNSENT}{id}"), failure.clone()).await;
        match failure {
            Some(reason) => tracing::warn!("alert {id}: {reason}"),
            None => publish(app, &published, format!("{ALERT_FAILED}{id}"), None).await,
        }
    }
    sent
}

/// Runs one alert program. Every reader of the CIB sees the reason for a failure, so stderr is used only from
/// Rhapsody's programs, which print no secrets.
fn run(target: &Target, command: &Command) -> Sent {
    let finished = exec::run(command);
    let last_line =
        finished.stderr.lines().next_back().filter(|_| is_ours(target) && finished.end == End::Exited(1));
    let last_line = last_line.map(|line| secrets::scrub_given(line.to_owned(), &target.options));
    let reason = last_line.or_else(|| alerts::failure(&finished.end));
    let failure =
        reason.map(|text| text.chars().filter(|c| !c.is_control()).take(REASON_CHARS_MAX).collect());
    Sent { id: alerts::subject(&target.id).to_owned(), failure }
}

/// Publishes which programs cannot be executed here, and clears the failures of alerts that are gone or disabled.
/// Returns whether any program cannot be executed.
pub async fn inspect(app: &App, cib: &Cib) -> bool {
    let (targets, published) = (selected(cib, None), own_attributes(app, cib));
    let is_used =
        |id: &str| targets.iter().any(|target| id == target.alert() || id == alerts::subject(&target.id));
    for name in published.keys() {
        let id =
            [ALERT_FAILED, ALERT_UNSENT, ALERT_UNUSABLE].iter().find_map(|prefix| name.strip_prefix(prefix));
        if id.is_some_and(|id| !is_used(id)) {
            publish(app, &published, name.clone(), None).await;
        }
    }
    let paths: BTreeMap<String, String> =
        targets.iter().map(|target| (target.alert().to_owned(), target.path.clone())).collect();
    let mut any_unusable = false;
    for (alert, path) in paths {
        let problem = tokio::task::spawn_blocking(move || obstacle(&path)).await.unwrap_or_default();
        any_unusable |= problem.is_some();
        publish(app, &published, format!("{ALERT_UNUSABLE}{alert}"), problem).await;
    }
    any_unusable
}

/// Returns the reason why `hacluster` cannot execute the program. A relative path is not checked.
fn obstacle(path: &str) -> Option<String> {
    if !Path::new(path).is_absolute() {
        return None;
    }
    if !Path::new(path).is_file() {
        return Some(format!("there is no file {path}"));
    }
    let test = alerts::as_account(Command::new("setpriv"), "test").arg("-x").arg(path);
    (exec::run(&test).end == End::Exited(1)).then(|| format!("hacluster cannot execute {path}"))
}

fn own_attributes(app: &App, cib: &Cib) -> BTreeMap<String, String> {
    let here = cluster_files::own_name(app);
    let local_state = node_state::all(cib).filter(|(name, _)| *name == here);
    let pairs = local_state.flat_map(|(_, state)| node_state::attributes(cib, state));
    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
}

/// Sets a node attribute only if its value changes, because each update runs the scheduler.
async fn publish(app: &App, published: &BTreeMap<String, String>, name: String, value: Option<String>) {
    if published.get(&name) != value.as_ref()
        && let Err(error) =
            app.engine().set_attribute(AttributeUpdate { node: None, name, value, dampen_ms: None }).await
    {
        tracing::warn!("cannot publish the state of an alert: {error}");
    }
}
