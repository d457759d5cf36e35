//! The client of `rhapsody-pcsd`. It uses the local unix socket, or HTTPS with a token and a pinned certificate (for
//! `--host NODE`, or for a user who has logged in).
//!
//! It only carries `POST /api/v2/task/run` and logins. pcsd implements the commands, and `output/reports.rs` formats
//! their reports.

mod child;
mod choice;
pub mod contexts;
pub mod environment;
mod error;
mod here;
mod http;
mod https;
mod identity;
mod kept;
pub mod known_hosts;
pub mod memory;
mod remote;
pub mod selection;
mod survey;
mod unix;

pub use choice::Need;
pub use error::LiveError;
pub use https::{fingerprint, login};
pub use remote::Remote;
pub use selection::Selection;

use environment::Accepted;
use rhapsody_host::{Paths, release};
use rhapsody_ops::Call;
use rhapsody_reports::task::{Command, CommandOptions, TaskResult};
use rhapsody_reports::{Message, Report};
use rhapsody_requests::Effect;
use serde::Serialize;
use serde_json::Value;
use std::path::PathBuf;
use std::time::Duration;

/// The default port of pcsd.
pub use rhapsody_host::known_hosts::DEFAULT_PORT as PORT;

const TASK_RUN_PATH: &str = "/api/v2/task/run";
const VERSIONS_PATH: &str = "/remote/get_sw_versions";

/// Whether this user is root, or has its rights in a tree below `RHAPSODY_ROOT`.
pub fn is_root() -> bool {
    Paths::from_env().is_administrator(rustix::process::geteuid().as_raw())
}

/// Whether this machine has a pcsd of its own. Otherwise it is a workstation.
pub fn is_node() -> bool {
    let paths = Paths::from_env();
    paths.pcsd_socket().exists()
        || (paths.pcsd_certificate().exists() && paths.corosync_conf().exists())
        || (child::is_usable() && rhapsody_engine::programs::find("rhapsody-pcsd").is_ok())
}

/// Returns the first error among a command's reports.
pub fn error_of(reports: &[Report]) -> Option<&Message> {
    reports.iter().find(|report| report.is_error()).map(|report| &report.message)
}

/// The pcsd that receives the requests.
#[derive(Clone)]
pub enum Live {
    /// The local pcsd. The permissions of the socket's path guarantee its identity.
    Socket(PathBuf),
    /// The pcsd of a host for which this user has a token.
    Https(https::Peer),
}

impl Live {
    /// The local pcsd. Its socket identifies root and the members of `haclient` by their credentials. A user who has
    /// logged in to this machine, perhaps under another name, uses that token over HTTPS.
    pub fn local() -> Result<Live, LiveError> {
        let socket = Paths::from_env().pcsd_socket();
        // pcsd sets the variable when it runs a command for a user of pcs.
        if is_root() || std::env::var_os("RHAPSODY_USE_SOCKET").is_some() {
            return Ok(Live::Socket(socket));
        }
        match authenticated_local_name() {
            Ok(Some(host)) => Live::host(&host),
            // This includes errors of known-hosts, because a system account may have no home directory.
            _ if rustix::fs::access(&socket, rustix::fs::Access::WRITE_OK).is_ok() => {
                Ok(Live::Socket(socket))
            }
            Ok(None) => Err(LiveError::NotRoot),
            Err(error) => Err(error),
        }
    }

    /// The pcsd of a host in known-hosts, given by its name or by the address that it was authenticated with.
    pub fn host(name: &str) -> Result<Live, LiveError> {
        Live::logged_in(name, Accepted::default())
    }

    fn logged_in(name: &str, accepted: Accepted) -> Result<Live, LiveError> {
        let entry =
            known_hosts::find(name)?.ok_or_else(|| LiveError::NotAuthenticated { host: name.to_owned() })?;
        Ok(Live::Https(https::Peer::new(name, &entry, accepted)?))
    }

    fn with_login(name: &str, login: &known_hosts::Host) -> Result<Live, LiveError> {
        Ok(Live::Https(https::Peer::new(name, login, Accepted::read()?)?))
    }

    /// Whether requests carry a login of this user, and neither an API token nor the machine's.
    fn uses_own_login(&self) -> bool {
        let Live::Https(peer) = self else { return false };
        !peer.has_api_token
            && known_hosts::load().is_ok_and(|own| own.find(&peer.name).is_some_and(|login| peer.uses(login)))
    }

    /// Like [`Live::host`], but with the token and the certificates of the environment, if it has any.
    fn remote(name: &str) -> Result<Live, LiveError> {
        Live::found_by(name, known_hosts::find)
    }

    /// Like [`Live::remote`], for a host of a context.
    fn of_context(name: &str) -> Result<Live, LiveError> {
        Live::found_by(name, known_hosts::find_for_context)
    }

    fn found_by(name: &str, find: known_hosts::Find) -> Result<Live, LiveError> {
        let accepted = Accepted::read()?;
        Ok(Live::Https(match environment::token()? {
            Some(token) => https::Peer::with_api_token(name, token, accepted, find)?,
            None => {
                let entry =
                    find(name)?.ok_or_else(|| LiveError::NotAuthenticated { host: name.to_owned() })?;
                https::Peer::new(name, &entry, accepted)?
            }
        }))
    }

    /// Runs one command with a timeout, and returns its reports and result.
    pub fn run_for<R: Serialize, T>(
        &self,
        call: Call<R, T>,
        request: &R,
        timeout: Duration,
    ) -> Result<TaskResult, LiveError> {
        self.run_named(call.name, call.params(request), CommandOptions::default(), timeout)
    }

    /// Like [`Live::run_for`], with the name and the parameters of a command, and with options.
    pub fn run_named(
        &self,
        command: &str,
        params: Value,
        options: CommandOptions,
        timeout: Duration,
    ) -> Result<TaskResult, LiveError> {
        let envelope = Command { command_name: command.to_owned(), params, options };
        let body = serde_json::to_vec(&envelope)
            .map_err(|error| LiveError::BadResponse { text: error.to_string() })?;
        let is_read = || rhapsody_requests::declaration(command).is_some_and(|it| it.effect == Effect::Read);
        let response = self.post(TASK_RUN_PATH, &body, timeout).map_err(|error| match error {
            LiveError::Lost { host, text } if !is_read() => LiveError::OutcomeUnknown { host, text },
            other => other,
        })?;
        match response.status {
            http::OK => {
                let task: TaskResult = serde_json::from_slice(&response.body).map_err(|error| {
                    LiveError::BadResponse { text: format!("not a task result: {error}") }
                })?;
                let is_misunderstood =
                    |code: &str| ["COMMAND_UNKNOWN", "COMMAND_INVALID_PAYLOAD"].contains(&code);
                if error_of(&task.reports).is_some_and(|error| is_misunderstood(&error.code)) {
                    self.refuse_old_release(timeout)?;
                }
                Ok(task)
            }
            http::UNAUTHORIZED if matches!(self, Live::Https(peer) if peer.has_api_token) => {
                Err(LiveError::WrongToken { host: self.name() })
            }
            http::UNAUTHORIZED => Err(LiveError::NotAuthenticated { host: self.name() }),
            http::FORBIDDEN => Err(LiveError::NotPermitted { host: self.name() }),
            status => Err(LiveError::Refused { host: self.name(), status, text: response.message() }),
        }
    }

    fn post(&self, path: &str, body: &[u8], timeout: Duration) -> Result<http::Response, LiveError> {
        match self {
            Live::Socket(socket) => unix::post(socket, path, body, timeout),
            Live::Https(peer) => peer.post(path, body, timeout),
        }
    }

    /// Fails if the host reports a release that is too old. Call it when an answer lacks something.
    fn refuse_old_release(&self, timeout: Duration) -> Result<(), LiveError> {
        let response = self.post(VERSIONS_PATH, b"", timeout.min(survey::TIMEOUT)).ok();
        let versions: Value =
            response.and_then(|it| serde_json::from_slice(&it.body).ok()).unwrap_or_default();
        match versions["rhapsody"].as_str().and_then(|version| release::refusal(&self.name(), version)) {
            Some(reason) => {
                Err(LiveError::Unusable(format!("{reason}; upgrade it, or run the command there")))
            }
            None => Ok(()),
        }
    }

    /// The host's name for error messages.
    pub fn name(&self) -> String {
        match self {
            Live::Socket(_) => "localhost".to_owned(),
            Live::Https(peer) => peer.name.clone(),
        }
    }
}

/// Returns the name under which this user has logged in to this machine: its host name or `localhost`.
fn authenticated_local_name() -> Result<Option<String>, LiveError> {
    let hosts = known_hosts::load()?.known_hosts;
    let mut refusal = None;
    for name in [Paths::from_env().host_name(), "localhost".to_owned()] {
        let Some(login) = hosts.get(&name) else { continue };
        // In a shared home directory, the login may be that on a node of another cluster with the same name.
        let Some(address) = here::foreign_address(&login.destinations(&name)) else { return Ok(Some(name)) };
        refusal = Some(LiveError::Unusable(format!(
            "your login '{name}' leads to {address}, which is not an address of this machine; give '--host {name}' \
             to use it, or log in here with 'rhapsody client local-auth'"
        )));
    }
    refusal.map_or(Ok(None), Err)
}
