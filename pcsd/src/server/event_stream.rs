//! Sends a stream of events on a connection that was taken over from hyper.
//!
//! hyper keeps buffers for the next request, which would be most of an idle listener's memory. Such a stream ends
//! with its connection, so it needs neither those nor any framing.

use axum::body::Body;
use axum::http::{Response, header};
use futures_util::StreamExt;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};

/// Whether the response is a stream of server-sent events.
pub fn is_event_stream(response: &Response<Body>) -> bool {
    response
        .headers()
        .get(header::CONTENT_TYPE)
        .is_some_and(|value| value == crate::http::v1::events::CONTENT_TYPE)
}

/// Sends the response. Returns when the body ends or the client disconnects.
pub async fn send(
    mut socket: impl AsyncRead + AsyncWrite + Unpin,
    response: Response<Body>,
) -> std::io::Result<()> {
    socket.write_all(&head(&response)).await?;
    let mut frames = response.into_body().into_data_stream();
    loop {
        socket.flush().await?;
        let frame = tokio::select! {
            frame = frames.next() => frame,
            // The client has nothing more to send, so a completed read means that it has gone.
            _ = socket.read_u8() => None,
        };
        let Some(Ok(frame)) = frame else { return socket.shutdown().await };
        socket.write_all(&frame).await?;
    }
}

/// The status line and the headers.
fn head(response: &Response<Body>) -> Vec<u8> {
    let mut head = format!("HTTP/1.1 {}\r\n", response.status()).into_bytes();
    for (name, value) in response.headers().iter().filter(|(name, _)| **name != header::CONNECTION) {
        head.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    // Without `x-accel-buffering`, nginx holds events back until its buffer is full.
    head.extend(b"x-accel-buffering: no\r\nconnection: close\r\n\r\n");
    head
}
