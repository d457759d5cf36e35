//! The CIB that a tool reads and writes: that of this node's engine, or the file that `CIB_file` names. Only root, and
//! possibly hacluster, can connect to the engine. Other users go through pcsd, which forwards the requests that they
//! are permitted to make.

pub use super::cib_file::shadow_path;
use super::exit::{Exit, Problem};
use super::{tickets, transient};
use crate::live::Live;
use crate::output::reports::{self, warn_of_addresses};
use rhapsody_api::core::{ConfigVersion, CoreError, FenceEvent, Request, Response};
use rhapsody_api::{Message, messages};
use rhapsody_cib::acl::{self, Who};
use rhapsody_cib::{Cib, patch, secrets};
use rhapsody_client::ClientError;
use rhapsody_engine::migration::guard::Guard;
use rhapsody_engine::session::Session;
use rhapsody_host::{Paths, text_file};
use rhapsody_ops::property::set::risk_of_quorum_policy;
use rhapsody_rest as rest;
use rhapsody_rest::state::Asked;
use rhapsody_text::input::{self, Kind};
use std::path::PathBuf;
use std::time::Duration;

/// The number of attempts for a change that conflicts with a newer configuration.
const ATTEMPTS: usize = 20;
/// Long enough for requests that wait, such as `crm_resource --wait`.
const PCSD_TIMEOUT: Duration = Duration::from_secs(24 * 3600);

pub enum Store {
    File(PathBuf),
    Engine(Box<Session>),
    /// The path for users who cannot connect to the engine.
    Pcsd(Live),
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
            _ => match Session::connect(program) {
                Err(ClientError::Connect { .. }) if !crate::live::is_root() => {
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
        let text = self.whole_text()?;
        let Some(user) = acl_user() else { return Ok(text) };
        let cib = Cib::parse(&text).map_err(|e| Problem::new(Exit::Config, e.to_string()))?;
        if !acl::concern(&cib, &user) {
            return Ok(text);
        }
        let seen = acl::visible(&cib, Who { user: &user, groups: &groups(&user) });
        seen.map(|doc| doc.to_xml()).ok_or_else(Problem::denied)
    }

    fn whole_text(&mut self) -> Result<String, Problem> {
        match self {
            Store::File(path) if path.as_os_str() == "-" => input::stdin(Kind::Cib)
                .map_err(|e| Problem::new(Exit::NoInput, format!("Could not read CIB from stdin: {e}"))),
            Store::File(path) => super::cib_file::read(path).map_err(|e| {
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
            // During an upgrade, an older core may not support this request.
            Err(ClientError::Core(CoreError::Unsupported)) => Ok(Vec::new()),
            other => Err(unexpected(&other?)),
        }
    }

    pub fn cib(&mut self) -> Result<Cib, Problem> {
        let text = self.text()?;
        Cib::parse(&text).map_err(|e| Problem::new(Exit::Config, e.to_string()))
    }

    /// Applies `change` to the CIB and stores the result. After a conflict, `change` runs again on the new CIB.
    pub fn change<T>(&mut self, change: impl Fn(&mut Cib) -> Result<T, Problem>) -> Result<T, Problem> {
        let user = acl_user();
        let groups = user.as_deref().map(groups).unwrap_or_default();
        for _ in 0..ATTEMPTS {
            let text = self.whole_text()?;
            let old = Cib::parse(&text).map_err(|e| Problem::new(Exit::Config, e.to_string()))?;
            let mut new = old.clone();
            let result = change(&mut new)?;
            secrets::put_back(&old, &mut new).map_err(|lost| {
                Problem::new(Exit::Config, messages::secret_is_hidden(&lost.name, &lost.owner).message)
            })?;
            if !self.is_file() {
                let requested = new.clone();
                // A patch changes only the configuration. Tickets and transient attributes in the status need their own
                // requests.
                let mut requests = tickets::take_changes(&old, &mut new);
                requests.extend(transient::take_changes(&old, &mut new));
                let who = Who { user: user.as_deref().unwrap_or_default(), groups: &groups };
                if !requests.is_empty()
                    && acl::concern(&old, who.user)
                    && acl::check(&old, &requested, who).is_err()
                {
                    return Err(Problem::denied());
                }
                switch_guard().check_change(&old, &new).map_err(refused)?;
                for request in requests {
                    self.request(request)?;
                }
            }
            let patch_text = patch::diff(&old, &new).unwrap_or_default();
            // This node's copy may be stale, so even an empty patch is sent to the DC. Agents are exempt, because
            // without quorum they would fail to stop their resources.
            let is_empty = patch_text.is_empty();
            if is_empty && (self.is_file() || std::env::var_os("OCF_RESOURCE_INSTANCE").is_some()) {
                return Ok(result);
            }
            match self {
                Store::File(path) => {
                    let who = Who { user: user.as_deref().unwrap_or_default(), groups: &groups };
                    if acl::concern(&old, who.user) && acl::check(&old, &new, who).is_err() {
                        return Err(Problem::denied());
                    }
                    check_validity(&old, &new)?;
                    let mut version = old.version();
                    version.admin_epoch = version.admin_epoch.max(new.version().admin_epoch);
                    version.epoch += 1;
                    version.num_updates = 0;
                    new.set_version(version);
                    replace(path, &new.to_xml())?;
                    reports::print(&rhapsody_ops::misread_since(&old, &new), false);
                    return Ok(result);
                }
                Store::Engine(_) | Store::Pcsd(_) => {
                    let version = old.version();
                    let base = ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch };
                    let (user, groups) = (user.clone(), groups.clone());
                    let request = Request::Apply { patch: patch_text, base, force: false, user, groups };
                    match self.send(request) {
                        Ok(_) => {
                            if !is_empty && rhapsody_engine::node_state::lacks_quorum(&old) {
                                eprintln!("Warning: {}", messages::changed_before_quorum().message);
                            }
                            warn_of_policy(&old, &new);
                            reports::print(&rhapsody_ops::misread_since(&old, &new), false);
                            warn_of_addresses(&old, &new);
                            return Ok(result);
                        }
                        Err(ClientError::Core(CoreError::Invalid { .. })) if is_empty => return Ok(result),
                        Err(ClientError::Core(CoreError::NoQuorum)) if is_empty => {
                            return Err(Problem::new(Exit::Quorum, messages::no_quorum_to_be_sure().message));
                        }
                        // Another change came first. Retry with the new CIB.
                        Err(ClientError::Core(CoreError::Stale { .. })) => {}
                        Err(e) => return Err(e.into()),
                    }
                }
            }
        }
        Err(Problem::new(Exit::Timeout, "the configuration changes too fast, try again"))
    }

    /// Changes the status section of a file. In a live cluster, the core does that through specific requests.
    pub fn change_status(&mut self, change: impl Fn(&mut Cib) -> Result<(), Problem>) -> Result<(), Problem> {
        let mut cib = self.cib()?;
        change(&mut cib)?;
        let Store::File(path) = self else {
            return Err(Problem::new(Exit::Error, "the status of a live cluster is not edited"));
        };
        let mut version = cib.version();
        version.num_updates += 1;
        cib.set_version(version);
        replace(path, &cib.to_xml())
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

    pub fn request(&mut self, request: Request) -> Result<Response, Problem> {
        match self {
            Store::File(_) => {
                Err(Problem::new(Exit::Disconnect, "this needs a running cluster, not CIB_file"))
            }
            _ => {
                switch_guard().check_request(&request).map_err(refused)?;
                Ok(self.send(request)?)
            }
        }
    }

    fn send(&mut self, request: Request) -> Result<Response, ClientError> {
        let protocol_error = |text: String| ClientError::Protocol(text);
        match self {
            Store::Engine(engine) => engine.request(request),
            Store::Pcsd(pcsd) => {
                let task = pcsd
                    .run_for(rest::CORE_REQUEST, &Asked { request }, PCSD_TIMEOUT)
                    .map_err(|error| ClientError::Io(std::io::Error::other(error.to_string())))?;
                if let Some(report) = task.reports.iter().find(|report| report.is_error()) {
                    return Err(ClientError::Core(CoreError::Denied {
                        text: report.message.message.clone(),
                    }));
                }
                match rest::CORE_REQUEST.answer(task.result).map_err(protocol_error)? {
                    Response::Error(error) => Err(ClientError::Core(error)),
                    response => Ok(response),
                }
            }
            Store::File(path) => Err(protocol_error(format!("{} is no cluster", path.display()))),
        }
    }
}

/// Returns the guard that refuses changes during an engine switch. Agents are exempt: a probe that cannot set an
/// attribute may fail, and the switch carries their values over.
fn switch_guard() -> Guard {
    match std::env::var_os("OCF_RESOURCE_INSTANCE") {
        Some(_) => Guard::Off,
        None => Guard::load(&Paths::from_env()),
    }
}

fn refused(refusal: Message) -> ClientError {
    ClientError::Core(CoreError::Refused { text: refusal.message })
}

fn warn_of_policy(old: &Cib, new: &Cib) {
    let policy =
        new.property("no-quorum-policy").filter(|policy| Some(*policy) != old.property("no-quorum-policy"));
    if let Some(risk) = risk_of_quorum_policy(new, policy) {
        eprintln!("Warning: {}", risk.message);
    }
}

/// Refuses a change that adds a validation error, as the core does for a live cluster.
fn check_validity(old: &Cib, new: &Cib) -> Result<(), Problem> {
    match new.errors_since(old).first() {
        None => Ok(()),
        Some(error) => {
            let text = format!("Call failed: Update does not conform to the configured schema\n{error}");
            Err(Problem::new(Exit::Config, text))
        }
    }
}

pub fn unexpected(response: &Response) -> Problem {
    Problem::new(Exit::Unavailable, format!("unexpected response from the cluster core: {response:?}"))
}

/// Returns the user whose ACLs apply, from `CIB_user`.
fn acl_user() -> Option<String> {
    std::env::var("CIB_user").ok().filter(|name| !name.is_empty())
}

/// Returns the user's system groups, because ACLs may refer to groups.
fn groups(user: &str) -> Vec<String> {
    let result = std::process::Command::new("id").args(["-Gn", "--", user]).output();
    let text = result.ok().filter(|output| output.status.success()).map(|output| output.stdout);
    String::from_utf8_lossy(&text.unwrap_or_default()).split_whitespace().map(str::to_owned).collect()
}

pub fn replace(path: &std::path::Path, text: &str) -> Result<(), Problem> {
    super::cib_file::overwrite(path, text)
        .map_err(|e| Problem::new(Exit::CannotCreate, format!("cannot write {}: {e}", path.display())))
}
