//! Serves the [permit socket](rhapsody_agents_run::permit). The node decides; this module responds, and kills the
//! agent of a revoked permit.

use super::{LoopEvent, Shell, now};
use crate::log;
use anyhow::Context;
use rhapsody_agents_run::permit::{Kind, Request, line};
use rhapsody_host::Process;
use rhapsody_node::{PermitEvent, PermitKind};
use rustix::process::Signal;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::mpsc::SyncSender;
use std::{fs, thread};

/// The limit for all data from one client.
const BYTES_MAX: u64 = 4096;
const STACK_BYTES: usize = 128 << 10;

pub enum ClientEvent {
    Requested(Request, UnixStream),
    Started(Process),
    Closed,
}

/// The clients that hold or await a permit, by connection number.
#[derive(Default)]
pub struct Holders(BTreeMap<u64, Holder>);

struct Holder {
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

/// Only the core's own user is served, because a client names a process to be killed.
pub fn listen(path: &Path, to_loop: SyncSender<LoopEvent>) -> anyhow::Result<()> {
    let _ = fs::remove_file(path);
    let listener =
        UnixListener::bind(path).with_context(|| format!("cannot listen at {}", path.display()))?;
    fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
    let builder = || thread::Builder::new().name("permits".to_owned()).stack_size(STACK_BYTES);
    builder().spawn(move || {
        for (connection, stream) in (0..).zip(listener.incoming()) {
            let Ok(stream) = stream else {
                // Descriptors have run out, and the client is still waiting.
                thread::sleep(std::time::Duration::from_millis(100));
                continue;
            };
            let peer = rustix::net::sockopt::socket_peercred(&stream);
            let to_loop = to_loop.clone();
            let report = move |event| drop(to_loop.send(LoopEvent::Permit(connection, event)));
            if peer.is_ok_and(|peer| peer.uid == rustix::process::geteuid())
                && let Err(error) = builder().spawn(move || read(&stream, report))
            {
                log::warning(format!("cannot serve a request for a permit: {error}"));
            }
        }
    })?;
    Ok(())
}

fn read(stream: &UnixStream, report: impl Fn(ClientEvent)) {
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
        for holder in self.0.values_mut() {
            holder.respond(&Err("the core is ending".to_owned()));
        }
    }

    pub fn deliver(&mut self, event: &PermitEvent) {
        if let Some(holder) = self.0.values_mut().find(|holder| holder.permit == event.id) {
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
                    _ => PermitKind::Probe,
                };
                let permit = self.driver.request_permit(now(), &request.resource, kind, request.timeout_ms);
                self.permits.0.insert(connection, Holder { permit, stream, agent: None, is_revoked: false });
            }
            ClientEvent::Started(agent) => {
                let holder = self.permits.0.get_mut(&connection)?;
                holder.agent = Some(agent);
                if holder.is_revoked {
                    holder.kill_agent();
                }
            }
            ClientEvent::Closed => {
                let holder = self.permits.0.remove(&connection)?;
                // The agent is still running if the client has died.
                holder.kill_agent();
                self.driver.release_permit(now(), holder.permit);
            }
        }
        self.carry_out_effects()
    }
}
