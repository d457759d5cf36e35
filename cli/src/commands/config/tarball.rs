//! Saves the tarballs that pcsd creates as files of the calling user.

use crate::Done;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::text_file;
use std::path::Path;

pub const EXTENSION: &str = ".tar.bz2";

/// Decodes the base64 tarball in pcsd's response.
pub fn decode(encoded: &str) -> Result<Vec<u8>, Failure> {
    BASE64_STANDARD.decode(encoded).map_err(|_| Failure::message("the response is not a tarball"))
}

/// Refuses to overwrite an existing file without `force`.
pub fn refuse_overwrite(path: &str, force: bool) -> Done {
    if !force && Path::new(path).exists() {
        return Err(Failure::Message(format!("'{path}' already exists, use --force to overwrite")));
    }
    Ok(())
}

/// Writes the file with access for its owner only, because it contains secrets. An existing file is replaced only with `force`.
pub fn write(path: &str, bytes: &[u8], force: bool) -> Done {
    text_file::write_private(Path::new(path), bytes, force)
        .map_err(|error| Failure::Message(format!("unable to write to '{path}': {error}")))
}
