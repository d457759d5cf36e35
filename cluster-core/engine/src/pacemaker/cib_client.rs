//! Reads and patches Pacemaker's CIB, over IPC or with `cibadmin`.

use super::ipc::{self, Client, Daemon};
use super::patch;
use super::tools::{self, Tool, unreadable};
use crate::{Change, EngineError, Result, VersionKey, timeout};
use rhapsody_api::core::{ConfigVersion, CoreError};
use rhapsody_cib::{Cib, Version};
use rhapsody_xml::Document;
use std::time::Duration;
use tokio::sync::mpsc;

static BASED: Daemon = Daemon {
    name: "pacemaker-based",
    server: c"cib_rw",
    message_bytes: 512 << 10,
    registration: r#"<cib_command t="cib" cib_op="register" cib_clientname="rhapsody" cib_callopt="4096"/>"#,
};
const SUBSCRIPTION: &str =
    r#"<cib-callback cib_op="cib_notify" cib_notify_type="cib_diff_notify" cib_notify_activate="1"/>"#;

// Bits of `cib_callopt`.
const NO_CHILDREN: u32 = 32;
const LOCAL: u32 = 256;
const SYNCHRONOUS: u32 = 4096;

// Exit statuses of `cibadmin`.
const EXIT_INSUFFICIENT_PRIVILEGES: i32 = 4;
const EXIT_OLD: i32 = 103;
const EXIT_TIMEOUT: i32 = 124;
// Values of `cib_rc`; `crm_error --list` explains them.
const RC_ACCESS_DENIED: &str = "-13";
const RC_SCHEMA_VALIDATION: &str = "-203";
const RC_OLD_DATA: &str = "-205";
const RC_DIFF_RESYNC: &str = "-207";

const READ_TIMEOUT: Duration = Duration::from_secs(30);
const APPLY_TIMEOUT: Duration = Duration::from_secs(60);
/// The limit is high because with `cibadmin` every concurrent status update forces another attempt.
const ATTEMPTS_MAX: usize = 200;

/// The root element of the CIB.
pub struct Header {
    pub root: Document,
    /// Changes when pacemaker-based restarts; see [`ipc::Reply`]. Always 0 without IPC.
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

enum PatchOutcome {
    Applied,
    Outdated,
    Denied,
    Invalid(String),
}

pub struct CibClient {
    ipc: Client,
}

impl CibClient {
    pub fn new() -> CibClient {
        CibClient { ipc: Client::new(&BASED) }
    }

    pub async fn header(&self) -> Result<Header> {
        self.query(NO_CHILDREN).await.map(|(root, generation)| Header { root, generation })
    }

    pub async fn cib(&self) -> Result<Cib> {
        Cib::try_from(self.query(0).await?.0).map_err(unreadable)
    }

    /// Subscribes to a notification for each change of the CIB. Returns `None` if IPC is not available.
    pub async fn notifications(&self) -> Result<Option<mpsc::Receiver<Document>>> {
        if !tools::use_ipc() {
            return Ok(None);
        }
        ipc::listen(&BASED, SUBSCRIPTION, timeout::or(READ_TIMEOUT)).await.map(Some)
    }

    /// Returns the queried document and the [generation](Header::generation) of the connection.
    async fn query(&self, options: u32) -> Result<(Document, u64)> {
        if !tools::use_ipc() {
            let query = Tool::new("cibadmin", &["--query"]).flag("--no-children", options == NO_CHILDREN);
            return Ok((query.xml().await?, 0));
        }
        let request = command("cib_query", options | LOCAL);
        let reply = self.ipc.call(request.compact(request.root()), timeout::or(READ_TIMEOUT)).await?;
        let document = &reply.document;
        let cib =
            document.child(document.root(), "cib_calldata").and_then(|data| document.child(data, "cib"));
        let cib =
            cib.ok_or_else(|| unreadable(format!("the query ended with code {}", return_code(document))))?;
        Ok((document.extract(cib), reply.generation))
    }

    pub async fn apply(&self, change: &Change) -> Result<ConfigVersion> {
        let invalid = |text| EngineError::Core(CoreError::Invalid { text });
        // Pacemaker would ignore an unknown `fencing-enabled`, while our status and simulations would follow it.
        for (name, former) in patch::renamed_properties(&change.patch) {
            if !tools::knows_property(&name).await? {
                return Err(invalid(format!(
                    "this Pacemaker does not know the property '{name}'; use '{former}'"
                )));
            }
        }
        for _ in 0..ATTEMPTS_MAX {
            // Pacemaker reports success for a patch from a version that it has not reached, and applies nothing.
            let header = self.header().await?;
            let current = config_version(header.version());
            if current != change.base {
                return Err(EngineError::Core(CoreError::Stale { now: current }));
            }
            let Some((patch, target)) =
                patch::adapt(&change.patch, &header, tools::is_version_2()).map_err(invalid)?
            else {
                return Ok(current);
            };
            match self.send(&patch, &change.user).await.map_err(mark_uncertain)? {
                PatchOutcome::Applied => return Ok(target),
                PatchOutcome::Outdated => {}
                PatchOutcome::Invalid(text) => return Err(invalid(text)),
                PatchOutcome::Denied => {
                    let text = format!(
                        "Permission denied: the ACLs do not let user '{}' make this change",
                        change.user
                    );
                    return Err(EngineError::Core(CoreError::Denied { text }));
                }
            }
        }
        Err(EngineError::Failed("the CIB changes too fast, and nothing was applied; try again".to_owned()))
    }

    async fn send(&self, patch: &Document, user: &str) -> Result<PatchOutcome> {
        if !tools::use_ipc() {
            let output = Tool::new("cibadmin", &["--patch", "--xml-pipe"])
                .user(user)
                .input(patch.to_xml())
                .output()
                .await?;
            return Ok(match output.code {
                Some(0) => PatchOutcome::Applied,
                Some(EXIT_OLD) => PatchOutcome::Outdated,
                Some(EXIT_INSUFFICIENT_PRIVILEGES) => PatchOutcome::Denied,
                // `cibadmin` was killed, or reached its own timeout.
                None | Some(EXIT_TIMEOUT) => return Err(EngineError::Lost(output.reason())),
                // Further lines may show the whole CIB, which this user may not be allowed to see.
                Some(_) => PatchOutcome::Invalid(output.stderr.lines().next().unwrap_or_default().to_owned()),
            });
        }
        let mut request = command("cib_apply_diff", 0);
        let root = request.root();
        request.set_attr(root, "cib_user", user);
        let data = request.append(root, "cib_calldata");
        request.copy_from(data, 0, patch, patch.root());
        let reply = self.ipc.call(request.compact(root), timeout::or(APPLY_TIMEOUT)).await?;
        Ok(match return_code(&reply.document) {
            "0" => PatchOutcome::Applied,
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

fn command(operation: &str, options: u32) -> Document {
    let mut command = Document::new("cib_command");
    let options = (options | SYNCHRONOUS).to_string();
    for (name, value) in [("t", "cib"), ("cib_op", operation), ("cib_callid", "2"), ("cib_callopt", &options)]
    {
        command.set_attr(command.root(), name, value);
    }
    command
}

fn return_code(reply: &Document) -> &str {
    reply.attr(reply.root(), "cib_rc").unwrap_or("?")
}

/// Marks the outcome as uncertain if no reply arrived: the patch was sent, so the cluster may have applied it.
fn mark_uncertain(error: EngineError) -> EngineError {
    match error {
        EngineError::Lost(_) | EngineError::Unresponsive(..) => EngineError::Core(CoreError::Uncertain {
            text: format!("{error}; check whether the request took effect"),
        }),
        error => error,
    }
}
