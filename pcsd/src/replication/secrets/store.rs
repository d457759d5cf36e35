//! This node's secrets, in Pacemaker's files, and the version of each that pcsd distributes.
//!
//! When nodes disagree about a secret, the higher version wins. There are three ranges of versions, so that a less
//! trustworthy value never replaces a more trustworthy one:
//!
//! - A change with quorum has the time in microseconds since 1970.
//! - A change without quorum has the time in milliseconds. That number is a thousand times smaller, so it loses against
//!   every change with quorum, however old.
//! - A value that was restored from a backup on one node has version 0, and loses against both.

use super::files::SecretFiles;
use crate::replication::{self, Record, Records, Replica, merge};
use anyhow::{Context, Result, ensure};
use rhapsody_agents_run::local_secrets::CHECKSUM_SUFFIX;
use rhapsody_engine::files::names_in;
use rhapsody_host::state::{self, Damage, StateFile};
use rhapsody_host::{Paths, files, format};
use rhapsody_requests::secrets::SecretName;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// The limit for a resource's id and a parameter's name, each of which becomes the name of a file.
const NAME_BYTES_MAX: usize = 200;
/// Pacemaker 2.1 cannot load a longer value.
const VALUE_BYTES_MAX: usize = 254;
/// Separates the versions of changes with quorum from those without. In microseconds it is a time in the year 2001.
const QUORATE_VERSION_MIN: u64 = 1_000_000_000_000_000;

#[derive(Clone, Serialize, Deserialize)]
struct Version {
    number: u64,
    deleted: bool,
    /// The checksum of the record. 0.3.0 has stored none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    checksum: Option<String>,
}

type Versions = BTreeMap<SecretName, Version>;

impl Version {
    /// Whether `value` is the one that was distributed; `None` if there is no checksum to tell.
    fn matches(&self, name: &SecretName, value: Option<&str>) -> Option<bool> {
        let (key, record) = record(name, self.number, value.map(str::to_owned));
        self.checksum.as_ref().map(|checksum| *checksum == record.checksum(&key))
    }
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

/// A secret as a replicated record, with its key.
pub fn record(name: &SecretName, version: u64, value: Option<String>) -> (String, Record) {
    (format!("{}/{}", name.resource, name.parameter), Record { version, value: json!(value) })
}

pub fn name_of(key: &str) -> Option<SecretName> {
    key.split_once('/')
        .map(|(resource, parameter)| SecretName { resource: resource.into(), parameter: parameter.into() })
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
        Store { directory: paths.local_secrets(), index: paths.secrets_index() }
    }

    fn files(&self, name: &SecretName) -> Result<SecretFiles> {
        check_name(name)?;
        Ok(SecretFiles::new(&self.directory, name))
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

    pub fn is_used(&self) -> bool {
        self.versions().is_ok_and(|versions| !versions.is_empty()) || !self.names().is_empty()
    }

    /// Reads a secret. It is intact if it matches the checksum of its record or that of Pacemaker, or has neither.
    fn read(&self, name: &SecretName, version: Option<&Version>) -> StateFile<String> {
        let files = SecretFiles::new(&self.directory, name);
        files.read_value().and_then(|value| {
            let is_distributed = version
                .filter(|version| !version.deleted)
                .and_then(|version| version.matches(name, Some(&value)));
            match (is_distributed, files.matches_checksum(&value)) {
                // `cibsecret sync` of 0.3.0 has given an emptied file a new checksum.
                _ if value.is_empty() => Err(Damage::invalid(files.path(), "it is empty")),
                (Some(true), _) | (_, Some(true)) | (None, None) => Ok(value),
                _ => Err(Damage::invalid(files.path(), "it does not match its checksum")),
            }
        })
    }

    /// The value, unless it is damaged.
    pub fn value(&self, name: &SecretName) -> Result<String> {
        let files = self.files(name)?;
        let value = self.read(name, self.versions().unwrap_or_default().get(name)).into_result()?;
        value.with_context(|| format!("{} does not exist", files.path().display()))
    }

    /// The value, if Pacemaker's checksum confirms it.
    pub fn verified(&self, name: &SecretName) -> Result<String> {
        let (files, value) = (self.files(name)?, self.value(name)?);
        ensure!(
            files.matches_checksum(&value) == Some(true),
            "{} does not match its checksum",
            files.path().display()
        );
        Ok(value)
    }

    /// The damaged secrets, and the index if it is damaged.
    pub fn damage(&self) -> Vec<Damage> {
        let versions = self.versions().unwrap_or_default();
        let secrets =
            self.names().into_iter().filter_map(|name| self.read(&name, versions.get(&name)).damage());
        secrets.chain(self.read_index().damage()).collect()
    }

    /// Files that pcsd did not write are left out, because they may differ between nodes on purpose.
    fn replica(&self, versions: &Versions) -> Replica {
        let mut replica = Replica::default();
        for (name, version) in versions {
            let stored =
                if version.deleted { Ok(None) } else { self.read(name, Some(version)).into_result() };
            let is_present = matches!(stored, Ok(Some(_)));
            let (key, record) = record(name, version.number, stored.unwrap_or_default());
            let value = record.value.as_str();
            let is_signed =
                |value| SecretFiles::new(&self.directory, name).matches_checksum(value) == Some(true);
            match version.matches(name, value) {
                _ if !version.deleted && !is_present => replica.add_damaged(key, version.number),
                Some(true) => drop(replica.records.insert(key, record)),
                None if value.is_none_or(is_signed) => drop(replica.records.insert(key, record)),
                Some(false) if is_present => replica.add_edited(key, version.number),
                _ => replica.add_damaged(key, version.number),
            }
        }
        replica
    }

    /// The records to offer to other nodes.
    pub fn records(&self) -> Result<Records> {
        Ok(self.replica(&self.versions()?).records)
    }

    /// Rewrites each of Pacemaker's checksums that is damaged or missing, if the record's checksum confirms the value.
    pub fn restore_checksums(&mut self) -> Result<()> {
        for (name, version) in self.versions()? {
            let files = self.files(&name)?;
            if let StateFile::Intact(value) = files.read_value()
                && version.matches(&name, Some(&value)) == Some(true)
                && files.matches_checksum(&value) != Some(true)
            {
                files.write(&value, false)?;
            }
        }
        Ok(())
    }

    /// Sets a secret, or deletes it if `value` is `None`, on a node with quorum. If two nodes change the same secret
    /// before they exchange their records, the later change by their clocks wins.
    pub fn put(&mut self, name: &SecretName, value: Option<String>) -> Result<()> {
        self.put_at(replication::version_now(), name, value)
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
        self.put_at(replication::version_now() / 1000, name, value)
    }

    /// Restores a secret from a backup on one node. It gets the lowest version, so any other node's value replaces it.
    pub fn restore_from_backup(&mut self, name: &SecretName, value: &str) -> Result<()> {
        self.store(Records::from([record(name, 0, Some(value.to_owned()))]))
    }

    /// Stores a change with the version `now`, or just above the previous one if the clock is behind that.
    fn put_at(&mut self, now: u64, name: &SecretName, value: Option<String>) -> Result<()> {
        check_name(name)?;
        let versions = self.versions()?;
        // If the index cannot be written, fail before the value has changed.
        self.write_index(&versions)?;
        let version = versions.get(name).map_or(now, |old| now.max(old.number.saturating_add(1)));
        self.store(Records::from([record(name, version, value)]))
    }

    /// Stores what is new in `theirs`, and returns whether there was any. A damaged index is replaced.
    pub fn merge(&mut self, theirs: &Records) -> Result<bool> {
        let replica = self.replica(&self.versions()?);
        let mut news = replica.news(theirs, merge::either);
        // Two values of one version were restored or edited on their nodes, and each is the only copy.
        news.retain(|key, new| replica.records.get(key).is_none_or(|own| own.version < new.version));
        let has_news = !news.is_empty();
        self.store(news)?;
        if self.read_index().damage().is_some() {
            self.write_index(&Versions::new())?;
        }
        Ok(has_news)
    }

    fn store(&self, records: Records) -> Result<()> {
        if records.is_empty() {
            return Ok(());
        }
        let mut versions = self.versions()?;
        let distributed = self.replica(&versions).records;
        for (key, record) in records {
            let name = name_of(&key).context("a secret has no name")?;
            let files = self.files(&name)?;
            let old = distributed.get(&key).map(|old| old.value.as_str().unwrap_or_default());
            match record.value.as_str() {
                // A value that only shortens the former one may come from a file that was cut short.
                Some(value) => files.write(value, old.is_none_or(|old| old.starts_with(value)))?,
                None => files.remove()?,
            }
            let checksum = Some(record.checksum(&key));
            versions
                .insert(name, Version { number: record.version, deleted: record.value.is_null(), checksum });
            self.write_index(&versions)?;
        }
        Ok(())
    }

    /// Removes the files of all distributed secrets, when this node leaves the cluster.
    pub fn remove_distributed(&mut self) -> Result<()> {
        self.versions()?.keys().try_for_each(|name| self.files(name)?.remove())
    }

    /// The secrets that pcsd has written or deleted here.
    pub fn distributed(&self) -> Result<Vec<SecretName>> {
        Ok(self.versions()?.into_keys().collect())
    }

    /// Removes distributed secrets without a record of that, so that the same versions can be stored again.
    pub fn forget(&mut self, names: &[SecretName]) -> Result<()> {
        let mut versions = self.versions()?;
        for name in names {
            if versions.remove(name).is_some() {
                self.files(name)?.remove()?;
                self.write_index(&versions)?;
            }
        }
        Ok(())
    }

    fn read_index(&self) -> StateFile<Versions> {
        StateFile::read_json(&self.index, format::CURRENT).and_then(|index: Index| {
            let has_valid_names = index.versions.iter().all(|(name, _)| check_name(name).is_ok());
            has_valid_names
                .then(|| index.versions.into_iter().collect())
                .ok_or_else(|| Damage::invalid(&self.index, "a name is not valid"))
        })
    }

    /// With a damaged index, no version is known. The files then count as this node's own, until other nodes send theirs.
    fn versions(&self) -> Result<Versions> {
        match self.read_index().into_result() {
            Err(damage) if !damage.is_replaceable() => Err(damage.into()),
            versions => Ok(versions.unwrap_or_default().unwrap_or_default()),
        }
    }

    fn write_index(&self, versions: &Versions) -> Result<()> {
        let index =
            Index { format_version: format::CURRENT, versions: versions.clone().into_iter().collect() };
        let write = if self.read_index().damage().is_some() {
            state::replace_keeping_old
        } else {
            files::write_whole
        };
        write(&self.index, &serde_json::to_vec(&index)?, 0o600)
            .with_context(|| format!("cannot write {}", self.index.display()))
    }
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
        store.merge(&of_others).unwrap();
        assert_eq!(store.verified(&password).unwrap(), "autumn");
    }

    #[test]
    fn a_stale_node_restores_a_lost_file_but_not_a_deleted_secret() {
        let temp = tempfile::tempdir().unwrap();
        let mut store = Store::new(&Paths::below(temp.path()));
        let password = name("db", "password");
        store.put(&password, Some("pä ss".into())).unwrap();
        let stale = store.records().unwrap();
        files::remove(store.files(&password).unwrap().path()).unwrap();
        assert!(store.records().unwrap().is_empty());
        store.merge(&stale).unwrap();
        assert_eq!(store.verified(&password).unwrap(), "pä ss");
        store.put(&password, None).unwrap();
        store.merge(&stale).unwrap();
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
        quorate.merge(&alone.records().unwrap()).unwrap();
        alone.merge(&quorate.records().unwrap()).unwrap();
        assert!(alone.put_without_quorum(&password, Some("minority".into())).is_err());
        assert!(alone.put_without_quorum(&password, None).is_err());
        assert_eq!([quorate, alone].map(|store| store.verified(&password).unwrap()), ["real", "real"]);
    }

    /// A store with the secret `db/password`, the path of its file, and its records as other nodes have them.
    fn with_password() -> (tempfile::TempDir, Store, PathBuf, Records) {
        let temp = tempfile::tempdir().unwrap();
        let mut store = Store::new(&Paths::below(temp.path()));
        store.put(&name("db", "password"), Some("tiger".into())).unwrap();
        let (file, records) = (store.directory.join("db/password"), store.records().unwrap());
        (temp, store, file, records)
    }

    #[test]
    fn a_damaged_secret_is_neither_used_nor_offered_and_is_kept_when_it_is_restored() {
        let (_temp, mut store, file, of_others) = with_password();
        let password = name("db", "password");
        for damaged in [&b""[..], b"tig", b"lion\n", b"\xff"] {
            std::fs::write(&file, damaged).unwrap();
            assert!(store.value(&password).is_err() && store.records().unwrap().is_empty());
            assert_eq!(store.damage().len(), 1);
            assert!(store.merge(&of_others).unwrap());
            assert_eq!(store.verified(&password).unwrap(), "tiger");
        }
        let contents = || {
            file.parent()
                .unwrap()
                .read_dir()
                .unwrap()
                .map(|entry| std::fs::read(entry.unwrap().path()).unwrap())
        };
        assert!(contents().any(|bytes| bytes == b"lion\n") && store.names().len() == 1);
        store.put(&password, None).unwrap();
        assert_eq!(contents().count(), 0);
    }

    #[test]
    fn damage_that_an_older_node_has_distributed_is_reported_or_leaves_a_copy() {
        let temp = tempfile::tempdir().unwrap();
        let mut store = Store::new(&Paths::below(temp.path()));
        let password = name("db", "password");
        store.put(&password, Some("autumn".into())).unwrap();
        store.merge(&Records::from([record(&password, u64::MAX, Some("aut".into()))])).unwrap();
        let directory = store.directory.join("db");
        let is_copy = |file: &String| std::fs::read(directory.join(file)).unwrap() == b"autumn\n";
        assert!(names_in(&directory).iter().any(is_copy));

        store.files(&password).unwrap().write("", false).unwrap();
        assert_eq!(store.damage().len(), 1);
        assert!(store.value(&password).is_err() && store.records().unwrap().is_empty());
    }

    #[test]
    fn a_damaged_checksum_is_restored_and_a_signed_edit_stays_on_its_node() {
        let (_temp, mut store, file, of_others) = with_password();
        let password = name("db", "password");
        std::fs::write(file.with_extension("sign"), "").unwrap();
        store.restore_checksums().unwrap();
        assert_eq!(store.verified(&password).unwrap(), "tiger");
        store.files(&password).unwrap().write("lion", false).unwrap();
        assert!(
            !store.merge(&of_others).unwrap()
                && store.records().unwrap().is_empty()
                && store.damage().is_empty()
        );
        assert_eq!(store.verified(&password).unwrap(), "lion");
    }

    #[test]
    fn an_index_without_checksums_opens_whole_and_a_damaged_one_is_fetched_again() {
        let (_temp, mut store, _, of_others) = with_password();
        let version = json!({"number": of_others["db/password"].version, "deleted": false});
        let of_0_3_0 = json!({"format_version": 1, "versions": [[name("db", "password"), version]]});
        std::fs::write(&store.index, of_0_3_0.to_string()).unwrap();
        assert_eq!(store.records().unwrap(), of_others);
        std::fs::write(&store.index, "{").unwrap();
        assert!(store.records().unwrap().is_empty() && store.damage().len() == 1);
        store.merge(&of_others).unwrap();
        assert_eq!((store.records().unwrap(), store.damage()), (of_others, Vec::new()));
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
