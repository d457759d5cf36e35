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
    for (host, refusal) in old_releases(app, &lacking, user, timeout).await {
        if let Some((_, response)) = responses.iter_mut().find(|(name, _)| *name == host) {
            *response = Err(refusal);
        }
    }
}

/// Those of `hosts` that report a release that is too old, each with the refusal.
pub async fn old_releases(
    app: &Arc<App>,
    hosts: &[String],
    user: &User,
    timeout: Duration,
) -> Vec<(String, PeerError)> {
    let request = PeerRequest::get("remote/get_sw_versions", user).with_timeout(timeout.min(STATUS_TIMEOUT));
    let responses = send_all(app, hosts, &request).await;
    responses.into_iter().filter_map(|(host, versions)| Some((host, refusal(&versions.ok()?)?))).collect()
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
