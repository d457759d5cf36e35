//! Gives a changed CIB to the engine, as a patch against the version that it was made from.
//!
//! The engine refuses the patch if another change came first. So callers loop over [`attempts`], and make their change
//! from a fresh copy of the CIB each time. From its first attempt on, the command has a [`Place`] among the other changes.

use super::Expectation;
use super::turn::Place;
use super::{Ctx, Done};
use crate::commands::guards;
use rhapsody_cib::{Cib, acl};
use rhapsody_engine::{Change, EngineError, migration, node_state, turn};
use rhapsody_reports::core::{ConfigVersion, CoreError};
use rhapsody_reports::{Report, messages};

/// A backstop. The command's [`Place`] ends its attempts earlier.
const ATTEMPTS_MAX: usize = 1000;

/// One attempt at a change.
#[derive(Clone, Copy)]
pub struct Attempt {
    /// True if the caller tries again after a conflict with another change. Otherwise a conflict is an error.
    pub may_retry: bool,
    /// `--force`, which also applies the change without quorum.
    pub force: bool,
    /// The change may be made beside a peer that is not fenced, if the core allows that. `force` implies it.
    pub may_be_lost: bool,
    /// The command's request has no field for `--force`, so a refusal must not advise it.
    pub lacks_force: bool,
}

impl Attempt {
    pub fn unforced(may_retry: bool) -> Attempt {
        Attempt { may_retry, force: false, may_be_lost: false, lacks_force: false }
    }
}

/// The attempts at a change that is not forced. The last one may not be retried, so it either succeeds or fails.
pub fn attempts() -> impl Iterator<Item = Attempt> {
    (1..=ATTEMPTS_MAX).map(|number| Attempt::unforced(number < ATTEMPTS_MAX))
}

/// Applies the change from `old` to `new`. Returns true once it is applied, and false if another change came first and
/// the caller should try again. Fails if an engine switch forbids the change.
///
/// The change is submitted even if `new` equals `old`, so that the engine confirms that `old` is current. It may not
/// be, if another change is in progress or another partition has quorum.
pub async fn apply(ctx: &Ctx, old: &Cib, mut new: Cib, attempt: Attempt) -> Done<bool> {
    rhapsody_procedures::records::restored::disarm(old, &mut new);
    if ctx.user.limit().is_some() {
        crate::auth::limit::Limit::mark_new_bans(old, &mut new);
    }
    guards::outside_switch(ctx, old, &new, attempt.force)?;
    let heirs = rhapsody_procedures::replaced::heirs(old, &new);
    let is_applied = apply_unguarded(ctx, old, new, attempt).await?;
    if is_applied {
        guards::after_commit(ctx, heirs).await;
    }
    Ok(is_applied)
}

/// Like [`apply`], but ignores the guard of an engine switch. It is for the changes that the switch itself makes.
pub async fn apply_unguarded(ctx: &Ctx, old: &Cib, new: Cib, attempt: Attempt) -> Done<bool> {
    guards::before_commit(ctx, old, &new, attempt.force).await?;

    let unsupported = migration::newly_unsupported(ctx.app.engine().capabilities(), old, &new);
    let expectation = ctx.reports.expectation().is_some().then(|| Expectation::of_difference(old, &new));
    let precedence = turn::precedence(old, &new);
    let change = new_change(ctx, old, new);
    let is_empty = change.patch.is_empty();
    let summary = rhapsody_cib::patch::summarize(&change.patch);
    let mut place = ctx.place.lock().await.take().unwrap_or_else(|| Place::new(&ctx.app));
    place.await_turn(precedence).await.map_err(|error| ctx.refused(&error))?;
    let response = submit(ctx, old, change, attempt).await;

    // After a conflict, the context keeps the place for the next attempt.
    let is_stale = matches!(response, Err(EngineError::Core(CoreError::Stale { .. })));
    if is_stale && attempt.may_retry && place.after_conflict(precedence).await {
        *ctx.place.lock().await = Some(place);
        ctx.reports.drop_repetitions();
        return Ok(false);
    }
    drop(place);

    if !is_empty && response.as_ref().is_err_and(EngineError::may_have_applied) {
        ctx.reports.versions().is_uncertain = true;
    }
    if is_refused_for_quorum(&response) && !attempt.force {
        let report =
            Report::error(if is_empty { messages::no_quorum_to_be_sure() } else { messages::no_quorum() });
        return Err(ctx.fail(if attempt.lacks_force { report } else { report.forceable("FORCE") }));
    }
    let version = response.map_err(|error| ctx.refused(&error))?;
    unsupported.into_iter().for_each(|message| ctx.warning(message));
    ctx.reports.versions().record(version, !is_empty);
    if !is_empty {
        ctx.reports.add_change(version, summary);
    }
    *ctx.reports.expectation() = expectation;
    Ok(true)
}

/// Builds the user's request to the engine.
fn new_change(ctx: &Ctx, old: &Cib, new: Cib) -> Change {
    let from = old.version();
    let patch = versioned_patch(old, new);
    let base = ConfigVersion { admin_epoch: from.admin_epoch, epoch: from.epoch };
    let groups = ctx.user.groups.clone();
    // The engine knows only ACLs. A limited token needs none, and its change has been checked against its limit.
    let is_exempt = ctx.user.limit().is_some() && acl::enabled(old);
    let user = if is_exempt { crate::auth::SUPERUSER.to_owned() } else { ctx.user.name.clone() };
    Change { patch, base, force: false, user, groups }
}

/// Sends the change to the engine, and warns if it is applied without quorum. With `force`, the change is still tried
/// normally first, and is forced only if the engine refuses it for lack of quorum, or beside a node that is not fenced.
async fn submit(
    ctx: &Ctx,
    old: &Cib,
    change: Change,
    attempt: Attempt,
) -> Result<ConfigVersion, EngineError> {
    let Attempt { force, may_be_lost, .. } = attempt;
    let is_empty = change.patch.is_empty();
    let mut response = ctx.app.engine().apply(change.clone()).await;
    // The first node of a new cluster may change the configuration without quorum, but it refuses a change that
    // arrives before it has formed its first membership. A second try covers that moment.
    if is_refused_for_quorum(&response) && !force {
        response = ctx.app.engine().apply(change.clone()).await;
    }
    if response.is_ok() && !is_empty && node_state::lacks_quorum(old) && still_lacks_quorum(ctx).await {
        ctx.warning(messages::changed_before_quorum());
    }
    if is_refused_for_quorum(&response) && force {
        response = ctx.app.engine().apply(Change { force: true, ..change }).await;
        if response.is_ok() && !is_empty {
            ctx.warning(messages::changed_without_quorum());
        }
    } else if (force || may_be_lost) && matches!(response, Err(EngineError::Core(CoreError::Refused { .. })))
    {
        // The core decides what can be forced. It repeats any other refusal.
        response = ctx.app.engine().apply(Change { force: true, ..change }).await;
        if response.is_ok() && !is_empty {
            ctx.warning(messages::changed_beside_unfenced_node());
        }
    }
    response
}

fn is_refused_for_quorum(response: &Result<ConfigVersion, EngineError>) -> bool {
    matches!(response, Err(EngineError::Core(CoreError::NoQuorum)))
}

/// Returns the patch from `old` to `new`, which raises the version. It is empty if they are the same.
fn versioned_patch(old: &Cib, mut new: Cib) -> String {
    let from = old.version();
    let mut to = new.version();
    if (to.admin_epoch, to.epoch) <= (from.admin_epoch, from.epoch) {
        // Compare at equal versions, so that only a real change raises the epoch.
        new.set_version(from);
        if rhapsody_cib::patch::diff(old, &new).is_none() {
            return String::new();
        }
        to = from;
        to.epoch += 1;
        to.num_updates = 0;
        new.set_version(to);
    }
    rhapsody_cib::patch::diff(old, &new).unwrap_or_default()
}

/// Whether the node lacks quorum after a change. It may have gained quorum while the change was pending. If the CIB
/// cannot be read, this returns true, which only causes a warning.
async fn still_lacks_quorum(ctx: &Ctx) -> bool {
    let snapshot = ctx.app.engine().snapshot().await.ok();
    snapshot
        .and_then(|snapshot| Cib::parse(&snapshot.cib).ok())
        .is_none_or(|cib| node_state::lacks_quorum(&cib))
}
