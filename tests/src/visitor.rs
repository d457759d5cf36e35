//! A client of a web server that asks for a page all the time. Other than the lab's probe it sees the
//! service and not only its address, and only a request that failed begins an outage: a machine that keeps
//! the visitor itself waiting makes none.

use crate::{Cluster, until};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::fd::AsFd;
use std::path::Path;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

const PAUSE: Duration = Duration::from_millis(5);
const LIMIT: Duration = Duration::from_secs(120);

/// How far a request came.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Reached {
    Nobody,
    Address,
    Page,
}

/// For how long there was no answer, all gaps together.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Outage {
    pub address: Duration,
    pub page: Duration,
}

/// Asks until it is dropped.
pub struct Visitor {
    answers: Receiver<(Instant, Reached)>,
    seen: Vec<(Instant, Reached)>,
}

impl Visitor {
    /// Returns once it has had a page. `patience` is how long it waits for a connection.
    pub fn start(lab: &Cluster, server: SocketAddr, patience: Duration) -> Visitor {
        let network = network_of_client(lab);
        let (tell, answers) = channel();
        std::thread::spawn(move || {
            move_into_link_name_space(network.as_fd(), Some(LinkNameSpaceType::Network))
                .expect("root may enter a network");
            while tell.send((Instant::now(), ask(server, patience))).is_ok() {
                std::thread::sleep(PAUSE);
            }
        });
        let mut visitor = Visitor { answers, seen: Vec::new() };
        visitor.wait("a first page", |_, reached| reached == Reached::Page);
        visitor
    }

    /// Waits until the page has been away and is back, which costs the nodes nothing.
    pub fn await_return(&mut self) {
        self.wait("an outage", |_, reached| reached != Reached::Page);
        self.wait("the end of the outage", |_, reached| reached == Reached::Page);
    }

    /// Ends with the next page.
    pub fn finish(mut self) -> Outage {
        let now = Instant::now();
        self.wait("a last page", |at, reached| at >= now && reached == Reached::Page);
        Outage { address: without(&self.seen, Reached::Address), page: without(&self.seen, Reached::Page) }
    }

    fn wait(&mut self, what: &str, is_it: impl Fn(Instant, Reached) -> bool) {
        let end = Instant::now() + LIMIT;
        loop {
            let (at, reached) = self.answers.recv().expect("the thread asks while somebody listens");
            self.seen.push((at, reached));
            if is_it(at, reached) {
                return;
            }
            assert!(at < end, "not within {LIMIT:?}: {what}");
        }
    }
}

/// By a process that is in it: the networks of a lab have no names.
fn network_of_client(lab: &Cluster) -> File {
    let name = lab.ok("client", "readlink /proc/self/ns/net");
    until("a process of the client", LIMIT, || {
        let processes = std::fs::read_dir("/proc").map_err(|error| error.to_string())?;
        let mut networks = processes.flatten().map(|process| process.path().join("ns/net"));
        let found = networks.find(|link| link.read_link().is_ok_and(|to| to == Path::new(name.trim())));
        File::open(found.ok_or("none")?).map_err(|error| error.to_string())
    })
}

fn ask(server: SocketAddr, patience: Duration) -> Reached {
    let mut stream = match TcpStream::connect_timeout(&server, patience) {
        Ok(stream) => stream,
        Err(error) if error.kind() == ErrorKind::ConnectionRefused => return Reached::Address,
        Err(_) => return Reached::Nobody,
    };
    // Ended by a reset: a connection left in TIME_WAIT would swallow a later request from the same port
    // while nobody listens, and the address would seem to be away.
    let _ = rustix::net::sockopt::set_socket_linger(&stream, Some(Duration::ZERO));
    let mut page = Vec::new();
    // The kernel makes a connection at once; for a page a process must get its turn.
    let read = stream
        .set_read_timeout(Some(patience * 50))
        .and_then(|()| stream.write_all(b"GET / HTTP/1.0\r\n\r\n"))
        .and_then(|()| stream.read_to_end(&mut page));
    if read.is_ok() && page.starts_with(b"HTTP/1.1 200") { Reached::Page } else { Reached::Address }
}

/// The time between two requests that came as far as `wanted`, wherever one between them did not.
fn without(seen: &[(Instant, Reached)], wanted: Reached) -> Duration {
    let good: Vec<usize> = (0..seen.len()).filter(|&n| seen[n].1 >= wanted).collect();
    good.windows(2).filter(|two| two[1] > two[0] + 1).map(|two| seen[two[1]].0 - seen[two[0]].0).sum()
}

#[cfg(test)]
mod tests {
    use super::Reached::{Address, Nobody, Page};
    use super::*;

    #[test]
    fn failed_requests_are_an_outage_and_a_late_one_is_none() {
        let begin = Instant::now();
        let seen = [(0, Page), (500, Page), (505, Address), (510, Nobody), (600, Address), (700, Page)]
            .map(|(ms, reached)| (begin + Duration::from_millis(ms), reached));
        assert_eq!(without(&seen, Address), Duration::from_millis(95));
        assert_eq!(without(&seen, Page), Duration::from_millis(200));
    }
}
