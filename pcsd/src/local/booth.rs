//! Booth's files in /etc/booth: the configuration of an instance and its key.

use anyhow::{Context, anyhow, bail};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::{Paths, files};
use rhapsody_ops::booth::FOLDER;
use rhapsody_ops::booth::file::BoothConf;
use rhapsody_text::input::{self, Kind};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;

/// An instance as hosts send it to each other, in pcs's shape.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Instance {
    pub config: File,
    /// The key that the configuration names in its `authfile` option.
    #[serde(default)]
    pub authfile: File,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct File {
    /// The file name without a directory. It is `None` if the instance has no key.
    #[serde(default)]
    pub name: Option<String>,
    /// The text of a configuration, or a key in base64.
    #[serde(default)]
    pub data: Option<String>,
}

/// Refuses a file name that is hidden or could point outside booth's directory.
pub fn check_name(name: &str) -> anyhow::Result<()> {
    if name.is_empty() || name.starts_with('.') || name.contains(|c: char| c == '/' || c.is_control()) {
        bail!("'{name}' is not a valid name for a booth file");
    }
    Ok(())
}

/// The files of an instance on this host; `None` where it has no configuration.
pub fn read(paths: &Paths, instance: &str) -> anyhow::Result<Option<Instance>> {
    check_name(instance)?;
    let name = format!("{instance}.conf");
    let path = paths.booth().join(&name);
    let Some(text) = input::optional_file(&path, Kind::Settings)
        .with_context(|| format!("cannot read {}", path.display()))?
    else {
        return Ok(None);
    };
    let authfile = match key_name(&text)? {
        None => File::default(),
        Some(key) => read_key(paths, key)?,
    };
    Ok(Some(Instance { config: File { name: Some(name), data: Some(text) }, authfile }))
}

fn read_key(paths: &Paths, name: String) -> anyhow::Result<File> {
    let path = paths.booth().join(&name);
    let bytes = files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(File { name: Some(name), data: bytes.map(|bytes| BASE64_STANDARD.encode(bytes)) })
}

/// The names of the tickets of each instance on this host.
pub fn tickets_by_instance(paths: &Paths) -> anyhow::Result<BTreeMap<String, Vec<String>>> {
    let mut by_instance = BTreeMap::new();
    for file in rhapsody_engine::files::names_in(&paths.booth()) {
        let Some(instance) = file.strip_suffix(".conf") else { continue };
        let text = read(paths, instance)?.and_then(|files| files.config.data).unwrap_or_default();
        let conf =
            BoothConf::parse(&text).map_err(|error| anyhow!("{file}: unexpected line: {}", error.0))?;
        by_instance
            .insert(instance.to_owned(), conf.tickets().iter().map(|ticket| ticket.name.clone()).collect());
    }
    Ok(by_instance)
}

/// Returns the file name of the configuration's key. A key outside booth's directory is ignored.
fn key_name(conf: &str) -> anyhow::Result<Option<String>> {
    let conf = BoothConf::parse(conf).map_err(|error| anyhow!("unexpected line: {}", error.0))?;
    let path = conf.get("authfile").map(|path| Path::new(path).to_owned());
    let Some(path) = path.filter(|path| path.parent() == Some(Path::new(FOLDER))) else { return Ok(None) };
    Ok(path.file_name().map(|name| name.to_string_lossy().into_owned()))
}

/// Replaces the files of an instance. The key is written first, because the configuration refers to it.
pub fn write(paths: &Paths, instance: &Instance) -> anyhow::Result<()> {
    let (Some(name), Some(text)) = (&instance.config.name, &instance.config.data) else {
        bail!("the configuration of booth is missing");
    };
    check_name(name)?;
    // This refuses a configuration that cannot be parsed.
    key_name(text)?;
    if let File { name: Some(name), data: Some(data) } = &instance.authfile {
        check_name(name)?;
        let bytes = BASE64_STANDARD.decode(data.trim()).context("the key of booth is not valid base64")?;
        put(paths, name, &bytes, 0o600)?;
    }
    put(paths, name, text.as_bytes(), 0o644)
}

/// Writes one file in booth's directory. The caller must have validated `name` with [`check_name`].
pub fn put(paths: &Paths, name: &str, bytes: &[u8], mode: u32) -> anyhow::Result<()> {
    let path = paths.booth().join(name);
    files::write_whole(&path, bytes, mode).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CONF: &str = "authfile = /etc/booth/b.key\nsite = 10.0.0.1\n";

    #[test]
    fn an_instance_is_copied_with_its_key() {
        let (source_root, target_root) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let (source, target) = (Paths::below(source_root.path()), Paths::below(target_root.path()));
        assert_eq!(read(&source, "booth").unwrap(), None);
        std::fs::create_dir_all(source.booth()).unwrap();
        std::fs::write(source.booth().join("booth.conf"), CONF).unwrap();
        std::fs::write(source.booth().join("b.key"), [0, 255]).unwrap();

        let instance = read(&source, "booth").unwrap().unwrap();
        write(&target, &instance).unwrap();
        assert_eq!(read(&target, "booth").unwrap(), Some(instance));
        assert_eq!(std::fs::read(target.booth().join("b.key")).unwrap(), [0, 255]);
    }

    #[test]
    fn names_outside_the_directory_are_refused() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        for name in ["../x", "a/b", ".", ""] {
            assert!(read(&paths, name).is_err(), "{name}");
            let config = File { name: Some(name.to_owned()), data: Some(CONF.to_owned()) };
            assert!(write(&paths, &Instance { config, authfile: File::default() }).is_err(), "{name}");
        }
    }

    #[test]
    fn a_key_outside_the_directory_is_ignored() {
        assert_eq!(key_name(&CONF.replace("/etc/booth/b.key", "/etc/shadow")).unwrap(), None);
    }
}
