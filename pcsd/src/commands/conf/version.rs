//! Gives a changed corosync.conf its `config_version`, and detects that another change was made in the meantime.

use super::names;
use crate::commands::quorum::view;
use crate::commands::runner::nodes::read_confs;
use crate::local::corosync;
use crate::run::{Ctx, Done};
use rhapsody_conf::Conf;
use rhapsody_reports::{Report, messages};

/// Gives the changed file the version that follows `before`. Fails if a node has a file that is newer, or that is
/// different at the same version, because another change would be lost.
pub async fn with_next_version(ctx: &Ctx, before: &Conf, mut after: Conf, nodes: &[String]) -> Done<Conf> {
    let version = corosync::version(&ctx.app.paths, before);
    // With node discovery each node records the nodes that it has found, so their files may differ.
    let lists_nodes = !corosync::uses_discovery(&ctx.app.paths);
    let mut outcome = Ok(());
    for (node, their_conf) in read_confs(ctx, nodes).await {
        let theirs = their_conf.config_version();
        let message = if theirs > version {
            messages::corosync_config_differs_newer(&ctx.app.host)
        } else if lists_nodes
            && theirs >= before.config_version()
            && their_conf.unversioned() != before.unversioned()
        {
            messages::corosync_config_differs(&ctx.app.host)
        } else {
            continue;
        };
        outcome = Err(ctx.fail(Report::error(message).on_node(node)));
    }
    outcome?;
    after.succeed(version.max(after.config_version()));
    check_valid(ctx, &after)?;
    check_enough_reached(ctx, before, &after, nodes).await?;
    Ok(after)
}

/// Fails if the unreachable nodes have most of the remaining votes and no reached node has quorum. The unreachable ones
/// may then be running with a file that the reached ones do not know.
async fn check_enough_reached(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &[String]) -> Done {
    let remaining = names(after);
    let (mut reached_votes, mut unreachable_votes) = (0u64, 0u64);
    for node in before.settings().nodes.into_iter().filter(|node| remaining.contains(&node.name)) {
        if nodes.contains(&node.name) {
            reached_votes += u64::from(node.votes);
        } else {
            unreachable_votes += u64::from(node.votes);
        }
    }
    if reached_votes >= unreachable_votes || view::query(ctx, nodes).await.iter().any(|view| view.is_quorate)
    {
        return Ok(());
    }
    Err(ctx.stop(messages::corosync_config_too_few_nodes(nodes)))
}

/// Gives the file a version above that of every node that responds, so that none rejects it as old.
pub async fn with_newest_version(ctx: &Ctx, mut conf: Conf, nodes: &[String]) -> Done<Conf> {
    let versions =
        read_confs(ctx, nodes).await.into_iter().map(|(_, their_conf)| their_conf.config_version());
    conf.succeed(versions.fold(corosync::version(&ctx.app.paths, &conf), u64::max));
    check_valid(ctx, &conf)?;
    Ok(conf)
}

/// Validates the file before it is sent, since no node would accept an invalid one.
fn check_valid(ctx: &Ctx, conf: &Conf) -> Done {
    corosync::check(&conf.tidy())
        .map_err(|error| ctx.stop(messages::corosync_config_invalid_not_sent(&format!("{error:#}"))))
}
