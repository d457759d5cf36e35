//! Messages of Pacemaker 2's IPC, as observed between its tools and daemons: ten words in native byte order,
//! then XML with a final NUL, compressed with bzip2 if it is long.

use std::io::{self, Read};

const HEADER_BYTES: usize = 40;
// Indexes of the header's words.
const ID_WORD: usize = 0;
const PLAIN_LENGTH_WORD: usize = 6;
const COMPRESSED_LENGTH_WORD: usize = 7;
// Bits of the header's flags.
const COMPRESSED: u32 = 0x1;
const WANTS_REPLY: u32 = 0x200;
const VERSION: u32 = 1;
/// Longer messages are compressed. This size fits into the smallest buffer that a daemon offers.
const PLAIN_BYTES_MAX: usize = 120 << 10;

pub fn encode(id: u32, xml: &str) -> io::Result<Vec<u8>> {
    let mut body = [xml.as_bytes(), b"\0"].concat();
    let plain_length = u32::try_from(body.len()).map_err(io::Error::other)?;
    let (mut compressed_length, mut flags) = (0, WANTS_REPLY);
    if body.len() > PLAIN_BYTES_MAX {
        let text = std::mem::take(&mut body);
        bzip2::read::BzEncoder::new(text.as_slice(), bzip2::Compression::fast()).read_to_end(&mut body)?;
        (compressed_length, flags) = (body.len() as u32, flags | COMPRESSED);
    }
    let total_length = (HEADER_BYTES + body.len()) as u32;
    // The first six words are libqb's header: id, size and error, each padded to 64 bits.
    let header = [id, 0, total_length, 0, 0, 0, plain_length, compressed_length, flags, VERSION];
    Ok(header.into_iter().flat_map(u32::to_ne_bytes).chain(body).collect())
}

/// Returns the message's id and its XML.
pub fn decode(message: &[u8]) -> io::Result<(u32, String)> {
    let malformed = || io::Error::new(io::ErrorKind::InvalidData, "malformed IPC message");
    let (header, body) = message.split_at_checked(HEADER_BYTES).ok_or_else(malformed)?;
    let word = |index: usize| u32::from_ne_bytes(header.as_chunks().0[index]);
    let (plain_length, compressed_length) =
        (word(PLAIN_LENGTH_WORD) as usize, word(COMPRESSED_LENGTH_WORD) as usize);
    if plain_length > rhapsody_xml::MAX_BYTES {
        return Err(malformed());
    }
    let mut text = Vec::new();
    if compressed_length == 0 {
        text.extend_from_slice(body);
    } else {
        bzip2::read::BzDecoder::new(body).take(plain_length as u64).read_to_end(&mut text)?;
    }
    if text.len() != plain_length || text.pop() != Some(0) {
        return Err(malformed());
    }
    Ok((word(ID_WORD), String::from_utf8(text).map_err(|_| malformed())?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_survive_a_round_trip_and_truncation_is_detected() {
        let mut random = fastrand::Rng::with_seed(1);
        for length in [0, 1, 500, PLAIN_BYTES_MAX] {
            let text: String = std::iter::repeat_with(|| random.alphanumeric()).take(length).collect();
            let mut message = encode(7, &text).unwrap();
            assert!(message.len() < PLAIN_BYTES_MAX);
            assert_eq!(decode(&message).unwrap(), (7, text));
            for _ in 0..10 {
                assert!(decode(&message[..random.usize(..message.len() * 9 / 10)]).is_err());
            }
            random.fill(&mut message[..HEADER_BYTES]);
            assert!(decode(&message).is_err());
        }
    }
}
