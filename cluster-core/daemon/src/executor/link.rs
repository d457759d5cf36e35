//! The executor's end of its connection to the node process. It reads and writes frames without blocking.

use super::protocol::{FRAME_BYTES_MAX, ToExecutor, ToNode};
use anyhow::{anyhow, bail};
use rhapsody_client::frame;
use std::io::{self, Read, Write};
use std::os::unix::net::UnixStream;

/// A frame begins with the length of its body, as a big-endian `u32`.
const LENGTH_BYTES: usize = size_of::<u32>();
const READ_CHUNK_BYTES: usize = 16 << 10;

pub struct Link {
    pub stream: UnixStream,
    /// Received bytes that do not form a whole frame yet.
    incoming: Vec<u8>,
    /// Bytes that the socket has not accepted yet.
    outgoing: Vec<u8>,
}

impl Link {
    pub fn new(stream: UnixStream) -> io::Result<Link> {
        stream.set_nonblocking(true)?;
        Ok(Link { stream, incoming: Vec::new(), outgoing: Vec::new() })
    }

    pub fn wants_to_write(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Queues a message, and writes as much as the socket accepts.
    pub fn send(&mut self, message: &ToNode) -> anyhow::Result<()> {
        self.outgoing.extend(frame::encode(message)?);
        if self.outgoing.len() > FRAME_BYTES_MAX {
            bail!("the node process does not read");
        }
        self.flush()
    }

    pub fn flush(&mut self) -> anyhow::Result<()> {
        while !self.outgoing.is_empty() {
            match self.stream.write(&self.outgoing) {
                Ok(written) => drop(self.outgoing.drain(..written)),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Returns the messages that have arrived. An error means that the connection has ended after those messages.
    pub fn receive(&mut self) -> (Vec<ToExecutor>, anyhow::Result<()>) {
        let read_result = self.read_available();
        let mut messages = Vec::new();
        let parse_result = self.take_frames(&mut messages);
        (messages, read_result.and(parse_result))
    }

    fn read_available(&mut self) -> anyhow::Result<()> {
        let mut chunk = [0; READ_CHUNK_BYTES];
        loop {
            match self.stream.read(&mut chunk) {
                Ok(0) => bail!("closed"),
                Ok(length) => self.incoming.extend_from_slice(&chunk[..length]),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(()),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Moves the complete frames from `incoming` to `messages`, up to the first invalid one.
    fn take_frames(&mut self, messages: &mut Vec<ToExecutor>) -> anyhow::Result<()> {
        let mut consumed = 0;
        let result = loop {
            let rest = &self.incoming[consumed..];
            let Some((length_prefix, body)) = rest.split_first_chunk::<LENGTH_BYTES>() else { break Ok(()) };
            let length = u32::from_be_bytes(*length_prefix) as usize;
            if length > FRAME_BYTES_MAX {
                break Err(anyhow!("a frame of {length} bytes"));
            }
            let Some(body) = body.get(..length) else { break Ok(()) };
            consumed += LENGTH_BYTES + length;
            match serde_json::from_slice(body) {
                Ok(message) => messages.push(message),
                Err(error) => break Err(anyhow!("not understood: {error}")),
            }
        };
        self.incoming.drain(..consumed);
        result
    }
}
