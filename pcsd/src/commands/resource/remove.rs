//! Before `cib.remove_elements` on a live cluster: what runs is stopped while the configuration still
//! says how, a group from its end, a promoted instance demoted and with its notifications.

use super::stopping::Kept;
use super::{Step, attempt, nodes_of};
use crate::commands::cib::current;
use crate::commands::{Ctx, Done, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_ops::resource::tree;
use rhapsody_ops::{cib_elements, table};
use rhapsody_rest::resource::Removed;
use std::collections::BTreeSet;
use std::time::Duration;

/// As long as pcs waits for an idle cluster.
const TIME: Duration = Duration::from_secs(60 * 60);

/// For who removes them by a change of the whole configuration, as crm, `batch` and `apply` do.
pub async fn stop_these(ctx: &Ctx, removed: Removed) -> Done {
    // Whether all else that hangs on them may go is not the question.
    let request = cib_elements::Request { ids: removed.ids, force_flags: vec!["FORCE"].into() };
    stop_first(ctx, &Step::new(table::CIB_REMOVE_ELEMENTS, &request)).await
}

/// Stops what is to be removed and runs; refuses when it does not stop. The configuration stays as it is.
pub async fn stop_first(ctx: &Ctx, removal: &Step) -> Result<(), Stop> {
    let trial = attempt(ctx, removal).await?;
    let running: Vec<String> = tree::gone(&trial.old, &trial.new)
        .into_iter()
        .flat_map(|element| tree::primitives_in(&trial.old, element))
        .filter(|primitive| !tree::is_stonith(&trial.old, *primitive))
        .map(|primitive| tree::id(&trial.old, primitive))
        .filter(|id| !nodes_of(&trial.old, id, false).is_empty())
        .collect();
    if running.is_empty() {
        return Ok(());
    }
    // Found out later, the refusal would have restarted all the others.
    let status = rhapsody_status::Status::new(&trial.old, rhapsody_host::unix_seconds() as i64);
    let stays = |id: &&String| status.find(id).iter().any(|resource| resource.active && !resource.managed);
    let unmanaged: BTreeSet<String> = running.iter().filter(stays).cloned().collect();
    if !unmanaged.is_empty() {
        return Err(refuse(ctx, &trial.old, &unmanaged));
    }
    ctx.info(messages::stopping_resources_before_deleting(&running));
    let kept = Kept::new(all(&trial.old, &trial.new));
    let left = kept.stop(ctx, &running, TIME).await?;
    if left.is_empty() {
        return Ok(());
    }
    // It is not removed, so nothing keeps it stopped any longer.
    kept.release(ctx).await?;
    Err(refuse(ctx, &current(ctx).await?, &left))
}

fn refuse(ctx: &Ctx, cib: &Cib, active: &BTreeSet<String>) -> Stop {
    let nodes = active.iter().flat_map(|id| nodes_of(cib, id, false)).collect();
    ctx.fail(Report::error(messages::cannot_remove_resources_not_stopped(active, &nodes)).forceable("FORCE"))
}

/// These and all that is in them: a part may have been told to run.
fn all(old: &Cib, new: &Cib) -> Vec<String> {
    let whole = tree::gone(old, new);
    let parts = whole.iter().flat_map(|whole| tree::primitives_in(old, *whole));
    let all: BTreeSet<String> = whole.iter().copied().chain(parts).map(|e| tree::id(old, e)).collect();
    all.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(resources: &str) -> Cib {
        Cib::parse(&format!("<cib><configuration><resources>{resources}</resources></configuration></cib>"))
            .unwrap()
    }

    #[test]
    fn the_whole_is_stopped_with_its_parts() {
        let group = "<group id='g'><primitive id='a'/><primitive id='b'/></group>";
        let old = cib(&format!("{group}<primitive id='c'/>"));
        let check = |new: &str, expected: &[&str]| assert_eq!(all(&old, &cib(new)), expected, "{new}");
        check("<primitive id='c'/>", &["a", "b", "g"]);
        check("<group id='g'><primitive id='a'/></group><primitive id='c'/>", &["b"]);
        check(group, &["c"]);
        check("<primitive id='a'/><primitive id='c'/>", &["b"]);
    }
}
