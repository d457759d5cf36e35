//! The guard that blocks changes during an engine switch: when pcsd sets it, and how commands check it.

use super::state::{self, Step};
use crate::app::App;
use crate::run::{Ctx, Done};
use anyhow::Context;
use rhapsody_cib::Cib;
use rhapsody_engine::migration::guard::Guard;
use rhapsody_reports::Report;
use std::time::Duration;

/// A guard of this age without the cluster lock means that the switch was interrupted. The pause between two steps, in
/// which the lock is free, is far shorter.
const BETWEEN_STEPS: Duration = Duration::from_secs(5);

/// Sets this node's guard for the recorded step.
pub(super) fn update(app: &App) -> anyhow::Result<()> {
    let guard = match state::load(&app.paths)?.map(|state| state.step) {
        // At these steps the engine is stopped. If the switch is interrupted and the administrator starts the cluster
        // manually, it must accept changes.
        None | Some(Step::Install) => Guard::Off,
        Some(Step::Stop) if !app.engine().is_running() => Guard::Off,
        // This step fails if the new engine would act on resources. The administrator must be able to change the
        // configuration to prevent that.
        Some(Step::Resume) => Guard::Maintenance,
        Some(Step::Freeze | Step::Stop | Step::Start | Step::Restore) => Guard::All,
    };
    guard.store(&app.paths).context("cannot guard the cluster against changes")
}

/// Refuses a change that the guard forbids. `forced` counts only after an interruption, because scripts often pass
/// `--force` routinely.
pub fn check_change(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    let Err(refusal) = Guard::load(&ctx.app.paths).check_change(old, new) else { return Ok(()) };
    let is_interrupted =
        !ctx.app.lease.is_held() && Guard::age(&ctx.app.paths).is_some_and(|age| age > BETWEEN_STEPS);
    if !is_interrupted {
        return Err(ctx.stop(refusal));
    }
    if !forced {
        return Err(ctx.fail(Report::error(refusal).forceable("FORCE")));
    }
    ctx.warning(refusal);
    Ok(())
}

/// Refuses a change of the status, such as a cleanup or a ticket grant, if the guard forbids it.
pub fn check_status_change(ctx: &Ctx) -> Done {
    Guard::load(&ctx.app.paths).check_status_change().map_err(|refusal| ctx.stop(refusal))
}
