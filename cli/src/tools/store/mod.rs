//! The CIB that a tool reads and writes: that of this node's engine, or the file that `CIB_file` names. Only root, and
//! possibly hacluster, can connect to the engine. Other users go through pcsd, which forwards the requests that they
//! are permitted to make.

pub mod audit;
mod change;
pub mod guards;
pub mod push;

pub use super::cib_file::shadow_path;

use super::cib_file;
use super::exit::{Exit, Problem};
use crate::client::Live;
use rhapsody_cib::Cib;
use rhapsody_cib::acl::{self, Who};
use rhapsody_client::ClientError;
use rhapsody_engine::migration::guard::Guard;
use rhapsody_engine::session::Session;
use rhapsody_host::{Paths, text_file};
use rhapsody_reports::Message;
use rhapsody_reports::core::{CoreError, FenceEvent, Request, Response};
use rhapsody_requests as requests;
use rhapsody_requests::state::Asked;
use rhapsody_text::input::{self, Kind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

/// Long enough for requests that wait, such as `crm_resource --wait`.
const PCSD_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

/// The place where a tool's CIB is stored.
pub enum Store {
    /// The file of `CIB_file`, or a shadow copy.
    File(PathBuf),
    /// The live cluster, through the socket of this node's engine.
    Engine(Box<Session>),
    /// The live cluster, through pcsd, for users who cannot connect to the engine.
    Pcsd(Live),
}

impl Store {
    /// Opens the store. A shadow copy (`CIB_shadow`) takes precedence over `CIB_file` and the live cluster.
    pub fn open(program: &str) -> Result<Store, Problem> {
        match std::env::var("CIB_shadow") {
            Ok(name) if !name.is_empty() => Ok(Store::File(shadow_path(&name))),
            _ => Store::open_ignoring_shadow(program),
        }
    }

    /// Opens the file of `CIB_file`, or else the live cluster.
    pub fn open_ignoring_shadow(program: &str) -> Result<Store, Problem> {
        match std::env::var_os("CIB_file") {
            Some(path) if !path.is_empty() => Ok(Store::File(PathBuf::from(path))),
            _ => match refuse_remote_access().map(|()| Session::connect(program))? {
                Err(ClientError::Connect { .. }) if !crate::client::is_root() => {
                    Ok(Store::Pcsd(Live::Socket(Paths::from_env().pcsd_socket())))
                }
                session => Ok(Store::Engine(Box::new(session?))),
            },
        }
    }

    pub fn is_file(&self) -> bool {
        matches!(self, Store::File(_))
    }

    /// Returns the parts of the CIB that the ACLs let `CIB_user` see.
    pub fn text(&mut self) -> Result<String, Problem> {
        let text = self.unfiltered_text()?;
        let Some(user) = acl_user() else { return Ok(text) };
        let cib = parse_cib(&text)?;
        if !acl::concern(&cib, &user) {
            return Ok(text);
        }
        let visible = acl::visible(&cib, Who { user: &user, groups: &system_groups(&user)? });
        visible.map(|doc| doc.to_xml()).ok_or_else(Problem::denied)
    }

    fn unfiltered_text(&mut self) -> Result<String, Problem> {
        match self {
            Store::File(path) if path.as_os_str() == "-" => input::stdin(Kind::Cib)
                .map_err(|e| Problem::new(Exit::NoInput, format!("Could not read CIB from stdin: {e}"))),
            Store::File(path) => cib_file::read(path).map_err(|e| {
                Problem::new(Exit::NoSuch, format!("Could not read CIB from {}: {e}", path.display()))
            }),
            Store::Engine(_) | Store::Pcsd(_) => match self.request(Request::Snapshot)? {
                Response::Snapshot { cib } => Ok(cib),
                other => Err(unexpected(&other)),
            },
        }
    }

    /// Returns the pending fence actions first, and then the others from newest to oldest. A file has no history.
    pub fn fence_history(&mut self) -> Result<Vec<FenceEvent>, Problem> {
        if self.is_file() {
            return Ok(Vec::new());
        }
        match self.send(Request::FenceHistory) {
            Ok(Response::FenceHistory { events }) => Ok(events),
            other => Err(unexpected(&other?)),
        }
    }

    /// Like [`Store::text`], but parsed.
    pub fn cib(&mut self) -> Result<Cib, Problem> {
        parse_cib(&self.text()?)
    }

    /// The name of this node.
    pub fn local_node(&mut self) -> Result<String, Problem> {
        // An agent's environment names its node. That is needed on a remote node, which has no core of its own.
        if let Ok(node) = std::env::var("OCF_RESKEY_CRM_meta_on_node")
            && !node.is_empty()
        {
            return Ok(node);
        }
        match self {
            Store::Engine(engine) => Ok(engine.local_node()?),
            Store::Pcsd(_) => match self.request(Request::Members)? {
                Response::Members { local, .. } => Ok(local),
                other => Err(unexpected(&other)),
            },
            Store::File(_) => Ok(rustix::system::uname().nodename().to_string_lossy().into_owned()),
        }
    }

    /// Sends a request to the live cluster. Fails for a file, and for a change during an engine switch.
    pub fn request(&mut self, request: Request) -> Result<Response, Problem> {
        if self.is_file() {
            return Err(Problem::needs_cluster());
        }
        switch_guard().check_request(&request).map_err(refused)?;
        if !is_called_by_agent() {
            guards::review_request(&request)?;
        }
        Ok(self.send(request)?)
    }

    /// Like [`Store::request`], but without the guard, and with an error that the caller can inspect.
    fn send(&mut self, request: Request) -> Result<Response, ClientError> {
        match self {
            Store::Engine(engine) => audit::send(engine, request),
            Store::Pcsd(pcsd) => send_through_pcsd(pcsd, request),
            Store::File(path) => Err(ClientError::Protocol(format!("{} is not a cluster", path.display()))),
        }
    }
}

/// With `CIB_port`, Pacemaker's tools act on another cluster. Ours must not take the local one for it.
pub fn refuse_remote_access() -> Result<(), Problem> {
    if std::env::var_os("CIB_port").is_none_or(|port| port.is_empty()) {
        return Ok(());
    }
    Err(Problem::usage(
        "CIB_port is set, but remote access to the CIB is not built; unset it to act on this node's cluster, or \
         use 'rhapsody --host'",
    ))
}

/// Lets pcsd forward a request, and converts its errors to those of a direct connection.
fn send_through_pcsd(pcsd: &Live, request: Request) -> Result<Response, ClientError> {
    let task = pcsd
        .run_for(requests::CORE_REQUEST, &Asked { request }, PCSD_TIMEOUT)
        .map_err(|error| ClientError::Io(std::io::Error::other(error.to_string())))?;
    if let Some(report) = task.reports.iter().find(|report| report.is_error()) {
        return Err(ClientError::Core(CoreError::Denied { text: report.message.message.clone() }));
    }
    match requests::CORE_REQUEST.answer(task.result).map_err(ClientError::Protocol)? {
        Response::Error(error) => Err(ClientError::Core(error)),
        response => Ok(response),
    }
}

/// Returns whether a resource agent has started this tool.
pub fn is_called_by_agent() -> bool {
    std::env::var_os("OCF_RESOURCE_INSTANCE").is_some()
}

/// Returns the guard that refuses changes during an engine switch. Agents are exempt: a probe that cannot set an
/// attribute may fail, and the switch carries their values over.
fn switch_guard() -> Guard {
    if is_called_by_agent() { Guard::Off } else { Guard::load(&Paths::from_env()) }
}

fn refused(refusal: Message) -> ClientError {
    ClientError::Core(CoreError::Refused { text: refusal.message })
}

/// Returns the error for a response that does not belong to the request.
pub fn unexpected(response: &Response) -> Problem {
    Problem::new(Exit::Unavailable, format!("unexpected response from the cluster core: {response:?}"))
}

/// The user of `cibadmin --user`.
static NAMED_USER: OnceLock<String> = OnceLock::new();

/// Has the effect of `CIB_user` for the rest of this process.
pub fn act_as(user: &str) {
    NAMED_USER.get_or_init(|| user.to_owned());
}

/// Returns the user whose ACLs apply, from [`act_as`] or `CIB_user`.
fn acl_user() -> Option<String> {
    NAMED_USER.get().cloned().or_else(|| std::env::var("CIB_user").ok()).filter(|name| !name.is_empty())
}

/// Returns the user's system groups, because ACLs may refer to groups.
fn system_groups(user: &str) -> Result<Vec<String>, Problem> {
    rhapsody_host::accounts::groups_of(user)
        .map_err(|error| Problem::new(Exit::Unavailable, error.to_string()))
}

pub fn parse_cib(text: &str) -> Result<Cib, Problem> {
    Cib::parse(text).map_err(|error| Problem::new(Exit::Config, error.to_string()))
}

/// Reads a file, or stdin for `-`.
pub fn read_input(path: &str) -> Result<String, Problem> {
    if path == "-" {
        return input::stdin(Kind::Cib)
            .map_err(|e| Problem::new(Exit::NoInput, format!("Could not read stdin: {e}")));
    }
    text_file::read(path.as_ref())
        .map_err(|e| Problem::new(Exit::NoSuch, format!("Couldn't read input file '{path}': {e}")))
}

/// Replaces the contents of a CIB file.
pub fn write_cib_file(path: &Path, text: &str) -> Result<(), Problem> {
    cib_file::overwrite(path, text).map_err(|error| Problem::cannot_write(path.display(), error))
}
