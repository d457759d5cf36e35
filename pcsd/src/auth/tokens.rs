//! Login tokens. Each is 32 random bytes that are handed out once; only their SHA-256 is stored.
//!
//! A user's token expires after a time, and when the password or the account changes. Tokens that hosts use among
//! themselves are renewed before they expire, and depend on no password.

use super::standing;
use crate::settings;
use anyhow::Context;
use rhapsody_host::{Paths, files, format};
use rhapsody_tls::hex;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, RwLock};

/// At this limit, a new token evicts the least recently used one.
const TOKENS_MAX: usize = 10_000;
/// The longest token that pcs's `accept_token` accepts.
const TOKEN_BYTES_MAX: usize = 256;
const SECONDS_A_DAY: u64 = 86_400;

#[derive(Serialize, Deserialize)]
struct OnDisk {
    #[serde(default)]
    format_version: u32,
    tokens: Vec<StoredToken>,
    /// The checksum of `tokens` as compact JSON.
    sha256: String,
}

#[derive(Serialize, Deserialize)]
struct StoredToken {
    sha256: String,
    user: String,
    created: u64,
    /// The day of the last use, counted from 1970. It is only as recent as the last write of the file.
    used_day: u64,
    /// The [`standing`] of the account at the login. It is empty for a host's token.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    standing: String,
}

struct Token {
    user: std::sync::Arc<str>,
    created: u64,
    standing: String,
    used_day: AtomicU64,
}

pub struct Tokens {
    path: PathBuf,
    lifetimes: settings::Tokens,
    by_hash: RwLock<HashMap<[u8; 32], Token>>,
    /// Held while the file is written.
    writing: Mutex<()>,
}

impl Tokens {
    /// Loads the tokens. A damaged file is set aside with an error in the log, and hosts have to authenticate again.
    pub fn load(paths: &Paths, lifetimes: settings::Tokens) -> anyhow::Result<Tokens> {
        let path = paths.pcsd("tokens.json");
        let bytes = files::read_optional(&path).with_context(|| format!("cannot read {}", path.display()))?;
        let marker = format::check_json(bytes.as_deref().unwrap_or_default(), format::CURRENT)
            .with_context(|| format!("cannot use {}", path.display()))?;
        let mut by_hash = match bytes.map(|bytes| read(&bytes)) {
            None => HashMap::new(),
            Some(Some(by_hash)) => by_hash,
            Some(None) => {
                let aside = files::set_aside(&path);
                tracing::error!(
                    "{} is damaged and was moved to {}; all hosts and users must authenticate again",
                    path.display(),
                    aside.display()
                );
                HashMap::new()
            }
        };
        // Format 1 had no marker at first; it differs from format 0 by the `standing` of users' tokens.
        let is_format_0 = marker.is_none()
            && !by_hash.is_empty()
            && by_hash.values().all(|token| token.standing.is_empty());
        if is_format_0 {
            migrate(&mut by_hash, paths, &lifetimes);
        }
        let tokens = Tokens { path, lifetimes, by_hash: RwLock::new(by_hash), writing: Mutex::new(()) };
        if is_format_0 && let Err(error) = tokens.store() {
            tracing::warn!("the tokens will be migrated again at the next start: {error:#}");
        }
        Ok(tokens)
    }

    /// Creates a token for a user. It is stored durably before this returns.
    pub fn create(&self, user: &str, paths: &Paths) -> anyhow::Result<String> {
        let standing = standing::current(paths, user).context("the account changed during the login")?;
        let token = random()?;
        self.add(&token, user, standing)?;
        Ok(token)
    }

    /// Creates a token with which another host acts as the superuser.
    pub fn create_for_host(&self) -> anyhow::Result<String> {
        let token = random()?;
        self.accept(&token)?;
        Ok(token)
    }

    /// Registers a host's token that was generated elsewhere.
    pub fn accept(&self, token: &str) -> anyhow::Result<()> {
        self.add(token, super::SUPERUSER, String::new())
    }

    /// Creates a new token for a host if half the lifetime of `token` has passed. The old one stays valid until it
    /// expires, because other hosts may still have it.
    pub fn renew(&self, token: &str) -> anyhow::Result<Option<String>> {
        let age = {
            let by_hash = self.by_hash.read().unwrap_or_else(|poisoned| poisoned.into_inner());
            let of_host = by_hash.get(&hash(token)).filter(|token| token.standing.is_empty());
            of_host.map(|token| rhapsody_host::unix_seconds().saturating_sub(token.created))
        };
        match age {
            Some(age) if age >= self.lifetimes.host_hours * 3600 / 2 => self.create_for_host().map(Some),
            _ => Ok(None),
        }
    }

    fn add(&self, token: &str, user: &str, standing: String) -> anyhow::Result<()> {
        let now = rhapsody_host::unix_seconds();
        {
            let mut by_hash = self.write();
            if by_hash.len() >= TOKENS_MAX {
                let oldest = by_hash
                    .iter()
                    .min_by_key(|(_, token)| (token.used_day.load(Ordering::Relaxed), token.created))
                    .map(|(hash, _)| *hash);
                if let Some(hash) = oldest {
                    by_hash.remove(&hash);
                }
            }
            by_hash.insert(
                hash(token),
                Token {
                    user: user.into(),
                    created: now,
                    standing,
                    used_day: AtomicU64::new(now / SECONDS_A_DAY),
                },
            );
        }
        self.store().inspect_err(|_| {
            self.write().remove(&hash(token));
        })
    }

    /// Returns the owner of the token, if it is still valid.
    pub fn user(&self, token: &str, paths: &Paths) -> Option<std::sync::Arc<str>> {
        if token.is_empty() || token.len() > TOKEN_BYTES_MAX {
            return None;
        }
        // The token is looked up by its hash, so the time of a lookup reveals nothing about it.
        let by_hash = self.by_hash.read().unwrap_or_else(|poisoned| poisoned.into_inner());
        let entry = by_hash.get(&hash(token))?;
        let now = rhapsody_host::unix_seconds();
        let hours = match entry.standing.is_empty() {
            true => self.lifetimes.host_hours,
            false => self.lifetimes.user_hours,
        };
        let is_expired = hours > 0 && now.saturating_sub(entry.created) >= hours * 3600;
        let is_account_unchanged = || {
            let of_host = entry.standing.is_empty() && &*entry.user == super::SUPERUSER;
            of_host || standing::current(paths, &entry.user).as_ref() == Some(&entry.standing)
        };
        if is_expired || !is_account_unchanged() {
            return None;
        }
        let today = now / SECONDS_A_DAY;
        if entry.used_day.load(Ordering::Relaxed) != today {
            entry.used_day.store(today, Ordering::Relaxed);
        }
        Some(entry.user.clone())
    }

    /// Removes all tokens.
    pub fn clear(&self) -> anyhow::Result<()> {
        self.write().clear();
        self.store()
    }

    /// Removes these tokens. If any is unknown, removes none and returns the unknown ones.
    pub fn remove(&self, tokens: &[String]) -> anyhow::Result<Vec<String>> {
        {
            let mut by_hash = self.write();
            let unknown: Vec<String> =
                tokens.iter().filter(|token| !by_hash.contains_key(&hash(token))).cloned().collect();
            if !unknown.is_empty() {
                return Ok(unknown);
            }
            for token in tokens {
                by_hash.remove(&hash(token));
            }
        }
        self.store().map(|()| Vec::new())
    }

    fn write(&self) -> std::sync::RwLockWriteGuard<'_, HashMap<[u8; 32], Token>> {
        self.by_hash.write().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    fn store(&self) -> anyhow::Result<()> {
        let _writing = self.writing.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let mut tokens: Vec<StoredToken> = self
            .by_hash
            .read()
            .unwrap_or_else(|poisoned| poisoned.into_inner())
            .iter()
            .map(|(hash, token)| StoredToken {
                sha256: hex(hash),
                user: token.user.to_string(),
                created: token.created,
                standing: token.standing.clone(),
                used_day: token.used_day.load(Ordering::Relaxed),
            })
            .collect();
        tokens.sort_by(|a, b| (a.created, &a.sha256).cmp(&(b.created, &b.sha256)));
        let sha256 = checksum(&tokens)?;
        let bytes = serde_json::to_vec_pretty(&OnDisk { format_version: format::CURRENT, tokens, sha256 })?;
        files::write_whole(&self.path, &bytes, 0o600)
            .with_context(|| format!("cannot write {}", self.path.display()))
    }
}

/// Migrates tokens of format 0, which neither expire nor depend on a password. Their lifetime starts at the migration,
/// and those of users are bound to the current password. The superuser's tokens stay unbound, because they cannot be
/// distinguished from those of hosts.
fn migrate(by_hash: &mut HashMap<[u8; 32], Token>, paths: &Paths, lifetimes: &settings::Tokens) {
    // Format 0 had no setting for lifetimes: with one, these are hosts' tokens of format 1 and keep their age.
    let restarts_hosts = *lifetimes == settings::Tokens::default();
    let now = rhapsody_host::unix_seconds();
    by_hash.retain(|_, token| {
        let is_host = &*token.user == super::SUPERUSER;
        if !is_host {
            let Some(standing) = standing::for_old_token(paths, &token.user) else { return false };
            token.standing = standing;
        }
        if !is_host || restarts_hosts {
            token.created = now;
        }
        true
    });
}

pub(super) fn random() -> anyhow::Result<String> {
    let mut random = [0; 32];
    getrandom::fill(&mut random).context("cannot get random numbers from the kernel")?;
    Ok(hex(&random))
}

fn hash(token: &str) -> [u8; 32] {
    Sha256::digest(token.as_bytes()).into()
}

fn checksum(tokens: &[StoredToken]) -> anyhow::Result<String> {
    Ok(hex(&Sha256::digest(serde_json::to_vec(tokens)?)))
}

fn read(bytes: &[u8]) -> Option<HashMap<[u8; 32], Token>> {
    let file: OnDisk = serde_json::from_slice(bytes).ok()?;
    if checksum(&file.tokens).ok()? != file.sha256 {
        return None;
    }
    file.tokens
        .into_iter()
        .map(|line| {
            let used_day = AtomicU64::new(line.used_day);
            let StoredToken { sha256, user, created, standing, .. } = line;
            Some((unhex(&sha256)?, Token { user: user.into(), created, standing, used_day }))
        })
        .collect()
}

fn unhex(text: &str) -> Option<[u8; 32]> {
    let mut bytes = [0; 32];
    if text.len() != 64 || !text.is_ascii() {
        return None;
    }
    for (index, byte) in bytes.iter_mut().enumerate() {
        *byte = u8::from_str_radix(text.get(index * 2..index * 2 + 2)?, 16).ok()?;
    }
    Some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::local;

    fn with(paths: &Paths, user_hours: u64, host_hours: u64) -> Tokens {
        Tokens::load(paths, settings::Tokens { user_hours, host_hours }).unwrap()
    }

    #[test]
    fn tokens_survive_a_restart_and_are_not_stored() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        local::set_password(&paths, "joe", "secret").unwrap();
        let tokens = with(&paths, 1, 1);
        let token = tokens.create("joe", &paths).unwrap();
        tokens.accept("from-elsewhere").unwrap();
        assert_eq!(token.len(), 64);
        let again = with(&paths, 1, 1);
        let of = |token: &str| again.user(token, &paths);
        assert_eq!(of(&token).as_deref(), Some("joe"));
        assert_eq!(of("from-elsewhere").as_deref(), Some("hacluster"));
        assert_eq!((of("other"), of("")), (None, None));
        let text = std::fs::read_to_string(paths.pcsd("tokens.json")).unwrap();
        assert!(!text.contains(&token) && !text.contains("from-elsewhere"));
        let (one, none) = ("from-elsewhere".to_owned(), "none".to_owned());
        assert_eq!(again.remove(&[one.clone(), none.clone()]).unwrap(), [none]);
        assert!(of(&one).is_some());
        assert_eq!(again.remove(std::slice::from_ref(&one)).unwrap(), Vec::<String>::new());
        assert_eq!(with(&paths, 1, 1).user(&one, &paths), None);
        again.clear().unwrap();
        assert_eq!(with(&paths, 1, 1).user(&token, &paths), None);
    }

    #[test]
    fn user_tokens_are_invalidated_by_a_password_change_or_lock() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let tokens = with(&paths, 1, 1);
        assert!(tokens.create("nobody-here", &paths).is_err());
        for end in [
            |paths: &Paths| local::set_password(paths, "joe", "another").unwrap(),
            |paths: &Paths| local::lock(paths, "joe").unwrap(),
        ] {
            local::set_password(&paths, "joe", "secret").unwrap();
            let token = tokens.create("joe", &paths).unwrap();
            assert!(tokens.user(&token, &paths).is_some());
            end(&paths);
            assert_eq!(tokens.user(&token, &paths), None);
        }
    }

    #[test]
    fn tokens_expire_and_only_host_tokens_are_renewed() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        local::set_password(&paths, "joe", "secret").unwrap();
        let tokens = with(&paths, 10, 10);
        let (person, host) = (tokens.create("joe", &paths).unwrap(), tokens.create_for_host().unwrap());
        let age = |hours: u64| {
            for token in tokens.write().values_mut() {
                token.created -= hours * 3600;
            }
        };
        assert_eq!(tokens.renew(&host).unwrap(), None, "the token is too new to renew");
        age(6);
        let renewed = tokens.renew(&host).unwrap().unwrap();
        assert_eq!(tokens.renew(&person).unwrap(), None, "users' tokens are not renewed");
        assert!([&person, &host, &renewed].iter().all(|token| tokens.user(token, &paths).is_some()));
        age(4);
        assert_eq!((tokens.user(&person, &paths), tokens.user(&host, &paths)), (None, None));
        assert!(tokens.user(&renewed, &paths).is_some());
    }

    #[test]
    fn a_damaged_file_is_set_aside() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let token = with(&paths, 1, 1).create_for_host().unwrap();
        let path = paths.pcsd("tokens.json");
        let text = std::fs::read_to_string(&path).unwrap().replace("hacluster", "somebody");
        std::fs::write(&path, text).unwrap();
        let tokens = with(&paths, 1, 1);
        assert_eq!(tokens.user(&token, &paths), None, "an edited file is not trusted");
        let kept = std::fs::read_dir(path.parent().unwrap())
            .unwrap()
            .filter(|entry| entry.as_ref().unwrap().file_name().to_string_lossy().contains(".bad-"))
            .count();
        assert_eq!(kept, 1);
    }
}
