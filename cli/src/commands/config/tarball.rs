//! Saves the tarballs that pcsd creates as files of the calling user.

use crate::Done;
use crate::failure::Failure;
use base64::prelude::{BASE64_STANDARD, Engine};
use std::fs::OpenOptions;
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt};
use std::path::Path;

/// Decodes the base64 tarball in pcsd's response.
pub fn decode(encoded: &str) -> Result<Vec<u8>, Failure> {
    BASE64_STANDARD.decode(encoded).map_err(|_| Failure::message("the answer is no tarball"))
}

/// Refuses to overwrite an existing file without `force`.
pub fn refuse_overwrite(path: &str, force: bool) -> Done {
    if !force && Path::new(path).exists() {
        return Err(Failure::Message(format!("'{path}' already exists, use --force to overwrite")));
    }
    Ok(())
}

/// Writes the file with access for its owner only, because it contains secrets.
pub fn write(path: &str, bytes: &[u8], force: bool) -> Done {
    let write = || -> io::Result<()> {
        let mut options = OpenOptions::new();
        options.write(true).mode(0o600);
        if force {
            options.create(true).truncate(true);
        } else {
            options.create_new(true);
        }
        let mut file = options.open(path)?;
        file.set_permissions(PermissionsExt::from_mode(0o600))?;
        file.write_all(bytes)
    };
    write().map_err(|error| Failure::Message(format!("unable to write to '{path}': {error}")))
}
