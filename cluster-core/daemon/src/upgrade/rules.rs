//! Names the rules that the cluster will read differently after the upgrade. They never prevent it.

use crate::store;
use anyhow::bail;
use rhapsody_cib::Cib;
use rhapsody_cib::rules::{self, dialect};
use rhapsody_client::Client;
use rhapsody_host::Paths;
use rhapsody_protocol::{Request, Response};

/// Prints them. `core` is the connection to the core, if one runs.
pub(super) fn print_changes(paths: &Paths, core: Option<&mut Client>) {
    let cib = match cib_before_upgrade(paths, core) {
        Ok(Some(cib)) => cib,
        Ok(None) => return,
        Err(error) => return println!("The rules could not be checked for changes: {error:#}"),
    };
    let zone = rhapsody_agents_run::cluster_zone(paths);
    let changes = rules::changed_by_upgrade(&cib, zone.as_deref(), rhapsody_host::unix_seconds() as i64);
    if !changes.is_empty() {
        println!("Once all members have this version, these rules change:\n  {}", changes.join("\n  "));
        println!("That can stop or move resources. Check the rules before the last node runs this version.");
    }
}

/// The CIB, unless the cluster already reads its rules as this program does.
fn cib_before_upgrade(paths: &Paths, core: Option<&mut Client>) -> anyhow::Result<Option<Cib>> {
    let Some(core) = core else {
        let stored =
            store::cib::newest(&paths.cib())?.map(|document| Cib::parse(&document.xml)).transpose()?;
        return Ok(stored.filter(|cib| cib.property("dc-version").is_some_and(dialect::is_former_release)));
    };
    let Response::Snapshot { cib } = core.request(Request::Snapshot)? else {
        bail!("the core has sent no CIB")
    };
    Ok(Some(Cib::parse(&cib)?).filter(|cib| dialect::Dialect::of(cib) == dialect::Dialect::FORMER))
}
