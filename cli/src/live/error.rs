//! The errors of a request to pcsd. Most messages also tell the user what to do next.

use std::path::PathBuf;

/// Why a request or a login has produced no result. A command that pcsd refuses has a result, with error reports.
#[derive(Debug, thiserror::Error)]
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
         `rhapsody host auth localhost -u hacluster`, or run the command as root"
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
         Check the name, that rhapsody-pcsd runs there, and that port {port}/tcp is open between the machines"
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

    /// The known-hosts file cannot be found, read or written.
    #[error("{text}")]
    KnownHosts { text: String },
}
