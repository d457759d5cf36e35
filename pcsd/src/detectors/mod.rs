//! The detectors that need I/O.
//!
//! This is the one list of the detectors behind the status, in the order in which it shows their conditions.
//! None of them waits for a peer.

pub mod probes;
pub mod spares;
pub mod state_files;
pub mod warnings;
pub mod worded;

use crate::app::App;
use crate::auth::token_sync;
use crate::commands::{self, engine, runner};
use crate::peers::Responses;
use rhapsody_cib::Cib;
use rhapsody_engine::EngineError;
use rhapsody_reports::conditions::{Condition, Kind};
use rhapsody_reports::tested::Checked;
use rhapsody_scheduler::Cluster;
use std::collections::BTreeMap;

/// The conditions that do not follow from the CIB.
pub async fn of_this_node(app: &App) -> Result<Vec<Condition>, EngineError> {
    let mut found = app.engine().warnings().await?;
    found.extend(engine::unfinished_switch(app));
    found.extend(unfinished_changes(app));
    found.extend(token_sync::warnings(app));
    found.extend(commands::access::removed::warnings(app));
    Ok(found)
}

/// The changes of the nodes' files that have not reached all nodes.
pub fn unfinished_changes(app: &App) -> impl Iterator<Item = Condition> + use<> {
    let procedure = runner::entry::condition(app);
    procedure.into_iter().chain(commands::copy::warnings(app)).chain(commands::volume::watch::unfinished(app))
}

/// The conditions of the CIB as its reader may see it. This blocks.
pub fn of_cib(app: &App, cib: &Cib, cluster: &Cluster) -> Vec<Condition> {
    let mut found = Vec::from_iter(commands::booth::tickets::expired(
        &rhapsody_status::tickets(cib, cluster),
        cluster.now,
    ));
    found.extend(crate::replication::secrets::warnings(app, cib));
    found.extend(commands::remote_node::delivery::warnings(app, cib));
    found.extend(warnings::addresses::all(app, cib, cluster));
    found.extend(rhapsody_procedures::records::conditions(cib));
    found.extend(rhapsody_status::conditions(cib, cluster));
    if app.engine().capabilities().all_settings {
        found.retain(|it| !matches!(it.kind, Kind::SettingNotSupported | Kind::SbdSetting));
    }
    found
}

/// The conditions that could name what ACLs hide, as the path of a secret names its resource.
pub fn of_whole_cib(
    app: &App,
    cib: &Cib,
    fence_loops: Vec<Condition>,
    checked: Option<&Checked>,
) -> Vec<Condition> {
    let mut found = warnings::absent_nodes::warnings(app, cib);
    found.extend(warnings::other_core::warning(app, cib));
    found.extend(fence_loops);
    found.extend(app.mirrors.problems());
    found.extend(crate::detectors::state_files::warnings(app, cib));
    found.extend(checked.and_then(|it| commands::readiness::status_warning(app, it)));
    found
}

/// The responses of the peers and of this node, and the nodes that gave none.
fn by_node<T>(here: &str, local: Option<T>, of_peers: Responses<T>) -> (BTreeMap<String, T>, Vec<String>) {
    let of_peers = of_peers.into_iter().map(|(node, response)| (node, response.ok()));
    let (mut responses, mut silent) = (BTreeMap::new(), Vec::new());
    for (node, response) in of_peers.chain([(here.to_owned(), local)]) {
        match response {
            Some(response) => _ = responses.insert(node, response),
            None => silent.push(node),
        }
    }
    (responses, silent)
}

/// Runs `work` on a blocking thread, and turns a panic into an error.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, EngineError> {
    let failed = |_| EngineError::Failed("cannot predict failures from this CIB".to_owned());
    tokio::task::spawn_blocking(work).await.map_err(failed)
}
