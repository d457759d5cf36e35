//! Reads and patches Pacemaker's CIB, over IPC or with `cibadmin`.

use super::ipc::{self, Client, Daemon, Reply};
use super::tools::{Tool, unreadable};
use super::{former_names, installation, patch};
use crate::{Change, EngineError, Result, VersionKey, timeout};
use rhapsody_cib::{Cib, Version};
use rhapsody_reports::core::{ConfigVersion, CoreError};
use rhapsody_xml::Document;
use std::time::Duration;
use tokio::sync::mpsc;

static BASED: Daemon = Daemon {
    name: "pacemaker-based",
    server: c"cib_rw",
    message_bytes: 512 << 10,
    // The option is `SYNCHRONOUS`.
    registration: r#"<cib_command t="cib" cib_op="register" cib_clientname="rhapsody" cib_callopt="4096"/>"#,
};
/// Asks for a notification with the diff of each change.
const SUBSCRIPTION: &str =
    r#"<cib-callback cib_op="cib_notify" cib_notify_type="cib_diff_notify" cib_notify_activate="1"/>"#;

/// The `cib_callid` of every request. It need not change, because a connection has one request at a time.
const CALL_ID: &str = "2";

// Bits of `cib_callopt`.
const NO_CHILDREN: u32 = 32;
const LOCAL: u32 = 256;
const SYNCHRONOUS: u32 = 4096;

// Exit statuses of `cibadmin`.
const EXIT_INSUFFICIENT_PRIVILEGES: i32 = 4;
const EXIT_OLD: i32 = 103;
const EXIT_TIMEOUT: i32 = 124;
// Values of `cib_rc`; `crm_error --list` explains them.
const RC_OK: &str = "0";
const RC_ACCESS_DENIED: &str = "-13";
const RC_SCHEMA_VALIDATION: &str = "-203";
const RC_OLD_DATA: &str = "-205";
const RC_DIFF_RESYNC: &str = "-207";

const READ_TIMEOUT: Duration = Duration::from_secs(30);
const APPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum number of attempts at one change. It is high, because with `cibadmin` every concurrent status update
/// forces another attempt.
const ATTEMPTS_MAX: usize = 200;

/// The root element of the CIB.
pub struct Header {
    pub root: Document,
    /// Changes when pacemaker-based restarts; see [`Reply`]. Always 0 without IPC.
    pub generation: u64,
}

impl Header {
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.root.attr(self.root.root(), name)
    }

    pub fn version(&self) -> Version {
        let number = |name| self.attribute(name).and_then(|text| text.parse().ok()).unwrap_or(0);
        Version::new(number("admin_epoch"), number("epoch"), number("num_updates"))
    }

    pub fn key(&self) -> VersionKey {
        let Version { admin_epoch, epoch, num_updates } = self.version();
        (admin_epoch, epoch, num_updates, self.generation)
    }
}

pub fn config_version(version: Version) -> ConfigVersion {
    ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch }
}

/// The part of the CIB that a query returns.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    RootOnly,
    Whole,
}

enum PatchOutcome {
    Applied,
    /// The CIB has changed since the patch was adapted to it.
    Outdated,
    /// The ACLs forbid the change.
    Denied,
    Invalid(String),
}

/// A client of pacemaker-based, the CIB manager.
pub struct CibClient {
    ipc: Client,
}

impl CibClient {
    pub fn new() -> CibClient {
        CibClient { ipc: Client::new(&BASED) }
    }

    pub async fn header(&self) -> Result<Header> {
        let Reply { document, generation } = self.query(Extent::RootOnly).await?;
        Ok(Header { root: document, generation })
    }

    pub async fn cib(&self) -> Result<Cib> {
        Cib::try_from(self.query(Extent::Whole).await?.document).map_err(unreadable)
    }

    /// Subscribes to a notification for each change of the CIB. Returns `None` if IPC is not available.
    pub async fn notifications(&self) -> Result<Option<mpsc::Receiver<Document>>> {
        if !installation::use_ipc() {
            return Ok(None);
        }
        ipc::listen(&BASED, SUBSCRIPTION, timeout::requested_or(READ_TIMEOUT)).await.map(Some)
    }

    /// Applies a change if the configuration is still its base. A conflict with a status update is retried.
    pub async fn apply(&self, change: &Change) -> Result<ConfigVersion> {
        check_property_names(&change.patch).await?;
        for _ in 0..ATTEMPTS_MAX {
            // The base is checked here, because Pacemaker reports success for a patch from a version that it has not
            // reached, and applies nothing.
            let header = self.header().await?;
            let current = config_version(header.version());
            if current != change.base {
                return Err(EngineError::Core(CoreError::Stale { now: current }));
            }
            let adapted =
                patch::adapt(&change.patch, &header, installation::major_version()).map_err(invalid)?;
            let Some(adapted) = adapted else { return Ok(current) };
            match self.send_patch(&adapted.patch, &change.user).await.map_err(mark_uncertain)? {
                PatchOutcome::Applied => return Ok(adapted.target),
                PatchOutcome::Outdated => {}
                PatchOutcome::Invalid(text) => return Err(invalid(text)),
                PatchOutcome::Denied => return Err(denied(&change.user)),
            }
        }
        Err(EngineError::Failed("the CIB changes too fast, and nothing was applied; try again".to_owned()))
    }

    /// Returns a reply whose document is the `cib` element.
    async fn query(&self, extent: Extent) -> Result<Reply> {
        if !installation::use_ipc() {
            let cibadmin =
                Tool::new("cibadmin", &["--query"]).flag("--no-children", extent == Extent::RootOnly);
            return Ok(Reply { document: cibadmin.xml().await?, generation: 0 });
        }
        let options = match extent {
            Extent::RootOnly => LOCAL | NO_CHILDREN,
            Extent::Whole => LOCAL,
        };
        let request = new_request("cib_query", options);
        let Reply { document, generation } =
            self.ipc.call(request.compact(request.root()), timeout::requested_or(READ_TIMEOUT)).await?;
        let data = document.child(document.root(), "cib_calldata");
        match data.and_then(|data| document.child(data, "cib")) {
            Some(cib) => Ok(Reply { document: document.extract(cib), generation }),
            None => Err(unreadable(format!("the query ended with code {}", return_code(&document)))),
        }
    }

    async fn send_patch(&self, patch: &Document, user: &str) -> Result<PatchOutcome> {
        if installation::use_ipc() {
            self.patch_over_ipc(patch, user).await
        } else {
            patch_with_cibadmin(patch, user).await
        }
    }

    async fn patch_over_ipc(&self, patch: &Document, user: &str) -> Result<PatchOutcome> {
        let mut request = new_request("cib_apply_diff", 0);
        let root = request.root();
        request.set_attr(root, "cib_user", user);
        let data = request.append(root, "cib_calldata");
        request.copy_from(data, 0, patch, patch.root());
        let reply = self.ipc.call(request.compact(root), timeout::requested_or(APPLY_TIMEOUT)).await?;
        Ok(match return_code(&reply.document) {
            RC_OK => PatchOutcome::Applied,
            RC_OLD_DATA | RC_DIFF_RESYNC => PatchOutcome::Outdated,
            RC_ACCESS_DENIED => PatchOutcome::Denied,
            RC_SCHEMA_VALIDATION => PatchOutcome::Invalid(
                "the result does not conform to Pacemaker's schema; its log has the details".to_owned(),
            ),
            code => PatchOutcome::Invalid(format!(
                "Pacemaker refused the change; see 'crm_error {}'",
                code.trim_start_matches('-')
            )),
        })
    }
}

async fn patch_with_cibadmin(patch: &Document, user: &str) -> Result<PatchOutcome> {
    let cibadmin = Tool::new("cibadmin", &["--patch", "--xml-pipe"]).user(user).input(patch.to_xml());
    let output = cibadmin.output().await?;
    Ok(match output.code {
        Some(0) => PatchOutcome::Applied,
        Some(EXIT_OLD) => PatchOutcome::Outdated,
        Some(EXIT_INSUFFICIENT_PRIVILEGES) => PatchOutcome::Denied,
        // `cibadmin` was killed, or reached its own timeout.
        None | Some(EXIT_TIMEOUT) => return Err(EngineError::Lost(output.reason())),
        // Further lines may show the whole CIB, which this user may not be allowed to see.
        Some(_) => PatchOutcome::Invalid(output.stderr.lines().next().unwrap_or_default().to_owned()),
    })
}

/// Refuses a property name that the installed Pacemaker is too old for. It would ignore an unknown `fencing-enabled`,
/// while our status and simulations would follow it.
async fn check_property_names(patch: &str) -> Result<()> {
    for former_names::Renamed { name, former } in former_names::renamed_in_patch(patch) {
        if !installation::knows_property(&name).await? {
            return Err(invalid(format!(
                "this Pacemaker does not know the property '{name}'; use '{former}'"
            )));
        }
    }
    Ok(())
}

/// A synchronous request for pacemaker-based. `options` are further bits of `cib_callopt`.
fn new_request(operation: &str, options: u32) -> Document {
    let mut request = Document::new("cib_command");
    let root = request.root();
    request.set_attr(root, "t", "cib");
    request.set_attr(root, "cib_op", operation);
    request.set_attr(root, "cib_callid", CALL_ID);
    request.set_attr(root, "cib_callopt", &(options | SYNCHRONOUS).to_string());
    request
}

/// Whether a reply or a notification of pacemaker-based reports success.
pub fn is_success(message: &Document) -> bool {
    return_code(message) == RC_OK
}

fn return_code(message: &Document) -> &str {
    message.attr(message.root(), "cib_rc").unwrap_or("?")
}

fn invalid(text: String) -> EngineError {
    EngineError::Core(CoreError::Invalid { text })
}

fn denied(user: &str) -> EngineError {
    let text = format!("Permission denied: the ACLs do not let user '{user}' make this change");
    EngineError::Core(CoreError::Denied { text })
}

/// Marks the outcome as uncertain if no reply arrived: the patch was sent, so the cluster may have applied it.
fn mark_uncertain(error: EngineError) -> EngineError {
    match error {
        EngineError::Lost(_) | EngineError::Unresponsive(..) => error.into_uncertain(),
        error => error,
    }
}
