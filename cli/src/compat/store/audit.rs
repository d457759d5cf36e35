//! The audit records of the requests that root's tools send directly to the engine. pcsd writes those of other users.

use super::{acl_user, is_called_by_agent};
use rhapsody_api::core::{Request, Response};
use rhapsody_client::ClientError;
use rhapsody_engine::audit::{Record, words_of};
use rhapsody_engine::session::Session;
use rhapsody_host::Paths;
use std::path::Path;

/// Sends a request, and records it if it changes something. A log that cannot be written does not stop the tool.
pub(super) fn send(engine: &mut Session, request: Request) -> Result<Response, ClientError> {
    // Agents, booth and scripts set attributes and tickets all the time, and those have events of their own.
    if is_called_by_agent() || matches!(request, Request::SetAttribute { .. } | Request::SetTicket { .. }) {
        return engine.request(request);
    }
    let new_record = |words| Record::new(acl_user().as_deref().unwrap_or("root"), None, words);
    if let Request::Apply { patch, .. } = &request {
        let (mut record, summary) = (new_record(tool_name()), rhapsody_cib::patch::summarize(patch));
        let response = engine.request(request)?;
        if let Response::Applied { version } = response {
            (record.is_change, record.needs_summary) = (true, true);
            record.changes.push((version, summary));
            let _ = record.write(&Paths::from_env());
        }
        return Ok(response);
    }
    let Some(mut record) = words_of(&request).map(new_record) else { return engine.request(request) };
    // The request may fence this node.
    let _ = record.write(&Paths::from_env()).and_then(|file| file.sync_data());
    let response = engine.request(request);
    if response.is_err() {
        record.has_failed = true;
        let _ = record.write(&Paths::from_env());
    }
    response
}

/// The tool that runs. Its arguments are left out, because a password may be anywhere in them.
fn tool_name() -> String {
    let mut words = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    let program = words.next().unwrap_or_default();
    let name = Path::new(&program).file_name().unwrap_or_default().to_string_lossy().into_owned();
    match (name.as_str(), words.next().as_deref(), words.next()) {
        ("rhapsody", Some("tools"), Some(tool)) => tool,
        ("rhapsody", Some("crm"), _) => "crm".to_owned(),
        _ => name,
    }
}
