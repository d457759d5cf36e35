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
const BZIP2_MAGIC: &[u8] = b"BZh";

/// The kind of input, which decides its size limit and whether CRLF is preserved.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// A CIB or a part of one. It may be compressed with bzip2, as the saved inputs of transitions are. CRLF is
    /// preserved, because the file may be written back.
    Cib,
    /// A batch, a crm script or the JSON of `apply`. Every line ends with LF.
    Commands,
    /// corosync.conf, pcsd.toml, a certificate, a token. CRLF is preserved.
    Settings,
    /// keepalived.conf, in which `#` and `!` begin a comment also within a word.
    Keepalived,
}

impl Kind {
    /// The size limit for this kind of input.
    pub fn bytes_max(self) -> u64 {
        match self {
            Kind::Cib => CIB_BYTES_MAX,
            Kind::Commands => COMMANDS_BYTES_MAX,
            Kind::Settings | Kind::Keepalived => SETTINGS_BYTES_MAX,
        }
    }
}

/// Reads a file, which may also be a device or a pipe.
pub fn file(path: impl AsRef<Path>, kind: Kind) -> io::Result<String> {
    let (file, size) = open(path.as_ref(), kind.bytes_max())?;
    read_text(file, size, kind, kind.bytes_max())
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
    read_text(from, 0, kind, kind.bytes_max())
}

/// Whether `path` is a regular file that a reader of a CIB decompresses.
pub fn is_compressed(path: &Path) -> bool {
    path.is_file() && File::open(path).and_then(read_magic).is_ok_and(|magic| magic == BZIP2_MAGIC)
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

/// The limit applies after decompression.
fn read_text(mut from: impl Read, size_hint: usize, kind: Kind, bytes_max: u64) -> io::Result<String> {
    let magic = read_magic(&mut from)?;
    // A terminal would wait for more input if it were read again after its end.
    let has_ended = magic.len() < BZIP2_MAGIC.len();
    let whole = magic.as_slice().chain(from.take(if has_ended { 0 } else { u64::MAX }));
    let bytes = if kind == Kind::Cib && magic == BZIP2_MAGIC {
        read_bounded(bzip2::read::MultiBzDecoder::new(whole), 0, bytes_max, Content::Text)
            .map_err(|error| Error::new(error.kind(), format!("decompression failed: {error}")))?
    } else {
        read_bounded(whole, size_hint, bytes_max, Content::Text)?
    };
    decode_text(bytes, kind)
}

fn read_magic(from: impl Read) -> io::Result<Vec<u8>> {
    let mut magic = Vec::new();
    from.take(BZIP2_MAGIC.len() as u64).read_to_end(&mut magic)?;
    Ok(magic)
}

fn decode_text(bytes: Vec<u8>, kind: Kind) -> io::Result<String> {
    let text = decode::text(bytes, kind).map_err(|problem| Error::new(ErrorKind::InvalidData, problem))?;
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
        if content == Content::Text && memchr(0, &bytes[chunk_start..]).is_some() {
            decode::check_zero_bytes(&bytes)
                .map_err(|problem| Error::new(ErrorKind::InvalidData, problem))?;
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

    fn compress(text: &str) -> Vec<u8> {
        binary_stream(bzip2::read::BzEncoder::new(text.as_bytes(), bzip2::Compression::fast()), u64::MAX)
            .unwrap()
    }

    #[test]
    fn the_limit_of_a_compressed_cib_applies_to_its_text() {
        let read = |bytes: usize| read_text(&compress(&"a".repeat(bytes))[..], 0, Kind::Cib, 1000);
        assert_eq!(read(1000).unwrap().len(), 1000);
        assert_eq!(read(1001).unwrap_err().kind(), ErrorKind::FileTooLarge);
    }

    #[test]
    fn a_compressed_cib_is_read_whole_or_not_at_all() {
        // Parallel compressors write several streams.
        let parts = [compress("<cib>"), compress("</cib>")].concat();
        assert_eq!(stream(&parts[..], Kind::Cib).unwrap(), "<cib></cib>");
        let packed = compress("<cib/>");
        for at in BZIP2_MAGIC.len()..packed.len() {
            assert!(stream(&packed[..at], Kind::Cib).is_err(), "cut at {at}");
            let mut damaged = packed.clone();
            damaged[at] ^= 0x10;
            assert!(
                stream(&damaged[..], Kind::Cib).ok().is_none_or(|text| text == "<cib/>"),
                "changed at {at}"
            );
        }
        assert_eq!(stream(&b"BZ"[..], Kind::Cib).unwrap(), "BZ");
        assert_eq!(stream(&b"BZh-token"[..], Kind::Settings).unwrap(), "BZh-token");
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
