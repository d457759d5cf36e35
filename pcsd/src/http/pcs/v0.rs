//! v0: logins, tokens, and information about this host.

use crate::auth::{self, Login, refusals};
use crate::http::{Call, HTML, Reply};
use crate::local::host_info;
use serde_json::json;

/// Logs in and returns the token. Wrong credentials get status 200 and an empty body, whatever the cause.
pub async fn auth(call: Call) -> Reply {
    let form = call.form();
    let (Some(user), Some(password)) = (form.get("username"), form.get("password")) else {
        return Reply::refused("Missing mandatory parameters 'username' and 'password'");
    };
    match call.app.logins.login(&call.peer, user, password).await {
        Ok(Login::Accepted) => {
            let is_host = form.get("host").is_some();
            issue_token(&call, user, is_host)
        }
        Ok(Login::Refused) => {
            call.app.refusals.log(user, &call.peer);
            Reply::text("")
        }
        Err(error) => Reply::new(503, "text/plain;charset=utf-8", error.to_string()),
        Ok(Login::TooMany) => {
            Reply::new(429, HTML, "Too many login attempts are waiting for this user; try again later")
        }
    }
}

/// Responds with a new token. A client that logs in as the superuser and declares itself a host gets one that outlasts a
/// change of the password.
fn issue_token(call: &Call, user: &str, is_host: bool) -> Reply {
    let token = if is_host && user == auth::SUPERUSER {
        call.app.tokens.create_for_host()
    } else {
        call.app.tokens.create(user, &call.app.paths)
    };
    match token {
        Ok(token) => {
            tracing::info!("{} logged in from {}", refusals::short(user), call.peer);
            Reply::text(token)
        }
        Err(error) => {
            tracing::error!("cannot store a token: {error:#}");
            Reply::refused("Cannot store the token; see the log of rhapsody-pcsd")
        }
    }
}

/// Returns a new token if the calling host's token is due for renewal, and otherwise an empty body.
pub async fn renew_token(call: Call) -> Reply {
    match call.app.tokens.renew(call.token.as_deref().unwrap_or_default()) {
        Ok(token) => Reply::text(token.unwrap_or_default()),
        Err(error) => Reply::refused(format!("{error:#}")),
    }
}

/// Always succeeds, because a request without a valid token does not get here.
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
