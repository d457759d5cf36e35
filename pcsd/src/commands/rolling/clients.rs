//! Connects to a service as its client would, for the node that runs a rehearsal. Only the usual ports of HTTP get a
//! request.

use super::now;
use crate::commands::cib;
use crate::commands::resource::simulate;
use crate::run::{Ctx, Done};
use futures_util::future::join_all;
use rhapsody_procedures::{Answer, TARGETS_MAX};
use rhapsody_readiness::Layout;
use rhapsody_reports::messages;
use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const HTTP_TIMEOUT: Duration = Duration::from_secs(5);
const HTTP_PORTS: [u16; 7] = [80, 3000, 5000, 8000, 8008, 8080, 8888];

/// Connects from this node. It connects only to the addresses of the cluster's resources, whatever the request names.
pub async fn connect(ctx: &Ctx, targets: Vec<SocketAddr>) -> Done<Vec<Answer>> {
    let cib = cib::whole(ctx).await?;
    let addresses = simulate(ctx, move || Ok(Layout::new(&cib, now()).moving_addresses)).await?;
    let is_ours = |target: &SocketAddr| addresses.iter().any(|text| text.parse() == Ok(target.ip()));
    if targets.len() > TARGETS_MAX || !targets.iter().all(is_ours) {
        return Err(ctx.stop(messages::request_refused("these are not the addresses of resources")));
    }
    Ok(join_all(targets.into_iter().map(attempt)).await)
}

async fn attempt(target: SocketAddr) -> Answer {
    match timeout(CONNECT_TIMEOUT, TcpStream::connect(target)).await {
        Ok(Ok(stream)) if HTTP_PORTS.contains(&target.port()) => get_page(stream, target).await,
        Ok(Ok(_)) => Answer::Accepted,
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => Answer::Refused,
        _ => Answer::Nothing,
    }
}

async fn get_page(mut stream: TcpStream, target: SocketAddr) -> Answer {
    // The status line up to the first digit of the status.
    let mut head = *b"HTTP/1.x 0";
    let exchange = async {
        stream.write_all(format!("GET / HTTP/1.0\r\nHost: {target}\r\n\r\n").as_bytes()).await?;
        stream.read_exact(&mut head).await
    };
    let has_answered = timeout(HTTP_TIMEOUT, exchange).await.is_ok_and(|result| result.is_ok());
    match head.last().filter(|_| has_answered && head.starts_with(b"HTTP/")) {
        Some(b'1'..=b'3') => Answer::Served,
        Some(b'4') => Answer::Rejected,
        _ => Answer::Accepted,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_status_of_a_page_ranks_its_answer() {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let target = listener.local_addr().unwrap();
        for (response, expected) in [
            ("HTTP/1.1 302 Found", Answer::Served),
            ("HTTP/1.0 403 Forbidden", Answer::Rejected),
            ("HTTP/1.1 502 Bad Gateway", Answer::Accepted),
            ("SSH-2.0-x2 server", Answer::Accepted),
            ("HTTP", Answer::Accepted),
        ] {
            let stream = TcpStream::connect(target).await.unwrap();
            let (mut server, _) = listener.accept().await.unwrap();
            server.write_all(response.as_bytes()).await.unwrap();
            server.shutdown().await.unwrap();
            assert_eq!(get_page(stream, target).await, expected, "{response}");
        }
    }
}
