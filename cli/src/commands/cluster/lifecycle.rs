//! `cluster start`, `stop`, `kill`, `enable` and `disable`: control the cluster's daemons.

use crate::Done;
use crate::commands::no_arguments;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::cluster::Where;

pub fn start(context: &mut Context, words: &[String]) -> Done {
    let mut request = select_nodes(context, words)?;
    request.wait = context.wait()?;
    request.force_flags = context.force_flags();
    context.run(requests::CLUSTER_START, &request)
}

pub fn stop(context: &mut Context, words: &[String]) -> Done {
    let mut request = select_nodes(context, words)?;
    // A stop always waits, but a mistyped time is still an error.
    context.wait()?;
    request.force_flags = context.force_flags();
    let (pacemaker, corosync) = (context.options.has("--pacemaker"), context.options.has("--corosync"));
    if (pacemaker || corosync) && (request.all || !request.nodes.is_empty()) {
        return Err(Failure::message("--pacemaker and --corosync act only on this node"));
    }
    // `--pacemaker` alone stops the resources, and leaves the node a member.
    if pacemaker && !corosync {
        request.force_flags.0.push("KEEP_MEMBERSHIP".to_owned());
    }
    crate::dry_run::run_or_preview(context, requests::CLUSTER_STOP, &request)
}

/// Kills the daemons of this node.
pub fn kill(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::CLUSTER_KILL, &Nothing {})
}

pub fn enable(context: &mut Context, words: &[String]) -> Done {
    let request = select_nodes(context, words)?;
    context.run(requests::CLUSTER_ENABLE, &request)
}

pub fn disable(context: &mut Context, words: &[String]) -> Done {
    let mut request = select_nodes(context, words)?;
    request.wait = context.wait()?;
    // A report of pcsd would come only after the change.
    if context.options.has("--wait") {
        eprintln!(
            "Warning: The cluster does not see a node that stays out. A service that starts there by itself would run twice"
        );
    }
    context.run(requests::CLUSTER_DISABLE, &request)
}

/// Selects all nodes with `--all`, or the named nodes, or by default the local node.
fn select_nodes(context: &Context, words: &[String]) -> Result<Where, Failure> {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::message("Cannot specify both --all and a list of nodes."));
    }
    Ok(Where { nodes: words.to_vec(), all, ..Where::default() })
}

/// Refuses `--wait` without `--start`, in the commands that may start new nodes.
pub fn check_wait_has_start(context: &Context) -> Done {
    if context.options.has("--wait") && !context.options.has("--start") {
        return Err(Failure::message("Cannot specify '--wait' without specifying '--start'"));
    }
    Ok(())
}
