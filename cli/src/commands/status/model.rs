//! Computes the status in this process from the CIB of a file or of the cluster.

use crate::context::Context;
use crate::failure::Failure;
use rhapsody_cib::Cib;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;
use rhapsody_status::Status;

pub fn get(context: &mut Context) -> Result<Status, Failure> {
    Ok(Status::new(&cib(context)?, now()))
}

/// The CIB of the file (`-f`) or of the cluster, with its status.
pub fn cib(context: &mut Context) -> Result<Cib, Failure> {
    if let Some((_, held)) = context.held() {
        return Ok(held.clone());
    }
    let text = match context.options.value("-f") {
        Some(path) => rhapsody_host::text_file::read(path.as_ref())
            .map_err(|e| Failure::Message(format!("Unable to read '{path}': {e}")))?,
        None => live_text(context)?,
    };
    Cib::parse(&text).map_err(|e| Failure::Message(e.to_string()))
}

/// The text of the cluster's CIB.
pub fn live_text(context: &mut Context) -> Result<String, Failure> {
    if let Some((_, copy)) = context.held() {
        return Ok(copy.to_xml());
    }
    context.run(rest::CLUSTER_CIB, &CibOf::default())
}

pub fn now() -> i64 {
    rhapsody_host::unix_seconds() as i64
}
