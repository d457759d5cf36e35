//! The parts of the check that drains, rolling reboots and rehearsals use.

pub use super::resources::agent_name;

use super::resources::Depth;
use crate::commands::{Ctx, Done, cluster};
use rhapsody_readiness::{ResourceProblem, Site};

/// Requires an unrestricted user, because these commands act on the whole cluster and may name any resource.
pub async fn authorize(ctx: &Ctx) -> Done {
    cluster::check_acls(ctx).await?;
    super::require_whole_view(ctx).await
}

/// The inputs of a prediction other than the CIB.
pub async fn site(ctx: &Ctx) -> Site {
    super::site(&ctx.app).await
}

/// The same for a rehearsal. With `force`, it lacks the failed starts that only a comparison or a validation predicts.
/// A missing agent stays, because its node would be fenced.
pub async fn site_for_rehearsal(ctx: &Ctx, force: bool) -> Site {
    let mut site = site(ctx).await;
    for evidence in site.evidence.iter_mut().filter(|_| force) {
        super::spares::remove_losses(evidence);
        for probed in evidence.nodes.values_mut() {
            probed.resources.retain(|_, problem| !matches!(problem, ResourceProblem::Invalid { .. }));
        }
    }
    site
}

/// Renews the evidence with the read-only probes. If they fail, the last results stay in use.
pub async fn probe(ctx: &Ctx) {
    if let Err(error) = super::probes::renew(&ctx.app, Depth::Read).await {
        tracing::warn!("cannot probe the nodes: {error}");
    }
}
