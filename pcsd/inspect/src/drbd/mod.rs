//! Reads DRBD through its own tools. Each call has a time limit, and the parsers do no I/O.

pub mod config;
pub mod handlers;
pub mod metadata;
pub mod state;
mod syntax;
#[cfg(test)]
mod tests;

use config::Config;
use rhapsody_engine::tool;
use rhapsody_host::Paths;
use state::State;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::process::Command;

pub const READ_TIMEOUT: Duration = Duration::from_secs(10);
/// The dump of a thousand resources has about a tenth of it.
const OUTPUT_BYTES_MAX: u64 = 16 << 20;
const CONFIG_PATH: &str = "/etc/drbd.conf";
/// It exists once the module is loaded.
const MODULE_PATH: &str = "/proc/drbd";
/// With this status, `drbdsetup status` says that the resource is down.
const NO_SUCH_RESOURCE: i32 = 10;

/// Runs a program, and fails only if it does not come to an end.
pub async fn output(command: &mut Command, input: &str, timeout: Duration) -> Result<tool::Output, String> {
    tool::run_bounded(command, input, timeout, OUTPUT_BYTES_MAX).await.map_err(|error| error.to_string())
}

/// Runs a program, and returns its output or the reason for its failure as one line.
pub async fn run(command: &mut Command, input: &str, timeout: Duration) -> Result<String, String> {
    let output = output(command, input, timeout).await?.success();
    // drbdadm quotes a command that has failed, with its options.
    let hide = |word: &str| {
        if word.starts_with("--shared-secret") { "--shared-secret=..." } else { word }.to_owned()
    };
    output.map_err(|error| error.to_string().split_whitespace().map(hide).collect::<Vec<_>>().join(" "))
}

pub fn drbdadm(paths: &Paths, config_path: Option<&str>) -> Command {
    let mut command = Command::new("drbdadm");
    if config_path.is_some() || !paths.is_system() {
        command.arg("--config-file").arg(paths.at(config_path.unwrap_or(CONFIG_PATH)));
    }
    command
}

/// The whole configuration as DRBD has understood it, with its secrets.
async fn dump(paths: &Paths, config_path: Option<&str>) -> Result<String, String> {
    // Without that option, drbdadm fails if this host lacks the address of any resource.
    run(drbdadm(paths, config_path).args(["--dry-run", "dump", "all"]), "", READ_TIMEOUT).await
}

pub async fn config(paths: &Paths, config_path: Option<&str>) -> Result<Config, String> {
    Config::parse(&dump(paths, config_path).await?)
        .map_err(|reason| format!("the output of drbdadm dump {reason}"))
}

pub fn is_loaded(paths: &Paths) -> bool {
    !matches!(paths.at(MODULE_PATH).try_exists(), Ok(false))
}

/// Whether the host has a configuration at all.
pub fn is_configured(paths: &Paths, config_path: Option<&str>) -> bool {
    paths.at(config_path.unwrap_or(CONFIG_PATH)).exists()
}

/// Unlike [`state`], this does not load the module.
pub async fn is_up(paths: &Paths, name: &str) -> Result<bool, String> {
    Ok(is_loaded(paths) && state(name).await?.is_some())
}

/// Returns `None` if the resource is down.
pub async fn state(name: &str) -> Result<Option<State>, String> {
    let mut command = Command::new("drbdsetup");
    command.args(["status", "--verbose", "--statistics", name]);
    let output = output(&mut command, "", READ_TIMEOUT).await?;
    if output.code == Some(NO_SUCH_RESOURCE) {
        return Ok(None);
    }
    State::parse(&output.success().map_err(|error| error.to_string())?).map(Some)
}

/// The generations of the data of each volume, from the kernel. There are none unless all disks are attached.
///
/// `drbdadm get-gi` would fall back to `drbdmeta`, whose lock fails an attachment that the agent tries at that moment.
pub async fn attached_generations(name: &str, state: &State) -> Result<Vec<state::Generations>, String> {
    let mut all = Vec::new();
    for device in state.attached_devices(name) {
        let output = run(Command::new("drbdsetup").arg("get-gi").args(device), "", READ_TIMEOUT).await?;
        all.push(state::Generations::parse(&output)?);
    }
    Ok(all)
}

/// The major version of the module that is loaded, or else of the one that would be.
pub async fn version(paths: &Paths) -> Result<u8, String> {
    let text = match std::fs::read_to_string(paths.at(MODULE_PATH)) {
        Ok(text) => text.trim_start_matches("version:").to_owned(),
        Err(_) => run(Command::new("modinfo").args(["--field", "version", "drbd"]), "", READ_TIMEOUT)
            .await
            .map_err(|reason| format!("the kernel has no DRBD ({reason})"))?,
    };
    match text.split_whitespace().next().unwrap_or_default() {
        version if version.starts_with("8.4.") => Ok(8),
        version if version.starts_with("9.") => Ok(9),
        other => Err(format!("the kernel has DRBD '{other}', and a volume needs 8.4 or 9")),
    }
}

pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

/// The main file, and all that its directory has, whatever their names.
fn files(paths: &Paths) -> impl Iterator<Item = std::path::PathBuf> {
    let entries = std::fs::read_dir(paths.at("/etc/drbd.d")).into_iter().flatten().flatten();
    entries.map(|entry| entry.path()).chain([paths.at(CONFIG_PATH)]).filter(|path| path.is_file())
}

/// The devices that those files name, also one that DRBD does not read or accept. `None` if a file cannot be read.
pub fn named_devices(paths: &Paths) -> Option<Vec<String>> {
    let mut devices = Vec::new();
    for path in files(paths) {
        for token in syntax::tokens(&rhapsody_host::text_file::read_settings(&path).ok()?) {
            match token {
                syntax::Token::Word(word) if word.starts_with("/dev/") => devices.push(word),
                _ => {}
            }
        }
    }
    Some(devices)
}

/// For a report: the configuration without its secrets, if the host has one. The agent logs a secret when a command
/// fails, so they are added to `secrets`. The files are read too, because one bad file makes drbdadm fail.
pub async fn report(paths: &Paths, secrets: &mut BTreeSet<String>) -> Option<Result<String, String>> {
    // DRBD also reads bytes that we refuse as text, and the secrets of such a file must be masked too.
    let contents = files(paths).filter_map(|path| rhapsody_host::files::read_optional(&path).ok()?);
    let texts: Vec<String> = contents.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()).collect();
    texts.iter().for_each(|text| secrets.extend(config::secrets(text)));
    if !texts.iter().any(|text| config::has_resource(text)) {
        return None;
    }
    Some(dump(paths, None).await.map(|text| {
        secrets.extend(config::secrets(&text));
        let hidden = format!("        shared-secret {};\n", rhapsody_cib::secrets::HIDDEN);
        text.split_inclusive('\n')
            .map(|line| if line.contains("shared-secret") { &hidden } else { line })
            .collect()
    }))
}
