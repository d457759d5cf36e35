//! The store of named API tokens. Only the SHA-256 of a secret is stored.
//!
//! Nodes merge their lists, so they need no leader and tokens work while the cluster is down. A revoked token stays in
//! the list until it has expired: otherwise a node that was off would bring it back.

use super::{SECONDS_PER_DAY, User};
use anyhow::Context;
use rhapsody_host::{Paths, files, format, unix_seconds};
use rhapsody_rest::tokens::{Token, TokenRecord};
use rhapsody_tls::fingerprint;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{Notify, watch};

/// Distinguishes these secrets from login tokens, also for secret scanners.
pub const PREFIX: &str = "rhp_";
/// An expired token is listed for this long, which also covers nodes whose clocks differ.
const RETENTION_SECONDS: u64 = 7 * SECONDS_PER_DAY;

/// The records, by the SHA-256 of their secret.
type ByHash = BTreeMap<String, TokenRecord>;

/// Identifies one version of the file.
#[derive(PartialEq)]
struct FileStamp {
    inode: u64,
    mtime_s: i64,
    mtime_ns: i64,
}

impl FileStamp {
    /// Returns `None` if there is no such file.
    fn read(path: &Path) -> Option<FileStamp> {
        let file = path.metadata().ok()?;
        Some(FileStamp { inode: file.ino(), mtime_s: file.mtime(), mtime_ns: file.mtime_nsec() })
    }
}

/// The records as they were last read. They are current while the file has the same stamp.
struct Cache {
    stamp: Option<FileStamp>,
    by_hash: Arc<ByHash>,
}

#[derive(Serialize, Deserialize)]
struct OnDisk {
    format_version: u32,
    records: Vec<TokenRecord>,
}

pub struct ApiTokens {
    path: PathBuf,
    cached: Mutex<Option<Cache>>,
    /// Held from the read to the write of a merge.
    writing: Mutex<()>,
    /// True once this node has asked the others for the revocations that it missed while it was off.
    pub synchronized: watch::Sender<bool>,
    /// Starts an exchange with the other nodes before its regular time.
    pub exchange_due: Notify,
}

impl ApiTokens {
    pub fn new(paths: &Paths) -> ApiTokens {
        // The file is part of the cluster's state, so that a node that leaves the cluster loses the tokens.
        let path = paths.state().join("api-tokens.json");
        ApiTokens {
            path,
            cached: Mutex::default(),
            writing: Mutex::default(),
            synchronized: Default::default(),
            exchange_due: Notify::new(),
        }
    }

    /// Makes requests with a token wait for the next exchange with the other nodes. Called when this host joins a
    /// cluster.
    pub fn synchronize_again(&self) {
        self.synchronized.send_replace(false);
        self.exchange_due.notify_one();
    }

    /// The user that a valid secret stands for. Waits for the first exchange, which may bring a revocation.
    pub async fn user(&self, secret: &str) -> Option<User> {
        if !*self.synchronized.borrow() {
            self.synchronized.subscribe().wait_for(|done| *done).await.ok()?;
        }
        let by_hash = self.load().ok()?;
        let record = by_hash.get(&fingerprint(secret.as_bytes())).filter(|record| is_valid(record))?;
        Some(User::of_token(&record.token.name, record.token.scope))
    }

    /// The description of the token with this secret.
    pub fn token(&self, secret: &str) -> Option<Token> {
        Some(self.load().ok()?.get(&fingerprint(secret.as_bytes()))?.token.clone())
    }

    pub fn records(&self) -> anyhow::Result<Vec<TokenRecord>> {
        Ok(self.load()?.values().cloned().collect())
    }

    /// Stores a new token and returns its secret.
    pub fn create(&self, token: Token) -> anyhow::Result<String> {
        let secret = format!("{PREFIX}{}", super::tokens::random_hex()?);
        self.merge(vec![TokenRecord { sha256: fingerprint(secret.as_bytes()), revoked: false, token }])?;
        Ok(secret)
    }

    /// Adds unknown records and revocations. The order of merges does not matter.
    pub fn merge(&self, records: Vec<TokenRecord>) -> anyhow::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let old = self.load()?;
        let mut by_hash = ByHash::clone(&old);
        for record in records {
            let revoked = record.revoked;
            by_hash.entry(record.sha256.clone()).or_insert(record).revoked |= revoked;
        }
        by_hash
            .retain(|_, record| record.token.expires_at.saturating_add(RETENTION_SECONDS) > unix_seconds());
        if by_hash == *old {
            return Ok(());
        }
        if revoked_count(&by_hash) > revoked_count(&old) {
            // Exchange at once, so that this node's status also names the nodes that lack the revocation.
            self.exchange_due.notify_one();
        }
        let file = OnDisk { format_version: format::CURRENT, records: by_hash.into_values().collect() };
        let written = files::write_whole(&self.path, &serde_json::to_vec_pretty(&file)?, 0o600);
        *self.cached.lock().unwrap_or_else(PoisonError::into_inner) = None;
        written.with_context(|| format!("cannot write {}", self.path.display()))
    }

    /// Returns the records, from the cache if the file is unchanged.
    fn load(&self) -> anyhow::Result<Arc<ByHash>> {
        let stamp = FileStamp::read(&self.path);
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cache) = cached.as_ref().filter(|cache| cache.stamp == stamp) {
            return Ok(cache.by_hash.clone());
        }
        let records = self.read().with_context(|| format!("cannot use {}", self.path.display()))?;
        let by_hash: Arc<ByHash> =
            Arc::new(records.into_iter().map(|record| (record.sha256.clone(), record)).collect());
        *cached = Some(Cache { stamp, by_hash: by_hash.clone() });
        Ok(by_hash)
    }

    /// Reads the file. A damaged one is set aside, and counts as empty.
    fn read(&self) -> anyhow::Result<Vec<TokenRecord>> {
        let Some(bytes) = files::read_optional(&self.path)? else { return Ok(Vec::new()) };
        format::check_json(&bytes, format::CURRENT)?;
        Ok(serde_json::from_slice(&bytes).map(|file: OnDisk| file.records).unwrap_or_else(|error| {
            let aside = files::set_aside(&self.path);
            tracing::error!(
                "the API tokens are damaged ({error}) and were moved to {}; other nodes will restore them",
                aside.display()
            );
            Vec::new()
        }))
    }
}

fn revoked_count(records: &ByHash) -> usize {
    records.values().filter(|record| is_revoked(record)).count()
}

/// Whether the token is neither revoked nor expired.
pub fn is_valid(record: &TokenRecord) -> bool {
    !record.revoked && record.token.expires_at > unix_seconds()
}

/// Whether the token is revoked and has not expired yet.
pub fn is_revoked(record: &TokenRecord) -> bool {
    record.revoked && record.token.expires_at > unix_seconds()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_rest::tokens::Scope;

    #[tokio::test]
    async fn a_stale_list_restores_a_damaged_file_but_not_a_revoked_token() {
        let temp = tempfile::tempdir().unwrap();
        let tokens = ApiTokens::new(&Paths::below(temp.path()));
        tokens.synchronized.send_replace(true);
        let token = Token {
            name: "ci".into(),
            scope: Scope::Write,
            created_by: "root".into(),
            created_at: 0,
            expires_at: u64::MAX,
        };
        let secret = tokens.create(token).unwrap();
        assert!(!std::fs::read_to_string(&tokens.path).unwrap().contains(&secret[PREFIX.len()..]));
        let stale = tokens.records().unwrap();

        files::write_whole(&tokens.path, b"{\"reco", 0o600).unwrap();
        assert_eq!(tokens.user(&secret).await, None);
        tokens.merge(stale.clone()).unwrap();
        assert_eq!(tokens.user(&secret).await.unwrap().scope(), Some(Scope::Write));

        tokens.merge(vec![TokenRecord { revoked: true, ..stale[0].clone() }]).unwrap();
        tokens.merge(stale).unwrap();
        assert_eq!(tokens.user(&secret).await, None);
    }
}
