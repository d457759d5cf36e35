//! Runs the commands of the heuristics side by side, without a shell.

use crate::log;
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_host::Process;
use rustix::process::Signal;
use std::sync::{Arc, Mutex, PoisonError};

/// Dropping it kills the commands that still run, so that runs do not pile up.
pub struct Run(Arc<Processes>);

/// `None` once the run is dropped.
type Processes = Mutex<Option<Vec<Process>>>;

impl Run {
    /// `on_done` is called on another thread with whether all commands have succeeded.
    pub fn start(
        commands: Vec<String>,
        timeout_ms: u64,
        on_done: impl FnOnce(bool) + Send + 'static,
    ) -> std::io::Result<Run> {
        let processes = Arc::new(Mutex::new(Some(Vec::new())));
        let run = Run(processes.clone());
        super::thread("heuristics").spawn(move || {
            std::thread::scope(|scope| {
                let start = |line| {
                    let processes = &processes;
                    super::thread("heuristics")
                        .spawn_scoped(scope, move || passes(line, timeout_ms, processes))
                };
                let threads: Vec<_> = commands.iter().map(String::as_str).map(start).collect();
                on_done(
                    threads
                        .into_iter()
                        .all(|thread| thread.is_ok_and(|thread| thread.join().unwrap_or(false))),
                );
            })
        })?;
        Ok(run)
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).take().into_iter().flatten().for_each(kill);
    }
}

fn kill(process: Process) {
    if process.is_alive() {
        process.signal_group(Signal::KILL);
    }
}

fn passes(line: &str, timeout_ms: u64, processes: &Processes) -> bool {
    let words = shlex::split(line).unwrap_or_default();
    let Some((program, args)) = words.split_first() else {
        log::warning(format!("the heuristics command {line:?} is empty or has an unclosed quote"));
        return false;
    };
    let command = Command { args: args.to_vec(), timeout_ms, grace_ms: 100, ..Command::new(program) };
    let on_started = |pid| match &mut *processes.lock().unwrap_or_else(PoisonError::into_inner) {
        Some(processes) => processes.extend(Process::of(pid)),
        None => Process::of(pid).into_iter().for_each(kill),
    };
    let end = exec::run_announced(&command, on_started).end;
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

    #[test]
    fn all_commands_must_succeed_in_time() {
        assert!(start(&["true", "test \"a b\" = 'a b'"], 60_000).1.recv().unwrap());
        for failing in ["false", "/no/such/program", "test \"a", "sleep 30"] {
            assert!(!start(&["true", failing], 200).1.recv().unwrap(), "{failing}");
        }
        let (run, result) = start(&["sleep 30"], 60_000);
        drop(run);
        assert!(!result.recv().unwrap());
    }
}
