//! `pcsd deauth` and `pcsd accept_token`, which manage the tokens that this host accepts.

use crate::auth::pcs_users;
use crate::run::{Ctx, Done};
use rhapsody_reports::messages;
use rhapsody_requests::hosts::{AcceptToken, DropTokens};
use std::ops::RangeInclusive;

/// The lengths of a token that is accepted. The longest is pcs's largest token file, 256 bytes, in base64.
const TOKEN_BYTES: RangeInclusive<usize> = 16..=344;

/// Invalidates the given tokens, or all of them. Their holders have to authenticate to this host again.
pub async fn deauth(ctx: &Ctx, params: DropTokens) -> Done {
    let app = &ctx.app;
    if params.tokens.is_empty() {
        app.tokens.clear().map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))?;
    } else {
        // Leave out the tokens that only `pcs_users.conf` lists, because the token store would refuse them as unknown.
        let mut for_store = params.tokens.clone();
        for_store.retain(|token| !pcs_users::has(app, token) || app.tokens.contains(token));
        let unknown = app
            .tokens
            .remove(&for_store)
            .map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))?;
        if !unknown.is_empty() {
            return Err(ctx.stop(messages::token_not_found(&unknown)));
        }
    }
    pcs_users::remove(app, &params.tokens).map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))
}

/// Accepts a token that was generated elsewhere, as a token of the user hacluster.
pub async fn accept_token(ctx: &Ctx, params: AcceptToken) -> Done {
    let token = params.token.trim();
    // A token is sent in a cookie, which a `;` would end.
    if !TOKEN_BYTES.contains(&token.len()) || !token.chars().all(|c| c.is_ascii_graphic() && c != ';') {
        return Err(ctx.stop(messages::invalid_token(*TOKEN_BYTES.start(), *TOKEN_BYTES.end())));
    }
    ctx.app.tokens.accept(token).map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))
}
