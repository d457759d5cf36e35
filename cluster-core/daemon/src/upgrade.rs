//! Checks whether this program can take over the stored data and the running core of this node.

mod fencing;
mod rules;

use crate::store;
use rhapsody_client::{Client, ClientError};
use rhapsody_host::{Paths, format};
use rhapsody_protocol::{CoreError, Request};

const CORE_TOO_OLD: &str = "\
the running core uses version 0 of the cluster protocol, which this program does not support. Restarted \
alone, this node could not rejoin and would be fenced. Install this version on all nodes, then run \
'rhapsody cluster stop --all' and 'rhapsody cluster start --all'";

/// Fails if a newer version has stored data here. Changes nothing.
pub fn check_stored(paths: &Paths) -> anyhow::Result<()> {
    format::check_directories(paths)?;
    store::cib::newest(&paths.cib())?;
    store::fence_history::read(paths).map(drop)
}

/// Fails if a core started from this program could not take the place of the running one. Otherwise prints the
/// rules that it would read differently.
pub fn check(paths: &Paths) -> anyhow::Result<()> {
    let mut core = check_formats(paths)?;
    core.as_mut().map_or(Ok(()), fencing::check)?;
    rules::print_changes(paths, core.as_mut());
    Ok(())
}

/// Fails if no program of this version can work beside the running core. Otherwise pcsd can be replaced, even if the core
/// must stay. Returns the connection to the core, if one runs.
pub fn check_formats(paths: &Paths) -> anyhow::Result<Option<Client>> {
    check_stored(paths)?;
    // Without a running core, only the stored data matters.
    let Ok(mut client) = Client::connect_to(&paths.core_socket(), "rhapsody-core") else { return Ok(None) };
    // Cores do not report their protocol version, but only those of version 0 lack this request.
    match client.request(Request::FenceHistory) {
        Err(ClientError::Core(CoreError::Unsupported)) => anyhow::bail!(CORE_TOO_OLD),
        _ => Ok(Some(client)),
    }
}
