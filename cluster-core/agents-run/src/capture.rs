//! Collects the output of a program, up to a limit.

use std::io::{self, Read};

const CHUNK_BYTES: usize = 16 << 10;

/// The kept part of one stream.
pub(crate) struct Capture {
    bytes: Vec<u8>,
    bytes_max: usize,
    /// Whether the last bytes are kept, instead of the first.
    from_end: bool,
    /// Some output was dropped.
    cut: bool,
}

impl Capture {
    /// Keeps the first `bytes_max` bytes.
    pub fn beginning(bytes_max: usize) -> Capture {
        Capture { bytes: Vec::new(), bytes_max, from_end: false, cut: false }
    }

    /// Keeps the last `bytes_max` bytes.
    pub fn end(bytes_max: usize) -> Capture {
        Capture { bytes: Vec::new(), bytes_max, from_end: true, cut: false }
    }

    fn append(&mut self, chunk: &[u8]) {
        if self.from_end {
            self.bytes.extend_from_slice(chunk);
            // The excess is dropped in large pieces, so that a flood does not move the buffer at each read.
            if self.bytes.len() > self.bytes_max.saturating_mul(2).max(CHUNK_BYTES) {
                self.drop_excess();
            }
        } else {
            let room = self.bytes_max - self.bytes.len().min(self.bytes_max);
            self.cut |= room < chunk.len();
            self.bytes.extend_from_slice(&chunk[..room.min(chunk.len())]);
        }
    }

    fn drop_excess(&mut self) {
        let excess = self.bytes.len().saturating_sub(self.bytes_max);
        self.cut |= excess > 0;
        self.bytes.drain(..excess);
    }

    /// Reads from a non-blocking pipe until it is empty, or until `bytes_max` is reached, which the last chunk may
    /// exceed. Returns whether the stream is still open. A read error counts as its end.
    pub fn fill(&mut self, mut pipe: impl Read, bytes_max: usize) -> bool {
        let mut chunk = [0; CHUNK_BYTES];
        let mut read_bytes = 0;
        while read_bytes < bytes_max {
            match pipe.read(&mut chunk) {
                Ok(0) => return false,
                Ok(n) => {
                    read_bytes += n;
                    self.append(&chunk[..n]);
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return error.kind() == io::ErrorKind::WouldBlock,
            }
        }
        true
    }

    /// The kept text, in which invalid UTF-8 is replaced, and whether some output was dropped.
    pub fn finish(mut self) -> (String, bool) {
        if self.from_end {
            self.drop_excess();
        }
        (String::from_utf8_lossy(&self.bytes).into_owned(), self.cut)
    }
}
