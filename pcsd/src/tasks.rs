//! Background tasks of `/api/v2/task/create` and of `/v1`. A task outlives the request that created it, and its result
//! is fetched later. Their number and lifetime are limited.

use crate::app::App;
use crate::auth::User;
use crate::commands::{self, Sink};
use rhapsody_api::task::{Command, TaskFinish, TaskResult, TaskState};
use serde_json::Value;
use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A finished task is dropped after this long without a request for it.
const DEFAULT_RETENTION: Duration = Duration::from_secs(60);
/// The most tasks of one user, except the superuser.
const OF_USER_MAX: usize = 32;
/// A task that runs longer is killed.
const RUN_TIME_MAX: Duration = Duration::from_secs(3600);

/// A task's work. Its result is JSON text, which takes less memory than a parsed value.
type Work = Pin<Box<dyn Future<Output = (TaskFinish, Arc<str>)> + Send>>;

#[derive(Clone)]
struct Ended {
    finish: TaskFinish,
    result: Arc<str>,
    at: Instant,
}

struct Task {
    owner: String,
    command: Command,
    reports: Sink,
    created: Instant,
    last_request: Instant,
    handle: tokio::task::AbortHandle,
    /// Closed when the task has ended in any way.
    outcome: watch::Receiver<Option<Ended>>,
    /// How long the result is retained without being read.
    retention: Duration,
    kill_reason: Option<&'static str>,
}

impl Task {
    /// The time of the task's end, or of the last request for it if that is later.
    fn unused_since(&self) -> Instant {
        let ended = self.outcome.borrow();
        ended.as_ref().map_or(self.last_request, |ended| ended.at.max(self.last_request))
    }
}

pub struct Tasks {
    max: usize,
    tasks: Mutex<HashMap<String, Task>>,
}

impl Tasks {
    pub fn new(max: usize) -> Self {
        Tasks { max, tasks: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Task>> {
        self.tasks.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Runs a command as a task.
    pub fn create(&self, app: &Arc<App>, user: &User, command: Command) -> Option<String> {
        let (shown, reports) = (commands::without_secrets(&command), Sink::default());
        let (running, sink) =
            (commands::run(app.clone(), user.clone(), command, reports.clone()), reports.clone());
        let work = Box::pin(async move {
            let (finish, value) = running.await;
            (finish, sink.serialized_result().unwrap_or_else(|| value.to_string().into()))
        });
        self.spawn(user, shown, reports, DEFAULT_RETENTION, work)
    }

    /// Starts a task and returns its id, or `None` if too many are running. Finished tasks are evicted, the oldest
    /// first.
    pub fn spawn(
        &self,
        user: &User,
        command: Command,
        reports: Sink,
        retention: Duration,
        work: Work,
    ) -> Option<String> {
        let mut tasks = self.lock();
        expire(&mut tasks);
        let of_user = tasks.values().filter(|task| task.owner == user.name).count();
        let is_full = |tasks: &HashMap<String, Task>| tasks.len() >= self.max;
        if is_full(&tasks) || (of_user >= OF_USER_MAX && !user.is_superuser()) {
            let is_evictable = |task: &Task| is_full(&tasks) || task.owner == user.name;
            let ended = tasks.iter().filter(|(_, task)| task.handle.is_finished() && is_evictable(task));
            let oldest = ended.min_by_key(|(_, task)| task.last_request).map(|(ident, _)| ident.clone())?;
            tasks.remove(&oldest);
        }
        let ident = uuid::Uuid::new_v4().to_string();
        let (finished, outcome) = watch::channel(None);
        let handle = tokio::spawn(async move {
            let (finish, result) = work.await;
            finished.send_replace(Some(Ended { finish, result, at: Instant::now() }));
        })
        .abort_handle();
        let now = Instant::now();
        let owner = user.name.clone();
        let task = Task {
            owner,
            command,
            reports,
            created: now,
            last_request: now,
            handle,
            outcome,
            retention,
            kill_reason: None,
        };
        tasks.insert(ident.clone(), task);
        Some(ident)
    }

    /// The identifiers of a user's tasks, the oldest first.
    pub fn of_user(&self, user: &User) -> Vec<String> {
        let tasks = self.lock();
        let mut owned: Vec<_> = tasks.iter().filter(|(_, task)| task.owner == user.name).collect();
        owned.sort_by_key(|(_, task)| task.created);
        owned.into_iter().map(|(ident, _)| ident.clone()).collect()
    }

    /// Returns when the task has ended, or at once if the user has no such task.
    pub async fn ended(&self, user: &User, ident: &str) {
        let outcome =
            self.lock().get(ident).filter(|task| task.owner == user.name).map(|task| task.outcome.clone());
        if let Some(mut outcome) = outcome {
            let _ = outcome.wait_for(Option::is_some).await;
        }
    }

    /// Returns the state of a task, or `None` if it does not exist or belongs to another user.
    pub fn result(&self, user: &User, ident: &str) -> Option<TaskResult> {
        let mut tasks = self.lock();
        expire(&mut tasks);
        let task = tasks.get_mut(ident).filter(|task| task.owner == user.name)?;
        task.last_request = Instant::now();
        let outcome = task.outcome.borrow().clone();
        let (state, finish, result) = match (outcome, task.kill_reason) {
            (Some(Ended { finish, result, .. }), _) => {
                (TaskState::Finished, finish, serde_json::from_str(&result).unwrap_or_default())
            }
            (None, Some(_)) => (TaskState::Finished, TaskFinish::Kill, Value::Null),
            (None, None) if task.handle.is_finished() => {
                (TaskState::Finished, TaskFinish::UnhandledException, Value::Null)
            }
            (None, None) => (TaskState::Executed, TaskFinish::Unfinished, Value::Null),
        };
        Some(TaskResult {
            task_ident: ident.to_owned(),
            command: task.command.clone(),
            reports: task.reports.list(),
            state,
            task_finish_type: finish,
            kill_reason: task.kill_reason.filter(|_| finish == TaskFinish::Kill).map(str::to_owned),
            result,
        })
    }

    /// Aborts a task. Returns false if the user has no such task.
    pub fn kill(&self, user: &User, ident: &str) -> bool {
        let mut tasks = self.lock();
        let Some(task) = tasks.get_mut(ident).filter(|task| task.owner == user.name) else {
            return false;
        };
        task.kill_reason = Some("USER");
        task.handle.abort();
        true
    }
}

/// Kills the tasks that have run too long, and drops the finished ones whose retention has passed.
fn expire(tasks: &mut HashMap<String, Task>) {
    for task in tasks.values_mut() {
        if !task.handle.is_finished() && task.created.elapsed() > RUN_TIME_MAX {
            task.kill_reason = Some("COMPLETION_TIMEOUT");
            task.handle.abort();
        }
    }
    // Drop only finished tasks, so that a running change continues.
    tasks.retain(|_, task| !task.handle.is_finished() || task.unused_since().elapsed() < task.retention);
}
