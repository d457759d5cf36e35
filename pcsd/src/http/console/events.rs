//! Notifies an open page when it should refresh. The stream carries no data about the cluster.

use super::Refusal;
use super::session::Session;
use crate::app::App;
use crate::http::admission::Peer;
use crate::http::v1::events::{CONTENT_TYPE, Listener};
use axum::body::Body;
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use futures_util::{Stream, StreamExt, stream};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// A node that loses power closes no connection, so the page counts missed heartbeats.
const HEARTBEAT: Duration = Duration::from_secs(2);
const CHANGED: &str = "data: changed\n\n";
const ALIVE: &str = "data: alive\n\n";
/// Makes the page refresh, and sets the delay after which the browser reconnects.
const RECONNECT: &str = "retry: 2000\ndata: changed\n\n";

/// Sends the notifications as server-sent events, until the session ends.
pub async fn stream(
    State(app): State<Arc<App>>,
    Extension(peer): Extension<Peer>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let session = Session::find(&app, &headers).await?;
    let request = Arc::new(headers);
    let headers = [(header::CONTENT_TYPE, CONTENT_TYPE), (header::CONNECTION, "close")];
    // A user from whom ACLs hide the events polls by reconnecting.
    let Ok(listener) = Listener::new(&app, &session.user, &peer, None).await else {
        return Ok((headers, RECONNECT).into_response());
    };
    let frames = notifications(listener).take_while(move |_| {
        let (app, request) = (app.clone(), request.clone());
        async move { Session::find(&app, &request).await.is_ok() }
    });
    let body = Body::from_stream(stream::iter([RECONNECT]).chain(frames).map(Ok::<_, Infallible>));
    Ok((headers, body).into_response())
}

/// Yields [`CHANGED`] for each batch of events, and [`ALIVE`] after each [`HEARTBEAT`] without one.
fn notifications(listener: Listener) -> impl Stream<Item = &'static str> + Send {
    // The listener is wrapped in a stream, so that a timeout does not cancel its pending call.
    let batches =
        stream::unfold(listener, |mut listener| async move { Some((listener.next().await?, listener)) });
    stream::unfold(Box::pin(batches), |mut batches| async move {
        let frame = match tokio::time::timeout(HEARTBEAT, batches.next()).await {
            Ok(None) => return None,
            Ok(Some(batch)) if !batch.is_empty() => CHANGED,
            Ok(Some(_)) | Err(_) => ALIVE,
        };
        Some((frame, batches))
    })
}
