//! Before `cib.remove_elements` on a live cluster: what runs is stopped while the configuration still
//! says how, a group from its end, a promoted instance demoted and with its notifications.

use super::stopping::Kept;
use super::{Step, attempt, nodes_of};
use crate::commands::cib::current;
use crate::commands::{Ctx, Done, Stop, addresses, conf, live};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_ops::cluster::cib_push;
use rhapsody_ops::resource::tree;
use rhapsody_ops::{cib_elements, table};
use rhapsody_rest::resource::Removed;
use serde_json::Value;
use std::collections::BTreeSet;
use std::time::Duration;

/// As long as pcs waits for an idle cluster.
const TIME: Duration = Duration::from_secs(60 * 60);

/// Whether a removal stops its resources first. `FORCE` implies `NO_STOP`, unless `STOP` is given too.
pub fn stops_first(params: &Value) -> bool {
    let has = |flag| conf::has_flag(params, flag);
    !has("NO_STOP") && (has("STOP") || !has("FORCE"))
}

/// `cib.remove_elements`.
pub async fn run(ctx: &Ctx, name: &str, params: Value) -> Done<Value> {
    let request = live::Request::parse(ctx, name, params)?;
    if !request.dry_run && stops_first(&request.step.params) {
        stop_first(ctx, &request.step).await?;
    }
    request.run(ctx).await
}

/// For a removal by a change of the whole configuration, as crm, `batch` and `apply` make it.
pub async fn stop_these(ctx: &Ctx, removed: Removed) -> Done {
    // Whether all else that hangs on them may go is not the question.
    let request = cib_elements::Request { ids: removed.ids, force_flags: vec!["FORCE"].into() };
    stop(ctx, &Step::new(table::CIB_REMOVE_ELEMENTS, &request)).await.map(drop)
}

/// Applies a whole configuration that removes these primitives.
///
/// Stopping takes time, and a change that arrives meanwhile must neither be undone nor cause a 412. So only the
/// difference between `old` and `new` is applied.
pub async fn stop_and_apply(ctx: &Ctx, removed: Removed, old: &Cib, new: &Cib) -> Done {
    ctx.reports.versions().check(old).map_err(|mismatch| ctx.stop(mismatch))?;
    ctx.reports.versions().required = None;
    stop_these(ctx, removed).await?;
    let request =
        cib_push::Request { cib: new.to_xml(), diff_against: Some(old.to_xml()), ..Default::default() };
    let push = table::CLUSTER_CIB_PUSH;
    super::change(ctx, &Step { command: push.name.to_owned(), params: push.params(&request) }).await
}

/// Stops what a command will remove. `If-Match` is decided first: a 412 later would deny that anything has happened.
pub async fn stop_first(ctx: &Ctx, removal: &Step) -> Done {
    if stop(ctx, removal).await? {
        ctx.reports.versions().required = None;
    }
    Ok(())
}

/// Returns whether anything ran. Refuses if something does not stop. The configuration stays as it is.
async fn stop(ctx: &Ctx, removal: &Step) -> Done<bool> {
    let trial = attempt(ctx, removal).await?;
    ctx.reports.versions().check(&trial.old).map_err(|mismatch| ctx.stop(mismatch))?;
    let running: Vec<String> = tree::gone(&trial.old, &trial.new)
        .into_iter()
        .flat_map(|element| tree::primitives_in(&trial.old, element))
        .filter(|primitive| !tree::is_stonith(&trial.old, *primitive))
        .map(|primitive| tree::id(&trial.old, primitive))
        .filter(|id| !nodes_of(&trial.old, id, false).is_empty())
        .collect();
    if running.is_empty() {
        return Ok(false);
    }
    // Found out later, the refusal would have restarted all the others.
    let status = rhapsody_status::Status::new(&trial.old, rhapsody_host::unix_seconds() as i64);
    let stays = |id: &&String| status.find(id).iter().any(|resource| resource.active && !resource.managed);
    let unmanaged: BTreeSet<String> = running.iter().filter(stays).cloned().collect();
    if !unmanaged.is_empty() {
        return Err(refuse(ctx, &trial.old, &unmanaged));
    }
    addresses::check(ctx, &trial.old, &trial.new, false).await?;
    ctx.info(messages::stopping_resources_before_deleting(&running));
    let kept = Kept::new(all(&trial.old, &trial.new));
    let left = kept.stop(ctx, &running, TIME).await?;
    if left.is_empty() {
        return Ok(true);
    }
    // It is not removed, so nothing keeps it stopped any longer.
    kept.release(ctx).await?;
    Err(refuse(ctx, &current(ctx).await?, &left))
}

fn refuse(ctx: &Ctx, cib: &Cib, active: &BTreeSet<String>) -> Stop {
    let nodes = active.iter().flat_map(|id| nodes_of(cib, id, false)).collect();
    ctx.fail(Report::error(messages::cannot_remove_resources_not_stopped(active, &nodes)).forceable("FORCE"))
}

/// These and all that is in them: a member may have its own target role.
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
    fn force_skips_the_stop_unless_it_is_asked_for() {
        let stops = |flags: &[&str]| stops_first(&serde_json::json!({"force_flags": flags}));
        assert!(stops(&[]) && stops(&["FORCE", "STOP"]));
        assert!(!stops(&["FORCE"]) && !stops(&["NO_STOP"]) && !stops(&["STOP", "NO_STOP"]));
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
