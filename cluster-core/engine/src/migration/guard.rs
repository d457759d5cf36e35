//! Refuses the changes that an engine switch would lose, or that would make it stop resources.
//!
//! pcsd sets the guard on every node. It is a file, because the low-level tools reach the engine without pcsd.

use super::is_in_maintenance;
use rhapsody_api::core::Request;
use rhapsody_api::{Message, messages};
use rhapsody_cib::{Cib, patch};
use rhapsody_host::{Paths, files};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

/// The changes that are refused on this node during an engine switch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guard {
    Off,
    /// Only ending maintenance mode is refused.
    Maintenance,
    /// The configuration, transient attributes, fail counts and tickets cannot be changed.
    All,
}

fn path(paths: &Paths) -> PathBuf {
    paths.run().join("engine-switch-guard")
}

impl Guard {
    pub fn load(paths: &Paths) -> Guard {
        match std::fs::read(path(paths)).as_deref() {
            Ok(b"maintenance") => Guard::Maintenance,
            Ok(_) => Guard::All,
            Err(_) => Guard::Off,
        }
    }

    pub fn store(self, paths: &Paths) -> io::Result<()> {
        match self {
            Guard::Off => files::remove(&path(paths)).map(drop),
            Guard::Maintenance => files::write_volatile(&path(paths), b"maintenance", 0o644),
            Guard::All => files::write_volatile(&path(paths), b"all", 0o644),
        }
    }

    /// The time since the guard was last stored.
    pub fn age(paths: &Paths) -> Option<Duration> {
        path(paths).metadata().ok()?.modified().ok()?.elapsed().ok()
    }

    /// Checks a change of the configuration. Entering maintenance mode is always allowed, because the switch needs it.
    pub fn check_change(self, old: &Cib, new: &Cib) -> Result<(), Message> {
        if self == Guard::Off {
            return Ok(());
        }
        match (is_in_maintenance(old), is_in_maintenance(new)) {
            (false, true) => Ok(()),
            (true, false) => {
                Err(messages::engine_switch_in_progress("ending maintenance mode could stop resources"))
            }
            _ if self == Guard::All && patch::diff(old, new).is_some() => {
                Err(messages::engine_switch_in_progress("the configuration cannot be changed meanwhile"))
            }
            _ => Ok(()),
        }
    }

    /// Checks a change of transient attributes, fail counts or tickets.
    pub fn check_status_change(self) -> Result<(), Message> {
        match self {
            Guard::All => Err(messages::engine_switch_in_progress("it could lose this change")),
            Guard::Off | Guard::Maintenance => Ok(()),
        }
    }

    /// Checks a request other than `Apply`. Fencing stays possible.
    pub fn check_request(self, request: &Request) -> Result<(), Message> {
        match request {
            Request::SetAttribute { .. }
            | Request::SetTicket { .. }
            | Request::Cleanup { .. }
            | Request::Refresh { .. } => self.check_status_change(),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::migration::set_maintenance;

    #[test]
    fn each_guard_refuses_its_changes() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let (managed, mut frozen) = (Cib::empty(), Cib::empty());
        set_maintenance(&mut frozen, Some("true"));
        let mut edited = frozen.clone();
        let root = edited.root();
        let configuration = edited.child(root, "configuration").unwrap();
        edited.append(configuration, "tags");
        let ticket = Request::SetTicket { ticket: "t".to_owned(), values: None };
        for (guard, expected) in [
            (Guard::All, [true, true, false, false, false]),
            (Guard::Maintenance, [true, true, false, true, true]),
            (Guard::Off, [true; 5]),
        ] {
            guard.store(&paths).unwrap();
            let guard = Guard::load(&paths);
            let allowed = [
                guard.check_change(&managed, &frozen),
                guard.check_change(&frozen, &frozen),
                guard.check_change(&frozen, &managed),
                guard.check_change(&frozen, &edited),
                guard.check_request(&ticket),
            ];
            assert_eq!(allowed.map(|outcome| outcome.is_ok()), expected, "{guard:?}");
            assert!(guard.check_request(&Request::ConfirmFenced { node: "n1".to_owned() }).is_ok());
        }
    }
}
