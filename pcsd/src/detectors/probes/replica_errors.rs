//! Notices that a MySQL replica on this node has stopped at an error, or has been repaired. Its monitor succeeds all
//! along, so the status would otherwise learn of that only with the next regular probes.

use super::blocking;
use crate::app::App;
use crate::commands::replicas::{self, Reading, Role};
use crate::duties::observer::{self, Interest};
use rhapsody_cib::ClusterOptions;
use rhapsody_cib::known_agents::{Fact, Replication};
use rhapsody_engine::VersionKey;
use rhapsody_readiness::{Candidate, Layout, candidates};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

const INTERVAL: Duration = Duration::from_secs(20);
/// Frequent failed logins could lock the account.
const INTERVAL_AFTER_FAILURE: Duration = Duration::from_secs(15 * 60);

#[derive(Default)]
pub struct ReplicaErrors {
    interest: Interest,
    due: Option<Instant>,
    /// The ids of the replicas that needed a repair at the last query.
    stopped: BTreeSet<String>,
}

impl ReplicaErrors {
    /// Queries the replicas if that is due, and returns whether others need a repair than before.
    pub async fn have_changed(&mut self, app: &App, version: VersionKey) -> bool {
        if self.due.is_some_and(|due| Instant::now() < due) {
            return false;
        }
        self.due = Some(Instant::now() + INTERVAL);
        let Some(instances) = self.own_replicas(app, version).await else { return false };
        let before = std::mem::take(&mut self.stopped);
        for instance in instances {
            match replicas::read(app, &instance, Role::Replica).await {
                Reading::Stopped { needs_repair: true, .. } => _ = self.stopped.insert(instance.id),
                Reading::Failed(reason) | Reading::Unsupported(reason) => {
                    if reason.contains("Access denied") {
                        self.due = Some(Instant::now() + INTERVAL_AFTER_FAILURE);
                    }
                    self.stopped.extend(before.get(&instance.id).cloned());
                }
                _ => {}
            }
        }
        self.stopped != before
    }

    /// `None` if they must not be queried, or are not known.
    async fn own_replicas(&mut self, app: &App, version: VersionKey) -> Option<Vec<Candidate>> {
        let agents = Vec::from_iter(Fact::Replicates(Replication::Mysql).agents());
        if !self.interest.in_any(app, version, &agents).await.ok()? {
            return None;
        }
        let view = observer::view(app, version).await.ok()?;
        let (here, now) = (crate::local::cluster_files::own_name(app), rhapsody_host::unix_seconds() as i64);
        if ClusterOptions::at(&view.cib, now).maintenance_mode() {
            return None;
        }
        let select = move || {
            let (layout, mut instances) = (Layout::new(&view.cib, now), candidates(&view.cib, &here, now));
            instances.retain(|it| replicas::is_mysql(&it.agent) && layout.is_replica_on(&it.id, &here));
            instances
        };
        blocking(select).await.ok()
    }
}
