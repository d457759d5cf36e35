//! Gives a remote node the CIB for a round of probes, so that it does not read the cluster itself. If the holder of its
//! connection died during such a reading, pacemaker-remoted would accept no other one, and the node would be fenced.

use super::SHARE_TIMEOUT;
use crate::auth::User;
use crate::auth::acl_filter;
use crate::commands::calls::{CLUSTER_CHECK_CIB, Json};
use crate::commands::cib;
use crate::detectors::blocking;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use futures_util::future::join_all;
use rhapsody_cib::Cib;
use rhapsody_reports::messages;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// It outlasts the timeouts of all steps of a round.
const LIFETIME: Duration = Duration::from_secs(150);

/// The CIB that this node has received last.
#[derive(Default)]
pub struct Handed(Mutex<Option<(Instant, Arc<str>)>>);

impl Handed {
    fn lock(&self) -> MutexGuard<'_, Option<(Instant, Arc<str>)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A round that begins on this node uses the live CIB.
    pub fn forget(&self) {
        *self.lock() = None;
    }

    fn at(&self, now: Instant) -> Option<Arc<str>> {
        let mut handed = self.lock();
        handed.take_if(|(since, _)| now.duration_since(*since) > LIFETIME);
        handed.as_ref().map(|(_, xml)| xml.clone())
    }
}

/// Sends the CIB to the remote nodes. Returns those that may be probed now, and the others.
pub async fn send(ctx: &Ctx, nodes: Vec<String>, xml: &Arc<str>) -> (Vec<String>, Vec<String>) {
    let mut results = join_all(nodes.iter().map(|node| send_to(ctx, node, xml.clone()))).await.into_iter();
    nodes.into_iter().partition(|_| results.next().flatten().is_some())
}

async fn send_to(ctx: &Ctx, node: &String, xml: Arc<str>) -> Option<()> {
    // Pacemaker applies to a remote node the ACLs of the user with its name.
    let reader = User::named(node);
    let visible = move || Some(acl_filter::by_acls(&reader, Cib::parse(&xml).ok()?)?.to_xml());
    let request = Json::from(blocking(visible).await.ok()??);
    let nodes = std::slice::from_ref(node);
    peers::call_all(&ctx.app, nodes, CLUSTER_CHECK_CIB, &request, &ctx.user, SHARE_TIMEOUT)
        .await
        .pop()?
        .1
        .ok()
}

pub async fn receive(ctx: &Ctx, request: Json<String>) -> Done {
    *ctx.app.readiness.handed.lock() = Some((Instant::now(), request.json.into()));
    Ok(())
}

/// The CIB for this node's probes. A remote node reads it only for a check that is typed there.
pub async fn or_live(ctx: &Ctx) -> Done<Cib> {
    match ctx.app.readiness.handed.at(Instant::now()).filter(|_| cluster_files::is_remote_node(&ctx.app)) {
        Some(xml) => Cib::parse(&xml).map_err(|error| ctx.stop(messages::cib_load_error(error))),
        None => cib::whole(ctx).await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_handed_cib_serves_one_round_and_is_then_dropped() {
        let (handed, now) = (Handed::default(), Instant::now());
        *handed.lock() = Some((now, "<cib/>".into()));
        assert_eq!(handed.at(now + super::super::NODE_TIMEOUT * 3).as_deref(), Some("<cib/>"));
        assert_eq!(handed.at(now + LIFETIME * 2), None);
        assert!(handed.lock().is_none());
    }
}
