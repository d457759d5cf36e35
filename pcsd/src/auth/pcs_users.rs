//! The tokens in pcs's `pcs_users.conf`, which Ansible roles write instead of running `host auth`.
//!
//! The file is read at each use and never copied, so a token is valid for exactly as long as it is listed.

use super::{SUPERUSER, standing};
use crate::app::App;
use anyhow::Context;
use rhapsody_host::{files, text_file};
use rhapsody_tls::fingerprint;
use serde_json::Value;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// A shorter token is refused even if it is listed, because it could be guessed. `pcsd accept_token` has the same
/// minimum.
const TOKEN_BYTES_MIN: usize = 16;

fn path(app: &App) -> PathBuf {
    app.paths.at("/var/lib/pcsd/pcs_users.conf")
}

/// Reads the file. It is ignored if other users can write it, or if it belongs to pcs's pcsd on another port.
fn entries(app: &App) -> Vec<Value> {
    let is_protected = |file: std::fs::Metadata| {
        file.is_file() && file.uid() == rustix::process::geteuid().as_raw() && file.mode() & 0o022 == 0
    };
    if !path(app).metadata().is_ok_and(is_protected)
        || crate::mirror::is_foreign(&app.paths, app.settings.port)
    {
        return Vec::new();
    }
    serde_json::from_str(&text_file::read_settings(path(app)).unwrap_or_default()).unwrap_or_default()
}

/// Whether the entry has this token. It compares hashes to prevent a timing attack: the duration of a direct comparison
/// would reveal how many leading bytes are right.
fn is_token(entry: &Value, token: &str) -> bool {
    entry["token"]
        .as_str()
        .is_some_and(|listed| fingerprint(listed.as_bytes()) == fingerprint(token.as_bytes()))
}

/// The owner of a listed token, if that account may log in.
pub fn user(app: &App, token: &str) -> Option<String> {
    let entry =
        entries(app).into_iter().find(|entry| token.len() >= TOKEN_BYTES_MIN && is_token(entry, token))?;
    let name = entry["username"].as_str()?;
    (name == SUPERUSER || standing::current(&app.paths, name).is_some()).then(|| name.to_owned())
}

/// Whether the file lists this token.
pub fn has(app: &App, token: &str) -> bool {
    entries(app).iter().any(|entry| is_token(entry, token))
}

/// Removes these tokens, or all if none is given.
pub fn remove(app: &App, tokens: &[String]) -> anyhow::Result<()> {
    let mut remaining = entries(app);
    let count = remaining.len();
    remaining.retain(|entry| !tokens.is_empty() && !tokens.iter().any(|token| is_token(entry, token)));
    if remaining.len() == count {
        return Ok(());
    }
    files::write_whole(&path(app), &serde_json::to_vec_pretty(&remaining)?, 0o600)
        .with_context(|| format!("cannot write {}", path(app).display()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::Paths;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn a_token_counts_while_a_protected_file_lists_it_for_a_valid_account() {
        let temp = tempfile::tempdir().unwrap();
        let app = App::new(Paths::below(temp.path()), Default::default()).unwrap();
        let (own, other) = ("a".repeat(36), "b".repeat(36));
        let listed = serde_json::json!([{"username": "hacluster", "token": own}, {"username": "gone", "token": other}]);
        files::write_volatile(&path(&app), listed.to_string().as_bytes(), 0o600).unwrap();
        assert_eq!(
            (user(&app, &own).as_deref(), user(&app, &other), user(&app, "")),
            (Some(SUPERUSER), None, None)
        );
        for (mode, counts) in [(0o666, false), (0o644, true)] {
            std::fs::set_permissions(path(&app), std::fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(user(&app, &own).is_some(), counts);
        }
        remove(&app, std::slice::from_ref(&own)).unwrap();
        assert!(user(&app, &own).is_none() && has(&app, &other));
    }
}
