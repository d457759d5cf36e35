//! The installed Pacemaker and Corosync, and their command-line tools.

use crate::tool::{self, Output};
use crate::{EngineError, Result, timeout};
use rhapsody_xml::Document;
use std::path::Path;
use std::sync::LazyLock;
use std::time::Duration;
use tokio::process::Command;

/// Tools are run by their full path, because our own tools of the same names may come first in `PATH`.
const DIRECTORY: &str = "/usr/sbin";
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);
/// The exit status of Pacemaker's tools when its daemons do not run.
const NOT_CONNECTED: i32 = 102;

/// Whether the real program is installed, and not a symlink from one of our replacement packages.
pub fn is_installed(program: &str) -> bool {
    Path::new(DIRECTORY).join(program).symlink_metadata().is_ok_and(|file| file.is_file())
}

/// Whether one of our replacement packages has taken Pacemaker's place.
pub fn is_replaced() -> bool {
    Path::new(DIRECTORY).join("pacemakerd").is_symlink()
}

pub fn has_schema(name: &str) -> bool {
    Path::new("/usr/share/pacemaker").join(format!("{name}.rng")).exists()
}

/// Whether Pacemaker 2 is installed. It ships the 3.x schemas, and Pacemaker 3 adds the 4.x schemas.
pub fn is_version_2() -> bool {
    has_schema("pacemaker-3.0") && !has_schema("pacemaker-4.0")
}

/// Whether the installed Pacemaker has this property. Returns false if it is too old to list its properties.
pub async fn knows_property(name: &str) -> Result<bool> {
    let list =
        Tool::new("crm_attribute", &["--list-options=cluster", "--all", "--output-as=xml"]).output().await?;
    Ok(list.stdout.contains(&format!("<parameter name=\"{name}\"")))
}

/// Whether requests use IPC instead of the tools. With Pacemaker 3 they never do, because its message layout changes
/// between releases without a new version number.
pub fn use_ipc() -> bool {
    static ALLOWED: LazyLock<bool> =
        LazyLock::new(|| !std::env::var("RHAPSODY_PACEMAKER_IPC").is_ok_and(|value| value == "no"));
    *ALLOWED && is_version_2() && super::qb::is_available() && !super::is_remote_node(&Default::default())
}

/// One call of a tool on the live cluster.
pub struct Tool {
    command: Command,
    input: String,
    timeout: Duration,
}

impl Tool {
    pub fn new(program: &str, arguments: &[&str]) -> Tool {
        let mut command = Command::new(Path::new(DIRECTORY).join(program));
        command.args(arguments).env("LC_ALL", "C");
        // These would point the tool at a file, another host or another user.
        for name in ["CIB_file", "CIB_shadow", "CIB_port", "CIB_user"] {
            command.env_remove(name);
        }
        Tool { command, input: String::new(), timeout: DEFAULT_TIMEOUT }
    }

    /// Adds `name=value` as one argument, so that the value cannot be read as an option. Adds nothing for `None`.
    pub fn option(mut self, name: &str, value: Option<impl std::fmt::Display>) -> Tool {
        self.command.args(value.map(|value| format!("{name}={value}")));
        self
    }

    pub fn flag(mut self, name: &str, is_set: bool) -> Tool {
        self.command.args(is_set.then_some(name));
        self
    }

    /// Sets the user whose ACLs apply.
    pub fn user(mut self, user: &str) -> Tool {
        self.command.env("CIB_user", user);
        self
    }

    pub fn input(self, input: String) -> Tool {
        Tool { input, ..self }
    }

    pub fn timeout(self, timeout: Duration) -> Tool {
        Tool { timeout, ..self }
    }

    pub async fn output(mut self) -> Result<Output> {
        let output = tool::run(&mut self.command, &self.input, timeout::or(self.timeout)).await?;
        let is_down =
            output.code == Some(NOT_CONNECTED) || (output.code != Some(0) && lacks_corosync(&output.stderr));
        if is_down { Err(EngineError::NotRunning) } else { Ok(output) }
    }

    pub async fn text(self) -> Result<String> {
        self.output().await?.success()
    }

    pub async fn xml(self) -> Result<Document> {
        parse(&self.text().await?)
    }

    pub async fn run(self) -> Result<()> {
        self.text().await.map(drop)
    }
}

/// Whether a Corosync tool failed because Corosync is down. The tools have no exit status for that, but all report
/// that they cannot initialize one of its services.
fn lacks_corosync(stderr: &str) -> bool {
    stderr.contains("initialize") && !crate::systemd::is_active(super::service::COROSYNC)
}

pub fn parse(xml: &str) -> Result<Document> {
    Document::parse(xml).map_err(unreadable)
}

pub fn unreadable(error: impl std::fmt::Display) -> EngineError {
    EngineError::Failed(format!("cannot read Pacemaker's answer: {error}"))
}
