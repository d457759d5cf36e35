//! Reads the CIB of a simulation from the live cluster, a file or stdin.

use crate::commands::status::model;
use crate::compat::store::{Store, shadow_path};
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use rhapsody_text::input::{self, Kind};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

/// The first bytes of a file that bzip2 has compressed.
const BZIP2_MAGIC: &[u8] = b"BZh";

/// The source of the CIB.
#[derive(Debug, PartialEq, Eq)]
pub enum Source {
    Live,
    File(String),
    Stdin,
}

impl Source {
    /// Returns the live cluster, or the file with which `CIB_shadow` or `CIB_file` replaces it.
    pub fn from_environment() -> Source {
        if let Ok(name) = std::env::var("CIB_shadow")
            && !name.is_empty()
        {
            return Source::File(shadow_path(&name).to_string_lossy().into_owned());
        }
        match std::env::var("CIB_file") {
            Ok(path) if !path.is_empty() => Source::from_path(&path),
            _ => Source::Live,
        }
    }

    /// Returns the file, or stdin for `-`.
    pub fn from_path(path: &str) -> Source {
        if path == "-" { Source::Stdin } else { Source::File(path.to_owned()) }
    }

    /// Returns the source's name for messages.
    pub fn name(&self) -> &str {
        match self {
            Source::Live => "the live CIB",
            Source::File(path) => path,
            Source::Stdin => "standard input",
        }
    }

    /// Returns the text of the CIB.
    pub fn read(&self) -> Result<String, Failure> {
        match self {
            Source::Live => read_live(),
            Source::File(path) => read_file(Path::new(path)).map_err(Failure::Message),
            Source::Stdin => read_decompressed(io::stdin().lock())
                .map_err(|error| Failure::Message(format!("cannot read {}: {error}", self.name()))),
        }
    }
}

fn read_live() -> Result<String, Failure> {
    // The engine is tried first, because booth's handlers run as hacluster, without a token and perhaps without pcsd.
    if let Ok(text) = Store::open("crm_simulate").and_then(|mut store| store.text()) {
        return Ok(text);
    }
    let (options, _) = Options::parse(Vec::new()).map_err(Failure::Message)?;
    model::live_text(&mut Context::new(options))
}

/// Reads a CIB file, which may be compressed.
pub fn read_file(path: &Path) -> Result<String, String> {
    File::open(path)
        .and_then(read_decompressed)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// Reads text that may be compressed with bzip2, as the saved inputs of transitions are.
pub fn read_decompressed(mut reader: impl Read) -> io::Result<String> {
    let mut magic = Vec::new();
    reader.by_ref().take(BZIP2_MAGIC.len() as u64).read_to_end(&mut magic)?;
    let stream = magic.as_slice().chain(reader);
    if magic == BZIP2_MAGIC {
        input::stream(bzip2::read::BzDecoder::new(stream), Kind::Cib)
    } else {
        input::stream(stream, Kind::Cib)
    }
}
