//! Finds the nodes that run the cluster, but exchange no cluster packets with this one, and why remote nodes are offline.
//!
//! That takes requests to their pcsds, for which a status must not wait. So a duty keeps the answer ready.

use crate::app::App;
use crate::auth::User;
use crate::commands::remote_node::reach;
use crate::duties::{Next, Work};
use crate::peers;
use rhapsody_readiness::problems::Apart;
use rhapsody_readiness::remote::{Reach, RemoteNode};
use rhapsody_requests::state::Members;
use rhapsody_requests::{CORE_MEMBERS, Nothing};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Nodes that have just started find each other within this time.
const GRACE: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(250);
const LOOK_INTERVAL: Duration = Duration::from_secs(10);
const AGE_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct LastLook(Mutex<Option<(Instant, Absent)>>);

#[derive(Clone, Default)]
pub struct Absent {
    pub apart: Option<Apart>,
    pub remote: Vec<(RemoteNode, Reach)>,
}

impl LastLook {
    pub fn get(&self) -> Absent {
        let last = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        last.filter(|(at, _)| at.elapsed() < AGE_MAX).map(|(_, absent)| absent).unwrap_or_default()
    }
}

#[derive(Default)]
pub struct AskAbsentNodes;

impl Work for AskAbsentNodes {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let next = if look(app).await { Next::after(LOOK_INTERVAL) } else { Next::WHEN_WOKEN };
        next.resting(LOOK_INTERVAL)
    }
}

/// Renews the last look. Returns whether any node is absent.
pub async fn look(app: &Arc<App>) -> bool {
    let ours = app.engine().members().await.ok().filter(|ours| ours.members.iter().any(|it| !it.online));
    let (apart, remote) = tokio::join!(async { find(app, ours.clone()?).await }, reach::of_absent(app));
    let is_any_absent = ours.is_some() || !remote.is_empty();
    *app.status.apart.0.lock().unwrap_or_else(PoisonError::into_inner) =
        Some((Instant::now(), Absent { apart, remote }));
    is_any_absent
}

async fn find(app: &Arc<App>, mut ours: Members) -> Option<Apart> {
    let others = ours.members.iter().filter(|member| member.name != ours.local);
    let mut nodes = still_apart(app, &ours, others.map(|member| member.name.clone()).collect()).await?;
    let (began, dropped_before) = (Instant::now(), dropped(app).await);
    while began.elapsed() < GRACE {
        tokio::time::sleep(POLL_INTERVAL).await;
        ours = app.engine().members().await.ok()?;
        nodes.iter().find(|name| is_absent(&ours, name))?;
    }
    nodes = still_apart(app, &ours, nodes).await?;
    let conf = rhapsody_engine::corosync_conf::in_force(&app.paths).ok()??;
    let mut apart =
        Apart { ports: conf.settings().links.iter().map(|link| link.port).collect(), ..Default::default() };
    let grown = dropped(app)
        .await
        .into_iter()
        .filter(|(reason, count)| count > dropped_before.get(reason).unwrap_or(&0));
    (apart.local, apart.nodes, apart.dropped) =
        (ours.local, nodes, grown.map(|(reason, _)| reason).collect());
    Some(apart)
}

/// Those of `nodes` that are apart from this one, unless there are none.
async fn still_apart(app: &Arc<App>, ours: &Members, mut nodes: Vec<String>) -> Option<Vec<String>> {
    nodes.retain(|name| is_absent(ours, name));
    let responses =
        peers::call_all(app, &nodes, CORE_MEMBERS, &Nothing {}, &User::superuser(), peers::STATUS_TIMEOUT)
            .await;
    let apart = responses
        .into_iter()
        .filter(|(_, theirs)| theirs.as_ref().is_ok_and(|theirs| are_apart(ours, theirs)));
    Some(apart.map(|(name, _)| name).collect::<Vec<_>>()).filter(|nodes| !nodes.is_empty())
}

fn is_absent(members: &Members, name: &str) -> bool {
    members.members.iter().any(|member| member.name == name && !member.online)
}

/// If packets arrive in both directions, something else keeps the nodes from joining.
fn are_apart(ours: &Members, theirs: &Members) -> bool {
    let hears = |one: &Members, other: &Members| {
        one.members.iter().any(|member| member.name == other.local && member.links.contains(&true))
    };
    is_absent(ours, &theirs.local)
        && is_absent(theirs, &ours.local)
        && !(hears(ours, theirs) && hears(theirs, ours))
}

/// The counts of dropped packets by reason. Corosync has none.
async fn dropped(app: &App) -> BTreeMap<String, u64> {
    let statistics = app.engine().statistics().await.unwrap_or_default();
    serde_json::from_value(statistics["links"]["dropped"].clone()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn members(local: &str, peer: &str, online: bool, is_heard: bool) -> Members {
        let peer = json!({"id": 1, "name": peer, "addresses": [], "online": online, "incarnation": 0, "links": [is_heard]});
        serde_json::from_value(json!({"view": 1, "local": local, "members": [peer]})).unwrap()
    }

    #[test]
    fn nodes_are_apart_if_they_miss_each_other_and_one_direction_is_silent() {
        let ours = members("n1", "n2", false, true);
        assert!(are_apart(&ours, &members("n2", "n1", false, false)));
        assert!(!are_apart(&ours, &members("n2", "n1", false, true)), "a join is under way, or refused");
        assert!(!are_apart(&ours, &members("n2", "n1", true, false)));
        assert!(!are_apart(&ours, &members("n2", "n9", false, false)), "it belongs to another cluster");
    }
}
