//! One operation as the executor sees it, from its start or adoption until its result is acknowledged.
//!
//! An operation whose [supervisor](super::supervisor) has ended without a result counts as lost. The agent's process
//! group is then killed too.

use super::operation_files::{self, Description, OperationFiles};
use super::protocol::{OperationResult, Run};
use super::supervisor::{Job, Pool, Supervisor};
use crate::log;
use rhapsody_host::{ExitWatch, Process};
use rustix::process::Signal;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::Path;
use std::time::{Duration, Instant};

/// The time that a supervisor may take from getting its job until it has written its pid.
const PID_FILE_TIMEOUT: Duration = Duration::from_secs(2);
const PID_FILE_POLL: Duration = Duration::from_millis(1);
/// How often a cancelled operation is checked for the process of its agent.
const START_POLL: Duration = Duration::from_millis(5);

/// An operation, running or finished and not yet acknowledged.
pub struct Supervised {
    pub description: Description,
    /// The time at which the process group of a cancelled operation is killed.
    pub kill_at: Option<Instant>,
    files: OperationFiles,
    state: State,
}

enum State {
    /// It runs under a supervisor of this executor.
    Running(Supervisor),
    /// It runs under a supervisor of an earlier executor.
    Adopted(ExitWatch),
    Finished(OperationResult),
}

impl Supervised {
    /// An operation that is never started, and has its result at once.
    pub fn refused(directory: &Path, run: Run, reason: &str) -> Supervised {
        Supervised {
            files: OperationFiles::new(directory, run.id),
            description: Description { id: run.id, tag: run.tag, label: run.label },
            kill_at: None,
            state: State::Finished(OperationResult::refused(reason)),
        }
    }

    /// Starts the operation. If that is not possible, it has its result at once.
    pub fn start(directory: &Path, run: Run, pool: &mut Pool) -> Supervised {
        let Run { id, tag, label, command, start_before_mono_ms } = run;
        let job = Job { id, command, start_before_mono_ms, is_of_resource: !tag.is_empty() };
        let (description, files) = (Description { id, tag, label }, OperationFiles::new(directory, id));
        let lock = files.create_locked(&description);
        let had_files = !std::mem::replace(&mut pool.lacks_files, lock.is_err());
        if let Err(error) = &lock
            && had_files
        {
            log::warning(format!(
                "{error:#}; operations go on, but would be repeated if the executor crashed"
            ));
        }
        let state = match pool.assign(job, lock.ok()) {
            Ok(supervisor) => State::Running(supervisor),
            Err(error) => State::Finished(OperationResult::not_started(&format!("{error:#}"))),
        };
        Supervised { description, kill_at: None, files, state }
    }

    /// Finds the operations of an earlier executor.
    pub fn adopt_all(directory: &Path) -> Vec<Supervised> {
        let adopt = |description: Description| {
            let files = OperationFiles::new(directory, description.id);
            let state = match watch_supervisor(&files) {
                Some(watch) => State::Adopted(watch),
                None => State::Finished(files.result().unwrap_or_else(|| kill_lost_agent(files.agent()))),
            };
            Supervised { description, kill_at: None, files, state }
        };
        let mut descriptions = operation_files::list(directory);
        descriptions.sort_by_key(|description| description.id);
        descriptions.into_iter().map(adopt).collect()
    }

    /// Becomes readable when the operation may have ended. `None` once the result is known.
    pub fn watch(&self) -> Option<BorrowedFd<'_>> {
        match &self.state {
            State::Running(supervisor) => Some(supervisor.watch()),
            State::Adopted(watch) => Some(watch.as_fd()),
            State::Finished(_) => None,
        }
    }

    /// Whether the result is ready to be collected.
    pub fn has_ended(&self) -> bool {
        match &self.state {
            State::Running(supervisor) => super::is_readable(supervisor.watch()),
            State::Adopted(watch) => watch.has_exited(),
            State::Finished(_) => false,
        }
    }

    pub fn result(&self) -> Option<&OperationResult> {
        match &self.state {
            State::Finished(result) => Some(result),
            State::Running(_) | State::Adopted(_) => None,
        }
    }

    /// Takes the next step in ending the agent. The caller must call it again at [`kill_at`](Self::kill_at), while
    /// that is set.
    ///
    /// The first call sends SIGTERM to the agent's process group, and sets `kill_at` to the end of `grace`. The second
    /// sends SIGKILL. If the agent has not started yet, `kill_at` only schedules another look, which then sends SIGKILL
    /// at once. An agent that has already exited gets no signal.
    pub fn cancel(&mut self, grace: Duration) {
        let Some(agent) = self.agent() else {
            // An agent that is killed just after its start needs no grace period.
            self.kill_at = self.result().is_none().then(|| Instant::now() + START_POLL);
            return;
        };
        if !agent.is_alive() {
            self.kill_at = None;
        } else if self.kill_at.is_none() {
            agent.signal_group(Signal::TERM);
            self.kill_at = Some(Instant::now() + grace);
        } else {
            agent.signal_group(Signal::KILL);
            self.kill_at = None;
        }
    }

    fn agent(&self) -> Option<Process> {
        self.files.agent().or_else(|| match &self.state {
            State::Running(supervisor) => supervisor.agent_in_memory(),
            State::Adopted(_) | State::Finished(_) => None,
        })
    }

    /// Reads the result once the operation has ended, and returns the supervisor to the pool.
    pub fn collect(&mut self, pool: &mut Pool) {
        let recorded = match &self.state {
            State::Running(supervisor) => self.files.result().or_else(|| supervisor.result_in_memory()),
            State::Adopted(_) => self.files.result(),
            State::Finished(_) => return,
        };
        let finished = State::Finished(recorded.unwrap_or_else(|| kill_lost_agent(self.agent())));
        if let State::Running(supervisor) = std::mem::replace(&mut self.state, finished) {
            pool.release(supervisor);
        }
        self.kill_at = None;
    }

    /// Removes the files of an operation whose result was delivered.
    pub fn remove_files(&self) {
        self.files.remove();
    }
}

/// Watches an earlier executor's supervisor, if it is still working on this operation.
fn watch_supervisor(files: &OperationFiles) -> Option<ExitWatch> {
    let deadline = Instant::now() + PID_FILE_TIMEOUT;
    while files.is_locked() {
        let watch = files.supervisor().and_then(ExitWatch::of);
        if watch.is_some() || Instant::now() > deadline {
            return watch;
        }
        // The supervisor has just got its job, and has not written its pid yet.
        std::thread::sleep(PID_FILE_POLL);
    }
    None
}

/// Kills an agent that has lost its supervisor. Returns a result that marks the operation as lost.
fn kill_lost_agent(agent: Option<Process>) -> OperationResult {
    // The agent leads a process group, whose other members may outlive it. So the group is killed even if no process
    // has the agent's pid. If another process has that pid, the group is gone: a pid is not reused before that.
    if let Some(agent) = agent.filter(|agent| agent.is_alive() || Process::of(agent.pid).is_none()) {
        agent.signal_group(Signal::KILL);
    }
    let reason = "its supervisor was killed, so it was killed as well";
    OperationResult { lost: true, ..OperationResult::not_started(reason) }
}
