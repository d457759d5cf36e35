//! The system's accounts and groups. `None` means that there is no such entry, and never that the lookup has failed.
//!
//! A directory server can hang, and libc cannot cancel a lookup. So each has its own thread, for which the caller waits
//! a limited time. The cluster's own accounts are read from the local files, so that they never wait behind others.

mod nss;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::Duration;
use std::{fmt, io, thread};

/// The longest time for which a function of this module blocks.
pub const TIMEOUT: Duration = Duration::from_secs(10);
const THREADS_MAX: usize = 32;
const OWN_NAMES: [&str; 3] = ["root", "hacluster", "haclient"];
const GROUP_FILE: &str = "/etc/group";

/// A user's groups come from every source, so these lookups hang also for a local account.
static MEMBERSHIPS: Threads = Threads::new(THREADS_MAX, TIMEOUT);
/// A local entry is found at once, and must not lack a thread because of those.
static ENTRIES: Threads = Threads::new(THREADS_MAX, TIMEOUT);

pub type Lookup<T> = Result<T, LookupError>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LookupError(String);

impl LookupError {
    pub fn new(subject: &str, reason: impl fmt::Display) -> LookupError {
        LookupError(format!("cannot look up {subject}: {reason}"))
    }

    pub fn timed_out(subject: &str) -> LookupError {
        LookupError::new(subject, "the directory of accounts does not answer")
    }
}

impl fmt::Display for LookupError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for LookupError {}

impl From<LookupError> for String {
    fn from(error: LookupError) -> String {
        error.0
    }
}

struct Threads {
    running: AtomicUsize,
    limit: usize,
    timeout: Duration,
}

impl Threads {
    const fn new(limit: usize, timeout: Duration) -> Threads {
        Threads { running: AtomicUsize::new(0), limit, timeout }
    }

    fn run<T: Send + 'static>(
        &'static self,
        subject: &str,
        lookup: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> Lookup<T> {
        let release = move || self.running.fetch_sub(1, Ordering::SeqCst);
        if self.running.fetch_add(1, Ordering::SeqCst) >= self.limit {
            release();
            return Err(LookupError::timed_out(subject));
        }
        let (sender, receiver) = mpsc::channel();
        let work = move || {
            let found = lookup();
            release();
            let _ = sender.send(found);
        };
        if let Err(error) = thread::Builder::new().name("accounts".to_owned()).spawn(work) {
            release();
            return Err(LookupError::new(subject, error));
        }
        let found = receiver.recv_timeout(self.timeout).map_err(|_| LookupError::timed_out(subject))?;
        found.map_err(|error| LookupError::new(subject, error))
    }
}

/// A number in the local line of one of the [`OWN_NAMES`].
fn own_field(file: &str, name: &str, position: usize) -> Option<u32> {
    let bytes = OWN_NAMES.contains(&name).then(|| std::fs::read(file))?.ok()?;
    let text = String::from_utf8_lossy(&bytes);
    text.lines().find(|line| line.split(':').next() == Some(name))?.split(':').nth(position)?.parse().ok()
}

/// The user id of `root` or `hacluster`, if that is a local account. It asks no directory.
pub fn own_uid(name: &str) -> Option<u32> {
    own_field(crate::system::PASSWD, name, 2)
}

/// Returns the user name for a user id.
pub fn name_of(uid: u32) -> Lookup<Option<String>> {
    if uid == 0 {
        return Ok(Some("root".to_owned()));
    }
    ENTRIES.run(&format!("the user with the id {uid}"), move || nss::user_name(uid))
}

/// Returns a user's id and primary group id.
pub fn user_ids(name: &str) -> Lookup<Option<(u32, u32)>> {
    if let Some(ids) = own_uid(name).zip(own_field(crate::system::PASSWD, name, 3)) {
        return Ok(Some(ids));
    }
    let name = name.to_owned();
    ENTRIES.run(&format!("the user {name:?}"), move || nss::user_ids(&name))
}

pub fn group_id(name: &str) -> Lookup<Option<u32>> {
    if let Some(gid) = own_field(GROUP_FILE, name, 2) {
        return Ok(Some(gid));
    }
    let name = name.to_owned();
    ENTRIES.run(&format!("the group {name:?}"), move || Ok(nss::group(&name)?.map(|(gid, _)| gid)))
}

pub fn group_name(gid: u32) -> Lookup<Option<String>> {
    if gid == 0 && own_field(GROUP_FILE, "root", 2) == Some(0) {
        return Ok(Some("root".to_owned()));
    }
    ENTRIES.run(&format!("the group with the id {gid}"), move || nss::group_name(gid))
}

/// Returns the names of a user's groups, without those that have only an id. An unknown user has none.
pub fn groups_of(name: &str) -> Lookup<Vec<String>> {
    let name = name.to_owned();
    MEMBERSHIPS.run(&format!("the groups of {name:?}"), move || {
        nss::group_ids(&name)?.into_iter().filter_map(|gid| nss::group_name(gid).transpose()).collect()
    })
}

/// Returns the users that a group lists. Those who have it as their primary group are not among them.
pub fn members_of(group: &str) -> Lookup<Vec<String>> {
    let group = group.to_owned();
    MEMBERSHIPS.run(&format!("the members of {group:?}"), move || {
        Ok(nss::group(&group)?.map(|(_, members)| members).unwrap_or_default())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn root_is_found_and_an_unknown_user_is_not() {
        assert_eq!(nss::user_name(0).unwrap(), name_of(0).unwrap());
        assert_eq!(nss::user_ids("root").unwrap(), user_ids("root").unwrap());
        assert!(groups_of("root").unwrap().contains(&"root".to_owned()));
        assert_eq!(group_id("root"), Ok(Some(0)));
        assert_eq!(user_ids("no-such-user-here"), Ok(None));
        assert_eq!(groups_of("no-such-user-here"), Ok(Vec::new()));
    }

    #[test]
    fn hanging_lookups_fail_and_are_bounded() {
        static THREADS: Threads = Threads::new(2, Duration::ZERO);
        let has_thread = [(); 4].map(|()| {
            let (answer, waiting) = mpsc::channel::<()>();
            assert_eq!(THREADS.run("x", move || Ok(waiting.recv())), Err(LookupError::timed_out("x")));
            answer
        });
        assert_eq!(has_thread.map(|answer| answer.send(()).is_ok()), [true, true, false, false]);
    }
}
