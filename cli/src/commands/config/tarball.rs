//! Saves the tarballs that pcsd creates as files of the calling user.

use crate::Done;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine};
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

pub const EXTENSION: &str = ".tar.bz2";
/// Only the owner has access, because a tarball contains secrets.
const MODE: u32 = 0o600;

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

/// Writes the file with access for its owner only. An existing file is replaced only with `force`.
pub fn write(path: &str, bytes: &[u8], force: bool) -> Done {
    write_private(path, bytes, force)
        .map_err(|error| Failure::Message(format!("unable to write to '{path}': {error}")))
}

fn write_private(path: &str, bytes: &[u8], overwrite: bool) -> io::Result<()> {
    let mut options = OpenOptions::new();
    options.write(true).mode(MODE);
    if overwrite {
        options.create(true).truncate(true);
    } else {
        options.create_new(true);
    }
    let mut file = options.open(path)?;
    // A file that existed before still has its old mode.
    file.set_permissions(PermissionsExt::from_mode(MODE))?;
    file.write_all(bytes)
}
