//! This node's secrets, in Pacemaker's files, and the version of each that pcsd distributes.
//!
//! When nodes disagree about a secret, the higher version wins. There are three ranges of versions, so that a less
//! trustworthy value never replaces a more trustworthy one:
//!
//! - A change with quorum has the time in microseconds since 1970.
//! - A change without quorum has the time in milliseconds. That number is a thousand times smaller, so it loses against
//!   every change with quorum, however old.
//! - A value that was restored from a backup on one node has version 0, and loses against both.

use anyhow::{Context, Result, ensure};
use rhapsody_cib::digest::md5_hex;
use rhapsody_engine::files::names_in;
use rhapsody_host::{Paths, files, format};
use rhapsody_rest::secrets::{SecretName, SecretRecord};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

/// Turns the name of a secret's file into that of the file with its MD5 checksum.
const CHECKSUM_SUFFIX: &str = ".sign";
/// The limit for a resource's id and a parameter's name, each of which becomes the name of a file.
const NAME_BYTES_MAX: usize = 200;
/// Pacemaker 2.1 cannot load a longer value.
const VALUE_BYTES_MAX: usize = 254;
/// Separates the versions of changes with quorum from those without. In microseconds it is a time in the year 2001.
const QUORATE_VERSION_MIN: u64 = 1_000_000_000_000_000;

#[derive(Clone, Copy, Serialize, Deserialize)]
struct Version {
    number: u64,
    /// Deletions are recorded, because a node that was off would otherwise bring the secret back.
    deleted: bool,
}

/// The file that has the version of each distributed secret.
#[derive(Serialize, Deserialize)]
struct Index {
    format_version: u32,
    versions: Vec<(SecretName, Version)>,
}

pub struct Store {
    /// The directory with a file `RESOURCE/PARAMETER` for each secret.
    directory: PathBuf,
    index: PathBuf,
}

/// The two files of one secret.
struct SecretFiles {
    value: PathBuf,
    checksum: PathBuf,
}

impl SecretFiles {
    fn exist(&self) -> bool {
        self.value.exists() && self.checksum.exists()
    }
}

/// Refuses a name that is not safe as a path, or that would collide with a checksum's file.
pub fn check_name(name: &SecretName) -> Result<()> {
    for part in [&name.resource, &name.parameter] {
        let is_plain = part.chars().all(|c| c.is_alphanumeric() || "._-".contains(c));
        ensure!(
            is_plain && (1..=NAME_BYTES_MAX).contains(&part.len()) && !part.starts_with('.'),
            "'{}' cannot name a secret; use letters, digits, '.', '_' and '-'",
            part.escape_default()
        );
    }
    ensure!(
        !name.parameter.ends_with(CHECKSUM_SUFFIX),
        "the name of a secret parameter cannot end with {CHECKSUM_SUFFIX}"
    );
    Ok(())
}

/// Refuses a value that would not reach the agent unchanged.
pub fn check_value(value: &str) -> Result<()> {
    ensure!((1..=VALUE_BYTES_MAX).contains(&value.len()), "a secret must have 1 to {VALUE_BYTES_MAX} bytes");
    ensure!(
        !value.contains(['\n', '\r', '\0']) && value == value.trim_end(),
        "a secret must be one line that does not end with white space"
    );
    Ok(())
}

impl Store {
    pub fn new(paths: &Paths) -> Store {
        Store { directory: paths.local_secrets(), index: paths.state().join("secrets.json") }
    }

    fn files(&self, name: &SecretName) -> Result<SecretFiles> {
        check_name(name)?;
        let directory = self.directory.join(&name.resource);
        Ok(SecretFiles {
            value: directory.join(&name.parameter),
            checksum: directory.join(format!("{}{CHECKSUM_SUFFIX}", name.parameter)),
        })
    }

    /// The names of all secrets on this node, including those that pcsd did not write.
    pub fn names(&self) -> Vec<SecretName> {
        let mut names = Vec::new();
        for resource in names_in(&self.directory) {
            for parameter in names_in(&self.directory.join(&resource)) {
                names.push(SecretName { resource: resource.clone(), parameter });
            }
        }
        // This also drops the files of checksums.
        names.retain(|name| check_name(name).is_ok());
        names
    }

    /// The value, whether or not it matches its checksum.
    pub fn value(&self, name: &SecretName) -> Result<String> {
        first_line(&self.files(name)?.value)
    }

    /// The value, if it matches its checksum.
    pub fn verified(&self, name: &SecretName) -> Result<String> {
        let paths = self.files(name)?;
        let value = first_line(&paths.value)?;
        ensure!(
            first_line(&paths.checksum)? == md5_hex(value.as_bytes()),
            "{} does not match its checksum",
            paths.value.display()
        );
        Ok(value)
    }

    /// Returns the records to offer to other nodes. Files that pcsd did not write are left out, because they may differ
    /// between nodes on purpose. So is a secret whose files are missing or fail their checksum, so that the damage does
    /// not spread.
    pub fn records(&self) -> Result<Vec<SecretRecord>> {
        let record = |(name, version): (SecretName, Version)| {
            let value = if version.deleted { None } else { Some(self.verified(&name).ok()?) };
            Some(SecretRecord { name, version: version.number, value })
        };
        Ok(self.versions()?.into_iter().filter_map(record).collect())
    }

    /// Sets a secret, or deletes it if `value` is `None`, on a node with quorum. If two nodes change the same secret
    /// before they exchange their records, the later change by their clocks wins.
    pub fn put(&mut self, name: &SecretName, value: Option<String>) -> Result<()> {
        self.put_at(now_us(), name, value)
    }

    /// Sets or deletes a secret without quorum, as on the first node of a new cluster. Fails if this node has a value
    /// that was set with quorum, or that pcsd did not write. If only another node has a value that was set with quorum,
    /// that value wins at the next exchange.
    pub fn put_without_quorum(&mut self, name: &SecretName, value: Option<String>) -> Result<()> {
        let is_replaceable = match self.versions()?.get(name) {
            Some(version) => version.number < QUORATE_VERSION_MIN,
            None => !self.names().contains(name),
        };
        ensure!(is_replaceable, "this node has no quorum, so it cannot replace or delete a secret");
        self.put_at(now_us() / 1000, name, value)
    }

    /// Restores a secret from a backup on one node. It gets the lowest version, so any other node's value replaces it.
    pub fn restore_from_backup(&mut self, name: &SecretName, value: &str) -> Result<()> {
        let mut versions = self.versions()?;
        self.write(name, Some(value))?;
        versions.insert(name.clone(), Version { number: 0, deleted: false });
        self.write_index(&versions)
    }

    fn write_index(&self, versions: &BTreeMap<SecretName, Version>) -> Result<()> {
        let index =
            Index { format_version: format::CURRENT, versions: versions.clone().into_iter().collect() };
        files::write_whole(&self.index, &serde_json::to_vec(&index)?, 0o600)
            .with_context(|| format!("cannot write {}", self.index.display()))
    }

    /// Stores a change with the version `now`, or just above the previous one if the clock is behind that.
    fn put_at(&mut self, now: u64, name: &SecretName, value: Option<String>) -> Result<()> {
        let version = self.versions()?.get(name).map_or(now, |old| now.max(old.number.saturating_add(1)));
        self.merge(vec![SecretRecord { name: name.clone(), version, value }])
    }

    /// Stores each record that is unknown here or has a higher version. A record with the same version is stored only if
    /// this node has lost its files, which it thereby restores.
    pub fn merge(&mut self, records: Vec<SecretRecord>) -> Result<()> {
        let mut versions = self.versions()?;
        for SecretRecord { name, version, value } in records {
            let is_lost = value.is_some() && !self.files(&name)?.exist();
            let is_adopted = match versions.get(&name) {
                Some(local) => version > local.number || (version == local.number && is_lost),
                None => true,
            };
            if is_adopted {
                self.write(&name, value.as_deref())?;
                versions.insert(name, Version { number: version, deleted: value.is_none() });
                self.write_index(&versions)?;
            }
        }
        Ok(())
    }

    /// Removes the files of all distributed secrets, when this node leaves the cluster.
    pub fn remove_distributed(&mut self) -> Result<()> {
        self.versions()?.keys().try_for_each(|name| self.write(name, None))
    }

    /// Writes the files of a secret, or removes them if `value` is `None`.
    fn write(&self, name: &SecretName, value: Option<&str>) -> Result<()> {
        let paths = self.files(name)?;
        let result = match value {
            Some(value) => self.write_files(&paths, value),
            None => files::remove(&paths.value).and(files::remove(&paths.checksum)).map(drop),
        };
        result.with_context(|| format!("cannot write {}", paths.value.display()))
    }

    fn write_files(&self, paths: &SecretFiles, value: &str) -> std::io::Result<()> {
        files::write_whole(&paths.value, format!("{value}\n").as_bytes(), 0o600)?;
        files::write_whole(&paths.checksum, format!("{}\n", md5_hex(value.as_bytes())).as_bytes(), 0o600)?;
        std::fs::set_permissions(&self.directory, PermissionsExt::from_mode(0o700))
    }

    /// Reads the index. A damaged one is set aside, and counts as empty.
    fn versions(&self) -> Result<BTreeMap<SecretName, Version>> {
        let context = || format!("cannot read {}", self.index.display());
        let Some(bytes) = files::read_optional(&self.index).with_context(context)? else {
            return Ok(BTreeMap::new());
        };
        format::check_json(&bytes, format::CURRENT).with_context(context)?;
        match serde_json::from_slice::<Index>(&bytes) {
            Ok(index) => Ok(index.versions.into_iter().collect()),
            Err(error) => {
                let aside = files::set_aside(&self.index);
                tracing::error!(
                    "{}: {error}; it is kept as {}, and other nodes will restore it",
                    context(),
                    aside.display()
                );
                Ok(BTreeMap::new())
            }
        }
    }
}

fn now_us() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as u64)
}

fn first_line(path: &Path) -> Result<String> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    Ok(text.lines().next().unwrap_or_default().trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(resource: &str, parameter: &str) -> SecretName {
        SecretName { resource: resource.into(), parameter: parameter.into() }
    }

    #[test]
    fn a_secret_from_a_backup_yields_to_any_other_value() {
        let temp = tempfile::tempdir().unwrap();
        let mut store = Store::new(&Paths::below(temp.path()));
        let password = name("db", "password");
        store.put(&password, Some("autumn".into())).unwrap();
        let of_others = store.records().unwrap();
        store.restore_from_backup(&password, "spring").unwrap();
        assert_eq!(store.verified(&password).unwrap(), "spring");
        store.merge(of_others).unwrap();
        assert_eq!(store.verified(&password).unwrap(), "autumn");
    }

    #[test]
    fn a_stale_node_restores_a_lost_file_but_not_a_deleted_secret() {
        let temp = tempfile::tempdir().unwrap();
        let mut store = Store::new(&Paths::below(temp.path()));
        let password = name("db", "password");
        store.put(&password, Some("pä ss".into())).unwrap();
        let stale = store.records().unwrap();
        files::remove(&store.files(&password).unwrap().value).unwrap();
        assert!(store.records().unwrap().is_empty());
        store.merge(stale.clone()).unwrap();
        assert_eq!(store.verified(&password).unwrap(), "pä ss");
        store.put(&password, None).unwrap();
        store.merge(stale).unwrap();
        assert!(store.names().is_empty());
    }

    #[test]
    fn a_node_without_quorum_replaces_no_value_of_the_others() {
        let roots = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        let [mut quorate, mut alone] = roots.each_ref().map(|root| Store::new(&Paths::below(root.path())));
        let password = name("db", "password");
        quorate.put(&password, Some("real".into())).unwrap();
        alone.put_without_quorum(&password, Some("typo".into())).unwrap();
        alone.put_without_quorum(&password, Some("draft".into())).unwrap();
        assert_eq!(alone.verified(&password).unwrap(), "draft");
        quorate.merge(alone.records().unwrap()).unwrap();
        alone.merge(quorate.records().unwrap()).unwrap();
        assert!(alone.put_without_quorum(&password, Some("minority".into())).is_err());
        assert!(alone.put_without_quorum(&password, None).is_err());
        assert_eq!([quorate, alone].map(|store| store.verified(&password).unwrap()), ["real", "real"]);
    }

    #[test]
    fn a_name_that_is_no_plain_file_name_is_refused() {
        for bad in [name("..", "a"), name("a", "../b"), name("", "a"), name("a", "b.sign")] {
            assert!(check_name(&bad).is_err(), "{bad:?}");
        }
    }

    #[test]
    fn a_value_that_would_not_reach_the_agent_unchanged_is_refused() {
        for bad in ["", "a\nb", "a ", &"a".repeat(255)] {
            assert!(check_value(bad).is_err(), "{bad}");
        }
    }
}
