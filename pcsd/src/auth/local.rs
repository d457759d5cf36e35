//! Local accounts for hosts without PAM. `rhapsody-pcsd passwd USER` stores their argon2id hashes in `users.json`.

use anyhow::{Context, bail};
use argon2::{Algorithm, Argon2, Params, Version};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files, format};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use subtle::ConstantTimeEq;

/// One of the parameter sets OWASP recommends; the smaller memory suits a cluster node.
const MEMORY_KIB: u32 = 9216;
const PASSES: u32 = 4;
const LANES: u32 = 1;
const HASH_BYTES: usize = 32;
const SALT_BYTES: usize = 16;

#[derive(Debug, Default, Serialize, Deserialize)]
struct Users {
    #[serde(default)]
    format_version: u32,
    users: BTreeMap<String, Account>,
}

/// A password hash with the parameters that produced it. The salt and the hash are in base64.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct Account {
    salt: String,
    hash: String,
    memory_kib: u32,
    passes: u32,
    #[serde(default)]
    locked: bool,
}

fn load(paths: &Paths) -> anyhow::Result<Users> {
    Ok(StateFile::read_json(&paths.local_users(), format::CURRENT).into_result()?.unwrap_or_default())
}

pub fn names(paths: &Paths) -> Vec<String> {
    load(paths).map(|users| users.users.into_keys().collect()).unwrap_or_default()
}

pub fn exists(paths: &Paths, user: &str) -> bool {
    load(paths).is_ok_and(|users| users.users.contains_key(user))
}

/// Whether the accounts can be read, and lack this one.
pub fn is_absent(paths: &Paths, user: &str) -> bool {
    load(paths).is_ok_and(|users| !users.users.contains_key(user))
}

/// Returns a value that changes with the password, or `None` if the account is unknown or locked.
pub fn salted_hash(paths: &Paths, user: &str) -> Option<String> {
    let account = load(paths).ok()?.users.remove(user).filter(|account| !account.locked)?;
    Some(account.salt + &account.hash)
}

/// Checks a password. It computes a hash for unknown and locked users too, so that timing does not reveal them.
pub fn check(paths: &Paths, user: &str, password: &str) -> bool {
    let users = load(paths).unwrap_or_else(|error| {
        tracing::error!("all logins are refused: {error:#}");
        Users::default()
    });
    let account = users.users.get(user);
    let dummy = Account {
        salt: STANDARD_NO_PAD.encode([0; SALT_BYTES]),
        hash: STANDARD_NO_PAD.encode([0; HASH_BYTES]),
        memory_kib: MEMORY_KIB,
        passes: PASSES,
        locked: true,
    };
    let checked = account.unwrap_or(&dummy);
    let is_correct = hash_with(checked, password).is_some_and(|hash| {
        let expected = STANDARD_NO_PAD.decode(&checked.hash).unwrap_or_default();
        bool::from(hash.as_slice().ct_eq(expected.as_slice()))
    });
    is_correct && account.is_some_and(|account| !account.locked)
}

fn hash_with(account: &Account, password: &str) -> Option<[u8; HASH_BYTES]> {
    let salt = STANDARD_NO_PAD.decode(&account.salt).ok()?;
    let params = Params::new(account.memory_kib, account.passes, LANES, Some(HASH_BYTES)).ok()?;
    let mut hash = [0; HASH_BYTES];
    Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
        .hash_password_into(password.as_bytes(), &salt, &mut hash)
        .ok()?;
    Some(hash)
}

/// Sets the password of `user`, and creates the account if it does not exist.
pub fn set_password(paths: &Paths, user: &str, password: &str) -> anyhow::Result<()> {
    if password.is_empty() {
        bail!("the password is empty");
    }
    if !super::is_acceptable(password) {
        bail!("the password is longer than {} bytes", super::CREDENTIAL_BYTES_MAX);
    }
    let mut salt = [0; SALT_BYTES];
    getrandom::fill(&mut salt).context("cannot get random numbers from the kernel")?;
    let mut account = Account {
        salt: STANDARD_NO_PAD.encode(salt),
        hash: String::new(),
        memory_kib: MEMORY_KIB,
        passes: PASSES,
        locked: false,
    };
    let hash = hash_with(&account, password).context("cannot hash the password")?;
    account.hash = STANDARD_NO_PAD.encode(hash);
    edit_users(paths, |users| {
        users.users.insert(user.to_owned(), account);
        Ok(())
    })
}

/// Locks an account. It keeps its password, but cannot log in.
pub fn lock(paths: &Paths, user: &str) -> anyhow::Result<()> {
    edit_users(paths, |users| match users.users.get_mut(user) {
        Some(account) => {
            account.locked = true;
            Ok(())
        }
        None => bail!("there is no user '{user}'; see the names in users.json"),
    })
}

/// Loads the accounts, applies `edit`, and writes them back.
fn edit_users(paths: &Paths, edit: impl FnOnce(&mut Users) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let mut users = load(paths)?;
    edit(&mut users)?;
    users.format_version = format::CURRENT;
    let path = paths.local_users();
    let bytes = serde_json::to_vec_pretty(&users)?;
    files::write_whole(&path, &bytes, 0o600).with_context(|| format!("cannot write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_right_password_is_accepted_and_it_is_not_stored() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        assert!(!check(&paths, "joe", "secret"));
        set_password(&paths, "joe", "secret").unwrap();
        assert!(check(&paths, "joe", "secret"));
        assert!(!check(&paths, "joe", "Secret"));
        assert!(!check(&paths, "ann", "secret"));
        let text = std::fs::read_to_string(paths.local_users()).unwrap();
        assert!(!text.contains("secret"));
        assert!(set_password(&paths, "joe", "").is_err());
    }

    #[test]
    fn a_locked_account_is_refused_until_it_gets_a_new_password() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        set_password(&paths, "joe", "secret").unwrap();
        lock(&paths, "joe").unwrap();
        assert!(!check(&paths, "joe", "secret"));
        set_password(&paths, "joe", "again").unwrap();
        assert!(check(&paths, "joe", "again"));
        assert!(lock(&paths, "nobody").is_err());
    }

    #[test]
    fn a_damaged_file_refuses_all_logins() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        set_password(&paths, "joe", "secret").unwrap();
        std::fs::write(paths.local_users(), "{").unwrap();
        assert!(!check(&paths, "joe", "secret"));
        assert!(set_password(&paths, "joe", "new").is_err(), "nothing is overwritten");
    }
}
