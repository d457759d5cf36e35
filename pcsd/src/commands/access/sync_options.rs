//! The options that pause or disable this node's periodic synchronization of the permissions and known hosts.

use crate::run::{Ctx, Done};
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files, format, unix_seconds};
use rhapsody_reports::messages;
use rhapsody_requests::permissions::SyncOptions;
use serde::{Deserialize, Serialize};

const PAUSE: &str = "sync_thread_pause";
const RESUME: &str = "sync_thread_resume";
const DISABLE: &str = "sync_thread_disable";
const ENABLE: &str = "sync_thread_enable";
/// The options of a request, as pcs names them.
pub const NAMES: [&str; 4] = [PAUSE, RESUME, DISABLE, ENABLE];
const FILE: &str = "sync-options";

/// The contents of [`FILE`].
#[derive(Default, Serialize, Deserialize)]
struct Stored {
    disabled: bool,
    /// Seconds since 1970.
    paused_until: u64,
}

/// Reads the options. A damaged file turns synchronization on, so that a revoked permission does not stay valid.
fn load(paths: &Paths) -> Stored {
    match StateFile::read_json(&paths.sync_options(), format::CURRENT) {
        StateFile::Intact(stored) => stored,
        _ => Stored::default(),
    }
}

/// Whether the synchronization is neither disabled nor paused.
pub fn is_on(paths: &Paths) -> bool {
    let stored = load(paths);
    !stored.disabled && stored.paused_until <= unix_seconds()
}

/// Applies a request, which must have exactly one option.
pub async fn update(ctx: &Ctx, request: SyncOptions) -> Done {
    let mut stored = load(&ctx.app.paths);
    let only_option = request.options.first().filter(|_| request.options.len() == 1);
    match only_option.map(|(name, value)| (name.as_str(), value)) {
        Some((PAUSE, value)) => {
            let invalid = |_| ctx.stop(messages::invalid_option_value(PAUSE, value, "a number of seconds"));
            stored.paused_until = unix_seconds().saturating_add(value.parse().map_err(invalid)?);
        }
        Some((RESUME, _)) => stored.paused_until = 0,
        Some((DISABLE, _)) => stored.disabled = true,
        Some((ENABLE, _)) => stored.disabled = false,
        _ => {
            let reason = format!("give exactly one of {}", messages::quoted(NAMES));
            return Err(ctx.stop(messages::command_invalid_payload(reason)));
        }
    }
    let json = serde_json::json!(stored).to_string();
    files::write_whole(&ctx.app.paths.sync_options(), json.as_bytes(), 0o600)
        .map_err(|error| ctx.stop(messages::file_distribution_error(FILE, &error.to_string())))
}
