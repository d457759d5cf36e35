//! The encoding of all traffic between nodes, which neighbouring versions must be able to read.
//!
//! Heartbeats, the channel's packets and the messages in them are MessagePack with named fields. A reader skips unknown
//! fields, and uses defaults for missing ones. So these rules apply:
//!
//! - A new field has `#[serde(default)]`, and its absence means what the message meant before.
//! - No field changes its meaning, type or name.
//! - An unreadable message (an unknown kind, or a new enum variant) is counted and ignored. That is not enough for an
//!   [`Entry`](crate::replica::entry::Entry), or for anything that all members must do alike. Then raise the newest
//!   version in [`SPEAKS`], and send the new message only in a [view](crate::membership::view::View::version) of that
//!   version.
//!
//! A view has the newest version that all its members support, so the version rises when the last member rejoins after
//! its upgrade. Nodes with no version in common count as disconnected ([`heartbeat`](crate::heartbeat)). The
//! simulation's `wire_format` tests have the recorded messages of each release.

pub(crate) mod tree;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::fmt;
use tree::Tree;

/// The protocol versions that this build supports: at least its own and the one before. Version 2 added the quorum
/// device.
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
    /// The newest version that both support.
    pub fn common(self, other: Versions) -> Option<u16> {
        let newest = self.1.min(other.1);
        (newest >= self.0.max(other.0)).then_some(newest)
    }
}

// All formats, here and in `crate::kept`, share one deserializer (`Tree`) and one erased serializer. With generic ones
// for each format, the derived code would take longer to build than the rest of this crate.

/// Encodes a value as MessagePack with named fields.
pub fn write<T: Serialize>(value: &T) -> Vec<u8> {
    let value: &dyn erased_serde::Serialize = value;
    // This cannot fail: it writes plain data to memory, and all lengths are known.
    let mut bytes = Vec::with_capacity(256);
    rmp_serde::encode::write_named(&mut bytes, value).map(|()| bytes).unwrap_or_default()
}

/// Decodes a value; `None` if the bytes are not one of this type.
pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    T::deserialize(rmp_serde::from_slice::<Tree>(bytes).ok()?).ok()
}

/// Imitates a later version by adding an unknown field to the outermost struct.
#[cfg(debug_assertions)]
pub fn with_more(bytes: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    // A map with one entry is an enum variant. Skip its name to reach its fields.
    let at = if bytes.first() == Some(&0x81) { 2 + usize::from(bytes[1] & 0x1f) } else { 0 };
    if let Some(fields) = bytes.get_mut(at).filter(|fields| (0x80..0x8f).contains(&**fields)) {
        *fields += 1;
        bytes.extend([write(&"later"), write(&("a", 1, Some(Versions::default())))].concat());
    }
    bytes
}

/// For `skip_serializing_if` on fields that usually have their default value.
pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum Old {
        Move { x: u32, part: Part },
        Stay,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Part {
        name: String,
    }

    /// The same type in a later version, with one more variant and one more field in each struct.
    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    enum New {
        Jump(String),
        Move {
            part: NewPart,
            #[serde(default)]
            speed: Option<u32>,
            x: u32,
        },
        Stay,
    }

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct NewPart {
        #[serde(default)]
        tags: Vec<String>,
        name: String,
    }

    #[test]
    fn neighbouring_versions_understand_each_other() {
        let old = Old::Move { x: 7, part: Part { name: "a".into() } };
        let part = |tags: &[&str]| NewPart {
            tags: tags.iter().map(|tag| (*tag).to_owned()).collect(),
            name: "a".into(),
        };
        let new = New::Move { part: part(&["x"]), speed: Some(3), x: 7 };
        assert_eq!(read::<Old>(&write(&new)), Some(old));
        let old = write(&Old::Move { x: 7, part: Part { name: "a".into() } });
        assert_eq!(read(&old), Some(New::Move { part: part(&[]), speed: None, x: 7 }));
        assert_eq!(read(&write(&New::Stay)), Some(Old::Stay));
        assert_eq!(read::<Old>(&write(&New::Jump("high".into()))), None);
        assert_eq!(read::<Old>(b"\xc1 not ours"), None);
    }

    #[test]
    fn the_newest_common_version_is_chosen() {
        let common = |a: (u16, u16), b: (u16, u16)| Versions(a.0, a.1).common(Versions(b.0, b.1));
        assert_eq!(common((1, 2), (2, 3)), Some(2));
        assert_eq!(common((1, 4), (2, 3)), Some(3));
        assert_eq!(common((1, 1), (2, 3)), None);
        assert_eq!(common((4, 5), (2, 3)), None);
        assert_eq!((Versions(1, 1).to_string(), Versions(1, 2).to_string()), ("1".into(), "1 to 2".into()));
    }
}
