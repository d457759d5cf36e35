//! Computes the status in this process from the CIB of a file or of the cluster.

use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_requests as requests;
use rhapsody_requests::state::CibOf;
use rhapsody_status::Status;

/// Returns the current status of the file (`-f`) or of the cluster.
pub fn get(context: &mut Context) -> Result<Status, Failure> {
    Ok(Status::new(&cib(context)?, now()))
}

/// Returns the CIB of the file (`-f`) or of the cluster, with its status section. During a batch or a dry run, that is
/// the copy in memory; see [`crate::target::hold`].
pub fn cib(context: &mut Context) -> Result<Cib, Failure> {
    if let Some((_, copy)) = context.held() {
        return Ok(copy.clone());
    }
    let text = match context.options.value("-f") {
        Some(path) => rhapsody_host::text_file::read(path.as_ref())
            .map_err(|error| Failure::Message(format!("Unable to read '{path}': {error}")))?,
        None => live_text(context)?,
    };
    Cib::parse(&text).map_err(|error| Failure::Message(error.to_string()))
}

/// Returns the text of the cluster's CIB, or of the copy in memory if there is one.
pub fn live_text(context: &mut Context) -> Result<String, Failure> {
    if let Some((_, copy)) = context.held() {
        return Ok(copy.to_xml());
    }
    context.run(requests::CLUSTER_CIB, &CibOf::default())
}

/// Returns the seconds since 1970, as the scheduler takes them.
pub fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}
