//! The name of a booth instance, and its configuration and key on this host.

use super::with_reports;
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_host::{Paths, files, text_file};
use rhapsody_ops::booth::{self, file::BoothConf};
use std::fmt::Display;
use std::fs;
use std::path::Path;

/// The key length that booth recommends, which is also its maximum.
const KEY_BYTES: usize = 64;

/// Returns the validated name of the instance: the value of `--name`, or the default.
pub fn name(context: &Context) -> Result<String, Failure> {
    let name = context.options.value("--name").unwrap_or(booth::DEFAULT_NAME);
    with_reports(context, |reports| {
        booth::check_name(name, reports);
        reports.check()
    })?;
    Ok(name.to_owned())
}

/// The paths of an instance's configuration and key.
pub struct Files {
    pub conf: String,
    pub key: String,
}

impl Files {
    /// Selects the files of `--booth-conf` and `--booth-key`, or else those of the instance in /etc/booth.
    pub fn from_options(context: &Context) -> Result<Files, Failure> {
        match (context.options.value("--booth-conf"), context.options.value("--booth-key")) {
            (Some(conf), Some(key)) => Ok(Files { conf: conf.to_owned(), key: key.to_owned() }),
            (Some(_), None) => {
                Err(Failure::message("When --booth-conf is specified, --booth-key must be specified as well"))
            }
            (None, Some(_)) => {
                Err(Failure::message("When --booth-key is specified, --booth-conf must be specified as well"))
            }
            (None, None) => {
                let name = name(context)?;
                let resolve = |path: String| Paths::from_env().at(&path).display().to_string();
                Ok(Files { conf: resolve(booth::config_path(&name)), key: resolve(booth::key_path(&name)) })
            }
        }
    }
}

pub fn read_conf(path: &str) -> Result<BoothConf, Failure> {
    let text = text_file::read_settings(path)
        .map_err(|error| Failure::Message(format!("Unable to read Booth configuration '{path}': {error}")))?;
    BoothConf::parse(&text)
        .map_err(|error| Failure::Message(format!("unexpected line in booth config '{path}':\n{}", error.0)))
}

pub fn write_conf(path: &str, conf: &BoothConf) -> Done {
    create_booth_directory(path);
    text_file::replace(Path::new(path), &conf.to_text())
        .map_err(|error| Failure::Message(format!("Unable to write Booth configuration '{path}': {error}")))
}

/// Writes a new random key that only its owner can read.
pub fn write_key(path: &str) -> Done {
    create_booth_directory(path);
    let unable =
        |error: &dyn Display| Failure::Message(format!("Unable to write Booth key '{path}': {error}"));
    let mut key = [0u8; KEY_BYTES];
    getrandom::fill(&mut key).map_err(|error| unable(&error))?;
    // `write_whole` would create a missing directory, but only /etc/booth may be created.
    if let Some(directory) = Path::new(path).parent().filter(|directory| !directory.as_os_str().is_empty()) {
        fs::metadata(directory).map_err(|error| unable(&error))?;
    }
    files::write_whole(Path::new(path), &key, 0o600).map_err(|error| unable(&error))
}

/// Creates /etc/booth if `path` is in it. Errors are ignored here, because writing the file then reports them.
fn create_booth_directory(path: &str) {
    if let Some(directory) =
        Path::new(path).parent().filter(|directory| *directory == Paths::from_env().booth())
    {
        let _ = rhapsody_host::files::public_folder(directory);
    }
}
