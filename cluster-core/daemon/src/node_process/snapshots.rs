//! Serves the requests whose cost grows with the CIB: serializing it for readers, and checking the ACLs for writers.
//!
//! Frequent requests must not delay the loop. The loop only copies the CIB, one copy at a time, with pauses that are
//! longer than the copying. A thread does the rest. All clients that request the CIB in the meantime share the next
//! serialized response, which is reused until the CIB changes.

use super::LoopEvent;
use super::clients::{Clients, Requester};
use crate::threads;
use rhapsody_cib::acl::{self, Who};
use rhapsody_cib::patch;
use rhapsody_node::{Cib, CibSnapshot, Node};
use rhapsody_protocol::{ConfigVersion, CoreError, Request, Response};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// The pause after a copy, as a multiple of the time that the copy took.
const PAUSE_FACTOR: u32 = 9;
const PAUSE_MAX: Duration = Duration::from_secs(1);
const STACK_BYTES: usize = 2 << 20;

/// Identifies a state of the CIB; see [`Node::cib_key`].
pub type CibKey = (u64, u64, u64, u64);

pub struct Snapshots {
    to_worker: Sender<Job>,
    clients: Clients,
    /// The last serialized response and the state of the CIB in it, by whether it is brief.
    cached: BTreeMap<bool, (CibKey, Arc<str>)>,
    /// The thread is serializing a copy, or pausing after one.
    is_busy: bool,
    /// The requests that await a copy, the oldest first.
    waiting: Vec<Requester>,
}

enum Job {
    /// Serializes a copy of the CIB, sends it to the requesters, and then pauses.
    Write {
        key: CibKey,
        is_brief: bool,
        snapshot: Box<CibSnapshot>,
        requesters: Vec<Requester>,
        pause: Duration,
    },
    /// Checks a `Request::Apply` of a user who is subject to ACLs.
    CheckAcls { requester: Requester, request: Request, cib: Box<Cib> },
}

impl Snapshots {
    pub fn start(clients: Clients, to_loop: SyncSender<LoopEvent>) -> std::io::Result<Snapshots> {
        let (to_worker, jobs) = channel();
        let worker_clients = clients.clone();
        threads::spawn("snapshots", STACK_BYTES, move || run_jobs(&jobs, &worker_clients, &to_loop))?;
        Ok(Snapshots { to_worker, clients, cached: BTreeMap::new(), is_busy: false, waiting: Vec::new() })
    }

    /// Sends the CIB to a client, at once if the cached response is still current.
    pub fn request(&mut self, node: &Node, requester: Requester) {
        match self.cached.get(&requester.is_brief) {
            Some((key, response)) if *key == node.cib_key() => {
                self.clients.respond_serialized(requester, response.clone());
            }
            _ => {
                self.waiting.push(requester);
                self.start_next_write(node);
            }
        }
    }

    /// Called when a response was serialized and its pause is over.
    pub fn on_written(&mut self, node: &Node, key: CibKey, is_brief: bool, response: Arc<str>) {
        self.cached.insert(is_brief, (key, response));
        self.is_busy = false;
        self.start_next_write(node);
    }

    fn start_next_write(&mut self, node: &Node) {
        self.waiting.retain(|requester| self.clients.is_connected(requester.client));
        let Some(&Requester { is_brief, .. }) = self.waiting.first().filter(|_| !self.is_busy) else {
            return;
        };
        let began = Instant::now();
        let (key, snapshot) = (node.cib_key(), Box::new(node.picture()));
        let pause = (began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        let requesters = self.waiting.extract_if(.., |requester| requester.is_brief == is_brief).collect();
        self.is_busy = self.to_worker.send(Job::Write { key, is_brief, snapshot, requesters, pause }).is_ok();
    }

    /// Gives a change that is subject to ACLs to the thread, from which it comes back as [`LoopEvent::Permitted`] if
    /// it passes. Returns any other request.
    pub fn divert_to_acl_check(
        &self,
        node: &Node,
        requester: Requester,
        request: Request,
    ) -> Option<Request> {
        let Request::Apply { user: Some(user), patch, .. } = &request else { return Some(request) };
        if patch.is_empty() || !acl::concern(node.configuration(), user) {
            return Some(request);
        }
        let cib = Box::new(node.configuration().clone());
        let _ = self.to_worker.send(Job::CheckAcls { requester, request, cib });
        None
    }
}

fn run_jobs(jobs: &Receiver<Job>, clients: &Clients, to_loop: &SyncSender<LoopEvent>) {
    for job in jobs {
        let event = match job {
            Job::Write { key, is_brief, snapshot, requesters, pause } => {
                let cib = if is_brief { snapshot.write_brief() } else { snapshot.write() };
                let response: Arc<str> = serialize(cib).into();
                for requester in requesters {
                    clients.respond_serialized(requester, response.clone());
                }
                thread::sleep(pause);
                LoopEvent::SnapshotWritten { key, is_brief, response }
            }
            Job::CheckAcls { requester, request, cib } => {
                if let Err(error) = check_acls(&cib, &request) {
                    clients.respond(requester, Response::Error(error));
                    continue;
                }
                LoopEvent::Permitted { requester, request }
            }
        };
        if to_loop.send(event).is_err() {
            return;
        }
    }
}

/// The JSON of a `Response::Snapshot`.
fn serialize(cib: Cib) -> String {
    let response = Response::Snapshot { cib: cib.to_xml() };
    serde_json::to_string(&response).unwrap_or_default()
}

/// Checks a change against exactly the version that it was made from, because the DC applies it to no other.
fn check_acls(cib: &Cib, request: &Request) -> Result<(), CoreError> {
    let Request::Apply { patch, base, user, groups, .. } = request else { return Ok(()) };
    let version = cib.version();
    let current = ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch };
    if *base != current {
        return Err(CoreError::Stale { now: current });
    }
    let mut patched = cib.clone();
    patch::apply(&mut patched, patch).map_err(|error| CoreError::Invalid { text: error.to_string() })?;
    let who = Who { user: user.as_deref().unwrap_or_default(), groups };
    acl::check(cib, &patched, who).map_err(|denied| CoreError::Denied { text: denied.to_string() })
}
