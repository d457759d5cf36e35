//! Asks each replica on this node whether it still follows its primary.
//!
//! Most agents do not check that in a monitor. Those of MySQL do with `OCF_CHECK_LEVEL`, but that monitor also restarts
//! the replication and changes scores, so the check cannot run it.

use crate::app::App;
use crate::commands::replicas::{self, Reading, Role};
use futures_util::future::join_all;
use rhapsody_readiness::{Candidate, Finding, Layout, stopped_replica};

/// Returns a finding for each replica on this node that has stopped. One that cannot be queried gives none.
pub async fn probe(app: &App, here: &str, layout: &Layout, candidates: &[Candidate]) -> Vec<Finding> {
    let check = async |replica: &Candidate| match replicas::read(app, replica, Role::Replica).await {
        Reading::Stopped { state, needs_repair } => {
            Some(Finding { error: needs_repair, ..stopped_replica(&replica.id, here, &state) })
        }
        _ => None,
    };
    let replicas = candidates.iter().filter(|candidate| layout.is_replica_on(&candidate.id, here));
    join_all(replicas.map(check)).await.into_iter().flatten().collect()
}
