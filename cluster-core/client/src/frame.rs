//! Frames of the local sockets: four bytes big-endian length, then one JSON value.

use rhapsody_protocol::FRAME_BYTES_MAX;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::{self, Read, Write};

/// The size of the length prefix.
const LENGTH_BYTES: usize = 4;
/// The number of bytes that is allocated at most before any of a frame's body has arrived.
const INITIAL_CAPACITY: usize = 64 << 10;

/// A failure to read or write a frame.
#[derive(Debug, thiserror::Error)]
pub enum FrameError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("a frame of {0} bytes is longer than allowed")]
    TooLong(usize),
    #[error("{0}")]
    Json(#[from] serde_json::Error),
}

/// Reads one frame. A connection that ends between frames is `UnexpectedEof`.
pub fn read<T: DeserializeOwned>(from: &mut impl Read) -> Result<T, FrameError> {
    read_bounded(from, FRAME_BYTES_MAX)
}

/// Reads one frame of at most `bytes_max`.
pub fn read_bounded<T: DeserializeOwned>(from: &mut impl Read, bytes_max: usize) -> Result<T, FrameError> {
    let mut length = [0; LENGTH_BYTES];
    from.read_exact(&mut length)?;
    let length = u32::from_be_bytes(length) as usize;
    if length > bytes_max {
        return Err(FrameError::TooLong(length));
    }
    // The buffer grows as the bytes arrive, so that a large length alone allocates little.
    let mut body = Vec::with_capacity(length.min(INITIAL_CAPACITY));
    from.take(length as u64).read_to_end(&mut body)?;
    if body.len() < length {
        return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
    }
    Ok(serde_json::from_slice(&body)?)
}

/// Serializes a value as one frame, with its length prefix.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, FrameError> {
    let mut bytes = vec![0; LENGTH_BYTES];
    serde_json::to_writer(&mut bytes, value)?;
    let length = bytes.len() - LENGTH_BYTES;
    if length > FRAME_BYTES_MAX {
        return Err(FrameError::TooLong(length));
    }
    bytes[..LENGTH_BYTES].copy_from_slice(&(length as u32).to_be_bytes());
    Ok(bytes)
}

/// Writes one frame. The prefix and the body are passed to the writer together, to save a system call.
pub fn write<T: Serialize>(to: &mut impl Write, value: &T) -> Result<(), FrameError> {
    to.write_all(&encode(value)?)?;
    Ok(())
}
