//! Resolves the names of nodes and witnesses, so that no deadline waits for a name server.
//!
//! A lookup cannot be interrupted, so each has its own thread. The last good answer for a name is also kept in a file,
//! which all programs of the host share. That is only a cache: a missing or damaged file counts as no answer, and an
//! address never proves the identity of a host.

use crate::{Paths, files};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A healthy name server answers within this time, so that a stored address is used only while it is slow or down.
pub const PROMPT_ANSWER: Duration = Duration::from_millis(100);
const STACK_BYTES: usize = 512 << 10;

type NameService = dyn Fn(&str) -> io::Result<Vec<SocketAddr>> + Send + Sync;

/// Clones share their lookups. All addresses have port 0; they are socket addresses for the zone of an IPv6 address.
#[derive(Clone)]
pub struct Resolver(Arc<Shared>);

struct Shared {
    directory: PathBuf,
    service: Box<NameService>,
    /// Never locked during I/O.
    names: Mutex<BTreeMap<String, Name>>,
    lookup_ended: Condvar,
}

#[derive(Default)]
struct Name {
    /// The start of the lookup that is running.
    running_since: Option<Instant>,
    /// The last good answer that this process has received.
    addresses: Vec<SocketAddr>,
    /// Why the last lookup has failed.
    failure: Option<String>,
}

impl Resolver {
    pub fn new(paths: &Paths) -> Resolver {
        Resolver::with_service(paths, Box::new(|name| Ok((name, 0).to_socket_addrs()?.collect())))
    }

    fn with_service(paths: &Paths, service: Box<NameService>) -> Resolver {
        let directory = paths.last_addresses();
        Resolver(Arc::new(Shared {
            directory,
            service,
            names: Mutex::default(),
            lookup_ended: Condvar::new(),
        }))
    }

    /// The addresses for a new connection: a prompt answer, or else the last good one. This waits for a slow name
    /// server only if the name has never had an address.
    pub fn resolve(&self, name: &str) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = name.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(address, 0)]);
        }
        self.look_up(name);
        let began = self.lock().get(name).and_then(|state| state.running_since);
        if let Some(began) = began {
            let is_known = !self.last_good(name).is_empty();
            let limit = if is_known { PROMPT_ANSWER.saturating_sub(began.elapsed()) } else { Duration::MAX };
            let is_running = |names: &mut BTreeMap<String, Name>| names[name].running_since == Some(began);
            drop(self.0.lookup_ended.wait_timeout_while(self.lock(), limit, is_running));
        }
        let addresses = self.last_good(name);
        if addresses.is_empty() {
            let failure = self.lock().get(name).and_then(|state| state.failure.clone());
            return Err(io::Error::other(failure.unwrap_or_else(|| format!("{name} has no address"))));
        }
        Ok(addresses)
    }

    /// Begins a lookup in the background, unless one is running or `name` is an address.
    pub fn look_up(&self, name: &str) {
        if name.parse::<IpAddr>().is_ok() {
            return;
        }
        match &mut self.lock().entry(name.to_owned()).or_default().running_since {
            Some(_) => return,
            idle => *idle = Some(Instant::now()),
        }
        let (resolver, owned_name) = (self.clone(), name.to_owned());
        let thread = std::thread::Builder::new().name("lookup".to_owned()).stack_size(STACK_BYTES);
        if let Err(error) =
            thread.spawn(move || resolver.finish(&owned_name, (resolver.0.service)(&owned_name)))
        {
            self.finish(name, Err(error));
        }
    }

    /// Waits until the lookups of these names have ended. Returns false if one still runs after `limit`.
    pub fn wait(&self, names: &[&str], limit: Duration) -> bool {
        let is_any_running = |all: &mut BTreeMap<String, Name>| {
            names.iter().any(|name| all.get(*name).is_some_and(|state| state.running_since.is_some()))
        };
        let waited = self.0.lookup_ended.wait_timeout_while(self.lock(), limit, is_any_running);
        !waited.unwrap_or_else(PoisonError::into_inner).1.timed_out()
    }

    /// The answer to the last lookup; empty if that has failed, or none has ended. This does no I/O.
    pub fn fresh(&self, name: &str) -> Vec<SocketAddr> {
        let names = self.lock();
        let answered = names.get(name).filter(|state| state.failure.is_none());
        answered.map(|state| state.addresses.clone()).unwrap_or_default()
    }

    /// The last good answer, which may be from before this process; empty if there is none.
    pub fn last_good(&self, name: &str) -> Vec<SocketAddr> {
        let received = self.lock().get(name).map(|state| state.addresses.clone());
        received.filter(|addresses| !addresses.is_empty()).or_else(|| self.stored(name)).unwrap_or_default()
    }

    /// Publishes the answer before it is stored, so that no caller waits for the disk.
    fn finish(&self, name: &str, answer: io::Result<Vec<SocketAddr>>) {
        let mut is_new = false;
        if let Some(state) = self.lock().get_mut(name) {
            state.running_since = None;
            state.failure = answer.as_ref().err().map(ToString::to_string);
            if let Ok(addresses) = &answer {
                is_new = !are_same(addresses, &state.addresses);
                state.addresses.clone_from(addresses);
            }
        }
        self.0.lookup_ended.notify_all();
        // Each answer is stored once, so that threads do not pile up at a disk that hangs.
        if let Some(addresses) = answer.ok().filter(|_| is_new) {
            let _ = self.store(name, &addresses);
        }
    }

    fn stored(&self, name: &str) -> Option<Vec<SocketAddr>> {
        serde_json::from_slice(&files::read_optional(&self.file_of(name)?).ok()??).ok()
    }

    /// The write is synced, because the file is needed most after a power cut.
    fn store(&self, name: &str, addresses: &[SocketAddr]) -> io::Result<()> {
        let is_stored = self.stored(name).is_some_and(|stored| are_same(&stored, addresses));
        let Some(path) = self.file_of(name).filter(|_| !is_stored) else { return Ok(()) };
        files::private_folder(&self.0.directory)?;
        files::write_whole(&path, &serde_json::to_vec(addresses)?, 0o640)
    }

    /// `None` for a text that is no host name, and so might lead out of the directory.
    fn file_of(&self, name: &str) -> Option<PathBuf> {
        let is_host_name = name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-._".contains(c));
        is_host_name.then(|| self.0.directory.join(name))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Name>> {
        self.0.names.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The order does not count, because a name server may rotate the addresses.
fn are_same(a: &[SocketAddr], b: &[SocketAddr]) -> bool {
    a.iter().all(|address| b.contains(address)) && b.iter().all(|address| a.contains(address))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Sender, channel};

    const LONG: Duration = Duration::from_secs(60);

    fn host(last_byte: u8) -> Vec<SocketAddr> {
        vec![([192, 0, 2, last_byte], 0).into()]
    }

    /// A resolver whose name server is silent until it is sent an answer, and fails once the sender is dropped.
    fn resolver(root: &tempfile::TempDir) -> (Resolver, Sender<Vec<SocketAddr>>) {
        let (server, answers) = channel();
        let answers = Mutex::new(answers);
        let service =
            move |_: &str| answers.lock().unwrap().recv().map_err(|_| io::Error::other("no server"));
        (Resolver::with_service(&Paths::below(root.path()), Box::new(service)), server)
    }

    #[test]
    fn the_last_good_address_serves_until_the_name_server_answers() {
        let root = tempfile::tempdir().unwrap();
        let (earlier, _) = resolver(&root);
        earlier.lock().insert("n1".to_owned(), Name::default());
        earlier.finish("n1", Ok(host(1)));

        let (names, server) = resolver(&root);
        assert_eq!((names.resolve("n1").unwrap(), names.fresh("n1")), (host(1), vec![]), "silent");
        server.send(host(2)).unwrap();
        assert!(names.wait(&["n1"], LONG));
        assert_eq!((names.resolve("n1").unwrap(), names.fresh("n1")), (host(2), host(2)), "renumbered");
        drop(server);
        assert!(names.wait(&["n1"], LONG));
        assert_eq!((names.resolve("n1").unwrap(), names.fresh("n1")), (host(2), vec![]), "failing");
        assert_eq!(names.resolve("n2").unwrap_err().to_string(), "no server");
    }

    #[test]
    fn a_name_without_an_address_waits_for_the_answer_and_needs_no_cache() {
        let root = tempfile::tempdir().unwrap();
        std::fs::write(root.path().join("var"), "not a directory").unwrap();
        let (names, server) = resolver(&root);
        std::thread::spawn(move || {
            std::thread::sleep(2 * PROMPT_ANSWER);
            server.send(host(1))
        });
        assert_eq!(names.resolve("n1").unwrap(), host(1));
    }

    #[test]
    fn a_damaged_file_gives_no_address_and_is_replaced() {
        let root = tempfile::tempdir().unwrap();
        let (names, _) = resolver(&root);
        names.store("n1", &host(123)).unwrap();
        let path = names.file_of("n1").unwrap();
        let intact = std::fs::read(&path).unwrap();
        for at in 0..intact.len() {
            for damaged in [intact[..at].to_vec(), [&intact[..at], &[0xff], &intact[at + 1..]].concat()] {
                std::fs::write(&path, damaged).unwrap();
                assert_eq!(names.last_good("n1"), []);
            }
        }
        names.store("n1", &host(123)).unwrap();
        assert_eq!(names.last_good("n1"), host(123));
        assert!(["", "..", "a/b", "/a"].iter().all(|name| names.file_of(name).is_none()));
    }
}
