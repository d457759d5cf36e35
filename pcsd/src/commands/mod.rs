//! Runs the commands of `/api/v2`. pcsd's own are declared in `rhapsody_rest`. Every other name is an operation of
//! `rhapsody_ops` on the live CIB, or one of `rhapsody_ops::conf` on the corosync.conf of all nodes.

mod addresses;
pub mod alerts;
pub mod api_tokens;
pub mod audit;
mod booth;
mod certificate;
mod checks;
pub mod cib;
mod cluster;
pub mod cluster_lock;
mod conf;
mod config;
mod core;
mod dr;
pub mod engine;
mod fence_history;
mod fence_test;
mod handlers;
pub mod hosts;
mod lifecycle;
mod live;
mod log;
mod on_nodes;
pub mod permissions;
pub mod preview;
pub mod qdevice;
mod quorum_device;
mod quorum_device_status;
mod quorum_view;
pub mod readiness;
mod remote_node;
mod report;
pub mod request_limits;
pub mod resource;
pub mod rolling;
pub mod sbd;
mod scsi;
mod secrets;
pub mod services;
mod setup;
mod start_progress;
mod stored_cib;
pub mod sync_options;
pub mod tickets;
mod tokens;
mod transitions;
mod units;
pub mod versions;
mod wait;

use crate::app::App;
use crate::auth::User;
use crate::permissions::Access::{self, Needs};
use crate::{cluster_files, peers};
use resource::awaited::Expectation;
use rhapsody_api::task::{Command, CommandOptions, TaskFinish, TaskResult, TaskState};
use rhapsody_api::{Message, Report, messages};
use rhapsody_rest::{self as rest, Declaration, Effect};
use serde_json::Value;
use std::sync::{Arc, Mutex};
use tokio::sync::OwnedMutexGuard;

/// Further error reports are dropped. One is enough to fail the command, and each can take a thousand times the memory
/// of the input that caused it.
const ERRORS_MAX: usize = 100;

/// Reports of a running command, readable while it runs.
#[derive(Clone, Default)]
pub struct Sink {
    reports: Arc<Mutex<Vec<Report>>>,
    /// A result that is already serialized; see [`Sink::set_serialized_result`].
    serialized_result: Arc<Mutex<Option<Arc<str>>>>,
    versions: Arc<Mutex<versions::Versions>>,
    /// Set if the caller waits. Each change of the CIB replaces it.
    expectation: Arc<Mutex<Option<Expectation>>>,
    /// Closed when the client has gone away.
    client: Option<tokio::sync::watch::Receiver<()>>,
}

impl Sink {
    /// A sink whose command can find out that the client has disconnected.
    pub fn read_by(client: tokio::sync::watch::Receiver<()>) -> Sink {
        Sink { client: Some(client), ..Sink::default() }
    }

    /// Whether the client has disconnected, for example after Ctrl-C.
    pub fn is_abandoned(&self) -> bool {
        self.client.as_ref().is_some_and(|client| client.has_changed().is_err())
    }

    pub fn push(&self, report: Report) {
        let mut reports = self.reports.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let is_full = || reports.iter().filter(|report| report.is_error()).count() >= ERRORS_MAX;
        if !(report.is_error() && is_full()) {
            reports.push(report);
        }
    }

    /// Sets a result that is already serialized as JSON. It is sent instead of the command's return value.
    pub fn set_serialized_result(&self, json: Arc<str>) {
        *self.serialized_result.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = Some(json);
    }

    pub fn serialized_result(&self) -> Option<Arc<str>> {
        self.serialized_result.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).clone()
    }

    pub fn versions(&self) -> std::sync::MutexGuard<'_, versions::Versions> {
        self.versions.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn expectation(&self) -> std::sync::MutexGuard<'_, Option<Expectation>> {
        self.expectation.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    pub fn list(&self) -> Vec<Report> {
        self.reports.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).clone()
    }
}

/// The context in which a command runs.
#[derive(Clone)]
pub struct Ctx {
    pub app: Arc<App>,
    pub user: User,
    pub options: CommandOptions,
    pub reports: Sink,
    /// The lock that serializes retries. It is held from the first conflict of a change until the change is applied.
    pub retry_lock: Arc<tokio::sync::Mutex<Option<OwnedMutexGuard<()>>>>,
    /// The cluster lock, if the command is declared `alone`.
    cluster_guard: Arc<Mutex<Option<cluster_lock::Guard>>>,
}

/// The error of a failed command. Its reports have the reason.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stop;

/// The result of a command, or of one of its steps.
pub type Done<T = ()> = Result<T, Stop>;

impl Ctx {
    pub fn new(app: Arc<App>, user: User, options: CommandOptions, reports: Sink) -> Ctx {
        Ctx { app, user, options, reports, retry_lock: Default::default(), cluster_guard: Default::default() }
    }

    /// Takes the cluster lock, also on hosts that are to become nodes: another command could add them too.
    async fn lock_cluster(&self, command: &str, params: &Value) -> Result<(), Stop> {
        let new_nodes = params["nodes"].as_array().into_iter().flatten();
        let new_nodes = new_nodes.filter_map(|node| Some(node["name"].as_str()?.to_owned())).collect();
        let words = command.trim_start_matches("rhapsody.").replace(['.', '_'], " ");
        let description = format!("'{words}' of {} on {}", self.user.name, self.app.host);
        let timeout = self.request_timeout(cluster_lock::TIMEOUT);
        let lease = cluster_lock::take(&self.app, description, &new_nodes, timeout)
            .await
            .map_err(|other| self.stop(messages::another_change_in_progress(&other)))?;
        *self.cluster_guard.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = Some(lease);
        Ok(())
    }

    /// Releases the cluster lock early, once the shared files are written.
    pub fn unlock_cluster(&self) {
        *self.cluster_guard.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = None;
    }

    pub fn report(&self, report: Report) {
        self.reports.push(report);
    }

    pub fn info(&self, message: Message) {
        self.report(Report::info(message));
    }

    pub fn warning(&self, message: Message) {
        self.report(Report::warning(message));
    }

    /// Reports an error and stops.
    pub fn fail(&self, report: Report) -> Stop {
        self.report(report);
        Stop
    }

    /// As [`Ctx::fail`], for an error on this node that cannot be forced.
    pub fn stop(&self, message: Message) -> Stop {
        self.fail(Report::error(message))
    }

    /// Returns the nodes of this node's cluster, and fails outside a cluster.
    pub fn nodes(&self) -> Result<Vec<String>, Stop> {
        let nodes = cluster_files::node_names(&self.app);
        match nodes.is_empty() {
            true => Err(self.stop(messages::unable_to_read_corosync_config_no_cluster())),
            false => Ok(nodes),
        }
    }

    fn request<R: serde::de::DeserializeOwned, T>(&self, _: rest::Call<R, T>, params: Value) -> Done<R> {
        // The error names the field but not its value, which may be a password.
        serde_json::from_value(params)
            .map_err(|error| self.stop(messages::command_invalid_payload(without_values(&error))))
    }

    /// Returns `timeout`, or `--request-timeout` if that is longer. The option must not cut a step short.
    pub fn timeout_at_least(&self, timeout: std::time::Duration) -> std::time::Duration {
        self.request_timeout(timeout).max(timeout)
    }

    /// Returns `--request-timeout` if it is given and at most a day, and otherwise `default`.
    pub fn request_timeout(&self, default: std::time::Duration) -> std::time::Duration {
        let seconds = self.options.request_timeout.filter(|seconds| (1..=86_400).contains(seconds));
        seconds.map_or(default, std::time::Duration::from_secs)
    }
}

/// Removes the values from a serde error. serde puts values in double quotes, and field names in backquotes.
fn without_values(error: &serde_json::Error) -> String {
    let text = error.to_string();
    let mut parts = text.split('"');
    let mut out = parts.next().unwrap_or_default().to_owned();
    while let (Some(_value), Some(after)) = (parts.next(), parts.next()) {
        out.push_str("(value)");
        out.push_str(after);
    }
    out
}

/// Returns a command's declaration, or `None` if pcsd has no such command.
pub fn declaration(command: &str) -> Option<&'static Declaration> {
    rest::declaration(command).filter(|command| !command.file_only)
}

/// Returns the access that a command requires, or `None` if there is no such command.
pub fn access(command: &str) -> Option<Access> {
    declaration(command).map(|command| Needs(command.signature.permission))
}

/// Whether a command only reads, so that it can be cancelled when its client disconnects.
pub fn is_read(command: &str) -> bool {
    declaration(command).is_some_and(|command| command.effect == Effect::Read)
}

/// Runs a command to its end.
pub async fn run(app: Arc<App>, user: User, command: Command, reports: Sink) -> (TaskFinish, Value) {
    let Command { command_name, params, options } = command;
    let user = user.acting_as(options.effective_username.as_deref(), options.effective_groups.clone());
    let Some(command) = declaration(&command_name) else {
        reports.push(Report::error(messages::command_unknown(&command_name)));
        return (TaskFinish::Fail, Value::Null);
    };
    let access = Needs(command.signature.permission);
    if !access.allows(&user, &app.paths) {
        reports.push(Report::error(messages::not_authorized(&user.name, &command_name)));
        return (TaskFinish::Fail, Value::Null);
    }
    let _permit = app.request_limits.acquire(&user, command).await;
    let ctx = Ctx::new(app.clone(), user.clone(), options, reports.clone());
    if command.alone && ctx.lock_cluster(&command_name, &params).await.is_err() {
        return (TaskFinish::Fail, Value::Null);
    }
    let audit_record = command
        .audited
        .then(|| audit::begin(&app, &user, &crate::auth::audit_target::describe(&command_name, &params)));
    let timeout = ctx.request_timeout(peers::REQUEST_TIMEOUT);
    let requested = ctx.options.request_timeout.map(|_| timeout);
    let work = handlers::run(&ctx, command, params);
    let done = peers::COMMAND_REQUEST_TIMEOUT
        .scope(timeout, rhapsody_engine::with_request_timeout(requested, work))
        .await;
    if let Some(audit_record) = audit_record {
        audit_record.write(done.is_ok()).await;
    }
    match done {
        Ok(value) if !reports.list().iter().any(Report::is_error) => (TaskFinish::Success, value),
        Ok(value) => (TaskFinish::Fail, value),
        Err(Stop) => (TaskFinish::Fail, Value::Null),
    }
}

/// Returns a copy of the command without passwords and tokens, for the response, which repeats it.
pub fn without_secrets(command: &Command) -> Command {
    let mut command = Command {
        params: shortened(&command.params),
        command_name: command.command_name.clone(),
        options: command.options.clone(),
    };
    fn hide(value: &mut Value, secret: &[&str]) {
        match value {
            Value::Object(map) => {
                for (name, value) in map.iter_mut() {
                    if secret.contains(&name.as_str()) {
                        *value = Value::from("***");
                    } else {
                        hide(value, secret);
                    }
                }
            }
            Value::Array(list) => list.iter_mut().for_each(|item| hide(item, secret)),
            _ => {}
        }
    }
    match declaration(&command.command_name) {
        Some(declared) => hide(&mut command.params, declared.secret),
        // A misspelt name must not reveal a password.
        None => command.params = Value::Object(Default::default()),
    }
    command
}

/// Cuts long texts, such as a whole CIB.
fn shortened(value: &Value) -> Value {
    const CHARS_MAX: usize = 16 << 10;
    match value {
        Value::String(text) if text.len() > CHARS_MAX => {
            Value::from(format!("{}... ({} bytes)", text.chars().take(80).collect::<String>(), text.len()))
        }
        Value::Array(list) => list.iter().map(shortened).collect(),
        Value::Object(map) => map.iter().map(|(name, value)| (name.clone(), shortened(value))).collect(),
        other => other.clone(),
    }
}

pub fn task_result(
    task_ident: String,
    command: Command,
    reports: Sink,
    finish: TaskFinish,
    result: Value,
) -> TaskResult {
    TaskResult {
        task_ident,
        command,
        reports: reports.list(),
        state: TaskState::Finished,
        task_finish_type: finish,
        kill_reason: None,
        result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_one_entry_and_no_operation_is_hidden() {
        let mut seen = std::collections::HashSet::new();
        for name in rest::COMMANDS.iter().map(|row| row.signature.name) {
            assert!(seen.insert(name), "{name} is there twice");
            assert!(rhapsody_ops::declaration(name).is_none(), "{name} is an operation as well");
        }
        for name in rhapsody_ops::signatures().map(|operation| operation.name) {
            assert!(rhapsody_ops::conf::declaration(name).is_none(), "{name} changes two files");
        }
    }

    #[test]
    fn a_secret_field_is_a_field_of_the_request() {
        for (command, schemas) in rest::declared::ALL.iter().zip(rest::SCHEMAS) {
            let mut generator = schemars::SchemaGenerator::default();
            let request = (schemas.request)(&mut generator);
            let schema = serde_json::json!([request, generator.definitions()]).to_string();
            for field in command.secret {
                assert!(schema.contains(&format!("\"{field}\":")), "{} has no '{field}'", command.name());
            }
        }
    }

    #[test]
    fn passwords_are_not_shown_again() {
        let command = Command {
            command_name: rest::AUTH_AUTH_HOSTS.name.to_owned(),
            params: serde_json::json!({"hosts": {"n1": {"username": "u", "password": "p"}}}),
            options: CommandOptions::default(),
        };
        let shown = without_secrets(&command).params.to_string();
        assert!(shown.contains("***") && !shown.contains("\"p\""), "{shown}");
        let error = serde_json::from_str::<u32>("\"secret\"").unwrap_err();
        assert!(!without_values(&error).contains("secret"));
    }
}
