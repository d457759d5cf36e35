//! Refills the budget of a health check's remedies, which its agent keeps in a node attribute.

use crate::auth::User;
use crate::commands::cib;
use crate::run::sink::Sink;
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_cib::Cib;
use rhapsody_ops::resource::{check, tree};
use rhapsody_readiness::checks::budgets;

/// The ids of the checks that a command on this resource concerns. It may be a check itself.
pub(super) fn checks_of(cib: &Cib, id: &str) -> Vec<String> {
    let Some(resource) = tree::find(cib, id) else { return Vec::new() };
    let own = check::service_of(cib, resource).map(|_| resource);
    let checks = check::within(cib, tree::top(cib, resource)).into_iter().chain(own);
    checks.map(|check| tree::id(cib, check)).collect()
}

/// Refills the budgets of a resource's checks, or of all checks. The user's command goes on if that fails.
pub(super) async fn refill(ctx: &Ctx, resource: Option<&str>) {
    delete(ctx, |cib, check| resource.is_none_or(|id| checks_of(cib, id).iter().any(|own| own == check)))
        .await;
}

/// Deletes the budgets of deleted checks, so that a new check with the same id does not inherit one.
pub(super) async fn forget_deleted(ctx: &Ctx) {
    delete(ctx, |cib, check| tree::find(cib, check).is_none()).await;
}

/// The user may operate the resource, but need not be allowed to change node attributes.
async fn delete(ctx: &Ctx, is_selected: impl Fn(&Cib, &str) -> bool) {
    let own = Ctx::new(ctx.app.clone(), User::superuser(), Default::default(), Sink::default());
    if try_delete(&own, is_selected).await.is_err() {
        tracing::warn!("cannot refill the budget of a health check");
    }
}

async fn try_delete(ctx: &Ctx, is_selected: impl Fn(&Cib, &str) -> bool) -> Done {
    for attempt in commit::attempts() {
        let old = cib::whole(ctx).await?;
        let selected: Vec<_> = budgets(&old).filter(|(check, _)| is_selected(&old, check)).collect();
        if selected.is_empty() {
            return Ok(());
        }
        let mut new = old.clone();
        selected.into_iter().for_each(|(_, attribute)| new.remove(attribute));
        if commit::apply(ctx, &old, new, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}
