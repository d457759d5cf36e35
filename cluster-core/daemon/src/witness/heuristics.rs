//! Runs the commands of the heuristics side by side, without a shell.

use crate::log;
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_host::Process;
use rustix::process::Signal;
use std::sync::{Arc, Mutex, PoisonError};

/// The time from SIGTERM to SIGKILL for a command that has timed out.
const GRACE_MS: u64 = 100;

/// One run of all commands. Dropping it kills those that still run, so that runs do not pile up.
pub struct Run(Arc<Processes>);

impl Run {
    /// `on_done` is called on another thread with whether all commands have succeeded.
    pub fn start(
        commands: Vec<String>,
        timeout_ms: u64,
        on_done: impl FnOnce(bool) + Send + 'static,
    ) -> std::io::Result<Run> {
        let processes = Arc::new(Processes(Mutex::new(Some(Vec::new()))));
        let run = Run(processes.clone());
        super::thread("heuristics").spawn(move || run_all(&commands, timeout_ms, &processes, on_done))?;
        Ok(run)
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.0.cancel();
    }
}

/// The processes that a run has started. The list is `None` once the run is cancelled.
struct Processes(Mutex<Option<Vec<Process>>>);

impl Processes {
    /// Records a new process, or kills it if the run is already cancelled.
    fn add(&self, pid: u32) {
        match &mut *self.0.lock().unwrap_or_else(PoisonError::into_inner) {
            Some(processes) => processes.extend(Process::of(pid)),
            None => Process::of(pid).into_iter().for_each(kill),
        }
    }

    fn cancel(&self) {
        let mut processes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        processes.take().into_iter().flatten().for_each(kill);
    }
}

fn kill(process: Process) {
    if process.is_alive() {
        process.signal_group(Signal::KILL);
    }
}

/// Runs each command on a thread. A failure is reported without waiting for the commands after it.
fn run_all(commands: &[String], timeout_ms: u64, processes: &Processes, on_done: impl FnOnce(bool)) {
    std::thread::scope(|scope| {
        let mut threads = Vec::new();
        for line in commands {
            let work = move || run_command(line, timeout_ms, processes);
            threads.push(super::thread("heuristics").spawn_scoped(scope, work));
        }
        let all_passed =
            threads.into_iter().all(|started| started.is_ok_and(|thread| thread.join().unwrap_or(false)));
        on_done(all_passed);
    });
}

/// Returns whether the command has succeeded in time.
fn run_command(line: &str, timeout_ms: u64, processes: &Processes) -> bool {
    let words = shlex::split(line).unwrap_or_default();
    let Some((program, args)) = words.split_first() else {
        log::warning(format!("the heuristics command {line:?} is empty or has an unclosed quote"));
        return false;
    };
    let command = Command { args: args.to_vec(), timeout_ms, grace_ms: GRACE_MS, ..Command::new(program) };
    let end = exec::run_announced(&command, |pid| processes.add(pid)).end;
    if let End::Missing(text) | End::Denied(text) | End::NotStarted(text) = &end {
        log::warning(format!("a heuristics command cannot be run: {text}"));
    }
    end == End::Exited(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, channel};

    fn start(commands: &[&str], timeout_ms: u64) -> (Run, Receiver<bool>) {
        let (sender, result) = channel();
        let commands = commands.iter().map(|line| (*line).to_owned()).collect();
        (Run::start(commands, timeout_ms, move |passed| sender.send(passed).unwrap()).unwrap(), result)
    }

    fn passes(commands: &[&str], timeout_ms: u64) -> bool {
        let (_run, result) = start(commands, timeout_ms);
        result.recv().unwrap()
    }

    #[test]
    fn all_commands_must_succeed_in_time() {
        assert!(passes(&["true", "test \"a b\" = 'a b'"], 60_000));
        for failing in ["false", "/no/such/program", "test \"a", "sleep 30"] {
            assert!(!passes(&["true", failing], 200), "{failing}");
        }
    }

    #[test]
    fn dropping_a_run_kills_its_commands() {
        let (run, result) = start(&["sleep 30"], 60_000);
        drop(run);
        assert!(!result.recv().unwrap());
    }
}
