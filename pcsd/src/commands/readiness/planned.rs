//! The parts of the check that drains, rolling reboots and rehearsals use.

pub use crate::detectors::probes::resources::agent_name;

use crate::commands::cluster;
use crate::detectors::probes::resources::Depth;
use crate::run::{Ctx, Done};
use rhapsody_readiness::Site;

/// Requires an unrestricted user, because these commands act on the whole cluster and may name any resource.
pub async fn authorize(ctx: &Ctx) -> Done {
    cluster::check_acls(ctx).await?;
    super::require_whole_view(ctx).await
}

/// The inputs of a prediction other than the CIB.
pub async fn site(ctx: &Ctx) -> Site {
    super::site(&ctx.app).await
}

/// Renews the evidence with the read-only probes. If they fail, the last results stay in use.
pub async fn probe(ctx: &Ctx) {
    if let Err(error) = super::probes::renew(&ctx.app, Depth::Read).await {
        tracing::warn!("cannot probe the nodes: {error}");
    }
}
