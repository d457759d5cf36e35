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
//! simulation's `wire_format` tests have the recorded messages of each supported release.

pub(crate) mod tree;

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::fmt;
use tree::Tree;

/// The protocol versions that this build supports: at least its own and that of the last release.
pub const SPEAKS: Versions = Versions(6, 6);

/// Stands for the versions of a peer whose heartbeats cannot be read.
pub(crate) const UNREADABLE: Versions = Versions(0, 0);

/// The initial size of an encoding's buffer, so that a short message needs only one allocation.
const INITIAL_BUFFER_BYTES: usize = 256;

/// The oldest and the newest version that a node understands.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Versions(pub u16, pub u16);

/// A node that names no version has version 1, and so is refused.
impl Default for Versions {
    fn default() -> Versions {
        Versions(1, 1)
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Versions(oldest, newest) = self;
        if oldest == newest { write!(f, "{oldest}") } else { write!(f, "{oldest} to {newest}") }
    }
}

impl Versions {
    /// The newest version that both support.
    pub fn common(self, other: Versions) -> Option<u16> {
        let (oldest, newest) = (self.0.max(other.0), self.1.min(other.1));
        (oldest <= newest).then_some(newest)
    }
}

// All formats, here and in `crate::kept`, share one deserializer (`Tree`) and one erased serializer. With generic ones
// for each format, the derived code would take longer to build than the rest of this crate.

/// Encodes a value as MessagePack with named fields.
pub fn write<T: Serialize>(value: &T) -> Vec<u8> {
    let value: &dyn erased_serde::Serialize = value;
    let mut bytes = Vec::with_capacity(INITIAL_BUFFER_BYTES);
    // This cannot fail: it writes plain data to memory, and all lengths are known.
    rmp_serde::encode::write_named(&mut bytes, value).map(|()| bytes).unwrap_or_default()
}

/// Decodes a value; `None` if the bytes are not one of this type.
pub fn read<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    T::deserialize(parse(bytes)?).ok()
}

/// Decodes a value of any type.
pub(crate) fn parse(bytes: &[u8]) -> Option<Tree<'_>> {
    rmp_serde::from_slice(bytes).ok()
}

/// Imitates a later version by adding an unknown field to the outermost struct.
#[cfg(debug_assertions)]
pub fn with_more(bytes: &[u8]) -> Vec<u8> {
    // The first byte of a short MessagePack map has the number of entries, and that of a short string its length.
    const EMPTY_MAP: u8 = 0x80;
    const LONGEST_SHORT_MAP: u8 = 0x8f;
    const STRING_LENGTH_MASK: u8 = 0x1f;

    let mut bytes = bytes.to_vec();
    // A map with one entry is an enum variant. Its fields follow the map's header, and the name with its header.
    let is_variant = bytes.first() == Some(&(EMPTY_MAP + 1));
    let fields_at = if is_variant { 2 + usize::from(bytes[1] & STRING_LENGTH_MASK) } else { 0 };
    if let Some(header) = bytes.get_mut(fields_at)
        && (EMPTY_MAP..LONGEST_SHORT_MAP).contains(&*header)
    {
        *header += 1;
        bytes.extend(write(&"later"));
        bytes.extend(write(&("a", 1, Some(Versions::default()))));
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

    fn old_move() -> Old {
        Old::Move { x: 7, part: Part { name: "a".into() } }
    }

    #[test]
    fn an_older_version_skips_unknown_fields() {
        let part = NewPart { tags: vec!["x".into()], name: "a".into() };
        assert_eq!(read(&write(&New::Move { part, speed: Some(3), x: 7 })), Some(old_move()));
    }

    #[test]
    fn a_newer_version_uses_defaults_for_missing_fields() {
        let part = NewPart { tags: Vec::new(), name: "a".into() };
        assert_eq!(read(&write(&old_move())), Some(New::Move { part, speed: None, x: 7 }));
    }

    #[test]
    fn variants_are_matched_by_name() {
        assert_eq!(read(&write(&New::Stay)), Some(Old::Stay));
        assert_eq!(read::<Old>(&write(&New::Jump("high".into()))), None);
    }

    #[test]
    fn bytes_that_are_not_messagepack_are_refused() {
        assert_eq!(read::<Old>(b"\xc1 not ours"), None);
    }

    #[test]
    fn the_newest_common_version_is_chosen() {
        assert_eq!(Versions(1, 2).common(Versions(2, 3)), Some(2));
        assert_eq!(Versions(1, 4).common(Versions(2, 3)), Some(3));
        assert_eq!(Versions(1, 1).common(Versions(2, 3)), None);
        assert_eq!(Versions(4, 5).common(Versions(2, 3)), None);
    }

    #[test]
    fn versions_are_shown_as_one_number_or_a_range() {
        assert_eq!(Versions(1, 1).to_string(), "1");
        assert_eq!(Versions(1, 2).to_string(), "1 to 2");
    }
}
