//! Controls the process of Rhapsody's witness. Where systemd does not run it, pcsd starts it and restarts it after a
//! crash.

use anyhow::{Context, Result, bail, ensure};
use rhapsody_engine::{programs, systemd, tool};
use rhapsody_host::{Paths, Process, files};
use rhapsody_rest::daemons::ServiceAction;
use std::path::PathBuf;
use std::process::Stdio;
use std::time::Duration;
use tokio::process::Command;
use tokio::sync::Mutex;

const TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const SUPERVISION_INTERVAL: Duration = Duration::from_secs(1);
static CHANGING: Mutex<()> = Mutex::const_new(());

pub fn has_unit(paths: &Paths) -> bool {
    systemd::is_installed(paths, "rhapsody-witness.service")
}

fn command() -> Result<Command> {
    let mut command = Command::new(programs::find("rhapsody-core")?);
    command.arg("witness").env_remove("NOTIFY_SOCKET");
    Ok(command)
}

pub async fn status(verbose: bool, cluster: Option<&str>) -> Result<String> {
    let output =
        tool::run(command()?.arg("status").args(verbose.then_some("--full")).args(cluster), "", TIMEOUT)
            .await?;
    ensure!(output.code == Some(0), "{}", output.stderr.trim().trim_start_matches("Error: "));
    Ok(output.stdout)
}

fn enabled_flag(paths: &Paths) -> PathBuf {
    paths.witness().join("enabled")
}

/// The last process of this boot, unless a command has stopped it.
fn process(paths: &Paths) -> Option<Process> {
    std::fs::read_to_string(paths.witness_pid()).ok()?.parse().ok()
}

/// Runs a service action on a host without [the unit](has_unit).
pub async fn control(paths: &Paths, action: ServiceAction) -> Result<()> {
    let _changing = CHANGING.lock().await;
    match action {
        ServiceAction::Enable => files::write_whole(&enabled_flag(paths), b"", 0o600)?,
        ServiceAction::Disable => drop(files::remove(&enabled_flag(paths))?),
        ServiceAction::Start => start(paths).await?,
        // Killing is safe, because the witness stores everything before it confirms it.
        ServiceAction::Stop | ServiceAction::Kill => {
            let Some(process) = process(paths) else { return Ok(()) };
            files::write_volatile(&paths.witness_pid(), b"", 0o600)?;
            process.signal(rustix::process::Signal::KILL);
            ensure!(
                tokio::task::spawn_blocking(move || process.wait_dead(TIMEOUT)).await?,
                "it does not end"
            );
        }
    }
    Ok(())
}

async fn start(paths: &Paths) -> Result<()> {
    let is_running = || process(paths).is_some_and(Process::is_alive);
    if is_running() {
        return Ok(());
    }
    let log = paths.log().join("core.log");
    let file = files::private_folder(&paths.log())
        .and_then(|()| std::fs::File::options().create(true).append(true).open(&log))
        .with_context(|| format!("cannot write {}", log.display()))?;
    let mut child =
        command()?.stdin(Stdio::null()).stdout(Stdio::null()).stderr(file).process_group(0).spawn()?;
    for _ in 0..TIMEOUT.as_millis() / POLL_INTERVAL.as_millis() {
        if is_running() {
            tokio::spawn(async move { child.wait().await });
            return Ok(());
        }
        if child.try_wait()?.is_some() {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            bail!(
                "{}",
                text.lines()
                    .rev()
                    .find_map(|line| line.strip_prefix("Error: "))
                    .unwrap_or("it ended at once")
            );
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    child.start_kill()?;
    bail!("it is not ready after {} s", TIMEOUT.as_secs())
}

/// Starts the witness at boot and after a crash, for as long as there is no systemd unit for it.
pub async fn supervise(paths: Paths) {
    let mut is_due_at_boot = enabled_flag(&paths).exists() && !paths.witness_pid().exists();
    while !has_unit(&paths) {
        let changing = CHANGING.lock().await;
        let is_wanted = std::mem::take(&mut is_due_at_boot) || process(&paths).is_some();
        let started = if is_wanted { start(&paths).await } else { Ok(()) };
        drop(changing);
        if let Err(error) = &started {
            tracing::warn!("cannot start the witness: {error:#}");
        }
        tokio::time::sleep(if started.is_ok() { SUPERVISION_INTERVAL } else { TIMEOUT }).await;
    }
}
