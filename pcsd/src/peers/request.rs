//! What to send to another host, and its timeout.

use super::form;
use crate::auth::User;
use serde_json::{Value, json};
use std::time::Duration;

/// The default timeout of a request, the same as pcs's `--request-timeout`.
pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout of status queries. It is short, so that a hung host does not delay a status.
pub const STATUS_TIMEOUT: Duration = Duration::from_secs(2);
pub(super) const FORM: &str = "application/x-www-form-urlencoded";

/// A request to a host. Without a form it is a GET, as with pcs's client.
#[derive(Clone)]
pub struct PeerRequest {
    /// The path without a leading slash, such as `remote/check_host`.
    pub path: String,
    /// The body, which makes the request a POST.
    pub form: Option<String>,
    /// The content type of `form`, which may also be JSON.
    pub content_type: &'static str,
    pub timeout: Duration,
    /// The user on whose behalf the request is made.
    pub user: User,
}

tokio::task_local! {
    /// The running command's `--request-timeout`. It is task-local, so that every request of the command uses it.
    pub static COMMAND_REQUEST_TIMEOUT: Duration;
}

impl PeerRequest {
    pub fn get(path: &str, user: &User) -> Self {
        let timeout = COMMAND_REQUEST_TIMEOUT.try_with(|timeout| *timeout).unwrap_or(REQUEST_TIMEOUT);
        PeerRequest { path: path.to_owned(), form: None, content_type: FORM, timeout, user: user.clone() }
    }

    pub fn post(path: &str, user: &User, pairs: &[(&str, &str)]) -> Self {
        PeerRequest { form: Some(form::encode(pairs)), ..Self::get(path, user) }
    }

    /// A request that runs a command on the host.
    pub fn command(name: &str, user: &User, params: &Value) -> Self {
        let body = json!({"command_name": name, "params": params, "options": {}}).to_string();
        PeerRequest {
            form: Some(body),
            content_type: "application/json",
            ..Self::get("api/v2/task/run", user)
        }
    }

    pub fn with_timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }
}
