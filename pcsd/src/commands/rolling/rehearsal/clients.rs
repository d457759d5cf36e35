//! Tests a moved service as a client would: another node connects to its address and ports.
//!
//! A port that accepts gets one connection for each move, because MySQL blocks a host after 100 of them. Only the usual
//! ports of HTTP get a request.

use crate::commands::readiness::spares::Port;
use crate::commands::resource::simulate;
use crate::commands::rolling::view::View;
use crate::commands::rolling::{comma_list, now, survey};
use crate::commands::{Ctx, Done, cib};
use futures_util::future::join_all;
use rhapsody_api::messages;
use rhapsody_host::known_hosts::DEFAULT_PORT;
use rhapsody_readiness::{Layout, has_process};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
const HTTP_TIMEOUT: Duration = Duration::from_secs(5);
const HTTP_PORTS: [u16; 7] = [80, 3000, 5000, 8000, 8008, 8080, 8888];
const TARGETS_MAX: usize = 32;

/// The result of one attempt to connect, from the worst to the best.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    Nothing,
    /// The address is there, but not the port.
    Refused,
    /// The port has accepted. If it speaks HTTP, it has given no answer or an error of the server.
    Accepted,
    /// HTTP has answered with a status of 400 to 499.
    Rejected,
    /// HTTP has answered with a lower status.
    Served,
}

/// What a rehearsal tests of the services that it moves.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Clients {
    /// The least answer that each target must give.
    pub targets: BTreeMap<SocketAddr, Answer>,
    /// A phrase for each thing that is not tested.
    pub untested: BTreeSet<String>,
}

impl Clients {
    /// Selects the targets. `moved` are the primitives that move to `spare`, and `ports` those of the services on the
    /// node that they leave.
    pub fn plan(
        view: &View,
        moved: &BTreeSet<String>,
        spare: &str,
        ports: &BTreeMap<String, Vec<Port>>,
    ) -> Clients {
        let layout = Layout::new(&view.cib, now());
        let moved_addresses = layout.addresses.iter().filter(|(id, _)| moved.contains(*id));
        let addresses: Vec<IpAddr> = moved_addresses.filter_map(|(_, text)| text.parse().ok()).collect();
        let mut clients = Clients::default();
        // A clone that runs on both nodes serves at an address that moves, too.
        for (id, ports) in ports.iter().filter(|(id, _)| moved.contains(*id) || layout.runs_on(id, spare)) {
            for port in ports.iter().filter(|port| !port.address.is_loopback()) {
                let is_bound = |address: &&IpAddr| {
                    port.address == **address
                        || (port.address.is_unspecified() && (port.address.is_ipv6() || address.is_ipv4()))
                };
                let bound = addresses.iter().filter(is_bound).filter(|_| port.is_tcp);
                let targets: Vec<_> =
                    bound.map(|address| (SocketAddr::new(*address, port.number), Answer::Accepted)).collect();
                if targets.is_empty() && moved.contains(id) {
                    let reason = if port.is_tcp { ", which has no address that moves" } else { "" };
                    clients.untested.insert(format!("the {port} of {id}{reason}"));
                }
                clients.targets.extend(targets);
            }
        }
        for address in addresses {
            if clients.targets.keys().all(|target| target.ip() != address) {
                clients.targets.insert(SocketAddr::new(address, DEFAULT_PORT), Answer::Refused);
            }
        }
        // A port may have a socket for each family of addresses.
        let tested: Vec<String> =
            clients.targets.keys().map(|target| format!("the TCP port {} ", target.port())).collect();
        clients.untested.retain(|phrase| !tested.iter().any(|port| phrase.starts_with(port)));
        while clients.targets.len() > TARGETS_MAX {
            clients.untested.extend(clients.targets.pop_last().map(|(target, _)| target.to_string()));
        }
        clients.untested.extend(without_health_check(view, moved));
        clients
    }

    /// Keeps the targets that answer `observer` before the move, and requires the same answers from then on.
    pub async fn keep_answering(&mut self, ctx: &Ctx, observer: &str) {
        if self.targets.is_empty() {
            return;
        }
        let answers = survey::connect(ctx, observer, self.targets.keys().copied().collect()).await;
        let reason = match answers {
            Some(_) => format!("it did not answer {observer} before the move"),
            None => format!("rhapsody-pcsd on {observer} is older or did not answer"),
        };
        let mut answers = answers.into_iter().flatten();
        self.targets.retain(|target, least| {
            let answer = answers.next().unwrap_or(Answer::Nothing);
            if answer < *least {
                self.untested.insert(format!("{}, because {reason}", describe((target, least))));
                return false;
            }
            // Of an address alone, only its presence is tested.
            if *least != Answer::Refused {
                *least = answer;
            }
            true
        });
    }
}

/// Those of `targets` that answer `observer` worse than they must. Returns `None` if that node cannot tell.
pub async fn failing(
    ctx: &Ctx,
    observer: &str,
    targets: &BTreeMap<SocketAddr, Answer>,
) -> Option<BTreeMap<SocketAddr, Answer>> {
    let answers = survey::connect(ctx, observer, targets.keys().copied().collect()).await?;
    let answers = answers.into_iter().chain(std::iter::repeat(Answer::Nothing));
    let failing = targets.iter().zip(answers).filter(|((_, least), answer)| answer < least);
    Some(failing.map(|((target, least), _)| (*target, *least)).collect())
}

/// Names what is tested: an address, a port or a page.
pub fn describe((target, least): (&SocketAddr, &Answer)) -> String {
    match least {
        Answer::Nothing | Answer::Refused => target.ip().to_string(),
        Answer::Accepted => target.to_string(),
        Answer::Rejected | Answer::Served => format!("http://{target}/"),
    }
}

/// The node that connects while the services are on `host`. It is not `other` either, if there is a third node.
pub fn observer<'a>(view: &'a View, host: &str, other: &'a str) -> &'a str {
    view.members().find(|node| *node != host && *node != other && view.is_online(node)).unwrap_or(other)
}

fn without_health_check(view: &View, moved: &BTreeSet<String>) -> Option<String> {
    let config = &view.cluster.config;
    let checked: BTreeSet<&str> =
        view.services().filter_map(|check| Some(config[config[check].container?].name.as_str())).collect();
    let unchecked = view.services().map(|primitive| &config[primitive]).filter(|service| {
        moved.contains(service.name.as_str())
            && service.container.is_none()
            && service.agent().is_some_and(has_process)
            && !checked.contains(service.name.as_str())
    });
    let ids: BTreeSet<&str> = unchecked.map(|service| service.name.as_str()).collect();
    (!ids.is_empty()).then(|| format!("the answers of {}, for lack of a health check", comma_list(ids)))
}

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
