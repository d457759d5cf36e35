//! Checks whether this program can take over the stored data and the running core of this node.

mod fencing;
mod versions;

use crate::store;
use rhapsody_client::Client;
use rhapsody_host::{Paths, format};

/// Fails if a newer version has stored data here. Changes nothing.
pub fn check_stored(paths: &Paths) -> anyhow::Result<()> {
    format::check_directories(paths)?;
    store::cib::newest(&paths.cib())?;
    store::fence_history::read(paths).map(drop)
}

/// Fails if a core started from this program could not take the place of the running one.
pub fn check(paths: &Paths) -> anyhow::Result<()> {
    check_formats(paths)?.map_or(Ok(()), |mut core| fencing::check(&mut core))
}

/// Fails if no program of this version can work beside the running core. Otherwise pcsd can be replaced, even if the core
/// must stay. Returns the connection to the core, if one runs.
pub fn check_formats(paths: &Paths) -> anyhow::Result<Option<Client>> {
    check_stored(paths)?;
    // Without a running core, only the stored data matters.
    let Ok(mut client) = Client::connect_to(&paths.core_socket(), "rhapsody-core") else { return Ok(None) };
    versions::check(&mut client)?;
    Ok(Some(client))
}
