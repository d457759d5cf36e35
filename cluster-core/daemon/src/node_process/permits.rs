//! Serves the [permit socket](rhapsody_agents_run::permit). The node decides; this module responds, and kills the
//! agent of a revoked permit.

use super::{LoopEvent, Shell, now, socket};
use crate::{log, threads};
use rhapsody_agents_run::permit::{Kind, Request, line};
use rhapsody_host::Process;
use rhapsody_node::{PermitEvent, PermitKind};
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::mpsc::SyncSender;
use std::time::Duration;

/// The limit for all data from one client.
const BYTES_MAX: u64 = 4096;
const ACCEPT_RETRY_INTERVAL: Duration = Duration::from_millis(100);
const STACK_BYTES: usize = 128 << 10;

/// A step of a client, in the order in which they occur.
pub enum ClientEvent {
    /// The client asks for a permit. The response is written to the stream.
    Requested(Request, UnixStream),
    /// The client has started an agent under its permit.
    Started(Process),
    /// The connection has ended, which releases the permit.
    Closed,
}

/// The clients that hold or await a permit, by connection number.
#[derive(Default)]
pub struct Holders {
    by_connection: BTreeMap<u64, Holder>,
}

struct Holder {
    /// The driver's number for the permit.
    permit: u64,
    stream: UnixStream,
    agent: Option<Process>,
    is_revoked: bool,
}

impl Holder {
    /// Grants or revokes the permit. The response precedes the kill, so that the client knows why its agent has ended.
    fn respond(&mut self, result: &Result<(), String>) {
        let _ = self.stream.write_all(line(result).as_bytes());
        self.is_revoked = result.is_err();
        if self.is_revoked {
            self.kill_agent();
        }
    }

    /// Kills the group only while the agent lives. An ended agent may have left a daemon in its group, or its pid may
    /// be reused.
    fn kill_agent(&self) {
        if let Some(agent) = self.agent.filter(|agent| agent.is_alive()) {
            agent.signal_group(Signal::KILL);
        }
    }
}

/// Binds the socket, and starts the thread that accepts clients.
pub fn listen(path: &Path, to_loop: SyncSender<LoopEvent>) -> anyhow::Result<()> {
    let listener = socket::bind_private(path)?;
    Ok(threads::spawn("permits", STACK_BYTES, move || accept_clients(&listener, &to_loop))?)
}

/// Only the core's own user is served, because a client names a process to be killed.
fn accept_clients(listener: &UnixListener, to_loop: &SyncSender<LoopEvent>) {
    for (connection, stream) in (0..).zip(listener.incoming()) {
        let Ok(stream) = stream else {
            // Descriptors have run out, and the client is still waiting.
            std::thread::sleep(ACCEPT_RETRY_INTERVAL);
            continue;
        };
        let peer = rustix::net::sockopt::socket_peercred(&stream);
        if !peer.is_ok_and(|peer| peer.uid == rustix::process::geteuid()) {
            continue;
        }
        let to_loop = to_loop.clone();
        let report = move |event| drop(to_loop.send(LoopEvent::Permit(connection, event)));
        if let Err(error) = threads::spawn("permits", STACK_BYTES, move || read_client(&stream, report)) {
            log::warning(format!("cannot serve a request for a permit: {error}"));
        }
    }
}

/// Reads lines of JSON until the connection ends: the request, and then the process of each agent.
fn read_client(stream: &UnixStream, report: impl Fn(ClientEvent)) {
    let mut lines = BufReader::new(stream.take(BYTES_MAX)).lines().map_while(Result::ok);
    let request = lines.next().and_then(|text| serde_json::from_str(&text).ok());
    let Some((request, writer)) = request.zip(stream.try_clone().ok()) else { return };
    report(ClientEvent::Requested(request, writer));
    for agent in lines.filter_map(|text| serde_json::from_str::<String>(&text).ok()?.parse().ok()) {
        report(ClientEvent::Started(agent));
    }
    report(ClientEvent::Closed);
}

impl Holders {
    /// Called before this process exits, because the next core knows nothing of these permits.
    pub fn revoke_all(&mut self) {
        for holder in self.by_connection.values_mut() {
            holder.respond(&Err("the core is ending".to_owned()));
        }
    }

    /// Passes the node's decision to the client that holds or awaits the permit.
    pub fn deliver(&mut self, event: &PermitEvent) {
        if let Some(holder) = self.by_connection.values_mut().find(|holder| holder.permit == event.id) {
            holder.respond(&event.result);
        }
    }
}

impl Shell {
    pub(super) fn handle_permit_client(&mut self, connection: u64, event: ClientEvent) -> Option<i32> {
        match event {
            ClientEvent::Requested(request, stream) => {
                let kind = match request.kind {
                    Kind::Query => PermitKind::Query,
                    Kind::Manual => PermitKind::Manual,
                    // `Kind` is non-exhaustive, and its only other variant is `Probe`.
                    _ => PermitKind::Probe,
                };
                let permit = self.driver.request_permit(now(), &request.resource, kind, request.timeout_ms);
                let holder = Holder { permit, stream, agent: None, is_revoked: false };
                self.permits.by_connection.insert(connection, holder);
            }
            ClientEvent::Started(agent) => {
                let holder = self.permits.by_connection.get_mut(&connection)?;
                holder.agent = Some(agent);
                // The permit was revoked before the agent was known.
                if holder.is_revoked {
                    holder.kill_agent();
                }
            }
            ClientEvent::Closed => {
                let holder = self.permits.by_connection.remove(&connection)?;
                // The agent is still running if the client has died.
                holder.kill_agent();
                self.driver.release_permit(now(), holder.permit);
            }
        }
        self.carry_out_effects()
    }
}
