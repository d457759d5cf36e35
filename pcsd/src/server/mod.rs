//! Serves HTTP on the connections that [`Listeners`] accepts. Each request goes either to one of pcs's routes, or to
//! the router of `/v1` and the console.

pub mod allocator;
mod bind;
pub mod event_stream;
mod listeners;
pub mod logging;
pub mod outbox;
mod pcs_request;
pub mod stdio;

pub use listeners::Listeners;

use crate::app::App;
use crate::http::admission::Peer;

use crate::http::v1::problem::Problem;
use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, Method, Request, Response, header};
use axum::response::IntoResponse;
use futures_util::FutureExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{mpsc, watch};
use tower::ServiceExt;

/// The limit for a request's line and headers together.
const HEAD_BYTES_MAX: usize = 64 << 10;
const HEADERS_MAX: usize = 100;
/// How long a client may go on sending after the last response.
const LINGER_TIMEOUT: Duration = Duration::from_secs(5);

/// Why a connection that is still open takes no more requests.
enum Interruption {
    /// The last response is sent, but the client may still be sending the body of its request.
    LastResponse,
    /// The daemon is stopping.
    Shutdown,
    /// A handler has responded with an event stream, which is sent without hyper.
    EventStream(Box<Response<Body>>),
}

/// Serves the requests of one connection, until it closes, is evicted, or becomes an event stream.
async fn serve_connection<S>(app: Arc<App>, stream: S, peer: Peer, mut stop: watch::Receiver<bool>)
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    let header_timeout = Duration::from_secs(app.settings.limits.header_seconds);
    let slot = peer.slot.clone();
    let (hand_over, mut handed_over) = mpsc::channel(1);
    let service = service_fn(move |request: Request<Incoming>| {
        // Box the future, so that an idle connection does not reserve its memory.
        Box::pin(handle(app.clone(), peer.clone(), request, hand_over.clone()))
    });
    let mut serving = http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(header_timeout)
        .max_headers(HEADERS_MAX)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let interruption = tokio::select! {
        served = &mut serving => served.is_ok().then_some(Interruption::LastResponse),
        _ = slot.close.notified() => None,
        stopping = stop.wait_for(|stop| *stop) => stopping.is_ok().then_some(Interruption::Shutdown),
        response = handed_over.recv() => response.map(Interruption::EventStream),
    };
    match interruption {
        Some(Interruption::LastResponse) => {
            let stream = serving.into_parts().io.into_inner();
            tokio::select! {
                _ = Box::pin(linger(stream)) => {}
                _ = slot.close.notified() => {}
                _ = stop.wait_for(|stop| *stop) => {}
            }
        }
        Some(Interruption::EventStream(response)) => {
            let stream = serving.into_parts().io.into_inner();
            let sending = Box::pin(event_stream::send(Box::new(stream), *response));
            // Send from a new task, so that the memory of this one is freed.
            tokio::spawn(async move {
                tokio::select! {
                    _ = sending => {}
                    _ = slot.close.notified() => {}
                }
            });
        }
        Some(Interruption::Shutdown) => {
            std::pin::Pin::new(&mut serving).graceful_shutdown();
            let _ = serving.await;
        }
        None => {}
    }
}

/// Discards the client's input until it closes the connection too. A socket that is closed earlier answers further
/// input with a reset, so a client that reads only after it has sent its whole body would never see a refusal.
async fn linger(mut stream: impl AsyncRead + Unpin) {
    let _ = tokio::time::timeout(LINGER_TIMEOUT, tokio::io::copy(&mut stream, &mut tokio::io::sink())).await;
}

/// Responds to one request. If the response is an event stream, it goes to `hand_over` and this never returns.
async fn handle(
    app: Arc<App>,
    peer: Peer,
    request: Request<Incoming>,
    hand_over: mpsc::Sender<Box<Response<Body>>>,
) -> Result<Response<Body>, Infallible> {
    let is_get = request.method() == Method::GET;
    let has_body = !hyper::body::Body::is_end_stream(request.body());
    let is_for_pcs = pcs_request::handles(request.uri().path());
    let response = if is_for_pcs {
        pcs_request::respond(app, peer, request).await
    } else {
        respond_by_router(app, peer, request).await
    };
    let mut response = with_default_headers(response);
    // A refusal may leave the body unread, in which case hyper closes the connection. The client must not reuse it.
    if has_body && response.status().as_u16() >= 400 {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    if is_get && event_stream::is_event_stream(&response) {
        let _ = hand_over.try_send(Box::new(response));
        return std::future::pending().await;
    }
    Ok(response)
}

/// Handles a request for `/v1` or the console. A panic becomes an error response.
async fn respond_by_router(app: Arc<App>, peer: Peer, mut request: Request<Incoming>) -> Response<Body> {
    request.extensions_mut().insert(peer);
    match AssertUnwindSafe(crate::http::router::get(&app).oneshot(request)).catch_unwind().await {
        Ok(Ok(response)) => response,
        _ => Problem::from(rhapsody_reports::messages::internal_error()).into_response(),
    }
}

/// Adds the headers that every response carries, unless its handler has set them.
fn with_default_headers(mut response: Response<Body>) -> Response<Body> {
    let headers = response.headers_mut();
    for (name, value) in [
        // Two years.
        ("strict-transport-security", "max-age=63072000"),
        ("x-content-type-options", "nosniff"),
        ("x-frame-options", "SAMEORIGIN"),
        ("content-security-policy", "frame-ancestors 'self'; default-src 'self'"),
        ("x-xss-protection", "1; mode=block"),
        ("cache-control", "no-store, no-cache"),
        ("pragma", "no-cache"),
        ("referrer-policy", "no-referrer"),
    ] {
        headers.entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(value));
    }
    response
}
