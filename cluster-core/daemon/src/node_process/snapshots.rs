//! Serves the requests whose cost grows with the CIB: serializing it for readers, and checking the ACLs for writers.
//!
//! Frequent requests must not delay the loop. The loop only copies the CIB, one copy at a time, with
//! pauses that are longer than the copying. A thread does the rest. All clients that request it in the meantime share
//! the next text, which is reused until the CIB changes.

use super::socket::{ClientId, Clients, Outgoing};
use super::{LoopEvent, workers};
use rhapsody_cib::acl::{self, Who};
use rhapsody_cib::patch;
use rhapsody_node::{Cib, Node, Picture};
use rhapsody_protocol::{ConfigVersion, CoreError, Request, Response, ResponseFrame};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// The pause after a copy, as a multiple of the time that the copy took.
const PAUSE_FACTOR: u32 = 9;
const PAUSE_MAX: Duration = Duration::from_secs(1);
const STACK_BYTES: usize = 2 << 20;

/// Identifies a state of the CIB; see [`Node::cib_key`].
pub type Key = (u64, u64, u64, u64);
type Requester = (ClientId, u64);

pub struct Snapshots {
    to_worker: Sender<Job>,
    clients: Clients,
    last: Option<(Key, Arc<str>)>,
    /// The thread is serializing a copy, or pausing after one.
    busy: bool,
    waiting: Vec<Requester>,
}

enum Job {
    Write {
        key: Key,
        snapshot: Box<Picture>,
        requesters: Vec<Requester>,
        pause: Duration,
    },
    /// Checks a `Request::Apply` of a user who is subject to ACLs.
    CheckAcls {
        requester: Requester,
        request: Request,
        cib: Box<Cib>,
    },
}

impl Snapshots {
    pub fn start(clients: Clients, to_loop: SyncSender<LoopEvent>) -> std::io::Result<Snapshots> {
        let (to_worker, jobs) = channel();
        let worker_clients = clients.clone();
        workers::spawn("snapshots", STACK_BYTES, move || work(&jobs, &worker_clients, &to_loop))?;
        Ok(Snapshots { to_worker, clients, last: None, busy: false, waiting: Vec::new() })
    }

    /// Sends the CIB to a client, at once if the last text is still current.
    pub fn request(&mut self, node: &Node, client: ClientId, id: u64) {
        match &self.last {
            Some((key, response)) if *key == node.cib_key() => {
                self.clients.send(client, Outgoing::Serialized { id, response: response.clone() });
            }
            _ => {
                self.waiting.push((client, id));
                self.start_next_write(node);
            }
        }
    }

    /// Called when a text was written and its pause is over.
    pub fn on_written(&mut self, node: &Node, key: Key, response: Arc<str>) {
        self.last = Some((key, response));
        self.busy = false;
        self.start_next_write(node);
    }

    fn start_next_write(&mut self, node: &Node) {
        self.waiting.retain(|(client, _)| self.clients.is_connected(*client));
        if self.busy || self.waiting.is_empty() {
            return;
        }
        let began = Instant::now();
        let (key, snapshot) = (node.cib_key(), Box::new(node.picture()));
        let pause = (began.elapsed() * PAUSE_FACTOR).min(PAUSE_MAX);
        let requesters = std::mem::take(&mut self.waiting);
        self.busy = self.to_worker.send(Job::Write { key, snapshot, requesters, pause }).is_ok();
    }

    /// Returns the request if it needs no ACL check. Otherwise the thread checks it, and a permitted change comes
    /// back as [`LoopEvent::Permitted`].
    pub fn check_acls(&self, node: &Node, requester: Requester, request: Request) -> Option<Request> {
        let Request::Apply { user: Some(user), patch, .. } = &request else { return Some(request) };
        if patch.is_empty() || !acl::concern(node.configuration(), user) {
            return Some(request);
        }
        let _ = self.to_worker.send(Job::CheckAcls {
            requester,
            request,
            cib: Box::new(node.configuration().clone()),
        });
        None
    }
}

fn work(jobs: &Receiver<Job>, clients: &Clients, to_loop: &SyncSender<LoopEvent>) {
    while let Ok(job) = jobs.recv() {
        let done = match job {
            Job::Write { key, snapshot, requesters, pause } => {
                let response = Response::Snapshot { cib: snapshot.write().to_xml() };
                let text = serde_json::to_string(&response).unwrap_or_default();
                drop(response);
                let response: Arc<str> = text.into();
                for (client, id) in requesters {
                    clients.send(client, Outgoing::Serialized { id, response: response.clone() });
                }
                thread::sleep(pause);
                to_loop.send(LoopEvent::SnapshotWritten { key, response })
            }
            Job::CheckAcls { requester: (client, id), request, cib } => match check_acls(&cib, &request) {
                Ok(()) => to_loop.send(LoopEvent::Permitted { client, id, request }),
                Err(error) => {
                    clients.send(
                        client,
                        Outgoing::Frame(ResponseFrame { id, response: Response::Error(error) }),
                    );
                    Ok(())
                }
            },
        };
        if done.is_err() {
            return;
        }
    }
}

/// Checks a change against exactly the version that it was made from, because the DC applies it to no other.
fn check_acls(cib: &Cib, request: &Request) -> Result<(), CoreError> {
    let Request::Apply { patch, base, user, groups, .. } = request else { return Ok(()) };
    let version = cib.version();
    let now = ConfigVersion { admin_epoch: version.admin_epoch, epoch: version.epoch };
    if *base != now {
        return Err(CoreError::Stale { now });
    }
    let mut new = cib.clone();
    patch::apply(&mut new, patch).map_err(|error| CoreError::Invalid { text: error.to_string() })?;
    let who = Who { user: user.as_deref().unwrap_or_default(), groups };
    acl::check(cib, &new, who).map_err(|denied| CoreError::Denied { text: denied.to_string() })
}
