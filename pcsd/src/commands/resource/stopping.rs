//! Resources that a command has stopped for as long as it says so. The configuration stays as it is: whatever
//! becomes of the command, the cluster and the others who change something, nothing is left of it.

use super::nodes_of;
use crate::commands::cib::current;
use crate::commands::{Ctx, Stop, cluster};
use crate::engine::EngineError;
use rhapsody_api::core::{CoreError, Request};
use rhapsody_cib::Cib;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::time::Instant;

/// A cluster may be busy with other things: so often it is looked whether these have stopped.
const LOOK: Duration = Duration::from_millis(500);
/// So long they stay stopped if nobody says so again.
const KEEP: Duration = Duration::from_secs(5);

/// Has the cluster stop `all`, until `running` have stopped or nothing more will be done; gives those
/// that have not. They stay stopped for a moment more.
pub async fn stop(
    ctx: &Ctx,
    all: &[String],
    running: &[String],
    patience: Duration,
) -> Result<BTreeSet<String>, Stop> {
    let give_up = Instant::now() + patience;
    loop {
        let keep = Request::KeepStopped { resources: all.to_vec(), for_ms: KEEP.as_millis() as u64 };
        ctx.app.engine.request(keep, KEEP).await.map_err(|error| cluster::refused(ctx, &error))?;
        let request = Request::Wait { timeout_ms: LOOK.as_millis() as u64 };
        let idle = match ctx.app.engine.request(request, LOOK + Duration::from_secs(5)).await {
            Ok(_) => true,
            Err(EngineError::Core(CoreError::Timeout) | EngineError::Timeout(_)) => false,
            Err(error) => return Err(cluster::refused(ctx, &error)),
        };
        let cib = current(ctx).await?;
        let left: BTreeSet<String> = running.iter().filter(|id| !has_stopped(&cib, id)).cloned().collect();
        if idle || left.is_empty() || Instant::now() >= give_up {
            return Ok(left);
        }
    }
}

/// Nothing keeps them stopped any longer.
pub async fn release(ctx: &Ctx, all: &[String]) -> Result<(), Stop> {
    let free = Request::KeepStopped { resources: all.to_vec(), for_ms: 0 };
    ctx.app.engine.request(free, KEEP).await.map(drop).map_err(|error| cluster::refused(ctx, &error))
}

fn has_stopped(cib: &Cib, id: &str) -> bool {
    let is_it = |name: &str| name == id || name.strip_prefix(id).is_some_and(|rest| rest.starts_with(':'));
    let histories = cib.status().into_iter().flat_map(|status| cib.descendants(status));
    let under_way = histories
        .filter(|e| cib.name(*e) == "lrm_resource" && cib.attr(*e, "id").is_some_and(is_it))
        .flat_map(|e| cib.children(e))
        .any(|op| cib.attr(op, "op-status") == Some("-1"));
    !under_way && nodes_of(cib, id, false).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_under_way_is_no_end() {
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
