//! Limits the memory of responses that clients have not read yet. When they exceed the limit together, the connection
//! of the oldest is closed.

use axum::body::{Body, Bytes};
use hyper::body::{Frame, SizeHint};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll};
use tokio::sync::Notify;

/// The limit for all pending responses together.
const BYTES_MAX: usize = 32 << 20;
/// The size of one frame. A response that fits in one is not tracked.
const FRAME_BYTES: usize = 64 << 10;

#[derive(Default)]
pub struct Outbox {
    waiting: Mutex<Waiting>,
}

#[derive(Default)]
struct Waiting {
    last_number: u64,
    /// The length of all responses together.
    bytes: usize,
    /// The responses by their number, and so the oldest first.
    responses: BTreeMap<u64, Unread>,
}

struct Unread {
    bytes: usize,
    /// Closes the client's connection.
    close: Arc<Notify>,
}

impl Outbox {
    fn waiting(&self) -> MutexGuard<'_, Waiting> {
        self.waiting.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Returns the body of a response. `close` closes the client's connection if the response is evicted.
    pub fn body(self: &Arc<Self>, bytes: Bytes, close: &Arc<Notify>) -> Body {
        if bytes.len() <= FRAME_BYTES {
            return Body::from(bytes);
        }
        let mut waiting = self.waiting();
        waiting.last_number += 1;
        let number = waiting.last_number;
        while waiting.bytes + bytes.len() > BYTES_MAX
            && let Some((_, oldest)) = waiting.responses.pop_first()
        {
            waiting.bytes -= oldest.bytes;
            oldest.close.notify_one();
        }
        waiting.bytes += bytes.len();
        waiting.responses.insert(number, Unread { bytes: bytes.len(), close: close.clone() });
        drop(waiting);
        Body::new(PendingBody { rest: bytes, number, outbox: self.clone() })
    }
}

/// A response body that is sent in frames, as fast as the client reads.
struct PendingBody {
    rest: Bytes,
    number: u64,
    outbox: Arc<Outbox>,
}

impl hyper::body::Body for PendingBody {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let length = self.rest.len().min(FRAME_BYTES);
        let piece = self.rest.split_to(length);
        Poll::Ready((length > 0).then(|| Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.rest.len() as u64)
    }
}

impl Drop for PendingBody {
    fn drop(&mut self) {
        let mut waiting = self.outbox.waiting();
        if let Some(response) = waiting.responses.remove(&self.number) {
            waiting.bytes -= response.bytes;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_oldest_unread_response_is_evicted() {
        let outbox = Arc::new(Outbox::default());
        let clients: Vec<Arc<Notify>> = (0..4).map(|_| Arc::default()).collect();
        let long = Bytes::from(vec![0; BYTES_MAX / 3]);
        let mut bodies: Vec<Body> = clients.iter().map(|client| outbox.body(long.clone(), client)).collect();
        clients[0].notified().await;
        assert_eq!(outbox.waiting().responses.len(), 3);
        let taken = axum::body::to_bytes(bodies.remove(1), usize::MAX).await.unwrap();
        assert_eq!(taken, long);
        drop(bodies);
        assert!(outbox.waiting().responses.is_empty() && outbox.waiting().bytes == 0);
    }
}
