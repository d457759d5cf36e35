//! Refuses the changes that an engine switch would lose, or that would make it stop resources.
//!
//! pcsd sets the guard on every node. It is a file, because the low-level tools reach the engine without pcsd.

use super::is_in_maintenance;
use rhapsody_cib::{Cib, patch};
use rhapsody_host::{Paths, files};
use rhapsody_reports::core::Request;
use rhapsody_reports::{Message, messages};
use std::io;
use std::time::Duration;

/// The changes that are refused on this node during an engine switch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Guard {
    /// No switch is in progress, and nothing is refused.
    Off,
    /// Only ending maintenance mode is refused.
    Maintenance,
    /// The configuration, transient attributes, fail counts and tickets cannot be changed.
    All,
}

impl Guard {
    /// Reads this node's guard. A file that has unknown content or cannot be read counts as the strictest one. The file
    /// is missing whenever no switch runs.
    pub fn load(paths: &Paths) -> Guard {
        match std::fs::read(paths.switch_guard()).as_deref() {
            Ok(b"maintenance") => Guard::Maintenance,
            Ok(_) => Guard::All,
            Err(_) if paths.switch_guard().exists() => Guard::All,
            Err(_) => Guard::Off,
        }
    }

    /// Makes this the node's guard. The file is in the runtime directory, so a reboot removes it.
    pub fn store(self, paths: &Paths) -> io::Result<()> {
        match self {
            Guard::Off => files::remove(&paths.switch_guard()).map(drop),
            Guard::Maintenance => files::write_volatile(&paths.switch_guard(), b"maintenance", 0o644),
            Guard::All => files::write_volatile(&paths.switch_guard(), b"all", 0o644),
        }
    }

    /// The time since the guard was last stored.
    pub fn age(paths: &Paths) -> Option<Duration> {
        paths.switch_guard().metadata().ok()?.modified().ok()?.elapsed().ok()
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

    /// Checks a request other than `Apply`, for which there is [`Self::check_change`]. Fencing stays possible.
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

    const EVERY_GUARD: [Guard; 3] = [Guard::All, Guard::Maintenance, Guard::Off];

    /// Stores and loads each guard, and returns those under which `check` passes.
    fn guards_that_allow(check: impl Fn(Guard) -> Result<(), Message>) -> Vec<Guard> {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let allows = |guard: &Guard| {
            guard.store(&paths).unwrap();
            check(Guard::load(&paths)).is_ok()
        };
        EVERY_GUARD.into_iter().filter(allows).collect()
    }

    fn in_maintenance() -> Cib {
        let mut cib = Cib::empty();
        set_maintenance(&mut cib, Some("true"));
        cib
    }

    #[test]
    fn maintenance_mode_can_always_be_entered_and_kept() {
        for old in [Cib::empty(), in_maintenance()] {
            assert_eq!(guards_that_allow(|guard| guard.check_change(&old, &in_maintenance())), EVERY_GUARD);
        }
    }

    #[test]
    fn maintenance_mode_cannot_be_ended_during_a_switch() {
        let allowing = guards_that_allow(|guard| guard.check_change(&in_maintenance(), &Cib::empty()));
        assert_eq!(allowing, [Guard::Off]);
    }

    #[test]
    fn only_the_strictest_guard_refuses_other_configuration_changes() {
        let mut edited = in_maintenance();
        let configuration = edited.configuration_mut();
        edited.append(configuration, "tags");
        let allowing = guards_that_allow(|guard| guard.check_change(&in_maintenance(), &edited));
        assert_eq!(allowing, [Guard::Maintenance, Guard::Off]);
    }

    #[test]
    fn only_the_strictest_guard_refuses_ticket_changes() {
        let request = Request::SetTicket { ticket: "t".to_owned(), values: None };
        let allowing = guards_that_allow(|guard| guard.check_request(&request));
        assert_eq!(allowing, [Guard::Maintenance, Guard::Off]);
    }

    #[test]
    fn fencing_stays_possible() {
        let request = Request::ConfirmFenced { node: "n1".to_owned() };
        assert_eq!(guards_that_allow(|guard| guard.check_request(&request)), EVERY_GUARD);
    }

    #[test]
    fn an_unreadable_guard_is_the_strictest() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        // Even root cannot read a directory as a file.
        std::fs::create_dir_all(paths.switch_guard()).unwrap();
        assert_eq!(Guard::load(&paths), Guard::All);
    }
}
