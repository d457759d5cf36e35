//! `stonith fence` and `stonith confirm`: fence a node manually, or declare that it is down.

use crate::Done;
use crate::commands::confirm;
use crate::context::Context;
use crate::dry_run::run_or_preview;
use crate::failure::Failure;
use rhapsody_reports::core::FenceAction;
use rhapsody_requests as requests;
use rhapsody_requests::fencing::{Confirm, Fence};

pub fn fence(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(node_count_error("fence")) };
    let action = if context.options.has("--off") { FenceAction::Off } else { FenceAction::Reboot };
    run_or_preview(context, requests::STONITH_FENCE, &Fence { node: node.clone(), action: Some(action) })
}

pub fn confirm(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(node_count_error("confirm fenced")) };
    let warning = format!(
        "WARNING: Node {node} must be powered off or cut off from shared storage. If it still runs, it \
         can corrupt data."
    );
    confirm::require_unless_forced(
        context,
        &warning,
        "if you have seen that it is down, confirm with --yes",
    )?;
    context.run(requests::STONITH_CONFIRM, &Confirm { node: node.clone(), ..Confirm::default() })
}

fn node_count_error(action: &str) -> Failure {
    Failure::Message(format!("must specify one (and only one) node to {action}"))
}
