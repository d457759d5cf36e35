//! Exit codes of Pacemaker's tools, and errors that carry one.

use rhapsody_api::core::CoreError;
use rhapsody_client::ClientError;

/// The subset of Pacemaker's `crm_exit_t` that the tools return.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    Ok = 0,
    Error = 1,
    /// corosync-quorumtool: no quorum.
    Unquorate = 2,
    Unimplemented = 3,
    /// The action is not permitted, or is dangerous and needs `--force`.
    Privilege = 4,
    NotInstalled = 5,
    NotConfigured = 6,
    NotRunning = 7,
    Promoted = 8,
    Usage = 64,
    DataError = 65,
    NoInput = 66,
    NoHost = 68,
    Unavailable = 69,
    Software = 70,
    CannotCreate = 73,
    Protocol = 76,
    Config = 78,
    Disconnect = 102,
    Old = 103,
    NoSuch = 105,
    Quorum = 106,
    Unsafe = 107,
    Exists = 108,
    Multiple = 109,
    Expired = 110,
    NotYetInEffect = 111,
    Timeout = 124,
}

impl Exit {
    /// Exit code 2, which all tools but corosync-quorumtool use for an invalid parameter.
    pub const INVALID_PARAMETER: Exit = Exit::Unquorate;

    /// Converts an agent's OCF exit status.
    pub fn of_agent(code: u8) -> Exit {
        match code {
            0 => Exit::Ok,
            2 => Exit::INVALID_PARAMETER,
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

pub type Outcome = Result<Exit, Problem>;

impl Problem {
    pub fn new(exit: Exit, text: impl Into<String>) -> Self {
        Problem { exit, text: text.into(), unparsed: false }
    }

    pub fn usage(text: impl Into<String>) -> Self {
        Self::new(Exit::Usage, text)
    }

    pub fn unparsed(text: impl Into<String>) -> Self {
        Problem { unparsed: true, ..Self::usage(text) }
    }

    /// Ends the tool before it has done anything; the caller prints the version.
    pub fn version_requested() -> Self {
        Self::new(Exit::Ok, "")
    }

    /// The error for a missing attribute. Agents search the output for "No such device or address".
    pub fn no_such_attribute() -> Self {
        Self::new(Exit::NoSuch, "Error performing operation: No such device or address")
    }

    pub fn denied() -> Self {
        Self::new(Exit::Privilege, "Call failed: Permission denied")
    }

    pub fn unimplemented(what: &str) -> Self {
        Self::new(Exit::Usage, format!("{what} is not there yet"))
    }
}

impl From<ClientError> for Problem {
    fn from(error: ClientError) -> Self {
        let exit = match &error {
            ClientError::NotRunning { .. } | ClientError::Connect { .. } | ClientError::Io(_) => {
                Exit::Disconnect
            }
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
        };
        // Agents look for "not connected" in what the tools print.
        let text = match exit {
            Exit::Privilege => format!("Call failed: {error}"),
            Exit::Config => format!("Call failed: Update does not conform to the configured schema\n{error}"),
            Exit::Disconnect => format!("Transport endpoint is not connected: {error}"),
            _ => error.to_string(),
        };
        Problem::new(exit, text)
    }
}
