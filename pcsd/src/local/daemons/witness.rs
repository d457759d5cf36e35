//! Controls the process of Rhapsody's witness. Where systemd does not run it, pcsd starts it and restarts it after a
//! crash.

use crate::app::App;
use crate::duties::{Next, Work};
use anyhow::{Context, Result, bail, ensure};
use rhapsody_engine::{programs, systemd, tool};
use rhapsody_host::{Paths, Process, files};
use rhapsody_requests::daemons::ServiceAction;
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;
use tokio::process::Command;
use tokio::sync::Mutex;

/// The timeout for the witness to start, to end, or to report its status.
const TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const SUPERVISION_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after the supervision has failed to start the witness.
const RETRY_INTERVAL: Duration = Duration::from_secs(20);
/// The start of the line with which the witness reports a fatal error.
const ERROR_PREFIX: &str = "Error: ";
/// Serializes the commands and the supervision, so that a stopped witness is not started again.
static CONTROL_LOCK: Mutex<()> = Mutex::const_new(());

/// Whether systemd runs the witness on this host.
pub fn has_unit(paths: &Paths) -> bool {
    systemd::is_installed(paths, "rhapsody-witness.service")
}

fn witness_command() -> Result<Command> {
    let mut command = Command::new(programs::find("rhapsody-core")?);
    // The socket is for the notifications of pcsd's own unit.
    command.arg("witness").env_remove("NOTIFY_SOCKET");
    Ok(command)
}

/// The witness's status as text, with all its clusters or only `cluster`.
pub async fn status(verbose: bool, cluster: Option<&str>) -> Result<String> {
    let mut command = witness_command()?;
    command.arg("status").args(verbose.then_some("--full")).args(cluster);
    let output = tool::run(&mut command, "", TIMEOUT).await?;
    ensure!(output.code == Some(0), "{}", output.stderr.trim().trim_start_matches(ERROR_PREFIX));
    Ok(output.stdout)
}

/// The last process of this boot, which may have crashed. It is `None` after a command has stopped the witness.
fn last_process(paths: &Paths) -> Option<Process> {
    std::fs::read_to_string(paths.witness_pid()).ok()?.parse().ok()
}

/// Runs a service action on a host without [the unit](has_unit).
pub async fn control(paths: &Paths, action: ServiceAction) -> Result<()> {
    let _guard = CONTROL_LOCK.lock().await;
    match action {
        ServiceAction::Enable => files::write_whole(&paths.witness_enabled(), b"", 0o600)?,
        ServiceAction::Disable => drop(files::remove(&paths.witness_enabled())?),
        ServiceAction::Start => start(paths).await?,
        ServiceAction::Stop | ServiceAction::Kill => stop(paths).await?,
    }
    Ok(())
}

/// Starts the witness unless it runs, and waits until it has written its pid file.
async fn start(paths: &Paths) -> Result<()> {
    let is_running = || last_process(paths).is_some_and(Process::is_alive);
    if is_running() {
        return Ok(());
    }
    let log = paths.core_log();
    let log_file = files::private_folder(&paths.log())
        .and_then(|()| std::fs::File::options().create(true).append(true).open(&log))
        .with_context(|| format!("cannot write {}", log.display()))?;
    let mut child = witness_command()?
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(log_file)
        .process_group(0)
        .spawn()?;
    for _ in 0..TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
        if is_running() {
            // Reap the process when it ends.
            tokio::spawn(async move { child.wait().await });
            return Ok(());
        }
        if child.try_wait()?.is_some() {
            bail!("{}", last_error(&log).as_deref().unwrap_or("it ended at once"));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    child.start_kill()?;
    bail!("it is not ready after {} s", TIMEOUT.as_secs())
}

fn last_error(log: &Path) -> Option<String> {
    let text = std::fs::read_to_string(log).ok()?;
    text.lines().rev().find_map(|line| line.strip_prefix(ERROR_PREFIX)).map(str::to_owned)
}

/// Kills the witness. That is safe, because it stores each decision before it confirms it.
async fn stop(paths: &Paths) -> Result<()> {
    let Some(process) = last_process(paths) else { return Ok(()) };
    // With an empty pid file, the supervision does not start it again.
    files::write_volatile(&paths.witness_pid(), b"", 0o600)?;
    process.signal(rustix::process::Signal::KILL);
    let has_ended = tokio::task::spawn_blocking(move || process.wait_dead(TIMEOUT)).await?;
    ensure!(has_ended, "it does not end");
    Ok(())
}

/// Starts the witness at boot and after a crash, for as long as there is no systemd unit for it.
#[derive(Default)]
pub struct Supervise {
    has_looked: bool,
}

impl Work for Supervise {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let paths = &app.paths;
        if has_unit(paths) {
            return Next::NEVER;
        }
        let _guard = CONTROL_LOCK.lock().await;
        let is_first = !std::mem::replace(&mut self.has_looked, true);
        let is_due_at_boot = is_first && paths.witness_enabled().exists() && !paths.witness_pid().exists();
        if !is_due_at_boot && last_process(paths).is_none() {
            return Next::WHEN_WOKEN;
        }
        match start(paths).await {
            Ok(()) => Next::after(SUPERVISION_INTERVAL),
            Err(error) => {
                Next::after(RETRY_INTERVAL).with_error(format!("cannot start the witness: {error:#}"))
            }
        }
    }
}
