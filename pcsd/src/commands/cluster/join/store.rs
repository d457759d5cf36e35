//! The join tokens that this node has issued. They are not replicated, because only their issuer accepts them.

use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files, unix_seconds};
use rhapsody_requests::cluster::NewNode;
use serde::{Deserialize, Serialize};
use std::sync::{Mutex, PoisonError};

/// What the administrator has allowed the holder of a token.
#[derive(Serialize, Deserialize)]
pub struct Grant {
    pub sha256: String,
    pub node: NewNode,
    pub replaces: bool,
    pub skip_offline: bool,
    #[serde(default)]
    pub no_watchdog_validation: bool,
    pub created_by: String,
    pub expires_at: u64,
    /// The certificate of the host that has begun to join. From then on, only that host can try again.
    pub taken_by: Option<String>,
}

#[derive(Default, Serialize, Deserialize)]
struct File {
    tokens: Vec<Grant>,
}

pub fn hash(token: &str) -> String {
    rhapsody_tls::fingerprint(token.as_bytes())
}

/// The tokens that have not expired.
pub fn load(paths: &Paths) -> Result<Vec<Grant>, String> {
    let file = StateFile::<File>::read_json(&paths.join_tokens(), u32::MAX).into_result();
    let file = file.map_err(|damage| format!("{damage}; remove that file, which revokes the join tokens"))?;
    Ok(file
        .unwrap_or_default()
        .tokens
        .into_iter()
        .filter(|grant| unix_seconds() < grant.expires_at)
        .collect())
}

/// The grant of a token, if the host with this certificate may use it. Comparing hashes reveals nothing by its timing.
pub fn find(paths: &Paths, token: &str, certificate: &str) -> Result<Option<Grant>, String> {
    let sha256 = hash(token);
    let is_for_host = |grant: &Grant| grant.taken_by.as_ref().is_none_or(|taker| taker == certificate);
    Ok(load(paths)?.into_iter().find(|grant| grant.sha256 == sha256 && is_for_host(grant)))
}

pub fn edit<T>(paths: &Paths, change: impl FnOnce(&mut Vec<Grant>) -> T) -> Result<T, String> {
    static EDITING: Mutex<()> = Mutex::new(());
    let _editing = EDITING.lock().unwrap_or_else(PoisonError::into_inner);
    let mut tokens = load(paths)?;
    let result = change(&mut tokens);
    let (path, text) = (paths.join_tokens(), serde_json::json!(File { tokens }).to_string());
    files::write_whole(&path, text.as_bytes(), 0o600)
        .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
    Ok(result)
}
