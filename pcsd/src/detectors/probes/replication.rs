//! Compares each replica on this node with its primary, as a drain does.
//!
//! Most agents do not check the replication in a monitor. Those of MySQL do with `OCF_CHECK_LEVEL`, but that monitor
//! also restarts the replication and changes scores, so the check cannot run it.

use crate::commands::replicas::{self, Comparison, LAG_MAX, Reading, Role};
use crate::commands::rolling::survey;
use crate::run::Ctx;
use futures_util::future::join_all;
use rhapsody_cib::Cib;
use rhapsody_procedures::gaps;
use rhapsody_readiness::{Candidate, Layout, has_process, replica_behind};
use rhapsody_reports::conditions::{Condition, Kind};

/// Returns a finding for each replica on this node that does not follow, may have skipped rows, or could not be asked.
pub async fn probe(
    ctx: &Ctx,
    cib: &Cib,
    here: &str,
    layout: &Layout,
    candidates: &[Candidate],
) -> Vec<Condition> {
    let replicas = candidates
        .iter()
        .filter(|candidate| layout.is_replica_on(&candidate.id, here) && has_process(&candidate.agent));
    let findings = join_all(replicas.map(async |replica| {
        let id = &replica.id;
        let (comparison, needs_repair) = compare(ctx, layout, replica).await?;
        let gap = match &comparison {
            Comparison::Complete => None,
            Comparison::Gap(reason) => Some(reason.as_str()),
            _ => gaps::is_possible(cib, id, here).then_some(gaps::REASON),
        };
        let gap = gap.map(|reason| {
            let text =
                format!("It is not known whether the replica of {id} on {here} has all rows: {reason}");
            let fix = "compare its data or copy them again, and then acknowledge this";
            Kind::ReplicaGap.says(text).of(id).on(here).fix(fix)
        });
        let other = describe(ctx, here, layout, replica, comparison).await;
        Some(other.map(|finding| finding.error(needs_repair)).into_iter().chain(gap))
    }));
    findings.await.into_iter().flatten().flatten().collect()
}

/// Returns the comparison, and whether the replica has stopped at an error.
async fn compare(ctx: &Ctx, layout: &Layout, replica: &Candidate) -> Option<(Comparison, bool)> {
    let id = &replica.id;
    let primary = match replicas::unsupported(&replica.agent) {
        Some(reason) => Reading::Unsupported(reason),
        None => survey::position(ctx, layout.active.get(id)?.first()?, id, Role::Primary).await,
    };
    let mut reading = replicas::read(&ctx.app, replica, Role::Replica).await;
    if let Reading::Stopped { state, needs_repair } = reading {
        return Some((Comparison::Behind(state), needs_repair));
    }
    if matches!(replicas::compare(&primary, &reading), Comparison::Behind(_)) {
        tokio::time::sleep(LAG_MAX).await;
        reading = replicas::read(&ctx.app, replica, Role::Replica).await;
    }
    Some((replicas::compare(&primary, &reading), false))
}

async fn describe(
    ctx: &Ctx,
    here: &str,
    layout: &Layout,
    replica: &Candidate,
    comparison: Comparison,
) -> Option<Condition> {
    let id = &replica.id;
    let (reason, fix) = match comparison {
        Comparison::CaughtUp => {
            let is_alone =
                layout.active.get(id)?.len() == 2 && replicas::needs_replica(&ctx.app, replica).await;
            let text = format!(
                "After a failover, {id} on {here} would wait for a synchronous standby, and none is left"
            );
            let fix = "add a third instance, or replicate asynchronously";
            return is_alone.then(|| Kind::NeedsReplica.says(text).of(id).on(here).fix(fix));
        }
        Comparison::Behind(state) => return Some(replica_behind(id, here, &state)),
        Comparison::Failed(reason) => (reason, "correct that, and run the check again"),
        Comparison::Unsupported(reason) => {
            (reason, "watch the replication by other means, and acknowledge this")
        }
        _ => return None,
    };
    let text = format!("It is not known whether the replica of {id} on {here} follows its primary: {reason}");
    Some(Kind::ReplicaUnknown.says(text).of(id).on(here).fix(fix))
}
