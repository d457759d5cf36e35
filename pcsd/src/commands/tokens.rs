//! `pcsd deauth` and `pcsd accept_token`, which manage the tokens that this host accepts.

use super::{Ctx, Done};
use crate::auth::pcs_users;
use rhapsody_api::messages;
use rhapsody_rest::hosts::{AcceptToken, DropTokens};

/// Invalidates the given tokens, or all of them. Their holders have to authenticate to this host again.
pub async fn deauth(ctx: &Ctx, params: DropTokens) -> Done {
    // Leave out the tokens that only `pcs_users.conf` lists, because the token store would refuse them as unknown.
    let mut issued = params.tokens.clone();
    issued.retain(|token| {
        !pcs_users::has(&ctx.app, token) || ctx.app.tokens.user(token, &ctx.app.paths).is_some()
    });
    let done = match params.tokens.as_slice() {
        [] => ctx.app.tokens.clear().map(|()| Vec::new()),
        _ => ctx.app.tokens.remove(&issued),
    };
    match done {
        Ok(unknown) if unknown.is_empty() => pcs_users::remove(&ctx.app, &params.tokens)
            .map_err(|error| ctx.stop(messages::unable_to_save_tokens(error))),
        Ok(unknown) => Err(ctx.stop(messages::token_not_found(&unknown))),
        Err(error) => Err(ctx.stop(messages::unable_to_save_tokens(error))),
    }
}

/// Accepts a token that was generated elsewhere as one of hacluster.
pub async fn accept_token(ctx: &Ctx, params: AcceptToken) -> Done {
    // The longest is a file of 256 bytes in base64.
    const TOKEN_BYTES: std::ops::RangeInclusive<usize> = 16..=344;
    let token = params.token.trim();
    if !TOKEN_BYTES.contains(&token.len()) || !token.chars().all(|c| c.is_ascii_graphic() && c != ';') {
        return Err(ctx.stop(messages::invalid_token(*TOKEN_BYTES.start(), *TOKEN_BYTES.end())));
    }
    let accepted = ctx.app.tokens.accept(token);
    accepted.map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))
}
