//! The parts of the check that drains, rolling reboots and rehearsals use.

use super::resources::Depth;
use crate::app::App;
use crate::commands::{Ctx, Done, cluster};
use rhapsody_readiness::{Candidate, Finding, Site, warning};

/// Requires an unrestricted user, because these commands act on the whole cluster and may name any resource.
pub async fn authorize(ctx: &Ctx) -> Done {
    cluster::check_acls(ctx).await?;
    super::require_whole_view(ctx).await
}

pub async fn site(ctx: &Ctx) -> Site {
    super::site(&ctx.app).await
}

/// Renews the evidence with the read-only probes. If they fail, the last results stay in use.
pub async fn probe(ctx: &Ctx) {
    if let Err(error) = super::probes::renew(&ctx.app, Depth::Read).await {
        tracing::warn!("cannot probe the nodes: {error}");
    }
}

pub fn unit_name(candidate: &Candidate) -> String {
    super::host::unit_name(candidate)
}

/// Warns about PAF resources if the cluster starts at boot. PAF stores its promotion scores in the configuration, and
/// only a monitor of the new primary lowers the old primary's score.
pub(super) fn old_promotion_scores(app: &App, candidates: &[Candidate]) -> Vec<Finding> {
    let finding = |Candidate { id, .. }: &Candidate| {
        warning(
            format!("old-promotion-score@{id}"),
            format!(
                "The cluster starts at boot, so a rebooted primary of {id} can come back with its old promotion \
                 score, and its successor is then demoted for a moment"
            ),
            "reboot with 'rhapsody cluster reboot' or after 'rhapsody node drain', or run 'rhapsody cluster disable --all'",
        )
    };
    candidates
        .iter()
        .filter(|candidate| candidate.agent.name == "pgsqlms" && app.engine().is_enabled())
        .map(finding)
        .collect()
}
