//! Exit codes of Pacemaker's tools, and errors that carry one.

use rhapsody_client::ClientError;
use rhapsody_reports::core::CoreError;
use std::fmt::Display;

/// The exit codes that the tools return. `crm_error --exit --list` describes all of Pacemaker's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    Ok = 0,
    Error = 1,
    /// A parameter of the tool, or of the agent that it has run, is invalid.
    InvalidParameter = 2,
    Unimplemented = 3,
    /// The action is not permitted, or is dangerous and needs `--force`.
    Privilege = 4,
    NotInstalled = 5,
    NotConfigured = 6,
    NotRunning = 7,
    /// A resource agent has found its resource in the promoted role.
    Promoted = 8,
    Usage = 64,
    /// The input, such as XML or a date, is malformed.
    DataError = 65,
    NoInput = 66,
    NoHost = 68,
    Unavailable = 69,
    Software = 70,
    CannotCreate = 73,
    Protocol = 76,
    /// The CIB is invalid, or the change would make it invalid.
    Config = 78,
    /// The cluster is not running on this node, or the connection was lost.
    Disconnect = 102,
    /// The update is older than the CIB.
    Old = 103,
    /// The requested object does not exist.
    NoSuch = 105,
    /// The action needs quorum.
    Quorum = 106,
    /// The action may not be safe, and needs `--force`.
    Unsafe = 107,
    Exists = 108,
    /// Several objects match where one is expected.
    Multiple = 109,
    /// crm_rule: the rule has expired.
    Expired = 110,
    /// crm_rule: the rule takes effect in the future.
    NotYetInEffect = 111,
    Timeout = 124,
}

impl Exit {
    /// Converts an agent's OCF exit status. A status that has no exit code of its own becomes [`Exit::Error`].
    pub fn from_ocf_status(code: u8) -> Exit {
        match code {
            0 => Exit::Ok,
            2 => Exit::InvalidParameter,
            3 => Exit::Unimplemented,
            4 => Exit::Privilege,
            5 => Exit::NotInstalled,
            6 => Exit::NotConfigured,
            7 => Exit::NotRunning,
            8 => Exit::Promoted,
            _ => Exit::Error,
        }
    }
}

/// An error that ends a tool.
#[derive(Debug)]
pub struct Problem {
    pub exit: Exit,
    /// The message for stderr, without the tool's name. It is empty if the error has already been printed.
    pub text: String,
    /// The command line could not be parsed, so the output format is unknown and the error is printed as text.
    pub unparsed: bool,
}

/// The result of a tool. `Ok` may hold a non-zero code that needs no message, as for two files that differ.
pub type Outcome = Result<Exit, Problem>;

impl Problem {
    pub fn new(exit: Exit, text: impl Into<String>) -> Self {
        Problem { exit, text: text.into(), unparsed: false }
    }

    pub fn usage(text: impl Into<String>) -> Self {
        Self::new(Exit::Usage, text)
    }

    /// A usage error from parsing the command line; see the field `unparsed`.
    pub fn unparsed(text: impl Into<String>) -> Self {
        Problem { unparsed: true, ..Self::usage(text) }
    }

    /// Signals `--version`, which is not a failure. The option parser returns it as an error so that the tool stops
    /// before it has done anything, and the tool's caller then prints the version.
    pub fn version_requested() -> Self {
        Self::new(Exit::Ok, "")
    }

    /// Recognizes [`Problem::version_requested`], the only problem with the exit code 0.
    pub fn is_version_request(&self) -> bool {
        self.exit == Exit::Ok
    }

    /// The error for a missing resource, node or agent, with `detail` as its first line.
    pub fn no_such_object(detail: impl Display) -> Self {
        Self::new(Exit::NoSuch, format!("{detail}\nError performing operation: No such object"))
    }

    /// The error for a missing attribute. Agents search the output for "No such device or address".
    pub fn no_such_attribute() -> Self {
        Self::new(Exit::NoSuch, "Error performing operation: No such device or address")
    }

    pub fn denied() -> Self {
        Self::new(Exit::Privilege, "Call failed: Permission denied")
    }

    /// The error for a change that would make the CIB invalid.
    pub fn invalid_update(error: impl Display) -> Self {
        let text = format!("Call failed: Update does not conform to the configured schema\n{error}");
        Self::new(Exit::Config, text)
    }

    pub fn needs_cluster() -> Self {
        Self::new(Exit::Disconnect, "this needs a running cluster, not CIB_file")
    }

    pub fn cannot_write(path: impl Display, error: std::io::Error) -> Self {
        Self::new(Exit::CannotCreate, format!("cannot write {path}: {error}"))
    }

    /// The usage error for an option of the original tool that Rhapsody lacks.
    pub fn unimplemented(option: &str) -> Self {
        Self::usage(format!("{option} is not implemented"))
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        match exit_code_for(&error) {
            Exit::Privilege => Problem::new(Exit::Privilege, format!("Call failed: {error}")),
            Exit::Config => Problem::invalid_update(error),
            // Agents search the output for "not connected".
            Exit::Disconnect => {
                Problem::new(Exit::Disconnect, format!("Transport endpoint is not connected: {error}"))
            }
            exit => Problem::new(exit, error.to_string()),
        }
    }
}

fn exit_code_for(error: &ClientError) -> Exit {
    match error {
        ClientError::NotRunning { .. } | ClientError::Connect { .. } | ClientError::Io(_) => Exit::Disconnect,
        ClientError::Timeout(_) => Exit::Timeout,
        ClientError::Protocol(_) | ClientError::Version { .. } => Exit::Unavailable,
        ClientError::Core(error) => match error {
            CoreError::NoQuorum => Exit::Quorum,
            CoreError::UnknownNode { .. } | CoreError::UnknownResource { .. } => Exit::NoSuch,
            CoreError::Timeout => Exit::Timeout,
            CoreError::NotReady { .. } | CoreError::Uncertain { .. } => Exit::Unavailable,
            CoreError::NotDurable { .. } => Exit::CannotCreate,
            CoreError::Invalid { .. } => Exit::Config,
            CoreError::Denied { .. } => Exit::Privilege,
            _ => Exit::Error,
        },
    }
}
