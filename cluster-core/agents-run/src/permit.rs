//! Asks the core for a place in a resource's operation queue, so that a call from outside overlaps no other.
//!
//! One connection is one permit, and each message is a line of JSON. The client sends a [`Request`], and the core
//! responds with a `Result<(), String>`. The client then names its agent's process. If the core needs the resource,
//! it sends an error and kills that process group itself, so a client that has stalled holds nothing up.

use rhapsody_host::{Paths, Process};
use serde::{Deserialize, Serialize};
use std::io::{BufRead, BufReader, Write};
use std::os::unix::net::UnixStream;
use std::time::{Duration, Instant};

/// The timeout for a core that hangs. A working core refuses a request sooner.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(65);
/// A query is retried for this long while the cluster keeps revoking its permit.
const QUERY_RETRY_TIMEOUT: Duration = Duration::from_secs(25);
const QUERY_RETRY_PAUSE: Duration = Duration::from_millis(200);

/// The purpose of a permit, which decides its priority against the operations of the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Kind {
    /// A validation, which yields to any operation.
    Probe,
    /// A query of a fence device. Its permit holds in the whole cluster, and yields to a fencing.
    Query,
    /// An administrator's own call, for which operations wait.
    Manual,
}

/// The first message of a client.
#[derive(Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Request {
    pub kind: Kind,
    pub resource: String,
    /// The timeout of the agent that is to run.
    pub timeout_ms: u64,
}

/// A granted permit, which is released when it is dropped.
pub struct Permit(BufReader<UnixStream>);

impl Permit {
    /// Waits for the permit. `None`: this node runs no core that grants permits.
    pub fn acquire(
        paths: &Paths,
        kind: Kind,
        resource: &str,
        timeout_ms: u64,
    ) -> Option<Result<Permit, String>> {
        let mut permit = Permit(BufReader::new(UnixStream::connect(paths.permit_socket()).ok()?));
        let wait_ms = if kind == Kind::Manual { timeout_ms } else { 0 };
        let _ = permit.0.get_ref().set_read_timeout(Some(RESPONSE_TIMEOUT + Duration::from_millis(wait_ms)));
        permit.send(&Request { kind, resource: resource.to_owned(), timeout_ms });
        let response = permit.receive().unwrap_or_else(|| Err("the core did not answer".to_owned()));
        Some(response.map(|()| permit))
    }

    /// Runs a query of a device under a permit, and again if that is revoked. `None`: as for [`acquire`](Self::acquire).
    pub fn for_query<T>(
        paths: &Paths,
        device: &str,
        timeout_ms: u64,
        mut query: impl FnMut(&Permit) -> T,
    ) -> Option<Result<T, String>> {
        let began = Instant::now();
        loop {
            let result = Permit::acquire(paths, Kind::Query, device, timeout_ms)?.and_then(|permit| {
                let outcome = query(&permit);
                permit.release().map(|()| outcome)
            });
            if result.is_ok() || began.elapsed() >= QUERY_RETRY_TIMEOUT {
                return Some(result);
            }
            std::thread::sleep(QUERY_RETRY_PAUSE);
        }
    }

    /// Lets the core end the agent with this process id.
    pub fn started(&self, pid: u32) {
        if let Some(agent) = Process::of(pid) {
            self.send(&agent.to_string());
        }
    }

    /// Call it when the agent has ended. After an error, the agent may have been killed, and its result means nothing.
    pub fn release(mut self) -> Result<(), String> {
        let _ = self.0.get_ref().set_nonblocking(true);
        self.receive().unwrap_or(Ok(()))
    }

    fn send(&self, message: &impl Serialize) {
        let _ = self.0.get_ref().write_all(line(message).as_bytes());
    }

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
