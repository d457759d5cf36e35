//! A fast pass over the source before it is parsed. It refuses forbidden characters, and sizes the arenas.

use super::{Failure, Parser};
use crate::chars::{NONCHARACTER_LEAD, NONCHARACTERS, is_forbidden_control};

/// Short enough that the counts of a chunk fit into a `u8`.
const CHUNK_BYTES: usize = 128;
/// At most one node is reserved for this many bytes of source, because hostile input may consist only of `<`.
const SOURCE_BYTES_PER_NODE: usize = 16;
/// At most one attribute is reserved for this many bytes of source, because hostile input may consist only of `=`.
const SOURCE_BYTES_PER_ATTR: usize = 8;

impl Parser<'_> {
    /// Refuses characters that XML forbids, and reserves enough space that the arenas rarely have to grow.
    pub(super) fn prescan(&mut self) -> Result<(), Failure> {
        let counts = count_bytes(self.src.as_bytes());
        if counts.may_have_forbidden
            && let Some(offset) = find_forbidden(self.src)
        {
            return Err(Failure { offset, message: "a character that XML does not allow".to_owned() });
        }
        self.nodes.reserve_exact(counts.opening_brackets.min(self.src.len() / SOURCE_BYTES_PER_NODE));
        self.attrs.reserve_exact(counts.equals_signs.min(self.src.len() / SOURCE_BYTES_PER_ATTR));
        Ok(())
    }
}

#[derive(Default)]
struct ByteCounts {
    /// Some byte may begin a forbidden character, so the slower, exact search is needed.
    may_have_forbidden: bool,
    /// An upper bound for the number of nodes.
    opening_brackets: usize,
    /// An upper bound for the number of attributes.
    equals_signs: usize,
}

fn count_bytes(bytes: &[u8]) -> ByteCounts {
    let mut counts = ByteCounts::default();
    for chunk in bytes.chunks(CHUNK_BYTES) {
        // This loop uses only bytes and needs no branches, so that the compiler can vectorize it.
        let (mut is_suspect, mut opening_brackets, mut equals_signs) = (0u8, 0u8, 0u8);
        for &b in chunk {
            is_suspect |= u8::from(b == NONCHARACTER_LEAD)
                | u8::from(b < b' ' && b != b'\n' && b != b'\t' && b != b'\r');
            opening_brackets += u8::from(b == b'<');
            equals_signs += u8::from(b == b'=');
        }
        counts.may_have_forbidden |= is_suspect != 0;
        counts.opening_brackets += usize::from(opening_brackets);
        counts.equals_signs += usize::from(equals_signs);
    }
    counts
}

/// The offset of the first character that XML forbids.
fn find_forbidden(source: &str) -> Option<usize> {
    source.bytes().enumerate().position(|(at, b)| {
        is_forbidden_control(b) || (b == NONCHARACTER_LEAD && source[at..].starts_with(NONCHARACTERS))
    })
}
