//! Tells a peer whose release is too old from one that only lacks a command.

use super::{PeerError, PeerRequest, Responses, STATUS_TIMEOUT, send_all};
use crate::app::App;
use crate::auth::User;
use rhapsody_host::release;
use rhapsody_reports::messages;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;

impl PeerError {
    /// Whether the host is a supported release of Rhapsody that lacks `command`, or does not tell its release.
    pub fn is_unknown_command(&self, command: &str) -> bool {
        matches!(self, PeerError::Refused(text) if *text == messages::command_unknown(command).message)
    }

    /// Like [`PeerError::is_unknown_command`], but pcs's pcsd counts too. It refuses in forms of its own.
    pub fn is_unknown_to_any_pcsd(&self, command: &str) -> bool {
        self.is_unknown_command(command)
            || *self == PeerError::UnexpectedStatus(404)
            || matches!(self, PeerError::Refused(text) if text.starts_with('{'))
    }
}

/// Asks the hosts that lack `command` for their release, and replaces the error of those that are too old.
pub(super) async fn name_old_releases<T>(
    app: &Arc<App>,
    command: &str,
    user: &User,
    timeout: Duration,
    responses: &mut Responses<T>,
) {
    let lacking: Vec<String> = responses
        .iter()
        .filter(|(_, response)| response.as_ref().is_err_and(|error| error.is_unknown_command(command)))
        .map(|(host, _)| host.clone())
        .collect();
    if lacking.is_empty() {
        return;
    }
    let request = PeerRequest::get("remote/get_sw_versions", user).with_timeout(timeout.min(STATUS_TIMEOUT));
    for (host, versions) in send_all(app, &lacking, &request).await {
        if let Some(refusal) = versions.ok().and_then(|text| refusal(&text))
            && let Some((_, response)) = responses.iter_mut().find(|(name, _)| *name == host)
        {
            *response = Err(refusal);
        }
    }
}

fn refusal(versions: &str) -> Option<PeerError> {
    let versions: Value = serde_json::from_str(versions).ok()?;
    let reason = release::refusal("its pcsd", versions["rhapsody"].as_str()?)?;
    Some(PeerError::Refused(format!("{reason}; upgrade it")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_old_release_of_rhapsody_is_refused() {
        assert!(refusal(r#"{"rhapsody": "0.7.0"}"#).unwrap().to_string().contains("has version 0.7.0"));
        for versions in [&crate::local::host_info::versions().to_string(), r#"{"pcs": [0, 11, 5]}"#, "<html>"]
        {
            assert_eq!(refusal(versions), None);
        }
    }
}
