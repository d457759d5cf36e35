//! The connected clients of the [core socket](super::socket), and their queues of outgoing messages. A client that
//! does not read is disconnected, never waited for.

use crate::log;
use rhapsody_client::frame::{self, FrameError};
use rhapsody_protocol::{Response, ResponseFrame};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::SyncSender;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

/// The limit of concurrent clients, which include the tools that agents call. Further ones wait.
const CLIENTS_MAX: usize = 128;
/// The limit of connections from one process, in practice pcsd. Further ones are refused.
pub const CLIENTS_OF_PROCESS_MAX: usize = 32;
/// How often a waiting client is checked against [`CLIENTS_MAX`].
const CAPACITY_POLL_INTERVAL: Duration = Duration::from_millis(2);
/// The time that the writing threads get before this process exits.
const EXIT_GRACE: Duration = Duration::from_millis(20);

pub type ClientId = u64;

/// The destination of a response.
#[derive(Clone, Copy)]
pub struct Requester {
    pub client: ClientId,
    /// The id that the client has given its request.
    pub id: u64,
    /// The request is a change from a process of a running operation.
    pub is_operation: bool,
}

/// A message for a client.
pub enum Outgoing {
    Frame(ResponseFrame),
    /// A long response that is already serialized, and is shared by many clients.
    Serialized {
        id: u64,
        response: Arc<str>,
    },
}

impl Outgoing {
    pub fn write_to(&self, stream: &mut impl Write) -> Result<(), FrameError> {
        match self {
            Outgoing::Frame(frame) => frame::write(stream, frame),
            // The same bytes as for a `ResponseFrame`, written in pieces to avoid a copy for each client.
            Outgoing::Serialized { id, response } => {
                let (head, tail) = (format!("{{\"id\":{id},\"response\":"), "}");
                let length = u32::try_from(head.len() + response.len() + tail.len())
                    .map_err(|_| FrameError::TooLong(response.len()))?;
                stream.write_all(&[&length.to_be_bytes(), head.as_bytes()].concat())?;
                stream.write_all(response.as_bytes())?;
                stream.write_all(tail.as_bytes())?;
                Ok(())
            }
        }
    }
}

pub struct Client {
    /// The queue of the thread that writes to the client.
    pub queue: SyncSender<Outgoing>,
    /// A handle of the connection, with which it can be shut down.
    pub stream: UnixStream,
    pub pid: i32,
}

/// The table of clients. All clones share it.
#[derive(Clone, Default)]
pub struct Clients {
    table: Arc<Mutex<BTreeMap<ClientId, Client>>>,
}

impl Clients {
    pub fn respond(&self, requester: Requester, response: Response) {
        self.send(requester.client, Outgoing::Frame(ResponseFrame { id: requester.id, response }));
    }

    /// Sends the JSON of a [`Response`].
    pub fn respond_serialized(&self, requester: Requester, response: Arc<str>) {
        self.send(requester.client, Outgoing::Serialized { id: requester.id, response });
    }

    /// Queues a message for a client. A client whose queue is full is disconnected.
    fn send(&self, id: ClientId, message: Outgoing) {
        let mut table = self.lock();
        let Some(client) = table.get(&id) else { return };
        if client.queue.try_send(message).is_err()
            && let Some(client) = table.remove(&id)
        {
            log::warning("a client of the core socket does not read; it is cut off");
            let _ = client.stream.shutdown(Shutdown::Both);
        }
    }

    pub fn is_connected(&self, id: ClientId) -> bool {
        self.lock().contains_key(&id)
    }

    pub fn insert(&self, id: ClientId, client: Client) {
        self.lock().insert(id, client);
    }

    pub fn remove(&self, id: ClientId) {
        self.lock().remove(&id);
    }

    /// Waits until another client can be admitted. Returns false if its process has reached
    /// [`CLIENTS_OF_PROCESS_MAX`].
    pub fn wait_for_capacity(&self, pid: i32) -> bool {
        loop {
            let table = self.lock();
            if table.values().filter(|client| client.pid == pid).count() >= CLIENTS_OF_PROCESS_MAX {
                return false;
            }
            if table.len() < CLIENTS_MAX {
                return true;
            }
            drop(table);
            thread::sleep(CAPACITY_POLL_INTERVAL);
        }
    }

    /// Gives the writing threads a moment before the process ends.
    pub fn wait_for_writes(&self) {
        thread::sleep(EXIT_GRACE);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ClientId, Client>> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
