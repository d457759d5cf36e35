//! What clients want of the CIB and what grows with it: its text, for those who read, and the
//! judgement of the ACLs, for those who write.
//!
//! The loop must not be held up by it, however often somebody asks. It only gives away a copy of the
//! CIB, one at a time and with pauses that are longer than the copying; a thread does the rest. Who
//! asks meanwhile gets the next text, together with all others, and as long as nothing changes
//! everybody gets the same.

use super::socket::{Answer, ClientId, Clients};
use super::{Happened, workers};
use rhapsody_cib::acl::{self, Who};
use rhapsody_cib::patch;
use rhapsody_node::{Cib, Node, Picture};
use rhapsody_protocol::{ConfigVersion, CoreError, Request, Response, ResponseFrame};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel};
use std::thread;
use std::time::{Duration, Instant};

/// So many times as long as a copy takes, no other is made.
const PAUSE: u32 = 9;
const PAUSE_MAX: Duration = Duration::from_secs(1);
const STACK_BYTES: usize = 2 << 20;

/// By what the state of the CIB is known; see [`Node::cib_key`].
type Key = (u64, u64, u64, u64);
type Asker = (ClientId, u64);

pub struct Snapshots {
    to_worker: Sender<Job>,
    clients: Clients,
    last: Option<(Key, Arc<str>)>,
    /// A text is being made.
    busy: bool,
    waiting: Vec<Asker>,
}

enum Job {
    Write {
        key: Key,
        picture: Box<Picture>,
        askers: Vec<Asker>,
        pause: Duration,
    },
    /// `Request::Apply` of a user whom ACLs concern.
    Judge {
        asker: Asker,
        request: Request,
        cib: Box<Cib>,
    },
}

impl Snapshots {
    pub fn start(clients: Clients, to_loop: SyncSender<Happened>) -> std::io::Result<Snapshots> {
        let (to_worker, jobs) = channel();
        let of_worker = clients.clone();
        workers::spawn("snapshots", STACK_BYTES, move || work(&jobs, &of_worker, &to_loop))?;
        Ok(Snapshots { to_worker, clients, last: None, busy: false, waiting: Vec::new() })
    }

    /// Somebody wants the text.
    pub fn asked(&mut self, machine: &Node, client: ClientId, id: u64) {
        match &self.last {
            Some((key, response)) if *key == machine.cib_key() => {
                self.clients.send(client, Answer::Ready { id, response: response.clone() });
            }
            _ => {
                self.waiting.push((client, id));
                self.next(machine);
            }
        }
    }

    /// A text was made, and its pause is over.
    pub fn written(&mut self, machine: &Node, key: Key, response: Arc<str>) {
        self.last = Some((key, response));
        self.busy = false;
        self.next(machine);
    }

    fn next(&mut self, machine: &Node) {
        self.waiting.retain(|(client, _)| self.clients.is_there(*client));
        if self.busy || self.waiting.is_empty() {
            return;
        }
        let began = Instant::now();
        let (key, picture) = (machine.cib_key(), Box::new(machine.picture()));
        let pause = (began.elapsed() * PAUSE).min(PAUSE_MAX);
        let askers = std::mem::take(&mut self.waiting);
        self.busy = self.to_worker.send(Job::Write { key, picture, askers, pause }).is_ok();
    }

    /// Has the ACLs judge a change, if they concern who wants it. What is permitted comes back as
    /// [`Happened::Permitted`].
    pub fn judge(&self, machine: &Node, asker: Asker, request: Request) -> Option<Request> {
        let Request::Apply { user: Some(user), patch, .. } = &request else { return Some(request) };
        if patch.is_empty() || !acl::concern(machine.configuration(), user) {
            return Some(request);
        }
        let _ = self.to_worker.send(Job::Judge {
            asker,
            request,
            cib: Box::new(machine.configuration().clone()),
        });
        None
    }
}

fn work(jobs: &Receiver<Job>, clients: &Clients, to_loop: &SyncSender<Happened>) {
    while let Ok(job) = jobs.recv() {
        let done = match job {
            Job::Write { key, picture, askers, pause } => {
                let response = Response::Snapshot { cib: picture.write().to_xml() };
                let text = serde_json::to_string(&response).unwrap_or_default();
                drop(response);
                let response: Arc<str> = text.into();
                for (client, id) in askers {
                    clients.send(client, Answer::Ready { id, response: response.clone() });
                }
                thread::sleep(pause);
                to_loop.send(Happened::Written { key, response })
            }
            Job::Judge { asker: (client, id), request, cib } => match judge(&cib, &request) {
                Ok(()) => to_loop.send(Happened::Permitted { client, id, request }),
                Err(error) => {
                    clients
                        .send(client, Answer::Frame(ResponseFrame { id, response: Response::Error(error) }));
                    Ok(())
                }
            },
        };
        if done.is_err() {
            return;
        }
    }
}

/// By the very configuration that the change was made from: the coordinator takes it for no other.
fn judge(cib: &Cib, request: &Request) -> Result<(), CoreError> {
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
