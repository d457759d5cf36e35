//! Queries and controls the engines' systemd units. State is read from files and not from `systemctl`, because every
//! request needs some of it.

use crate::{EngineError, Result, timeout, tool};
use rhapsody_host::{Paths, files, system};
use std::path::Path;
use std::time::Duration;
use tokio::process::Command;

const UNIT_DIRECTORIES: [&str; 5] = [
    system::ADMIN_UNITS,
    system::RUNTIME_UNITS,
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
];
pub(crate) const CORE_UNIT: &str = "rhapsody-core.service";
pub(crate) const COROSYNC_UNIT: &str = "corosync.service";
pub(crate) const QDEVICE_UNIT: &str = "corosync-qdevice.service";
pub(crate) const PACEMAKER_UNIT: &str = "pacemaker.service";
const ENGINE_UNITS: [&str; 4] = [CORE_UNIT, COROSYNC_UNIT, QDEVICE_UNIT, PACEMAKER_UNIT];
/// The number of lines that [`journal_tail`] returns.
const JOURNAL_LINES: &str = "20";

/// The timeout of `systemctl` calls that start and stop nothing.
pub(crate) const QUERY_TIMEOUT: Duration = Duration::from_secs(20);
/// The timeout that callers should pass to [`systemctl`] for calls that start and stop nothing.
pub const ANSWER_TIME: Duration = QUERY_TIMEOUT;
/// The timeout of `systemctl enable` and `disable`.
const ENABLE_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of `systemctl start`. A start waits for the units before it, such as an iSCSI login. systemd applies
/// their own timeouts, so this only bounds a unit that has none.
pub const START_TIME: Duration = Duration::from_secs(15 * 60);

/// Whether systemd is running and has the unit, such as `corosync.service`.
pub fn is_installed(paths: &Paths, unit: &str) -> bool {
    let exists = |directory: &&str| Path::new(directory).join(unit).exists();
    paths.is_system() && Path::new(system::RUNTIME_UNITS).is_dir() && UNIT_DIRECTORIES.iter().any(exists)
}

/// Whether the unit is running, starting or stopping.
pub fn is_active(unit: &str) -> bool {
    uptime(unit).is_some()
}

/// The time since the unit started. It is the age of the invocation link that systemd keeps for each running unit.
pub fn uptime(unit: &str) -> Option<Duration> {
    let link = std::fs::symlink_metadata(format!("/run/systemd/units/invocation:{unit}")).ok()?;
    Some(link.modified().ok()?.elapsed().unwrap_or_default())
}

/// Whether `multi-user.target` wants the unit.
pub fn is_enabled(unit: &str) -> bool {
    std::fs::symlink_metadata(Path::new(system::ENABLED_UNITS).join(unit)).is_ok()
}

/// Runs `systemctl` and returns its output. The user's request timeout can extend `timeout`, but not shorten it.
pub async fn systemctl(arguments: &[&str], timeout: Duration) -> Result<String> {
    let timeout = timeout::at_least(timeout);
    tool::run(Command::new("systemctl").args(arguments), "", timeout).await?.success()
}

/// Reboots the machine with its kernel. With a prepared `/run/nextroot`, systemd would restart only the user space, and
/// keep the boot id.
pub async fn reboot() -> Result<String> {
    let mut command = Command::new("systemctl");
    command.arg("reboot").env("SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT", "1");
    tool::run(&mut command, "", timeout::at_least(ANSWER_TIME)).await?.success()
}

/// Starts a unit. If a dependency has failed, the error names it, which systemctl's own message does not.
pub(crate) async fn start(unit: &str) -> Result<()> {
    // A unit that has failed several times in a row would hit its start limit.
    let _ = systemctl(&["reset-failed", unit], QUERY_TIMEOUT).await;
    let Err(error) = systemctl(&["start", unit], START_TIME).await else { return Ok(()) };
    if !error.to_string().contains("dependency") {
        return Err(error);
    }
    let failed = failed_dependencies(unit).await?;
    Err(if failed.is_empty() { error } else { dependency_error(&failed) })
}

fn dependency_error(failed_units: &[String]) -> EngineError {
    let mut text = format!(
        "the cluster needs {}, which failed; see 'systemctl status {}'",
        failed_units.join(", "),
        failed_units.join(" ")
    );
    // Debian enables sbd.service when the package is installed.
    if failed_units.iter().any(|unit| unit == "sbd.service") {
        text += ". If sbd is not meant to run, use 'systemctl disable sbd'";
    }
    EngineError::Failed(text)
}

async fn failed_dependencies(unit: &str) -> Result<Vec<String>> {
    let needed = systemctl(&["list-dependencies", "--all", "--plain", "--full", unit], QUERY_TIMEOUT).await?;
    let failed =
        systemctl(&["list-units", "--failed", "--plain", "--full", "--no-legend"], QUERY_TIMEOUT).await?;
    let failed = failed.lines().filter_map(|line| line.split_whitespace().next());
    Ok(failed.filter(|unit| needed.split_whitespace().any(|word| word == *unit)).map(str::to_owned).collect())
}

/// The units that systemd is starting or stopping, while the start of an engine is queued or under way.
pub async fn start_waits_for(paths: &Paths) -> Result<Vec<String>> {
    if !ENGINE_UNITS.iter().any(|unit| is_installed(paths, unit)) {
        return Ok(Vec::new());
    }
    Ok(awaited_units(&systemctl(&["list-jobs", "--no-legend", "--full"], QUERY_TIMEOUT).await?))
}

/// A line of `systemctl list-jobs`.
struct Job<'a> {
    unit: &'a str,
    kind: &'a str,
    state: &'a str,
}

fn parse_job(line: &str) -> Option<Job<'_>> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let [_number, unit, kind, state] = words[..] else { return None };
    Some(Job { unit, kind, state })
}

/// The units of the running jobs in the output of `systemctl list-jobs`, if that includes the start of an engine.
fn awaited_units(job_list: &str) -> Vec<String> {
    let jobs: Vec<Job> = job_list.lines().filter_map(parse_job).collect();
    let is_engine_starting = jobs.iter().any(|job| ENGINE_UNITS.contains(&job.unit) && job.kind == "start");
    if !is_engine_starting {
        return Vec::new();
    }
    jobs.iter().filter(|job| job.state == "running").map(|job| job.unit.to_owned()).collect()
}

/// Enables or disables units, durably.
pub(crate) async fn set_enabled(units: &[&str], enabled: bool) -> Result<()> {
    let verb = if enabled { "enable" } else { "disable" };
    systemctl(&[&["--no-reload", verb], units].concat(), ENABLE_TIMEOUT).await?;
    sync_enabled().await
}

/// Syncs the links that enable units to disk. systemd does not, so a power cut would undo the change.
pub async fn sync_enabled() -> Result<()> {
    let synced = tokio::task::spawn_blocking(|| files::sync_tree(Path::new(system::ADMIN_UNITS))).await;
    let synced = synced.unwrap_or_else(|error| Err(error.into()));
    synced.map_err(|error| EngineError::Failed(format!("cannot sync {}: {error}", system::ADMIN_UNITS)))
}

/// The last lines of a unit's journal; empty if they cannot be read.
pub(crate) async fn journal_tail(unit: &str) -> String {
    let arguments = ["-u", unit, "-n", JOURNAL_LINES, "-o", "cat", "--no-pager"];
    let output = tool::run(Command::new("journalctl").args(arguments), "", QUERY_TIMEOUT).await;
    output.map(|output| output.stdout).unwrap_or_default()
}

/// Removes the runtime drop-in of this name from all units, and reloads systemd if there was one. Most units have no
/// such file, so a failure to remove it is not an error.
pub(crate) async fn remove_drop_ins(name: &str) -> Result<()> {
    let mut removed_any = false;
    for directory in std::fs::read_dir(system::RUNTIME_UNITS).into_iter().flatten().flatten() {
        if std::fs::remove_file(directory.path().join(name)).is_ok() {
            // A directory that contains other drop-ins stays.
            let _ = std::fs::remove_dir(directory.path());
            removed_any = true;
        }
    }
    if removed_any { systemctl(&["daemon-reload"], QUERY_TIMEOUT).await.map(drop) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_queued_start_waits_for_the_running_jobs() {
        let others = "7 storage.service start running\n8 resource-agents-deps.target start waiting\n";
        assert_eq!(
            awaited_units(&format!("{others}6 rhapsody-core.service start waiting\n")),
            ["storage.service"]
        );
        assert!(awaited_units(others).is_empty());
        assert!(awaited_units("No jobs running.\n").is_empty());
    }
}
