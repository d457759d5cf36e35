//! One connection to the core's socket, shared by concurrent requests. One task writes the requests. Another reads the
//! responses, and hands each to the caller that waits for its id.

use crate::{EngineError, Result, timeout};
use rhapsody_reports::core::{
    FRAME_BYTES_MAX, Hello, PROTOCOL, Request, RequestFrame, Response, ResponseFrame,
};
use std::collections::HashMap;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};
use tokio::sync::{mpsc, oneshot};

const HELLO_TIMEOUT: Duration = Duration::from_secs(3);
/// The maximum number of requests that wait to be written.
const QUEUE_MAX: usize = 256;
/// The maximum number of events that wait for a subscriber to receive them.
const EVENTS_QUEUE_MAX: usize = 1024;
/// A frame is the length of its JSON as a big-endian `u32`, and then the JSON.
const LENGTH_BYTES: usize = size_of::<u32>();
/// A frame's announced length is trusted up to this size. Beyond it, the buffer grows as data arrives.
const PREALLOCATED_BYTES_MAX: usize = 1 << 20;

/// Dropping the connection closes it.
pub struct Connection {
    /// Tells it from earlier connections, if its owner counts them.
    pub number: u64,
    to_core: mpsc::Sender<Vec<u8>>,
    shared: Arc<Shared>,
}

/// A request, and its [`RequestFrame::is_brief`].
pub struct Call {
    pub request: Request,
    pub is_brief: bool,
}

impl From<Request> for Call {
    fn from(request: Request) -> Call {
        Call { request, is_brief: false }
    }
}

/// The state that the callers share with the two tasks.
struct Shared {
    /// The requests that await a response, by id.
    waiting: Mutex<HashMap<u64, Waiter>>,
    closed: AtomicBool,
    next_id: AtomicU64,
}

enum Waiter {
    Once(oneshot::Sender<Response>),
    Stream(mpsc::Sender<Response>),
}

impl Shared {
    fn waiting(&self) -> MutexGuard<'_, HashMap<u64, Waiter>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn deliver(&self, id: u64, response: Response) {
        let mut waiting = self.waiting();
        match waiting.remove(&id) {
            Some(Waiter::Once(sender)) => _ = sender.send(response),
            Some(Waiter::Stream(sender)) => {
                // A subscriber that falls behind loses its stream, and must subscribe again from its last event.
                let has_room = sender.try_send(response).is_ok();
                if has_room {
                    waiting.insert(id, Waiter::Stream(sender));
                }
            }
            None => {}
        }
    }

    fn close(&self) {
        self.closed.store(true, Ordering::SeqCst);
        // Dropping the senders wakes every waiting caller with an error.
        self.waiting().clear();
    }
}

impl Connection {
    pub async fn open(socket: &Path) -> Result<Connection> {
        let (mut reader, mut writer) = connect(socket).await?.into_split();
        handshake(&mut reader, &mut writer).await?;
        let shared = Arc::new(Shared {
            waiting: Mutex::default(),
            closed: AtomicBool::new(false),
            next_id: AtomicU64::new(1),
        });
        let (to_core, queue) = mpsc::channel(QUEUE_MAX);
        tokio::spawn(write_requests(writer, queue, shared.clone()));
        tokio::spawn(read_responses(reader, shared.clone()));
        Ok(Connection { number: 0, to_core, shared })
    }

    pub fn is_closed(&self) -> bool {
        self.shared.closed.load(Ordering::SeqCst)
    }

    /// Sends a request and waits for its response. A refusal by the core becomes [`EngineError::Core`].
    pub async fn call(&self, call: impl Into<Call>, timeout: Duration) -> Result<Response> {
        let (sender, response_receiver) = oneshot::channel();
        let id = self.send(call.into(), Waiter::Once(sender)).await?;
        let _guard = WaiterGuard { shared: &self.shared, id };
        match tokio::time::timeout(timeout, response_receiver).await {
            Ok(Ok(Response::Error(error))) => Err(EngineError::Core(error)),
            Ok(Ok(response)) => Ok(response),
            Ok(Err(_)) => Err(closed_by_core()),
            Err(_) => Err(EngineError::Timeout(timeout)),
        }
    }

    /// Streams all responses to one request, until either side closes.
    pub async fn stream(&self, request: Request) -> Result<mpsc::Receiver<Response>> {
        let (sender, responses) = mpsc::channel(EVENTS_QUEUE_MAX);
        self.send(request.into(), Waiter::Stream(sender)).await?;
        Ok(responses)
    }

    /// Registers the waiter and queues the request. Returns the id of the request.
    async fn send(&self, Call { request, is_brief }: Call, waiter: Waiter) -> Result<u64> {
        let id = self.shared.next_id.fetch_add(1, Ordering::Relaxed);
        let frame = encode(&RequestFrame { id, request, is_brief })
            .map_err(|error| EngineError::Failed(format!("cannot encode the request: {error}")))?;
        self.shared.waiting().insert(id, waiter);
        if self.to_core.send(frame).await.is_err() || self.is_closed() {
            self.shared.waiting().remove(&id);
            return Err(closed_by_core());
        }
        Ok(id)
    }
}

/// Removes the waiter of a request, even if the caller is cancelled.
struct WaiterGuard<'a> {
    shared: &'a Shared,
    id: u64,
}

impl Drop for WaiterGuard<'_> {
    fn drop(&mut self) {
        self.shared.waiting().remove(&self.id);
    }
}

fn closed_by_core() -> EngineError {
    EngineError::Lost("closed by the core".to_owned())
}

async fn connect(socket: &Path) -> Result<UnixStream> {
    UnixStream::connect(socket).await.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound | io::ErrorKind::ConnectionRefused => EngineError::NotRunning,
        _ => EngineError::Failed(format!("cannot connect to {}: {error}", socket.display())),
    })
}

/// Exchanges the greetings, and checks the core's protocol version.
async fn handshake(reader: &mut OwnedReadHalf, writer: &mut OwnedWriteHalf) -> Result<()> {
    let timeout = timeout::requested_or(HELLO_TIMEOUT);
    let hello = match tokio::time::timeout(timeout, exchange_hellos(reader, writer)).await {
        Ok(hello) => hello.map_err(|error| EngineError::Lost(error.to_string()))?,
        Err(_) => return Err(EngineError::Timeout(timeout)),
    };
    // A core that is one protocol version behind is accepted, because it keeps running during an upgrade.
    if hello.protocol + 1 < PROTOCOL {
        return Err(EngineError::Failed(format!(
            "the running core speaks protocol {}, this pcsd {PROTOCOL}; restart the cluster on this node",
            hello.protocol
        )));
    }
    Ok(())
}

/// Returns the core's greeting, which comes first.
async fn exchange_hellos(reader: &mut OwnedReadHalf, writer: &mut OwnedWriteHalf) -> io::Result<Hello> {
    let core_hello: Hello = decode(&read_frame(reader).await?)?;
    let our_hello = Hello {
        protocol: PROTOCOL,
        build: env!("CARGO_PKG_VERSION").to_owned(),
        name: "rhapsody-pcsd".to_owned(),
    };
    writer.write_all(&encode(&our_hello)?).await?;
    Ok(core_hello)
}

async fn write_requests(mut writer: OwnedWriteHalf, mut queue: mpsc::Receiver<Vec<u8>>, shared: Arc<Shared>) {
    while let Some(frame) = queue.recv().await {
        if writer.write_all(&frame).await.is_err() {
            break;
        }
    }
    shared.close();
}

async fn read_responses(mut reader: OwnedReadHalf, shared: Arc<Shared>) {
    while let Ok(frame) = read_frame(&mut reader).await {
        let Ok(ResponseFrame { id, response }) = decode(&frame) else { break };
        shared.deliver(id, response);
    }
    shared.close();
}

/// Returns a whole frame, including its length.
fn encode(value: &impl serde::Serialize) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; LENGTH_BYTES];
    serde_json::to_writer(&mut frame, value)?;
    let length = frame.len() - LENGTH_BYTES;
    if length > FRAME_BYTES_MAX {
        return Err(io::Error::other("the request is too long"));
    }
    frame[..LENGTH_BYTES].copy_from_slice(&(length as u32).to_be_bytes());
    Ok(frame)
}

fn decode<T: serde::de::DeserializeOwned>(json: &[u8]) -> io::Result<T> {
    Ok(serde_json::from_slice(json)?)
}

/// Returns the JSON of the next frame.
async fn read_frame(reader: &mut OwnedReadHalf) -> io::Result<Vec<u8>> {
    let mut length = [0; LENGTH_BYTES];
    reader.read_exact(&mut length).await?;
    let length = u32::from_be_bytes(length) as usize;
    if length > FRAME_BYTES_MAX {
        return Err(io::Error::other("a frame is longer than the protocol allows"));
    }
    let mut json = Vec::with_capacity(length.min(PREALLOCATED_BYTES_MAX));
    let mut body = reader.take(length as u64);
    body.read_to_end(&mut json).await?;
    if json.len() < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(json)
}
