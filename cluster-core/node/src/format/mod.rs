//! How nodes write what they say to each other, so that nodes of neighbouring versions understand it.
//!
//! MessagePack with the names of the fields: beats, the packets of the ordered channel, and the messages
//! in them. What a reader does not know it skips, and what it misses has a default. Therefore
//!
//! - a new field has `#[serde(default)]`, and without it everything means what it meant before;
//! - no field changes its meaning, its type or its name;
//! - a message that cannot be read (of an unknown kind, or with a new value of an enum in it) is counted
//!   and ignored. Where that will not do, and this is so for every [`Entry`](crate::replica::entry::Entry)
//!   and for whatever all members must do alike, [`SPEAKS`]`.newest` rises by one, and the new is said only
//!   where the [view](crate::membership::view::View::version) has that version.
//!
//! A view has the newest version that all its members understand. When the last of them was upgraded it
//! comes back into a new view, and from there on the new is said. Nodes that have no version in common do
//! not hear each other ([`heartbeat`](crate::heartbeat)). `testdata/spoken/` has what each version said.

pub(crate) mod tree;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::fmt;
use tree::Tree;

/// What this build understands: at least its own version and the one before. Version 2 counts a quorum device.
pub const SPEAKS: Versions = Versions(1, 3);

/// The protocol before versions were negotiated. It is recognised, but not supported.
pub(crate) const VERSION_0: Versions = Versions(0, 0);

/// The oldest and the newest version that a node understands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions(pub u16, pub u16);

/// A node that names no version has version 1.
impl Default for Versions {
    fn default() -> Versions {
        Versions(1, 1)
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == self.1 { write!(f, "{}", self.0) } else { write!(f, "{} to {}", self.0, self.1) }
    }
}

impl Versions {
    /// The newest that both understand.
    pub fn common(self, other: Versions) -> Option<u16> {
        let newest = self.1.min(other.1);
        (newest >= self.0.max(other.0)).then_some(newest)
    }
}

// There is one reader and one writer of each type for all formats, here and for what is [kept](crate::kept):
// a [`Tree`], and an erased serializer. Otherwise they take longer to build than all else in this crate.

pub fn write<T: Serialize>(value: &T) -> Vec<u8> {
    let value: &dyn erased_serde::Serialize = value;
    // Plain data into memory, nowhere of unknown length: there is nothing to fail on.
    let mut bytes = Vec::with_capacity(256);
    rmp_serde::encode::write_named(&mut bytes, value).map(|()| bytes).unwrap_or_default()
}

pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    T::deserialize(rmp_serde::from_slice::<Tree>(bytes).ok()?).ok()
}

/// As a later version may say it: the outermost struct has a field that is not known yet.
#[cfg(debug_assertions)]
pub fn with_more(bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    // A map of one is the name of a message, and what it has.
    let at = if bytes.first() == Some(&0x81) { 2 + usize::from(bytes[1] & 0x1f) } else { 0 };
    if let Some(fields) = bytes.get_mut(at).filter(|fields| (0x80..0x8f).contains(&**fields)) {
        *fields += 1;
        bytes.extend([write(&"later"), write(&("a", 1, Some(Versions::default())))].concat());
    }
    bytes
}

/// For fields that mostly say nothing: they are left out then.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Today {
        Move { x: u32, part: Part },
        Stay,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Part {
        name: String,
    }

    /// The same with a field more in each struct, and a message more.
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Tomorrow {
        Jump(String),
        Move {
            part: TomorrowsPart,
            #[serde(default)]
            speed: Option<u32>,
            x: u32,
        },
        Stay,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct TomorrowsPart {
        #[serde(default)]
        tags: Vec<String>,
        name: String,
    }

    #[test]
    fn neighbouring_versions_understand_each_other() {
        let today = Today::Move { x: 7, part: Part { name: "a".into() } };
        let part = |tags: &[&str]| TomorrowsPart {
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
            name: "a".into(),
        };
        let tomorrow = Tomorrow::Move { part: part(&["x"]), speed: Some(3), x: 7 };
        assert_eq!(read::<Today>(&write(&tomorrow)), Some(today));
        let today = write(&Today::Move { x: 7, part: Part { name: "a".into() } });
        assert_eq!(read(&today), Some(Tomorrow::Move { part: part(&[]), speed: None, x: 7 }));
        assert_eq!(read(&write(&Tomorrow::Stay)), Some(Today::Stay));
        assert_eq!(read::<Today>(&write(&Tomorrow::Jump("high".into()))), None);
        assert_eq!(read::<Today>(b"\xc1 not ours"), None);
    }

    #[test]
    fn the_newest_common_version_counts() {
        let common = |a: (u16, u16), b: (u16, u16)| Versions(a.0, a.1).common(Versions(b.0, b.1));
        assert_eq!(common((1, 2), (2, 3)), Some(2));
        assert_eq!(common((1, 4), (2, 3)), Some(3));
        assert_eq!(common((1, 1), (2, 3)), None);
        assert_eq!(common((4, 5), (2, 3)), None);
        assert_eq!((Versions(1, 1).to_string(), Versions(1, 2).to_string()), ("1".into(), "1 to 2".into()));
    }
}
