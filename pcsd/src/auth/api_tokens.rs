//! The store of named API tokens. Only the SHA-256 of a secret is stored.
//!
//! Each token is a replicated record, which has version 0 until it is revoked, and version 1 from then on. A revoked token
//! stays in the list until it has expired: otherwise a node that was off would bring it back.
//!
//! The resources of a limited token are part of its record's [`key`]. So a reader that ignores limits
//! finds no secret under such a key.

use super::{SECONDS_PER_DAY, User};
use crate::replication::{Record, Records, Replica, merge};
use anyhow::Context;
use rhapsody_host::state::{self, Damage, StateFile};
use rhapsody_host::{Paths, files, format, unix_seconds};
use rhapsody_requests::tokens::{ApiToken, Scope, Token, TokenRecord};
use rhapsody_tls::fingerprint;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::watch;

/// Distinguishes these secrets from login tokens, also for secret scanners.
pub const PREFIX: &str = "rhp_";
/// An expired token is listed for this long, which also covers nodes whose clocks differ.
const RETENTION_SECONDS: u64 = 7 * SECONDS_PER_DAY;

/// The field that a stored or sent record has in addition.
const CHECKSUM: &str = "checksum";

/// Identifies one version of the file.
#[derive(PartialEq)]
struct FileStamp {
    inode: u64,
    length: u64,
    mtime_s: i64,
    mtime_ns: i64,
}

impl FileStamp {
    /// Returns `None` if there is no such file.
    fn read(path: &Path) -> Option<FileStamp> {
        let file = path.metadata().ok()?;
        Some(FileStamp {
            inode: file.ino(),
            length: file.len(),
            mtime_s: file.mtime(),
            mtime_ns: file.mtime_nsec(),
        })
    }
}

/// The records as they were last read. They are current while the file has the same stamp.
struct Cache {
    stamp: Option<FileStamp>,
    contents: Arc<Contents>,
}

#[derive(Default)]
struct Contents {
    /// The intact records by the SHA-256 of their secret, with the fields that this version does not know.
    records: Records,
    tokens: BTreeMap<String, TokenRecord>,
    damage: Option<Damage>,
}

impl Contents {
    fn find(&self, secret: &str) -> Option<&TokenRecord> {
        let is_limited_match = |record: &&TokenRecord| {
            record
                .sha256
                .split_once(' ')
                .is_some_and(|(_, resources)| record.sha256 == key(secret, resources))
        };
        self.tokens.get(&key(secret, "")).or_else(|| self.tokens.values().find(is_limited_match))
    }
}

/// The key of a token's record. `resources` are separated by spaces. The hash covers them, so that a token whose list
/// is changed or cut off stops working, even if the change was made on a node without checksums.
fn key(secret: &str, resources: &str) -> String {
    if resources.is_empty() {
        return fingerprint(secret.as_bytes());
    }
    format!("{} {resources}", fingerprint(format!("{resources}\n{secret}").as_bytes()))
}

/// A record as users see it.
pub fn describe(record: &TokenRecord) -> ApiToken {
    let resources: Vec<String> = record.sha256.split(' ').skip(1).map(str::to_owned).collect();
    let scope = if resources.is_empty() { record.token.scope } else { Scope::Write };
    ApiToken::new(Token { scope, ..record.token.clone() }, resources)
}

#[derive(Serialize, Deserialize)]
struct OnDisk {
    format_version: u32,
    records: Vec<Value>,
}

/// It is much longer than the timeouts of the exchange itself.
const FIRST_EXCHANGE_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(20);

pub struct ApiTokens {
    path: PathBuf,
    cached: Mutex<Option<Cache>>,
    /// Held from the read to the write of a merge.
    writing: Mutex<()>,
    /// True once this node has asked the others for the revocations that it missed while it was off.
    pub synchronized: watch::Sender<bool>,
}

impl ApiTokens {
    pub fn new(paths: &Paths) -> ApiTokens {
        // The file is part of the cluster's state, so that a node that leaves the cluster loses the tokens.
        let path = paths.api_tokens();
        ApiTokens {
            path,
            cached: Mutex::default(),
            writing: Mutex::default(),
            synchronized: Default::default(),
        }
    }

    /// The user that a valid secret stands for. Waits for the first exchange, which may bring a revocation.
    pub async fn user(&self, secret: &str) -> Option<User> {
        if !*self.synchronized.borrow() {
            // An exchange that hangs counts as one that has failed.
            let _ = tokio::time::timeout(
                FIRST_EXCHANGE_TIMEOUT,
                self.synchronized.subscribe().wait_for(|done| *done),
            )
            .await;
            self.synchronized.send_replace(true);
        }
        let contents = self.load().ok()?;
        let ApiToken { token, resources, .. } =
            describe(contents.find(secret).filter(|record| is_valid(record))?);
        Some(if resources.is_empty() {
            User::of_token(&token.name, token.scope)
        } else {
            User::of_limited_token(&token.name, &resources)
        })
    }

    /// The description of the token with this secret.
    pub fn token(&self, secret: &str) -> Option<Token> {
        Some(self.load().ok()?.find(secret)?.token.clone())
    }

    /// The intact records.
    pub fn records(&self) -> anyhow::Result<Vec<TokenRecord>> {
        Ok(self.load()?.tokens.values().cloned().collect())
    }

    pub fn offer(&self) -> anyhow::Result<Records> {
        Ok(self.load()?.records.clone())
    }

    pub fn damage(&self) -> Option<Damage> {
        self.load().map_or_else(Some, |contents| contents.damage.clone())
    }

    /// Stores a new token and returns its secret.
    pub fn create(&self, token: Token, resources: &[String]) -> anyhow::Result<String> {
        let secret = format!("{PREFIX}{}", super::tokens::random_hex()?);
        // A release that does not know limits lists the token with this scope.
        let scope = if resources.is_empty() { token.scope } else { Scope::Read };
        self.merge(&to_records(&[TokenRecord {
            sha256: key(&secret, &resources.join(" ")),
            revoked: false,
            token: Token { scope, ..token },
        }]))?;
        Ok(secret)
    }

    /// Revokes the tokens with this name. Returns whether there was one to revoke.
    pub fn revoke(&self, name: &str) -> anyhow::Result<bool> {
        let mut named = self.offer()?;
        named.retain(|_, record| record.value["token"]["name"] == name && record.version == 0);
        for record in named.values_mut() {
            record.version = 1;
            record.value["revoked"] = json!(true);
        }
        Ok(!named.is_empty() && self.merge(&named)?)
    }

    /// Stores what is new in `theirs`, and returns whether there was any. A damaged file is replaced.
    pub fn merge(&self, theirs: &Records) -> anyhow::Result<bool> {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let old = self.load()?;
        let mut records = old.records.clone();
        records.extend(Replica::of(records.clone()).news(theirs, merge::all_fields));
        records.retain(|_, record| {
            let expires_at = record.value["token"]["expires_at"].as_u64().unwrap_or_default();
            expires_at.saturating_add(RETENTION_SECONDS) > unix_seconds()
        });
        if records == old.records && old.damage.is_none() {
            return Ok(false);
        }
        let bytes = serde_json::to_vec_pretty(&OnDisk {
            format_version: format::CURRENT,
            records: encode(&records),
        })?;
        let write = if old.damage.is_some() { state::replace_keeping_old } else { files::write_whole };
        let written = write(&self.path, &bytes, 0o600);
        *self.cached.lock().unwrap_or_else(PoisonError::into_inner) = None;
        written.with_context(|| format!("cannot write {}", self.path.display()))?;
        old.damage.iter().for_each(|damage| tracing::warn!("{damage}; it has been replaced"));
        Ok(records != old.records)
    }

    /// Returns the contents, from the cache if the file is unchanged. It fails if the file may be intact and cannot be read.
    fn load(&self) -> Result<Arc<Contents>, Damage> {
        let stamp = FileStamp::read(&self.path);
        let mut cached = self.cached.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(cache) = cached.as_ref().filter(|cache| cache.stamp == stamp) {
            return Ok(cache.contents.clone());
        }
        let contents =
            Arc::new(match StateFile::<OnDisk>::read_json(&self.path, format::CURRENT).into_result() {
                Ok(file) => {
                    let (records, is_whole) = decode(file.map(|file| file.records).unwrap_or_default());
                    let tokens = to_tokens(&records)
                        .into_iter()
                        .map(|record| (record.sha256.clone(), record))
                        .collect();
                    let damage = (!is_whole)
                        .then(|| Damage::invalid(&self.path, "a token does not match its checksum"));
                    Contents { records, tokens, damage }
                }
                Err(damage) if damage.is_replaceable() => {
                    Contents { damage: Some(damage), ..Contents::default() }
                }
                Err(damage) => return Err(damage),
            });
        *cached = Some(Cache { stamp, contents: contents.clone() });
        Ok(contents)
    }
}

/// Converts records to the form in which they are stored and sent.
pub fn encode(records: &Records) -> Vec<Value> {
    let with_checksum = |(hash, record): (&String, &Record)| {
        let mut value = record.value.clone();
        value[CHECKSUM] = json!(record.checksum(hash));
        value
    };
    records.iter().map(with_checksum).collect()
}

/// The inverse of [`encode`]. It drops damaged records, and also returns whether there was none.
pub fn decode(values: Vec<Value>) -> (Records, bool) {
    let decode_one = |mut value: Value| {
        let checksum = value.as_object_mut()?.shift_remove(CHECKSUM);
        let TokenRecord { sha256, revoked, .. } = TokenRecord::deserialize(&value).ok()?;
        let record = Record { version: u64::from(revoked), value };
        // A revocation counts in any case. Damage does not spell `true`, and an administrator may have written it.
        let is_intact = revoked || checksum.is_none_or(|checksum| checksum == record.checksum(&sha256));
        is_intact.then(|| Records::from([(sha256, record)]))
    };
    let count = values.len();
    let intact: Vec<Records> = values.into_iter().filter_map(decode_one).collect();
    (merge::merge(&intact, merge::all_fields), intact.len() == count)
}

pub fn to_records(tokens: &[TokenRecord]) -> Records {
    decode(tokens.iter().map(|token| json!(token)).collect()).0
}

pub fn to_tokens(records: &Records) -> Vec<TokenRecord> {
    records.values().filter_map(|record| TokenRecord::deserialize(&record.value).ok()).collect()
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
        let secret = tokens.create(token, &[]).unwrap();
        assert!(!std::fs::read_to_string(&tokens.path).unwrap().contains(&secret[PREFIX.len()..]));
        let stale = tokens.records().unwrap();

        files::write_whole(&tokens.path, b"{\"reco", 0o600).unwrap();
        assert_eq!(tokens.user(&secret).await, None);
        tokens.merge(&to_records(&stale)).unwrap();
        assert_eq!(tokens.user(&secret).await.unwrap().scope(), Some(Scope::Write));

        tokens.merge(&to_records(&[TokenRecord { revoked: true, ..stale[0].clone() }])).unwrap();
        tokens.merge(&to_records(&stale)).unwrap();
        assert_eq!(tokens.user(&secret).await, None);
    }

    #[tokio::test]
    async fn a_limit_survives_an_older_node_and_cannot_be_edited() {
        let store = |records: &[TokenRecord]| {
            let temp = tempfile::tempdir().unwrap();
            let tokens = ApiTokens::new(&Paths::below(temp.path()));
            tokens.synchronized.send_replace(true);
            tokens.merge(&to_records(records)).unwrap();
            (temp, tokens)
        };
        let (_temp, tokens) = store(&[]);
        let (name, created_by) = ("ci".to_owned(), "root".to_owned());
        let token = Token { name, scope: Scope::Write, created_by, created_at: 0, expires_at: u64::MAX };
        let secret = tokens.create(token, &["shop".to_owned(), "db".to_owned()]).unwrap();
        // A reader that ignores limits looks a token up by the hash of its secret.
        let record = tokens.records().unwrap().remove(0);
        assert!(!record.sha256.contains(&fingerprint(secret.as_bytes())));
        let (_copy, restored) = store(std::slice::from_ref(&record));
        let user = restored.user(&secret).await.unwrap();
        assert_eq!((user.limit().unwrap().0, user.scope()), (vec!["shop".to_owned(), "db".to_owned()], None));
        for edited in [record.sha256.replace(" shop db", ""), record.sha256.replace(" db", " other")] {
            let (_temp, tokens) = store(&[TokenRecord { sha256: edited, ..record.clone() }]);
            assert_eq!(tokens.user(&secret).await, None);
        }
    }

    /// A store whose only token has a field of a later version.
    fn with_later_field() -> (tempfile::TempDir, ApiTokens) {
        let temp = tempfile::tempdir().unwrap();
        let tokens = ApiTokens::new(&Paths::below(temp.path()));
        let token = json!({
            "name": "ci", "scope": "read", "created_by": "root", "created_at": 0, "expires_at": u64::MAX, "later": ["web"],
        });
        tokens.merge(&decode(vec![json!({"sha256": "hash", "revoked": false, "token": token})]).0).unwrap();
        (temp, tokens)
    }

    #[test]
    fn an_unknown_field_survives_the_copy_of_an_older_node_and_a_revocation() {
        let (_temp, tokens) = with_later_field();
        assert!(!tokens.merge(&to_records(&tokens.records().unwrap())).unwrap());
        assert!(tokens.revoke("ci").unwrap());
        assert_eq!(tokens.offer().unwrap()["hash"].value["token"]["later"], json!(["web"]));
    }

    #[test]
    fn a_record_that_fails_its_checksum_is_neither_used_nor_offered() {
        let (_temp, tokens) = with_later_field();
        let (intact, text) = (tokens.offer().unwrap(), std::fs::read_to_string(&tokens.path).unwrap());
        std::fs::write(&tokens.path, text.replace("read", "write")).unwrap();
        assert!(
            tokens.records().unwrap().is_empty()
                && tokens.offer().unwrap().is_empty()
                && tokens.damage().is_some()
        );
        tokens.merge(&intact).unwrap();
        assert_eq!(std::fs::read_to_string(&tokens.path).unwrap(), text);
    }
}
