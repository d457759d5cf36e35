//! The errors of a request to pcsd. Most messages also tell the user what to do next.

use std::path::PathBuf;

/// Why a request or a login has produced no result. A command that pcsd refuses has a result, with error reports.
#[derive(Debug, Clone, thiserror::Error)]
pub enum LiveError {
    #[error(
        "rhapsody-pcsd is not running on this machine (no answer at {})\n\
         Start it with `systemctl start rhapsody-pcsd`, or run `rhapsody-pcsd` where there is no systemd; \
         to work on a file instead, use `-f FILE`; to reach another machine, use `--host NODE`",
        socket.display()
    )]
    NotRunning { socket: PathBuf },

    #[error("cannot use the socket {}: {text}", socket.display())]
    Socket { socket: PathBuf, text: String },

    #[error(
        "you are not root, and not authenticated to this machine\n\
         Members of the group haclient need no login while rhapsody-pcsd runs; others type\n\
         `rhapsody host auth localhost -u hacluster`, or run the command as root\n\
         To reach another machine, use `--host NODE` or set RHAPSODY_HOST"
    )]
    NotRoot,

    #[error(
        "not authenticated to host '{host}'\n\
         Type `rhapsody host auth {host} -u hacluster` (add addr=ADDRESS if the name does not resolve)"
    )]
    NotAuthenticated { host: String },

    #[error(
        "host '{host}' does not permit this command for your user; use an account that has the permission"
    )]
    NotPermitted { host: String },

    #[error(
        "cannot connect to {host} at {address}: {text}\n\
         Check the name, that rhapsody-pcsd runs there, and that port {port}/tcp is open between the machines\n\
         If it does not run, run 'systemctl start rhapsody-pcsd' on {host}\n\
         If the name does not resolve, give `host auth` its address: {host} addr=ADDRESS"
    )]
    Unreachable { host: String, address: String, port: u16, text: String },

    #[error("no answer from {host} within {seconds} s; the command may still be running there")]
    TimedOut { host: String, seconds: u64 },

    /// `pinned` and `presented` are SHA-256 fingerprints.
    #[error(
        "{host} has changed its certificate since `host auth`, so nothing was sent\n  \
         before: {pinned}\n  \
         now:    {presented}\n\
         If rhapsody-pcsd made a new one there \
         (`openssl x509 -noout -fingerprint -sha256 -in /var/lib/rhapsody/pcsd/pcsd.crt` shows it), \
         type `rhapsody host auth {host} --force`; \
         if not, another machine may be intercepting the connection to that machine"
    )]
    WrongCertificate { host: String, pinned: String, presented: String },

    #[error("Username and/or password is incorrect")]
    WrongPassword { host: String },

    /// An unexpected HTTP status.
    #[error("{host} answered {status}: {text}")]
    Refused { host: String, status: u16, text: String },

    #[error("the response of rhapsody-pcsd could not be read: {text}")]
    BadResponse { text: String },

    #[error("nothing was sent to {host}: {reason}")]
    UntrustedCertificate { host: String, reason: String },

    #[error("{host} does not answer")]
    Silent { host: String },

    /// The connection has failed after the request may have arrived.
    #[error("the connection to {host} was lost: {text}")]
    Lost { host: String, text: String },

    /// The same for a change.
    #[error(
        "the connection to {host} was lost: {text}\n\
         The command may have been carried out, and was not sent again; look at the cluster before you repeat it"
    )]
    OutcomeUnknown { host: String, text: String },

    #[error(
        "{host} does not accept the API token; it may have expired, been revoked, or be for another cluster"
    )]
    WrongToken { host: String },

    /// The hosts, the variables or the known-hosts file do not allow a request.
    #[error("{0}")]
    Unusable(String),
}

impl LiveError {
    /// Whether the host seems to be down or cut off.
    pub fn is_outage(&self) -> bool {
        use LiveError::{Lost, Silent, TimedOut, Unreachable};
        matches!(self, Unreachable { .. } | TimedOut { .. } | Silent { .. } | Lost { .. })
    }
}
