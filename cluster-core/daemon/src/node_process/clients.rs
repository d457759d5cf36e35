//! The connected clients of the [core socket](super::socket), and their queues of outgoing messages. A client that
//! does not read is disconnected, never waited for.

use crate::log;
use rhapsody_client::frame::{self, FrameError};
use rhapsody_protocol::{Response, ResponseFrame};
use std::collections::BTreeMap;
use std::io::Write;
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::sync::mpsc::{Sender, SyncSender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// The limit of concurrent clients, which include the tools that agents call. Further ones wait.
const CLIENTS_MAX: usize = 128;
/// The limit of connections from one process, in practice pcsd. Further ones are refused.
pub const CLIENTS_OF_PROCESS_MAX: usize = 32;

pub type ClientId = u64;

/// The destination of a response.
#[derive(Clone, Copy)]
pub struct Requester {
    pub client: ClientId,
    /// The id that the client has given its request.
    pub id: u64,
    /// If the request is a change from a process of a running operation: the id of that operation.
    pub operation: Option<u64>,
    /// If the request is for the CIB: whether a [brief](rhapsody_node::CibSnapshot::write_brief) one will do.
    pub is_brief: bool,
}

/// A message for a client.
pub enum Outgoing {
    Frame(ResponseFrame),
    /// A long response that is already serialized, and is shared by many clients.
    Serialized {
        id: u64,
        response: Arc<str>,
    },
    /// No message. It is dropped once the earlier ones are in the socket.
    Barrier {
        _reached: Sender<()>,
    },
}

impl Outgoing {
    pub fn write_to(&self, stream: &mut impl Write) -> Result<(), FrameError> {
        match self {
            Outgoing::Frame(frame) => frame::write(stream, frame),
            Outgoing::Barrier { .. } => Ok(stream.flush()?),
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
    /// The number of the last event that is queued for it, if it has a stream of events.
    pub last_event: Option<u64>,
}

/// The table of clients. All clones share it.
#[derive(Clone, Default)]
pub struct Clients {
    table: Arc<Mutex<BTreeMap<ClientId, Client>>>,
    /// A client has gone, or its stream of events has advanced.
    changed: Arc<Condvar>,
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
            self.changed.notify_all();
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
        self.changed.notify_all();
    }

    /// Records how far a client's stream of events has come. Returns false if the client is gone.
    pub fn note_streamed(&self, id: ClientId, last_event: u64) -> bool {
        let is_connected =
            self.lock().get_mut(&id).map(|client| client.last_event = Some(last_event)).is_some();
        self.changed.notify_all();
        is_connected
    }

    /// Waits until another client can be admitted. Returns false if its process has reached
    /// [`CLIENTS_OF_PROCESS_MAX`].
    pub fn wait_for_capacity(&self, pid: i32) -> bool {
        let mut table = self.lock();
        loop {
            if table.values().filter(|client| client.pid == pid).count() >= CLIENTS_OF_PROCESS_MAX {
                return false;
            }
            if table.len() < CLIENTS_MAX {
                return true;
            }
            table = self.changed.wait(table).unwrap_or_else(PoisonError::into_inner);
        }
    }

    /// Waits until the queued responses, and the events up to `last_event`, are in the sockets, or until the deadline.
    pub fn await_writes(&self, last_event: u64, deadline: Instant) {
        let time_left = || deadline.saturating_duration_since(Instant::now());
        let is_behind = |client: &Client| client.last_event.is_some_and(|number| number < last_event);
        let waited =
            self.changed.wait_timeout_while(self.lock(), time_left(), |all| all.values().any(is_behind));
        let (table, _) = waited.unwrap_or_else(PoisonError::into_inner);
        let (barrier, reached) = channel();
        for client in table.values() {
            let _ = client.queue.try_send(Outgoing::Barrier { _reached: barrier.clone() });
        }
        drop((table, barrier));
        let _ = reached.recv_timeout(time_left());
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<ClientId, Client>> {
        self.table.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::sync_channel;
    use std::time::Duration;

    #[test]
    fn an_exit_waits_for_the_last_event_and_its_write_but_not_for_ever() {
        let (clients, (queue, outgoing)) = (Clients::default(), sync_channel(8));
        let (stream, _peer) = UnixStream::pair().unwrap();
        clients.insert(1, Client { queue, stream, pid: 1, last_event: Some(4) });
        std::thread::scope(|scope| {
            let exit = scope.spawn(|| clients.await_writes(5, Instant::now() + Duration::from_secs(600)));
            assert!(outgoing.recv_timeout(Duration::from_millis(50)).is_err(), "the event comes first");
            clients.note_streamed(1, 5);
            let barrier = outgoing.recv().unwrap();
            assert!(!exit.is_finished());
            drop(barrier);
        });
        clients.await_writes(6, Instant::now() + Duration::from_millis(1));
    }
}
