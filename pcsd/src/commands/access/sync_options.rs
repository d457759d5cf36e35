//! The options that pause or disable this node's periodic synchronization of the permissions and known hosts.

use crate::local::sync_options::{FILE, load, store};
use crate::run::{Ctx, Done};
use rhapsody_host::unix_seconds;
use rhapsody_reports::messages;
use rhapsody_requests::permissions::SyncOptions;

const PAUSE: &str = "sync_thread_pause";
const RESUME: &str = "sync_thread_resume";
const DISABLE: &str = "sync_thread_disable";
const ENABLE: &str = "sync_thread_enable";
/// The options of a request, as pcs names them.
pub const NAMES: [&str; 4] = [PAUSE, RESUME, DISABLE, ENABLE];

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
    store(&ctx.app.paths, &stored)
        .map_err(|error| ctx.stop(messages::file_distribution_error(FILE, &error.to_string())))
}
