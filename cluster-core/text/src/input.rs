//! Reads a file or standard input whole and returns it as UTF-8.
//!
//! Input past its limit is an error, never a truncated text: callers apply all of a file or nothing.

use crate::decode;
use memchr::memchr;
use std::fs::File;
use std::io::{self, BufRead, Error, ErrorKind, Read};
use std::path::Path;

const CIB_BYTES_MAX: u64 = 512 << 20;
const COMMANDS_BYTES_MAX: u64 = 64 << 20;
const SETTINGS_BYTES_MAX: u64 = 1 << 20;
const CHUNK_BYTES: u64 = 256 << 10;

/// The kind of input, which decides its size limit and whether CRLF is preserved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A CIB or a part of one. CRLF is preserved, because the file may be written back.
    Cib,
    /// A batch, a crm script or the JSON of `apply`. Every line ends with LF.
    Commands,
    /// corosync.conf, pcsd.toml, a certificate, a token. CRLF is preserved.
    Settings,
}

impl Kind {
    /// The size limit for this kind of input.
    pub fn bytes_max(self) -> u64 {
        match self {
            Kind::Cib => CIB_BYTES_MAX,
            Kind::Commands => COMMANDS_BYTES_MAX,
            Kind::Settings => SETTINGS_BYTES_MAX,
        }
    }
}

/// Reads a file, which may also be a device or a pipe.
pub fn file(path: impl AsRef<Path>, kind: Kind) -> io::Result<String> {
    let (file, size) = open(path.as_ref(), kind.bytes_max())?;
    decode_text(read_bounded(file, size, kind.bytes_max(), Content::Text)?, kind)
}

/// As [`file`]; `None` if the file does not exist.
pub fn optional_file(path: impl AsRef<Path>, kind: Kind) -> io::Result<Option<String>> {
    match file(path, kind) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

/// Reads standard input for `-`, otherwise the file.
pub fn file_or_stdin(path: impl AsRef<Path>, kind: Kind) -> io::Result<String> {
    if path.as_ref() == Path::new("-") { stdin(kind) } else { file(path, kind) }
}

/// Reads standard input to its end.
pub fn stdin(kind: Kind) -> io::Result<String> {
    stream(io::stdin().lock(), kind)
}

/// Reads and decodes a text from any reader.
pub fn stream(from: impl Read, kind: Kind) -> io::Result<String> {
    decode_text(read_bounded(from, 0, kind.bytes_max(), Content::Text)?, kind)
}

/// Reads a binary file, such as a key or an archive.
pub fn binary_file(path: impl AsRef<Path>, bytes_max: u64) -> io::Result<Vec<u8>> {
    let (file, size) = open(path.as_ref(), bytes_max)?;
    read_bounded(file, size, bytes_max, Content::Binary)
}

/// As [`binary_file`], from any reader.
pub fn binary_stream(from: impl Read, bytes_max: u64) -> io::Result<Vec<u8>> {
    read_bounded(from, 0, bytes_max, Content::Binary)
}

/// Reads one line of standard input, such as a password, without its line end.
pub fn stdin_line() -> io::Result<String> {
    let mut bytes = Vec::new();
    io::stdin().lock().take(SETTINGS_BYTES_MAX + 1).read_until(b'\n', &mut bytes)?;
    if bytes.len() as u64 > SETTINGS_BYTES_MAX {
        return Err(too_large(SETTINGS_BYTES_MAX));
    }
    let line = String::from_utf8(bytes).map_err(|_| Error::new(ErrorKind::InvalidData, "it is not UTF-8"))?;
    Ok(line.trim_start_matches(decode::BOM).trim_end_matches(['\r', '\n']).to_owned())
}

fn decode_text(bytes: Vec<u8>, kind: Kind) -> io::Result<String> {
    let text = decode::text(bytes).map_err(|problem| Error::new(ErrorKind::InvalidData, problem))?;
    Ok(if kind == Kind::Commands && text.contains('\r') { text.replace("\r\n", "\n") } else { text })
}

/// Opens a file, and returns it with its size, which is 0 for a pipe or a device.
fn open(path: &Path, bytes_max: u64) -> io::Result<(File, usize)> {
    let file = File::open(path)?;
    match file.metadata()?.len() {
        size if size > bytes_max => Err(too_large(bytes_max)),
        size => Ok((file, size as usize)),
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    Text,
    Binary,
}

/// Reads to the end, and fails beyond `bytes_max`. `size_hint` is the number of bytes to allocate at first.
fn read_bounded(
    mut from: impl Read,
    size_hint: usize,
    bytes_max: u64,
    content: Content,
) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(size_hint);
    loop {
        let chunk_start = bytes.len();
        let received = from.by_ref().take(CHUNK_BYTES).read_to_end(&mut bytes)?;
        if bytes.len() as u64 > bytes_max {
            return Err(too_large(bytes_max));
        }
        // Stops at the first block of a disk image or of /dev/zero instead of reading up to the limit.
        if content == Content::Text && memchr(0, &bytes[chunk_start..]).is_some() && decode::is_binary(&bytes)
        {
            return Err(Error::new(ErrorKind::InvalidData, decode::NO_TEXT));
        }
        // A terminal would wait for more input if it were read again after its end.
        if (received as u64) < CHUNK_BYTES {
            return Ok(bytes);
        }
    }
}

fn too_large(bytes_max: u64) -> Error {
    const MIB: u64 = 1 << 20;
    let limit = match bytes_max {
        bytes if bytes.is_multiple_of(MIB) => format!("{} MiB", bytes / MIB),
        bytes => format!("{bytes} bytes"),
    };
    Error::new(ErrorKind::FileTooLarge, format!("it is larger than the limit of {limit}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn input_past_the_limit_is_refused_not_truncated() {
        let read = |bytes: u64| stream(io::repeat(b'a').take(bytes), Kind::Settings);
        assert_eq!(read(1 << 20).unwrap().len(), 1 << 20);
        for bytes in [(1 << 20) + 1, u64::MAX] {
            assert_eq!(read(bytes).unwrap_err().to_string(), "it is larger than the limit of 1 MiB");
        }
        assert_eq!(binary_file("/dev/zero", 4096).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }

    #[test]
    fn binary_input_is_refused_as_text() {
        assert_eq!(file("/dev/zero", Kind::Cib).unwrap_err().to_string(), "it is no text");
    }

    #[test]
    fn only_files_that_are_written_back_keep_crlf() {
        assert_eq!(stream(&b"a\r\nb\r\n"[..], Kind::Commands).unwrap(), "a\nb\n");
        assert_eq!(stream(&b"a\r\nb\r\n"[..], Kind::Settings).unwrap(), "a\r\nb\r\n");
    }
}
