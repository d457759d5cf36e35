//! Checks whether this program can take over the stored data and the running core of this node.

mod fencing;
mod rules;
mod versions;

use crate::store;
use rhapsody_client::Client;
use rhapsody_host::{Paths, format, text_file};
use std::io::ErrorKind;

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
    if let Some(core) = &mut core {
        check_encodings(paths)?;
        fencing::check(core)?;
    }
    rules::print_changes(paths, core.as_mut());
    Ok(())
}

/// A core of 0.8.0 also reads files with a bare CR, and UTF-16 without a mark.
fn check_encodings(paths: &Paths) -> anyhow::Result<()> {
    for path in [paths.corosync_conf(), rhapsody_watchdog::sysconfig::path(paths)] {
        if let Err(error) = text_file::read_settings(&path)
            && error.kind() == ErrorKind::InvalidData
        {
            anyhow::bail!("this version cannot read {}: {error}", path.display());
        }
    }
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_host::files::write_volatile;

    #[test]
    fn a_corosync_conf_with_a_bare_cr_keeps_the_old_core() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        write_volatile(&paths.corosync_conf(), b"totem {\r\n}\r\n", 0o644).unwrap();
        check_encodings(&paths).unwrap();
        write_volatile(&paths.corosync_conf(), b"totem {\r}\r", 0o644).unwrap();
        let refusal = check_encodings(&paths).unwrap_err().to_string();
        assert!(refusal.contains("corosync.conf: it has a carriage return"), "{refusal}");
    }
}
