//! `pcsd certkey` and `pcsd sync-certificates`: replace pcsd's certificate, and send it to the other nodes.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_reports::Report;
use rhapsody_reports::report::Level;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::hosts::CertKey;

/// The codes of the reports about a node that does not respond.
const OFFLINE_CODES: &[&str] =
    &["NODE_COMMUNICATION_ERROR_UNABLE_TO_CONNECT", "NODE_COMMUNICATION_ERROR_TIMED_OUT"];

pub fn certkey(context: &mut Context, words: &[String]) -> Done {
    let [certificate, key] = words else { return Err(usage()) };
    let read = |path: &String| {
        rhapsody_host::text_file::read_settings(path)
            .map_err(|error| Failure::Message(format!("Unable to read file '{path}': {error}")))
    };
    let request =
        CertKey { certificate: read(certificate)?, key: read(key)?, force_flags: context.force_flags() };
    context.run(requests::PCSD_CERTKEY, &request)?;
    eprintln!("Certificate and key updated");
    Ok(())
}

pub fn sync(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    // pcsd always updates the nodes that respond, so `--skip-offline` only turns the other nodes' errors into warnings.
    let mut response = context.run_raw(requests::PCSD_SYNC_CERTIFICATES, &Nothing {})?;
    if context.options.has("--skip-offline") {
        for report in &mut response.reports {
            if OFFLINE_CODES.contains(&report.message.code.as_str()) {
                report.severity.level = Level::Warning;
            }
        }
        response.succeeded = !response.reports.iter().any(Report::is_error);
    }
    context.handle_response(response).map(drop)
}
