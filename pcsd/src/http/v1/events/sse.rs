//! `GET /v1/events`: a listener's events as server-sent events.

use super::{KEEP_ALIVE, Listener};
use crate::http::admission::{self, header_text};
use crate::http::v1::dispatch::{Call, HandlerResult};
use crate::run::events::EventKind;
use axum::body::Body;
use axum::http::{HeaderName, header};
use axum::response::IntoResponse;
use futures_util::{StreamExt, stream};
use std::convert::Infallible;
use std::time::Instant;

pub const CONTENT_TYPE: &str = "text/event-stream";
/// Has the client reconnect one second after the stream ends.
const RETRY_FRAME: &str = "retry: 1000\n\n";
/// An empty comment, which clients ignore.
const KEEP_ALIVE_FRAME: &str = ":\n\n";

pub async fn serve(call: Call) -> HandlerResult {
    let last_event_id =
        header_text(&call.headers, HeaderName::from_static("last-event-id")).filter(|id| !id.is_empty());
    let listener = Listener::new(&call.app, &call.user, &call.peer, last_event_id).await?;
    // A user of the local socket is not authenticated by a token.
    let token = admission::token(&call.headers).filter(|_| call.peer.uid.is_none()).map(str::to_owned);
    let source = Frames { listener, kinds: call.query.kinds(), token };
    let frames = stream::unfold(source, |mut source| async move { Some((source.next().await?, source)) });
    let body = stream::iter([RETRY_FRAME.to_owned()]).chain(frames).map(Ok::<_, Infallible>);
    Ok(([(header::CONTENT_TYPE, CONTENT_TYPE)], Body::from_stream(body)).into_response())
}

struct Frames {
    listener: Listener,
    /// The kinds to send. An empty list means all.
    kinds: Vec<EventKind>,
    /// The stream ends when this token is revoked or expires.
    token: Option<String>,
}

impl Frames {
    /// Returns the next text to send, or `None` at the end of the stream.
    async fn next(&mut self) -> Option<String> {
        let started = Instant::now();
        loop {
            let batch = self.listener.next().await?;
            if let Some(token) = &self.token {
                admission::owner(&self.listener.app, token).await.ok()??;
            }
            let frames: String = batch
                .iter()
                .filter(|event| self.is_selected(event.kind))
                .map(|event| event.frame())
                .collect();
            if !frames.is_empty() {
                return Some(frames);
            }
            if started.elapsed() >= KEEP_ALIVE {
                return Some(KEEP_ALIVE_FRAME.to_owned());
            }
        }
    }

    fn is_selected(&self, kind: EventKind) -> bool {
        self.kinds.is_empty() || kind == EventKind::Gap || self.kinds.contains(&kind)
    }
}
