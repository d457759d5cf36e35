//! `POST /v1/login`. It issues the same tokens as pcs's `/remote/auth`, but a wrong password is an error.

use super::body;
use super::dispatch::{Call, HandlerResult};
use super::problem::Problem;
use super::route::Route;
use crate::auth::{self, refusals};
use crate::http::admission;
use rhapsody_reports::messages;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Login {
    /// `hacluster`, or another member of the group `haclient`.
    username: String,
    password: String,
}

#[derive(Serialize, JsonSchema)]
pub struct LoginToken {
    /// Send it as `Authorization: Bearer TOKEN`. Only this node accepts it.
    token: String,
}

pub async fn handle(call: Call, route: &Route, stream: axum::body::Body) -> HandlerResult {
    let Call { app, peer, headers, .. } = &call;
    let received = admission::read_body(app, None, headers, stream).await;
    let (bytes, _) = received.map_err(|(status, reason)| Problem::refused(status, &reason))?;
    let Login { username, password } = body::parse_as(route, headers, &bytes)?;
    match app.logins.login(&peer.name, &username, &password).await.map_err(messages::account_lookup_failed)? {
        auth::Login::Accepted => {}
        auth::Login::Refused => {
            app.refusals.log(&username, &peer.name);
            return Err(Problem::new(401, messages::incorrect_credentials()));
        }
        auth::Login::TooMany => {
            return Err(Problem::refused(429, "too many logins of this user are waiting; try again later"));
        }
    }
    let token = app.tokens.create(&username, &app.paths).map_err(|error| {
        tracing::error!("cannot store a token: {error:#}");
        messages::unable_to_save_tokens("see the log of rhapsody-pcsd")
    })?;
    tracing::info!("{} logged in from {}", refusals::short(&username), peer.name);
    Ok(call.json(200, &LoginToken { token }))
}
