//! The client side of permits. A permit is a place in a resource's operation queue in the core. With it, pcsd or the
//! CLI can run the resource's agent without overlapping the cluster's own calls. See "Permits" in
//! docs/internals/protocol.md.
//!
//! One connection is one permit, and each message is a line of JSON:
//!
//! 1. The client sends a [`Request`], and the core grants or refuses it with a `Result<(), String>`.
//! 2. The client starts the agent, and sends the agent's [`Process`].
//! 3. The client releases the permit by closing the connection.
//!
//! If the core needs the resource before that, it revokes the permit: it sends an error, and kills the agent's process
//! group itself. So a client that has stalled cannot block the cluster.

use rhapsody_host::{Paths, Process};
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

/// The time to wait for a response. It matters only if the core hangs, because a working core refuses sooner.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(65);
/// A query is retried for this long if its permit is refused or revoked.
const QUERY_RETRY_TIMEOUT: Duration = Duration::from_secs(25);
const QUERY_RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The purpose of a permit, which decides its priority against the operations of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A run of `validate-all`. Any operation of the cluster revokes the permit.
    Probe,
    /// A query of a fence device. The permit holds in the whole cluster, and a fencing revokes it.
    Query,
    /// A manual call, as by `resource debug-start`. The cluster's operations wait for it.
    Manual,
}

/// The first message of a client.
#[derive(Debug, Serialize, Deserialize)]
pub struct Request {
    pub kind: Kind,
    /// The id of the resource or fence device.
    pub resource: String,
    /// The timeout of the agent that is to run.
    pub timeout_ms: u64,
}

/// A granted permit, which is released when it is dropped.
pub struct Permit(BufReader<UnixStream>);

impl Permit {
    /// Requests a permit for a call with this timeout, and waits for the response. Returns `None` if no core listens on
    /// this node's permit socket, and an error with the reason if the permit is refused.
    pub fn acquire(
        paths: &Paths,
        kind: Kind,
        resource: &str,
        timeout_ms: u64,
    ) -> Option<Result<Permit, String>> {
        let mut permit = Permit(BufReader::new(UnixStream::connect(paths.permit_socket()).ok()?));
        // A manual call may be queued behind another one, so it waits longer, by its own timeout.
        let queue_timeout = Duration::from_millis(if kind == Kind::Manual { timeout_ms } else { 0 });
        let _ = permit.socket().set_read_timeout(Some(RESPONSE_TIMEOUT + queue_timeout));
        permit.send(&Request { kind, resource: resource.to_owned(), timeout_ms });
        let response = permit.receive().unwrap_or_else(|| Err("the core did not answer".to_owned()));
        Some(response.map(|()| permit))
    }

    /// Runs `query` under a permit for a fence device. If the permit is refused or revoked, this is retried for a
    /// while. Returns `None` in the same case as [`acquire`](Self::acquire).
    pub fn for_query<T>(
        paths: &Paths,
        device: &str,
        timeout_ms: u64,
        mut query: impl FnMut(&Permit) -> T,
    ) -> Option<Result<T, String>> {
        let started_at = Instant::now();
        loop {
            let result = Permit::acquire(paths, Kind::Query, device, timeout_ms)?.and_then(|permit| {
                let outcome = query(&permit);
                permit.release().map(|()| outcome)
            });
            if result.is_ok() || started_at.elapsed() >= QUERY_RETRY_TIMEOUT {
                return Some(result);
            }
            std::thread::sleep(QUERY_RETRY_PAUSE);
        }
    }

    /// Reports the agent's process to the core, which kills it if the permit is revoked.
    pub fn started(&self, pid: u32) {
        if let Some(agent) = Process::of(pid) {
            self.send(&agent.to_string());
        }
    }

    /// Releases the permit after the agent has ended. An error means that the core had revoked the permit. The agent
    /// may then have been killed, so its result must be discarded.
    pub fn release(mut self) -> Result<(), String> {
        // Look for a revocation that has already arrived, without waiting for one.
        let _ = self.socket().set_nonblocking(true);
        self.receive().unwrap_or(Ok(()))
    }

    fn socket(&self) -> &UnixStream {
        self.0.get_ref()
    }

    /// Sends a message. Errors are ignored: a core that is gone sends no grant, and has no permit to revoke.
    fn send(&self, message: &impl Serialize) {
        let _ = self.socket().write_all(line(message).as_bytes());
    }

    /// Reads the core's next message. `None` if none arrives, or if it is malformed.
    fn receive(&mut self) -> Option<Result<(), String>> {
        let mut text = String::new();
        self.0.read_line(&mut text).ok()?;
        serde_json::from_str(&text).ok()
    }
}

/// Encodes a message as one line of JSON.
pub fn line(message: &impl Serialize) -> String {
    serde_json::to_string(message).unwrap_or_default() + "\n"
}
