//! Renews this host's tokens for other hosts before they expire. No password is needed, as long as the hosts can reach
//! each other from time to time.

use crate::app::App;
use crate::auth::User;
use crate::commands::access::hosts;
use crate::duties::{Next, Work};
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use crate::run::{Ctx, Sink};
use rhapsody_procedures::runner::Process as _;
use rhapsody_reports::task::CommandOptions;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const INITIAL_DELAY: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_secs(3600);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// A token is 32 bytes in hexadecimal.
const TOKEN_CHARS: usize = 64;

/// Asks all known hosts for a new token at every [`INTERVAL`]. Each host decides whether its token is due.
#[derive(Default)]
pub struct RenewTokens {
    has_waited: bool,
}

impl Work for RenewTokens {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if !std::mem::replace(&mut self.has_waited, true) {
            return Next::after(INITIAL_DELAY);
        }
        Next::after(INTERVAL).with_error(
            renew_tokens(app).await.err().map(|error| format!("cannot renew the tokens: {error}")),
        )
    }
}

async fn renew_tokens(app: &Arc<App>) -> Result<(), String> {
    let renewed = request_tokens(app).await;
    if renewed.is_empty() {
        return Ok(());
    }
    let mut file = app.known_hosts.load().map_err(|damage| damage.to_string())?;
    let names = Vec::from_iter(renewed.keys().cloned()).join(", ");
    let with_token = |(name, token): (String, String)| {
        let host = file.known_hosts.remove(&name)?;
        Some((name, Some(Host { token, ..host })))
    };
    let changes = renewed.into_iter().filter_map(with_token).collect();
    let ctx = Ctx::new(app.clone(), User::superuser(), CommandOptions::default(), Sink::default());
    hosts::distribute(&ctx, &changes).await.map_err(|_| ctx.error_summary())?;
    tracing::info!("the tokens for {names} were renewed");
    Ok(())
}

/// Returns the new token of each host that has issued one.
async fn request_tokens(app: &Arc<App>) -> BTreeMap<String, String> {
    let Ok(file) = app.known_hosts.load() else { return BTreeMap::new() };
    let names: Vec<String> = file.known_hosts.into_keys().collect();
    let request = PeerRequest::get("remote/renew_token", &User::superuser()).with_timeout(REQUEST_TIMEOUT);
    let responses = peers::send_all(app, &names, &request).await;
    responses
        .into_iter()
        .filter_map(|(name, response)| Some((name, response.ok()?.trim().to_owned())))
        // Another kind of server may respond with a web page.
        .filter(|(_, text)| is_token(text))
        .collect()
}

fn is_token(text: &str) -> bool {
    text.len() == TOKEN_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}
