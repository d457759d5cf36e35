//! Encodes and decodes the messages of Pacemaker 2's IPC, as observed between its tools and daemons.
//!
//! A message is a header of ten 32-bit words in native byte order, then XML with a final NUL. Long XML is compressed
//! with bzip2. Words 0 to 5 are libqb's header: id, total length and error, each padded to 64 bits.

use std::io::{self, Read};

const HEADER_WORDS: usize = 10;
const HEADER_BYTES: usize = HEADER_WORDS * size_of::<u32>();
// Indexes of the header's words. The others are 0.
const ID_WORD: usize = 0;
const TOTAL_LENGTH_WORD: usize = 2;
const PLAIN_LENGTH_WORD: usize = 6;
/// The word is 0 if the XML is not compressed.
const COMPRESSED_LENGTH_WORD: usize = 7;
const FLAGS_WORD: usize = 8;
const VERSION_WORD: usize = 9;
// Bits of the header's flags.
const COMPRESSED: u32 = 0x1;
const WANTS_REPLY: u32 = 0x200;
/// The version of the message layout.
const VERSION: u32 = 1;
/// Longer messages are compressed. This size fits into the smallest buffer that a daemon offers.
const PLAIN_BYTES_MAX: usize = 120 << 10;

/// Encodes a request that expects a reply.
pub fn encode(id: u32, xml: &str) -> io::Result<Vec<u8>> {
    let mut body = [xml.as_bytes(), b"\0"].concat();
    let mut header = [0u32; HEADER_WORDS];
    header[ID_WORD] = id;
    header[PLAIN_LENGTH_WORD] = u32::try_from(body.len()).map_err(io::Error::other)?;
    header[FLAGS_WORD] = WANTS_REPLY;
    header[VERSION_WORD] = VERSION;
    if body.len() > PLAIN_BYTES_MAX {
        body = compress(&body)?;
        header[COMPRESSED_LENGTH_WORD] = body.len() as u32;
        header[FLAGS_WORD] |= COMPRESSED;
    }
    header[TOTAL_LENGTH_WORD] = (HEADER_BYTES + body.len()) as u32;
    Ok(header.into_iter().flat_map(u32::to_ne_bytes).chain(body).collect())
}

fn compress(plain: &[u8]) -> io::Result<Vec<u8>> {
    let mut compressed = Vec::new();
    bzip2::read::BzEncoder::new(plain, bzip2::Compression::fast()).read_to_end(&mut compressed)?;
    Ok(compressed)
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
    use fastrand::Rng;

    /// Random texts of several lengths. The last one is long enough to be compressed.
    fn texts(random: &mut Rng) -> [String; 4] {
        [0, 1, 500, PLAIN_BYTES_MAX].map(|length| (0..length).map(|_| random.alphanumeric()).collect())
    }

    #[test]
    fn messages_fit_the_buffer_and_survive_a_round_trip() {
        for text in texts(&mut Rng::with_seed(1)) {
            let message = encode(7, &text).unwrap();
            assert!(message.len() < PLAIN_BYTES_MAX);
            assert_eq!(decode(&message).unwrap(), (7, text));
        }
    }

    #[test]
    fn a_truncated_message_is_rejected() {
        let mut random = Rng::with_seed(1);
        for text in texts(&mut random) {
            let message = encode(7, &text).unwrap();
            for _ in 0..10 {
                let length = random.usize(..message.len() * 9 / 10);
                assert!(decode(&message[..length]).is_err());
            }
        }
    }

    #[test]
    fn a_random_header_is_rejected() {
        let mut random = Rng::with_seed(1);
        for text in texts(&mut random) {
            let mut message = encode(7, &text).unwrap();
            random.fill(&mut message[..HEADER_BYTES]);
            assert!(decode(&message).is_err());
        }
    }
}
