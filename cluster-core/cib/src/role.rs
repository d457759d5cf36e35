//! The roles of resource instances.

use std::fmt;

/// The current or target role of a resource instance. The variants are ordered as the scheduler compares them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub enum Role {
    #[default]
    Unknown,
    Stopped,
    Started,
    Unpromoted,
    Promoted,
}

impl Role {
    /// Parses a role, ignoring case. The legacy names `Master` and `Slave` are accepted.
    pub fn parse(text: &str) -> Option<Role> {
        const NAMES: [(&str, Role); 7] = [
            ("Unknown", Role::Unknown),
            ("Stopped", Role::Stopped),
            ("Started", Role::Started),
            ("Unpromoted", Role::Unpromoted),
            ("Promoted", Role::Promoted),
            ("Slave", Role::Unpromoted),
            ("Master", Role::Promoted),
        ];
        NAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(text)).map(|(_, role)| *role)
    }

    pub fn as_str(self) -> &'static str {
        match self {
            Role::Unknown => "Unknown",
            Role::Stopped => "Stopped",
            Role::Started => "Started",
            Role::Unpromoted => "Unpromoted",
            Role::Promoted => "Promoted",
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[test]
fn current_and_legacy_names_are_parsed_in_any_case() {
    assert_eq!(Role::parse("master"), Some(Role::Promoted));
    assert_eq!(Role::parse("UNPROMOTED"), Some(Role::Unpromoted));
    assert_eq!(Role::parse(""), None);
}

#[test]
fn promoted_ranks_above_started() {
    assert!(Role::Promoted > Role::Started);
}
