//! The options that pause or disable this node's periodic synchronization of the permissions.

use super::{Ctx, Done};
use rhapsody_api::messages;
use rhapsody_host::{Paths, files, unix_seconds};
use rhapsody_rest::permissions::SyncOptions;
use serde::{Deserialize, Serialize};

pub const NAMES: [&str; 4] =
    ["sync_thread_pause", "sync_thread_resume", "sync_thread_disable", "sync_thread_enable"];
const FILE: &str = "sync-options";

#[derive(Default, Serialize, Deserialize)]
struct Stored {
    disabled: bool,
    /// Seconds since 1970.
    paused_until: u64,
}

/// Reads the options. A damaged file turns synchronization on, so that a revoked permission does not stay valid.
fn load(paths: &Paths) -> Stored {
    let bytes = files::read_optional(&paths.pcsd(FILE)).ok().flatten().unwrap_or_default();
    serde_json::from_slice(&bytes).unwrap_or_default()
}

pub fn is_on(paths: &Paths) -> bool {
    let stored = load(paths);
    !stored.disabled && stored.paused_until <= unix_seconds()
}

pub async fn update(ctx: &Ctx, request: SyncOptions) -> Done {
    let mut stored = load(&ctx.app.paths);
    let only = request.options.first().filter(|_| request.options.len() == 1);
    match only.map(|(name, value)| (name.as_str(), value)) {
        Some((name @ "sync_thread_pause", value)) => {
            let invalid = |_| ctx.stop(messages::invalid_option_value(name, value, "a number of seconds"));
            stored.paused_until = unix_seconds().saturating_add(value.parse().map_err(invalid)?);
        }
        Some(("sync_thread_resume", _)) => stored.paused_until = 0,
        Some(("sync_thread_disable", _)) => stored.disabled = true,
        Some(("sync_thread_enable", _)) => stored.disabled = false,
        _ => {
            let reason = format!("give exactly one of {}", messages::quoted(NAMES));
            return Err(ctx.stop(messages::command_invalid_payload(reason)));
        }
    }
    files::write_whole(&ctx.app.paths.pcsd(FILE), serde_json::json!(stored).to_string().as_bytes(), 0o600)
        .map_err(|error| ctx.stop(messages::file_distribution_error(FILE, &error.to_string())))
}
