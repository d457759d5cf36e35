//! The duty and the I/O of the retries in `rhapsody_procedures::retry`.

use super::simulate;
use crate::app::App;
use crate::commands::engine::guard;
use crate::duties::observer::{self, Interest};
use crate::duties::{Next, Work};
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::{Scope, VersionKey};
use rhapsody_ops::resource::check::{FAIL_OPEN, RETRY_START};
use rhapsody_procedures::TICK;
use rhapsody_procedures::retry::{self, Clearing, Retrier};
use rhapsody_procedures::runner::Process as _;
use rhapsody_status::retried;
use std::sync::Arc;
use std::time::Instant;

#[derive(Default)]
pub struct RetryStart {
    interest: Interest,
    retrier: Retrier,
}

impl Work for RetryStart {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let Some(version) = observer::version(app).await else {
            *self = RetryStart::default();
            return Next::WHEN_WOKEN;
        };
        match self.look(app, version).await {
            Ok(Some(due)) => Next::after(due - Instant::now()),
            Ok(None) => Next::WHEN_WOKEN.resting(TICK),
            Err(error) => Next::after(TICK).with_error(error),
        }
    }
}

impl RetryStart {
    async fn look(&mut self, app: &Arc<App>, version: VersionKey) -> Result<Option<Instant>, String> {
        if !self.interest.in_any(app, version, &[RETRY_START, FAIL_OPEN, retried::PREFIX]).await? {
            return Ok(None);
        }
        let text = observer::text(app, version).await?;
        if !text.contains("fail-count-") && !text.contains(retried::PREFIX) {
            return Ok(None);
        }
        let ctx = background_ctx(app);
        self.retrier.look(&ctx).await.map_err(|_| ctx.error_summary())
    }
}

/// Makes at once the retry that is pending for `id`, if there is one. `cib` is the state before its restart.
pub(super) async fn anticipate(ctx: &Ctx, cib: &Cib, id: &str) -> Done {
    let (cib, now) = (cib.clone(), ctx.now());
    let retries = simulate(ctx, move || Ok(retry::retries(&cib, now))).await?;
    let Some(retry) = retries.into_iter().find(|retry| retry.service == id) else { return Ok(()) };
    clear(ctx, retry.clearings).await
}

/// Lifts the bans that the checks of a resource have put on a node.
pub(super) async fn lift_bans(ctx: &Ctx, cib: &Cib, id: &str, node: &str) -> Done {
    let bans = retry::bans(cib, id, node);
    if bans.is_empty() { Ok(()) } else { clear(ctx, bans).await }
}

/// The CIB after [`lift_bans`].
pub(super) fn without_bans(cib: &Cib, id: &str, node: &str) -> Cib {
    retry::cleared(cib, &retry::bans(cib, id, node))
}

pub async fn clear(ctx: &Ctx, clearings: Vec<Clearing>) -> Done {
    guard::check_status_change(ctx)?;
    for Clearing { resource, node, operation, .. } in clearings {
        let scope = Scope { resource: Some(resource), node: Some(node), strict: true };
        let interval_ms = operation.map(|_| 0);
        let cleaned = ctx.app.engine().cleanup(scope, operation.map(str::to_owned), interval_ms).await;
        cleaned.map_err(|error| ctx.refused(&error))?;
    }
    Ok(())
}
