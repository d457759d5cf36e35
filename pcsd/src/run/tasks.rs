//! Background tasks of `/api/v2/task/create` and of `/v1`. A task outlives the request that created it, and its result
//! is fetched later. Their number and lifetime are limited.

use super::Sink;
use crate::app::App;
use crate::auth::User;
use rhapsody_reports::task::{Command, TaskFinish, TaskResult, TaskState};
use serde_json::Value;
use std::collections::HashMap;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// A finished task is dropped after this long without a request for it.
const DEFAULT_RETENTION: Duration = Duration::from_secs(60);
/// The most tasks of one user, except the superuser.
const PER_USER_MAX: usize = 32;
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
    /// The name of the only user who can see the task.
    owner: String,
    /// The owner's limit. A token may have the name of a revoked one that could do more.
    limit: Option<crate::auth::limit::Limit>,
    /// The command to show in results, without its secrets.
    command: Command,
    reports: Sink,
    created: Instant,
    last_request: Instant,
    handle: tokio::task::AbortHandle,
    /// Closed when the task has ended in any way.
    outcome: watch::Receiver<Option<Ended>>,
    /// How long the result is retained without being read.
    retention: Duration,
    /// Set once the task has been cancelled, to the `kill_reason` of `/api/v2`.
    kill_reason: Option<&'static str>,
}

impl Task {
    fn belongs_to(&self, user: &User) -> bool {
        self.owner == user.name && self.limit == user.limit()
    }

    fn cancel(&mut self, reason: &'static str) {
        self.kill_reason = Some(reason);
        self.reports.cancellation.request();
    }

    /// How the task has ended, if it has, and its result.
    fn finish_and_result(&self) -> (TaskFinish, Value) {
        let outcome = self.outcome.borrow().clone();
        match outcome {
            // A command that was past its point of no return succeeds all the same.
            Some(ended) if ended.finish == TaskFinish::Fail && self.kill_reason.is_some() => {
                (TaskFinish::Kill, Value::Null)
            }
            Some(ended) => (ended.finish, serde_json::from_str(&ended.result).unwrap_or_default()),
            None if self.reports.cancellation.is_due() => (TaskFinish::Kill, Value::Null),
            // The task has ended without an outcome, so it has panicked.
            None if self.handle.is_finished() => (TaskFinish::UnhandledException, Value::Null),
            None => (TaskFinish::Unfinished, Value::Null),
        }
    }

    /// The time of the task's end, or of the last request for it if that is later.
    fn unused_since(&self) -> Instant {
        let ended = self.outcome.borrow();
        ended.as_ref().map_or(self.last_request, |ended| ended.at.max(self.last_request))
    }
}

pub struct Tasks {
    /// The limit for the tasks of all users, running or finished.
    max: usize,
    /// The tasks by their id.
    tasks: Mutex<HashMap<String, Task>>,
}

impl Tasks {
    pub fn new(max: usize) -> Self {
        Tasks { max, tasks: Mutex::default() }
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, Task>> {
        self.tasks.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Runs a command as a task. Returns its id, or `None` if too many are running.
    pub fn create(&self, app: &Arc<App>, user: &User, command: Command) -> Option<String> {
        let redacted = crate::run::without_secrets(&command);
        let reports = Sink::default();
        let running = crate::run::run(app.clone(), user.clone(), command, reports.clone());
        let sink = reports.clone();
        let work = Box::pin(async move {
            let (finish, value) = running.await;
            (finish, sink.serialized_result().unwrap_or_else(|| value.to_string().into()))
        });
        self.spawn(user, redacted, reports, DEFAULT_RETENTION, work)
    }

    /// Starts a task and returns its id, or `None` if too many are running.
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
        if !self.make_room(&mut tasks, user) {
            return None;
        }
        let ident = uuid::Uuid::new_v4().to_string();
        let (finished, outcome) = watch::channel(None);
        let cancellation = reports.cancellation.clone();
        let handle = tokio::spawn(async move {
            let Some((finish, result)) = cancellation.run(work).await else { return };
            finished.send_replace(Some(Ended { finish, result, at: Instant::now() }));
        })
        .abort_handle();
        let now = Instant::now();
        let task = Task {
            owner: user.name.clone(),
            limit: user.limit(),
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

    /// If a limit is reached, evicts the finished task that was requested least recently. A user at
    /// [`PER_USER_MAX`] can only replace one of their own. Returns whether `user` may start another task.
    fn make_room(&self, tasks: &mut HashMap<String, Task>, user: &User) -> bool {
        let is_full = tasks.len() >= self.max;
        let user_count = tasks.values().filter(|task| task.belongs_to(user)).count();
        let is_user_at_limit = user_count >= PER_USER_MAX && !user.is_superuser();
        if !is_full && !is_user_at_limit {
            return true;
        }
        let evictable = tasks
            .iter()
            .filter(|(_, task)| task.handle.is_finished() && (!is_user_at_limit || task.belongs_to(user)));
        let oldest = evictable.min_by_key(|(_, task)| task.last_request).map(|(ident, _)| ident.clone());
        oldest.and_then(|ident| tasks.remove(&ident)).is_some()
    }

    /// The identifiers of a user's tasks, the oldest first.
    pub fn ids_of(&self, user: &User) -> Vec<String> {
        let tasks = self.lock();
        let mut owned: Vec<_> = tasks.iter().filter(|(_, task)| task.belongs_to(user)).collect();
        owned.sort_by_key(|(_, task)| task.created);
        owned.into_iter().map(|(ident, _)| ident.clone()).collect()
    }

    /// Returns when the task has ended, or at once if the user has no such task.
    pub async fn ended(&self, user: &User, ident: &str) {
        let outcome =
            self.lock().get(ident).filter(|task| task.belongs_to(user)).map(|task| task.outcome.clone());
        if let Some(mut outcome) = outcome {
            let _ = outcome.wait_for(Option::is_some).await;
        }
    }

    /// Returns the state of a task, or `None` if it does not exist or belongs to another user.
    pub fn result(&self, user: &User, ident: &str) -> Option<TaskResult> {
        let mut tasks = self.lock();
        expire(&mut tasks);
        let task = tasks.get_mut(ident).filter(|task| task.belongs_to(user))?;
        task.last_request = Instant::now();
        let (finish, result) = task.finish_and_result();
        let state = if finish == TaskFinish::Unfinished { TaskState::Executed } else { TaskState::Finished };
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

    /// Cancels a task. Returns false if the user has no such task.
    pub fn kill(&self, user: &User, ident: &str) -> bool {
        let mut tasks = self.lock();
        let Some(task) = tasks.get_mut(ident).filter(|task| task.belongs_to(user)) else {
            return false;
        };
        task.cancel("USER");
        true
    }
}

/// Kills the tasks that have run too long, and drops the finished ones whose retention has passed.
fn expire(tasks: &mut HashMap<String, Task>) {
    for task in tasks.values_mut() {
        if !task.handle.is_finished() && task.created.elapsed() > RUN_TIME_MAX {
            task.cancel("COMPLETION_TIMEOUT");
        }
    }
    // Drop only finished tasks, so that a running change continues.
    tasks.retain(|_, task| !task.handle.is_finished() || task.unused_since().elapsed() < task.retention);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spawn(tasks: &Tasks, user: &User, work: Work) -> Option<String> {
        let command =
            Command { command_name: "test".to_owned(), params: Value::Null, options: Default::default() };
        tasks.spawn(user, command, Sink::default(), DEFAULT_RETENTION, work)
    }

    #[tokio::test]
    async fn the_limit_of_a_user_also_holds_when_the_store_is_full() {
        let tasks = Tasks::new(PER_USER_MAX + 1);
        let [ann, joe] = ["ann", "joe"].map(User::named);
        let succeed: Work = Box::pin(std::future::ready((TaskFinish::Success, Arc::<str>::from("null"))));
        let finished = spawn(&tasks, &ann, succeed).unwrap();
        tasks.ended(&ann, &finished).await;
        for _ in 0..PER_USER_MAX {
            assert!(spawn(&tasks, &joe, Box::pin(std::future::pending())).is_some());
        }
        assert_eq!(spawn(&tasks, &joe, Box::pin(std::future::pending())), None);
        assert!(tasks.result(&ann, &finished).is_some());
    }
}
