//! v0: log in, and what a host tells about itself.

use crate::auth::{self, Login, refusals};
use crate::host_info;
use crate::http::{Call, Reply};
use serde_json::json;

/// 200 with the token; wrong credentials are 200 and empty, whatever was wrong.
pub async fn auth(call: Call) -> Reply {
    let form = call.form();
    let (Some(user), Some(password)) = (form.get("username"), form.get("password")) else {
        return Reply::refused("Missing mandatory parameters 'username' and 'password'");
    };
    match call.app.logins.login(&call.peer, user, password).await {
        Login::Accepted => match new_token(&call, user, form.get("host").is_some()) {
            Ok(token) => {
                tracing::info!("{} logged in from {}", refusals::short(user), call.peer);
                Reply::text(token)
            }
            Err(error) => {
                tracing::error!("cannot store a token: {error:#}");
                Reply::refused("Cannot store the token; see the log of rhapsody-pcsd")
            }
        },
        Login::Refused => {
            call.app.refusals.tell(user, &call.peer);
            Reply::text("")
        }
        Login::TooMany => Reply::new(
            429,
            crate::http::HTML,
            "Too many login attempts are waiting for this user; try again later",
        ),
    }
}

/// Hosts say that they are one, and then speak for the superuser whatever becomes of his password.
fn new_token(call: &Call, user: &str, is_host: bool) -> anyhow::Result<String> {
    match is_host && user == auth::SUPERUSER {
        true => call.app.tokens.create_for_host(),
        false => call.app.tokens.create(user, &call.app.paths),
    }
}

/// A new token for a host whose own is getting old; else nothing.
pub async fn renew_token(call: Call) -> Reply {
    match call.app.tokens.renew(call.token.as_deref().unwrap_or_default()) {
        Ok(token) => Reply::text(token.unwrap_or_default()),
        Err(error) => Reply::refused(format!("{error:#}")),
    }
}

pub async fn check_auth(_call: Call) -> Reply {
    Reply::text(r#"{"success":true}"#)
}

pub async fn capabilities(_call: Call) -> Reply {
    Reply::v0(&json!({"pcsd_capabilities": host_info::CAPABILITIES}))
}

pub async fn versions(_call: Call) -> Reply {
    Reply::v0(&host_info::versions())
}

pub async fn check_host(call: Call) -> Reply {
    Reply::v0(&host_info::check_host(&call.app, call.form().get("addresses").unwrap_or_default()).await)
}
