//! The duty by which a node whose cluster is stopped learns the running cluster's units, for the hold at its next boot.
//!
//! The stopped node asks, with requests that only read. So no change waits for it, and it does
//! not matter what made the change.

use super::boot_hold::LATE_UNIT;
use super::configured::Configured;
use crate::app::App;
use crate::auth::User;
use crate::duties::{Next, Work, observer};
use crate::local::cluster_files;
use crate::peers::{self, STATUS_TIMEOUT};
use anyhow::Context;
use rhapsody_cib::Cib;
use rhapsody_host::state::StateFile;
use rhapsody_reports::core::{Request, Response};
use rhapsody_requests::state::{Asked, CibOf};
use rhapsody_requests::{CLUSTER_CIB, CORE_REQUEST};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often one running node is asked for its version. A reboot may follow a change at once.
const FOLLOW_INTERVAL: Duration = Duration::from_secs(1);
/// How often all nodes are asked, because that one may be cut off from the others.
const SEARCH_INTERVAL: Duration = Duration::from_secs(10);
const CIB_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Default)]
pub struct LearnUnits {
    /// The node that had the newest configuration when all were asked, and that time.
    followed: Option<(String, Instant)>,
}

impl Work for LearnUnits {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        // Without that unit, no boot reads the result.
        if !rhapsody_engine::systemd::is_installed(&app.paths, LATE_UNIT) {
            return Next::WHEN_WOKEN;
        }
        let is_stopped_node = app.paths.corosync_conf().exists() && observer::version(app).await.is_none();
        let learnt = if is_stopped_node { self.learn(app).await } else { Ok(()) };
        // This comes last, because the cluster may have been destroyed during the requests.
        let error = learnt.and(forget_if_obsolete(app).await).err().map(|error| format!("{error:#}"));
        let next = match (is_stopped_node, &self.followed) {
            (true, Some(_)) => Next::after(FOLLOW_INTERVAL),
            (true, None) => Next::after(SEARCH_INTERVAL),
            (false, _) => Next::WHEN_WOKEN,
        };
        next.resting(FOLLOW_INTERVAL).with_error(error)
    }
}

impl LearnUnits {
    async fn learn(&mut self, app: &Arc<App>) -> anyhow::Result<()> {
        let known = match Configured::learnt(&app.paths) {
            StateFile::Damaged(damage) if damage.is_replaceable() => None,
            file => file.into_result()?,
        };
        let known_version = known.as_ref().map(|units| units.version);
        let (mut newest, mut searched_at) = (None, Instant::now());
        if let Some((node, at)) = self.followed.take().filter(|(_, at)| at.elapsed() < SEARCH_INTERVAL) {
            newest = newest_of(app, &[node]).await.inspect(|_| searched_at = at);
        }
        if newest.is_none() {
            newest = newest_of(app, &cluster_files::other_names(app)).await;
        }
        let Some((version, node)) = newest else { return Ok(()) };
        if version.is_none() || version != known_version {
            let Some(cib) = cib_of(app, &node).await else { return Ok(()) };
            let units = Configured::of(&cib, &app.paths.host_name());
            // Only a partition with quorum can show that the cluster has gone back to a lower version.
            if !cib.have_quorum() && Some(units.version) < known_version {
                return Ok(());
            }
            if known.as_ref() != Some(&units) {
                units.store_as_learnt(&app.paths)?;
            }
        }
        self.followed = version.map(|_| (node, searched_at));
        Ok(())
    }
}

/// The running node with the highest version. Pacemaker without IPC tells no version, and then only its CIB has it.
pub(super) async fn newest_of(app: &Arc<App>, nodes: &[String]) -> Option<(Option<(u64, u64)>, String)> {
    let request = Asked { request: Request::Version };
    let responses =
        peers::call_all(app, nodes, CORE_REQUEST, &request, &User::superuser(), STATUS_TIMEOUT).await;
    let versions = responses.into_iter().filter_map(|(node, response)| match response.ok()? {
        Response::Version { admin_epoch, epoch, .. } => Some((Some((admin_epoch, epoch)), node)),
        _ => Some((None, node)),
    });
    versions.max()
}

pub(super) async fn cib_of(app: &Arc<App>, node: &str) -> Option<Cib> {
    let (nodes, user) = ([node.to_owned()], User::superuser());
    let (_, xml) =
        peers::call_all(app, &nodes, CLUSTER_CIB, &CibOf::default(), &user, CIB_TIMEOUT).await.pop()?;
    Cib::parse(&xml.ok()?).ok()
}

/// Removes what was learnt once it could only mislead: the host is no node, or its own CIB is the cluster's again.
async fn forget_if_obsolete(app: &App) -> anyhow::Result<()> {
    let path = app.paths.cluster_units();
    if path.exists() && (!app.paths.corosync_conf().try_exists()? || has_joined(app).await == Some(true)) {
        rhapsody_host::files::remove(&path).with_context(|| format!("cannot remove {}", path.display()))?;
    }
    Ok(())
}

/// Whether this node has joined a partition with quorum, if its cluster runs.
async fn has_joined(app: &App) -> Option<bool> {
    let cib = Cib::parse(&observer::text(app, observer::version(app).await?).await.ok()?).ok()?;
    let state = cib.node_state(&app.engine().local_node().await.ok()?)?;
    Some(cib.have_quorum() && cib.attr(state, "join") == Some("member"))
}
