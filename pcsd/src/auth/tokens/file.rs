//! The format of `tokens.json`, and the migration from format 0.

use super::{ByHash, Token, TokenHash};
use crate::auth::{SUPERUSER, standing};
use crate::local::settings;
use anyhow::Context;
use rhapsody_host::state::{Damage, StateFile};
use rhapsody_host::{Paths, files, format, unix_seconds};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

#[derive(Serialize, Deserialize)]
struct OnDisk {
    #[serde(default)]
    format_version: Option<u32>,
    tokens: Vec<StoredToken>,
    /// The checksum of `tokens` as compact JSON.
    sha256: String,
}

/// A [`Token`] with its hash. `used_day` is only as recent as the last write of the file.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredToken {
    sha256: String,
    user: String,
    created: u64,
    used_day: u64,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    standing: String,
}

pub(super) struct Contents {
    pub(super) by_hash: ByHash,
    /// True if the tokens need [`migrate`].
    pub(super) is_format_0: bool,
}

/// Reads the tokens, and the format if the file names it.
pub(super) fn load(path: &Path) -> StateFile<(ByHash, Option<u32>)> {
    StateFile::read_json(path, format::CURRENT).and_then(|file: OnDisk| {
        let format_version = file.format_version;
        let by_hash = parse(file).ok_or_else(|| Damage::invalid(path, "it does not match its checksum"))?;
        Ok((by_hash, format_version))
    })
}

/// Reads the file. A missing one has no tokens, and neither has a damaged one, which is set aside.
pub(super) fn read(path: &Path) -> anyhow::Result<Contents> {
    let (by_hash, format_version) = match load(path).into_result() {
        Ok(contents) => contents.unwrap_or_default(),
        Err(damage) if damage.is_replaceable() => {
            let aside = files::set_aside(path);
            tracing::error!(
                "{damage}; it was moved to {}, and all hosts and users must authenticate again",
                aside.display()
            );
            Default::default()
        }
        Err(damage) => return Err(damage.into()),
    };
    // A missing `format_version` does not prove format 0, because some files of format 1 lack it too. A token with a
    // `standing` rules format 0 out. A file of format 1 that has only hosts' tokens is taken for format 0, which
    // `migrate` allows for.
    let is_format_0 = format_version.is_none()
        && !by_hash.is_empty()
        && by_hash.values().all(|token| token.standing.is_empty());
    Ok(Contents { by_hash, is_format_0 })
}

/// Returns `None` if the file is malformed or its checksum is wrong.
fn parse(file: OnDisk) -> Option<ByHash> {
    if checksum(&file.tokens).ok()? != file.sha256 {
        return None;
    }
    file.tokens
        .into_iter()
        .map(|StoredToken { sha256, user, created, used_day, standing }| {
            let token = Token { user: user.into(), created, standing, used_day: AtomicU64::new(used_day) };
            Some((parse_hash(&sha256)?, token))
        })
        .collect()
}

fn parse_hash(text: &str) -> Option<TokenHash> {
    let mut hash = TokenHash::default();
    if text.len() != 2 * hash.len() || !text.is_ascii() {
        return None;
    }
    for (index, byte) in hash.iter_mut().enumerate() {
        *byte = u8::from_str_radix(text.get(index * 2..index * 2 + 2)?, 16).ok()?;
    }
    Some(hash)
}

/// Copies the tokens for [`write()`].
pub(super) fn to_stored(by_hash: &ByHash) -> Vec<StoredToken> {
    by_hash
        .iter()
        .map(|(hash, token)| StoredToken {
            sha256: hex::encode(hash),
            user: token.user.to_string(),
            created: token.created,
            standing: token.standing.clone(),
            used_day: token.used_day.load(Ordering::Relaxed),
        })
        .collect()
}

pub(super) fn write(path: &Path, mut tokens: Vec<StoredToken>) -> anyhow::Result<()> {
    tokens.sort_by(|a, b| (a.created, &a.sha256).cmp(&(b.created, &b.sha256)));
    let sha256 = checksum(&tokens)?;
    let bytes = serde_json::to_vec_pretty(&OnDisk { format_version: Some(format::CURRENT), tokens, sha256 })?;
    files::write_whole(path, &bytes, 0o600).with_context(|| format!("cannot write {}", path.display()))
}

fn checksum(tokens: &[StoredToken]) -> anyhow::Result<String> {
    Ok(hex::encode(Sha256::digest(serde_json::to_vec(tokens)?)))
}

/// Migrates tokens of format 0, which neither expire nor depend on a password. Their lifetime starts at the migration.
/// A user's token is bound to the current password, or dropped if the account is locked. The superuser's tokens are
/// not bound, because they cannot be distinguished from those of hosts.
pub(super) fn migrate(by_hash: &mut ByHash, paths: &Paths, lifetimes: &settings::Tokens) {
    // The file may really be of format 1, with only hosts' tokens (see `read`). Configured lifetimes are evidence of
    // that, because the versions that wrote format 0 had no such setting. The tokens then keep their age, so that the
    // migration does not prolong them.
    let resets_age_of_hosts = *lifetimes == settings::Tokens::default();
    let now = unix_seconds();
    by_hash.retain(|_, token| {
        let is_host = &*token.user == SUPERUSER;
        if !is_host {
            let Some(standing) = standing::for_old_token(paths, &token.user) else { return false };
            token.standing = standing;
        }
        if !is_host || resets_age_of_hosts {
            token.created = now;
        }
        true
    });
}
