//! `cluster corosync`: prints the corosync.conf of this node or of another one.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::files::ConfOf;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let text = match words {
        [] => context.run(requests::CLUSTER_GET_COROSYNC_CONF, &Nothing {})?,
        [node] => context.run(requests::CLUSTER_COROSYNC, &ConfOf { node: Some(node.clone()) })?,
        _ => return Err(usage()),
    };
    context.line(text.trim_end());
    Ok(())
}
