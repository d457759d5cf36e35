//! Keeps resources stopped with a lease that a command renews. The configuration is not changed, so nothing is left
//! behind if the command or the cluster fails, or if others make changes meanwhile.

use super::nodes_of;
use crate::commands::cib::current;
use crate::commands::{Ctx, Stop, cluster};
use rhapsody_api::core::CoreError;
use rhapsody_cib::Cib;
use rhapsody_engine::EngineError;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// How often to check whether the resources have stopped. The cluster may stay busy with other actions.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The resources stay stopped for this long after the last renewal.
const LEASE_TIME: Duration = Duration::from_secs(5);
/// The `op-status` of an operation that has not finished.
const OP_STATUS_PENDING: &str = "-1";

/// One command's lease on the resources that it keeps stopped.
pub struct StopLease {
    resource_ids: Vec<String>,
    /// A random number that distinguishes this lease from those of other commands.
    holder: u64,
    /// In a restart, the starts that preceded it.
    earlier_starts: Option<BTreeSet<Start>>,
}

/// A start operation in the CIB's history.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Start {
    resource: String,
    node: String,
    transition_key: String,
}

impl StopLease {
    pub fn new(resource_ids: Vec<String>) -> StopLease {
        // Use only 32 bits, which every JSON parser represents exactly.
        StopLease { resource_ids, holder: uuid::Uuid::new_v4().as_fields().0.into(), earlier_starts: None }
    }

    /// A lease for a restart. If pcsd stalls beyond the lease, the cluster starts the resources again by itself, and
    /// they must not be stopped a second time.
    pub fn for_restart(resource_ids: Vec<String>, cib: &Cib) -> StopLease {
        StopLease { earlier_starts: Some(starts(cib)), ..StopLease::new(resource_ids) }
    }

    /// Returns those of `running` that still run. After an expired lease, one that has been restarted counts as
    /// stopped.
    fn not_stopped(&self, cib: &Cib, running: &[String], lease_expired: bool) -> BTreeSet<String> {
        let earlier = self.earlier_starts.as_ref().filter(|_| lease_expired);
        let later = earlier.map(|earlier| &starts(cib) - earlier).unwrap_or_default();
        let has_restarted = |id: &String| {
            let nodes: BTreeSet<String> =
                later.iter().filter(|start| start.resource == *id).map(|start| start.node.clone()).collect();
            !nodes.is_empty() && nodes_of(cib, id, false).is_subset(&nodes)
        };
        running.iter().filter(|id| !has_stopped(cib, id) && !has_restarted(id)).cloned().collect()
    }

    /// Renews the lease until `running` have stopped, the cluster is idle or the time is up. Returns those that have
    /// not stopped. The lease then still lasts a moment. It fails if the client disconnects.
    pub async fn stop(
        &self,
        ctx: &Ctx,
        running: &[String],
        timeout: Duration,
    ) -> Result<BTreeSet<String>, Stop> {
        let deadline = Instant::now() + timeout;
        let mut was_idle = false;
        loop {
            let renewed = Instant::now();
            self.renew(ctx, LEASE_TIME).await?;
            let idle = match ctx.app.engine().wait_idle(POLL_INTERVAL).await {
                Ok(_) => true,
                Err(EngineError::Core(CoreError::Timeout) | EngineError::Timeout(_)) => false,
                Err(error) => return Err(cluster::refused(ctx, &error)),
            };
            if ctx.reports.is_abandoned() {
                // A user who interrupts a deletion assumes that it has ended, and may create another resource with that
                // name.
                self.release(ctx).await?;
                return Err(Stop);
            }
            let mut remaining = self.not_stopped(&current(ctx).await?, running, false);
            if renewed.elapsed() >= LEASE_TIME {
                // Read again, because the stall may have followed the first read.
                remaining = self.not_stopped(&current(ctx).await?, running, true);
                was_idle = false;
            }
            // Require an idle cluster twice. The first time, a new DC may not have received the lease yet.
            if (idle && was_idle) || remaining.is_empty() || Instant::now() >= deadline {
                return Ok(remaining);
            }
            was_idle = idle;
        }
    }

    /// Ends the lease, so that the resources may start again.
    pub async fn release(&self, ctx: &Ctx) -> Result<(), Stop> {
        self.renew(ctx, Duration::ZERO).await
    }

    async fn renew(&self, ctx: &Ctx, time: Duration) -> Result<(), Stop> {
        let renewed = ctx.app.engine().keep_stopped(self.resource_ids.clone(), time, self.holder).await;
        renewed.map_err(|error| cluster::refused(ctx, &error))
    }
}

fn starts(cib: &Cib) -> BTreeSet<Start> {
    let start = |node, op| {
        cib.attr(op, "operation").filter(|task| *task == "start")?;
        let resource = cib.attr(cib.parent(op)?, "id")?.split(':').next()?;
        Some(Start {
            resource: resource.to_owned(),
            node: cib.attr(node, "uname")?.to_owned(),
            transition_key: cib.attr(op, "transition-key")?.to_owned(),
        })
    };
    let nodes = cib.status().into_iter().flat_map(|status| cib.children(status));
    nodes.flat_map(|node| cib.descendants(node).filter_map(move |op| start(node, op))).collect()
}

fn has_stopped(cib: &Cib, id: &str) -> bool {
    let is_instance =
        |name: &str| name == id || name.strip_prefix(id).is_some_and(|rest| rest.starts_with(':'));
    let histories = cib.status().into_iter().flat_map(|status| cib.descendants(status));
    let is_pending = histories
        .filter(|e| cib.name(*e) == "lrm_resource" && cib.attr(*e, "id").is_some_and(is_instance))
        .flat_map(|e| cib.children(e))
        .any(|op| cib.attr(op, "op-status") == Some(OP_STATUS_PENDING));
    !is_pending && nodes_of(cib, id, false).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_after_an_expired_lease_completes_a_restart() {
        let started = |transition: u32| {
            Cib::parse(&format!(
                "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources><primitive id='a' class='ocf' \
                 provider='heartbeat' type='Dummy'/></resources></configuration><status><node_state id='1' uname='n1' \
                 in_ccm='true' crmd='online' join='member' expected='member'><lrm><lrm_resources><lrm_resource id='a' \
                 class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='a_last_0' operation='start' call-id='1' \
                 transition-key='1:{transition}:0:x' op-status='0' rc-code='0' interval='0'/></lrm_resource>\
                 </lrm_resources></lrm></node_state></status></cib>"
            ))
            .unwrap()
        };
        let running = vec!["a".to_owned()];
        let restart = StopLease::for_restart(running.clone(), &started(1));
        assert_eq!(restart.not_stopped(&started(1), &running, true).len(), 1);
        assert_eq!(restart.not_stopped(&started(2), &running, true).len(), 0);
        let removal = StopLease::new(running.clone());
        assert_eq!(removal.not_stopped(&started(2), &running, true).len(), 1);
    }

    #[test]
    fn a_pending_stop_does_not_count_as_stopped() {
        let history = |op: &str| {
            let text = format!(
                "<cib><configuration/><status><node_state id='1'><lrm><lrm_resources><lrm_resource id='a:1'>\
                 <lrm_rsc_op id='x' operation='stop' {op}/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            );
            has_stopped(&Cib::parse(&text).unwrap(), "a")
        };
        assert!(!history("op-status='-1' rc-code='193'"));
        assert!(history("op-status='0' rc-code='0'"));
    }
}
