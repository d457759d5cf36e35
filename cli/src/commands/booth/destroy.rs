//! `booth destroy`: removes the files of an instance from this host.

use super::{instance, resource};
use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_client::ClientError;
use rhapsody_engine::session::Session;
use rhapsody_ops::booth::{FOLDER, config_path};
use rhapsody_reports::core::Request;
use std::path::{Path, PathBuf};

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let name = instance::name(context)?;
    let path = config_path(&name);
    if !Path::new(&path).exists() {
        return Err(Failure::Message(format!("there is no booth configuration '{path}'")));
    }
    let is_used = resource::is_used(context, &name);
    if is_used.or_else(|failure| assume_unused(failure, context.options.force() || !cluster_runs_here()))? {
        return Err(Failure::Message(format!(
            "booth instance '{name}' is used in a cluster resource, \
             remove it first with 'rhapsody booth remove'"
        )));
    }
    let key = match instance::read_conf(&path) {
        Ok(conf) => conf.get("authfile").map(PathBuf::from),
        // The key's path is in the unreadable file, so the key is not removed.
        Err(_) if context.options.force() => None,
        Err(failure) => return Err(failure),
    };
    // A key outside of booth's own directory is never removed.
    let key = key.filter(|key| key.parent() == Some(Path::new(FOLDER)));
    for path in key.into_iter().chain([PathBuf::from(path)]) {
        rhapsody_host::files::remove(&path)
            .map_err(|error| Failure::Message(format!("Unable to remove '{}': {error}", path.display())))?;
    }
    Ok(())
}

/// Decides about an instance whose use is unknown, because reading the configuration has ended in `failure`.
fn assume_unused(failure: Failure, is_allowed: bool) -> Result<bool, Failure> {
    match failure {
        _ if is_allowed => Ok(false),
        Failure::Message(reason) => Err(Failure::Message(format!(
            "cannot tell whether a cluster resource uses the booth instance: {reason}; use --force to override"
        ))),
        other => Err(other),
    }
}

/// Asks the engine itself, because pcsd can be down while the cluster runs. Booth is also set up on hosts without a
/// cluster, such as an arbitrator. A user who may not connect cannot tell, and is left to the files' permissions.
fn cluster_runs_here() -> bool {
    let response = Session::connect("rhapsody").and_then(|mut session| session.request(Request::Snapshot));
    !matches!(response, Err(ClientError::NotRunning { .. } | ClientError::Connect { .. }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreadable_configuration_does_not_count_as_unused() {
        let refusal = assume_unused(Failure::message("timed out"), false);
        assert!(matches!(refusal, Err(Failure::Message(text)) if text.contains("timed out; use --force")));
        assert!(!assume_unused(Failure::message("timed out"), true).unwrap());
    }
}
