//! The two files of one secret, as Pacemaker keeps them: the value, and its MD5 checksum.

use anyhow::{Context, Result};
use rhapsody_agents_run::local_secrets::{CHECKSUM_SUFFIX, read_line};
use rhapsody_cib::digest::md5_hex;
use rhapsody_engine::files::names_in;
use rhapsody_host::files;
use rhapsody_host::state::{self, StateFile};
use rhapsody_requests::secrets::SecretName;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

pub struct SecretFiles {
    /// The directory of all secrets.
    root: PathBuf,
    /// The directory of the resource's secrets.
    directory: PathBuf,
    parameter: String,
    value: PathBuf,
    checksum: PathBuf,
}

impl SecretFiles {
    /// The name must be [valid](super::store::check_name).
    pub fn new(root: &Path, name: &SecretName) -> SecretFiles {
        let (directory, parameter) = (root.join(&name.resource), name.parameter.clone());
        let (value, checksum) =
            (directory.join(&parameter), directory.join(format!("{parameter}{CHECKSUM_SUFFIX}")));
        SecretFiles { root: root.to_owned(), directory, parameter, value, checksum }
    }

    pub fn path(&self) -> &Path {
        &self.value
    }

    /// Another file of this secret. No secret's name begins with a dot.
    fn hidden(&self, suffix: &str) -> PathBuf {
        self.directory.join(format!(".{}{suffix}", self.parameter))
    }

    pub fn read_value(&self) -> StateFile<String> {
        read_line(&self.value)
    }

    /// `None` if there is no checksum.
    pub fn matches_checksum(&self, value: &str) -> Option<bool> {
        let checksum = read_line(&self.checksum).into_result().transpose()?;
        Some(checksum.is_ok_and(|checksum| checksum.eq_ignore_ascii_case(&md5_hex(value.as_bytes()))))
    }

    /// Writes both files. With `keeps_old`, another value that is there is kept as a hidden file.
    pub fn write(&self, value: &str, keeps_old: bool) -> Result<()> {
        let staged = [self.hidden(".new"), self.hidden(".new-checksum")];
        let written = self.replace(value, keeps_old, &staged);
        for path in staged {
            let _ = fs::remove_file(path);
        }
        written.with_context(|| format!("cannot write {}", self.value.display()))
    }

    /// Neither a full disk, a crash nor an agent that reads meanwhile finds a value with the checksum of another.
    fn replace(
        &self,
        value: &str,
        keeps_old: bool,
        [new_value, new_checksum]: &[PathBuf; 2],
    ) -> io::Result<()> {
        files::write_whole(new_value, format!("{value}\n").as_bytes(), 0o600)?;
        files::write_whole(new_checksum, format!("{}\n", md5_hex(value.as_bytes())).as_bytes(), 0o600)?;
        fs::set_permissions(&self.root, PermissionsExt::from_mode(0o700))?;
        if self.read_value() != StateFile::Intact(value.to_owned()) {
            if keeps_old && let Some(kept) = state::keep_copy(&self.value, &self.hidden(""))? {
                tracing::warn!(
                    "the previous value of {} is kept as {}",
                    self.value.display(),
                    kept.display()
                );
            }
            fs::remove_file(&self.checksum)
                .or_else(|error| if self.checksum.exists() { Err(error) } else { Ok(()) })?;
        }
        fs::rename(new_value, &self.value)?;
        fs::rename(new_checksum, &self.checksum)?;
        files::sync_parent(&self.value)
    }

    /// Removes both files, and the values that were kept.
    pub fn remove(&self) -> Result<()> {
        let prefix = format!(".{}.replaced-", self.parameter);
        let kept = names_in(&self.directory).into_iter().filter(|name| name.starts_with(&prefix));
        for path in
            kept.map(|name| self.directory.join(name)).chain([self.value.clone(), self.checksum.clone()])
        {
            files::remove(&path).with_context(|| format!("cannot remove {}", path.display()))?;
        }
        Ok(())
    }
}
