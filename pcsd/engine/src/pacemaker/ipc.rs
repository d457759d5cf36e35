//! Requests to Pacemaker 2's daemons. libqb blocks, so each connection has its own thread, and a daemon that
//! hangs holds up only that one.

use super::frame;
use super::qb::{Connection, Queue};
use crate::{EngineError, Result};
use rhapsody_xml::Document;
use std::ffi::CStr;
use std::io;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};

/// How often a thread that waits for a reply checks that its caller still wants it.
const REPLY_SLICE_MS: i32 = 200;
/// How often a thread that waits for notifications checks that its subscriber still exists.
const EVENT_SLICE_MS: i32 = 60_000;
/// The maximum number of requests, or of notifications, that wait between a thread and its callers.
const QUEUE_MAX: usize = 64;

/// How to reach one of Pacemaker's daemons.
pub struct Daemon {
    /// The name in error messages.
    pub name: &'static str,
    /// The name of the daemon's libqb server.
    pub server: &'static CStr,
    /// The size of the message buffer to ask for.
    pub message_bytes: usize,
    /// The first request on a connection.
    pub registration: &'static str,
}

/// A registered connection. Its calls block until they end or `is_cancelled` returns true.
struct Session {
    daemon: &'static Daemon,
    connection: Connection,
    /// The id of the last request.
    last_id: u32,
}

impl Session {
    fn open(daemon: &'static Daemon, is_cancelled: &dyn Fn() -> bool) -> Result<Session> {
        let connection =
            Connection::open(daemon.server, daemon.message_bytes).map_err(|error| match error.kind() {
                io::ErrorKind::ConnectionRefused | io::ErrorKind::NotFound => EngineError::NotRunning,
                _ => EngineError::Lost(format!("{}: {error}", daemon.name)),
            })?;
        let mut session = Session { daemon, connection, last_id: 0 };
        session.call(daemon.registration, is_cancelled)?;
        Ok(session)
    }

    fn call(&mut self, request: &str, is_cancelled: &dyn Fn() -> bool) -> Result<Document> {
        // Ids stay within 1..=i32::MAX, because libqb stores them as a signed integer.
        self.last_id = self.last_id % i32::MAX as u32 + 1;
        let sent = frame::encode(self.last_id, request).and_then(|message| self.connection.send(&message));
        sent.map_err(|error| EngineError::Failed(format!("cannot send to {}: {error}", self.daemon.name)))?;
        self.receive(Queue::Replies, REPLY_SLICE_MS, is_cancelled)
    }

    /// Waits for the next message of a queue, and checks for cancellation every `slice_ms`.
    fn receive(&mut self, queue: Queue, slice_ms: i32, is_cancelled: &dyn Fn() -> bool) -> Result<Document> {
        let lost =
            |error: &dyn std::fmt::Display| EngineError::Lost(format!("{}: {error}", self.daemon.name));
        while !is_cancelled() {
            if let Some(message) = self.connection.receive(queue, slice_ms).map_err(|error| lost(&error))? {
                let (_, xml) = frame::decode(message).map_err(|error| lost(&error))?;
                return Document::parse(&xml).map_err(|error| lost(&error));
            }
        }
        Err(lost(&"the request was cancelled"))
    }
}

/// A daemon's reply to a request.
pub struct Reply {
    pub document: Document,
    /// Counts the connections to the daemon, so it changes when the daemon restarts.
    pub generation: u64,
}

/// A request for the connection's thread.
struct Job {
    request: String,
    caller: oneshot::Sender<Result<Reply>>,
}

/// A client of one daemon. It connects at the first request, and again after the daemon has gone away.
pub struct Client {
    daemon: &'static Daemon,
    jobs: OnceLock<mpsc::Sender<Job>>,
}

impl Client {
    pub fn new(daemon: &'static Daemon) -> Client {
        Client { daemon, jobs: OnceLock::new() }
    }

    pub async fn call(&self, request: String, timeout: Duration) -> Result<Reply> {
        let daemon = self.daemon;
        let jobs = self.jobs.get_or_init(|| {
            let (jobs, queue) = mpsc::channel(QUEUE_MAX);
            spawn_thread(move || serve(daemon, queue));
            jobs
        });
        let (caller, reply) = oneshot::channel();
        let exchange = async {
            // If the thread is gone, the job is dropped, and so `reply` fails.
            let _ = jobs.send(Job { request, caller }).await;
            reply.await
        };
        await_response(daemon, timeout, exchange).await
    }
}

/// Runs the jobs one at a time, until the [`Client`] is dropped.
fn serve(daemon: &'static Daemon, mut queue: mpsc::Receiver<Job>) {
    let mut worker = Worker { daemon, session: None, generation: 0 };
    while let Some(Job { request, caller }) = queue.blocking_recv() {
        if !caller.is_closed() {
            let result = worker.call(&request, &|| caller.is_closed());
            let _ = caller.send(result);
        }
    }
}

/// The state of a [`Client`]'s thread.
struct Worker {
    daemon: &'static Daemon,
    session: Option<Session>,
    /// See [`Reply::generation`].
    generation: u64,
}

impl Worker {
    /// After an error the session is dropped, so a late reply cannot be mistaken for the reply to the next request.
    fn call(&mut self, request: &str, is_cancelled: &dyn Fn() -> bool) -> Result<Reply> {
        let mut session = match self.session.take().filter(|session| !session.connection.is_closed()) {
            Some(session) => session,
            None => {
                self.generation += 1;
                Session::open(self.daemon, is_cancelled)?
            }
        };
        let document = session.call(request, is_cancelled)?;
        self.session = Some(session);
        Ok(Reply { document, generation: self.generation })
    }
}

/// Streams the notifications that `request` subscribes to, until the daemon exits.
pub async fn listen(
    daemon: &'static Daemon,
    request: &'static str,
    timeout: Duration,
) -> Result<mpsc::Receiver<Document>> {
    let (sender, notifications) = mpsc::channel(QUEUE_MAX);
    let (confirm, confirmed) = oneshot::channel();
    spawn_thread(move || {
        let is_cancelled = || sender.is_closed();
        let subscribed = Session::open(daemon, &is_cancelled)
            .and_then(|mut session| session.call(request, &is_cancelled).map(|_| session));
        let _ = confirm.send(subscribed.as_ref().map(drop).map_err(Clone::clone));
        let Ok(mut session) = subscribed else { return };
        while let Ok(notification) = session.receive(Queue::Events, EVENT_SLICE_MS, &is_cancelled) {
            let _ = sender.blocking_send(notification);
        }
    });
    await_response(daemon, timeout, confirmed).await.map(|()| notifications)
}

/// If the thread cannot be created, the caller finds its channel closed.
fn spawn_thread(work: impl FnOnce() + Send + 'static) {
    let _ = std::thread::Builder::new().name("pacemaker-ipc".to_owned()).spawn(work);
}

async fn await_response<T>(
    daemon: &Daemon,
    timeout: Duration,
    response: impl Future<Output = std::result::Result<Result<T>, oneshot::error::RecvError>>,
) -> Result<T> {
    match tokio::time::timeout(timeout, response).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) => Err(EngineError::Failed(format!("there is no thread to talk to {}", daemon.name))),
        Err(_) => Err(EngineError::Unresponsive(daemon.name.to_owned(), timeout)),
    }
}
