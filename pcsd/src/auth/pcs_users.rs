//! The tokens in pcs's `pcs_users.conf`, which Ansible roles write instead of running `host auth`.
//!
//! The file is read at each use and never copied, so a token is valid for exactly as long as it is listed.

use super::{SUPERUSER, standing};
use crate::app::App;
use anyhow::Context;
use rhapsody_host::{files, text_file};
use rhapsody_tls::fingerprint;
use serde_json::Value;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

/// A shorter token is refused even if it is listed, because it could be guessed. `pcsd accept_token` has the same
/// minimum.
const TOKEN_BYTES_MIN: usize = 16;

/// The mode bits that let the group or other users write a file.
const WRITABLE_BY_OTHERS: u32 = 0o022;

fn path(app: &App) -> PathBuf {
    app.paths.at("/var/lib/pcsd/pcs_users.conf")
}

/// Whether this is a regular file that only pcsd's own user can write.
fn is_protected(file: Metadata) -> bool {
    file.is_file()
        && file.uid() == rustix::process::geteuid().as_raw()
        && file.mode() & WRITABLE_BY_OTHERS == 0
}

/// Reads the file. It is ignored if other users can write it, or if it belongs to pcs's pcsd on another port.
///
/// The entries stay untyped, so that [`remove`] preserves the fields that only pcs knows.
fn entries(app: &App) -> Vec<Value> {
    if !path(app).metadata().is_ok_and(is_protected)
        || crate::replication::pcs_files::is_foreign(&app.paths, app.settings.port)
    {
        return Vec::new();
    }
    serde_json::from_str(&text_file::read_settings(path(app)).unwrap_or_default()).unwrap_or_default()
}

/// Whether the entry has this token. It compares hashes to prevent a timing attack: the duration of a direct comparison
/// would reveal how many leading bytes are right.
fn has_token(entry: &Value, token: &str) -> bool {
    entry["token"]
        .as_str()
        .is_some_and(|listed| fingerprint(listed.as_bytes()) == fingerprint(token.as_bytes()))
}

/// The owner of a listed token, if that account may log in.
pub fn user(app: &App, token: &str) -> Option<String> {
    let entry =
        entries(app).into_iter().find(|entry| token.len() >= TOKEN_BYTES_MIN && has_token(entry, token))?;
    let name = entry["username"].as_str()?;
    (name == SUPERUSER || standing::current(&app.paths, name).is_some()).then(|| name.to_owned())
}

/// Whether the file lists this token.
pub fn has(app: &App, token: &str) -> bool {
    entries(app).iter().any(|entry| has_token(entry, token))
}

/// Removes these tokens, or all if none is given.
pub fn remove(app: &App, tokens: &[String]) -> anyhow::Result<()> {
    let mut remaining = entries(app);
    let count = remaining.len();
    if tokens.is_empty() {
        remaining.clear();
    } else {
        remaining.retain(|entry| !tokens.iter().any(|token| has_token(entry, token)));
    }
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
    use std::path::Path;
    use std::sync::Arc;

    const SUPERUSER_TOKEN: &str = "token-of-the-superuser";
    const ORPHANED_TOKEN: &str = "token-of-a-deleted-account";

    fn app_with_listed_tokens(root: &Path) -> Arc<App> {
        let app = App::new(Paths::below(root), Default::default()).unwrap();
        let listed = serde_json::json!([
            {"username": "hacluster", "token": SUPERUSER_TOKEN},
            {"username": "gone", "token": ORPHANED_TOKEN},
        ]);
        files::write_volatile(&path(&app), listed.to_string().as_bytes(), 0o600).unwrap();
        app
    }

    #[test]
    fn a_token_is_valid_while_it_is_listed_for_an_existing_account() {
        let temp = tempfile::tempdir().unwrap();
        let app = app_with_listed_tokens(temp.path());
        assert_eq!(user(&app, SUPERUSER_TOKEN).as_deref(), Some(SUPERUSER));
        assert_eq!(user(&app, ORPHANED_TOKEN), None);
        assert_eq!(user(&app, ""), None);

        remove(&app, &[SUPERUSER_TOKEN.to_owned()]).unwrap();
        assert_eq!(user(&app, SUPERUSER_TOKEN), None);
        assert!(has(&app, ORPHANED_TOKEN));
    }

    #[test]
    fn a_file_that_others_can_write_is_ignored() {
        let temp = tempfile::tempdir().unwrap();
        let app = app_with_listed_tokens(temp.path());
        for (mode, is_valid) in [(0o666, false), (0o644, true)] {
            std::fs::set_permissions(path(&app), std::fs::Permissions::from_mode(mode)).unwrap();
            assert_eq!(user(&app, SUPERUSER_TOKEN).is_some(), is_valid);
        }
    }
}
