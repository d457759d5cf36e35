//! `cluster start`, `stop`, `enable` and `disable`, which all take a list of nodes.

use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_rest as rest;
use rhapsody_rest::cluster::Where;

pub fn start(context: &mut Context, words: &[String]) -> Done {
    let mut request = targets(context, words)?;
    request.wait = context.wait()?;
    context.run(rest::CLUSTER_START, &request)
}

pub fn stop(context: &mut Context, words: &[String]) -> Done {
    let mut request = targets(context, words)?;
    // A stop always waits, but a mistyped time is still an error.
    context.wait()?;
    request.force_flags = context.force_flags();
    let (pacemaker, corosync) = (context.options.has("--pacemaker"), context.options.has("--corosync"));
    if (pacemaker || corosync) && (request.all || !request.nodes.is_empty()) {
        return Err(Failure::message("--pacemaker and --corosync act only on this node"));
    }
    // `--pacemaker` alone stops the resources, and leaves the node a member.
    request.force_flags.0.extend((pacemaker && !corosync).then(|| "KEEP_MEMBERSHIP".to_owned()));
    crate::dry_run::run_or_preview(context, rest::CLUSTER_STOP, &request)
}

pub fn enable(context: &mut Context, words: &[String]) -> Done {
    let request = targets(context, words)?;
    context.run(rest::CLUSTER_ENABLE, &request)
}

pub fn disable(context: &mut Context, words: &[String]) -> Done {
    let request = targets(context, words)?;
    context.run(rest::CLUSTER_DISABLE, &request)
}

/// Selects all nodes with `--all`, or the named nodes, or by default the local node.
fn targets(context: &Context, words: &[String]) -> Result<Where, Failure> {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::message("Cannot specify both --all and a list of nodes."));
    }
    Ok(Where { nodes: words.to_vec(), all, ..Where::default() })
}
