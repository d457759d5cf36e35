//! Finds the core's processes on this host by pid and start time. On hosts without a systemd unit ([`Unit`]), this
//! module also starts the core in the background and restarts it after a crash.

use super::unit::Unit;
use crate::programs;
use anyhow::{Context, bail};
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use rhapsody_host::{Paths, Process, files};
use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The time in which the core's surviving process (the executor or the node process) replaces the other one.
const RESPAWN_GRACE: Duration = Duration::from_millis(150);
/// The longest time from spawning a core until its pid file exists.
const PID_FILE_TIMEOUT: Duration = Duration::from_secs(5);
const PID_FILE_POLL: Duration = Duration::from_millis(5);
/// A core that ran for less than this is restarted with a growing delay.
const STABLE_UPTIME: Duration = Duration::from_secs(10);
const RESTART_DELAY_MAX: Duration = Duration::from_secs(30);
/// The length of the log's tail that is read to explain a failed start.
const LOG_TAIL_BYTES: u64 = 2000;

pub struct CoreProcess {
    paths: Paths,
    /// How the most recently started core exited; `None` while it runs.
    last_exit: Arc<Mutex<Option<String>>>,
    /// Serialises concurrent starts.
    starting: Mutex<()>,
    /// Wakes the supervisor when the target state changes.
    changed: tokio::sync::Notify,
}

/// The state that the last `start` or `stop` requested. A reboot resets it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum TargetState {
    Undecided,
    Running,
    Stopped,
}

impl CoreProcess {
    pub fn new(paths: Paths) -> Self {
        CoreProcess {
            paths,
            last_exit: Arc::default(),
            starting: Mutex::new(()),
            changed: tokio::sync::Notify::new(),
        }
    }

    /// The systemd unit that starts and stops the core, if there is one.
    pub fn unit(&self) -> Option<Unit> {
        Unit::find(&self.paths)
    }

    pub fn log(&self) -> PathBuf {
        self.paths.log().join("core.log")
    }

    fn lock_file(&self) -> PathBuf {
        self.paths.core_lock()
    }

    /// The pid of the running core's executor.
    pub fn pid(&self) -> Option<u32> {
        pid_in(&self.lock_file())
    }

    /// The pid of the core's node process.
    pub fn node_pid(&self) -> Option<u32> {
        pid_in(&self.paths.run().join("node.pid"))
    }

    pub fn uptime(&self) -> Option<Duration> {
        Process::of(self.pid()?)?.age()
    }

    /// Sends SIGKILL to both processes of the core, without stopping resources. Returns whether either was running.
    pub fn kill(&self) -> anyhow::Result<bool> {
        use rustix::process::{Pid, Signal, kill_process};
        self.set_target_state(TargetState::Stopped)?;
        let process_in =
            |file: &str| pid_in(&self.paths.run().join(file)).and_then(|pid| Pid::from_raw(pid as i32));
        let (node, executor) = (process_in("node.pid"), process_in("core.pid"));
        // Each process restarts the other, so one is frozen before the other is killed. That must be the executor,
        // because the kernel wakes a stopped child when its parent exits.
        for (process, signal) in [(executor, Signal::STOP), (node, Signal::KILL), (executor, Signal::KILL)] {
            match process.map(|process| kill_process(process, signal)) {
                None | Some(Ok(()) | Err(rustix::io::Errno::SRCH)) => {}
                Some(Err(error)) => bail!("cannot kill the core: {error}"),
            }
        }
        Ok(node.is_some() || executor.is_some())
    }

    pub fn is_running(&self) -> bool {
        self.pid().is_some()
    }

    /// Whether the core exited without stopping its resources. The executor's directory then still has their start
    /// parameters.
    pub fn has_leftovers(&self) -> bool {
        !self.is_running() && self.has_persisted_key("kept/started/")
    }

    /// Whether resources were left running by a crash or kill, and not because they are in maintenance. A clean
    /// shutdown removes the operation history.
    pub fn was_interrupted(&self) -> bool {
        self.has_leftovers() && self.has_persisted_key("history/")
    }

    /// Whether the executor has stored a key with this prefix. Each key is a file, named by the key in base64.
    fn has_persisted_key(&self, prefix: &str) -> bool {
        let entries = std::fs::read_dir(self.paths.run().join("executor/remember"));
        entries.into_iter().flatten().flatten().any(|entry| {
            let key = BASE64_URL_SAFE_NO_PAD.decode(entry.file_name().as_encoded_bytes());
            key.is_ok_and(|key| key.starts_with(prefix.as_bytes()))
        })
    }

    pub fn is_enabled(&self) -> bool {
        self.unit().map_or_else(|| self.paths.enabled_flag().exists(), Unit::is_enabled)
    }

    /// Sets the flag file that enables the core on hosts without a systemd unit.
    pub fn set_enabled(&self, enabled: bool) -> anyhow::Result<()> {
        let path = self.paths.enabled_flag();
        if enabled {
            files::write_whole(&path, b"started at boot by rhapsody-pcsd\n", 0o644)
        } else {
            files::remove(&path).map(drop)
        }
        .with_context(|| format!("cannot change {}", path.display()))
    }

    fn target_state_file(&self) -> PathBuf {
        self.paths.run().join("core.wanted")
    }

    fn target_state(&self) -> TargetState {
        match std::fs::read_to_string(self.target_state_file()).as_deref() {
            Ok("running") => TargetState::Running,
            Ok(_) => TargetState::Stopped,
            Err(_) => TargetState::Undecided,
        }
    }

    fn set_target_state(&self, target_state: TargetState) -> anyhow::Result<()> {
        let text = if target_state == TargetState::Running { "running" } else { "stopped" };
        let path = self.target_state_file();
        files::write_whole(&path, text.as_bytes(), 0o644)
            .with_context(|| format!("cannot write {}", path.display()))?;
        self.changed.notify_one();
        Ok(())
    }

    /// Records that a stop was requested, so that the supervisor does not treat the exit as a crash.
    pub fn record_stop_request(&self) {
        if let Err(error) = self.set_target_state(TargetState::Stopped) {
            tracing::error!("{error:#}");
        }
    }

    /// Fails if no cluster is set up on this node.
    pub fn check_set_up(&self) -> anyhow::Result<()> {
        let conf = self.paths.corosync_conf();
        if !conf.exists() {
            bail!(
                "there is no cluster on this node ({} does not exist); run 'rhapsody cluster setup' first",
                conf.display()
            );
        }
        Ok(())
    }

    /// Starts the core on a host without a systemd unit, unless it is running. Blocks until the core has written its
    /// pid file or has exited, but does not wait for its socket.
    pub fn start(&self) -> anyhow::Result<()> {
        let _starting = self.starting.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        if self.is_running() {
            return self.set_target_state(TargetState::Running);
        }
        self.check_set_up()?;
        self.set_target_state(TargetState::Running)?;
        let program = programs::find("rhapsody-core")?;
        let log = self.log();
        std::fs::create_dir_all(self.paths.log())
            .with_context(|| format!("cannot make {}", self.paths.log().display()))?;
        let out = OpenOptions::new()
            .create(true)
            .append(true)
            .open(&log)
            .with_context(|| format!("cannot write {}", log.display()))?;
        *self.last_exit.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = None;
        // The core creates its own session, and inherits only the environment.
        let mut child = Command::new(&program)
            .stdin(Stdio::null())
            .stdout(out.try_clone()?)
            .stderr(out)
            .current_dir("/")
            .spawn()
            .with_context(|| format!("cannot run {}", program.display()))?;
        tracing::info!("started {} as process {}", program.display(), child.id());
        let last_exit = self.last_exit.clone();
        // This thread reaps the core, which would otherwise remain a zombie.
        std::thread::Builder::new().name("core-wait".to_owned()).spawn(move || {
            let text = match child.wait() {
                Ok(status) => format!("the core ended: {status}"),
                Err(error) => format!("lost track of the core process: {error}"),
            };
            tracing::warn!("{text}");
            *last_exit.lock().unwrap_or_else(|poisoned| poisoned.into_inner()) = Some(text);
        })?;
        // Wait for the pid file, because a second start would not see the core before it exists.
        let deadline = Instant::now() + PID_FILE_TIMEOUT;
        while Instant::now() < deadline && !self.is_running() && self.exit_reason().is_none() {
            std::thread::sleep(PID_FILE_POLL);
        }
        Ok(())
    }

    /// If the most recently started core has exited, returns its exit status and the end of its log.
    pub fn exit_reason(&self) -> Option<String> {
        let exit_status = self.last_exit.lock().unwrap_or_else(|poisoned| poisoned.into_inner()).clone()?;
        if self.is_running() {
            return None;
        }
        let tail = tail(&self.log()).unwrap_or_default();
        Some(format!("{exit_status}: {}", failure_reason(&tail)))
    }

    /// Sends SIGTERM to the executor. This is for a core whose node process does not respond, so that a clean
    /// shutdown is impossible.
    pub fn terminate(&self) {
        if let Some(pid) = self.pid().and_then(|pid| rustix::process::Pid::from_raw(pid as i32)) {
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
        }
    }

    /// Starts an enabled core once per boot, and restarts it after a crash. Does nothing if systemd manages the core.
    pub async fn supervise(self: Arc<Self>) {
        if self.unit().is_some() {
            return;
        }
        // The flag is read once per boot, so that `enable` alone does not start the core.
        if self.target_state() == TargetState::Undecided {
            let target_state = if self.is_enabled() { TargetState::Running } else { TargetState::Stopped };
            if let Err(error) = self.set_target_state(target_state) {
                tracing::error!("{error:#}");
            }
        }
        let mut delay = Duration::ZERO;
        loop {
            if self.target_state() != TargetState::Running {
                self.changed.notified().await;
                continue;
            }
            if let Some(pid) = self.pid() {
                let since = Instant::now();
                wait_for_exit(pid).await;
                if since.elapsed() >= STABLE_UPTIME {
                    delay = Duration::ZERO;
                }
                // The surviving process of the core may restart the one that exited.
                tokio::time::sleep(RESPAWN_GRACE).await;
                continue;
            }
            tokio::time::sleep(delay).await;
            delay = (delay * 2).clamp(Duration::from_millis(250), RESTART_DELAY_MAX);
            // A stop may have been requested during the delay.
            if self.target_state() != TargetState::Running {
                continue;
            }
            let core = self.clone();
            if let Ok(Err(error)) = tokio::task::spawn_blocking(move || core.start()).await {
                tracing::error!("cannot start the core: {error:#}");
            }
        }
    }
}

/// Extracts the reason for a failed start from a log: the last error, or else the last lines.
pub fn failure_reason(log: &str) -> String {
    if let Some(error) = log.lines().rev().find_map(|line| line.strip_prefix("Error: ")) {
        return error.to_owned();
    }
    let last: Vec<&str> = log.lines().rev().take(3).collect();
    last.into_iter().rev().collect::<Vec<_>>().join(" / ")
}

/// The pid from a file that holds a pid and a start time, if that process is alive.
fn pid_in(file: &Path) -> Option<u32> {
    let process: Process = std::fs::read_to_string(file).ok()?.parse().ok()?;
    process.is_alive().then_some(process.pid)
}

/// Returns when the process has exited.
async fn wait_for_exit(pid: u32) {
    // Blocking on a pidfd avoids periodic wakeups.
    let waiting = tokio::task::spawn_blocking(move || {
        use rustix::event::{PollFd, PollFlags, poll};
        let fd = Process::of(pid)?.watch()?;
        poll(&mut [PollFd::new(&fd, PollFlags::IN)], None).ok()
    });
    if !matches!(waiting.await, Ok(Some(_))) {
        // The process has exited already, or the kernel has no pidfds.
        tokio::time::sleep(RESPAWN_GRACE).await;
    }
}

fn tail(path: &Path) -> std::io::Result<String> {
    use std::io::{Read, Seek, SeekFrom};
    let mut file = std::fs::File::open(path)?;
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(LOG_TAIL_BYTES)))?;
    let mut bytes = Vec::new();
    file.take(LOG_TAIL_BYTES).read_to_end(&mut bytes)?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_core_is_known_by_pid_and_start_time() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let core = CoreProcess::new(paths.clone());
        assert!(!core.is_running());
        let current = Process::current();
        files::write_whole(&paths.core_lock(), format!("{current}\n").as_bytes(), 0o644).unwrap();
        assert_eq!(core.pid(), Some(current.pid));
        let other = Process { started: current.started + 1, ..current }.to_string();
        files::write_whole(&paths.core_lock(), other.as_bytes(), 0o644).unwrap();
        assert!(!core.is_running(), "another process has this number now");
        let error = format!("{:#}", core.start().unwrap_err());
        assert!(error.contains("cluster setup"), "{error}");
    }

    #[test]
    fn the_failure_reason_is_the_last_error_or_the_last_lines() {
        let log = "a\nError: the port is in use\nexecutor: ended\n";
        assert_eq!(failure_reason(log), "the port is in use");
        assert_eq!(failure_reason("a\nb\nc\nd\n"), "b / c / d");
    }

    #[test]
    fn enabled_is_a_durable_flag() {
        let temp = tempfile::tempdir().unwrap();
        let core = CoreProcess::new(Paths::below(temp.path()));
        assert!(!core.is_enabled());
        core.set_enabled(true).unwrap();
        core.set_enabled(true).unwrap();
        assert!(core.is_enabled());
        core.set_enabled(false).unwrap();
        core.set_enabled(false).unwrap();
        assert!(!core.is_enabled());
    }
}
