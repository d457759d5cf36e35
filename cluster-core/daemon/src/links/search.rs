//! Nodes that no file lists find each other.
//!
//! Each calls into the network of `bindnetaddr` whom it knows, and takes what it hears from those that
//! have its authkey; so all come to one list ([`Found`]). What the list is good for is decided elsewhere.

use super::crypto::{Secret, cluster_hash};
use super::packet::{Header, Kind};
use super::place::Place;
use crate::{clock, log};
use anyhow::Context;
use rhapsody_conf::{Callers, Conf, Found, Search};
use rhapsody_node::NodeId;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Who is new calls this often, for so long; then it is only for those who come later.
const FIRST_CALLS_MS: (u64, u64) = (200, 5000);
const CALL_MS: u64 = 2000;
/// Who lacks something is answered at once, but not more often than this.
const ANSWER_MS: u64 = 50;
/// A node that was silent for so long has no claim to its name and address.
const SILENT_MS: u64 = 15_000;
/// Who has found nobody for so long may be in a network that carries no multicast.
const ALONE_MS: u64 = 20_000;
const BYTES_MAX: usize = 16 << 10;
/// Different warnings: anybody can cause them, by any number of addresses.
const SAID_MAX: usize = 20;
const CALL: &[u8] = b"rhapsody call";

/// What the thread and the node's loop tell each other.
struct Shared {
    /// What the node goes by; `None` when nobody has to be found any more.
    in_force: Option<Found>,
    /// What was found.
    found: Found,
    /// A new authkey that the thread has not taken yet.
    secret: Option<Secret>,
}

pub struct Searching {
    shared: Arc<(Mutex<Shared>, Condvar)>,
}

impl Searching {
    /// `tell` is called with each list that differs from the one in force, until it is in force.
    pub fn start(
        id: NodeId,
        cluster_name: &str,
        secret: Secret,
        places: Vec<Place>,
        found: Found,
        tell: impl Fn(Found) + Send + 'static,
    ) -> anyhow::Result<Searching> {
        let mut salt = [0; 16];
        getrandom::fill(&mut salt).context("the kernel gives no random bytes")?;
        let shared = Shared { in_force: Some(found.clone()), found: found.clone(), secret: None };
        let shared = Arc::new((Mutex::new(shared), Condvar::new()));
        let now = clock::mono_ms();
        let caller = Caller {
            id,
            cluster: cluster_hash(cluster_name),
            secret,
            salt,
            counter: 0,
            lines: places.into_iter().map(|place| Line { place, mouth: None, ear: None }).collect(),
            found,
            heard: BTreeMap::new(),
            hears: false,
            begun: now,
            called: 0,
            call_at: now,
            tell_at: now,
            said: BTreeSet::new(),
            shared: shared.clone(),
            tell: Box::new(tell),
        };
        std::thread::Builder::new()
            .name("search".to_owned())
            .stack_size(256 << 10)
            .spawn(move || caller.run())
            .context("cannot look for other nodes")?;
        Ok(Searching { shared })
    }

    /// Waits for somebody else, but not for longer than this.
    pub fn look_around(&self, limit: Duration) -> Found {
        let (shared, changed) = &*self.shared;
        let alone = |shared: &mut Shared| shared.found.nodes.len() < 2;
        let waited = changed.wait_timeout_while(lock(shared), limit, alone);
        waited.unwrap_or_else(PoisonError::into_inner).0.found.clone()
    }

    pub fn set_secret(&self, secret: Secret) {
        lock(&self.shared.0).secret = Some(secret);
    }

    /// The node goes by this list; by `None` if somebody has written one.
    pub fn in_force(&self, found: Option<Found>) {
        lock(&self.shared.0).in_force = found;
    }
}

impl Drop for Searching {
    fn drop(&mut self) {
        self.in_force(None);
    }
}

fn lock(shared: &Mutex<Shared>) -> MutexGuard<'_, Shared> {
    shared.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The sockets of one place, as soon as its address is there.
struct Line {
    place: Place,
    /// On our own address, one port below: where calls come from, and where those that are for us alone go.
    mouth: Option<UdpSocket>,
    /// Where calls to everybody arrive.
    ear: Option<UdpSocket>,
}

impl Line {
    fn open(&mut self) -> io::Result<()> {
        let Search { port, ttl, callers, .. } = &self.place.search;
        if self.mouth.is_none() {
            // The source address also says which interface a call leaves by.
            let mouth = UdpSocket::bind((self.place.own, port - 1))?;
            mouth.set_nonblocking(true)?;
            mouth.set_broadcast(true)?;
            mouth.set_multicast_ttl_v4(u32::from(*ttl))?;
            self.mouth = Some(mouth);
        }
        let everybody = match callers {
            Callers::Group(group) => *group,
            Callers::Broadcast => Ipv4Addr::BROADCAST,
            Callers::Members(_) => return Ok(()),
        };
        if self.ear.is_none() {
            let ear = UdpSocket::bind((everybody, *port))?;
            ear.set_nonblocking(true)?;
            if everybody.is_multicast() {
                ear.join_multicast_v4(&everybody, &self.place.own)?;
            }
            self.ear = Some(ear);
        }
        Ok(())
    }

    fn call(&self, packet: &[u8]) {
        let Some(mouth) = &self.mouth else { return };
        let port = self.place.search.port;
        let to: Vec<SocketAddr> = match &self.place.search.callers {
            Callers::Group(group) => vec![(*group, port).into()],
            Callers::Broadcast => vec![(Ipv4Addr::BROADCAST, port).into()],
            Callers::Members(members) => members.iter().map(|member| (*member, port - 1).into()).collect(),
        };
        for address in to {
            // A call that is lost is repeated.
            let _ = mouth.send_to(packet, address);
        }
    }
}

struct Caller {
    id: NodeId,
    cluster: u64,
    secret: Secret,
    salt: [u8; 16],
    counter: u64,
    lines: Vec<Line>,
    found: Found,
    /// When each node called last.
    heard: BTreeMap<NodeId, u64>,
    /// Calls arrive here, whoever makes them.
    hears: bool,
    begun: u64,
    called: u64,
    call_at: u64,
    tell_at: u64,
    /// What people were told already.
    said: BTreeSet<String>,
    shared: Arc<(Mutex<Shared>, Condvar)>,
    tell: Box<dyn Fn(Found) + Send>,
}

impl Caller {
    fn run(mut self) {
        while self.agree() {
            for line in &mut self.lines {
                // An address that is not there yet may come.
                if let Err(error) = line.open()
                    && error.kind() == io::ErrorKind::AddrInUse
                {
                    let text = format!("cannot look for other nodes at {}: {error}", line.place.own);
                    say(&mut self.said, text);
                }
            }
            let now = clock::mono_ms();
            if now >= self.call_at {
                self.call(now);
            }
            self.wait();
            self.listen();
        }
    }

    /// Compares with what the node goes by; false when there is nothing to look for any more.
    fn agree(&mut self) -> bool {
        let (shared, changed) = &*self.shared;
        let mut shared = lock(shared);
        if let Some(secret) = shared.secret.take() {
            self.secret = secret;
        }
        let Some(in_force) = &shared.in_force else { return false };
        self.found.hear(in_force, 0, |_| false);
        let now = clock::mono_ms();
        let news = self.found != shared.found;
        if self.found != *in_force && (news || now >= self.tell_at) {
            self.tell_at = now + CALL_MS;
            (self.tell)(self.found.clone());
        }
        if news {
            shared.found = self.found.clone();
            changed.notify_all();
        }
        true
    }

    fn call(&mut self, now: u64) {
        self.counter += 1;
        let header = Header {
            kind: Kind::Call,
            encrypted: self.secret.encrypted,
            cluster: self.cluster,
            sender: self.id,
            receiver: 0,
            incarnation: 0,
            salt: self.salt,
            counter: self.counter,
        };
        let key = self.secret.key(&[&self.salt], &[CALL]);
        let packet = key.seal(&header.write(), header.counter, self.found.to_text().as_bytes());
        self.lines.iter().for_each(|line| line.call(&packet));
        if now >= self.begun + ALONE_MS && !self.hears && self.found.nodes.len() < 2 {
            let places: Vec<String> = self.lines.iter().map(|line| line.place.to_string()).collect();
            let text = format!(
                "corosync.conf lists no nodes, and no other was found yet {}. Is the cluster started there, and does \
                 the network carry this? A `nodelist` in corosync.conf needs no search",
                places.join(", nor ")
            );
            say(&mut self.said, text);
        }
        let (often, first) = FIRST_CALLS_MS;
        self.called = now;
        self.call_at = now + if now < self.begun + first { often } else { CALL_MS };
    }

    fn wait(&self) {
        let sockets = self.lines.iter().flat_map(|line| [&line.mouth, &line.ear]).flatten();
        let mut waits: Vec<PollFd> = sockets.map(|socket| PollFd::new(socket, PollFlags::IN)).collect();
        let ms = self.call_at.saturating_sub(clock::mono_ms()) as i64;
        let _ = poll(&mut waits, Some(&Timespec { tv_sec: ms / 1000, tv_nsec: ms % 1000 * 1_000_000 }));
    }

    fn listen(&mut self) {
        let mut buffer = vec![0; BYTES_MAX];
        let mut packets = Vec::new();
        for socket in self.lines.iter().flat_map(|line| [&line.mouth, &line.ear]).flatten() {
            // A few: the others are still there in the next round.
            for _ in 0..64 {
                let Ok((length, from)) = socket.recv_from(&mut buffer) else { break };
                packets.push((from.ip(), buffer[..length].to_vec()));
            }
        }
        packets.iter().for_each(|(from, packet)| self.take(*from, packet));
    }

    fn take(&mut self, from: IpAddr, packet: &[u8]) {
        let Ok(header) = Header::read(packet) else { return };
        if header.kind != Kind::Call || header.cluster != self.cluster || header.salt == self.salt {
            return;
        }
        self.hears = true;
        let key = self.secret.key(&[&header.salt], &[CALL]);
        let body = key.open(packet, header.counter).filter(|_| header.encrypted == self.secret.encrypted);
        let Some(body) = body else {
            let text = format!(
                "the machine at {from} looks for nodes here with another key: copy corosync.conf and authkey \
                 from one to the other, and start the cluster there again"
            );
            return say(&mut self.said, text);
        };
        let heard = std::str::from_utf8(&body).ok().and_then(|text| Found::of(&Conf::parse(text).ok()?));
        let Some(heard) = heard else { return };
        if header.sender == self.id {
            let text = format!(
                "the machine at {from} has our number {} too: `nodeid` in corosync.conf must not be the same on \
                 both, or not be there",
                self.id
            );
            return say(&mut self.said, text);
        }
        let now = clock::mono_ms();
        self.heard.insert(header.sender, now);
        let silent = |id: NodeId| {
            let last = self.heard.get(&id).copied().unwrap_or(self.begun);
            id != self.id && now > last + SILENT_MS
        };
        self.found.hear(&heard, header.sender, silent);
        if !self.found.nodes.iter().any(|node| node.id == header.sender) {
            let text = format!(
                "the machine at {from} is not accepted as a node: its name or address belongs to another; give it \
                 one of its own, and start the cluster there again"
            );
            say(&mut self.said, text);
        } else if heard != self.found {
            self.call_at = self.call_at.min(now.max(self.called + ANSWER_MS));
        }
    }
}

/// Once is enough.
fn say(said: &mut BTreeSet<String>, text: String) {
    if said.len() < SAID_MAX && said.insert(text.clone()) {
        log::warning(text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_conf::Node;

    fn begin(own: [u8; 4], name: &str, authkey: &[u8], file: &str) -> Searching {
        let conf = Conf::parse(file).unwrap();
        let own = Ipv4Addr::from(own);
        let places = conf.searches().into_iter().map(|search| Place { own, prefix: None, search }).collect();
        let mut found = Found::default();
        let (id, addresses) = (conf.derived_id(own), vec![(0, own.to_string())]);
        found.stand(Node { id, name: name.to_owned(), addresses, votes: 1 });
        Searching::start(id, "", Secret::new(authkey, false), places, found, |_| ()).unwrap()
    }

    #[test]
    fn who_has_the_key_is_found() {
        let file = "totem { interface { mcastport: 17405 member { memberaddr: 127.6.0.1 } \
                    member { memberaddr: 127.6.0.2 } member { memberaddr: 127.6.0.3 } bindnetaddr: 127.0.0.0 } }";
        let one = begin([127, 6, 0, 1], "one", b"the key", file);
        let other = begin([127, 6, 0, 2], "other", b"another key", file);
        let two = begin([127, 6, 0, 3], "two", b"the key", file);
        let names = |searching: &Searching| -> Vec<String> {
            let found = searching.look_around(Duration::from_secs(20));
            found.nodes.into_iter().map(|node| node.name).collect()
        };
        assert_eq!(names(&one), ["one", "two"]);
        assert_eq!(names(&two), ["one", "two"]);
        assert_eq!(lock(&other.shared.0).found.nodes.len(), 1);
    }
}
